/**
 * Joins the histories of a key and of its callees into one timeline: for `maceken history --calls`, and for the
 * dashboard's page, so it runs in a browser too. The client asks each node itself, so no node sees another's token.
 */
import type { CalleeHistory, SoughtCall } from "../../observe/state/history-of-call.ts";
import type { HistoryEntry } from "../../observe/state/history.ts";
import { isLaterEntry } from "../../observe/state/history-text.ts";
import { DashboardLine, defaultFindMs, type NodeDashboard, NotSearched, notFromNode } from "./find-client.ts";

export interface TimelineEntry extends HistoryEntry {
  /** Only in a call that was followed: what the callee did for it. */
  readonly callee?: JoinedHistory;
}

export interface JoinedHistory extends CalleeHistory {
  readonly entries: readonly TimelineEntry[];
}

export interface CallQuery {
  /** The callee. */
  readonly key: string;
  readonly call: SoughtCall;
}

/** Errors: NotSearched. */
export type CallReader = (node: string, query: CallQuery) => Promise<CalleeHistory>;

const maxDepth = 3;
const maxCalls = 10_000;

/** Splits the `to` of a call, such as `billing/invoices/1`. */
export function calleeOf(to: string): { readonly node: string; readonly key: string } {
  const slash = to.indexOf("/");
  return { node: to.slice(0, slash), key: to.slice(slash + 1) };
}

export class CallFollower {
  /** By node: why its histories are missing. */
  readonly unread: Map<string, NotSearched> = new Map();
  readonly #read: CallReader;
  /** Callees without a history, and nodes that cannot be asked. */
  readonly #skipped = new Set<string>();
  readonly #lastTurns = new Map<string, number>();
  #count = 0;

  constructor(read: CallReader) {
    this.#read = read;
  }

  async follow(entries: readonly HistoryEntry[], depth = 1): Promise<readonly TimelineEntry[]> {
    if (depth > maxDepth) return entries;
    const results = new Map(entries.filter(({ type }) => type === "result").map((result) => [result.id, result]));
    const followed: TimelineEntry[] = [];
    for (const entry of entries) {
      const found = entry.type === "call" ? await this.#readCallee(entry, results.get(entry.id)) : undefined;
      if (found === undefined) followed.push(entry);
      else followed.push({ ...entry, callee: { ...found, entries: await this.follow(found.entries, depth + 1) } });
    }
    return followed;
  }

  async #readCallee(entry: HistoryEntry, result: HistoryEntry | undefined): Promise<CalleeHistory | undefined> {
    const to = entry.to!;
    const { node, key } = calleeOf(to);
    const isToItself = node === entry.node && key === entry.key;
    if (isToItself || this.#skipped.has(node) || this.#skipped.has(to)) return undefined;
    const args = entry.isCut ? undefined : JSON.stringify(entry.args);
    const signature = JSON.stringify([entry.node, entry.key, to, entry.name, args]);
    const call: SoughtCall = {
      node: entry.node,
      key: entry.key,
      // A call that was sent again has a new number.
      id: result?.call ?? entry.id!,
      name: entry.name!,
      args,
      sentAt: Date.parse(entry.at),
      [result?.error === undefined ? "answeredAt" : "failedAt"]: result && Date.parse(result.at),
      afterTurn: this.#lastTurns.get(signature),
    };
    try {
      this.#count++;
      if (this.#count > maxCalls)
        throw new NotSearched("failed", `only ${maxCalls} calls are followed`, "Ask for fewer turns.");
      const found = await this.#read(node, { key, call });
      if (found.keepsNone) this.#skipped.add(to);
      if (found.entries.length === 0) return undefined;
      this.#lastTurns.set(signature, found.entries[0]!.turn);
      return found;
    } catch (error) {
      if (!(error instanceof NotSearched)) throw error;
      this.unread.set(node, error);
      // If one part of a node fails, the others may still answer.
      this.#skipped.add(error.status === "failed" ? to : node);
      return undefined;
    }
  }
}

/** Asks another node at POST /history. Errors: NotSearched. */
export async function readCallAt(dashboard: NodeDashboard, query: CallQuery): Promise<CalleeHistory> {
  const line = new DashboardLine(dashboard, defaultFindMs);
  const reply = await line.ask("/history", query);
  if (reply.status === 404)
    throw new NotSearched(
      "older version",
      "nothing answers at /history",
      "Check that the address is that of --admin, and that the node is newer than 0.7.0.",
    );
  if (reply.status !== 200) throw line.refusal(reply, "MACEKEN_SUPPORT_TOKEN or MACEKEN_ADMIN_TOKEN");
  const history = withoutLaterEntries(reply.json);
  if (!isCalleeHistory(history)) throw notFromNode();
  return history;
}

/** For the answer of another process, which may run a later release. */
export function withoutLaterEntries<T extends object>(history: T): T {
  const { entries } = history as Partial<CalleeHistory>;
  return Array.isArray(entries) ? { ...history, entries: entries.filter((entry) => !isLaterEntry(entry)) } : history;
}

/** Another team's answer is not trusted. */
function isCalleeHistory(given: object): given is CalleeHistory {
  const isText = (value: unknown): boolean => typeof value === "string";
  const isEntry = (value: unknown): boolean => {
    const entry = Object(value) as TimelineEntry;
    const { at, node, key, type, name = "", from = "", error = "", to = "", turn, id = 0, ms = 0 } = entry;
    const hasTexts = [at, node, key, type, name, from, error, to].every(isText);
    const hasNumbers = hasTexts && [Date.parse(at), turn, id, ms, entry.try ?? 0].every(Number.isFinite);
    return hasNumbers && entry.callee === undefined && (type !== "call" || to.includes("/"));
  };
  const { entries, waiting } = given as Partial<CalleeHistory>;
  const hasWaits = Array.isArray(waiting) && waiting.every((wait) => isText(wait?.name) && isText(wait.since ?? ""));
  return hasWaits && Array.isArray(entries) && entries.every(isEntry);
}
