/**
 * Notices changes of objects that are not stored yet, which the write barrier lets pass. It writes the images that a commit
 * would write for them now, with the same code, and compares these with later ones. So everything that the heap stores
 * about an object counts: its identity, its shape (class, names, attributes, integrity) and its content.
 * Nothing becomes persistent, and the heap's shapes stay as they are.
 */
import { MaceKenError } from "../../base/error.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { codecOf, shownAs } from "../../codec/value-codec.ts";
import { Writer } from "../../codec/writer.ts";
import { KeyedChanges } from "../changes/keyed-changes.ts";
import { canHaveChildren, visitChildren } from "../classes/children.ts";
import { isPersistent } from "../objects/mark.ts";
import { areSame, firstPropertyShape, type Shape } from "../objects/shapes.ts";
import { type ImagedHeap, ImageWriter, Refused } from "./image-writer.ts";
import { shapeOf, usualShapeOf } from "./storable-shape.ts";

/** An image of more objects than this is not compared. */
const maxObjects = 1_000;

/** Stands before the number of an object, so that the number differs from any value. */
const objectMark = Symbol("object");
/** Stands before the address of a ref. */
const refMark = Symbol("ref");

/** One object, and the objects that it reaches without passing a stored one. */
export class UnstoredImage {
  readonly #write: () => UnstoredWriter;
  readonly #first: UnstoredWriter;

  /**
   * The image also has the open turn's changes of stored objects, from the index `firstDirty` in its list of dirty objects up
   * to the present end of that list. A further write to one of these does not lengthen the list. Of the node's own tables,
   * which are unordered, it has only the entries that have changed so far, because other keys add theirs.
   */
  constructor(heap: ImagedHeap, root: object, firstDirty = heap.dirty.count) {
    const keyCounts = heap.dirty.befores
      .slice(firstDirty, heap.dirty.count)
      .map((before) => (before instanceof KeyedChanges && before.unordered ? before.keys.length : Infinity));
    this.#write = () => new UnstoredWriter(heap, root, firstDirty, keyCounts);
    this.#first = this.#write();
  }

  get objects(): Iterable<object> {
    return this.#first.numbers.keys();
  }

  /** Whether a commit would store something else now. Undefined if the image is too large to tell. */
  isChanged(): boolean | undefined {
    const first = this.#first;
    if (!first.isComplete) return undefined;
    const now = this.#write();
    return !(first.hasValuesOf(now) && areSame(first.identities, now.identities) && areSameBytes(first.form, now.form));
  }

  /**
   * Whether a name or a value is different now. That is only some of the changes: an object may have been frozen, or replaced
   * by one with the same values. So the result may refuse a write, but must never be the reason to discard one.
   */
  hasOtherValues(): boolean {
    return this.#first.isComplete && !this.#first.hasValuesOf(this.#write());
  }
}

/** Whether the object is not stored yet, or has such an object in one of its fields. */
export function hasUnstoredObjects(object: object): boolean {
  if (!isPersistent(object)) return true;
  for (const value of Object.values(object)) if (canHaveChildren(value) && !isPersistent(value)) return true;
  return false;
}

/** Keeps the slots of the images as values, which is faster than encoding them, and also works for those that cannot persist. */
class UnstoredWriter extends ImageWriter {
  /** The names and slots. An object that is not stored appears as its number. */
  readonly #values: unknown[] = [];
  /** The content of dates and buffers, which have no slots. */
  readonly #bytes: Uint8Array[] = [];
  /** The objects behind the numbers, except for the results of a codec's `encode`, which may be new at each call. */
  readonly identities: object[] = [];
  /** The rest of the images, such as shapes, patterns and the ranges of views. */
  readonly form: Uint8Array;
  readonly numbers = new Map<object, number>();
  readonly #queue: object[] = [];
  /** The values of `persistent` classes. They come last, so that an object that is also reached directly counts with its identity. */
  readonly #encoded: object[] = [];
  #isBelowEncoded = false;
  #shapesDefined: number;
  /** The names of the object whose slots are being written. */
  #keys: readonly string[] = [];

  constructor(heap: ImagedHeap, root: object, firstDirty: number, keyCounts: readonly number[]) {
    // The engine allocates buffers of up to 64 bytes many times faster than larger ones.
    super(new Writer(64), heap);
    const shapeCount = this.shapes.size;
    this.#shapesDefined = shapeCount;
    try {
      this.#numberOf(root);
      const { objects, befores } = heap.dirty;
      for (const [at, count] of keyCounts.entries())
        this.#writeDirty(objects[firstDirty + at]!, befores[firstDirty + at]!, count);
      this.#writeAll();
    } finally {
      this.shapes.truncate(shapeCount);
    }
    this.form = this.writer.copy();
  }

  get isComplete(): boolean {
    return this.numbers.size <= maxObjects;
  }

  hasValuesOf(other: UnstoredWriter): boolean {
    if (!areSame(this.#values, other.#values) || this.#bytes.length !== other.#bytes.length) return false;
    return this.#bytes.every((bytes, at) => areSameBytes(bytes, other.#bytes[at]!));
  }

  #writeDirty(object: object, before: object, keyCount: number): void {
    if (!(before instanceof KeyedChanges) || before.isIncomplete || before.own !== undefined)
      return this.#writeObject(object);
    for (const key of before.keys.slice(0, keyCount)) {
      this.writeSlot(key);
      this.writeSlot(before.has(key));
      this.writeSlot(before.get(key));
    }
  }

  #writeAll(): void {
    while (this.isComplete && this.#queue.length + this.#encoded.length > 0) {
      const object = this.#queue.pop();
      if (object !== undefined) this.#writeObject(object);
      else this.#writeEncoded(this.#encoded.pop()!);
      this.#values.push(objectMark);
    }
  }

  #writeEncoded(value: object): void {
    this.#isBelowEncoded = true;
    const { name, encoded } = shownAs(value)!;
    this.writer.string(name);
    this.writeSlot(encoded);
  }

  #writeObject(object: object): void {
    try {
      const shape = usualShapeOf(this.shapes, object) ?? shapeOf(this.heap, object, !isPersistent(object));
      this.announceNew(object, 0, shape);
      const start = this.writer.length;
      this.#keys = shape.keys;
      this.writeContent(object, shape);
      if (shape.kind !== "date" && shape.kind !== "arrayBuffer") return;
      this.#bytes.push(this.writer.bytes.slice(start, this.writer.length));
      this.writer.truncate(start);
    } catch (error) {
      if (!(error instanceof Refused || error instanceof MaceKenError)) throw error;
      this.#writeUnstorable(object);
    }
  }

  /** Such an object has no image, but does no harm as long as nothing is stored. A change of it must lead to the commit's error. */
  #writeUnstorable(object: object): void {
    this.writer.string("unstorable");
    visitChildren(object, (child) => this.writeSlot(child));
    for (const symbol of Object.getOwnPropertySymbols(object))
      this.writeSlot(Object.getOwnPropertyDescriptor(object, symbol)!.value);
  }

  override writeSlotAt(index: unknown, value: unknown): void {
    // Private fields come after the properties, and have no names here.
    const name = this.#keys[index as number];
    if (name !== undefined) this.#values.push(name);
    this.writeSlot(value);
  }

  override writeSlot(value: unknown): void {
    if (typeof value !== "object" || value === null || isPersistent(value)) {
      this.#values.push(value);
      return;
    }
    if (!this.#isBelowEncoded) this.identities.push(value);
    const address = refAddress(value);
    if (address === undefined) this.#values.push(objectMark, this.#numberOf(value));
    else this.#values.push(refMark, address);
  }

  #numberOf(object: object): number {
    const known = this.numbers.get(object);
    if (known !== undefined) return known;
    this.numbers.set(object, this.numbers.size);
    if (codecOf(object) === undefined) this.#queue.push(object);
    else this.#encoded.push(object);
    return this.numbers.size - 1;
  }

  protected override writeReference(object: object): void {
    this.writeSlot(object);
  }

  /** The number of a shape that the log does not have means another shape in the next image, so its definition is written. */
  protected override writeShape(shape: Shape): void {
    const defines = shape.number === firstPropertyShape + this.#shapesDefined;
    if (defines) this.#shapesDefined++;
    this.writeShapeNumber(shape, defines);
  }
}

export function areSameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at++) if (a[at] !== b[at]) return false;
  return true;
}
