/**
 * One whole node as a state machine without I/O (sans-I/O), as other rooms see it: commands go in, effects come out,
 * and `view` only reads. The kernel decides the order of everything, so no driver can let anything leave before it is
 * durable. kernel-core.ts implements it.
 */
import type { GroupCensus } from "../lists/group-census.ts";
import type { Heap } from "../heap/heap.ts";
import type { KernelEffect, Note } from "./contract/kernel-effect.ts";
import type { GatheredInput, KernelInput, TimeOfStep } from "./contract/kernel-input.ts";
import type { KernelOptions } from "./contract/kernel-options.ts";
import { KernelCore } from "./kernel-core.ts";
import type { KernelSnapshot, SnapshotOptions } from "./kernel-snapshot.ts";
import type { KernelView } from "./kernel-view.ts";

export { type CopyBlanks, NameSearch, withBlanks } from "./name-search.ts";
export type { KernelSnapshot };

export interface Kernel {
  readonly view: KernelView;

  /**
   * Runs the birth turn. A kernel that has data is started by kernel-loader.ts instead. Errors: MK_START_FAILED when a
   * constructor or `born` throws; then nothing has happened.
   */
  birth(time: TimeOfStep): KernelEffect[];
  step(input: KernelInput, time: TimeOfStep): KernelEffect[];
  /**
   * Adds a request, or the outcome of an effect, to the next step, which has to follow at once. A batch takes less time
   * than a step for each.
   */
  addRequest(input: GatheredInput): void;
  /**
   * Tells the rates when a try really starts, because the turns of its step and the tries before it have taken time. Returns false
   * if the try must not start now. Then send a `tick`.
   */
  admitTry(key: string, time: TimeOfStep): boolean;
  /** Also answers the repeated requests that wait in the kernel of an earlier start in this process. */
  joinRequestsOf(earlier: Kernel, stillWaits: (request: number) => boolean): void;

  /**
   * Checks up to `maxObjects` objects for writes that the barrier could not see, and reports them. With the audit
   * "rolling", the driver calls this between steps. Returns false when a walk through the heap is done.
   */
  audit(maxObjects: number): boolean;
  /** Shrinks the indexes of selections, and makes the audits let go of the objects that they have yet to check, which later turns may have dropped. */
  releaseMemory(): void;
  /** With the audit "amortised", checks the turns that it has not checked yet. Errors: MK_HEAP_UNTRACKED_WRITE. */
  catchUpAudit(report: (note: Note) => void): void;
  /** Begins a snapshot, which the caller takes in slices between steps. */
  beginSnapshot(options?: SnapshotOptions): KernelSnapshot;
  /**
   * Called when a snapshot has replaced the log's older files, and with them the minified names under which they had
   * stored classes.
   */
  forgetFormerNames(): void;

  /** Refuses new requests from outside from now on. Turns that are under way finish. */
  stop(): void;
  /**
   * Writes the last record, which says that this run of the process was stopped cleanly, so that the next one need not
   * suspect any input. No turn runs any more.
   */
  end(time: TimeOfStep): KernelEffect[];
  /** Continues after `end`, when a hand-over has failed and no other process has taken the node. */
  continueAfterEnd(time: TimeOfStep): KernelEffect[];

  /** For the trial of an upgrade: the groups that the awake keys have in lists. Undefined if the app has no list. */
  countGroups(): GroupCensus | undefined;
  /** Hands the state over to a tool that runs turns itself. The kernel must take no step afterwards. */
  releaseHeap(): Heap;
  /**
   * Returns all messages that wait for a peer, in a kernel that has not started. `readBlock` returns the bytes of a
   * block.
   */
  readOutbox(peer: string, readBlock: (block: number) => Uint8Array): Uint8Array[];
}

export const Kernel: new (options: KernelOptions) => Kernel = KernelCore;
