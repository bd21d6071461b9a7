/**
 * Loads a kernel from a log that another process still writes, and keeps it up to date. When that process ends, only
 * the last turns have to be read. This log tailing serves a take-over, a standby and a spare
 * (node/handover/follow-log.ts).
 *
 * The loader holds every object that it has read until a *pruning*, which drops the unreachable ones. Keys that move
 * between the heap and sorted files on disk keep producing such objects, so in a node with sorted files the follower
 * prunes whenever its memory asks for that, and not only after a snapshot of the process that owns the log.
 */
import { assert } from "../base/assert.ts";
import { MaceKenError } from "../base/error.ts";
import type { Kernel } from "../kernel/kernel.ts";
import type { TimeOfStep } from "../kernel/contract/kernel-input.ts";
import type { KernelEffect } from "../kernel/contract/kernel-effect.ts";
import { KernelLoader } from "../kernel/kernel-loader.ts";
import type { Disk } from "../log/disk/disk.ts";
import { LogFollower } from "../log/reading/log-follower.ts";
import type { FollowerMemory } from "./follower-memory.ts";
import type { FoundLog } from "./node-log.ts";

const checkEveryBytes = 64 * 1024;
/**
 * A shortage of memory causes a pruning only if the number of objects has grown by this factor since the last one,
 * because other garbage may have filled the heap.
 */
const minGrowth = 1.1;

export class KernelFollower {
  readonly loader: KernelLoader;
  readonly #log: LogFollower;
  readonly #kernel: Kernel;
  /** The number of objects after the first load or the last pruning. */
  #objects: number;
  #uncheckedBytes = 0;
  /** Whether reading has stopped for a pruning. */
  #mustPrune = false;

  /** Reads the newest snapshot and what follows it. Errors: MK_LOG_READ_FAILED, MK_LOG_DAMAGED. */
  constructor(kernel: Kernel, disk: Disk, directory: string, salt: number, memory?: FollowerMemory) {
    this.#kernel = kernel;
    this.loader = new KernelLoader(kernel);
    this.#log = new LogFollower(disk, directory, salt);
    for (const chunk of this.#log.chunks()) this.loader.snapshotChunk(chunk);
    this.catchUp();
    this.prepare(memory);
    this.#objects = this.loader.heap.objectCount;
  }

  /**
   * Reads what has been written since the last call. Returns false if it has stopped early, because `memory` needs a pruning first.
   * Errors: MK_LOG_READ_FAILED, also if `memory` is full and a new follower would need less of it.
   */
  catchUp(memory?: FollowerMemory): boolean {
    for (const { entries } of this.#log.groups()) {
      for (const { bytes } of entries()) {
        this.loader.records(bytes);
        this.#uncheckedBytes += bytes.length;
        if (memory !== undefined && this.#uncheckedBytes >= checkEveryBytes) this.#checkMemory(memory);
      }
      if (this.#mustPrune && memory !== undefined) return false;
    }
    return true;
  }

  /** Whether the owner takes snapshots while a new process reads its directory, and the follower prunes without them. */
  get #hasSortedFiles(): boolean {
    return this.loader.state.sorted !== undefined;
  }

  #checkMemory(memory: FollowerMemory): void {
    const { objectCount } = this.loader.heap;
    this.#uncheckedBytes = 0;
    if (this.#hasSortedFiles && objectCount > minGrowth * this.#objects && memory.isCrowded)
      this.#mustPrune ||= memory.hasRoomToPrune(objectCount);
    if (memory.mayBeFull) this.loader.dropIndexes();
    if (!this.#mustPrune && memory.mayBeFull && this.#log.hasNewerSnapshot() && memory.isFull())
      throw new MaceKenError("MK_LOG_READ_FAILED", "there is no memory for more of the log since an older snapshot");
  }

  /**
   * Returns whether `prune` is due: many objects in memory may be unreachable, or some may be while memory is short.
   * Call it after `catchUp`. Errors: MK_LOG_READ_FAILED if the writer has removed what was not read.
   */
  isBloated(memory?: FollowerMemory): boolean {
    if (this.#mustPrune) return true;
    if (!this.#log.seesSnapshot(() => this.catchUp())) return false;
    const { objectCount } = this.loader.heap;
    if (memory?.hasRoomToPrune(objectCount) === false) return false;
    return objectCount > 1.5 * this.#objects || (objectCount > this.#objects && memory?.isHalfFull === true);
  }

  /** Do not call `catchUp` until this resolves. See HeapLoader.prune. */
  async prune(pause: () => Promise<void>, collect: () => void, memory?: FollowerMemory): Promise<void> {
    // Prepare the objects that were read since the last call, because all that survive the pruning count as prepared.
    this.loader.heap.prepare();
    await this.loader.heap.prune(pause, () => {
      collect();
      memory?.pruned();
    });
    this.#mustPrune = false;
    this.#objects = this.loader.heap.objectCount;
  }

  /** The number of the log's segment that is being read. */
  get segment(): number | undefined {
    return this.#log.segment;
  }

  /** Does as much of the work of `finish` as possible in advance. */
  prepare(memory?: FollowerMemory): void {
    prepareStart(this.loader, memory);
  }

  /** Starts the kernel. Call it when this process owns the log; `found` is the complete log. */
  finish(found: FoundLog, time: TimeOfStep): KernelEffect[] {
    this.catchUp();
    const kernel = this.#kernel;
    assert(kernel.view.executed === found.lastTurn, "the log ends with the last turn that was read");
    const effects = this.loader.finish(time, { isHandOver: true });
    found.requireFiles(kernel);
    return effects;
  }
}

/** The work that a hand-over does before its pause. The indexes need room beside the log's garbage, and are otherwise left to `finish`. */
export function prepareStart(loader: KernelLoader, memory: FollowerMemory | undefined): void {
  loader.heap.prepare();
  if (memory?.isHalfFull !== true) loader.indexInAdvance();
  else if (memory.mayBeFull) loader.dropIndexes();
}

/** Does a dry run of the first turn, and of some sleeping keys, on a kernel that is not used afterwards. Returns how long the turn took, in ms. */
export function rehearse(follower: KernelFollower, time: TimeOfStep, nowMs: () => number): number {
  const beganMs = nowMs();
  follower.loader.finish(time);
  const tookMs = nowMs() - beganMs;
  follower.loader.findings.sleeperTrials?.requireSampleWakes();
  return tookMs;
}
