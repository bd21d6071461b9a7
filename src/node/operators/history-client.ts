/**
 * Joins the histories of a key and of its callees into one timeline: for `maceken history --calls`, and for the
 * dashboard's page, so it runs in a browser too. The client asks each node itself, so no node sees another's token.
 */
import type { CalleeHistory, SoughtCall } from "../../observe/state/history-of-call.ts";
import type { HistoryEntry, HistoryWait } from "../../observe/state/history.ts";
import { formatAwaited, isLaterEntry } from "../../observe/state/history-text.ts";
import { DashboardLine, defaultFindMs, type NodeDashboard, NotSearched, notFromNode } from "./find-client.ts";

export interface TimelineEntry extends HistoryEntry {
  /** Only in a call that was followed: what the callee did for it. */
  readonly callee?: JoinedHistory;
}

export interface FollowedWait extends HistoryWait {
  readonly callee?: JoinedHistory;
}

export interface JoinedHistory extends CalleeHistory {
  readonly entries: readonly TimelineEntry[];
  readonly waiting: readonly FollowedWait[];
}

export interface CallQuery {
  /** The callee. */
  readonly key: string;
  readonly call: SoughtCall;
}

/** Errors: NotSearched. */
export type CallReader = (node: string, query: CallQuery) => Promise<CalleeHistory>;

const maxDepth = 3;
/** A call that is still open is followed further, because its cause may lie at the end of a long chain. */
const maxWaitDepth = 32;
/** Of the waits of one key for one message of one callee, only this many are followed. That also ends a cycle of waits. */
const maxEqualWaits = 3;
const maxCalls = 10_000;

/** Splits the `to` of a call, such as `billing/invoices/1`. */
export function calleeOf(to: string): { readonly node: string; readonly key: string } {
  const slash = to.indexOf("/");
  return { node: to.slice(0, slash), key: to.slice(slash + 1) };
}

export class CallFollower {
  /** By node: why its histories are missing. */
  readonly unread: Map<string, NotSearched> = new Map();
  /** Whether such a node has the callee of a call among the entries. The others were asked only for the cause of a wait. */
  lacksEntries = false;
  readonly #read: CallReader;
  /** Callees and nodes that cannot be asked. */
  readonly #skipped = new Set<string>();
  readonly #withoutHistory = new Map<string, CalleeHistory>();
  readonly #lastTurns = new Map<string, number>();
  readonly #waitCounts = new Map<string, number>();
  #count = 0;

  constructor(read: CallReader) {
    this.#read = read;
  }

  /** `address` is that of the history's key. */
  async follow(history: CalleeHistory, address?: string, depth = 1): Promise<JoinedHistory> {
    const entries = depth > maxDepth ? history.entries : await this.#followCalls(history, depth);
    const caller = entries[0] ?? (address === undefined ? undefined : calleeOf(address));
    const waiting: FollowedWait[] = [];
    for (const wait of history.waiting) {
      const isItsCall = ({ type, id }: HistoryEntry): boolean => type === "call" && id === wait.id;
      const step: TimelineEntry | undefined = wait.name === "operator" ? undefined : entries.find(isItsCall);
      const callee = step?.callee ?? (caller && (await this.#followWait(caller, wait, step, depth)));
      waiting.push(callee === undefined ? wait : { ...wait, callee });
    }
    return { ...history, entries, waiting };
  }

  async #followCalls({ entries, waiting }: CalleeHistory, depth: number): Promise<TimelineEntry[]> {
    const results = new Map(entries.filter(({ type }) => type === "result").map((result) => [result.id, result]));
    const waits = new Map(waiting.map((wait) => [wait.id, wait]));
    const followed: TimelineEntry[] = [];
    for (const entry of entries) {
      const [result, wait] = [results.get(entry.id), waits.get(entry.id)];
      const found = entry.type === "call" ? await this.#readCallee(entry, result, wait !== undefined) : undefined;
      const { node = "" } = entry.type === "call" ? calleeOf(entry.to!) : {};
      this.lacksEntries ||= found === undefined && this.unread.has(node);
      // A call that the node has refused has no steps that could be missing.
      const isRefused = found?.entries.length === 0 && (result ?? wait)?.error?.startsWith("MK_") === true;
      const callee = found === undefined || isRefused ? undefined : await this.follow(found, entry.to, depth + 1);
      followed.push(callee === undefined ? entry : { ...entry, callee });
    }
    return followed;
  }

  /** For a call that has begun before the entries, or lies too deep for them. */
  async #followWait(
    { node, key }: Pick<HistoryEntry, "node" | "key">,
    { id, name, to, call = id, sentAt = 0 }: HistoryWait,
    step: HistoryEntry | undefined,
    depth: number,
  ): Promise<JoinedHistory | undefined> {
    const target = JSON.stringify([node, key, to, name]);
    const count = this.#waitCounts.get(target) ?? 0;
    if (to === undefined || depth > maxWaitDepth || count === maxEqualWaits) return undefined;
    this.#waitCounts.set(target, count + 1);
    const at = new Date(sentAt).toISOString();
    const entry = step ?? { type: "call", node, key, at, turn: 0, id: call!, name, to };
    const found = await this.#readCallee(entry, undefined, true);
    return found && (await this.follow(found, to, Math.max(depth, maxDepth) + 1));
  }

  /** Returns undefined if the callee was not asked, or did not answer. */
  async #readCallee(
    entry: HistoryEntry,
    result: HistoryEntry | undefined,
    isAwaited: boolean,
  ): Promise<CalleeHistory | undefined> {
    const to = entry.to!;
    const { node, key } = calleeOf(to);
    const isToItself = node === entry.node && key === entry.key;
    if (isToItself || this.#skipped.has(node) || this.#skipped.has(to)) return undefined;
    if (this.#withoutHistory.has(to)) return this.#withoutHistory.get(to);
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
      isAwaited,
    };
    try {
      this.#count++;
      if (this.#count > maxCalls)
        throw new NotSearched("failed", `only ${maxCalls} calls are followed`, "Ask for fewer turns.");
      const found = await this.#read(node, { key, call });
      if (found.keepsNone) this.#withoutHistory.set(to, found);
      if (found.entries.length > 0) this.#lastTurns.set(signature, found.entries[0]!.turn);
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

/** Whether a callee that keeps a history has no entry of a call. */
export function lacksSteps(callee: CalleeHistory | undefined): boolean {
  return callee?.entries.length === 0 && callee.keepsNone === undefined && callee.isRead === undefined;
}

export const whyNotFound: string =
  "A callee has no steps of a call that has not arrived, is deferred or only reads, if its entries have been deleted, or if the clocks differ by more than a minute.";

export interface CauseOfWait {
  /** A sentence for each callee on the way, without its full stop. */
  readonly chain: readonly string[];
  readonly error: string | undefined;
}

/** Follows a wait through the callees. Of several waits in a callee, it takes one that has an error. */
export function causeOfWait({ to, error, callee }: FollowedWait): CauseOfWait {
  if (callee?.keepsNone) return { chain: [`${to} keeps no history`], error };
  if (callee === undefined || error !== undefined) return { chain: [], error };
  const missing = lacksSteps(callee) ? [`the steps of ${to} were not found`] : [];
  const doubt = callee.hasOtherWaits ? ", perhaps for another call" : callee.isGuessed === true ? " (guessed)" : "";
  const causes = callee.waiting.map((wait): CauseOfWait => {
    const { chain, error } = causeOfWait(wait);
    const where = wait.to === undefined ? "" : ` at ${wait.to}`;
    return { chain: [...missing, `${to} waits for ${formatAwaited(wait.name)}${where}${doubt}`, ...chain], error };
  });
  // A handler that is tried again waits for no step.
  const ofHandler = { chain: missing, error: callee.entries.at(-1)?.error };
  return causes.find((cause) => cause.error !== undefined) ?? causes[0] ?? ofHandler;
}

/** Asks another node at POST /history. Errors: NotSearched. */
export async function readCallAt(dashboard: NodeDashboard, query: CallQuery): Promise<CalleeHistory> {
  const line = new DashboardLine(dashboard, defaultFindMs);
  const history = withoutLaterEntries(
    await line.ask("/history", query, "MACEKEN_SUPPORT_TOKEN or MACEKEN_ADMIN_TOKEN"),
  );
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
  const isWait = (value: unknown): boolean => {
    const { name, since, to = "/", error = "", id = 0, call = 0, sentAt = 0, callee } = Object(value) as FollowedWait;
    const hasNumbers = [id, call, sentAt].every(Number.isFinite) && Number.isFinite(new Date(sentAt).getTime());
    return [name, since ?? "", to, error].every(isText) && to.includes("/") && hasNumbers && callee === undefined;
  };
  const { entries, waiting } = given as Partial<CalleeHistory>;
  return Array.isArray(waiting) && waiting.every(isWait) && Array.isArray(entries) && entries.every(isEntry);
}
