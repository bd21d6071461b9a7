/**
 * The timing of group commit: when a group begins, and how it is synced. No invariant depends on these heuristics,
 * because a group is always durable before anything is released.
 */
import type { Disk } from "../disk/disk.ts";
/**
 * Chooses between a blocking sync and one in the disk's pool of threads. A blocking sync saves the pool's overhead: about 100
 * us, and sometimes milliseconds when the system lets the pool wait for a processor. But nothing else can run during
 * it. So it is right only when the thread would have nothing else to do, that is, if it was idle while the pool synced.
 */
export interface SyncPolicy {
  /** Called once for each group, when no sync is in progress and nothing else is waiting to be written. */
  chooseBlocking(groupBytes: number): boolean;
  /**
   * Called after each sync with its duration. `idleMs`: how much of it the thread was idle; undefined for a blocking
   * sync.
   */
  observe(tookMs: number, idleMs: number | undefined): void;
}

/** Larger groups never get a blocking sync. */
const maxBlockingBytes = 128 * 1024;
/** If a sync is expected to take longer than this, it goes to the pool. */
const maxBlockingMs = 1;
/**
 * Caps the estimate, so that half a dozen fast syncs are enough to return to blocking syncs after an arbitrarily slow
 * one.
 */
const estimateCeilingMs = 2;
/**
 * After this many blocking syncs one goes to the pool, to find out whether the thread has other work by now. This is
 * rare enough not to determine the 99th percentile of latency.
 */
const maxBlockingSyncs = 150;

/** After a single sync that took longer than this, the next one goes to the pool. */
const stallMs = 20;

/**
 * Blocks if the group is not large, recent syncs were fast, and the thread was idle for most of the last sync in the
 * pool. The estimate rises by a quarter of the difference after a slower sync and falls by an eighth after a faster
 * one: on most disks one sync in a hundred takes milliseconds, and the next ones in the pool would be slower still.
 * Before the first sync there is no estimate, and the pool is used.
 */
export class AdaptiveSyncPolicy implements SyncPolicy {
  estimateMs = Infinity;
  #wasIdleDuringSync = false;
  #blocked = 0;

  chooseBlocking(groupBytes: number): boolean {
    return (
      this.#wasIdleDuringSync &&
      this.#blocked < maxBlockingSyncs &&
      groupBytes <= maxBlockingBytes &&
      this.estimateMs < maxBlockingMs
    );
  }

  observe(tookMs: number, idleMs: number | undefined): void {
    if (idleMs === undefined) this.#blocked++;
    else {
      this.#blocked = 0;
      this.#wasIdleDuringSync = idleMs > tookMs / 2;
    }
    const took = Math.min(tookMs, estimateCeilingMs);
    if (this.estimateMs === Infinity || tookMs > stallMs) this.estimateMs = took;
    else this.estimateMs += (took - this.estimateMs) / (took > this.estimateMs ? 4 : 8);
  }
}

export const alwaysAsynchronous: SyncPolicy = { chooseBlocking: () => false, observe: () => {} };
export const alwaysBlocking: SyncPolicy = { chooseBlocking: () => true, observe: () => {} };

/** The split is revised only after this many groups, because revising it delays the next group a little. */
const groupsBetweenChoices = 32;
/** Groups whose sizes differ by this factor are evened out sooner. They arise when callers all begin at once. */
const unevenShare = 4;
/**
 * Each group has an overhead for this thread and for the peers that get its messages. If syncs are faster than this,
 * splitting a group does not pay.
 */
const minSyncMs = 0.3;

/**
 * Decides how to split the turns in flight into groups, so that syncing and running turns are pipelined. Callers wait
 * for the answers of one group, and then cause the turns of the next one. With all turns in one group, the thread idles
 * during the sync, and the disk idles while the turns run. With two halves, one is synced while the other runs. But if
 * a sync takes longer than that, one group is better. A split perpetuates itself, so it is revised from time to time
 * while the thread has idle time.
 */
export class GroupTiming {
  /** How long a sync takes when the thread does not keep it waiting. */
  #syncMs = Infinity;
  /** How many turns were under way when the last group became durable, and half of that. */
  #all = Infinity;
  #half = Infinity;
  #durableMs = 0;
  #sinceChoice = 0;

  /**
   * Called when a group is durable and `pending` turns wait for the next one. Returns false if the next group should
   * not begin at once. `idleMs` is how much of `tookMs` the thread was idle; undefined for a blocking sync.
   */
  observe(turns: number, pending: number, tookMs: number, idleMs: number | undefined, nowMs: number): boolean {
    this.#syncMs = tookMs < this.#syncMs ? tookMs : this.#syncMs + (tookMs - this.#syncMs) / 16;
    this.#all = turns + pending;
    this.#half = Math.ceil(this.#all / 2);
    this.#durableMs = nowMs;
    const isUneven = pending > 0 && pending * unevenShare < turns;
    this.#sinceChoice++;
    if (this.#sinceChoice < groupsBetweenChoices && !isUneven) return true;
    if (idleMs === undefined || idleMs < tookMs / 4) return true;
    this.#sinceChoice = 0;
    return false;
  }

  /** Whether a group should begin, although more turns follow in this round of the event loop. Nothing is being synced. */
  shouldBegin(pending: number, clock: Pick<Disk, "nowMs">): boolean {
    // A group with all turns would leave none to run during its sync. It is better flushed at the end of the round,
    // where the sync may block.
    if (pending < this.#half || pending >= this.#all) return false;
    // Decide only once for each group.
    this.#half = Infinity;
    return this.#syncMs > minSyncMs && clock.nowMs() - this.#durableMs > this.#syncMs / 2;
  }
}
