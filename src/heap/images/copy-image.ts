/**
 * Writes the image of a group whose objects were loaded for one turn, and are not part of the heap (turn/sleep/visits.ts). The layout is
 * that of group-image.ts. It takes only what needs nothing from the heap or its log; for any other group the caller uses a patch.
 */
import { refAddress } from "../../codec/ref-value.ts";
import { codecOf } from "../../codec/value-codec.ts";
import { Writer } from "../../codec/writer.ts";
import { idOf, mark, shapeIn, stateOf } from "../objects/mark.ts";
import type { Shape } from "../objects/shapes.ts";
import { sleepingShape } from "../objects/sleeping-shape.ts";
import { isError } from "./error-copies.ts";
import { GroupMembers } from "./group-members.ts";
import { type ImagedHeap, ImageWriter, Refused } from "./image-writer.ts";
import { shapeOf, usualShapeOf } from "./storable-shape.ts";

export interface CopyImage {
  readonly bytes: Uint8Array;
  /** Without the array of the roots. */
  readonly objects: readonly object[];
  readonly shapes: readonly Shape[];
  /** Whether the turn has added objects. The barrier does not see writes to those. */
  readonly hasNewObjects: boolean;
}

export class CopyImageWriter extends ImageWriter {
  #members = new GroupMembers();
  #hasNewObjects = false;

  constructor(heap: ImagedHeap) {
    super(new Writer(4096), heap);
  }

  /**
   * Undefined if the image would exceed `maxBytes`, or needs a shape that the log lacks. Also if the group has an object of the heap, a
   * constant, an encoded value, an error, or a value that cannot be stored.
   */
  write(roots: readonly object[], maxBytes: number): CopyImage | undefined {
    const { writer, shapes: table } = this;
    const { objects, shapes } = this.#members;
    const shapeCount = table.size;
    this.#hasNewObjects = false;
    writer.reset();
    try {
      this.writeRoots(roots);
      // The loop also visits the objects that it adds.
      for (let i = 0; i < objects.length; i++) {
        this.writeContent(objects[i]!, shapes[i]!);
        if (writer.length > maxBytes || table.size > shapeCount) return undefined;
      }
      return { bytes: writer.copy(), objects, shapes, hasNewObjects: this.#hasNewObjects };
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return undefined;
    } finally {
      this.#members = new GroupMembers();
      table.truncate(shapeCount);
      // One large value must not hold memory for ever.
      if (writer.length > maxBytes) this.writer = new Writer(4096);
    }
  }

  #announce(object: object, shape: Shape): void {
    const id = this.#members.add(object, shape);
    this.announceNew(object, id, shape);
  }

  protected override writeReference(object: object, heapId: number): void {
    if (heapId !== 0) throw new Refused(object);
    this.writeNew(object);
  }

  protected override writeNew(object: object): void {
    const id = this.#members.idOf(object);
    if (id !== undefined) return this.writeId(id);
    const loaded = shapeIn(object);
    // It is a constant, or has left with another key. A variable of a module has it then, and further keys may come to share it.
    if (loaded !== undefined && loaded.heap === undefined) throw new Refused(object);
    // An untouched object still has the shape with which it was loaded.
    if (loaded !== undefined && stateOf(object) >= 0) return this.#announce(object, loaded);
    const usual = usualShapeOf(this.shapes, object);
    if (usual === undefined && refAddress(object) !== undefined) return super.writeNew(object);
    this.#hasNewObjects ||= loaded === undefined;
    this.#announce(object, usual ?? this.#unusualShapeOf(object, loaded === undefined));
  }

  #unusualShapeOf(object: object, isNew: boolean): Shape {
    const shape = shapeOf(this.heap, object, true);
    const mayBeConstant = shape.integrity !== 0 && (isNew || shapeIn(object)!.integrity === 0);
    if (mayBeConstant || isError(object) || codecOf(object) !== undefined) throw new Refused(object);
    return shape;
  }

  protected override writeShape(shape: Shape): void {
    this.writeShapeNumber(shape, false);
  }
}

/** Call it after the commit. A variable of a module may still hold one of the objects, so the barrier refuses writes from now on. */
export function markCopyAsleep({ objects }: CopyImage): void {
  for (const object of objects) if (idOf(object) === 0) mark(object, 0, sleepingShape);
}
