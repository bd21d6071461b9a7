/** `maceken history`: shows what has happened to one key, and what other keys and nodes did for it. Changes nothing. */
import { existsSync } from "node:fs";
import { MaceKenError } from "../../base/error.ts";
import { wallMs } from "../../base/timers-node.ts";
import { shellWord, visibleLine } from "../../base/visible-text.ts";
import type { ControlRequest } from "../../node/operators/command-table.ts";
import { type NodeDashboard, NotSearched } from "../../node/operators/find-client.ts";
import {
  CallFollower,
  type CallReader,
  causeOfWait,
  type FollowedWait,
  lacksSteps,
  readCallAt,
  type JoinedHistory,
  whyNotFound,
  withoutLaterEntries,
} from "../../node/operators/history-client.ts";
import { formatAwaited, formatElapsed, formatEntry, formatRecorded } from "../../observe/state/history-text.ts";
import { partOfTypedKey } from "../../observe/format/typed-keys.ts";
import type { CalleeHistory } from "../../observe/state/history-of-call.ts";
import type { HistoryEntry, KeyHistory } from "../../observe/state/history.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { dashboardsFileOf, missingAddress, nodesOption, readDashboards } from "../command/dashboards-file.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printJson } from "../command/output.ts";
import type { LoadedState } from "./ask.ts";
import { type AskedNode, type AskedPart, onNode } from "./asked-node.ts";

const defaultLimit = 100;

export const command: CommandSpec = {
  name: "history",
  summary: "show what has happened to a key, also across nodes",
  description: [
    "Shows the key's messages, steps, failed tries and changes, and what it waits for. Times are in UTC.",
    "The key's kind needs the option `history`. The command wakes no key, and also works on a stopped node.",
    "--calls asks other nodes at their dashboards. FILE is that of `maceken find`, and may have support tokens.",
    `If a node is absent or refuses, the rest is shown, and the exit code is ${exitCode.incomplete}.`,
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory" },
    { name: "KEY", help: "such as orders/1234" },
  ],
  options: {
    calls: { type: "boolean", help: "show behind each call what the callee did for it, three levels deep" },
    nodes: nodesOption,
    limit: { type: "number", value: "N", help: `show the last N turns; default ${defaultLimit}` },
    before: { type: "string", value: "CURSOR", help: "show the turns before an earlier page" },
    json: { type: "boolean", help: "print JSON: `entries`, `waiting`, `isWhole`, `unread`, and the cursor in `next`" },
  },
  example: "maceken history ./shop-data orders/1234 --calls",
  run: onNode(run),
};

/** Asks the part that has a key. The log of a stopped part is read once for all calls. */
class KeyAsker {
  readonly #parts: readonly AskedPart[];
  readonly #loaded = new Map<AskedPart, LoadedState>();

  constructor({ parts }: AskedNode) {
    this.#parts = parts;
  }

  async ask<T extends object>(request: ControlRequest<"history" | "history of call">): Promise<T> {
    const part = this.#parts[partOfTypedKey(request.key, this.#parts.length)]!;
    const kept = this.#loaded.get(part);
    if (kept !== undefined) return (await kept.answer(request)) as T;
    const { answer, loaded } = await part.ask<T>(request);
    if (loaded !== undefined) this.#loaded.set(part, loaded);
    return withoutLaterEntries(answer);
  }

  [Symbol.dispose](): void {
    for (const loaded of this.#loaded.values()) loaded.close();
  }
}

async function run(input: CommandInput, node: AskedNode): Promise<number> {
  using asker = new KeyAsker(node);
  const own = await readTurns(input, asker);
  const follower = input.flags["calls"] ? new CallFollower(await callReader(input, asker, own)) : undefined;
  const joined: JoinedHistory = (await follower?.follow(own)) ?? own;
  const entries = flatten(joined);
  if (entries.length === 0) await node.warnOfPath(input.arguments["KEY"]);
  const unread = [...(follower?.unread ?? [])];
  if (input.flags["json"] === true)
    await printJson({
      entries: entries.map(entryAsJson),
      waiting: joined.waiting.map((wait) => ({
        name: wait.name,
        since: wait.since,
        to: wait.to,
        error: causeOfWait(wait).error,
      })),
      isWhole: own.isWhole,
      next: own.next,
      unread: unread.map(([node, { message }]) => ({ node, problem: message })),
    });
  else {
    const problems = unread.flatMap(([node, why]) => [`${node}: not read: ${why.message}`, `  remedy: ${why.remedy}`]);
    const lines = [...entryLines(entries), ...closingLines({ ...own, ...joined }), ...problems];
    if (entries.some((entry) => entry.isNotFound)) lines.push(whyNotFound);
    await print(`${lines.map(visibleLine).join("\n")}\n`);
  }
  return follower?.lacksEntries === true ? exitCode.incomplete : exitCode.ok;
}

/** A running node may give fewer turns than were asked for. */
async function readTurns(input: CommandInput, asker: KeyAsker): Promise<KeyHistory> {
  const key = input.arguments["KEY"]!;
  let limit = input.numbers["limit"] ?? defaultLimit;
  let before = input.values["before"];
  const pages: KeyHistory[] = [];
  do {
    const page = await asker.ask<KeyHistory>({ command: "history", key, limit, before });
    pages.unshift(page);
    limit -= new Set(page.entries.map(({ at, turn }) => `${at} ${turn}`)).size;
    before = page.next ?? undefined;
  } while (before !== undefined && limit > 0);
  return { ...pages[0]!, entries: pages.flatMap(({ entries }) => entries) };
}

async function callReader(input: CommandInput, asker: KeyAsker, own: KeyHistory): Promise<CallReader> {
  const file = dashboardsFileOf(input);
  // Calls within the node need no file.
  const hasFile = input.values["nodes"] !== undefined || existsSync(file);
  const dashboards: readonly NodeDashboard[] = hasFile ? await readDashboards(file) : [];
  return async (node, query) => {
    if (node === own.entries[0]!.node)
      return asker.ask<CalleeHistory>({ command: "history of call", ...query }).catch((error: unknown) => {
        throw error instanceof MaceKenError ? new NotSearched("failed", error.message, error.remedy) : error;
      });
    const dashboard = dashboards.find((each) => each.node === node);
    if (dashboard === undefined) throw missingAddress(hasFile ? file : "a file that you name with --nodes");
    return readCallAt(dashboard, query);
  };
}

interface FlatEntry extends HistoryEntry {
  /** The number of calls that lead to this entry. */
  readonly depth: number;
  readonly isGuessed?: true;
  readonly isNotFound?: true;
}

function flatten({ entries, isGuessed }: JoinedHistory, depth = 0): FlatEntry[] {
  const guessed = isGuessed === true ? entries.findIndex(({ type }) => type === "message") : -1;
  return entries.flatMap(({ callee, ...entry }, i) => [
    {
      ...entry,
      depth,
      ...(i === guessed && { isGuessed: true as const }),
      ...(lacksSteps(callee) && { isNotFound: true as const }),
    },
    ...(callee === undefined ? [] : flatten(callee, depth + 1)),
  ]);
}

/** Leaves out the fields that only serve to link entries, and shows refs by the paths of their keys. */
function entryAsJson({ depth, call, isDirect, ...entry }: FlatEntry): unknown {
  return JSON.parse(formatRecorded(entry)!);
}

/** The time is printed once for each turn, with its date and zone, so that --at takes it. */
function entryLines(entries: readonly FlatEntry[]): string[] {
  return entries.map((entry, i) => {
    const { at, depth, turn, type } = entry;
    const previous = entries[i - 1];
    const isSameTurn = previous?.at === at && previous.turn === turn && previous.depth === depth;
    const time = isSameTurn ? "" : at;
    const callee = depth === 0 ? "" : `${"  ".repeat(depth)}${entry.node}/${entry.key}  `;
    const marks = [
      entry.isCut && "shortened",
      entry.isGuessed && "guessed",
      entry.isNotFound && "its steps were not found",
    ];
    const notes = marks.flatMap((mark) => (mark ? [` (${mark})`] : [])).join("");
    return `${time.padEnd(at.length)}  ${callee}${type.padEnd(8)} ${formatEntry(entry)}${notes}`;
  });
}

function waitLine({ name, since }: FollowedWait): string {
  if (since === null) return `waits for ${formatAwaited(name)}`;
  return `waits for ${formatAwaited(name)} since ${since} (${formatElapsed(wallMs() - Date.parse(since))})`;
}

function causeLines(wait: FollowedWait): string[] {
  const { chain, error } = causeOfWait(wait);
  const where = chain.length === 0 && wait.to !== undefined ? [`at ${wait.to}`] : chain;
  return [...where, ...(error === undefined ? [] : [`last error: ${error}`])].map((line) => `  ${line}`);
}

function closingLines({ entries, waiting, isWhole, next }: KeyHistory): string[] {
  const lines = waiting.flatMap((wait) => [waitLine(wait), ...causeLines(wait)]);
  if (entries.length === 0) lines.unshift("no entries");
  if (next !== null) lines.push(`--before ${shellWord(next)} shows earlier turns`);
  if (!isWhole) lines.push("some turns are missing: they were not recorded, or have been deleted");
  return lines;
}
