/**
 * The rows that the dashboard adds to the table of operators' commands (command-table.ts). Only its page sends these
 * commands, so they are loaded with the dashboard and not at a node's start.
 */
import { performance } from "node:perf_hooks";
import { compareTexts } from "../../base/first-items.ts";
import { keySummary, type KeyTable, keyTable, namedKey, tablePageRows } from "../../observe/key-table.ts";
import { inSlices } from "../process/slices.ts";
import { keyCommands, mergePages } from "./key-commands.ts";
import { validateWord } from "../../observe/format/word-match.ts";
import {
  type AnyRow,
  type Check,
  type Checks,
  exactly,
  findRow,
  invalidRequest,
  optional,
  type NodeReader,
  type RowSpec,
  text,
  unknownCommand,
  validate,
  naturalNumber,
  type NodeWriter,
} from "./command-row.ts";
import { commandTable, inspectArguments } from "./command-table.ts";
import type { ListTable, ListTableQuery, OfParts, Overview, PeersFound } from "./dashboard-data.ts";
import type { NodeFindings } from "./find-client.ts";
import { type AskedParts, mergeFindings, mergeOverviews, tableGaps } from "./merge-dashboards.ts";
import type { PastQuestion } from "./past.ts";

/**
 * An answer that is JSON already. The thread that reads earlier states from the log (past-thread.ts) serializes its
 * answers, because they may be large.
 */
export class JsonText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** What the dashboard of one process offers to its commands (dashboard.ts). */
export interface DashboardNode {
  /** The listings of this reader have short pages, and let turns run during a scan. */
  readonly reader: NodeReader;
  /** Answers as the control socket does. */
  control(request: unknown): Promise<unknown>;
  overview(): Promise<Overview>;
  findPeers(text: string, skip: number): Promise<PeersFound>;
  find(word: string): Promise<NodeFindings>;
  askPast(question: PastQuestion): Promise<JsonText>;
}

/** How a node with parts routes a command. */
interface Routing {
  /** How long a broadcast waits for each part. */
  readonly timeoutMs?: number;
  /** The part that answers if the request names none. Without this, such a request is refused. */
  readonly defaultPart?: number;
  /** The command goes to the part that has the key in its argument `service` (stored) or `key` (typed). */
  readonly isAboutKey?: true;
}

export type DashboardRow = AnyRow<DashboardNode, AskedParts> & Routing;

/** Figures are polled, so a late answer is not worth waiting for. */
export const figuresTimeoutMs = 3_000;

/** Throws MK_HTTP_BAD_REQUEST with its own advice for a bad word, because a person has typed it. */
const searchWord: Check<string> = {
  accepts(value): value is string {
    validateWord(value, "MK_HTTP_BAD_REQUEST");
    return true;
  },
};

/** A page of large sleeping keys ends after this time. */
const tablePageMs = 1_000;

function readKeys<T>(names: Iterable<T>, visit: (name: T) => void): Promise<void> {
  const endMs = performance.now() + tablePageMs;
  const visitInTime = (name: T): boolean => {
    visit(name);
    return performance.now() < endMs;
  };
  return inSlices(names, visitInTime, 1);
}

const listRows = keyCommands["list rows"];
type ListRowsQuery = Parameters<typeof listRows.answer>[1];

/** The group comes from the page's address, so it may be any text. Errors: MK_USAGE. */
function rowQueryOf({ group = "[]", ...query }: ListTableQuery): ListRowsQuery {
  let values: ListRowsQuery["group"];
  try {
    values = JSON.parse(group) as ListRowsQuery["group"];
  } catch {
    throw invalidRequest(reloadPage);
  }
  const request = { ...query, group: values, limit: tablePageRows };
  validate(listRows, request, reloadPage);
  return request;
}

const dashboardTable: Readonly<Record<string, DashboardRow>> = {
  overview: reads({
    arguments: {},
    answer: (node) => node.overview(),
    merge: (answers, _, asked) => mergeOverviews(answers, asked),
    isBroadcast: true,
    timeoutMs: figuresTimeoutMs,
  }),

  find: reads({
    arguments: { word: searchWord },
    answer: (node, { word }) => node.find(word),
    merge: (answers, _, asked) => mergeFindings(answers, asked),
    isBroadcast: true,
    // This is longer than a part searches, and shorter than clients wait.
    timeoutMs: 13_500,
  }),

  "peers find": reads({
    arguments: { text: optional(text), skip: optional(naturalNumber) },
    answer: (node, { text = "", skip = 0 }) => node.findPeers(text, skip),
    // Only part 0 has other nodes as peers.
    defaultPart: 0,
  }),

  "key table": reads({
    arguments: { kind: text, owner: optional(text), search: optional(text), after: optional(text) },
    answer: ({ reader }, query): Promise<OfParts<KeyTable>> => keyTable(reader.kernel, query, inSlices, readKeys),
    merge(answers, _, asked) {
      const pages = answers.map(({ part, answer: { rows, more } }) => ({ part, entries: rows, more }));
      const { entries, more } = mergePages(pages, tablePageRows, (a, b) => compareTexts(a.service, b.service));
      return { ...answers[0]!.answer, rows: entries, more, gaps: tableGaps(asked) };
    },
    isBroadcast: true,
  }),

  "list table": reads({
    arguments: {
      list: text,
      owner: optional(text),
      group: optional(text),
      search: optional(text),
      reverse: optional(exactly(true)),
      after: optional(text),
    },
    async answer({ reader }, query): Promise<OfParts<ListTable>> {
      const page = await listRows.answer(reader, rowQueryOf(query));
      const { kinds } = reader.kernel.keys;
      return { ...page, rows: page.rows.map((row) => ({ ...row, ...namedKey(kinds, row.service) })) };
    },
    async merge(answers, query, asked) {
      const page = (await listRows.merge!(answers, rowQueryOf(query), asked)) as ListTable;
      return { ...page, gaps: tableGaps(asked) };
    },
    isBroadcast: true,
  }),

  key: reads({
    arguments: { service: text },
    answer: ({ reader }, { service }) => keySummary(reader.kernel, service),
    isAboutKey: true,
  }),

  history: aboutKey(keyCommands.history),
  "history of call": aboutKey(keyCommands["history of call"]),

  "key turns": reads({
    arguments: { service: text, upTo: optional(naturalNumber) },
    answer: (node, { service, upTo = Infinity }) =>
      node.askPast({ command: "key turns", service, upTo: Math.min(upTo, node.reader.kernel.durable) }),
    isAboutKey: true,
  }),

  turns: reads({
    arguments: { upTo: optional(naturalNumber) },
    answer: (node, { upTo = Infinity }) =>
      node.askPast({ command: "turns", upTo: Math.min(upTo, node.reader.kernel.durable) }),
  }),

  search: reads({
    arguments: { text, turn: optional(naturalNumber) },
    isValid: ({ text }) => text !== "",
    answer: (node, args) => node.askPast({ ...args, command: "search" }),
  }),

  // The page can also inspect the state after an earlier turn.
  inspect: reads({
    arguments: { ...inspectArguments, turn: optional(naturalNumber) },
    answer(node, args) {
      const request = { ...args, command: "inspect" } as const;
      return args.turn === undefined ? node.control(request) : node.askPast(request);
    },
  }),
};

interface DashboardSpec<C, Result> extends RowSpec<DashboardNode, C, Result, AskedParts>, Routing {}

function reads<C extends Checks, Result>(row: DashboardSpec<C, Result>): DashboardRow {
  return { ...row, writes: false } as DashboardRow;
}

function aboutKey(row: AnyRow<NodeReader>): DashboardRow {
  return { ...row, answer: ({ reader }, args) => row.answer(reader, args), isAboutKey: true };
}

const reloadPage = "Load the page again.";

/** The row for a request of the page, from either table. The request may be any JSON value, and is not validated. */
export function findDashboardRow(request: unknown): DashboardRow | undefined {
  const own = findRow(dashboardTable, request);
  if (own !== undefined) return own;
  const row = findRow<AnyRow<NodeWriter>>(commandTable, request);
  if (row === undefined) return undefined;
  if (row.listField !== undefined)
    return { ...row, answer: (node, args) => (row as AnyRow<NodeReader>).answer(node.reader, args) };
  // `control` validates the request.
  return { ...row, arguments: {}, isValid: () => true, answer: (node, args) => node.control(args) };
}

/** Errors: MK_USAGE, MK_HTTP_BAD_REQUEST. */
export function validateForPage(row: DashboardRow, request: unknown): void {
  validate(row, request, reloadPage);
}

/** Returns the answer as JSON. Errors: MK_USAGE, and those of the command. */
export async function answerPage(node: DashboardNode, request: unknown): Promise<string> {
  if (!text.accepts((request as { readonly command?: unknown } | null)?.command)) throw invalidRequest(reloadPage);
  const row = findDashboardRow(request);
  if (row === undefined) throw unknownCommand();
  validateForPage(row, request);
  const answer = await row.answer(node, request);
  return answer instanceof JsonText ? answer.text : JSON.stringify(answer ?? null);
}
