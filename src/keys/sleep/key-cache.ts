/**
 * The *key cache* has the decoded copies of the sleepers that were used last. It is written through (visits.ts), so dropping a copy writes
 * nothing, and the log knows nothing of it. To programs and operators, a cached key is awake. The cache gets the part of the budget for
 * awake keys that the keys in the heap leave (kernel/sleep/cache-budget.ts).
 *
 * Eviction is a segmented LRU. A new copy is on *probation* until its second use, and a full cache drops most of those that have none.
 * So a scan displaces few keys, and its copies die before the garbage collector has to move them.
 */
import { sealCopy, sizeOfCopy, unsealCopy } from "../../heap/images/copy-image.ts";
import type { StoredSubgraph } from "../../heap/loading/subgraph-reader.ts";
import { isStored } from "../../heap/objects/mark.ts";
import { methodOf } from "../../service/service-class.ts";
import { Counts } from "../../base/collections/churn-map.ts";
import { bytesOfRows } from "../../lists/rows/sleeper-rows.ts";
import type { KeyCopy } from "../../turn/current/entered-keys.ts";
import { eraOf } from "../../turn/sorted/code-tags.ts";
import { type Sleeper, spaceOf } from "../../turn/sorted/sleeper-format.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { UseLink, UseOrder } from "../../turn/state/use-order.ts";
import { assert } from "../../base/assert.ts";

/** A larger key is cached only for reading, because each write to a copy logs its whole image. */
export const maxImageBytes = 16 * 1024;
/** What the cache needs for a key beside its objects, image and rows. It is measured on the keys of `npm run bench -- tpcc`. */
const bytesPerKey = 1_400;
const maxOnProbation = 64;
/** A full cache keeps one in so many of the keys whose probation ends, so that it follows a working set that changes. */
const admissionPeriod = 8;
/** Loading a key that takes more than this share of the cache costs as much as loading very many others. */
const minLargeShare = 1 / 8;

export class CachedKey extends UseLink implements KeyCopy {
  readonly name: string;
  readonly service: object;
  sleeper: Sleeper;
  subgraph: StoredSubgraph;
  /** How many changes of the clock its timers have followed. */
  readonly shiftCount: number;
  /** The memory that the cache counts for it. */
  bytes = 0;
  /** What its writes have added to the log since it was loaded. */
  loggedBytes = 0;
  /** Undefined while its objects are not sealed. */
  seal: number | undefined;
  isOnProbation = true;

  constructor({ name, service, sleeper, subgraph }: KeyCopy, shiftCount: number) {
    super();
    this.name = name;
    this.service = service;
    this.sleeper = sleeper;
    this.subgraph = subgraph;
    this.shiftCount = shiftCount;
  }
}

export class KeyCache {
  /** About how much memory the keys take. */
  bytes = 0;
  /** Whether the awake keys have filled their budget in this process. From then on, new keys are born into the cache. */
  hasOverflowed = false;
  /** The memory of all keys that were dropped for lack of room. */
  evictedBytes = 0;
  /** A key in the heap would have been evicted by now if its last use was before this `turnCount`. */
  evictedUpTo = 0;
  #maxBytes = 0;
  readonly #state: () => NodeState;
  readonly #keys = new Map<string, CachedKey>();
  readonly #countsBySpace = new Counts<string>();
  readonly #probation = new UseOrder<CachedKey>();
  readonly #protected = new UseOrder<CachedKey>();
  #probationCount = 0;
  #contestedCount = 0;
  /** The keys that the running turn has opened or added. */
  #opened: CachedKey[] = [];
  /** The new rows that the running turn has given to keys without opening them. */
  readonly #newRows = new Map<CachedKey, Sleeper["rows"]>();

  constructor(state: () => NodeState) {
    this.#state = state;
  }

  get size(): number {
    return this.#keys.size;
  }

  /** By how much a large key makes the cache exceed its size. */
  get excessBytes(): number {
    return Math.max(0, this.bytes - this.#maxBytes);
  }

  countIn(space: string): number {
    return this.#countsBySpace.get(space);
  }

  names(): Iterable<string> {
    return this.#keys.keys();
  }

  /** The key's objects may only be read, and this does not count as a use. */
  peek(name: string): CachedKey | undefined {
    return this.#keys.get(name);
  }

  // ---- in a turn

  /** Gives a key to the running turn. Undefined if it has to be loaded. */
  open(name: string, isUse: boolean): CachedKey | undefined {
    const key = this.#keys.get(name);
    if (key === undefined) return undefined;
    const hasStaleTimers = key.subgraph.roots.length > 1 && key.shiftCount !== this.#state().sleep!.shifts.length;
    if (hasStaleTimers || (key.seal !== undefined && !unsealCopy(key.subgraph, key.seal))) {
      this.#remove(key);
      return undefined;
    }
    key.seal = undefined;
    this.#opened.push(key);
    if (isUse) this.#protect(key);
    return key;
  }

  /** Takes a copy that the running turn has made, of a key that is not cached. */
  add(copy: KeyCopy): CachedKey {
    assert(!this.#keys.has(copy.name), "a key has at most one cached copy");
    const key = new CachedKey(copy, this.#state().sleep!.shifts.length);
    this.#keys.set(key.name, key);
    this.#countsBySpace.add(spaceOf(key.name), 1);
    this.#measure(key);
    this.#probation.use(key);
    this.#probationCount++;
    this.#opened.push(key);
    return key;
  }

  /** Call it when a write to the key has committed. */
  update(key: CachedKey, sleeper: Sleeper, subgraph: StoredSubgraph): void {
    assert(key.seal === undefined, "only a copy that its turn has opened is written");
    key.sleeper = sleeper;
    key.subgraph = subgraph;
    this.#measure(key);
  }

  /** Call it when the running turn replaces only the rows in a sleeper's header. A cached key stays cached. */
  replaceRows(name: string, rows: Sleeper["rows"]): void {
    const key = this.#keys.get(name);
    if (key !== undefined) this.#newRows.set(key, rows);
  }

  #takeNewRows(isUndone: boolean): void {
    for (const [key, rows] of isUndone ? [] : this.#newRows) {
      key.sleeper = { ...key.sleeper, rows };
      if (key.isLinked) this.#measure(key);
    }
    this.#newRows.clear();
  }

  /** Call it when a key enters the heap or is erased. */
  delete(name: string): void {
    const key = this.#keys.get(name);
    if (key !== undefined) this.#remove(key);
  }

  /** Call it when a turn is over, however it has ended. */
  endTurn(isUndone: boolean): void {
    if (this.#newRows.size > 0) this.#takeNewRows(isUndone);
    if (this.#opened.length === 0) return;
    for (const key of this.#opened) {
      if (!key.isLinked) continue;
      // An undo takes the marks from the objects that it restores, and cannot restore those that have got new fields.
      const isRestored = isUndone && key.seal === undefined && !key.subgraph.objects.every(isStored);
      if (isRestored && eraOf(this.#state(), key.sleeper) !== undefined) this.#drop(key);
      // A read of a large key must not cost its size.
      else if (isRestored || key.sleeper.image.length <= maxImageBytes) key.seal = sealCopy(key.subgraph);
    }
    this.#opened = [];
    this.#evict();
  }

  // ---- between turns

  resize(maxBytes: number): void {
    this.#maxBytes = maxBytes;
    this.#evict();
  }

  /** Drops a copy whose volatile fields are stale, so that the next use loads the key again. */
  discard(key: CachedKey): void {
    assert(this.#opened.length === 0, "a copy is discarded only between turns");
    this.#drop(key);
  }

  clear(): void {
    for (const key of this.#keys.values()) this.#drop(key);
  }

  /**
   * One key stays however large it is, because a page asks the same question again and again. A large key also stays until the keys
   * that were used after it fill the cache alone, or each use of another key could evict it. So the excess is at most one key.
   */
  #evict(): void {
    while (this.#probationCount > maxOnProbation) this.#endProbation(this.#probation.oldest!);
    while (this.bytes > this.#maxBytes && this.#keys.size > 1) {
      const { oldest } = this.#protected;
      const newcomer = this.#probation.oldest;
      const victim = (newcomer?.usedAt ?? Infinity) <= (oldest?.usedAt ?? Infinity) ? newcomer! : oldest!;
      this.evictedUpTo = victim.usedAt;
      if (this.#isLarge(victim) && this.bytes - victim.bytes <= this.#maxBytes) return;
      this.#dropForRoom(victim);
    }
  }

  #isLarge(key: CachedKey): boolean {
    return key.sleeper.image.length > maxImageBytes && key.bytes > this.#maxBytes * minLargeShare;
  }

  #endProbation(key: CachedKey): void {
    const isContested = this.bytes > this.#maxBytes && !noticesLoading(key) && !this.#isLarge(key);
    if (isContested) this.#contestedCount++;
    if (isContested && this.#contestedCount % admissionPeriod !== 0) this.#dropForRoom(key);
    else this.#protect(key);
  }

  #protect(key: CachedKey): void {
    if (key.isOnProbation) this.#probationCount--;
    key.isOnProbation = false;
    this.#protected.use(key);
  }

  #dropForRoom(key: CachedKey): void {
    this.hasOverflowed = true;
    this.evictedBytes += key.bytes;
    this.#drop(key);
  }

  #drop(key: CachedKey): void {
    key.seal ??= sealCopy(key.subgraph);
    this.#remove(key);
  }

  #remove(key: CachedKey): void {
    assert(this.#keys.get(key.name) === key, "a copy leaves the cache once");
    if (key.isOnProbation) this.#probationCount--;
    key.unlink();
    this.#keys.delete(key.name);
    this.#countsBySpace.add(spaceOf(key.name), -1);
    this.bytes -= key.bytes;
  }

  #measure(key: CachedKey): void {
    const { image, rows } = key.sleeper;
    const bytes = bytesPerKey + image.length + sizeOfCopy(key.subgraph, image.length) + bytesOfRows(rows.values());
    this.bytes += bytes - key.bytes;
    key.bytes = bytes;
  }
}

/** Loading such a key runs code of the program, which may be costly. So it leaves only as the least recently used one. */
function noticesLoading({ service, subgraph }: KeyCopy): boolean {
  if (methodOf(service, "restarted") !== undefined) return true;
  return subgraph.shapes.some(({ record }) => record !== undefined && record.volatiles.size > 0);
}
