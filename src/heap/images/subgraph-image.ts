/**
 * Serialises a *subgraph*, the objects of a key that goes to sleep, as an *image*: bytes that can be read without the rest
 * of the heap (loading/subgraph-reader.ts). It has the layout of a patch whose new root is an array of the subgraph's roots
 * (patch-writer.ts). Its IDs count from 1, and its shapes have the numbers of the heap's log, which keeps each shape
 * that an image uses. An object that the subgraph shares with others stays in the heap, and the image has only its number.
 */
import type { Writer } from "../../codec/writer.ts";
import type { SnapshottedHeap } from "./heap-snapshot.ts";
import { idOf, mark, shapeIn } from "../objects/mark.ts";
import type { Shape } from "../objects/shapes.ts";
import { sleepingShape } from "../objects/sleeping-shape.ts";
import { SubgraphMembers } from "./subgraph-members.ts";
import { type ImagedHeap, ImageWriter, Refused } from "./image-writer.ts";
import { refuseDetached } from "./storable-shape.ts";

const noShared: ReadonlyMap<number, object> = new Map();

export class SubgraphImageWriter extends ImageWriter<SnapshottedHeap> {
  #members = new SubgraphMembers();
  #shapes: readonly Shape[] = [];
  #own: object[] = [];
  /** Whether the children of a constant or of an encoded value are being written. Other subgraphs may have copies of them. */
  #isInCopy = false;
  #copies: boolean[] = [];
  #shared = new Map<number, object>();
  readonly #numberOfShared: (object: object) => number | undefined;

  /** `numberOfShared` returns undefined for an object that belongs into the image. */
  constructor(writer: Writer, heap: SnapshottedHeap, numberOfShared: (object: object) => number | undefined) {
    super(writer, heap);
    this.#numberOfShared = numberOfShared;
  }

  /**
   * Appends the image to the writer, and returns the objects that belong to the subgraph. Undefined if one of them has an untracked write,
   * which a turn must log first.
   */
  write(roots: readonly object[]): object[] | undefined {
    const { objects, shapes } = this.#members;
    this.#shapes = shapes;
    this.#copies = [];
    this.#own = [];
    if (this.#shared.size > 0) this.#shared = new Map();
    try {
      this.writeRoots(roots);
      // The loop also visits the objects that it adds.
      for (let i = 0; i < objects.length; i++) {
        this.#isInCopy = this.#copies[i]!;
        this.writeContent(objects[i]!, shapes[i]!);
      }
      return this.#own;
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return undefined;
    } finally {
      this.#members = new SubgraphMembers();
      this.#isInCopy = false;
    }
  }

  /** The shapes of the objects in the last image, without the array of the roots. */
  get shapesOfImage(): readonly Shape[] {
    return this.#shapes;
  }

  /** The shared objects that the last image refers to, by their numbers. */
  get sharedOfImage(): ReadonlyMap<number, object> {
    return this.#shared.size === 0 ? noShared : this.#shared;
  }

  #announce(object: object, shape: Shape, isCopy: boolean): void {
    const id = this.#members.add(object, shape);
    this.#copies.push(isCopy);
    this.announceNew(object, id, shape);
  }

  protected override writeReference(object: object, heapId: number): void {
    if (heapId === 0 || !this.heap.owns(object)) return this.writeNew(object);
    const id = this.#members.idOf(object);
    if (id !== undefined) return this.writeId(id);
    const number = this.#isInCopy ? undefined : this.#numberOfShared(object);
    if (number !== undefined) {
      this.#shared.set(number, object);
      return this.writeShared(number);
    }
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
    const id = this.#members.idOf(copied);
    if (id === undefined) this.#announce(copied, constant?.shape ?? shapeIn(copied)!, true);
    else this.writeId(id);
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
