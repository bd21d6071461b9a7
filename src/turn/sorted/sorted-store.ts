/**
 * The entries of the node's sorted files (base/sorted-files.ts), as the state defines them: those of the listed files, without the keys in
 * `deleted`, and those of the write buffer. A turn changes only these two tables, and a sweep writes them into a file (kernel/sleep/).
 *
 * The first character of an entry's key says what it is. docs/internals/sleep.md lists them.
 */
import { assert } from "../../base/assert.ts";
import type { MaceKenError } from "../../base/error.ts";
import {
  damagedFileOf,
  isDamage,
  isDiskError,
  type KeyRange,
  lastDamagedKeys,
  NotCached,
  type SortedFileInfo,
  type SortedRead,
  type SortedReader,
} from "../../base/sorted-files.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import { stateOf } from "../../heap/objects/mark.ts";
import { type MayWait, waitFor, waitForDisk } from "../running/needs.ts";
import type { TurnPorts } from "../contract/turn-ports.ts";
import type { SortedState } from "../state/key-tables.ts";
import { type NodeState, raiseFormat } from "../state/node-state.ts";
import { SortedFailures } from "./sorted-failures.ts";
import { currentTurn } from "../../service/turn-context.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { behind, bytesOfText, type Entry, type Overlay, withBuffered, WriteBuffer } from "./write-buffer.ts";

type StorePorts = Pick<TurnPorts, "sorted" | "mayDeferReads" | "maxBufferBytes">;

/** Gets the error of a damaged block, and the key from which on entries may be left out. */
export type OnDamage = (error: MaceKenError, from: string) => void;

/** A scan that passes more deleted entries in a row remembers where they end. */
const maxSkipped = 64;

/** For the first key of a run of deleted entries, the last one that is known. Only a new file can bring entries back. */
interface DeletedRuns {
  readonly files: SortedState["files"];
  readonly forwards: Map<string, string>;
  readonly backwards: Map<string, string>;
}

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

/** A slice of a flush converts this many entries. */
const entriesPerSlice = 1_000;

export class SortedStore implements Overlay {
  readonly failures = new SortedFailures();
  /** The memory of all entries that this process has put into the buffer. */
  putBytes = 0;
  readonly #heap: Heap;
  readonly #ports: StorePorts;
  #buffer: WriteBuffer | undefined;
  #deletedRuns: DeletedRuns | undefined;

  constructor(heap: Heap, ports: StorePorts) {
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

  /** Undefined until a turn has opened it. */
  get buffer(): WriteBuffer | undefined {
    const state = this.#state?.buffer;
    if (state !== this.#buffer?.state) this.#buffer = state && new WriteBuffer(state);
    return this.#buffer;
  }

  /** The share of its limit that the buffer uses. */
  get bufferUse(): number {
    return (this.#state?.buffer?.bytes ?? 0) / Math.max(1, this.#ports.maxBufferBytes ?? 0);
  }

  get hasBufferRoom(): boolean {
    return this.bufferUse < 1;
  }

  isDeleted(key: string): boolean {
    return this.#state!.deleted.has(key);
  }

  // ---- reading

  /** Waits for the disk if necessary. Errors: MK_LOG_DAMAGED. */
  get(key: string): Uint8Array | undefined {
    return this.#get(key, false);
  }

  /** Like `get`, but if the disk is slow, the turn is undone, and runs again when the entry is cached. */
  getInTurn(turn: MayWait, key: string): Uint8Array | undefined {
    return this.#orWait(turn, key, (mayDefer) => this.#get(key, mayDefer));
  }

  /** Like `getInTurn`, for an input that has no turn yet. */
  getIfCached(key: string): Uint8Array | undefined | "not cached" {
    try {
      return this.#get(key, this.#ports.mayDeferReads?.() === true);
    } catch (error) {
      if (error instanceof NotCached) return "not cached";
      throw error;
    }
  }

  #get(key: string, mayDefer: boolean): Uint8Array | undefined {
    const sorted = this.#state;
    const buffered = this.buffer?.get(key);
    if (sorted === undefined || buffered !== undefined || sorted.deleted.has(key)) return buffered;
    try {
      return this.#reader.get(sorted.files, key, mayDefer);
    } catch (error) {
      throw this.#readFailed(error);
    }
  }

  /**
   * Reads lazily, and waits for the disk if necessary. The open turn may delete entries meanwhile. Errors: MK_LOG_DAMAGED.
   *
   * With `damaged`, which is only for scans forwards, it reports each damaged block and goes on. Among the keys that the block may have had,
   * it reads only the newer files, because the block may hide entries of the older ones.
   */
  scan(range: KeyRange, damaged?: OnDamage): Iterable<Entry> {
    return this.#scanAll(range, false, damaged);
  }

  #scanAll(range: KeyRange, mayDefer: boolean, damaged: OnDamage | undefined): Iterable<Entry> {
    const inFiles =
      damaged === undefined ? this.#scan(range, mayDefer) : this.#scanPastDamage(range, mayDefer, damaged);
    return withBuffered(inFiles, range, this);
  }

  /** The first entries of a range. The turn may be undone, as with `getInTurn`. `damaged`: see `scan`. */
  readInTurn(turn: MayWait, range: KeyRange, limit: number, damaged?: OnDamage): Entry[] {
    return this.#orWait(turn, { ...range, limit }, (mayDefer) => {
      const entries: Entry[] = [];
      for (const entry of this.#scanAll(range, mayDefer, damaged)) if (entries.push(entry) === limit) break;
      return entries;
    });
  }

  *#scanPastDamage(range: KeyRange, mayDefer: boolean, damaged: OnDamage, files = this.#state?.files): Iterable<Entry> {
    let { from } = range;
    while (from < range.below) {
      try {
        for (const entry of this.#scan({ ...range, from }, mayDefer, files)) {
          from = `${entry[0]}\0`;
          yield entry;
        }
        return;
      } catch (error) {
        if (!isDamage(error)) throw error;
        damaged(error, from);
        const last = lastDamagedKeys.get(error);
        const below = last === undefined || last < from || last >= range.below ? range.below : `${last}\0`;
        const at = files!.findIndex(({ number }) => number === damagedFileOf(error));
        if (at > 0) yield* this.#scanPastDamage({ from, below }, mayDefer, damaged, files!.slice(0, at));
        from = below;
      }
    }
  }

  /** `newest`: reads only these files. */
  *#scan(range: KeyRange, mayDefer: boolean, newest?: SortedState["files"]): Iterable<Entry> {
    const sorted = this.#state;
    if (sorted === undefined) return;
    const files = newest ?? sorted.files;
    if (sorted.files !== this.#deletedRuns?.files)
      this.#deletedRuns = { files: sorted.files, forwards: new Map(), backwards: new Map() };
    const runs = range.reverse === true ? this.#deletedRuns.backwards : this.#deletedRuns.forwards;
    // The deletions of the open turn may be undone, so nothing is remembered about them. A run in some files is none in all of them.
    const remembers = (): boolean => files === sorted.files && stateOf(sorted.deleted) >= 0;
    let first: string | undefined;
    let skipped = 0;
    try {
      for (let rest: KeyRange | undefined = range; rest !== undefined; ) {
        const entries = this.#reader.scan(files, rest, mayDefer);
        rest = undefined;
        for (const entry of entries) {
          const [key] = entry;
          if (!sorted.deleted.has(key)) {
            first = undefined;
            skipped = 0;
            yield entry;
            continue;
          }
          const last = runs.get(key) ?? key;
          first ??= key;
          skipped += last === key ? 1 : maxSkipped;
          if (skipped > maxSkipped && remembers()) runs.set(first, last);
          if (last === key) continue;
          rest = behind(range, last);
          break;
        }
      }
    } catch (error) {
      throw this.#readFailed(error);
    }
  }

  /** Returns what to throw. Unlike damage, an error of the disk may pass, so it postpones the running turn and fails no input. */
  #readFailed(error: unknown): unknown {
    const earlier = this.failures.last.get("read");
    this.failures.failed("read", error);
    const turn = currentTurn() as ActiveTurn | undefined;
    if (!isDiskError(error) || turn === undefined || turn.sender.kind === "birth") return error;
    const message = `inputs wait, because a sorted file cannot be read: ${error.message}`;
    if (earlier?.message !== error.message)
      turn.outputs.note({ level: "error", message, fields: { remedy: error.remedy } });
    return waitFor(turn, { kind: "disk" }, message, error);
  }

  #orWait<T>(turn: MayWait, read: SortedRead, attempt: (mayDefer: boolean) => T): T {
    try {
      return attempt(this.#ports.mayDeferReads?.() === true);
    } catch (error) {
      throw error instanceof NotCached ? waitForDisk(turn, { kind: "read", read }) : error;
    }
  }

  /** Like `get`, but a damaged entry counts as absent. */
  getUnlessDamaged(key: string): Uint8Array | undefined {
    try {
      return this.get(key);
    } catch (error) {
      if (!isDamage(error)) throw error;
      return undefined;
    }
  }

  // ---- in a turn

  /** Call it only for an entry that exists. */
  delete(key: string): void {
    if (this.buffer?.delete(key) !== true) this.#state!.deleted.add(key);
  }

  /** Call it only for an entry that does not exist, has expired, or was deleted. */
  put(key: string, value: Uint8Array): void {
    this.putBytes += this.buffer!.put(key, value);
  }

  /** Call it before `put`. The first call closes the data to releases before 0.5.0. */
  openBuffer(): void {
    const sorted = this.#state!;
    if (sorted.buffer !== undefined) return;
    touch(sorted).buffer = { entries: new Map(), bytes: 0, changes: 0 };
    this.#heap.declareUnordered(sorted.buffer!.entries);
  }

  /** For a sweep: moves the entries that the buffer has now into files. Yields undefined after each slice, and otherwise a batch. */
  *flush(): Generator<SortedBatch | undefined, void> {
    const buffered = this.#state?.buffer?.entries;
    const keys = [...(buffered?.keys() ?? [])];
    for (let start = 0; start < keys.length; start += maxBatch.entries) {
      const texts = new Map<string, string>();
      const entries = new Map<string, Uint8Array>();
      for (const key of keys.slice(start, start + maxBatch.entries))
        if (buffered!.has(key)) texts.set(key, buffered!.get(key)!);
      const values = new Uint8Array([...texts.values()].reduce((sum, { length }) => sum + length, 0));
      let end = 0;
      for (const [key, text] of texts) {
        end += text.length;
        entries.set(key, bytesOfText(text, values.subarray(end - text.length, end)));
        if (entries.size % entriesPerSlice === 0) yield;
      }
      if (entries.size > 0) yield { entries, commit: () => this.#dropFlushed(texts) };
    }
  }

  /** In the turn that lists the file. An entry that has changed meanwhile is outdated in that file. */
  #dropFlushed(texts: ReadonlyMap<string, string>): void {
    const buffer = this.buffer!;
    for (const [key, text] of texts) {
      if (buffer.state.entries.get(key) === text) buffer.delete(key);
      else this.#state!.deleted.add(key);
    }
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
