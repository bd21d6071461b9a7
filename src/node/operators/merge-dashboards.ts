/** How the dashboard's overview and its search results are put together from the answers of a node's parts. */
import { MaceKenError } from "../../base/error.ts";
import { indexOfPart, type NodePart } from "../../base/part.ts";
import { wallMs } from "../../base/timers-node.ts";
import { Hits } from "../../observe/state/hits.ts";
import { keyFigureRules } from "../../observe/state/key-figures.ts";
import { firstValue, joinedBy, minOf, merged } from "../../observe/state/merged.ts";
import { causeTexts, missedParts, mixedVersions, formatPartIndexes } from "../../observe/state/missing-parts.ts";
import type { Machine } from "../discovery/machines-table.ts";
import type { MergedNode, PartAnswer } from "./command-row.ts";
import type { Attention, LoadPoint, Overview, PartSummary, TimesOf } from "./dashboard-data.ts";
import type { NodeFindings } from "./find-client.ts";
import type { PartShare } from "../parts/part-commands.ts";

/** A part's reply, or the reason why there is none. */
export type Share = PartShare | MaceKenError;

/** What the part that has asked the others knows besides their answers. */
export interface AskedParts extends MergedNode {
  readonly own: NodePart;
  /** By the index of the part. */
  readonly shares: readonly Share[];
  /** Undefined without a database, and while the database does not answer. */
  readonly machines: Promise<readonly Machine[] | undefined> | undefined;
}

const maxNotices = 12;

export function mergeFindings(answers: readonly PartAnswer<NodeFindings>[], { own, shares }: AskedParts): NodeFindings {
  const all = new Hits();
  for (const [part, share] of shares.entries())
    if (share instanceof MaceKenError) all.gaps.push(`Part ${part} was not searched: ${share.message}.`);
  const peers = new Set<string>();
  const gaps = new Map<string, number[]>();
  for (const { part, answer: found } of answers) {
    all.addAll({ ...found, hits: found.hits.map((hit) => ({ ...hit, part })), gaps: [] });
    for (const gap of found.gaps) gaps.set(gap, [...(gaps.get(gap) ?? []), part]);
    for (const peer of found.peers) if (indexOfPart(own, peer) === undefined) peers.add(peer);
  }
  for (const [gap, parts] of gaps)
    all.gaps.push(`${parts.length === 1 ? "Part" : "Parts"} ${parts.join(", ")}: ${gap}`);
  return { node: own.node, peers: [...peers], ...all };
}

export async function mergeOverviews(answered: readonly PartAnswer<Overview>[], asked: AskedParts): Promise<Overview> {
  const { own, shares } = asked;
  const machines = await asked.machines;
  const answers = shares.map((_, index) => answered.find(({ part }) => part === index)?.answer);
  const parts = shares.map((share, part): PartSummary => {
    const standbys = machines && standbysOf(machines, part);
    if (share instanceof MaceKenError) return { part, standbys, problem: share.message };
    const { version, keys = 0, executed, refuses, waiting, heapBytes } = answers[part]!;
    return {
      part,
      standbys,
      runs: { pid: share.pid, host: share.host, version, keys, executed, refuses, waiting, heapBytes },
    };
  });
  const heaps = new Map(parts.map(({ runs }) => [`${runs?.pid}@${runs?.host}`, runs?.heapBytes ?? 0]));
  const { partView: _, ...whole } = merged(
    answers.filter((answer) => answer !== undefined),
    {
      version: minOf,
      uptimeMs: minOf,
      turnTimes: joinedBy<TimesOf>(({ name }) => name, { counts: addedCounts }),
      history: addedHistories,
      dashboards: firstValue,
      ...keyFigureRules,
    },
  );
  return {
    ...whole,
    name: own.node,
    atMs: wallMs(),
    attention: attentionOfParts(own, shares, answers, machines ?? []),
    heapBytes: [...heaps.values()].reduce((sum, bytes) => sum + bytes),
    parts,
    machines: machines?.map(({ pid, host, version, owns, follows, isLeaving, isLost }) => ({
      pid,
      host,
      version,
      owns,
      follows,
      state: isLost ? "lost" : isLeaving ? "leaves" : "runs",
    })),
  };
}

export function standbysOf(machines: readonly Machine[], part: number): string[] {
  return machines.filter(({ follows, isLost }) => !isLost && follows.includes(part)).map(({ host }) => host);
}

function addedHistories(histories: (readonly LoadPoint[])[]): LoadPoint[] {
  const points = joinedBy<LoadPoint>(({ atMs }) => String(atMs), { atMs: firstValue })(histories);
  // The newest point is left out while only some parts have it, because it would look like a drop.
  const ends = histories.map((history) => history.at(-1)?.atMs ?? 0);
  points.sort((a, b) => a.atMs - b.atMs);
  return new Set(ends).size > 1 ? points.slice(0, -1) : points;
}

/** A sentence for each part that has not answered. */
export function tableGaps({ shares }: AskedParts): string[] {
  return shares.flatMap((share, part) =>
    share instanceof MaceKenError ? [`The rows of part ${part} are missing: ${share.message}.`] : [],
  );
}

function addedCounts(lists: (readonly number[])[]): number[] {
  return lists.reduce<number[]>(
    (sums, list) => (list.length === 0 ? sums : list.map((n, i) => n + (sums[i] ?? 0))),
    [],
  );
}

/** A notice that several parts have is shown once, with the list of those parts. */
function attentionOfParts(
  own: NodePart,
  shares: readonly Share[],
  answers: readonly (Overview | undefined)[],
  machines: readonly Machine[],
): Attention[] {
  const all = new Map<string, Attention>();
  const add = (notice: Attention): unknown => all.set(notice.what, notice);
  for (const notice of troublesBetweenParts(own, shares, answers)) add(notice);
  for (const { pid, host, isLost } of machines)
    if (isLost)
      add({
        level: "warn",
        what: `The machine ${host} (process ${pid}) is lost`,
        why: "it has stopped writing to the database, so other machines take its parts",
        remedy: "Start `maceken run` there again, or on another machine.",
      });
  for (const [part, answer] of answers.entries())
    for (const { next, ...notice } of answer?.attention ?? []) {
      const first = all.get(notice.what) ?? {
        ...notice,
        ...(next === undefined || indexOfPart(own, next) !== undefined ? {} : { next }),
      };
      add({ ...first, parts: [...(first.parts ?? []), part] });
    }
  const sorted = [...all.values()].sort((a, b) => Number(b.level === "bad") - Number(a.level === "bad"));
  return sorted.length <= maxNotices ? sorted : shortened(sorted);
}

/** Notices for parts that this part cannot ask, for parts that only other parts miss, and for mixed versions. */
function troublesBetweenParts(
  own: NodePart,
  shares: readonly Share[],
  answers: readonly (Overview | undefined)[],
): Attention[] {
  const views = answers.map((answer) => answer?.partView);
  const found: Attention[] = [];
  for (const [part, share] of shares.entries()) {
    if (!(share instanceof MaceKenError)) continue;
    const missing = views[own.index]?.missingParts.find((each) => each.part === part);
    found.push({
      level: "bad",
      what: `Part ${part} does not answer`,
      why: `${share.message}; its keys are missing in all figures here, and messages for them wait`,
      remedy: share.remedy,
      ...(missing === undefined ? {} : { sinceMs: missing.sinceMs }),
    });
  }
  for (const { part, cause, why, remedy, sinceMs, seenFrom } of missedParts(views.map((view) => view?.missingParts))) {
    if (shares[part] instanceof MaceKenError) continue;
    const what = `Part ${part} ${causeTexts[cause]}, as seen from ${formatPartIndexes(seenFrom)}`;
    found.push({ level: "bad", what, why, remedy, sinceMs });
  }
  const heldMessages = views.reduce((sum, view) => sum + (view?.heldMessages ?? 0), 0);
  const versions = answers.map((answer) => answer?.version);
  const mixed = mixedVersions(versions, heldMessages);
  if (mixed !== undefined && views.some((view) => view?.seesOtherVersion))
    found.push({ level: "bad", what: "Versions are mixed", ...mixed });
  return found;
}

/** Notices name keys, so one cause may give hundreds. The first notice with each remedy is kept, so that every cause is shown. */
function shortened(all: readonly Attention[]): Attention[] {
  const firsts = all.filter((notice) => notice === all.find(({ remedy }) => remedy === notice.remedy));
  const kept = new Set([...new Set([...firsts, ...all])].slice(0, maxNotices));
  const rest = all.filter((notice) => !kept.has(notice));
  const some = rest.slice(0, 5).map(({ what }) => what);
  const why = `${some.join("; ")}${rest.length > some.length ? "; …" : ""}`;
  return [...all.filter((notice) => kept.has(notice)), { level: rest[0]!.level, what: `${rest.length} more`, why }];
}
