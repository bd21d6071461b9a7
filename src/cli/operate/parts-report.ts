/** What `maceken status` prints below the totals of a node in parts: a line for each part and, with --log, for each machine, and the troubles between the parts. */
import {
  causeTexts,
  type MissingPart,
  type MissedPart,
  missedParts,
  mixedVersions,
  formatPartIndexes,
} from "../../observe/state/missing-parts.ts";
import type { NodeStatus } from "../../node/operators/node-status.ts";
import type { AskedNode, AskedPart, MergedResult, ReadOptions } from "./asked-node.ts";
import { table } from "../command/output.ts";
import { hostname } from "node:os";
import { ignoring, MaceKenError } from "../../base/error.ts";
import { span } from "../../base/span.ts";
import { delay, wallMs } from "../../base/timers-node.ts";
import type { LogOwner } from "../../database/read-copy.ts";
import type { LockOwner } from "../../log/disk/data-directory.ts";
import type { ControlRequest } from "../../node/operators/command-table.ts";
import type { Attention } from "../../node/operators/dashboard-data.ts";
import type { Machine } from "../../node/discovery/machines-table.ts";
import type { NodeInParts } from "../command/each-part.ts";
import type { NodeAnswer } from "./ask.ts";
import { standbysOf } from "../../node/operators/merge-dashboards.ts";

interface PartStatus extends NodeStatus {
  readonly part: number;
  /** Whether the part has answered itself. Otherwise its figures are from its log. */
  readonly running: boolean;
  /** The process that has the part although it could not be asked. */
  readonly holder?: LockOwner | { readonly pid: number; readonly host: string };
  readonly host?: string;
  /** The hosts of its standbys; only with --log. */
  readonly standbys?: readonly string[];
  /** Why the part has no figures. */
  readonly problem?: string;
}

export interface PartsStatus {
  readonly totals: NodeStatus;
  readonly parts: readonly PartStatus[];
  readonly machines?: readonly Machine[];
  /** Whether the parts run, or have stored, different versions of the app. */
  readonly versionsMixed: boolean;
  /** What the running parts report about those that do not answer them. */
  readonly missingParts: readonly MissedPart[];
}

/** A part that does not answer is asked several times, so that the wait ends as soon as the others report it. */
const tryTimeoutMs = 2_000;
const maxTries = 5;

export async function describeParts(
  node: AskedNode,
  whole: NodeInParts,
  { answer: totals, parts: answered }: MergedResult<NodeStatus>,
): Promise<PartsStatus> {
  const { name, log } = whole;
  const machines =
    log === undefined
      ? undefined
      : await (await import("../../node/discovery/machines-table.ts")).machinesOf(log, name);
  const runningParts = answered.filter(({ running }) => running).map(({ index }) => node.parts[index!]!);
  const unasked = node.parts.filter((part) => !runningParts.includes(part)).map(({ index }) => index!);
  const owners = log === undefined ? undefined : await livingOwners(log, whole.places, unasked);
  const views = unasked.length === 0 ? [] : await laterViews(node, whole, runningParts);
  const parts = node.parts.map((_, part): PartStatus => {
    const { answer, running = false, holder } = answered.find(({ index }) => index === part) ?? {};
    const owner = owners?.[part];
    const other = running ? undefined : (holder ?? (owner && { pid: owner.pid, host: owner.host }));
    return {
      part,
      running,
      ...(other === undefined ? {} : { holder: other }),
      ...(running || other !== undefined ? { host: owner?.host ?? hostname() } : {}),
      ...(machines && { standbys: standbysOf(machines, part) }),
      ...(answer ?? { problem: node.failures.get(part)!.message }),
      ...(views[part] === undefined || (!running && other === undefined) ? {} : { missingParts: views[part] }),
    };
  });
  const versionsMixed = new Set(parts.flatMap(({ version }) => version ?? [])).size > 1;
  const missingParts = missedParts(parts.map((each) => each.missingParts));
  return { totals, parts, ...(machines === undefined ? {} : { machines }), versionsMixed, missingParts };
}

/** Asks a silent part again and again, until a part that has answered reports it as missing. */
export function retryUntilReported(): NonNullable<ReadOptions["send"]> {
  /** The first part that has answered itself. */
  let witness: AskedPart | undefined;
  return async (part: AskedPart, request: ControlRequest): Promise<NodeAnswer<unknown>> => {
    for (let tries = 1; ; tries++)
      try {
        const answer = await part.ask(request, undefined, tryTimeoutMs);
        if (answer.running) witness ??= part;
        return answer;
      } catch (error) {
        if (!(error instanceof MaceKenError) || error.code !== "MK_NODE_SILENT" || tries === maxTries) throw error;
        const missing = witness && (await missedBy(witness));
        if (missing?.some((each) => each.part === part.index)) throw error;
      }
  };
}

/**
 * The parts that do not answer this part, as it reports them; undefined if it cannot be asked or does not report that.
 */
async function missedBy(part: AskedPart): Promise<readonly MissingPart[] | undefined> {
  const status = await part.ask<NodeStatus>({ command: "status" }, undefined, tryTimeoutMs).catch(ignoring());
  return status?.answer.missingParts;
}

/**
 * Asks each part again which parts do not answer it, because the wait for a silent part may have taken seconds. A part
 * that cannot be asked from here has published its view in the database.
 */
async function laterViews(
  node: AskedNode,
  { log, places }: NodeInParts,
  running: readonly AskedPart[],
): Promise<(readonly MissingPart[] | undefined)[]> {
  const published =
    log === undefined ? undefined : await (await import("../../node/discovery/views-table.ts")).viewsOf(log, places);
  const views = places.map((name) => published?.get(name)?.missing);
  await node.each(async (part) => {
    views[part.index!] = await missedBy(part);
  }, running);
  return views;
}

/**
 * The owner of each part. A row in the database still names a process that was killed, so the owners of `unasked` parts
 * must renew their lease to count.
 */
async function livingOwners(
  log: string,
  names: readonly string[],
  unasked: readonly number[],
): Promise<(LogOwner | undefined)[]> {
  const { ownersOfLogs } = await import("../../database/read-copy.ts");
  const { leaseMs } = await import("../../database/claim.ts");
  const readOwners = async (): Promise<(LogOwner | undefined)[]> => {
    const owners = await ownersOfLogs(log, names);
    return names.map((name) => (owners.get(name)?.hasStopped === false ? owners.get(name) : undefined));
  };
  const first = await readOwners();
  if (unasked.every((part) => first[part] === undefined)) return first;
  await delay(leaseMs);
  // `sign` changes with each heartbeat of a live owner.
  return (await readOwners()).map((owner, i) =>
    unasked.includes(i) && owner?.sign === first[i]?.sign ? undefined : owner,
  );
}

/** For the line `running`. */
export function runningText({ parts }: PartsStatus): string {
  const count = parts.filter(({ running }) => running).length;
  const unasked = parts.filter(({ holder }) => holder !== undefined).length;
  if (count === parts.length) return `yes, all ${count} parts`;
  const unknown = parts.filter(({ problem }) => problem !== undefined).length;
  if (unknown > 0)
    return `${count + unasked} of ${parts.length} parts; nothing is known of ${unknown}, so the totals are incomplete`;
  if (count + unasked === 0) return `no, none of ${parts.length} parts`;
  const rest =
    unasked === 0 ? "" : `; ${unasked} of them cannot be asked from here, so their figures are from their logs`;
  return `${count + unasked} of ${parts.length} parts${rest}`;
}

export function partsText({ parts, machines = [], missingParts }: PartsStatus, troubles: readonly Notice[]): string {
  const hasStandbys = parts[0]!.standbys !== undefined;
  const partRows = parts.map((each) => [
    each.part,
    stateOf(each, missingParts),
    each.pid ?? each.holder?.pid ?? "-",
    each.host ?? "-",
    ...[each.version, each.keyedServices, each.durable, each.deadLetters].map((figure) => figure ?? "?"),
    ...(hasStandbys ? [each.standbys!.join(", ") || "none"] : []),
  ]);
  const head = ["PART", "STATE", "PROCESS", "MACHINE", "VERSION", "KEYS", "TURN", "DEAD LETTERS"];
  const list = (indexes: readonly number[]): string => indexes.join(", ") || "-";
  const machineRows = machines.map(({ host, pid, isLost, isLeaving, silentMs, version, owns, follows, starts }) => [
    host,
    pid,
    isLost ? `lost for ${Math.round(silentMs / 1000)} s` : isLeaving ? "leaves" : "runs",
    version,
    ...[owns, follows, starts].map(list),
  ]);
  const machineHead = ["MACHINE", "PROCESS", "STATE", "VERSION", "PARTS", "STANDBY OF", "STARTS"];
  const blocks = [
    table(hasStandbys ? [...head, "STANDBY"] : head, partRows),
    machines.length === 0 ? "" : table(machineHead, machineRows),
    troubles.map(({ what, why, remedy }) => `${what}: ${why}\n  remedy: ${remedy}\n`).join(""),
  ];
  return blocks.map((block) => block && `\n${block}`).join("");
}

export type Notice = Required<Pick<Attention, "what" | "why" | "remedy">>;

function stateOf(
  { part, running, holder, problem, heldBack = null }: PartStatus,
  missed: readonly MissedPart[],
): string {
  const isHung = missed.some((each) => each.part === part && each.cause === "hung");
  if (isHung && !running) return "hangs";
  if (problem !== undefined) return "unknown";
  if (running) return heldBack === null ? "runs" : "refuses requests";
  return holder === undefined ? "stopped" : "not asked";
}

export function troublesOfParts({ parts, totals, missingParts }: PartsStatus): Notice[] {
  const notices = missingParts.map(
    ({ part, cause, why, remedy, sinceMs, seenFrom }): Notice => ({
      what: `part ${part} ${causeTexts[cause]}`,
      why: `${why}; seen from ${formatPartIndexes(seenFrom)} for ${span(Math.max(0, wallMs() - sinceMs))}`,
      remedy,
    }),
  );
  const versions = parts.map(({ version }) => version);
  const mixed = mixedVersions(versions, totals.heldMessages ?? 0);
  return mixed === undefined ? notices : [...notices, { what: "versions are mixed", ...mixed }];
}
