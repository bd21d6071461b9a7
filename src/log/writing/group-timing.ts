/**
 * Decides how the turns that are under way are divided into groups. Callers wait for the answers of one group and then run the turns of the next one.
 * If all of them are in one group, the thread waits while that is synced, and the disk waits while they run. In two halves, each is synced while the
 * other one runs. But where a sync takes longer than that, one group is better. The sizes repeat themselves, so while the thread waits they are chosen
 * anew now and then. Carries no invariant.
 */
import type { Disk } from "../disk/disk.ts";

/** Choosing costs a little: the next group is not written at once. */
const groupsBetweenChoices = 32;
/** Such parts are no halves, and are not kept for so long. They come from callers who all begin at once. */
const unevenShare = 4;
/** A group costs the thread, and peers that get its messages, some time of their own: for a shorter sync, another one is not worth it. */
const leastSyncMs = 0.3;

export class GroupTiming {
  /** How long a sync takes when the thread does not keep it waiting. */
  #syncMs = Infinity;
  #half = Infinity;
  #durableMs = 0;
  #sinceChoice = 0;

  /**
   * A group is durable, and `pending` turns wait for the next one. False if that should not begin at once. `idleMs`: how much of `tookMs` the thread
   * was idle; undefined for a blocking sync.
   */
  observe(turns: number, pending: number, tookMs: number, idleMs: number | undefined, nowMs: number): boolean {
    this.#syncMs = tookMs < this.#syncMs ? tookMs : this.#syncMs + (tookMs - this.#syncMs) / 16;
    this.#half = Math.ceil((turns + pending) / 2);
    this.#durableMs = nowMs;
    const isUneven = pending > 0 && pending * unevenShare < turns;
    if (++this.#sinceChoice < groupsBetweenChoices && !isUneven) return true;
    if (idleMs === undefined || idleMs < tookMs / 4) return true;
    this.#sinceChoice = 0;
    return false;
  }

  /** Whether a group should begin, although more turns follow in this round of the event loop. Nothing is being synced. */
  shouldBegin(pending: number, clock: Pick<Disk, "nowMs">): boolean {
    if (pending < this.#half) return false;
    // Only once for each group.
    this.#half = Infinity;
    return this.#syncMs > leastSyncMs && clock.nowMs() - this.#durableMs > this.#syncMs / 2;
  }
}
