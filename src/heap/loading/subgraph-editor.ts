/**
 * Changes fields and roots in the *image of a subgraph*, the serialised objects of a sleeping key
 * (images/subgraph-image.ts), for a tool that has no program. The objects never enter the heap. They keep their shapes,
 * so the new image needs no shape that the log lacks.
 */
import { Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import { type ImagedHeap, ImageWriter } from "../images/image-writer.ts";
import type { Shape } from "../objects/shapes.ts";
import { SubgraphDecoder } from "./subgraph-decoder.ts";

export class SubgraphEditor extends ImageWriter {
  readonly #decoder: SubgraphDecoder;
  #roots: readonly object[] = [];
  /** The objects of the image that was read last. */
  readonly #shapeOf = new Map<object, Shape>();
  /** The objects that the new image has announced so far. */
  readonly #ids = new Map<object, number>();
  /** Empty objects that stand for the shared ones in the image that was read last, with their numbers. */
  readonly #placeholders = new Map<object, number>();

  constructor(heap: ImagedHeap) {
    super(new Writer(4096), heap);
    this.#decoder = new SubgraphDecoder(heap.shapes, (number) => {
      const placeholder = {};
      this.#placeholders.set(placeholder, number);
      return placeholder;
    });
  }

  /**
   * Returns the objects of an image, which the caller may change before `write`. The first is the array of its roots.
   */
  read(image: Uint8Array): object[] {
    this.#placeholders.clear();
    const { roots, objects, shapes } = this.#decoder.decode(new Reader(image));
    this.#roots = roots;
    this.#shapeOf.clear();
    this.#shapeOf.set(roots, this.shapes.fixed["denseArray"]!);
    for (let i = 0; i < objects.length; i++) this.#shapeOf.set(objects[i]!, shapes[i]!);
    return [...this.#shapeOf.keys()];
  }

  /** Call it for a plain object that has got or lost properties. It is written as a dictionary, whose shape every log has. */
  reshape(object: object): void {
    this.#shapeOf.set(object, this.shapes.fixed["dictionary"]!);
  }

  /** The new image, which is valid until the next call. */
  write(): Uint8Array {
    const { writer } = this;
    writer.reset();
    this.#ids.clear();
    writer.u8(1);
    this.writeNew(this.#roots);
    writer.uint(0);
    // The loop also visits the objects that it adds.
    for (const object of this.#ids.keys()) this.writeContent(object, this.#shapeOf.get(object)!);
    return writer.view();
  }

  /** The numbers of the shapes in the new image. */
  writtenShapes(): Set<number> {
    return new Set(Array.from(this.#ids.keys(), (object) => this.#shapeOf.get(object)!.number));
  }

  protected override writeReference(object: object): void {
    this.writeNew(object);
  }

  protected override writeNew(object: object): void {
    const known = this.#ids.get(object);
    if (known !== undefined) return this.writeId(known);
    const shared = this.#placeholders.get(object);
    if (shared !== undefined) return this.writeShared(shared);
    const shape = this.#shapeOf.get(object);
    if (shape === undefined) return super.writeNew(object);
    this.#ids.set(object, this.#ids.size + 1);
    this.announceNew(object, this.#ids.size, shape);
  }
}
