/**
 * Takes one snapshot in slices between steps: first, messages that wait for peers move out into blocks; then the
 * kernel's state is written piece by piece while turns run; then the log waits until the turns that it shows are
 * durable (K1). This file decides how fast; driver.ts decides when.
 */
import type { MaceKenError } from "../base/error.ts";
import type { Kernel } from "../kernel/kernel.ts";
import { isBehind, type SnapshotPolicy } from "../log/writing/snapshot-policy.ts";
import type { SnapshotWriter } from "../log/writing/snapshot-writer.ts";
import type { TurnLog } from "../log/writing/turn-log.ts";
import type { Scheduler } from "./ports.ts";
import { KernelSnapshot } from "../kernel/kernel-snapshot.ts";

/** How long slices are written before a pause, and the length of the pause. */
const workMs = 1;
const pauseMs = 1;
/**
 * At most this many blocks are written before the snapshot: an application may send messages as fast as they move out.
 */
const mostSpilledBlocks = 128;

export interface SnapshotTakingPorts {
  readonly kernel: Kernel;
  readonly log: TurnLog;
  readonly scheduler: Scheduler;
  readonly policy: SnapshotPolicy;
  /** Steps the kernel with the input "spillMessages". */
  spillMessages(): void;
  isStopped(): boolean;
  /** Runs an action whose error ends the node. */
  orFail(action: () => void): void;
  /** The snapshot is over. `error` is null if it is durable, or was given up because of `isStopped`. */
  done(error: MaceKenError | null): void;
}

export class SnapshotTaking {
  readonly #ports: SnapshotTakingPorts;
  #spilledBlocks = 0;
  #snapshot: KernelSnapshot | undefined;
  #writer: SnapshotWriter | undefined;
  /** The log's `bytesWritten` when the snapshot began. */
  #bytesWritten = 0;

  constructor(ports: SnapshotTakingPorts) {
    this.#ports = ports;
    // Do not begin within a step: its records must have reached the log.
    ports.scheduler.nextRound(() => this.#next(() => this.#spillMessages()));
  }

  /** Runs the next action, unless the node has stopped. Gives up if the node has stopped, or stops in this action. */
  #next(action: () => void): void {
    const { isStopped, orFail } = this.#ports;
    if (!isStopped()) orFail(action);
    if (isStopped()) this.#giveUp();
  }

  #giveUp(): void {
    this.#snapshot?.end();
    this.#snapshot = undefined;
    this.#writer?.abort();
    this.#ports.done(null);
  }

  #spillMessages(): void {
    this.#ports.spillMessages();
    if (this.#ports.kernel.hasMessagesToSpill && ++this.#spilledBlocks < mostSpilledBlocks)
      this.#ports.scheduler.nextRound(() => this.#next(() => this.#spillMessages()));
    else if (!this.#ports.isStopped()) this.#begin();
  }

  #begin(): void {
    const { kernel, log } = this.#ports;
    // Between steps, all executed turns have been appended, so the snapshot begins at a turn that the log knows.
    this.#snapshot = new KernelSnapshot(kernel);
    this.#writer = log.beginSnapshot(kernel.executed);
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
    const { scheduler } = this.#ports;
    const snapshot = this.#snapshot!;
    const writer = this.#writer!;
    if (!snapshot.done && writer.error === null) {
      const begun = scheduler.nowMs();
      do writer.write(snapshot.slice());
      while (
        !snapshot.done &&
        !this.#writer!.isFull &&
        writer.error === null &&
        (scheduler.nowMs() - begun < workMs || this.#isLate)
      );
      this.#pause();
    } else this.#finish();
  }

  /** Either way, the event loop handles the network and the disk before the next slice. */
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
      if (error === null) log.answers.keepOnly(answers);
      done(error);
    });
    log.flush(false);
  }
}
