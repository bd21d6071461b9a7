/**
 * Compares the history of each key with the ledger. It imports nothing of MaceKen. A service sends the number of each
 * ledger entry to the witness, so a history must have one call of `confirm` for each entry that was committed.
 */
import type { Violation } from "./judge.ts";
import type { Entry, Ledger } from "./ledger.ts";

export interface Row {
  readonly at: string;
  readonly turn: number;
  readonly type: string;
  readonly id?: number;
  readonly name?: string;
  readonly args?: any;
  readonly value?: unknown;
  readonly isCut?: true;
}

export interface ReadHistory {
  readonly entries: readonly Row[];
  readonly waiting: readonly unknown[];
  readonly isWhole: boolean;
}

/** For each sort of ledger entry, the type of the row that has its ID as the first argument. */
const rowTypes: Readonly<Record<string, string>> = {
  ...{ begin: "message", called: "message", fire: "timer", tick: "timer" },
  ...{ send: "call", returned: "call", effect: "effect", askEffect: "effect" },
};

export function judgeHistories(ledger: Ledger, histories: ReadonlyMap<string, ReadHistory>): Violation[] {
  return [...histories].flatMap(([key, history]) =>
    Array.from(faultsOf(ledger, key, history), ([rule, detail]) => ({
      rule: `history: ${rule}`,
      detail: `${key}: ${JSON.stringify(detail)}`,
    })),
  );
}

function* faultsOf(ledger: Ledger, key: string, history: ReadHistory): Iterable<[rule: string, detail: unknown]> {
  const { entries: rows } = history;
  const committed = ledger.entries.filter(({ commits }) => commits > 0);
  const erasure = committed.findLast((entry) => entry.what === "erase" && `${key}/`.startsWith(`${entry.key}/`));
  const own = committed.filter((entry) => entry.key === key && entry.attempt > (erasure?.attempt ?? -1));
  const traces = (what: string) => ledger.entries.filter((entry) => entry.what === what && entry.key === key);
  // Upgrades are not recorded, and neither is a `restarted()` that runs for a read.
  const hookAttempts = new Set(traces("hook").map(({ attempt }) => attempt));
  const cutTimes = new Set(rows.filter(({ isCut }) => isCut).map(({ at }) => Date.parse(at)));
  const confirms = rows.filter(({ type, name, isCut }) => type === "call" && name === "confirm" && !isCut);
  for (const [index, row] of confirms.entries()) {
    if (!own.some(({ at }) => at === row.args[0])) yield ["a step is shown that was undone, erased or another's", row];
    if (index > 0 && confirms[index - 1]!.args[0] >= row.args[0]) yield ["steps are doubled or out of order", row];
  }
  for (const row of rows) if (Date.parse(row.at) < (erasure?.now ?? 0)) yield ["an erasure has left an entry", row];
  for (const entry of own) {
    if (hookAttempts.has(entry.attempt) || cutTimes.has(entry.now)) continue;
    const confirm = confirms.find(({ args }) => args[0] === entry.at);
    if (confirm === undefined) yield ["a step is missing", entry];
    else {
      const wasSent = !traces("noRoom").some(({ attempt }) => attempt === entry.attempt);
      const turn = own.filter(({ attempt }) => attempt === entry.attempt);
      for (const rule of wasSent ? faultsOfStep(entry, turn, confirm, rows) : []) yield [rule, entry];
    }
  }
  if (!history.isWhole) yield ["it is not whole", rows[0]];
  if (history.waiting.length > 0) yield ["a key without work is said to wait", history.waiting];
  if (hookAttempts.size > 0 || cutTimes.size > 0) return;
  const steps = rows.filter(({ type }) => ["effect", "call", "wait"].includes(type));
  for (const row of rows.filter(({ type }) => type === "result"))
    if (!steps.some(({ id, name }) => id === row.id && name === row.name)) yield ["a result has no step", row];
  for (const { id, answers } of ledger.requests) {
    const wasAnswered = answers.some(({ value }) => value === id) && own.some((entry) => entry.id === id);
    const isShown = rows.some(({ type, value }) => type === "answer" && value === id);
    if (wasAnswered && !isShown) yield ["an answer is missing", id];
  }
}

/** `turn` has the entries that the key has written in the turn of this one. */
function* faultsOfStep(entry: Entry, turn: readonly Entry[], confirm: Row, rows: readonly Row[]): Iterable<string> {
  const { what, id, value, life } = entry;
  const later = turn.filter(({ at }) => at > entry.at);
  const lives = new Set(turn.map((each) => each.life)).size;
  const ofTurn = rows.filter((row) => row.turn === confirm.turn);
  const changesOf = (field: string) =>
    ofTurn.filter(({ type, name }) => type === "change" && name === field).map((row) => row.value);
  // The call of an ended key may reach the key's successor, and then the turn has the changes of both.
  const candidatesOf = (field: string) => (lives > 1 ? changesOf(field) : changesOf(field).slice(-1));
  if (Date.parse(confirm.at) !== entry.now) yield "a turn has the wrong time";
  if (what in rowTypes && !ofTurn.some(({ type, args }) => type === rowTypes[what] && args[0] === id))
    yield `a row of the type ${rowTypes[what]} is missing`;
  if (later.length === 0 && !candidatesOf("count").includes(entry.count)) yield "a change is missing or wrong";
  const isLast = !later.some((each) => each.what === what || each.life !== life);
  const texts = candidatesOf("text");
  if (what === "write" && isLast && texts.length > 0 && !texts.includes(value)) yield "a change is missing or wrong";
  if (what === "label" && changesOf("label").some((shown) => shown !== "[hidden]")) yield "a hidden field is shown";
  const results = rows.filter((row) => row.type === "result" && row.turn <= confirm.turn);
  const hasValue = ["effectDone", "outcome", "event", "returned"].includes(what) && value !== undefined;
  if (hasValue && !results.some((row) => row.value === value || row.isCut)) yield "a result is missing";
  if (what === "slept" && !ofTurn.some(({ type, name }) => type === "result" && name === "sleep"))
    yield "a result is missing";
}
