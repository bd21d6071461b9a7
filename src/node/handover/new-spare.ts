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
import { followLog, localFollowerPorts, type Round } from "./follow-log.ts";
import { type Predecessor, StartAgain, type Successor, type TakenNode } from "./new-process.ts";

/** A promotion has to read what the node has written in this time. */
const pollMs = 50;

export function followingSpare(directory: string, role: SpareRole, takeLock: () => Promise<void>): Predecessor {
  const read = <T>(action: () => T): Promise<T> => whileRunning(directory, action, async () => true);

  function follow(node: Successor): Promise<TakenNode> {
    const disk = new NodeDisk();
    const ports = localFollowerPorts();
    const { salt } = readManifest(disk, directory)!;
    const follower = new KernelFollower(node.kernel, disk, directory, salt, ports.memory);
    const { ledger } = node.kernel.view;
    const { beganAt } = ledger;
    // Another process would not end this one before it removes unused names from the log (`SpareSwitch`).
    const requireSameWriter = (): void => {
      if (ledger.beganAt !== beganAt) throw new StartAgain();
    };
    const takeOrWait = async ({ isCurrent, tookMs, pruning }: Round): Promise<boolean> => {
      requireSameWriter();
      if (isCurrent) role.caughtUp(wallMs() - tookMs);
      await role.pause(pollMs);
      if (!role.isPromoted) return false;
      await pruning;
      await takeLock();
      follower.catchUp();
      requireSameWriter();
      return true;
    };
    return followLog(node, follower, { read, takeOrWait, diverged: () => new StartAgain() }, ports);
  }

  async function take(node: Successor): Promise<TakenNode> {
    // This module is loaded now, because it is needed while requests wait.
    await import("../server/node-http.ts");
    try {
      return await follow(node);
    } catch (error) {
      // The node has removed a file before it was read.
      throw error instanceof MaceKenError && error.code === "MK_LOG_READ_FAILED" ? new StartAgain() : error;
    }
  }

  return { read, take };
}
