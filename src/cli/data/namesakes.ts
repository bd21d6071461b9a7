/**
 * Keeps a restore from taking the data of a *namesake*: another node that has written to the archive under the same name. That
 * is a node with another TLS key, or a copy that has run beside its original. A *line* is a folder of the archive.
 */
import { type ArchiveLine, isSameIncarnation } from "../../archive/archive-names.ts";
import { type KnownPart, lastLineOf, type OwnedLine, withOwners } from "../../archive/line-owners.ts";
import type { ObjectStore } from "../../archive/object-store.ts";
import type { ArchiveSurvey } from "../../archive/stretches.ts";
import { MaceKenError } from "../../base/error.ts";

/** A line with the times of its first and its last turn. */
type TimedLine = OwnedLine & { readonly fromMs: number; readonly toMs: number };

const howToChoose = "Choose one with `maceken restore --data-id ID`.";

/** Returns the lines with turns that have this name, in the order in which they began. Returns none if there is only one. */
export async function linesToCompare(store: ObjectStore, survey: ArchiveSurvey, node: string): Promise<TimedLine[]> {
  const lines = survey.lines.filter((line) => line.node === node);
  if (lines.length < 2) return [];
  return (await withOwners(store, lines)).flatMap((line) => {
    const ranges = [...survey.stretches, ...survey.stranded].filter(({ folder }) => folder === line.folder);
    const times = ranges.flatMap((range) => ("from" in range ? [range.from.ms, range.to.ms] : [range.to.ms]));
    return times.length === 0 ? [] : [{ ...line, fromMs: Math.min(...times), toMs: Math.max(...times) }];
  });
}

type Pair = readonly [earlier: TimedLine, later: TimedLine];

function pairsOf(lines: readonly TimedLine[]): Pair[] {
  return lines.flatMap((earlier, at) => lines.slice(at + 1).map((later): Pair => [earlier, later]));
}

const haveOtherOwners = ([a, b]: Pair): boolean =>
  a.owner !== undefined && b.owner !== undefined && a.owner !== b.owner;
/** The start of the earlier line is not compared, because retention may have removed it. */
const overlap = ([earlier, later]: Pair): boolean => earlier.toMs > later.fromMs;
const isOutlived = ([earlier, later]: Pair): boolean => earlier.toMs > later.toMs;
/** A line that an incarnation begins after damage may repeat its last turns. */
const areCopies = (pair: Pair): boolean => (isSameIncarnation(...pair) ? isOutlived(pair) : overlap(pair));
const involves = (pair: Pair, { folder }: ArchiveLine): boolean => pair.some((line) => line.folder === folder);

/** Undefined if one node has written all `lines`. With `chosen`, only the copies that have run beside that line count. */
export function namesakeWarning(lines: readonly TimedLine[], chosen?: ArchiveLine): string | undefined {
  const counts = (pair: Pair): boolean =>
    haveOtherOwners(pair) || (areCopies(pair) && (chosen === undefined || involves(pair, chosen)));
  if (!pairsOf(lines).some(counts)) return undefined;
  const which = chosen === undefined ? "" : `, and this is the one with the data id ${chosen.incarnation}`;
  return `the archive has more than one node called ${lines[0]!.node}${which}. ${howToChoose}${formatLines(lines)}`;
}

/** `chosen` is the line that began last among those with the wanted state. Errors: MK_USAGE if that need not be the right one. */
export function requireClearChoice(lines: readonly TimedLine[], chosen: ArchiveLine): void {
  const isUnclear = (pair: Pair): boolean =>
    haveOtherOwners(pair) ? overlap(pair) : pair[1].folder === chosen.folder && isOutlived(pair);
  if (pairsOf(lines).some(isUnclear))
    throw new MaceKenError("MK_USAGE", `two nodes called ${chosen.node} have written to the archive at the same time`, {
      remedy: `${howToChoose}${formatLines(lines)}`,
    });
}

/**
 * Leaves only one incarnation under this name, or returns undefined if the archive does not have it. A copy of a directory has
 * the incarnation of its original, so of such `lines` the one that has run longer stays.
 */
export function withIncarnation(
  survey: ArchiveSurvey,
  lines: readonly TimedLine[],
  node: string,
  incarnation: string,
): ArchiveSurvey | undefined {
  const outlived = pairsOf(lines).filter((pair) => isSameIncarnation(...pair) && isOutlived(pair));
  const stays = (line: ArchiveLine): boolean =>
    line.node !== node ||
    (incarnation.startsWith(line.incarnation) && !outlived.some(([, { folder }]) => folder === line.folder));
  if (!survey.lines.some((line) => line.node === node && stays(line))) return undefined;
  return {
    lines: survey.lines.filter(stays),
    stretches: survey.stretches.filter(stays),
    stranded: survey.stranded.filter(stays),
  };
}

/**
 * If the last line of a part may be that of another node, leaves only the lines of the part that the restored part 0 has met.
 * `isInDoubt`: whether part 0 has namesakes, or was chosen. Errors: MK_ARCHIVE_DAMAGED.
 */
export async function withOwnPart(
  store: ObjectStore,
  survey: ArchiveSurvey,
  part: KnownPart,
  isInDoubt: boolean,
): Promise<ArchiveSurvey> {
  const lines = await linesToCompare(store, survey, part.name);
  if (!isInDoubt && namesakeWarning(lines) === undefined) return survey;
  const named = survey.lines.filter(({ node }) => node === part.name);
  const line = lastLineOf(part, await withOwners(store, named));
  if (line !== undefined) return withIncarnation(survey, lines, part.name, line.incarnation)!;
  throw new MaceKenError("MK_ARCHIVE_DAMAGED", `no folder of ${part.name} is known to belong to the restored node`, {
    remedy: "Move the folders of all other nodes with this name out of the archive, and restore without --data-id.",
  });
}

function formatLines(lines: readonly TimedLine[]): string {
  const timeOf = (ms: number): string => new Date(ms).toISOString();
  const format = ({ incarnation, key = "unknown", fromMs, toMs }: TimedLine): string =>
    `\n  data id ${incarnation}: turns from ${timeOf(fromMs)} to ${timeOf(toMs)}, TLS key ${key}`;
  return lines.map(format).join("");
}
