/**
 * Refuses a turn that would make a large collection of the program outgrow the heap. Such a collection needs much memory at
 * once, so one more entry can end a process whose heap is half empty. Turns that change values, or only delete, are not refused.
 *
 * An insert into a Map, a Set or a dictionary is refused before the engine makes a new table. The engine does not say how many
 * elements fit into an array, so a turn that leaves an array longer is refused at its commit.
 *
 * A start that replays the turn makes the same table, while it still holds all that earlier turns have dropped. If that would
 * not fit, the turn is undone too, and runs again after a snapshot.
 */
import { keyCountOf } from "../objects/key-counts.ts";
import { isIndex } from "../objects/own-properties.ts";
import type { GrowthWatch, HeapNote } from "../objects/shapes.ts";
import { capacityFor, hasPropertyTable, minLargeSize, propertyTableBytes, slotBytes, tableOf } from "./hash-tables.ts";
import { allowCompaction, type TableMemory } from "./table-compaction.ts";

/** The port through which the guard asks for memory. */
export interface GrowthRoom {
  /** Whether this much can be allocated at once. */
  has(bytes: number): boolean;
  /** Returns the error that ends the running turn. */
  refuse(why: string): Error;
}

/** The port to the memory of the process, which can also be used between turns. */
export interface ProcessMemory extends TableMemory {
  /** Whether a start could allocate this much at the end of the log. If it could not, a snapshot becomes due. */
  startHasRoomFor(bytes: number): boolean;
}

/** What the guard remembers about a collection. */
interface History {
  /** It may have this many entries or elements without another check. */
  allowedSize: number;
  /** The size of the last table that was allowed to a dictionary, or for which a Map or Set was checked in advance. */
  checkedBytes: number;
  /** Whether a turn has inserted after it had deleted, as a cache does. */
  isChurning: boolean;
  /** What it has asked for in vain; 0 if the last request was granted. */
  refusedBytes: number;
}

/** A full array is copied into one that is half as large again. An incremental collection that is under way keeps both. */
const grownElementBytes = 12;
/** A collection whose size varies by less than this, such as a queue, does not grow. */
const sizeTolerance = 1_024;

export class GrowthGuard {
  /** Given while a turn runs that may be refused. */
  room: GrowthRoom | undefined;
  memory: ProcessMemory | undefined;
  /** The size of all large tables that turns have made. */
  tableBytes = 0;
  readonly #histories = new WeakMap<object, History>();
  readonly #warn: (note: HeapNote) => void;
  readonly #closeIterators: (collection: object) => void;

  constructor(warn: (note: HeapNote) => void, closeIterators: (collection: object) => void) {
    this.#warn = warn;
    this.#closeIterators = closeIterators;
  }

  /** Call it at the turn's first change of the collection. Undefined if it is not large. */
  watchTable(collection: Map<unknown, unknown> | Set<unknown>, kind: "Map" | "Set"): GrowthWatch | undefined {
    if (collection.size < minLargeSize) return undefined;
    allowCompaction(collection, this.memory, this.#closeIterators);
    const table = tableOf(collection);
    const history = this.#historyOf(collection, collection.size);
    const nextBytes = (): number => table.nextCapacity * slotBytes[kind];
    const requireNextTable = (): void =>
      this.#requireTable(history, `a ${kind} of ${collection.size} entries`, nextBytes());
    // Undoing a delete inserts the key again, and those behind it. So a turn can only be refused before its first delete.
    let hasDeleted = false;
    return {
      beforeInsert: () => {
        const free = table.freeSlots(collection.size);
        history.isChurning ||= hasDeleted;
        if (free === 0 && !hasDeleted) requireNextTable();
        if (free === 0) this.tableBytes += nextBytes();
        if (free > table.capacity / 16 || history.checkedBytes === nextBytes()) return;
        history.checkedBytes = nextBytes();
        if (this.room?.has(nextBytes()) !== false) return;
        this.#warn({
          message: `a ${kind} has room for ${free} more entries, and then ${formatNeed(nextBytes())}; ${remedy}`,
        });
      },
      beforeDelete: () => {
        const isNearlyFull = table.freeSlots(collection.size) < table.capacity / 64;
        if (!hasDeleted && history.isChurning && isNearlyFull) requireNextTable();
        hasDeleted = true;
      },
    };
  }

  /** Like `watchTable`. */
  watchDictionary(dictionary: object): GrowthWatch | undefined {
    let count = keyCountOf(dictionary);
    if (count < minLargeSize) return undefined;
    const history = this.#historyOf(dictionary, count);
    allowCompaction(dictionary, this.memory);
    return {
      beforeInsert: (key) => {
        // Undone inserts leave holes, for which the engine makes a new table too. So further tries end before their first insert.
        if (history.refusedBytes > 0 && count >= keyCountOf(dictionary))
          this.#require(history, `an object of ${count} properties`, history.refusedBytes);
        // The count may be a little too low.
        const bytes = propertyTableBytes(count + sizeTolerance);
        const isNew =
          bytes > propertyTableBytes(count) && bytes !== history.checkedBytes && hasPropertyTable(count, key as string);
        count++;
        if (!isNew) return;
        this.#requireTable(history, `an object of ${count} properties`, bytes);
        this.tableBytes += bytes;
        history.checkedBytes = bytes;
      },
      beforeDelete: () => {
        count--;
      },
    };
  }

  /** Call it at the commit of a turn that has changed the array. */
  checkArray(array: readonly unknown[], lengthBefore: number): void {
    const { length } = array;
    if (length <= lengthBefore || length < minLargeSize) return;
    this.#checkSize(array, lengthBefore, length, `an array of ${length} elements`, length * grownElementBytes);
  }

  /**
   * Call it at the commit of a turn that has added keys to the dictionary, before they are counted. Programs and commands list the
   * keys. For that the engine may need a hash table and two arrays, and a string for each key that is a number.
   */
  checkDictionary(dictionary: object, added: number, lastKey: unknown): void {
    const count = keyCountOf(dictionary) + added;
    if (added <= 0 || count < minLargeSize) return;
    const bytes = capacityFor(count) * slotBytes.Set + count * (isIndex(lastKey as string) ? 48 : 16);
    this.#checkSize(dictionary, count - added, count, `an object of ${count} properties`, bytes);
  }

  #checkSize(collection: object, sizeBefore: number, size: number, what: string, bytes: number): void {
    const history = this.#historyOf(collection, sizeBefore);
    if (size <= history.allowedSize) return;
    this.#require(history, what, bytes);
    history.allowedSize = size + sizeTolerance;
  }

  #historyOf(collection: object, size: number): History {
    const allowedSize = size + sizeTolerance;
    return this.#histories.getOrInsert(collection, {
      allowedSize,
      checkedBytes: 0,
      isChurning: false,
      refusedBytes: 0,
    });
  }

  #requireTable(history: History, what: string, bytes: number): void {
    this.#require(history, what, bytes);
    if (this.room === undefined || this.memory?.startHasRoomFor(bytes) !== false) return;
    throw this.room.refuse(`${what} cannot grow until a snapshot is written, because a start could not load the log`);
  }

  #require(history: History, what: string, bytes: number): void {
    const { room } = this;
    const wasReported = history.refusedBytes > 0;
    history.refusedBytes = room === undefined || room.has(bytes) ? 0 : bytes;
    if (history.refusedBytes === 0) return;
    const why = `${what} cannot grow, because it ${formatNeed(bytes)}`;
    const message = `${why}. Requests that add to it are refused (503), and other such work waits; ${remedy}`;
    if (!wasReported) this.#warn({ code: "MK_HELD_BACK", message });
    throw room!.refuse(why);
  }
}

const remedy = "start the node with a larger --max-old-space-size";

function formatNeed(bytes: number): string {
  return `needs ${Math.ceil(bytes / 2 ** 20)} MiB of memory at once, which the heap does not have`;
}
