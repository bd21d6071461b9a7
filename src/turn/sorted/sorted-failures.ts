/** Counts the reads, sweeps and merges of sorted files that have failed in this process, for operators. */
import { MaceKenError } from "../../base/error.ts";

export type SortedWork = "read" | "sweep" | "merge";

export class SortedFailures {
  readonly counts: Record<SortedWork, number> = { read: 0, sweep: 0, merge: 0 };
  /** The last error of each kind of work. That of a sweep or merge goes when one succeeds. */
  readonly last = new Map<SortedWork, MaceKenError>();
  /** By number: the files in which the node's slow reading has found damage. A merge may have replaced one since. */
  readonly damaged = new Map<number, MaceKenError>();

  /** Ignores anything that is not an error of the files, such as `NotCached`. */
  failed(work: SortedWork, error: unknown): void {
    if (!(error instanceof MaceKenError)) return;
    this.counts[work]++;
    this.last.set(work, error);
  }

  /** `failure` is undefined for a success, and null if the work was given up without an error. */
  ended(work: SortedWork, failure: MaceKenError | null | undefined): void {
    if (failure === undefined) this.last.delete(work);
    else this.failed(work, failure);
  }
}
