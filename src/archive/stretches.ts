/**
 * Works out what an archive can restore, from the names of its objects alone. A *stretch* is a range of consecutive
 * turns, any of which can be restored. If one stretch ends before the next begins, the archive has a gap. A *line* is a
 * folder of the archive, and a *piece* is an object with consecutive groups of the log (archive-names.ts).
 */
import { MaceKenError } from "../base/error.ts";
import {
  type ArchiveLine,
  linesIn,
  type LogPiece,
  logPieceOf,
  type Moment,
  type SnapshotObject,
  snapshotObjectOf,
  turnOfGrown,
} from "./archive-names.ts";
import type { ObjectStore } from "./object-store.ts";

export interface Stretch extends ArchiveLine {
  readonly from: Moment;
  readonly to: Moment;
  /** The snapshots, oldest first. */
  readonly snapshots: readonly SnapshotObject[];
  /** The pieces of the log. They have no gap, but may overlap. */
  readonly pieces: readonly LogPiece[];
  /**
   * Set on the first stretch after the node has grown to more parts and kept its incarnation: the last turn before the
   * growth.
   */
  readonly grownAfterTurn?: number;
}

/** The archives of parts that stop together end within this time. A part that ends earlier was idle, or its last turns are missing. */
export const minLagMs = 1_000;

/** Returns all stretches, in the order in which their turns ran. Errors: MK_ARCHIVE_UNAVAILABLE. */
export async function stretchesIn(store: ObjectStore): Promise<Stretch[]> {
  const found: Stretch[] = [];
  for (const line of linesIn(await store.folders())) {
    const snapshots = (await store.list(line.folder, "snapshot-")).map(snapshotObjectOf);
    const pieces = (await store.list(line.folder, "log-")).map(logPieceOf);
    const isSequel = found.some((each) => isSameIncarnation(each, line));
    let grownAfterTurn = isSequel ? (await store.list(line.folder, "grown-")).map(turnOfGrown).at(0) : undefined;
    for (const run of runsOf(pieces)) {
      const to = run.at(-1)!;
      const within = snapshots.filter(
        ({ first, turn }) => first > run[0]!.first && first <= to.last + 1 && turn <= to.turn,
      );
      const [from] = within;
      if (from === undefined) continue;
      found.push({
        ...line,
        from,
        to,
        snapshots: within,
        pieces: run,
        ...(grownAfterTurn !== undefined && { grownAfterTurn }),
      });
      grownAfterTurn = undefined;
    }
  }
  return found;
}

/** Splits the pieces into runs of consecutive ones. */
function runsOf(pieces: readonly LogPiece[]): LogPiece[][] {
  const runs: LogPiece[][] = [];
  for (const piece of pieces) {
    const run = runs.at(-1);
    if (run === undefined || piece.first > run.at(-1)!.last + 1) runs.push([piece]);
    else run.push(piece);
  }
  return runs;
}

/** Turns between two stretches of one incarnation that cannot be restored. */
export interface Gap {
  readonly node: string;
  readonly after: Moment;
  readonly before: Moment;
}

export function gapsBetween(stretches: readonly Stretch[]): Gap[] {
  return stretches.flatMap((next, at) => {
    const last = stretches.slice(0, at).findLast((each) => isSameIncarnation(each, next));
    if (last === undefined || next.from.turn <= last.to.turn + 1 || next.grownAfterTurn === last.to.turn) return [];
    return [{ node: next.node, after: last.to, before: next.from }];
  });
}

export function isSameIncarnation(a: ArchiveLine, b: ArchiveLine): boolean {
  return a.node === b.node && a.incarnation === b.incarnation;
}

/**
 * Returns `carts` for `carts.3`, if the archive has `carts` and `carts.1`. This is a heuristic: a name alone does not
 * show whether it belongs to a part.
 */
export function wholeNodeOf(name: string, names: readonly string[]): string {
  const node = /^(.+)\.[1-9]\d?$/.exec(name)?.[1];
  return node !== undefined && names.includes(node) && names.includes(`${node}.1`) ? node : name;
}

/** The moment to restore: a turn, a time, or undefined for the last turn. */
export type Wanted = { readonly turn: number } | { readonly ms: number } | undefined;

/**
 * Returns the stretch that has the wanted state. If several have that turn, the last one counts, because a restore
 * abandoned the others. Errors: MK_USAGE.
 */
export function stretchWith(stretches: readonly Stretch[], wanted: Wanted, location: string): Stretch {
  const last = stretches.at(-1);
  if (last === undefined)
    throw new MaceKenError("MK_USAGE", `no turn can be restored from the archive in ${location}`, {
      remedy: "Check the path, and see what the archive has: `maceken archive ARCHIVE`.",
    });
  if (wanted === undefined) return last;
  const found =
    "turn" in wanted
      ? stretches.findLast(({ from, to }) => from.turn <= wanted.turn && wanted.turn <= to.turn)
      : stretches.findLast(({ from }) => from.ms <= wanted.ms);
  const next = found && stretches[stretches.indexOf(found) + 1];
  // A time after the end of a stretch is fine if the node was idle then, but not if turns are missing.
  const isInGap =
    found !== undefined &&
    "ms" in wanted &&
    wanted.ms > found.to.ms &&
    next !== undefined &&
    gapsBetween([found, next]).length > 0;
  if (found !== undefined && !isInGap) return found;
  const what = "turn" in wanted ? `turn ${wanted.turn}` : new Date(wanted.ms).toISOString();
  throw new MaceKenError("MK_USAGE", `the archive in ${location} does not have the state at ${what}`, {
    remedy: `It has these: ${stretches.map(formatRange).join("; ")}.`,
  });
}

function formatRange({ from, to }: Stretch): string {
  return `turns ${from.turn} to ${to.turn}, ${new Date(from.ms).toISOString()} to ${new Date(to.ms).toISOString()}`;
}
