/**
 * Decides when a snapshot begins, and keeps the callbacks that wait for it. There is at most one snapshot at a time.
 * snapshot-taking.ts writes it.
 */
import type { MaceKenError } from "../base/error.ts";
import type { KernelInput } from "../kernel/contract/kernel-input.ts";
import { isSnapshotDue, type SnapshotPolicy } from "../log/writing/snapshot-policy.ts";
import type { TurnLog } from "../log/writing/turn-log.ts";
import type { DrivenNode, Scheduler } from "./ports.ts";
import { SnapshotTaking } from "./snapshot-taking.ts";

export interface SnapshotSchedulePorts {
  readonly scheduler: Scheduler;
  readonly policy: SnapshotPolicy;
  node(): DrivenNode;
  hasFailed(): boolean;
  /** Whether another process reads the log, so that no segment may be freed. */
  keepsSegments(): boolean;
  step(input: KernelInput): void;
  /** Runs an action whose error ends the node. */
  orFail(action: () => void): void;
}

export class SnapshotSchedule {
  readonly #ports: SnapshotSchedulePorts;
  /** Callbacks that wait for the snapshot that is being taken; undefined if none is. */
  #waiting: (() => void)[] | undefined;
  /**
   * After a snapshot could not be written, the next one waits until the log has this size, so that not every group
   * tries again.
   */
  #noSnapshotBelowBytes = 0;

  constructor(ports: SnapshotSchedulePorts) {
    this.#ports = ports;
  }

  get isTaking(): boolean {
    return this.#waiting !== undefined;
  }

  /**
   * While another process reads the log, no snapshot is taken, and one in progress is aborted. A node with sorted files is the exception
   * until its last record: keys that wake and fall asleep would soon make its log too long for a start, and all turns would then wait.
   * The new process reads past such snapshots (kernel-follower.ts).
   */
  get #isBlocked(): boolean {
    if (!this.#ports.keepsSegments()) return false;
    const { state, ledger } = this.#ports.node().kernel.view;
    return state.sorted === undefined || ledger.ended;
  }

  /** Begins a snapshot if one is due for the size of the log. */
  consider({ kernel, log }: DrivenNode): void {
    if (log === null || this.#waiting !== undefined || log.liveBytes < this.#noSnapshotBelowBytes) return;
    if (this.#ports.keepsSegments()) return;
    if (kernel.view.heap.shapes.hasFormerNames || isSnapshotDue(log, this.#ports.policy)) this.take(() => {});
  }

  /** See `Driver.snapshot`. */
  take(done: () => void): void {
    const { scheduler, policy, node, hasFailed, step, orFail } = this.#ports;
    const { kernel, log } = node();
    if (log === null || hasFailed()) return done();
    if (this.#waiting !== undefined) {
      this.#waiting.push(done);
      return;
    }
    if (this.#isBlocked) return done();
    this.#waiting = [done];
    new SnapshotTaking({
      kernel,
      log,
      scheduler,
      policy,
      spillMessages: () => step({ kind: "spillMessages" }),
      tick: () => step({ kind: "tick" }),
      isStopped: () => hasFailed() || this.#isBlocked,
      orFail,
      done: (error) => this.#ended(log, error),
    });
  }

  #ended(log: TurnLog, error: MaceKenError | null): void {
    const node = this.#ports.node();
    const waiting = this.#waiting!;
    this.#waiting = undefined;
    this.#noSnapshotBelowBytes = error === null ? 0 : log.liveBytes + this.#ports.policy.atLeastBytes / 4;
    if (error === null) {
      // With `keepsSegments`, the snapshot may have been aborted, and the older files are still there.
      if (!this.#ports.keepsSegments()) node.kernel.forgetFormerNames();
    } else
      node.onNote({
        level: "error",
        code: error.code,
        message: `a snapshot could not be written: ${error.message}`,
        fields: { remedy: error.remedy },
      });
    for (const done of waiting) done();
  }
}
