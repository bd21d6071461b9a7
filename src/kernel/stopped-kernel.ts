/**
 * Runs operators' commands (operations.ts) on a node that is stopped. They are the same system turns as in a running
 * node and write the same records, but run no code of the program. Work that they make ready waits in the node's tables
 * for the next start. Until then the node's time stands still, so that the next start can still work out how long the
 * node was down.
 */
import type { SortedEntry } from "../base/sorted-files.ts";
import { anyEffectName, flushedEntries } from "../executor/operator-turns.ts";
import { activeTurn } from "../turn/running/active-turn.ts";
import { declareTables } from "../turn/state/node-state.ts";
import { noteRetried } from "../turn/work/returned-work.ts";
import type { Operation } from "./contract/kernel-input.ts";
import type { Kernel } from "./kernel.ts";
import { coreOf, type KernelCore } from "./kernel-core.ts";
import type { RunEvent } from "./records/run-ledger.ts";
import { keepStartMarks } from "./effects/start-marks.ts";
import { operationTurn } from "./operations.ts";
import type { KernelLoader } from "./kernel-loader.ts";
import { NameSearch } from "./name-search.ts";
import type { KernelSnapshot, SnapshotOptions } from "./kernel-snapshot.ts";
import type { SystemInput } from "../turn/contract/turn-input.ts";

export class StoppedKernel {
  readonly #kernel: KernelCore;
  /** The event for the crash-loop ledger (records/run-ledger.ts) that goes into the first record. */
  #event: RunEvent | undefined;

  /** The loader must have run `finishForInspection`. */
  constructor(given: Kernel, { recorded }: Pick<KernelLoader, "recorded">) {
    const kernel = coreOf(given);
    this.#kernel = kernel;
    kernel.clock.now = recorded.now;
    kernel.clock.skew = recorded.skew;
    Object.assign(kernel.recorder.recorded, recorded, { lastId: kernel.lastId });
    declareTables(kernel.heap, kernel.state);
    // If the last process died during an input, the first record must be a "began" event: any other record would mean
    // that the process survived that input, and would clear its count of crashes. Versions up to 0.2.0 also recorded
    // several inputs at once, one per line. Other records do not affect those.
    const { attempt } = kernel.ledger;
    if (attempt?.input.includes("\n") === false) this.#event = { kind: "began", counts: false };
  }

  operate(operation: Operation): void {
    const { queue, state } = this.#kernel;
    const input = operationTurn(this.#kernel, operation);
    const letter = operation.kind === "retryDeadLetter" ? state.dead.get(operation.id) : undefined;
    const run = (): void => {
      input.run();
      if (letter !== undefined) noteRetried(activeTurn("dead retry"), letter);
    };
    queue.addSystem({ ...input, run });
    // The queue contains only this operation. An operation may continue in further turns.
    for (let next = queue.next(); next !== undefined; next = queue.next()) {
      this.run(next.input as SystemInput);
      queue.consumed(next, false);
      queue.done(next);
    }
  }

  /** Pauses the effects that are pending, and at the next start all others of the app. */
  pauseAllEffects(): void {
    const pending = new Set(Array.from(this.#kernel.state.effects.values(), ({ name }) => name));
    for (const name of [anyEffectName, ...pending]) this.operate({ kind: "pauseEffect", name });
  }

  /** The entries of a sorted file that makes all deletions final. Errors: MK_LOG_DAMAGED. */
  flushedEntries(): SortedEntry[] {
    return flushedEntries(this.#kernel.state, this.#kernel.executor.sorted);
  }

  /** Finds the names of properties that nothing uses any more, so that a snapshot can leave them out. */
  findUnusedNames(): void {
    NameSearch.clearMarks(this.#kernel);
    const snapshot = this.beginSnapshot();
    for (const _ of snapshot.chunks());
    snapshot.end();
    const search = NameSearch.begin(this.#kernel, { isStopped: true });
    while (search?.slice() === true);
  }

  /** Like `run`, for a turn that gives the state a new identity although no other copy of it has run, or ever will. */
  runAsOnlyCopy(input: SystemInput): void {
    const { state, ledger } = this.#kernel;
    this.run({ ...input, run: () => keepStartMarks(state, ledger.beganAt, ledger.beganAt, input.run) });
  }

  /** Runs one system turn. */
  run(input: SystemInput): void {
    const kernel = this.#kernel;
    const { recorder, executor, clock, ledger } = kernel;
    kernel.beginRecord(input);
    const run = (): void => {
      input.run();
      if (this.#event !== undefined) keepStartMarks(kernel.state, ledger.beganAt, clock.now);
    };
    const result = executor.runStopped({ ...input, run }, recorder.writer, kernel.turnClock());
    if (result.kind === "read") return kernel.abandonRecord();
    kernel.commitRecord(result.lastId, result.outputs, undefined, this.#event);
    this.#event = undefined;
  }

  /** Begins a snapshot of the state after the last turn. */
  beginSnapshot(options?: SnapshotOptions): KernelSnapshot {
    return this.#kernel.beginSnapshot(options);
  }

  /** The records of all operations, for the log; empty if nothing has changed. */
  get records(): Uint8Array {
    return this.#kernel.recorder.writer.view();
  }
}
