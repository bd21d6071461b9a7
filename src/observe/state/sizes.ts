/**
 * Measures the parts of a picture (view.ts): how many objects each one consists of, and their bytes in a snapshot. An
 * object counts only where it is reached first. Iterative, and limited so that it does not block a running node for
 * long.
 */
import type { Heap } from "../../heap/heap.ts";
import { ImageMeter } from "../../heap/images/image-meter.ts";
import type { Sized } from "../words/view.ts";

interface Frame {
  readonly references: readonly object[];
  at: number;
  /** The total that includes the frame's object. */
  readonly size: Sized;
  /** The total that `size` is added to when its object is done; undefined if there is no other. */
  readonly into: Sized | undefined;
}

/**
 * Fills in the sizes of `parts`, which are objects at or below `root`. Returns false if it stopped at `mostObjects`.
 */
export function measureParts(
  heap: Heap,
  root: object,
  parts: ReadonlyMap<object, Sized>,
  mostObjects: number,
): boolean {
  const meter = new ImageMeter(heap);
  const seen = new Set<object>();
  const stack: Frame[] = [];
  let isWhole = true;
  const enter = (object: object, around: Sized | undefined): void => {
    if (seen.has(object)) return;
    // A collection is measured in one go.
    if (lengthOf(object) > mostObjects - seen.size) {
      isWhole = false;
      return;
    }
    const measured = meter.measure(object);
    if (measured === undefined) return;
    seen.add(object);
    const own = parts.get(object);
    const size = own ?? around ?? {};
    if (own !== undefined) own.objects = own.bytes = 0;
    size.objects = (size.objects ?? 0) + 1;
    size.bytes = (size.bytes ?? 0) + measured.bytes;
    stack.push({ references: measured.references, at: 0, size, into: own === undefined ? undefined : around });
  };
  enter(root, undefined);
  for (let frame = stack.at(-1); frame !== undefined; frame = stack.at(-1)) {
    if (frame.at < frame.references.length && seen.size < mostObjects) {
      enter(frame.references[frame.at++]!, frame.size);
      continue;
    }
    stack.pop();
    if (frame.into === undefined) continue;
    frame.into.objects = (frame.into.objects ?? 0) + frame.size.objects!;
    frame.into.bytes = (frame.into.bytes ?? 0) + frame.size.bytes!;
  }
  return isWhole && seen.size < mostObjects;
}

function lengthOf(object: object): number {
  if (Array.isArray(object)) return object.length;
  return object instanceof Map || object instanceof Set ? object.size : 0;
}
