/**
 * The entries of the node's sorted files (base/sorted-files.ts), as the state defines them: those of the listed files, without the keys in
 * `deleted`. A turn only deletes entries. New ones come with a whole file, which a sweep has written (kernel/sleep/).
 *
 * The first character of an entry's key says what it is. docs/internals/sleep.md lists them.
 */
import { assert } from "../../base/assert.ts";
import {
  type KeyRange,
  NotCached,
  type SortedFileInfo,
  type SortedRead,
  type SortedReader,
} from "../../base/sorted-files.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import { stateOf } from "../../heap/objects/mark.ts";
import { type PostponedTurn, waitUntilReady } from "../running/postponing.ts";
import type { TurnPorts } from "../running/turn-ports.ts";
import type { SortedState } from "../state/key-tables.ts";
import { type NodeState, raiseFormat } from "../state/node-state.ts";
import { SortedFailures } from "./sorted-failures.ts";

/** A scan that begins with more deleted entries than this remembers where they end. */
const maxSkipped = 64;

/** The entries of one new file, and the changes to the state that go with it. */
export interface SortedBatch {
  readonly entries: Map<string, Uint8Array>;
  /** Runs in the turn that lists the file. It deletes the entries that have become wrong since the batch was made. */
  commit(): void;
  /** Runs right after that turn. */
  committed?(): void;
}

/** A batch is full at either limit, so that its turn stays short. */
export const maxBatch = { entries: 8_000, bytes: 8 * 1024 * 1024 } as const;

export class SortedStore {
  readonly failures = new SortedFailures();
  readonly #heap: Heap;
  readonly #ports: Pick<TurnPorts, "sorted" | "mayDeferReads">;
  /** For scans, by their range: the range without the deleted entries at its beginning. Only a new file can bring entries back. */
  readonly #narrowed = new Map<string, KeyRange>();
  #narrowedFor: SortedState["files"] | undefined;

  constructor(heap: Heap, ports: Pick<TurnPorts, "sorted" | "mayDeferReads">) {
    this.#heap = heap;
    this.#ports = ports;
  }

  /** False where keys never sleep, as in the model checker. */
  get isAvailable(): boolean {
    return this.#ports.sorted !== undefined;
  }

  get #state(): SortedState | undefined {
    return (this.#heap.root as NodeState).sorted;
  }

  get #reader(): SortedReader {
    assert(this.#ports.sorted !== undefined, "whoever reads a state with sorted files provides them");
    return this.#ports.sorted;
  }

  // ---- reading

  /** Waits for the disk if necessary. Errors: MK_LOG_DAMAGED. */
  get(key: string): Uint8Array | undefined {
    return this.#get(key, false);
  }

  /** Like `get`, but if the disk is slow, the turn is undone, and runs again when the entry is cached. */
  getInTurn(turn: PostponedTurn, key: string): Uint8Array | undefined {
    return this.#orWait(turn, key, (mayDefer) => this.#get(key, mayDefer));
  }

  #get(key: string, mayDefer: boolean): Uint8Array | undefined {
    const sorted = this.#state;
    if (sorted === undefined || sorted.deleted.has(key)) return undefined;
    try {
      return this.#reader.get(sorted.files, key, mayDefer);
    } catch (error) {
      this.failures.failed("read", error);
      throw error;
    }
  }

  /** Reads lazily, and waits for the disk if necessary. The open turn may delete entries meanwhile. Errors: MK_LOG_DAMAGED. */
  scan(range: KeyRange): Iterable<[key: string, value: Uint8Array]> {
    return this.#scan(range, false);
  }

  /** The first entries of a range. The turn may be undone, as with `getInTurn`. */
  readInTurn(turn: PostponedTurn, range: KeyRange, limit: number): [key: string, value: Uint8Array][] {
    return this.#orWait(turn, { ...range, limit }, (mayDefer) => {
      const entries: [string, Uint8Array][] = [];
      for (const entry of this.#scan(range, mayDefer)) if (entries.push(entry) === limit) break;
      return entries;
    });
  }

  *#scan(range: KeyRange, mayDefer: boolean): Iterable<[string, Uint8Array]> {
    const sorted = this.#state;
    if (sorted === undefined) return;
    const { files, deleted } = sorted;
    if (files !== this.#narrowedFor) this.#narrowed.clear();
    this.#narrowedFor = files;
    const name = JSON.stringify(range);
    // The deletions of the open turn may be undone, so nothing is remembered about them.
    let skipped = stateOf(deleted) < 0 ? -Infinity : 0;
    try {
      for (const entry of this.#reader.scan(files, this.#narrowed.get(name) ?? range, mayDefer)) {
        const [key] = entry;
        if (deleted.has(key)) {
          skipped++;
          if (skipped > maxSkipped) this.#narrowed.set(name, behind(range, key));
          continue;
        }
        skipped = -Infinity;
        yield entry;
      }
    } catch (error) {
      this.failures.failed("read", error);
      throw error;
    }
  }

  #orWait<T>(turn: PostponedTurn, read: SortedRead, attempt: (mayDefer: boolean) => T): T {
    try {
      return attempt(this.#ports.mayDeferReads?.() === true);
    } catch (error) {
      throw error instanceof NotCached ? waitUntilReady(turn, { kind: "read", read }) : error;
    }
  }

  // ---- in a turn

  /** Call it only for an entry that exists. */
  delete(key: string): void {
    this.#state!.deleted.add(key);
  }

  /** Lists a new file as the newest one. `keys`: those of all its entries, which replace earlier deletions. */
  addFile(file: SortedFileInfo, keys: Iterable<string>): void {
    const state = this.#heap.root as NodeState;
    raiseFormat(state);
    if (state.sorted === undefined) touch(state).sorted = { files: [], lastFile: 0, deleted: new Set() };
    const sorted = touch(state.sorted!);
    this.#heap.declareUnordered(sorted.deleted);
    sorted.files = [file, ...sorted.files];
    sorted.lastFile = Math.max(sorted.lastFile, file.number);
    if (sorted.deleted.size > 0) for (const key of keys) sorted.deleted.delete(key);
  }

  /** Lists the result of a merge in place of its sources, which are neighbours. A file without entries is left out. */
  replaceFiles(sources: readonly SortedFileInfo[], merged: SortedFileInfo): void {
    const sorted = touch(this.#state!);
    const at = sorted.files.findIndex(({ number }) => number === sources[0]!.number);
    sorted.files = sorted.files.toSpliced(at, sources.length, ...(merged.entries > 0 ? [merged] : []));
    sorted.lastFile = Math.max(sorted.lastFile, merged.number);
  }
}

/** The rest of the range behind a key, in the direction of reading. */
function behind(range: KeyRange, key: string): KeyRange {
  return range.reverse === true ? { ...range, below: key } : { ...range, from: `${key}\0` };
}
