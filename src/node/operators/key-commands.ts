/** The rows of the command table (command-table.ts) for keys and lists. Their pages are ordered, so the pages of parts are merge-sorted. */
import { compareTexts } from "../../base/first-items.ts";
import { keyFigureRules, keyFigures } from "../../observe/state/key-figures.ts";
import { historyOfCall, type SoughtCall } from "../../observe/state/history-of-call.ts";
import { keyPage } from "../../observe/state/key-pages.ts";
import { merged } from "../../observe/state/merged.ts";
import { compareRows, requireList, rowPage } from "../../observe/state/row-pages.ts";
import { isKindName, pathProblem } from "../../observe/state/typed-paths.ts";
import type { Sortable } from "../../service/list.ts";
import {
  answersIn,
  listOf,
  naturalNumber,
  optional,
  reads,
  text,
  writes,
  type PartAnswer,
  flag,
  type Check,
} from "./command-row.ts";
import { inSlices } from "../process/slices.ts";
import { defaultHistoryTurns, readHistory } from "../../observe/state/history.ts";

/** The limit for one page. A row has up to 4 KB, and a running node runs no turns while it decodes them. */
const maxPageEntries = 500;
const maxHistoryTurns = 1_000;

const pageLimit: Check<number> = { accepts: (value): value is number => naturalNumber.accepts(value) && value >= 1 };

const sortable: Check<Sortable> = {
  accepts: (value): value is Sortable => value === null || ["boolean", "number", "string"].includes(typeof value),
};

const soughtCall: Check<SoughtCall> = {
  accepts(value): value is SoughtCall {
    const { node, key, name, args = "", ...call } = Object(value) as SoughtCall;
    const { id, sentAt, answeredAt = 0, failedAt = 0, afterTurn = 0 } = call;
    const numbers = [id, sentAt, answeredAt, failedAt, afterTurn];
    return [node, key, name, args].every(text.accepts) && numbers.every(naturalNumber.accepts);
  },
};

export const rowArguments = {
  list: text,
  owner: optional(text),
  search: optional(text),
  reverse: flag,
  after: optional(text),
};

export const keyCommands = {
  "keys ls": reads({
    arguments: { path: optional(text), after: optional(text), limit: pageLimit },
    answer: ({ kernel, process }, args) => keyPage(kernel, process === undefined ? args : bounded(args), inSlices),
    merge: (answers, { limit }) => mergePages(answers, "keys", limit, byService),
  }),

  // Commands ask this when a path has matched nothing.
  "path check": reads({
    arguments: { path: text, needsOwner: flag },
    async answer({ kernel }, { path, needsOwner }): Promise<{ readonly problem?: string | undefined }> {
      if (needsOwner && isKindName(kernel, path))
        return { problem: `${JSON.stringify(path)} is a kind, but this action needs an owner, such as orgs/acme.` };
      return { problem: await pathProblem(kernel, path, inSlices) };
    },
    // A service is in only one part.
    merge: (answers, _, { count }) =>
      answers.filter(({ answer }) => answer.problem !== undefined).length === count ? answers[0]!.answer : {},
    isBroadcast: true,
  }),

  history: reads({
    arguments: { key: text, limit: optional(pageLimit), before: optional(text), from: optional(naturalNumber) },
    answer: ({ kernel, process }, { limit = defaultHistoryTurns, ...query }) =>
      readHistory(kernel, { ...query, limit: process === undefined ? limit : Math.min(limit, maxHistoryTurns) }),
    // All parts but that of the key answer as for an unknown key.
    merge: (answers) =>
      answersIn(answers).find(
        ({ entries, waiting, isWhole, next }) => entries.length + waiting.length > 0 || !isWhole || next !== null,
      ) ?? answers[0]!.answer,
  }),

  // Only the part that has the key is asked.
  "history of call": reads({
    arguments: { key: text, call: soughtCall },
    answer: ({ kernel }, { key, call }) => historyOfCall(kernel, key, call, inSlices),
  }),

  "lists ls": reads({
    arguments: {},
    answer: ({ kernel }) => ({ lists: keyFigures(kernel).lists ?? [] }),
    merge: (answers) => merged(answersIn(answers), { lists: keyFigureRules.lists }),
  }),

  "list rows": reads({
    arguments: { ...rowArguments, group: optional(listOf(sortable)), limit: pageLimit },
    answer: ({ kernel, process }, args) => rowPage(kernel, process === undefined ? args : bounded(args), inSlices),
    merge(answers, { limit, reverse, search }) {
      const page = mergePages(answers, "rows", limit, reverse ? (a, b) => compareRows(b, a) : compareRows);
      const list = merged(answers.map(({ answer }) => answer.list));
      const hasText = answers.some(({ answer }) => answer.hasText);
      return { list, ...page, hasText, ...(search !== undefined && { search }) };
    },
  }),

  "list rebuild": writes({
    arguments: { list: optional(text) },
    async answer({ kernel, operate }, { list }) {
      const ids = list === undefined ? [...(kernel.state.lists?.keys() ?? [])] : [requireList(kernel, list)];
      await Promise.all(ids.map((id) => operate({ kind: "rebuildList", id })));
      return { lists: ids.map((id) => kernel.keys.kinds.spellList(id, "name")) };
    },
    merge: (answers) => merged(answersIn(answers)),
    isBroadcast: true,
  }),
};

/** A stopped node has no such limit, because its log would be read again for each page. */
function bounded<T extends { readonly limit: number }>(args: T): T {
  return { ...args, limit: Math.min(args.limit, maxPageEntries) };
}

type PageIn<Field extends string, T> = Readonly<Record<Field, readonly T[]>> & { readonly more: boolean };

export const byService = (a: { service: string }, b: { service: string }): number => compareTexts(a.service, b.service);

/** The merged page ends where the first part runs out that has more entries, because its next entry is not known. */
export function mergePages<Field extends string, Page extends PageIn<Field, object>>(
  pages: readonly PartAnswer<Page>[],
  field: Field,
  limit: number,
  compare: (a: Page[Field][number], b: Page[Field][number]) => number,
): Pick<Page, Field | "more"> {
  const all = pages.flatMap(({ part, answer }) => answer[field].map((entry) => ({ ...entry, part }))).sort(compare);
  const ends = pages.flatMap(({ answer }) => (answer.more ? answer[field].slice(-1) : []));
  const entries = all.filter((entry) => ends.every((end) => compare(entry, end) <= 0)).slice(0, limit);
  return { [field]: entries, more: ends.length > 0 || entries.length < all.length } as never;
}
