/** Finds a value that a commit would refuse, in objects that are not stored yet. Nothing becomes persistent, and the heap's shapes stay as they are. */
import { refAddress } from "../../codec/ref-value.ts";
import { codecOf } from "../../codec/value-codec.ts";
import { Writer } from "../../codec/writer.ts";
import { isError } from "./error-copies.ts";
import { type ImagedHeap, ImageWriter, Refused } from "./image-writer.ts";
import { shapeOf, usualShapeOf } from "./storable-shape.ts";
import { frozenNameOf, instanceOf } from "../classes/constants.ts";

/** Errors, constants and the values of `persistent` classes are stored as something else, and are left to the commit. */
export function findRefused(heap: ImagedHeap, roots: readonly object[]): Refused | undefined {
  const shapeCount = heap.shapes.size;
  try {
    new TrialWriter(new Writer(256), heap).writeAll(roots);
    return undefined;
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    return error;
  } finally {
    heap.shapes.truncate(shapeCount);
  }
}

class TrialWriter extends ImageWriter {
  readonly #objects = new Set<object>();

  writeAll(roots: readonly object[]): void {
    for (const root of roots) this.writeSlot(root);
    // The loop also visits the objects that it adds.
    for (const object of this.#objects) {
      const usual = usualShapeOf(this.shapes, object);
      if (usual === undefined && isStoredOtherwise(object)) continue;
      this.writer.reset();
      this.writeContent(object, usual ?? shapeOf(this.heap, object, true));
    }
  }

  protected override writeNew(object: object): void {
    this.#objects.add(object);
  }

  protected override writeReference(): void {}

  protected override writeShape(): void {}
}

function isStoredOtherwise(object: object): boolean {
  if (refAddress(object) !== undefined || isError(object) || codecOf(object) !== undefined) return true;
  return instanceOf(object) !== undefined || (!Object.isExtensible(object) && frozenNameOf(object) !== undefined);
}
