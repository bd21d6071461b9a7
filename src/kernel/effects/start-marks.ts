/**
 * Decides whether an effect may have run in an earlier process. Usually that holds for every effect that a start finds.
 * An effect with `markStarts` gets a durable mark before its first try (write-ahead), so one without a mark has not run.
 *
 * That conclusion is only right while every process has written the marks, on this very log. So each start notes itself in
 * the state. If the next one finds another note than it expects, a process has run without the marks or the data were
 * restored, and all effects up to then may have run.
 */
import { touch } from "../../heap/changes/barrier.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";
import type { EffectState, NodeState } from "../../turn/state/node-state.ts";
import type { Run } from "./effect-lane.ts";
import type { EffectQueuePorts } from "./queue-ports.ts";

/** `beganAt`: when the process began, according to the ledger (records/run-ledger.ts). */
function processOf({ incarnation, restoredWith }: NodeState, beganAt: number): string {
  return `${incarnation} ${restoredWith?.id ?? ""} ${beganAt}`;
}

/**
 * Keeps valid marks valid in a turn of a node that certainly has run no effect since. The turn's record may move the ledger's `beganAt`
 * from `before`, and `change` may give the state a new identity.
 */
export function keepStartMarks(state: NodeState, before: number, beganAt: number, change?: () => void): void {
  const areValid = state.startMarks?.process === processOf(state, before);
  change?.();
  if (areValid) touch(state.startMarks!).process = processOf(state, beganAt);
}

/** What the log said when the process began, before its first turn. */
export interface LogAtStart {
  readonly beganAt: number;
  readonly lastId: number;
}

/** The turn that notes this process. `names`: the effects that have `markStarts`. Undefined if there is nothing to note. */
export function beginningOfMarks(
  state: NodeState,
  names: readonly string[],
  found: LogAtStart,
  beganAt: number,
): SystemInput | undefined {
  const { startMarks } = state;
  if (startMarks === undefined && names.length === 0) return undefined;
  const known = startMarks?.process === processOf(state, found.beganAt) ? startMarks.after : undefined;
  const after = names.map((name): [string, number] => [name, known?.get(name) ?? found.lastId]);
  const process = processOf(state, beganAt);
  return turnOnState(state, "the marks of effects begin", (written) => {
    if (names.length === 0) delete touch(written).startMarks;
    else touch(written).startMarks = { process, after: new Map(after) };
  });
}

/** The marks that wait for a turn to write them, or to remove them. */
export class PendingMarks {
  readonly #kernel: Pick<EffectQueuePorts, "state" | "turns">;
  #added: Run[] = [];
  readonly #takenBack = new Set<Run>();

  constructor(kernel: Pick<EffectQueuePorts, "state" | "turns">) {
    this.#kernel = kernel;
  }

  add(run: Run): void {
    this.#added.push(run);
  }

  /** Call it if no try of the run has done any work. */
  takeBack(run: Run): void {
    if (run.effect.wasTried === true) this.#takenBack.add(run);
  }

  isTakenBack(run: Run): boolean {
    return this.#takenBack.has(run);
  }

  /** Returns the runs, which may start when the turn is durable. */
  writeAdded(): Run[] {
    const runs = this.#added;
    if (runs.length === 0) return runs;
    this.#added = [];
    this.#write("effects are marked as started", runs, (effect) => {
      touch(effect).wasTried = true;
    });
    return runs;
  }

  writeTakenBack(): void {
    if (this.#takenBack.size === 0) return;
    const runs = [...this.#takenBack].filter(({ effect }) => this.#kernel.state.effects.has(effect.key));
    this.#takenBack.clear();
    if (runs.length === 0) return;
    this.#write("effects are marked as not started", runs, (effect) => {
      delete touch(effect).wasTried;
    });
  }

  #write(what: string, runs: readonly Run[], change: (effect: EffectState) => void): void {
    const keys = runs.map(({ effect }) => effect.key);
    const turn = turnOnState(this.#kernel.state, what, ({ effects }) => {
      for (const key of keys) change(effects.get(key)!);
    });
    this.#kernel.turns.runNow(turn);
  }
}

export function turnOnState(state: NodeState, what: string, change: (state: NodeState) => void): SystemInput {
  return { kind: "system", what, cannotFail: true, change, run: () => change(state) };
}

/** Call it before the effect is marked. `lastId`: that of `LogAtStart`. */
export function mayHaveRunBefore({ startMarks }: NodeState, effect: EffectState, lastId: number): boolean {
  if (effect.wasTried === true || (effect.yielded ?? 0) > 0) return true;
  return effect.call <= (startMarks?.after.get(effect.name) ?? lastId);
}
