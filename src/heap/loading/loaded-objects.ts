/**
 * The objects of a heap that is being loaded, by ID: a hash table of numbers (open addressing, double hashing) over
 * arrays in the order of arrival. Three Maps for the same purpose took a third of a recovery's time at 10^6 objects.
 * This class only holds the loader's data about each object; image-reader.ts makes and fills the objects.
 */
import { assert } from "../../base/assert.ts";
import { LongList, NumberList } from "../objects/long-list.ts";
import type { Shape } from "../objects/shapes.ts";

export const notLoaded = -1;
export const noImage = -1;
export const empty = -2;
export const announced = -3;

/** How many WeakRefs are handled between two pauses. The engine keeps their targets in a list until the next pause. */
const yieldEvery = 50_000;

/**
 * How far the search for an ID moves on from a slot that is taken. Runs of consecutive IDs fill runs of slots. If two of
 * them overlap, steps of one would cross a whole run for each object, and a start would take minutes.
 */
function strideOf(id: number): number {
  return (Math.imul(id, 0x9e3779b1) >>> 8) | 1;
}

/** A list of shapes that stores a number for each, because many objects have few different shapes. */
class ShapeList {
  #numbers = new Int32Array(16);
  #length = 0;
  readonly #shapes: Shape[] = [];
  readonly #known = new Map<Shape, number>();
  /** How many items have each number. */
  readonly #counts: number[] = [];
  #last: Shape | undefined;
  #lastNumber = 0;

  push(shape: Shape): void {
    const number = this.#numberOf(shape);
    this.#counts[number]!++;
    if (this.#length === this.#numbers.length) {
      const numbers = new Int32Array(4 * this.#length);
      numbers.set(this.#numbers);
      this.#numbers = numbers;
    }
    this.#numbers[this.#length] = number;
    this.#length++;
  }

  at(index: number): Shape {
    return this.#shapes[this.#numbers[index]!]!;
  }

  set(index: number, shape: Shape): void {
    const number = this.#numberOf(shape);
    this.#counts[this.#numbers[index]!]!--;
    this.#counts[number]!++;
    this.#numbers[index] = number;
  }

  eachWhere(isWanted: (shape: Shape) => boolean, see: (index: number, shape: Shape) => void): void {
    const wanted = this.#shapes.map((shape, number) => this.#counts[number]! > 0 && isWanted(shape));
    if (!wanted.includes(true)) return;
    const numbers = this.#numbers;
    for (let index = 0; index < this.#length; index++) if (wanted[numbers[index]!] === true) see(index, this.at(index));
  }

  #numberOf(shape: Shape): number {
    if (shape === this.#last) return this.#lastNumber;
    let number = this.#known.get(shape);
    if (number === undefined) {
      number = this.#shapes.push(shape) - 1;
      this.#known.set(shape, number);
      this.#counts.push(0);
    }
    this.#last = shape;
    this.#lastNumber = number;
    return number;
  }
}

export type ListedObjects = Pick<LoadedObjects, "each">;

export class LoadedObjects {
  readonly ids = new NumberList();
  readonly objects = new LongList<object>();
  /** The shape that each object's content has now. */
  readonly shapes = new ShapeList();
  /**
   * The turn that an object's image in the snapshot shows. `noImage` if its content came with a patch; `empty` while it
   * has no content; `announced` if it has no content yet and a snapshot announced it first.
   */
  readonly imageTurns = new NumberList();
  /** How many objects `HeapLoader.prepare` has seen, and the indexes of those among them that patches have changed since. */
  prepared = 0;
  readonly changed: number[] = [];
  /** The hash table: an object's index + 1, or 0. IDs are mostly consecutive, so their low bits serve as the hash. */
  #slots = new Int32Array(1024);

  get size(): number {
    return this.ids.length;
  }

  /** The object's index in the arrays, or `notLoaded`. */
  find(id: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let at = id & mask; ; at = (at + strideOf(id)) & mask) {
      const index = slots[at]! - 1;
      if (index < 0 || this.ids.at(index) === id) return index;
    }
  }

  object(id: number): object | undefined {
    const index = this.find(id);
    return index < 0 ? undefined : this.objects.at(index);
  }

  /** Adds an object whose ID `find` did not find. */
  add(id: number, object: object, shape: Shape, imageTurn: number): void {
    const index = this.ids.length;
    assert(index < 2 ** 30, "a heap has less than 2^30 objects");
    this.ids.push(id);
    this.objects.push(object);
    this.shapes.push(shape);
    this.imageTurns.push(imageTurn);
    if (index * 2 >= this.#slots.length) this.#grow();
    else this.#enter(id, index);
  }

  /** Replaces an object whose ID is used again for another one. */
  replace(index: number, object: object, shape: Shape): void {
    this.objects.set(index, object);
    this.shapes.set(index, shape);
    this.imageTurns.set(index, empty);
  }

  /** Calls `see` with every object, or with those that were loaded or changed since the last `prepare`. */
  each(which: "all" | "new", see: (object: object, shape: Shape) => void): void {
    const { objects, shapes } = this;
    if (which === "new") for (const index of this.changed) see(objects.at(index), shapes.at(index));
    for (let i = which === "new" ? this.prepared : 0; i < objects.length; i++) see(objects.at(i), shapes.at(i));
  }

  /** Calls `see` with every object whose shape is in `found`, and with what is found there. */
  eachOf<T>(found: ReadonlyMap<Shape, T>, see: (index: number, what: T) => void): void {
    this.eachWhere(
      (shape) => found.has(shape),
      (index, shape) => see(index, found.get(shape)!),
    );
  }

  /** Calls `see` with every object whose shape is wanted, in the order of arrival. `isWanted` is asked once for each shape. */
  eachWhere(isWanted: (shape: Shape) => boolean, see: (index: number, shape: Shape) => void): void {
    this.shapes.eachWhere(isWanted, see);
  }

  /**
   * Returns the objects that something else still refers to, as if they had come with patches. `collect` collects
   * garbage. It is called after `pause`, because the engine keeps the target of a new WeakRef alive until the current
   * job ends.
   */
  async living(pause: () => Promise<void>, collect: () => void): Promise<LoadedObjects> {
    const references: (WeakRef<object> | undefined)[] = [];
    for (let index = 0; index < this.size; index++) {
      references.push(new WeakRef(this.objects.at(index)));
      this.objects.set(index, references);
      if (index % yieldEvery === 0) await pause();
    }
    await pause();
    collect();
    const living = new LoadedObjects();
    for (let index = 0; index < references.length; index++) {
      const object = references[index]!.deref();
      references[index] = undefined;
      if (object !== undefined) living.add(this.ids.at(index), object, this.shapes.at(index), noImage);
      if (index % yieldEvery === 0) await pause();
    }
    living.prepared = living.size;
    return living;
  }

  /** Returns a table with the objects for which `keeps` is true. No object may be prepared yet. */
  filter(keeps: (object: object, shape: Shape) => boolean): LoadedObjects {
    assert(this.prepared === 0, "a table with prepared objects is not filtered");
    const kept = new LoadedObjects();
    for (let index = 0; index < this.size; index++) {
      const object = this.objects.at(index);
      const shape = this.shapes.at(index);
      if (keeps(object, shape)) kept.add(this.ids.at(index), object, shape, this.imageTurns.at(index));
    }
    return kept;
  }

  #enter(id: number, index: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let at = id & mask;
    while (slots[at] !== 0) at = (at + strideOf(id)) & mask;
    slots[at] = index + 1;
  }

  #grow(): void {
    this.#slots = new Int32Array(this.#slots.length * 4);
    for (let index = 0; index < this.ids.length; index++) this.#enter(this.ids.at(index), index);
  }
}
