/**
 * The cache behind `remember`. An entry has the versions of the records that its work has read, and each use validates them
 * with the store. Nothing has to invalidate an entry, so a revocation also acts at once in other processes.
 */
import { contentDigest, expiryOfRecord, type RecordVersion, type StepRunner } from "../steps/steps.ts";
import type { Autocommit, ScopedWork, StepScope } from "./transaction.ts";

const maxAgeMs = 60_000;
/** Beyond this, the oldest entry is dropped. */
const maxEntries = 10_000;
/** A longer key is replaced by its digest. */
const maxKeyLength = 1_000;
/** One turn validates all records of an entry. */
const maxRecords = 200;

interface Entry {
  readonly value: unknown;
  readonly reads: ReadSet;
  /** What the store has answered at the last validation. */
  stamp?: string | undefined;
}

export class ResultCache {
  readonly #outside: Autocommit;
  readonly #entries = new Map<string, Entry>();

  constructor(outside: Autocommit) {
    this.#outside = outside;
  }

  async get<T>(given: string, work: ScopedWork<T>): Promise<T> {
    const key = given.length > maxKeyLength ? contentDigest(given) : given;
    const entry = this.#entries.get(key);
    if (entry?.reads.isUsable) {
      entry.stamp = await this.#outside.store().unchanged(entry.reads.versions, entry.stamp);
      if (entry.stamp !== undefined) return entry.value as T;
    }
    this.#entries.delete(key);
    const reads = new ReadSet(this.#outside);
    const value = await work(reads);
    if (reads.isUsable) this.#add(key, { value, reads });
    return value;
  }

  #add(key: string, entry: Entry): void {
    for (const [oldest, { reads }] of this.#entries) {
      if (reads.isUsable && this.#entries.size < maxEntries) break;
      this.#entries.delete(oldest);
    }
    this.#entries.set(key, entry);
  }
}

/** Runs steps, and notes which records they find. */
class ReadSet implements StepScope {
  readonly versions: RecordVersion[] = [];
  readonly #outside: StepScope;
  #expiresAt = Date.now() + maxAgeMs;
  /** Only a lookup that has found its one record can be validated by that record's version. */
  #otherSteps = 0;

  constructor(outside: StepScope) {
    this.#outside = outside;
  }

  get isUsable(): boolean {
    return this.#otherSteps === 0 && this.versions.length > 0 && Date.now() < this.#expiresAt;
  }

  readonly run: StepRunner = async (schema, step) => {
    // The step counts until it has proved to be such a lookup, because the work may catch its error.
    this.#otherSteps++;
    const result = await this.#outside.run(schema, step);
    const [record] = result.records;
    const isLookup = step.action === "find" && step.limit === 1 && step.direction === undefined;
    if (!isLookup || record === undefined || this.versions.length === maxRecords) return result;
    this.#otherSteps--;
    this.versions.push([step.model, record.id, contentDigest(record)]);
    this.#expiresAt = Math.min(this.#expiresAt, expiryOfRecord(schema, step.model, record) ?? Infinity);
    return result;
  };

  transaction<T>(work: ScopedWork<T>): Promise<T> {
    this.#otherSteps++;
    return this.#outside.transaction(work);
  }
}
