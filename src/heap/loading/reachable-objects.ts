/**
 * The mark phase of a garbage collection, over a heap that was just loaded. A loader also makes the objects that later
 * turns of the log have dropped, and no code of the program may run for these. The search stops as soon as it has found
 * all objects that the caller asks about, and runs no code of the program itself.
 */
import type { EncodedValues } from "../classes/encoded-values.ts";
import { IdSet } from "../objects/id-set.ts";
import { idOf, knownIdOf, shapeIn } from "../objects/mark.ts";
import { isFixed, type Shape, type ShapeOwner } from "../objects/shapes.ts";
import { droppedValues } from "./class-resolver.ts";
import { isBareView, replaceInObject } from "./replace-references.ts";

export class ReachableObjects {
  readonly #heap: ShapeOwner;
  readonly #encoded: EncodedValues | undefined;
  readonly #wanted = new IdSet();
  /** How many of the wanted objects have not been found. */
  #missing = 0;
  readonly #found = new IdSet();
  readonly #stack: object[] = [];

  /**
   * All loaded objects must have their IDs (objects/mark.ts). `encoded` is undefined if the log has no encoded values.
   */
  constructor(heap: ShapeOwner, encoded: EncodedValues | undefined, wanted: Iterable<object>) {
    this.#heap = heap;
    this.#encoded = encoded;
    for (const object of wanted) if (this.#wanted.add(idOf(object))) this.#missing++;
  }

  /** Whether a search has found this object, which must be one of the wanted ones. */
  readonly has = (object: object): boolean => this.#found.has(idOf(object));

  /** Finds the wanted objects that these values reach, in addition to those of earlier searches. */
  search(roots: Iterable<unknown>): void {
    for (const root of roots) {
      const missing = this.#missing;
      this.#visit(root);
      // If all wanted objects are roots, as keys of a changed class are, nothing below them has to be searched.
      // With 20,000 keys, that search would add 80 ms to the pause of a take-over.
      if (this.#missing === missing) this.#descend();
      if (this.#missing === 0) return;
    }
    this.#descend();
  }

  #descend(): void {
    const stack = this.#stack;
    while (this.#missing > 0 && stack.length > 0) this.#visitChildren(stack.pop()!);
  }

  /** Returns the value, so that it can serve as a function that replaces nothing. */
  readonly #visit = (value: unknown): unknown => {
    if (typeof value !== "object" || value === null) return value;
    const content = this.#encoded?.contentOf(value);
    if (content !== undefined) this.#visit(content);
    // Refs and constants of the program hold no loaded objects, and neither do the empty collections that a bulk
    // migration has added (growth.ts).
    if (shapeIn(value)?.heap !== this.#heap) return value;
    const id = knownIdOf(value);
    if (id <= 0 || !this.#found.add(id)) return value;
    if (this.#wanted.has(id)) this.#missing--;
    this.#stack.push(value);
    return value;
  };

  #visitChildren(object: object): void {
    const shape = shapeIn(object)!;
    if (this.#visitQuickly(object, shape)) return;
    if (!isBareView(shape)) replaceInObject(object, this.#visit);
    if (ArrayBuffer.isView(object)) this.#visit(object.buffer);
    // `renamedFields` may still move these values into other fields.
    for (const value of Object.values(droppedValues.get(object) ?? {})) this.#visit(value);
  }

  /** The fast path for the usual kinds of objects. Returns false for any other. */
  #visitQuickly(object: object, shape: Shape): boolean {
    const visit = this.#visit;
    if (shape.isUsual && !shape.hasPrivates) {
      for (const key of shape.keys) visit((object as Record<string, unknown>)[key]);
      return true;
    }
    if (!isFixed(shape)) return false;
    if (shape.kind === "denseArray" || shape.kind === "set") {
      for (const value of object as Iterable<unknown>) visit(value);
      return true;
    }
    if (shape.kind !== "map") return false;
    (object as Map<unknown, unknown>).forEach((value, key) => {
      visit(key);
      visit(value);
    });
    return true;
  }
}
