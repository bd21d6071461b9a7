/**
 * Takes one fuzzy snapshot in slices between steps: first, messages that wait for peers are spilled to blocks on disk;
 * then the kernel's state is written piece by piece while turns run; then the log waits until the turns that it shows
 * are durable (K1). This file decides how fast; snapshot-schedule.ts decides when.
 */
import { MaceKenError } from "../base/error.ts";
import type { Kernel, KernelSnapshot } from "../kernel/kernel.ts";
import { isBehind, type SnapshotPolicy } from "../log/writing/snapshot-policy.ts";
import type { SnapshotWriter } from "../log/writing/snapshot-writer.ts";
import type { TurnLog } from "../log/writing/turn-log.ts";
import type { DriverLoop } from "./ports.ts";

/** How long slices are written before a pause, and the length of the pause. */
const workMs = 1;
const pauseMs = 1;
/**
 * At most this many blocks are written before the snapshot: an application may send messages as fast as they move out.
 */
const maxSpilledBlocks = 128;
/**
 * How long to wait for the turn that logs untracked writes, which are changes that the write barrier has missed. No
 * turn runs while the disk is full, for example.
 */
const patchTimeoutMs = 10_000;

export interface SnapshotTakingPorts extends DriverLoop {
  readonly kernel: Kernel;
  readonly log: TurnLog;
  readonly policy: SnapshotPolicy;
  readonly omitsUnusedNames: boolean;
  isStopped(): boolean;
  /** Called when the snapshot has ended. `error` is null if it is durable, or was given up because of `isStopped`. */
  done(error: MaceKenError | null): void;
}

export class SnapshotTaking {
  readonly #ports: SnapshotTakingPorts;
  #spilledBlocks = 0;
  #snapshot: KernelSnapshot | undefined;
  #writer: SnapshotWriter | undefined;
  /** The log's `bytesWritten` when the snapshot began. */
  #bytesWritten = 0;
  /** Set while the snapshot waits for the turn that logs untracked writes. */
  #waiting: { readonly sinceMs: number; tickedAtTurn: number } | undefined;

  constructor(ports: SnapshotTakingPorts) {
    this.#ports = ports;
    // Do not begin within a step: its records must have reached the log.
    ports.scheduler.nextRound(() => this.#next(() => this.#spillMessages()));
  }

  /** Runs the next action, unless the node has stopped. Gives up if the node has stopped, or stops in this action. */
  #next(action: () => void): void {
    const { isStopped, orFail } = this.#ports;
    if (!isStopped()) orFail(action);
    if (isStopped()) this.#giveUp(null);
  }

  #giveUp(error: MaceKenError | null): void {
    this.#snapshot?.end();
    this.#snapshot = undefined;
    this.#writer?.abort();
    this.#ports.done(error);
  }

  #spillMessages(): void {
    this.#ports.step({ kind: "spillMessages" });
    this.#spilledBlocks++;
    if (this.#ports.kernel.view.hasMessagesToSpill && this.#spilledBlocks < maxSpilledBlocks)
      this.#ports.scheduler.nextRound(() => this.#next(() => this.#spillMessages()));
    else if (!this.#ports.isStopped()) this.#begin();
  }

  #begin(): void {
    const { kernel, log, omitsUnusedNames } = this.#ports;
    // Between steps, all executed turns have been appended, so the snapshot begins at a turn that the log knows.
    this.#snapshot = kernel.beginSnapshot({ awaitsPatches: true, omitsUnusedNames });
    this.#writer = log.beginSnapshot(kernel.view.executed);
    this.#bytesWritten = log.counters.bytesWritten;
    this.#write();
  }

  get #isLate(): boolean {
    const { log, policy } = this.#ports;
    return isBehind(
      log.counters.bytesWritten + log.pendingBytes - this.#bytesWritten,
      this.#writer!.writtenBytes,
      policy,
    );
  }

  #write(): void {
    const snapshot = this.#snapshot!;
    if (this.#writer!.error !== null) return this.#finish();
    if (snapshot.done) return snapshot.needsPatch ? this.#awaitPatch() : this.#finish();
    try {
      this.#writeSlices(snapshot, this.#writer!);
    } catch (error) {
      // The log still has everything that was confirmed, so the node goes on without this snapshot.
      if (error instanceof MaceKenError && error.code === "MK_HEAP_UNTRACKED_WRITE") return this.#giveUp(error);
      throw error;
    }
    this.#pause();
  }

  #writeSlices(snapshot: KernelSnapshot, writer: SnapshotWriter): void {
    const { scheduler } = this.#ports;
    const begun = scheduler.nowMs();
    do writer.write(snapshot.slice());
    while (
      !snapshot.done &&
      !writer.isFull &&
      writer.error === null &&
      (scheduler.nowMs() - begun < workMs || this.#isLate)
    );
  }

  /** Asks for the turn that logs untracked writes, and checks again after a pause. */
  #awaitPatch(): void {
    const { kernel, scheduler, step } = this.#ports;
    this.#waiting ??= { sinceMs: scheduler.nowMs(), tickedAtTurn: -1 };
    const waiting = this.#waiting;
    if (scheduler.nowMs() - waiting.sinceMs > patchTimeoutMs) {
      const message = `the state has untracked writes, and no turn has stored them within ${patchTimeoutMs} ms`;
      return this.#giveUp(new MaceKenError("MK_HEAP_UNTRACKED_WRITE", message));
    }
    if (waiting.tickedAtTurn !== kernel.view.executed) {
      waiting.tickedAtTurn = kernel.view.executed;
      step({ kind: "tick" });
    }
    if (!this.#ports.isStopped()) this.#pause();
  }

  /** Yields to the event loop, so that it handles the network and the disk before the next slice. */
  #pause(): void {
    const { scheduler } = this.#ports;
    const goOn = (): void =>
      this.#next(() => (this.#writer!.isFull && this.#writer!.error === null ? this.#pause() : this.#write()));
    if (this.#isLate && !this.#writer!.isFull) scheduler.nextRound(goOn);
    else scheduler.pause(pauseMs, goOn);
  }

  #finish(): void {
    const { log, done } = this.#ports;
    const snapshot = this.#snapshot!;
    this.#snapshot = undefined;
    snapshot.end();
    const { answers } = snapshot;
    this.#writer!.finish(snapshot.blocks, (error) => {
      if (error === null) {
        log.answers.keepOnly(answers);
        snapshot.installed();
      }
      done(error);
    });
    log.flush(false);
  }
}
