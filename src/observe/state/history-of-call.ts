/** Finds in a key's history what the key did for one call: its message, and the turns that continued that work. */
import type { Scan } from "../../base/first-items.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { entryOf } from "../../service/message-table.ts";
import { hiddenText } from "../../turn/history/history-values.ts";
import { storedNamesOf } from "../format/typed-keys.ts";
import {
  hasHistory,
  type HistoryEntry,
  type HistoryWait,
  type KeyHistory,
  readHistory,
  readHistoryTurns,
} from "./history.ts";

/** What a caller's history says about one of its calls. */
export interface SoughtCall {
  /** The caller. */
  readonly node: string;
  readonly key: string;
  readonly id: number;
  readonly name: string;
  /** As JSON. Absent if they were shortened. */
  readonly args?: string | undefined;
  readonly sentAt: number;
  readonly answeredAt?: number | undefined;
  /** When it ended with an error. After a timeout, its message may still arrive. */
  readonly failedAt?: number | undefined;
  /** The callee's turn for the previous equal call. Messages keep their order, so a guess must come after it. */
  readonly afterTurn?: number | undefined;
  /** The caller waits for it at present. */
  readonly isAwaited?: boolean | undefined;
}

export interface CalleeHistory extends Pick<KeyHistory, "entries" | "waiting"> {
  /** The call's number was not found, so its message is the nearest equal one. */
  readonly isGuessed?: boolean;
  /** The call's own steps do not say why it waits, so `waiting` has other waits of the callee. */
  readonly hasOtherWaits?: true;
  /** The callee is a named service, or its kind lacks the option. */
  readonly keepsNone?: true;
  /** The message only reads, so it is not recorded. A node that does not run cannot tell. */
  readonly isRead?: true;
}

/** How far the clocks of two machines differ. The short search comes first, because a callee may be busy. */
const usualSkewMs = 1_000;
const maxSkewMs = 60_000;
/** Clocks usually agree, so a message from before the call counts as this much further away. */
const earlyPenaltyMs = 5_000;
const pageTurns = 100;
/** Of more turns for one call, the first and the last are given, and its first entry has `isCut`. */
const maxTurns = 100;
const maxOtherWaits = 3;

/** `scan` has to end when its visitor returns false. Errors: MK_LOG_DAMAGED. */
export async function historyOfCall(
  kernel: KernelView,
  key: string,
  call: SoughtCall,
  scan: Scan,
): Promise<CalleeHistory> {
  const { kinds } = kernel.keys;
  const name = storedNamesOf(key, kinds).find((each) => hasHistory(kernel, each));
  if (name === undefined) return { entries: [], waiting: [], keepsNone: true };
  const isRead = entryOf(kinds.kindOf(name)!.type, call.name)?.readOnly === true;
  if (isRead) return { entries: [], waiting: [], isRead };
  const findWithin = (skewMs: number): Promise<HistoryEntry | undefined> =>
    findMessage(turnsFrom(kernel, key, call.sentAt - skewMs), call, skewMs, scan);
  const message = (await findWithin(usualSkewMs)) ?? (await findWithin(maxSkewMs));
  const work = new WorkOfCall(call, message);
  // The failed tries of a handler come before its message.
  const beganAt = Math.min(call.sentAt, message === undefined ? Infinity : Date.parse(message.at));
  if (message !== undefined || call.answeredAt === undefined)
    await scan(turnsFrom(kernel, key, beganAt), (turn) => work.consider(turn));
  const found = { entries: work.entries(), isGuessed: message !== undefined && message.call !== call.id };
  const waits = call.answeredAt === undefined || work.isOpen ? readHistory(kernel, { key, limit: 1 }).waiting : [];
  const own = waits.filter((wait) => work.has(wait));
  // The call may be deferred behind another one, or await work that another message has begun.
  const isToItself = ({ to }: HistoryWait): boolean => to?.endsWith(`/${key}`) === true;
  const isExplained = !own.every(isToItself) || found.entries.at(-1)?.error !== undefined;
  if (call.isAwaited !== true || isExplained) return { ...found, waiting: own };
  const failingFirst = waits.toSorted((a, b) => Number(b.error !== undefined) - Number(a.error !== undefined));
  return { ...found, waiting: failingFirst.slice(0, maxOtherWaits), hasOtherWaits: true };
}

type RecordedTurn = readonly HistoryEntry[];

/** Each page is read afresh, so the node may run turns during the iteration. */
function* turnsFrom(kernel: KernelView, key: string, start: number): Generator<RecordedTurn> {
  let from = Math.max(0, start);
  // A page begins with the turns of its first millisecond, some of which were on the page before.
  let repeated = 0;
  for (;;) {
    const limit = repeated + pageTurns;
    const { turns } = readHistoryTurns(kernel, { key, from, limit });
    if (turns.length <= repeated) return;
    for (const { entries } of turns.slice(repeated)) {
      const rows = entries.filter(({ type }) => type !== "version" && type !== "restore");
      if (rows.length > 0) yield rows;
    }
    from = turns.at(-1)!.at;
    repeated = turns.filter(({ at }) => at === from).length;
  }
}

async function findMessage(
  turns: Iterable<RecordedTurn>,
  call: SoughtCall,
  skewMs: number,
  scan: Scan,
): Promise<HistoryEntry | undefined> {
  const { sentAt, answeredAt = Infinity } = call;
  let best: HistoryEntry | undefined;
  let bestDistance = Infinity;
  await scan(turns, (turn) => {
    const at = Date.parse(turn[0]!.at);
    if (at > answeredAt + skewMs) return false;
    for (const message of turn) {
      const distance = distanceOf(message, call);
      if (distance >= bestDistance) continue;
      best = message;
      bestDistance = distance;
    }
    // A later message is a better match only if it has the number, which a one-way message lacks.
    const isOneWay = best !== undefined && best.call === undefined && answeredAt === Infinity;
    return isOneWay ? at - sentAt < bestDistance : bestDistance >= 0;
  });
  return best;
}

/** Returns -1 if the entry is the call's message, and Infinity if it cannot be. Of guesses, the nearest wins. */
function distanceOf(entry: HistoryEntry, call: SoughtCall): number {
  const { id, sentAt, answeredAt, failedAt = Infinity, afterTurn = -1 } = call;
  if (entry.type !== "message" || entry.name !== call.name) return Infinity;
  const isFromSamePart = entry.node === call.node && entry.from === call.key;
  if (isFromSamePart && entry.call !== undefined) return entry.call === id ? -1 : Infinity;
  // Parts count their calls separately, so an equal number is not enough.
  if (!(isFromSamePart || entry.from === call.node) || !hasSameArguments(entry, call)) return Infinity;
  if (entry.call === id) return -1;
  const at = Date.parse(entry.at);
  // A call that was refused or is still on its way has no entry, and must not be taken for an equal one.
  const isForerunner = at < sentAt && entry.call !== undefined && answeredAt === undefined;
  if (entry.turn <= afterTurn || at > failedAt || isForerunner) return Infinity;
  return at >= sentAt ? at - sentAt : sentAt - at + earlyPenaltyMs;
}

/** Either side may have hidden or shortened them. */
function hasSameArguments({ args, isCut }: HistoryEntry, call: SoughtCall): boolean {
  if (isCut === true || call.args === undefined) return true;
  const text = JSON.stringify(args);
  return text === call.args || (text + call.args).includes(hiddenText);
}

/** Picks the turns that belong to one message, by following the `id`s of the steps that they begin. */
class WorkOfCall {
  readonly #name: string;
  readonly #number: number | undefined;
  readonly #message: HistoryEntry | undefined;
  readonly #turns: RecordedTurn[] = [];
  readonly #openSteps = new Set<number | undefined>();
  #isAnswered = false;
  #isHeld = false;
  #isCut = false;
  /** An operator's turn does not name its letter, so the last one counts when the held work goes on. */
  #lastOperation: RecordedTurn = [];

  constructor({ name, id }: SoughtCall, message: HistoryEntry | undefined) {
    this.#name = name;
    this.#number = message === undefined ? id : message.call;
    this.#message = message;
  }

  /** Returns whether a later turn may belong to the work. */
  consider(turn: RecordedTurn): boolean {
    const input = turn[0]!;
    const message = this.#message;
    if (message === undefined || input.turn < message.turn) {
      if (input.type === "failure" && this.#hasNumber(input)) this.#add(turn);
      return true;
    }
    if (input.turn === message.turn) this.#add(message.isDirect ? this.#directShare(turn) : turn);
    else if (this.#continuesIn(turn)) this.#add(turn);
    else if (this.#isHeld && input.type === "operator") this.#lastOperation = turn;
    return this.isOpen || (!this.#isAnswered && this.#number !== undefined);
  }

  get isOpen(): boolean {
    return this.#openSteps.size > 0 || this.#isHeld;
  }

  has({ id, name }: HistoryWait): boolean {
    return name === "operator" ? this.#isHeld : this.#openSteps.has(id);
  }

  entries(): HistoryEntry[] {
    return this.#turns.flat().map((entry, i) => (i === 0 && this.#isCut ? { ...entry, isCut: true } : entry));
  }

  #hasNumber({ type, call, name }: HistoryEntry): boolean {
    return type !== "result" && call !== undefined && call === this.#number && name === this.#name;
  }

  #continuesIn(turn: RecordedTurn): boolean {
    const input = turn[0]!;
    if (turn.some(({ id }) => this.#openSteps.has(id))) return true;
    if (this.#isHeld) return turn.some((entry) => this.#hasNumber(entry));
    // Any turn can settle a deferred reply. But another peer's call may have the same number, and its own steps.
    const isOfOtherPeer = this.#hasNumber(input) || (input.type === "result" && this.#openSteps.size > 0);
    return !this.#isAnswered && !isOfOtherPeer && turn.some((entry) => this.#hasNumber(entry));
  }

  /** One turn may call a key several times. Its changes are shown with the last call. */
  #directShare(turn: RecordedTurn): RecordedTurn {
    const start = turn.findIndex((entry) => this.#hasNumber(entry));
    const next = turn.findIndex(({ type }, i) => i > start && type === "message");
    return turn.slice(start, next < 0 ? undefined : next);
  }

  #add(turn: RecordedTurn): void {
    const own = turn.filter(({ type, call }) => type !== "answer" || call === this.#number);
    const staysHeld = this.#isHeld && turn[0]!.type === "failure";
    this.#isHeld = staysHeld || turn.some(({ type }) => type === "dead");
    for (const { type, id } of own) {
      if (type === "effect" || type === "call" || type === "wait") this.#openSteps.add(id);
      if (type === "result" && !this.#isHeld) this.#openSteps.delete(id);
      if (type === "answer") this.#isAnswered = true;
    }
    this.#turns.push([...this.#lastOperation, ...own]);
    this.#lastOperation = [];
    if (this.#turns.length <= maxTurns) return;
    this.#turns.splice(maxTurns / 2, 1);
    this.#isCut = true;
  }
}
