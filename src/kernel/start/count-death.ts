/** At a start after a crash: blames the input or effect that the crash note names (poison-inputs.ts). */
import type { KernelContext } from "../contract/kernel-context.ts";
import type { RunEvent, RunLedger } from "../records/run-ledger.ts";
import { deathNote } from "../waiting/parking.ts";

interface DeathPorts extends KernelContext {
  readonly ledger: RunLedger;
  readonly turns: { noteRun(event: RunEvent): void };
}

/** Returns whether an input or effect has crashed the previous process. If so, the ledger shows it as the last attempt. */
export function countDeath(kernel: DeathPorts): boolean {
  const { ledger, options, limits } = kernel;
  const found = ledger.ended ? undefined : options.crashNote?.found;
  if (found === undefined) return false;
  kernel.note(deathNote(found, ledger.deaths.get(found.input) ?? 0, limits.deathsBeforeParked));
  if (ledger.attempt?.input !== found.input) kernel.turns.noteRun({ kind: "attempt", attempt: found });
  return true;
}
