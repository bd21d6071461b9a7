/**
 * Decides when the heap is searched for writes that the write barrier could not see (heap/images/heap-audit.ts). Either slice
 * by slice between steps, where a finding is only reported; or the whole heap after each turn, where a finding ends the
 * node.
 */
import type { Heap } from "../heap/heap.ts";
import { noteSharedObjects } from "../heap/module-writes.ts";
import type { Note } from "./contract/kernel-effect.ts";
import type { KernelCounters, KernelOptions } from "./contract/kernel-options.ts";

export interface AuditPorts {
  readonly heap: Heap;
  readonly options: Pick<KernelOptions, "audit">;
  readonly counters: Pick<KernelCounters, "untrackedWrites">;
  note(note: Note): void;
}

/**
 * Checks `maxObjects` objects. Returns false when a walk through the heap is done, or if the audit is not "rolling".
 */
export function auditSlice(kernel: AuditPorts, maxObjects: number): boolean {
  const {
    heap,
    heap: { audit },
    options,
    counters,
  } = kernel;
  if (audit === undefined || options.audit !== "rolling") return false;
  audit.slice(maxObjects);
  for (const write of audit.takeFound()) {
    const { code, message, remedy, details } = heap.untrackedWriteError(write);
    counters.untrackedWrites++;
    kernel.note({ level: "error", code, message, fields: { remedy, ...(details as object) } });
  }
  if (audit.isDone) noteSharedObjects(heap);
  return !audit.isDone;
}

export function auditWhole({ heap, heap: { audit }, options }: Omit<AuditPorts, "note">): void {
  if (options.audit !== "full") return;
  audit!.everything();
  for (const write of audit!.takeFound()) throw heap.untrackedWriteError(write);
}
