/**
 * The metrics and the dashboard of a node in parts, as any of its parts serves them: asks the parts for their shares
 * (part-commands.ts) and joins these. A part that is away or late is shown as such, and delays nothing for long.
 */
import { MaceKenError } from "../../base/error.ts";
import { indexOfPart, nameOfPart, type NodePart } from "../../base/part.ts";
import { delay, wallMs } from "../../base/timers-node.ts";
import { Hits } from "../../observe/state/hits.ts";
import { firstValue, leastValue, merged } from "../../observe/state/merged.ts";
import { causeWords, missedParts, mixedVersions, partsInWords } from "../../observe/state/missing-parts.ts";
import { partsMetricsText } from "../../observe/state/part-metrics.ts";
import { demandWord } from "../../observe/words/word-match.ts";
import type { Machine } from "../places/machines-table.ts";
import type { Attention, Overview, PartSummary, TimesOf } from "./dashboard-data.ts";
import type { PauseAnswer } from "./effect-commands.ts";
import type { NodeFindings } from "./find-client.ts";
import { type PartRequest, type PartShare, thisMachine } from "./part-commands.ts";

export interface WholeNodeOptions {
  readonly part: NodePart;
  /** Answers an operator's commands in this part. Errors: MK_HELD_BACK while it starts, or is a standby. */
  control(request: PartRequest): Promise<unknown>;
  ownMetrics(): string;
  /** The URL of the database with the logs, if there is one. */
  readonly log: string | undefined;
}

/** For figures, which are asked for again soon. */
const figuresMs = 3_000;
/** Between the time that a part takes at most, and the time for which clients wait. */
const findMs = 13_500;
const orderMs = 10_000;
/** A question about the past reads a whole log. */
const questionMs = 60_000;
const machinesEveryMs = 5_000;
const mostNotices = 12;

type Share = PartShare | MaceKenError;

export class WholeNode {
  readonly #options: WholeNodeOptions;
  #metrics: Promise<string> | undefined;
  #machines: Promise<readonly Machine[] | undefined> | undefined;
  #machinesAgainMs = 0;

  constructor(options: WholeNodeOptions) {
    this.#options = options;
  }

  /** Anybody may ask, so those who ask at the same time share one answer. */
  metrics(): Promise<string> {
    return (this.#metrics ??= this.#gatherMetrics().finally(() => (this.#metrics = undefined)));
  }

  async #gatherMetrics(): Promise<string> {
    const { part: own, log, ownMetrics } = this.#options;
    const request = { command: "own metrics", ...(log === undefined ? {} : { machine: thisMachine }) } as const;
    const [shares, machines] = await Promise.all([this.#askAll(request, figuresMs), this.#lastMachines()]);
    // A part that starts, or a standby, cannot ask the others.
    if (shares[own.index] instanceof MaceKenError)
      return partsMetricsText(own.node, [{ part: own.index, isUp: false, text: ownMetrics() }]);
    const pages = shares.map((share, part) =>
      share instanceof MaceKenError
        ? { part, isUp: false }
        : { ...share, part, isUp: true, standbys: machines && standbysOf(machines, part).length },
    );
    return partsMetricsText(own.node, pages);
  }

  /** Answers the dashboard's page with JSON. Errors: MK_USAGE, and those of the parts. */
  async answer(asked: unknown): Promise<string> {
    const { part, ...question } = (asked ?? {}) as { part?: number; command?: unknown; word?: unknown };
    switch (question.command) {
      case "overview":
        return JSON.stringify(await this.#overview());
      case "find":
        return JSON.stringify(await this.#find(demandWord(question.word, "MK_HTTP_BAD_REQUEST")));
      case "effects pause":
      case "effects resume":
        return JSON.stringify(await this.#pause(question));
    }
    // Only part 0 has other nodes as peers. An ID without its part is refused.
    const index = part ?? (question.command === "peers find" ? 0 : -1);
    return (await this.#ask(index, { command: "own dashboard", question }, questionMs)).text!;
  }

  async #ask(part: number, request: PartRequest, waitMs: number): Promise<PartShare> {
    const isUrgent = waitMs === figuresMs;
    return (await this.#options.control({ command: "of part", part, request, waitMs, isUrgent })) as PartShare;
  }

  #askAll(request: PartRequest, waitMs: number): Promise<Share[]> {
    const asked = Array.from({ length: this.#options.part.count }, (_, part) =>
      this.#ask(part, request, waitMs).catch((error: unknown) => {
        if (error instanceof MaceKenError) return error;
        throw error;
      }),
    );
    return Promise.all(asked);
  }

  /** Throws if no part answers. */
  async #askDashboards(question: object, waitMs: number): Promise<Share[]> {
    const shares = await this.#askAll({ command: "own dashboard", question }, waitMs);
    if (shares.every((share) => share instanceof MaceKenError)) throw shares[this.#options.part.index];
    return shares;
  }

  async #pause(question: object): Promise<PauseAnswer> {
    const shares = await this.#askDashboards(question, orderMs);
    const failed = shares.filter((share) => share instanceof MaceKenError);
    if (failed.length === 0)
      return merged(shares.map((share) => JSON.parse((share as PartShare).text!) as PauseAnswer));
    throw new MaceKenError("MK_NODE_SILENT", `done in all parts but ${failed.length}: ${failed[0]!.message}`, {
      remedy: "Repeat it when all parts answer.",
    });
  }

  async #find(word: string): Promise<NodeFindings> {
    const own = this.#options.part;
    const all = new Hits();
    const peers = new Set<string>();
    const gaps = new Map<string, number[]>();
    for (const [part, share] of (await this.#askDashboards({ command: "find", word }, findMs)).entries()) {
      if (share instanceof MaceKenError) {
        all.gaps.push(`Part ${part} was not searched: ${share.message}.`);
        continue;
      }
      const found = JSON.parse(share.text!) as NodeFindings;
      all.addAll({ hits: found.hits.map((hit) => ({ ...hit, part })), more: found.more, gaps: [] });
      for (const gap of found.gaps) gaps.set(gap, [...(gaps.get(gap) ?? []), part]);
      for (const peer of found.peers) if (indexOfPart(own, peer) === undefined) peers.add(peer);
    }
    for (const [gap, parts] of gaps)
      all.gaps.push(`${parts.length === 1 ? "Part" : "Parts"} ${parts.join(", ")}: ${gap}`);
    return { node: own.node, peers: [...peers], ...all };
  }

  async #overview(): Promise<Overview> {
    const own = this.#options.part;
    const [shares, machines] = await Promise.all([
      this.#askDashboards({ command: "overview" }, figuresMs),
      this.#lastMachines(),
    ]);
    const answers = shares.map((share) =>
      share instanceof MaceKenError ? undefined : (JSON.parse(share.text!) as Overview),
    );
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
        version: leastValue,
        uptimeMs: leastValue,
        turnTimes: timesByName,
        syncTimes: addedTimes,
        dashboards: firstValue,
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

  /** Undefined without a database, and while that does not answer. */
  #lastMachines(): Promise<readonly Machine[] | undefined> | undefined {
    const { log, part } = this.#options;
    if (log === undefined || wallMs() < this.#machinesAgainMs) return this.#machines;
    // No second connection while the first waits.
    this.#machinesAgainMs = Infinity;
    const read = import("../places/machines-table.ts")
      .then(({ machinesOf }) => machinesOf(log, part.node))
      .then((all) => (all.length === 0 ? undefined : all))
      .catch(() => undefined)
      .finally(() => (this.#machinesAgainMs = wallMs() + machinesEveryMs));
    return (this.#machines = Promise.race([read, delay(figuresMs, undefined, { ref: false })]));
  }
}

function standbysOf(machines: readonly Machine[], part: number): string[] {
  return machines.filter(({ follows, isLost }) => !isLost && follows.includes(part)).map(({ host }) => host);
}

function addedTimes(all: TimesOf[]): TimesOf {
  const added = (lists: (readonly number[])[]): number[] =>
    lists.reduce<number[]>((sums, list) => (list.length === 0 ? sums : list.map((n, i) => n + (sums[i] ?? 0))), []);
  return merged(all, { counts: added });
}

function timesByName(lists: (readonly TimesOf[])[]): TimesOf[] {
  const byName = new Map<string, TimesOf[]>();
  for (const times of lists.flat()) byName.set(times.name, [...(byName.get(times.name) ?? []), times]);
  return Array.from(byName.values(), addedTimes);
}

/** Parts often have the same trouble, which is then shown once. */
function attentionOfParts(
  own: NodePart,
  shares: readonly Share[],
  answers: readonly (Overview | undefined)[],
  machines: readonly Machine[],
): Attention[] {
  const all = new Map<string, Attention>();
  const add = (notice: Attention): void => void all.set(notice.what, notice);
  for (const notice of troublesBetweenParts(own, shares, answers)) add(notice);
  for (const { pid, host, isLost } of machines)
    if (isLost)
      add({
        level: "warn",
        what: `The machine ${host} (process ${pid}) is lost`,
        why: "it has stopped writing to the database, so other machines take its parts",
        remedy: "Start `maceken run` there again, or on another machine.",
      });
  // Parts of version 0.3.0 list a part that is away among their peers.
  const silent = [...shares.keys()].filter((part) => shares[part] instanceof MaceKenError);
  const known = new Set(silent.map((part) => `${nameOfPart(own.node, part)} is away`));
  for (const [part, answer] of answers.entries())
    for (const { next, ...notice } of answer?.attention ?? []) {
      if (known.has(notice.what)) continue;
      const first = all.get(notice.what) ?? {
        ...notice,
        ...(next === undefined || indexOfPart(own, next) !== undefined ? {} : { next }),
      };
      add({ ...first, parts: [...(first.parts ?? []), part] });
    }
  const sorted = [...all.values()].sort((a, b) => Number(b.level === "bad") - Number(a.level === "bad"));
  return sorted.length <= mostNotices ? sorted : shortened(sorted);
}

/** The parts that this one cannot ask, those that only other parts miss, and mixed versions. */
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
    const what = `Part ${part} ${causeWords[cause]}, as seen from ${partsInWords(seenFrom)}`;
    found.push({ level: "bad", what, why, remedy, sinceMs });
  }
  const heldMessages = views.reduce((sum, view) => sum + (view?.heldMessages ?? 0), 0);
  const versions = answers.map((answer) => answer?.version);
  const mixed = mixedVersions(versions, heldMessages);
  if (mixed !== undefined && views.some((view) => view?.seesOtherVersion))
    found.push({ level: "bad", what: "Versions are mixed", ...mixed });
  return found;
}

/** Notices name keys, so one cause may give hundreds. Those that differ in their remedy have other causes, and come first. */
function shortened(all: readonly Attention[]): Attention[] {
  const firsts = all.filter((notice) => notice === all.find(({ remedy }) => remedy === notice.remedy));
  const kept = new Set([...new Set([...firsts, ...all])].slice(0, mostNotices));
  const rest = all.filter((notice) => !kept.has(notice));
  const some = rest.slice(0, 5).map(({ what }) => what);
  const why = `${some.join("; ")}${rest.length > some.length ? "; …" : ""}`;
  return [...all.filter((notice) => kept.has(notice)), { level: rest[0]!.level, what: `${rest.length} more`, why }];
}
