/** What the queues of effects need of their kernel. Only types. */
import type { EffectState, NodeState } from "../../turn/state/node-state.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import type { KernelEffect, Note } from "../contract/kernel-effect.ts";
import type { KernelCounters, KernelLimits, KernelOptions } from "../contract/kernel-options.ts";
import type { RunLedger } from "../records/run-ledger.ts";
import type { MemoryUse } from "../waiting/memory-use.ts";
import type { TurnQueue } from "../waiting/turn-queue.ts";
import type { NeedPorts } from "../waiting/work-on-disk.ts";
import type { ThrownTry } from "../../turn/contract/turn-options.ts";

export interface EffectQueuePorts {
  readonly state: NodeState;
  readonly executed: number;
  readonly durable: number;
  readonly lastId: number;
  readonly clock: { readonly now: number; readonly skew: number; readonly processMs: number };
  readonly options: Pick<KernelOptions, "app" | "crashNote" | "durable" | "memory" | "part">;
  readonly limits: KernelLimits;
  readonly counters: KernelCounters;
  readonly ledger: RunLedger;
  readonly memory: Pick<MemoryUse, "verdict">;
  readonly queue: Pick<TurnQueue, "addEffectOutcome" | "keepEffectOutcome" | "ownerLoad" | "admission">;
  readonly executor: { readonly sorted: SortedStore };
  /** Undefined in a kernel that wakes no keys. */
  readonly sleep: object | undefined;
  /** False while turns wait for the disk, and after the last record. */
  readonly mayRunTurns: boolean;
  readonly turns: NeedPorts & {
    runNow(input: SystemInput): void;
    recordFailure(effect: EffectState, failure: ThrownTry): void;
  };
  emit(effect: KernelEffect): void;
  note(note: Note): void;
}
