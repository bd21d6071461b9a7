/**
 * The driver's side of group commit: whether a group of records stays open for more turns, and when an idle log gets its
 * mark. log/writing/turn-log.ts writes and syncs the groups.
 */
import type { DriverLoop, Scheduled } from "./ports.ts";

/** When the log has been idle for about this long, a frame is written to it that says which turns are durable. */
const markAfterIdleMs = 10;
/** A shorter read means that the socket is drained, so do not wait for more before flushing. */
const shortReadFrames = 32;
const shortReadBytes = 12 * 1024;

/**
 * Whether more frames are probably on their way: the read filled what the system reads at a time (16 KiB with TLS), or
 * it brought many messages.
 */
export function isLongRead(frames: readonly Uint8Array[]): boolean {
  if (frames.length >= shortReadFrames) return true;
  let bytes = 0;
  for (const frame of frames) bytes += frame.length;
  return bytes >= shortReadBytes;
}

export interface GroupCommitPorts extends DriverLoop {
  /** Has `flush` called at the end of this round of the event loop. */
  queueRound(): void;
}

export class GroupCommit {
  readonly #ports: GroupCommitPorts;
  #markTimer: Scheduled | undefined;

  constructor(ports: GroupCommitPorts) {
    this.#ports = ports;
  }

  /** Whether records are pending whose sync could begin now. */
  get hasOpenGroup(): boolean {
    const { log } = this.#ports.node();
    return log !== null && !log.isSyncing && log.pendingBytes > 0;
  }

  /** `mayBlock`: the sync may run on this thread. */
  flush(mayBlock: boolean): void {
    const { log } = this.#ports.node();
    if (log === null || log.pendingBytes === 0) return;
    this.#ports.orFail(() => log.flush(mayBlock));
  }

  /** Keeps the group open until the end of the round, unless the log wants to begin its sync now. */
  flushLater(): void {
    const { log } = this.#ports.node();
    if (log === null) return;
    if (log.shouldBeginGroup()) this.flush(false);
    this.#ports.queueRound();
  }

  /** Call it when turns have become durable. */
  markWhenIdle(): void {
    if (this.#markTimer !== undefined) return;
    this.#markTimer = this.#ports.scheduler.after(markAfterIdleMs, () => {
      this.#markTimer = undefined;
      const { log } = this.#ports.node();
      if (log !== null) this.#ports.orFail(() => (log.idle ? log.markDurable() : this.markWhenIdle()));
    });
  }

  stop(): void {
    this.#ports.scheduler.cancel(this.#markTimer);
  }
}
