/**
 * For development: notices a field whose large collection is replaced by a changed copy again and again, as in
 * `this.list = [...this.list, item]`. The log gets the whole copy each time, but only the change if the program changes
 * the collection in place.
 */
import { shortName } from "../classes/class-record.ts";
import { OwnBefore } from "../objects/own-before.ts";
import type { HeapNote, Shape } from "../objects/shapes.ts";
import type { DirtyList } from "./dirty-list.ts";

const minSize = 200;
/** A field is reported when it has been replaced this often. */
const minCopies = 5;
/** A copy may be inside a copy of a small object, as in `this.state = { ...this.state, items: […] }`. */
const maxDepth = 3;

export class ReplacedCollections {
  readonly #copies = new Map<string, number>();
  readonly #note: (note: HeapNote) => void;

  constructor(note: (note: HeapNote) => void) {
    this.#note = note;
  }

  /** Call it when a turn commits, while `dirty` still has what the objects held before. */
  check({ count, objects, befores, shapes }: DirtyList): void {
    for (let i = 0; i < count; i++) {
      const { record } = shapes[i]!;
      // Variables of suspended functions and the node's own tables are no fields of the program.
      if (record?.name.startsWith("maceken#") === true || record?.info?.notes !== undefined) continue;
      const owner = record === undefined ? "the property " : `${shortName(record.name)}.`;
      for (const [name, before, now] of fieldsOf(objects[i]!, befores[i]!, shapes[i]!))
        this.#compare(owner + name, before, now, maxDepth);
    }
  }

  #compare(field: string, before: unknown, now: unknown, depth: number): void {
    if (before === now || !isContainer(before) || !isContainer(now)) return;
    const items = itemsOf(now);
    if (items.length >= minSize) {
      if (isCopy(itemsOf(before), items)) this.#count(field, items.length);
    } else if (depth > 1 && !(Symbol.iterator in now))
      for (const [key, value] of Object.entries(now))
        this.#compare(`${field}.${key}`, (before as Record<string, unknown>)[key], value, depth - 1);
  }

  #count(field: string, size: number): void {
    const copies = (this.#copies.get(field) ?? 0) + 1;
    this.#copies.set(field, copies);
    if (copies !== minCopies) return;
    this.#note({
      message: `${field} is replaced by a changed copy again and again, and each time all of its ${size} entries are written to the log. Change it in place, with push, splice, set, delete or an assignment to one entry: then only the change is written`,
    });
  }
}

function* fieldsOf(object: object, before: object, shape: Shape): Generator<[string, unknown, unknown]> {
  const own = before instanceof OwnBefore ? before : undefined;
  const values = own?.values ?? (Array.isArray(before) ? before : []);
  const keys = own?.keys ?? shape.keys;
  for (const [at, value] of values.entries()) yield [keys[at]!, value, (object as Record<string, unknown>)[keys[at]!]];
  for (const [level, privates] of own?.privates.entries() ?? []) {
    const { names, get } = shape.record!.withPrivates[level]!.info!.privates!;
    const now = get(object);
    for (const [at, value] of privates.entries()) yield [names[at]!, value, now[at]];
  }
}

function isContainer(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return Array.isArray(value) || value instanceof Map || value instanceof Set || prototype === Object.prototype;
}

/** The elements of an array, or the keys of any other container. */
function itemsOf(container: object): readonly unknown[] {
  if (Array.isArray(container)) return container;
  return container instanceof Map || container instanceof Set ? [...container.keys()] : Object.keys(container);
}

/** Whether most of the items were there before. */
function isCopy(before: readonly unknown[], now: readonly unknown[]): boolean {
  const known = new Set(before);
  return now.filter((item) => known.has(item)).length > 0.9 * now.length;
}
