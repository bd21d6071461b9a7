/**
 * Measures how many bytes an object's image (its serialised content) takes in a snapshot, and lists the objects that it
 * refers to, for `inspect`. It writes into a scratch buffer and does not change the heap. For use between turns, on
 * persistent objects.
 */
import { unlessThrown } from "../../base/error.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { Writer } from "../../codec/writer.ts";
import { idOf, shapeIn } from "../objects/mark.ts";
import type { Shape } from "../objects/shapes.ts";
import { type ImagedHeap, ImageWriter, Refused } from "./image-writer.ts";

export class ImageMeter extends ImageWriter {
  #references: object[] = [];

  constructor(heap: ImagedHeap) {
    super(new Writer(64 * 1024), heap);
  }

  /** Undefined for an object that does not persist. */
  measure(object: object): { readonly bytes: number; readonly references: readonly object[] } | undefined {
    const shape = shapeIn(object);
    if (shape === undefined) return undefined;
    this.#references = [];
    this.writer.reset();
    this.writer.uint(idOf(object));
    this.writeShape(shape);
    // If an untracked write put a value there that cannot persist, this is the size up to that value.
    unlessThrown(Refused, () => this.writeContent(object, shape));
    if (shape.kind === "typedArray") this.#references.push((object as ArrayBufferView).buffer);
    return { bytes: this.writer.length, references: this.#references };
  }

  protected override writeReference(object: object, id: number): void {
    this.#references.push(object);
    this.writeId(id);
  }

  protected override writeNew(object: object): void {
    if (refAddress(object) !== undefined || this.storedContentOf(object) !== undefined) super.writeNew(object);
    else this.writeReference(object, 0);
  }

  protected override writeShape(shape: Shape): void {
    this.writer.uint(shape.number * 2);
  }
}
