/** Acts on what the heap's audit finds (heap/images/heap-audit.ts): writes that the barrier has missed. */
import type { Heap } from "../heap/heap.ts";
import type { AmortisedAudit } from "../heap/images/amortised-audit.ts";
import { noteSharedObjects } from "../heap/module-writes.ts";
import type { Note } from "./contract/kernel-effect.ts";
import type { KernelOptions } from "./contract/kernel-options.ts";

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

/**
 * The audits that end the node if they find a missed write. "full" checks the whole heap after each turn, and
 * "amortised" checks a large heap only after every few turns.
 */
export class StrictAudit {
  readonly #heap: Heap;
  readonly #report: (note: Note) => void;
  readonly #amortised: AmortisedAudit | undefined;
  #hasWarned = false;

  /** Opens the heap's audit unless it is off. Returns undefined if it is not a strict one. */
  static open(heap: Heap, mode: KernelOptions["audit"], report: (note: Note) => void): StrictAudit | undefined {
    if (mode === "full" || mode === "amortised") return new StrictAudit(heap, mode === "amortised", report);
    if (mode === "rolling") heap.openAudit(false);
    return undefined;
  }

  private constructor(heap: Heap, isAmortised: boolean, report: (note: Note) => void) {
    this.#heap = heap;
    this.#report = report;
    heap.openAudit(true);
    this.#amortised = isAmortised ? heap.amortiseAudit() : undefined;
  }

  afterTurn(): void {
    if (this.#amortised === undefined) this.#heap.audit!.everything();
    else this.#amortised.afterTurn();
    this.#reportFindings(this.#report);
  }

  catchUp(report: (note: Note) => void = this.#report): void {
    this.#amortised?.catchUp();
    this.#reportFindings(report);
  }

  #reportFindings(report: (note: Note) => void): void {
    for (const write of this.#heap.audit!.takeFound()) throw this.#heap.untrackedWriteError(write);
    const suspect = this.#amortised?.suspect;
    if (suspect === undefined || this.#hasWarned) return;
    this.#hasWarned = true;
    report({
      level: "warn",
      code: "MK_HEAP_UNTRACKED_WRITE",
      message: `an object (${suspect.constructor?.name ?? "object"}) was changed in a way that MaceKen cannot see, and then changed normally or removed. From now on, the whole heap is checked after each turn`,
    });
  }
}
