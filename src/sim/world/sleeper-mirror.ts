/**
 * The sleeping keys of a simulated node, for tests, properties and judges, which read a node as if all its keys were awake. They must not
 * read its disk, because that would change the course of the run, and the process may be dead. So the mirror follows the entries that
 * the kernel writes, and makes read-only objects from them on demand.
 *
 * A key *sleeps* when it was moved from memory into the node's *sorted files*, which are immutable tables of entries. A
 * file counts from the turn that *lists* it in the node's state.
 */
import type { KeyRange, SortedEntry } from "../../base/sorted-files.ts";
import { completeSubgraph, watchSubgraph } from "../../heap/loading/subgraph-reader.ts";
import { workTablesOf } from "../../keys/sleep/sleeper-work.ts";
import { bytesOfText } from "../../turn/sorted/write-buffer.ts";
import { allRowEntries, isRowKey } from "../../lists/rows/row-entries.ts";
import {
  allSleepers,
  decodeSleeper,
  nameInSleeperKey,
  type Sleeper,
  sleeperKey,
  lettersOfSleeper,
} from "../../turn/sorted/sleeper-format.ts";
import type { Sleepers } from "../../turn/sorted/sleepers.ts";
import type { EffectState, NodeState, ReplyState, TimerState, DeadLetter } from "../../turn/state/node-state.ts";
import type { SuspendedCall } from "../../turn/state/suspended-call.ts";
import { ExclusiveLock } from "../../turn/running/exclusive.ts";

export interface MirroredKey {
  readonly name: string;
  readonly service: object;
  readonly rows: Sleeper["rows"];
  readonly timers: readonly TimerState[];
  readonly calls: readonly ReplyState[];
  readonly suspended: readonly SuspendedCall[];
  readonly letters: ReadonlyMap<number, DeadLetter>;
  readonly lock: ExclusiveLock | undefined;
  readonly effects: readonly EffectState[];
}

const mirrors = new WeakMap<object, SleeperMirror>();

/** The sleeping keys of a state, in no particular order. */
export function sleepersOf(state: NodeState): Iterable<MirroredKey> {
  return state.sleep === undefined ? [] : (mirrors.get(state)?.all() ?? []);
}

export function findSleeper(state: NodeState, name: string): MirroredKey | undefined {
  return state.sleep === undefined ? undefined : mirrors.get(state)?.find(name);
}

/** The entries of lists in the state's sorted files and its write buffer, in no particular order. Those in `deleted` are left out. */
export function* rowEntriesOf(state: NodeState): Iterable<[key: string, value: Uint8Array]> {
  for (const entry of mirrors.get(state)?.rowEntries ?? []) if (!state.sorted!.deleted.has(entry[0])) yield entry;
  for (const [key, text] of state.sorted?.buffer?.entries ?? []) if (isRowKey(key)) yield [key, bytesOfText(text)];
}

function isIn({ from, below }: KeyRange, key: string): boolean {
  return from <= key && key < below;
}

export class SleeperMirror {
  readonly rowEntries = new Map<string, Uint8Array>();
  readonly #state: NodeState;
  readonly #sleepers: Sleepers;
  /** The entries of keys in the listed files. */
  readonly #entries = new Map<string, Uint8Array>();
  /** The entries of the files that are not listed yet. */
  readonly #unlisted = new Map<number, readonly SortedEntry[]>();
  readonly #lastBuffered = new Map<string, { readonly text: string; readonly bytes: Uint8Array }>();
  #made = new WeakMap<Uint8Array, MirroredKey>();
  /** The changes of the clock that the timers in `#made` have followed. */
  #shifts = 0;

  /** Make it right after the first turn of a process. */
  constructor(state: NodeState, sleepers: Sleepers) {
    this.#state = state;
    this.#sleepers = sleepers;
    const inFiles = (range: KeyRange): [string, Uint8Array][] =>
      [...sleepers.store.scan(range)].filter(([key]) => state.sorted!.buffer?.entries.has(key) !== true);
    for (const [key, value] of inFiles(allSleepers)) this.#entries.set(key, value);
    for (const [key, value] of allRowEntries.flatMap(inFiles)) this.rowEntries.set(key, value);
    mirrors.set(state, this);
  }

  writes(file: number, entries: readonly SortedEntry[]): void {
    this.#unlisted.set(file, entries);
  }

  /**
   * Applies the entries of the newest file once the state lists it, which it does at index 0. Call it after each turn.
   */
  follow(): void {
    const newest = this.#state.sorted?.files[0]?.number ?? 0;
    for (const [key, value] of this.#unlisted.get(newest) ?? []) {
      const isOfList = allRowEntries.some((range) => isIn(range, key));
      const entries = isIn(allSleepers, key) ? this.#entries : isOfList ? this.rowEntries : undefined;
      if (value === null) entries?.delete(key);
      else entries?.set(key, value);
    }
    this.#unlisted.delete(newest);
  }

  find(name: string): MirroredKey | undefined {
    const key = sleeperKey(name);
    const bytes = this.#buffered(key) ?? (this.#state.sorted!.deleted.has(key) ? undefined : this.#entries.get(key));
    if (bytes === undefined) return undefined;
    const shifts = this.#state.sleep!.shifts.length;
    if (shifts !== this.#shifts) this.#made = new WeakMap();
    this.#shifts = shifts;
    return this.#made.getOrInsertComputed(bytes, () => this.#make(name, bytes));
  }

  /** The same bytes for as long as the entry stays, so that its objects are made once. */
  #buffered(key: string): Uint8Array | undefined {
    const text = this.#state.sorted!.buffer?.entries.get(key);
    if (text === undefined) return undefined;
    if (this.#lastBuffered.get(key)?.text !== text) this.#lastBuffered.set(key, { text, bytes: bytesOfText(text) });
    return this.#lastBuffered.get(key)!.bytes;
  }

  *all(): Iterable<MirroredKey> {
    const buffered = [...(this.#state.sorted!.buffer?.entries.keys() ?? [])].filter((key) => isIn(allSleepers, key));
    for (const key of new Set([...this.#entries.keys(), ...buffered])) {
      const found = this.find(nameInSleeperKey(key));
      if (found !== undefined) yield found;
    }
  }

  #make(name: string, bytes: Uint8Array): MirroredKey {
    const sleeper = decodeSleeper(name, bytes);
    const subgraph = this.#sleepers.load(sleeper, { decodes: true });
    const { roots, objects } = subgraph;
    const outdated = this.#sleepers.findOutdated(sleeper, subgraph);
    // Initialisers must run only once, in the turn that wakes the key.
    if (outdated?.areUniform === true) outdated.bringUpToDate();
    completeSubgraph(subgraph);
    watchSubgraph(subgraph);
    const work = workTablesOf(roots, objects);
    return {
      name,
      service: roots[0]!,
      rows: sleeper.rows,
      timers: [...work.timers.values()],
      calls: [...work.calls.values()],
      suspended: [...work.suspended],
      letters: lettersOfSleeper(sleeper, roots),
      lock: roots.find((root) => root instanceof ExclusiveLock),
      effects: [...work.effects.values()],
    };
  }
}
