/**
 * Works out what an archive can restore, from the names of its objects alone. A *stretch* is a range of consecutive
 * turns, any of which can be restored. If one stretch ends before the next begins, the archive has a gap. A *line* is a
 * folder of the archive, and a *piece* is an object with consecutive groups of the log (archive-names.ts). The node leaves
 * gaps only between lines. A *hole* is within a line, so objects have been lost.
 */
import { MaceKenError } from "../base/error.ts";
import {
  type ArchiveLine,
  isSameIncarnation,
  linesIn,
  type LogPiece,
  type Moment,
  type SnapshotObject,
  turnInName,
} from "./archive-names.ts";
import { archiveDamaged, type ObjectStore } from "./object-store.ts";
import { formatMissingLog, listPieces, listSnapshots, logAfter } from "./restore-needs.ts";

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

/** Turns that have reached the archive, and that it cannot restore. */
export interface Stranded extends ArchiveLine {
  /** Undefined if the line has no snapshot. */
  readonly firstTurn: number | undefined;
  readonly to: Moment;
  /**
   * Says which log is missing, if the turns are behind a hole. Otherwise the line lacks its first snapshot or its first
   * piece, as it does after an interrupted upload or an interrupted removal.
   */
  readonly hole: string | undefined;
  /** The snapshot with which the turns would begin, if there is one. */
  readonly snapshot: SnapshotObject | undefined;
}

export interface ArchiveSurvey {
  readonly lines: readonly ArchiveLine[];
  /** In the order in which their turns ran. */
  readonly stretches: readonly Stretch[];
  readonly stranded: readonly Stranded[];
}

/** Errors: MK_ARCHIVE_UNAVAILABLE. */
export async function surveyArchive(store: ObjectStore): Promise<ArchiveSurvey> {
  const lines = linesIn(await store.folders());
  const stretches: Stretch[] = [];
  const stranded: Stranded[] = [];
  for (const line of lines) {
    const snapshots = await listSnapshots(store, line.folder);
    const own = surveyLine(line, snapshots, await listPieces(store, line.folder));
    const isSequel = stretches.some((each) => isSameIncarnation(each, line));
    const [grownAfterTurn] = isSequel ? (await store.list(line.folder, "grown-")).map(turnInName) : [];
    for (const [at, stretch] of own.stretches.entries())
      stretches.push(at === 0 && grownAfterTurn !== undefined ? { ...stretch, grownAfterTurn } : stretch);
    stranded.push(...own.stranded);
  }
  return { lines, stretches, stranded };
}

/** Pieces before the first snapshot are of no use, and are ignored. */
function surveyLine(
  line: ArchiveLine,
  snapshots: readonly SnapshotObject[],
  pieces: readonly LogPiece[],
): Omit<ArchiveSurvey, "lines"> {
  const [end] = [...pieces.slice(-1), ...snapshots.slice(-1)].sort((a, b) => b.turn - a.turn);
  if (end === undefined) return { stretches: [], stranded: [] };
  if (snapshots.length === 0 || (pieces.length === 0 && snapshots.length === 1)) {
    const [snapshot] = snapshots;
    return { stretches: [], stranded: [{ ...line, firstTurn: snapshot?.turn, to: end, hole: undefined, snapshot }] };
  }
  const stretches: Stretch[] = [];
  const stranded: Stranded[] = [];
  /** The hole that no stretch has followed yet. */
  let open: Stranded | undefined;
  for (let at = 0; at < snapshots.length;) {
    const from = snapshots[at]!;
    const log = logAfter(from, pieces);
    const to = log.pieces.at(-1);
    const isCovered = ({ first, turn }: SnapshotObject): boolean => first <= log.nextGroup && turn <= (to?.turn ?? -1);
    const within = isCovered(from) ? snapshots.slice(at).filter(isCovered) : [];
    at += Math.max(1, within.length);
    const hole = { ...line, to: end, hole: formatMissingLog(line.folder, log), snapshot: undefined };
    if (within.length === 0) {
      open ??= { ...hole, firstTurn: from.turn };
      continue;
    }
    if (open !== undefined) stranded.push({ ...open, to: { turn: from.turn - 1, ms: from.ms } });
    stretches.push({ ...line, from, to: to!, snapshots: within, pieces: log.pieces });
    open = to!.turn < end.turn ? { ...hole, firstTurn: to!.turn + 1 } : undefined;
  }
  if (open !== undefined) stranded.push(open);
  return { stretches, stranded: stranded.filter(({ firstTurn, to }) => firstTurn! <= to.turn) };
}

/** Says why the turns cannot be restored. */
export function formatStranded({ folder, node, firstTurn, to, hole, snapshot }: Stranded): string {
  const turns = firstTurn === undefined ? `the turns up to ${to.turn}` : `turns ${firstTurn} to ${to.turn}`;
  const why = hole ?? `${folder} has no ${snapshot === undefined ? "snapshot" : "log"}`;
  return `${why}, so ${turns} of ${node} cannot be restored`;
}

/** The stranded turns of this line's node that ran after `turn` of the line. */
export function strandedAfter(all: readonly Stranded[], line: ArchiveLine, turn: number): Stranded[] {
  return all.filter(
    (each) =>
      each.node === line.node && (each.folder === line.folder ? each.to.turn > turn : each.beganMs > line.beganMs),
  );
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

export function isAtOrBefore({ turn, ms }: Moment, wanted: Wanted): boolean {
  return wanted === undefined || ("turn" in wanted ? turn <= wanted.turn : ms <= wanted.ms);
}

/**
 * Returns the stretch that has the wanted state. If several have that turn, the last one counts, because a restore
 * abandoned the others. `stranded` are turns of the same node. Errors: MK_USAGE, and MK_ARCHIVE_DAMAGED if the state is
 * behind a hole.
 */
export function stretchWith(
  stretches: readonly Stretch[],
  wanted: Wanted,
  location: string,
  stranded: readonly Stranded[] = [],
): Stretch {
  const holes = stranded.filter(({ hole }) => hole !== undefined);
  const last = stretches.at(-1);
  if (last === undefined && holes.length > 0) throw archiveDamaged(formatStranded(holes.at(-1)!));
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
  const hole = holes.findLast((each) => {
    if ("ms" in wanted) return isInGap && each.folder === found.folder && each.firstTurn === found.to.turn + 1;
    // An earlier incarnation has another state under the same number.
    const isMeant = found === undefined || (each.beganMs > found.beganMs && !isSameIncarnation(each, found));
    return isMeant && each.firstTurn! <= wanted.turn && wanted.turn <= each.to.turn;
  });
  if (hole !== undefined) throw archiveDamaged(formatStranded(hole));
  if (found !== undefined && !isInGap) return found;
  const what = "turn" in wanted ? `turn ${wanted.turn}` : new Date(wanted.ms).toISOString();
  throw new MaceKenError("MK_USAGE", `the archive in ${location} does not have the state at ${what}`, {
    remedy: `It has these: ${stretches.map(formatRange).join("; ")}.`,
  });
}

function formatRange({ from, to }: Stretch): string {
  return `turns ${from.turn} to ${to.turn}, ${new Date(from.ms).toISOString()} to ${new Date(to.ms).toISOString()}`;
}
