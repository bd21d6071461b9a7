/**
 * The rows that the dashboard adds to the table of operators' commands (command-table.ts). Only its page sends these
 * commands, so they are loaded with the dashboard and not at a node's start.
 */
import { performance } from "node:perf_hooks";
import { formatName } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { partOfTypedKey, serviceTextsIn, storedNamesOf, typedSegments } from "../../observe/format/typed-keys.ts";
import { keySummary, type KeyTable, keyTable, namedKey, tablePageRows } from "../../observe/key-table.ts";
import { inSlices } from "../process/slices.ts";
import { keyCommands, mergePages, rowArguments, byService } from "./key-commands.ts";
import { validateWord } from "../../observe/format/word-match.ts";
import {
  type AnyRow,
  type CheckedArgs,
  type Checks,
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
  type Check,
} from "./command-row.ts";
import { commandTable, inspectArguments } from "./command-table.ts";
import type { ListTable, OfParts, StateFound } from "./dashboard-data.ts";
import type { Dashboard } from "./dashboard.ts";
import { type AskedParts, mergeFindings, mergeOverviews, tableGaps } from "./merge-dashboards.ts";
import { hasService } from "../../observe/state/typed-paths.ts";
import { unlessThrown } from "../../base/error.ts";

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

/** How a node with parts routes a command. */
interface Routing {
  /** How long a broadcast waits for each part. */
  readonly timeoutMs?: number;
  /** The part that answers if the request names none. Without this, such a request is refused. */
  readonly defaultPart?: number;
  /** The command goes to the part that has the key in its argument `service` or `key`, typed or stored. */
  readonly isAboutKey?: true;
}

export type DashboardRow = AnyRow<Dashboard, AskedParts> & Routing;

/** Figures are polled, so a late answer is not worth waiting for. */
export const figuresTimeoutMs = 3_000;

/** Throws MK_HTTP_BAD_REQUEST with its own advice for a bad word, because a person has typed it. */
const searchWord: Check<string> = {
  accepts: (value): value is string => validateWord(value, "MK_HTTP_BAD_REQUEST") === value,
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

/** The group is a JSON array of its first values. It comes from the page's address, so it may be any text. Errors: MK_USAGE. */
function rowQueryOf({ group = "[]", ...query }: { list: string; group?: string | undefined }): ListRowsQuery {
  const values = unlessThrown(SyntaxError, () => JSON.parse(group) as ListRowsQuery["group"]);
  if (values === undefined) throw invalidRequest(reloadPage);
  const request = { ...query, group: values, limit: tablePageRows };
  validateForPage(listRows, request);
  return request;
}

/** Of the services that a typed name may mean, the one that exists, or else the likeliest. */
function storedNameOf(kernel: KernelView, typed: string): string {
  const names = storedNamesOf(typed, kernel.keys.kinds);
  return names.find((name) => hasService(kernel, name)) ?? names[0] ?? typed;
}

const deadList: AnyRow<NodeReader> = commandTable["dead ls"];

const dashboardTable = {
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
      return {
        ...answers[0]!.answer,
        ...mergePages(answers, "rows", tablePageRows, byService),
        gaps: tableGaps(asked),
      };
    },
    isBroadcast: true,
  }),

  "list table": reads({
    arguments: { ...rowArguments, group: optional(text) },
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
    answer: ({ reader }, { service }) => keySummary(reader.kernel, storedNameOf(reader.kernel, service)),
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
    arguments: { text: optional(text), upTo: optional(naturalNumber) },
    answer(node, { text = "", upTo = Infinity }) {
      const { kernel } = node.reader;
      const name = storedNameOf(kernel, text);
      // As a text, `orders/7` would also find `orders/77`.
      const isKey = text.includes("/") ? kernel.keys.kinds.keyOf(name) !== undefined : hasService(kernel, name);
      return node.askPast({ command: "turns", text, ...(isKey && { name }), upTo: Math.min(upTo, kernel.durable) });
    },
  }),

  search: reads({
    arguments: { text, turn: optional(naturalNumber) },
    isValid: ({ text }) => text !== "",
    answer: async (node, args) =>
      JSON.parse((await node.askPast({ ...args, command: "search" })).text) as OfParts<StateFound>,
    merge: (answers, _, asked) => ({
      found: answers.flatMap(({ part, answer }) => answer.found.map((value) => ({ ...value, part }))),
      more: answers.some(({ answer }) => answer.more),
      gaps: tableGaps(asked),
    }),
    isBroadcast: true,
    timeoutMs: 60_000,
  }),

  // Which part has the key or named service of a filter or of a path into the state. A kind is in all parts, so it has none.
  "part of": reads({
    arguments: { path: text },
    answer({ reader: { kernel } }, { path }): { part?: number; isFound?: true } {
      const { index = 0, count = 1 } = kernel.options.part ?? {};
      if (serviceTextsIn(path).some((each) => hasService(kernel, storedNameOf(kernel, each))))
        return { part: index, isFound: true };
      // A key that has ended, or whose first message has failed, may have turns and dead letters.
      const [kind = "", owner = ""] = typedSegments(formatName(path));
      return kernel.keys.kinds.find(kind) && /^[^:]/.test(owner) ? { part: partOfTypedKey(path, count) } : {};
    },
    merge: (answers) => (answers.find(({ answer }) => answer.isFound) ?? answers[0]!).answer,
    isBroadcast: true,
    timeoutMs: figuresTimeoutMs,
  }),

  "dead ls": {
    ...deadList,
    async answer(node: Dashboard, args: unknown) {
      // A letter that fails again meanwhile is then in both lists, and not in neither.
      const running = node.options.watch.failing.runningLetters();
      return { ...((await deadList.answer(node.reader, args)) as object), running };
    },
  },

  // The page can also inspect the state after an earlier turn.
  inspect: reads({
    arguments: { ...inspectArguments, turn: optional(naturalNumber) },
    answer(node, args) {
      const request = { ...args, command: "inspect" } as const;
      return args.turn === undefined ? node.options.control(request) : node.askPast(request);
    },
  }),
};

/** Questions that only the dashboard asks, or with further arguments. */
export type DashboardRequest = {
  [N in keyof typeof dashboardTable]: (typeof dashboardTable)[N] extends { readonly request?: infer Args }
    ? { readonly command: N } & Args
    : never;
}[keyof typeof dashboardTable];

/** `request` only carries the type of the arguments. */
function reads<C extends Checks, Result>(
  row: RowSpec<Dashboard, C, Result, AskedParts> & Routing,
): DashboardRow & { readonly request?: CheckedArgs<C> } {
  return { ...row, writes: false } as DashboardRow;
}

function aboutKey(row: AnyRow<NodeReader>): DashboardRow {
  return { ...row, answer: ({ reader }, args) => row.answer(reader, args), isAboutKey: true };
}

const reloadPage = "Load the page again.";

/** The row for a request of the page, from either table. The request may be any JSON value, and is not validated. */
export function findDashboardRow(request: unknown): DashboardRow | undefined {
  const own = findRow<DashboardRow>(dashboardTable, request);
  if (own !== undefined) return own;
  const row = findRow<AnyRow<NodeWriter>>(commandTable, request);
  if (row === undefined) return undefined;
  if (row.listField !== undefined)
    return { ...row, answer: (node, args) => (row as AnyRow<NodeReader>).answer(node.reader, args) };
  // `control` validates the request.
  return { ...row, arguments: {}, isValid: () => true, answer: (node, args) => node.options.control(args) };
}

/** Errors: MK_USAGE, MK_HTTP_BAD_REQUEST. */
export function validateForPage(row: Parameters<typeof validate>[0], request: unknown): void {
  validate(row, request, reloadPage);
}

/** Returns the answer as JSON. Errors: MK_USAGE, and those of the command. */
export async function answerPage(node: Dashboard, request: unknown): Promise<string> {
  if (!text.accepts((request as { readonly command?: unknown } | null)?.command)) throw invalidRequest(reloadPage);
  const row = findDashboardRow(request);
  if (row === undefined) throw unknownCommand();
  validateForPage(row, request);
  const answer = await row.answer(node, request);
  return answer instanceof JsonText ? answer.text : JSON.stringify(answer ?? null);
}
