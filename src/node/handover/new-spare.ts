/**
 * The start of a spare process that follows the log in the data directory. It writes nothing, and takes the lock only when
 * its parent says so. Then only the last turns are left to read, however large the state is. cluster/parts/spare.ts is the
 * parent's side.
 */
import { MaceKenError } from "../../base/error.ts";
import { wallMs } from "../../base/timers-node.ts";
import { KernelFollower } from "../../driver/kernel-follower.ts";
import { readManifest } from "../../log/disk/data-directory.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { whileRunning } from "../../observe/log/read-directory.ts";
import type { SpareRole } from "../process/spare-ports.ts";
import { followLog, localFollowerPorts, type LogWriter, type Round } from "./follow-log.ts";
import { type Predecessor, StartAgain, type Successor, type TakenNode } from "./new-process.ts";

/** A promotion has to read what the node has written in this time. */
const pollMs = 50;

export class FollowingSpare implements Predecessor {
  readonly #directory: string;
  readonly #role: SpareRole;
  readonly #takeLock: () => Promise<void>;

  constructor(directory: string, role: SpareRole, takeLock: () => Promise<void>) {
    this.#directory = directory;
    this.#role = role;
    this.#takeLock = takeLock;
  }

  read<T>(action: () => T): Promise<T> {
    return whileRunning(this.#directory, action, async () => true);
  }

  async take(node: Successor): Promise<TakenNode> {
    // This module is loaded now, because it is needed while requests wait.
    await import("../server/node-http.ts");
    try {
      return await this.#follow(node);
    } catch (error) {
      // The node has removed a file before it was read.
      throw error instanceof MaceKenError && error.code === "MK_LOG_READ_FAILED" ? new StartAgain() : error;
    }
  }

  async #follow(node: Successor): Promise<TakenNode> {
    const disk = new NodeDisk();
    const ports = localFollowerPorts();
    const { salt } = readManifest(disk, this.#directory)!;
    const follower = new KernelFollower(node.kernel, disk, this.#directory, salt, ports.memory);
    const { ledger } = node.kernel.view;
    const { beganAt } = ledger;
    // Another process would not end this one before it removes unused names from the log (`SpareSwitch`).
    const requireSameWriter = (): void => {
      if (ledger.beganAt !== beganAt) throw new StartAgain();
    };
    const takeOrWait = async ({ isCurrent, tookMs, pruning }: Round): Promise<boolean> => {
      requireSameWriter();
      if (isCurrent) this.#role.caughtUp(wallMs() - tookMs);
      await this.#role.pause(pollMs);
      if (!this.#role.isPromoted) return false;
      await pruning;
      await this.#takeLock();
      follower.catchUp();
      requireSameWriter();
      return true;
    };
    const writer: LogWriter = { read: (action) => this.read(action), takeOrWait, diverged: () => new StartAgain() };
    return followLog(node, follower, writer, ports);
  }
}
