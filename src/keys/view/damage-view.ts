/** The part of the view of keys that concerns damage: the files that have it, what is lost, and what unreadable keys have left behind. */
import type { MaceKenError } from "../../base/error.ts";
import { type Scan, takeFirst } from "../../base/first-items.ts";
import { type KeyRange, type LostRange, lostMarks, rangeInMarkKey } from "../../base/sorted-files.ts";
import type { Kinds } from "../../service/kinds.ts";
import { allRowEntries } from "../../lists/rows/row-entries.ts";
import { afterAllTimers, allCalls, decodeTexts } from "../../turn/sorted/sleeper-format.ts";
import { isUnreadable } from "../sleep/stored-upkeep.ts";
import { findsKeyOfRow } from "./row-pages.ts";
import type { KeySource } from "../life/key-indexes.ts";

/** A scan must not outlast a merge, so it begins again after this many entries. */
const pageEntries = 200;

export class DamageView {
  readonly #source: KeySource;

  constructor(source: KeySource) {
    this.#source = source;
  }

  /** By the number of a sorted file: what the node's slow reading has found in it. Only that reading writes to the map. */
  get findings(): Map<number, MaceKenError> {
    return this.#source.sleepers.store.failures.damaged;
  }

  /** One error for each damaged file that still belongs to the state. */
  inFiles(): MaceKenError[] {
    return (this.#source.state.sorted?.files ?? []).flatMap(({ number }) => this.findings.get(number) ?? []);
  }

  /** What a merge or a copy has given up. */
  lost(): LostRange[] {
    return Array.from(this.#source.sleepers.store.scan(lostMarks), ([key]) => rangeInMarkKey(key));
  }

  isUnreadable(name: string): boolean {
    return isUnreadable(this.#source.state, this.#source.sleepers, name);
  }

  /** The keys of the timers, calls, effects and rows of each wanted key that cannot be read. Only its lost header listed them, so this reads them all. */
  async entriesOfUnreadable(
    kinds: Kinds,
    isWanted: (name: string) => boolean,
    scan: Scan,
  ): Promise<Map<string, string[]>> {
    const found = new Map<string, string[]>();
    const nameInValue = (_: string, value: Uint8Array): string | undefined => decodeTexts(value)[0];
    const sorts = [
      { range: allCalls, keyOf: nameInValue },
      // The two entries of each sleeping effect.
      { range: { from: "e", below: "f" }, keyOf: nameInValue },
      { range: { from: "q", below: "r" }, keyOf: nameInValue },
      { range: { from: "t", below: afterAllTimers }, keyOf: nameInValue },
      ...allRowEntries.map((range) => ({ range, keyOf: findsKeyOfRow(this.#source.state, kinds) })),
    ];
    for (const { range, keyOf } of sorts)
      await scan(this.#entriesIn(range), ([key, value]) => {
        const name = keyOf(key, value);
        if (name === undefined || !isWanted(name)) return;
        if (found.has(name)) found.get(name)!.push(key);
        else if (this.isUnreadable(name)) found.set(name, [key]);
      });
    return found;
  }

  *#entriesIn({ from, below }: KeyRange): Iterable<[key: string, value: Uint8Array]> {
    for (let next = from; ;) {
      const entries = this.#source.sleepers.store.scan({ from: next, below }, () => {});
      const page = takeFirst(entries, pageEntries);
      yield* page;
      if (page.length < pageEntries) return;
      next = `${page.at(-1)![0]}\0`;
    }
  }
}
