/**
 * The marks of lost entries (base/sorted-files.ts). The value of a mark is the Bloom filter of the partition that had the
 * entries, so that new keys in its range can still be used, or nothing if that filter is not known.
 */
import { MaceKenError } from "../../base/error.ts";
import { isDamage, type LostRange, lostMarks, markKeyOf, onlyKeyOf, rangeInMarkKey } from "../../base/sorted-files.ts";
import { entryCount } from "./block-format.ts";
import { mayContain } from "./bloom-filter.ts";
import { type BlockSource, FileCursor, keyAt } from "./file-cursor.ts";
import type { FilePointer } from "./file-format.ts";
import { KeyBytes } from "./key-bytes.ts";
import type { SortedFileWriter } from "./sorted-writer.ts";

export interface LostMark extends LostRange {
  readonly filter: Uint8Array | undefined;
}

const firstMarkKey = new KeyBytes().encode(lostMarks.from);

export function isMark(key: KeyBytes): boolean {
  return key.bytes[0] === firstMarkKey.bytes[0] && key.decode().startsWith(lostMarks.from);
}

export function covers({ from, below, filter }: LostMark, key: string): boolean {
  return from <= key && key < below && (filter === undefined || mayContain(filter, new KeyBytes().encode(key).hash()));
}

/** Reads only the top index of a file without marks. Damaged marks are left out, because they hide no entry. */
export function marksIn(source: BlockSource, readValue: (pointer: FilePointer) => Uint8Array): LostMark[] {
  const marks: LostMark[] = [];
  try {
    const top = source.top();
    if (entryCount(top) === 0 || !keyAt(top, entryCount(top) - 1).startsWith(lostMarks.from)) return marks;
    const cursor = new FileCursor(source);
    for (cursor.seek(firstMarkKey); cursor.isValid; cursor.step(1)) {
      const { longValue } = cursor;
      const value = longValue === undefined ? cursor.inlineValue.slice() : readValue(longValue);
      marks.push({ ...rangeInMarkKey(cursor.key.decode()), filter: value.length === 0 ? undefined : value });
    }
  } catch (error) {
    if (!isDamage(error)) throw error;
  }
  return marks;
}

/** The marks of one file, while its entries are copied or merged in the order of their keys. */
export class MarksOfFile {
  all: LostMark[];

  constructor(marks: readonly LostMark[]) {
    this.all = [...marks];
  }

  /** Joins neighbouring blocks of one partition. */
  add(mark: LostMark): void {
    const last = this.all.at(-1);
    const continues = last?.below === mark.from && last.filter !== undefined && last.filter === mark.filter;
    if (continues) this.all[this.all.length - 1] = { ...last, below: mark.below };
    else this.all.push(mark);
  }

  covers(key: string): boolean {
    return this.all.some((mark) => covers(mark, key));
  }

  /** Call it if the key has a newer entry. A mark for this key alone says nothing any more. */
  supersede(key: string): void {
    this.all = this.all.filter((mark) => onlyKeyOf(mark) !== key);
  }
}

/** Call it after the last entry. */
export function writeMarks(writer: SortedFileWriter, marks: readonly LostMark[]): void {
  const values = new Map<string, Uint8Array>();
  const noFilter = new Uint8Array(0);
  for (const mark of marks) {
    const key = markKeyOf(mark);
    values.set(key, values.has(key) ? noFilter : (mark.filter ?? noFilter));
  }
  for (const _ of writer.addAll([...values].sort(([a], [b]) => (a < b ? -1 : 1))));
}

/** It names no range, because callers get to see it, and the keys may be another customer's. */
export function lostEntry(): MaceKenError {
  return new MaceKenError("MK_LOG_DAMAGED", "the stored data were damaged, and an operator has given them up", {
    details: { isLost: true },
    remedy: "`maceken verify DIR` lists what is lost. After `maceken forget DIR KEY`, a lost key can be created again.",
  });
}
