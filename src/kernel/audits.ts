/** Acts on what the heap's audit finds (heap/images/heap-audit.ts): writes that the barrier has missed. */
import type { Heap } from "../heap/heap.ts";
import { noteSharedObjects } from "../heap/module-writes.ts";
import type { Note } from "./contract/kernel-effect.ts";

/**
 * The "rolling" audit checks some objects, and reports each missed write. Returns whether objects are left in this
 * round.
 */
export function auditSlice(heap: Heap, maxObjects: number, report: (note: Note) => void): boolean {
  const audit = heap.audit!;
  audit.slice(maxObjects);
  for (const write of audit.takeFound()) {
    const { code, message, remedy, details } = heap.untrackedWriteError(write);
    report({ level: "error", code, message, fields: { remedy, ...(details as object) } });
  }
  if (audit.isDone) noteSharedObjects(heap);
  return !audit.isDone;
}

/** The "full" audit checks all objects, and ends the node if it finds a missed write. */
export function auditEverything(heap: Heap): void {
  const audit = heap.audit!;
  audit.everything();
  for (const write of audit.takeFound()) throw heap.untrackedWriteError(write);
}
