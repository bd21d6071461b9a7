/**
 * Keeps a stored Map or Set fast while one key is deleted and added again and again, as when a busy key leaves a list and returns. Each
 * delete leaves a hole in the key's bucket, and each insert walks past all of them, until V8 has no free slot left and rehashes the table.
 *
 * An index in memory avoids the holes (base/collections/churn-map.ts), but a stored table must really lose its entry. So this file samples the
 * deletes, and uses up free slots in proportion to the walks, which brings the rehash forward. Contents, order and iterators are unaffected.
 * Among 300,000 keys, a round then keeps taking about 60 µs. Otherwise it takes 120 µs after 30,000 rounds, and goes on rising.
 */

type Table = Map<unknown, unknown> | Set<unknown>;

/** In a smaller table, the rehash comes soon enough. */
const minSize = 4_096;
/** One of this many deletes is sampled. It is a prime, so that tables which a turn changes together all get samples. */
const sampleInterval = 61;
const maxSampledKeys = 256;
/** Filling this many slots takes about as long as the walks past the holes that one sample stands for, until the next sample. */
const slotsPerSample = 40;
/** With fewer samples, the walk is too short to matter. */
const minSamples = 8;

interface Samples {
  readonly counts: Map<unknown, number>;
  filledSlots: number;
}

const samplesByTable = new WeakMap<Table, Samples>();
/** The stand-ins for keys that are objects, which a sample must not keep alive. */
const standIns = new WeakMap<object, symbol>();
let deletesUntilSample = sampleInterval;
let lastFiller = 0;

/** Call it for each delete. Returns how many slots should be filled now, which is nearly always 0. */
export function countDelete(table: Table, key: unknown): number {
  if (table.size < minSize) return 0;
  deletesUntilSample--;
  if (deletesUntilSample > 0) return 0;
  deletesUntilSample = sampleInterval;
  return addSample(table, typeof key === "object" && key !== null ? standIns.getOrInsert(key, Symbol()) : key);
}

function addSample(table: Table, key: unknown): number {
  let samples = samplesByTable.get(table);
  if (samples === undefined || samples.counts.size === maxSampledKeys || samples.filledSlots > 2 * table.size) {
    samples = { counts: new Map(), filledSlots: 0 };
    samplesByTable.set(table, samples);
  }
  const count = (samples.counts.get(key) ?? 0) + 1;
  samples.counts.set(key, count);
  const slots = count < minSamples ? 0 : count * slotsPerSample;
  samples.filledSlots += slots;
  return slots;
}

/** Adds and deletes keys that the table does not have. It uses the engine's own methods, so the write barrier sees nothing. */
export function fillSlots(table: Table, count: number): void {
  for (let left = count; left > 0;) {
    lastFiller = ((lastFiller - 1) % 2 ** 30) | 0;
    if (table instanceof Map) {
      if (Map.prototype.has.call(table, lastFiller)) continue;
      Map.prototype.set.call(table, lastFiller, undefined);
      Map.prototype.delete.call(table, lastFiller);
    } else {
      if (Set.prototype.has.call(table, lastFiller)) continue;
      Set.prototype.add.call(table, lastFiller);
      Set.prototype.delete.call(table, lastFiller);
    }
    left--;
  }
}
