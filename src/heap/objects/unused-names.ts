/**
 * Garbage collection for the names of properties, by mark and sweep. A name may be a user's data, as in `roles[email]`, and
 * the log's table of shapes (shapes.ts) would keep it after its last object is gone. Whatever writes a shape's number
 * marks the shape. The sweep *retires* the unmarked shapes that have such a name: no object gets them again, and a later
 * snapshot has a *blank* under each number, the same shape without those names. A reader needs no knowledge of this.
 *
 * A number is never given out again, so shapes that have only the program's own names are left alone.
 */
import type { ClassRecord } from "../classes/class-record.ts";
import type { Shape, ShapeTable } from "./shapes.ts";

export class UnusedNames {
  /** Counts how often the marks were cleared. */
  round = 0;
  /** Whether a whole snapshot was written in this round, so that all shapes of objects in the heap are marked. */
  isHeapMarked = false;
  /** The blanks of retired shapes whose names are still in the log's newest snapshot. */
  readonly blanks = new Map<Shape, Shape>();
  readonly #shapes: ShapeTable;

  constructor(shapes: ShapeTable) {
    this.#shapes = shapes;
  }

  clearMarks(): void {
    for (const shape of this.#shapes.all) shape.isMarked = false;
    this.round++;
    this.isHeapMarked = false;
  }

  /** The shapes that `sweep` would retire now, each with its names that are needed elsewhere. */
  find(): Map<Shape, readonly string[]> {
    const { all } = this.#shapes;
    const unmarked = all.filter((shape) => !shape.isMarked && shape.constant === undefined && !this.blanks.has(shape));
    const found = new Map<Shape, readonly string[]>();
    const needed = neededNames(all);
    for (const shape of unmarked) {
      const kept = shape.keys.filter((name) => needed.has(name));
      if (kept.length < shape.keys.length) found.set(shape, kept);
    }
    return found;
  }

  /** Call it between turns, when the heap and all stored images outside of it have marked their shapes. Begins the next round. */
  sweep(): void {
    for (const [shape, kept] of this.find()) {
      this.#shapes.retire(shape);
      this.blanks.set(shape, this.#shapes.blankOf(shape, kept));
    }
    this.clearMarks();
  }

  /** Call it when a snapshot with these blanks has replaced the older ones. */
  removed(blanks: ReadonlyMap<Shape, Shape>): void {
    for (const [shape, blank] of blanks) {
      this.#shapes.replace(blank);
      this.blanks.delete(shape);
    }
  }
}

/** The empty name of blanks, and the names in the plain objects with which MaceKen stores work that is under way. */
const ownNames = [
  ...["", "request", "service", "method", "args", "origin", "sender", "sentBy", "target", "trace"],
  ...["kind", "node", "name", "key", "call", "begun", "outcome", "ok", "value", "error", "timer", "promises", "locals"],
];

/** The names that marked shapes or MaceKen itself have, or that occur in the code of a stored class. */
function neededNames(shapes: readonly Shape[]): Set<string> {
  const names = new Set(ownNames);
  const records = new Set<ClassRecord>();
  for (const { isMarked, keys, classes, record } of shapes) {
    // A program may add any property to an error.
    const isOwn = record?.name.startsWith("maceken#") === true && record.base.kind !== "error";
    if (isMarked || isOwn) for (const key of keys) names.add(key);
    for (const { fields } of classes) for (const field of fields) names.add(field);
    for (const each of record?.chain ?? []) records.add(each);
  }
  for (const { type } of records)
    for (const [word] of Function.prototype.toString.call(type).matchAll(/[\p{ID_Continue}$]+/gu)) names.add(word);
  return names;
}
