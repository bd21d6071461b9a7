/** `maceken status`: prints a node's state in figures. Changes nothing. */
import { visibleLine } from "../../base/visible-text.ts";
import { formatName } from "../../base/service-key.ts";
import { formatNames } from "../../observe/format/format-names.ts";
import { formatListState } from "../../observe/format/list-state.ts";
import { resumeCommand } from "../../observe/format/pauses.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import type { SpareFigures } from "../../observe/state/metrics.ts";
import type { KeyFigures } from "../../observe/state/key-figures.ts";
import { showHostPort } from "../../transport/addresses.ts";
import type { HostPort } from "../../transport/transport.ts";
import { nameOfOwner } from "../../log/disk/directory-lock-node.ts";
import { causeTexts, type MissingPart } from "../../observe/state/missing-parts.ts";
import type { NodeStatus } from "../../node/operators/node-status.ts";
import { type AskedNode, onNode, type PartResult } from "./asked-node.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { print, printReport } from "../command/output.ts";
import { sleepLines } from "../../observe/format/sleep-lines.ts";
import { mismatchNotice } from "../../node/operators/mismatch-reports.ts";
import {
  retryUntilReported,
  describeParts,
  type PartsStatus,
  troublesOfParts,
  runningText,
  partsText,
} from "./parts-report.ts";

export const command: CommandSpec = {
  name: "status",
  summary: "show a node's turns, keys, lists, peers, queues and counters",
  description: [
    "Asks the node if it is running; otherwise reads the directory from disk.",
    "The data id (`incarnation` in JSON) is new whenever the node starts with an empty or a restored directory.",
    "`awaited replies` (`waitingCalls` in JSON) counts the messages and effects whose outcome the node waits for.",
    "`suspended handlers` (`suspendedCalls`) and `unawaited calls`, which were started with `void`, are in `maceken calls ls`.",
    "A large heap is searched for the latter in the background, so their count may lag, and is missing at first.",
    "A thread that could not start or has died gets a line with the cause (`missingThreads`), until another one works.",
    "A message that does not fit between this app and another gets a line with the reason and a count (`mismatches`).",
    "For a node with parts, it shows the totals, a line for each part and, with --log, a line for each machine.",
    "If parts hang, have no process, cannot reach each other or run different versions, the output ends with cause and remedy.",
  ].join("\n"),
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken status ./bank-data",
  run: onNode(run, { orStandby: true, skipsSorted: true }),
};

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const isJson = input.flags["json"] === true;
  const options = node.parts.length > 1 ? { send: retryUntilReported() } : {};
  const status = await node.read("status", { countsCalls: true }, options);
  if (node.whole === undefined) await printOnePiece(status.parts[0]!, isJson);
  else await printParts(await describeParts(node, node.whole, status), isJson);
}

function printParts(status: PartsStatus, isJson: boolean): Promise<void> {
  const { totals, ...rest } = status;
  if (isJson) return printReport({ running: status.parts.every(({ running }) => running), ...totals, ...rest });
  // The process ID and the uptime belong to single parts.
  const { pid: _, uptimeMs: __, ...figures } = totals;
  const isAnyRunning = status.parts.some(({ running }) => running);
  const troubles = troublesOfParts(status);
  const titles = troubles.map(({ what }) => what);
  const shown = titles.length === 0 ? figures : { needsAttention: titles.join("; "), ...figures };
  return print(figuresText(runningText(status), shown, isAnyRunning) + partsText(status, troubles));
}

function printOnePiece({ answer, running, holder }: PartResult<NodeStatus>, isJson: boolean): Promise<void> {
  if (isJson) return printReport({ running, ...(holder === undefined ? {} : { holder }), ...answer });
  const state = running
    ? "yes"
    : holder === undefined
      ? "no"
      : `${nameOfOwner(holder)} uses the directory but does not answer; these figures are from the disk`;
  return print(figuresText(state, answer, running));
}

type Line = readonly [label: string, value: unknown];

function figuresText(running: string, figures: object, withCounters: boolean): string {
  const {
    counters,
    kinds,
    lists,
    erasing,
    sleep,
    pausedEffects,
    throttledEffects = [],
    missingThreads = [],
    mismatches = [],
    spare,
    ...rest
  } = figures as NodeStatus & { readonly counters: object };
  const lines: Line[] = [["running", running]];
  for (const [name, value] of Object.entries(rest)) {
    lines.push([words(name), value]);
    if (name === "keyedServices") lines.push(...keyLines(figures));
  }
  if (spare !== undefined) lines.push(["spare", spareText(spare)]);
  const paused = pausedEffects?.includes("") ? "all" : pausedEffects?.join(", ");
  if (paused) lines.push(["paused effects", `${paused}, until \`${resumeCommand({ effect: null })}\``]);
  for (const { name, until } of throttledEffects)
    lines.push([`effect ${name}`, `throttled until ${until}, or until \`maceken effects retry\``]);
  for (const { name, part, why, consequence } of missingThreads)
    lines.push([`${name} thread`, `missing${part === undefined ? "" : ` in part ${part}`} (${why}): ${consequence}`]);
  for (const mismatch of mismatches) {
    const { what, why } = mismatchNotice(mismatch);
    lines.push(["mismatch", `${what}: ${why}, since ${mismatch.since}`]);
  }
  if (sleep !== undefined) lines.push(...sleepLines(sleep));
  if (withCounters)
    for (const [name, value] of Object.entries(counters)) lines.push([words(`${name} since start`), value]);
  const width = Math.max(...lines.map(([label]) => label.length));
  return lines.map(([label, value]) => `${label.padEnd(width)}  ${visibleLine(formatNames(show(value)))}\n`).join("");
}

function spareText(spare: SpareFigures | null): string {
  if (spare === null) return "none is ready";
  const state = spare.lagMs === undefined ? "has only the code" : `follows the log, ${spare.lagMs} ms behind`;
  return `pid ${spare.pid} ${state}, and uses ${readableBytes(spare.memoryBytes)}`;
}

function keyLines({ kinds = [], lists = [], erasing = [] }: KeyFigures): Line[] {
  const lines = kinds.map(
    ({ name, keys, asleep }): Line => [
      `kind ${name}`,
      `${keys} ${keys === 1 ? "key" : "keys"}${asleep === undefined ? "" : `, ${asleep} asleep`}`,
    ],
  );
  for (const list of lists) {
    const rows = `${list.rows} ${list.rows === 1 ? "row" : "rows"}`;
    lines.push([`list ${list.name}`, [rows, formatListState(list) ?? []].flat()]);
  }
  if (erasing.length > 0) lines.push(["being erased", erasing.map(formatName)]);
  return lines;
}

/** The fields of the JSON that have plainer names in the text. */
const labels: ReadonlyMap<string, string> = new Map([
  ["key", "TLS key"],
  ["incarnation", "data id"],
  ["waitingCalls", "awaited replies"],
  ["suspendedCalls", "suspended handlers"],
  ["records since start", "turns written since start"],
  ["parked since start", "dead letters since start"],
]);

/** Turns `deadLetters` into `dead letters`. */
function words(name: string): string {
  return labels.get(name) ?? name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}

function show(value: unknown): string {
  if (value === null) return "no";
  if (Array.isArray(value)) return value.map(show).join(", ") || "none";
  if (isMissingPart(value)) return `part ${value.part} ${causeTexts[value.cause]} (${value.why})`;
  if (isHostPort(value)) return showHostPort(value);
  if (typeof value !== "object") return String(value);
  if (!Object.values(value).every(isHostPort)) return JSON.stringify(value);
  return show(Object.entries(value).map(([name, at]) => `${name} ${showHostPort(at)}`));
}

function isMissingPart(value: unknown): value is MissingPart {
  return typeof value === "object" && value !== null && "cause" in value && "part" in value;
}

function isHostPort(value: unknown): value is HostPort {
  const { host, port } = (value ?? {}) as Partial<HostPort>;
  return typeof host === "string" && typeof port === "number";
}
