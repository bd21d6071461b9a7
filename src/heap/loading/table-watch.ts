/**
 * Follows the hash tables of large collections while a log is loaded. The engine cannot be told how large a collection
 * will be, so each table is doubled step by step, and needs its old and its new memory at the same time.
 */
import { hasPropertyTable, minLargeSize, propertyTableBytes, tableOf } from "../changes/hash-tables.ts";
import { allowCompaction, beforePropertyDelete, type TableMemory } from "../changes/table-compaction.ts";
import { entriesBytes, transientDictionaryBytes } from "../images/load-size.ts";
import { keyCountOf } from "../objects/key-counts.ts";

export interface TableWatchPorts {
  /** Called before a Map or Set allocates this many bytes. It may throw. */
  beforeGrowth(bytes: number): void;
  memory(): TableMemory | undefined;
}

const { has: mapHas } = Map.prototype;
const { has: setHas } = Set.prototype;
const mapSize = Object.getOwnPropertyDescriptor(Map.prototype, "size")!.get!;
const setSize = Object.getOwnPropertyDescriptor(Set.prototype, "size")!.get!;

/** A dictionary is examined whenever its size is a multiple of this. */
const keysPerCheck = 1_024;

export class TableWatch {
  /** The most memory that one of the loaded collections needs for a moment, in addition to its own size. */
  transientBytes = 0;
  readonly #ports: TableWatchPorts;

  constructor(ports: TableWatchPorts) {
    this.#ports = ports;
  }

  beforeEntry(collection: Map<unknown, unknown> | Set<unknown>, key: unknown): void {
    const isMap = collection instanceof Map;
    const size: number = (isMap ? mapSize : setSize).call(collection);
    if (size <= minLargeSize) return;
    const table = tableOf(collection);
    if (table.freeSlots(size) > 0 || (isMap ? mapHas : setHas).call(collection, key)) return;
    const kind = isMap ? "map" : "set";
    this.transientBytes = Math.max(this.transientBytes, entriesBytes(kind, table.capacity));
    this.#ports.beforeGrowth(entriesBytes(kind, table.nextCapacity));
  }

  /** Call it before a dictionary with `count` keys gets another one. */
  beforeProperty(count: number, key: string): void {
    if (count < minLargeSize || count % keysPerCheck !== 0) return;
    this.transientBytes = Math.max(this.transientBytes, transientDictionaryBytes(count, key));
    // The count may be a little too low, so room is made one check earlier too.
    const bytes = propertyTableBytes(count + 2 * keysPerCheck);
    if (bytes > propertyTableBytes(count) && hasPropertyTable(count, key)) this.#ports.memory()?.makeRoom(bytes);
  }

  beforeDelete(dictionary: object, key: string): void {
    if (keyCountOf(dictionary) < minLargeSize) return;
    allowCompaction(dictionary, this.#ports.memory());
    beforePropertyDelete(dictionary, key);
  }
}
