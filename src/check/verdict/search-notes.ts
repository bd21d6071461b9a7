/**
 * Collects what a verdict says besides "holds" or "violated": which handlers have run or always failed, which `sometimes` properties were
 * reached, and the gaps (gaps.ts).
 */
import { FailedCalls } from "../../sim/judges/failed-calls.ts";
import { type CheckGap, type GapKind, gapKinds, gapOf } from "./gaps.ts";
import type { SourceLocation } from "./source-location.ts";

export class SearchNotes {
  readonly ran = new Set<string>();
  readonly reached = new Set<string>();
  /** The lines of the program that have set a timer or a callback, or requested an effect. */
  readonly waitLines = new Set<SourceLocation>();
  readonly failedCalls = new FailedCalls();
  readonly #gaps = new Map<GapKind, { readonly names: Set<string>; readonly places: Set<string> }>();

  /**
   * Records a gap. `name` is the field, timer, effect, node or property that it is about, and `location` a line of the
   * program.
   */
  gap(kind: GapKind, name: string | undefined, location: string | undefined): void {
    const noted = this.#gaps.getOrInsertComputed(kind, () => ({ names: new Set(), places: new Set() }));
    if (name !== undefined) noted.names.add(name);
    if (location !== undefined) noted.places.add(location);
  }

  has(kind: GapKind, name?: string): boolean {
    const noted = this.#gaps.get(kind);
    return noted !== undefined && (name === undefined || noted.names.has(name));
  }

  /** Whether the constraint has cut a run on which a property about whole runs depends. Its gap names these properties. */
  get hasUndecidedProperty(): boolean {
    return (this.#gaps.get("constraint")?.names.size ?? 0) > 0;
  }

  /** Merges the notes of another search of the same world. With `withGaps`, the gaps of that search are merged too. */
  add(other: SearchNotes, withGaps: boolean): void {
    for (const handler of other.ran) this.ran.add(handler);
    for (const property of other.reached) this.reached.add(property);
    this.failedCalls.add(other.failedCalls);
    if (withGaps) for (const kind of other.#gaps.keys()) this.take(other, kind);
  }

  take(other: SearchNotes, kind: GapKind): void {
    const noted = other.#gaps.get(kind);
    if (noted === undefined) return;
    this.gap(kind, undefined, undefined);
    for (const name of noted.names) this.gap(kind, name, undefined);
    for (const location of noted.places) this.gap(kind, undefined, location);
  }

  get gaps(): CheckGap[] {
    const failed = this.failedCalls.alwaysFailed.filter(({ isDeclared }) => !isDeclared).map(({ handler }) => handler);
    return gapKinds.flatMap((kind) => {
      if (kind === "failed" && failed.length > 0) return [gapOf(kind, failed, [])];
      const noted = this.#gaps.get(kind);
      return noted === undefined ? [] : [gapOf(kind, noted.names, noted.places)];
    });
  }
}
