/**
 * Writes a group of objects as an image that can be read alone (loading/group-reader.ts). It has the layout of a patch that plants an array
 * of the group's roots. Its IDs count from 1, and its shapes have the numbers of the heap's log, which keeps every shape for ever.
 */
import type { Writer } from "../../codec/writer.ts";
import type { SnapshottedHeap } from "./heap-snapshot.ts";
import { idOf, mark, shapeIn } from "../objects/mark.ts";
import type { Shape } from "../objects/shapes.ts";
import { sleepingShape } from "../objects/sleeping-shape.ts";
import { type ImagedHeap, ImageWriter, Refused } from "./image-writer.ts";
import { refuseDetached } from "./storable-shape.ts";

export class GroupImageWriter extends ImageWriter<SnapshottedHeap> {
  /** The objects of the image in the order of their IDs. */
  readonly #ids = new Map<object, number>();
  #shapes: Shape[] = [];
  #own: object[] = [];
  /** Whether the children of a constant or of an encoded value are being written. Other groups may have copies of them. */
  #isInCopy = false;
  #copies: boolean[] = [];

  /**
   * Appends the image to the writer, and returns the objects that belong to the group. Undefined if one of them has an untracked write,
   * which a turn must log first.
   */
  write(writer: Writer, roots: readonly object[]): object[] | undefined {
    this.writer = writer;
    this.#shapes = [];
    this.#copies = [];
    this.#own = [];
    try {
      writer.u8(1);
      this.#announce(roots, this.shapes.fixed["denseArray"]!, false);
      writer.uint(0);
      // The loop also visits the objects that it adds.
      for (const [object, id] of this.#ids) {
        this.#isInCopy = this.#copies[id - 1]!;
        this.writeContent(object, this.#shapes[id - 1]!);
      }
      return this.#own;
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return undefined;
    } finally {
      this.#ids.clear();
      this.#isInCopy = false;
    }
  }

  /** The shapes of all objects in the last image. */
  get shapesOfImage(): readonly Shape[] {
    return this.#shapes;
  }

  #announce(object: object, shape: Shape, isCopy: boolean): void {
    const id = this.#shapes.push(shape);
    this.#copies.push(isCopy);
    this.#ids.set(object, id);
    this.announceNew(object, id, shape);
  }

  protected override writeReference(object: object, heapId: number): void {
    if (heapId === 0 || !this.heap.owns(object)) return this.writeNew(object);
    const id = this.#ids.get(object);
    if (id !== undefined) return this.writeId(id);
    const shape = shapeIn(object)!;
    refuseDetached(object, shape.kind);
    this.#requireLogged(object, shape);
    if (!this.#isInCopy) this.#own.push(object);
    this.#announce(object, shape, this.#isInCopy);
  }

  #requireLogged(object: object, shape: Shape): void {
    const { audit, logged } = this.heap;
    const differs = audit?.differs(object) === true;
    if (differs) audit!.check(object, shape);
    if (differs || logged.stale.has(object)) throw new Refused(object);
  }

  protected override writeNew(object: object): void {
    const constant = this.heap.constants.get(object);
    const copied = constant === undefined ? this.storedContentOf(object) : object;
    if (copied === undefined) return super.writeNew(object);
    const id = this.#ids.get(copied);
    if (id === undefined) this.#announce(copied, constant?.shape ?? shapeIn(copied)!, true);
    else this.writeId(id);
  }

  protected override writeShape(shape: Shape): void {
    this.writeShapeNumber(shape, false);
  }
}

/**
 * Call it after the turn that has made these objects unreachable. A variable of a module may still hold one, and a write to it would be
 * lost, so the barrier refuses such writes from now on. A snapshot that is being taken may still need the objects' marks.
 */
export function markAsleep(heap: ImagedHeap, objects: readonly object[]): void {
  if (heap.logged.snapshot !== undefined) return;
  for (const object of objects) if (idOf(object) !== 0) mark(object, 0, sleepingShape);
}
