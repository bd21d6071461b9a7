/**
 * Checks serializability, with the apps themselves as the oracle: overlapping calls must end as the same calls can end when
 * they come one at a time. Few correct programs are strictly serializable, so these common deviations are tolerated:
 *
 * - Lists have another order, and ids are assigned in another order (facts.ts).
 * - A call is refused because of another that later gives up. A refused call may count as not made.
 * - A call that only reads sees an intermediate state, or a number in an answer comes from such a state.
 * - A refused call has used up an id or left a line in a log. A call has compensated for its work, and that is on record.
 * - A call such as `cancel` does something only while another is in progress.
 * - Statistics differ, or a cache has fewer entries.
 *
 * Some of these rules are heuristics on the names in the program. Each rule can hide a race.
 *
 * Ends are compared by their *facts*. These are *columns*: each is a field of the state with all its values, such as
 * `shop/orders.placed[].count` (facts.ts).
 */
import type { Outcome } from "../../base/rejection.ts";
import { formatOutcome, formatTarget, formatValues } from "../../sim/world/format-values.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { differingColumns, type Facts, factsOf, formatFact, isSameColumn, withoutNumbers } from "./facts.ts";
import type { Reached } from "./runs.ts";
import { clientNames, firstClient, type Move, type Workbench } from "./workbench.ts";

export const asIfOneAtATime = "overlapping calls end as if they came one at a time";

// These patterns match what the checked program calls its methods, fields and results.
const readingName =
  /^(?:get|fetch|look|read|load|find|query|list|check|verify|validate|search|quote|price|rate|score|is|has)(?![a-z])|^lookup/;
const creatingName = /^(?:place|create|new|open|order|draw|next|issue|register|book|submit|enqueue|join)/;
const compensatingName = /refund|cancel|undo/;
const refusingResult =
  /^(?:rejected|refused|denied|declined|busy|taken|sold.?out|full|invalid|failed|error|unavailable|insufficient|conflict)/i;
const statisticColumn = /\.#?(?:last[A-Z]\w*|\w*(?:[hH]its|[mM]isses|[aA]ttempts|[tT]ries|[cC]onflicts|[pP]eak\w*))$/;
const cacheColumn = /cache|memo(?!r)/i;
const idColumn = /(?:\.#?id|Id|\.keys\(\))$/;
const serialNumberColumn = /(?:\.id|Id|[nN]umber|No|ticket|position)$/;
const collectionColumn = /\[\]|\.get\(|\.keys\(/;
/** A refused call must leave nothing behind in such a column. */
const commitmentColumn = /charge|pay|paid|debit|ship|reserv|hold|held|lock|sen[dt]|book|sold|taken/i;

/** The kind of all answers that are refusals. */
const refused = "refused";
/** Each effect has a column with this prefix, which holds one value for each time that the effect was started. */
const effectPrefix = "effect:";

const maxShownColumns = 4;
const maxShownValues = 6;
/** Two calls have two orders. A single call may come before a timer, after it, or alone. */
const maxShownOrders = { pair: 2, single: 3 };

/** How a run has ended. */
interface End {
  readonly reached: Reached;
  /** The answer of each client, or undefined for one that has not called. */
  readonly answers: readonly (Outcome<unknown> | undefined)[];
  /** The `answerKind` of each answer. */
  readonly kinds: readonly (string | undefined)[];
  readonly facts: Facts;
  /** Two ends have the same key if they have the same facts. */
  readonly key: string;
}

/** What may explain why an overlapping run has left more behind than a serial one. */
interface Excuses {
  /** The run has sent a message or started an effect that no comparable serial run has, such as a refund. */
  readonly hasCompensated: boolean;
  /** One of the calls may count as not made, for example because it was refused. */
  readonly hasVoidCall: boolean;
}

export class SerialOracle {
  readonly #bench: Workbench;
  readonly #calls: readonly ClientCall[];
  readonly #serialEnds: readonly End[];
  /** For each client, the kinds of answers with which its call changes the state. */
  readonly #changingKinds: readonly ReadonlySet<string | undefined>[];
  /** For each client, the kinds of answers with which its call changes nothing. */
  readonly #idleKinds: readonly ReadonlySet<string | undefined>[];

  /** `serial` has the states in which serial runs can end. The first is the state before the calls. */
  constructor(bench: Workbench, calls: readonly ClientCall[], serial: readonly Reached[]) {
    this.#bench = bench;
    this.#calls = calls;
    this.#serialEnds = serial.map((each) => this.#endOf(each));
    const kindsWhere = (client: number, isIdle: boolean): Set<string | undefined> => {
      const answered = this.#serialEnds.filter(({ answers }) => answers[client] !== undefined);
      return new Set(answered.filter((end) => this.#isIdle(end, client) === isIdle).map(({ kinds }) => kinds[client]));
    };
    this.#changingKinds = calls.map((_, client) => kindsWhere(client, false));
    this.#idleKinds = calls.map((_, client) => kindsWhere(client, true));
  }

  #endOf(reached: Reached): End {
    const answers = this.#calls.map((_, client) => this.#bench.answer(reached.state, client));
    const writingEffects = reached.effects.filter(({ name }) => !readingName.test(name));
    const facts = new Map([
      ...[...this.#bench.facts(reached.state)].filter(([column]) => !statisticColumn.test(column)),
      ...factsOf(writingEffects.map(({ name }) => [effectPrefix + name, true])),
    ]);
    const key = Array.from(facts, ([column, values]) => `${column} ${values.map(formatFact).join()}`)
      .sort()
      .join("\n");
    return { reached, answers, kinds: answers.map((answer) => answer && answerKind(answer)), facts, key };
  }

  /** Whether a serial run without this client's call ends with the same facts. */
  #isIdle(end: End, client: number): boolean {
    const hasOtherCalled = ({ answers }: End): boolean => answers[otherClient(client)] !== undefined;
    return this.#serialEnds.some(
      (each) =>
        each.answers[client] === undefined && hasOtherCalled(each) === hasOtherCalled(end) && each.key === end.key,
    );
  }

  /** Describes what is wrong with the end of an overlapping run, or returns undefined if nothing is. */
  violationAt(reached: Reached): string | undefined {
    if (this.#calls.some((_, client) => this.#bench.answer(reached.state, client) === undefined)) return undefined;
    const end = this.#endOf(reached);
    // A call that never changes anything by itself, such as `cancel`, may be meant to act on one that is in progress.
    if (this.#changingKinds.some((kinds, client) => kinds.size === 0 && end.kinds[client] !== refused))
      return undefined;
    const comparable = this.#serialEnds.filter((serial) =>
      this.#calls.every(
        (_, client) =>
          end.kinds[client] === serial.kinds[client] ||
          (this.#isVoidInOverlap(end, client) && this.#isVoid(serial, client)),
      ),
    );
    if (comparable.length === 0) return this.#format(end, []);
    const columns = this.#unexplainedColumns(end, comparable);
    return columns.length > 0 || this.#hasDuplicateId(end) ? this.#format(end, columns) : undefined;
  }

  /** Whether a call may count as not made. */
  #isVoid({ kinds }: End, client: number): boolean {
    const kind = kinds[client];
    if (kind === undefined || kind === refused) return true;
    return !this.#changingKinds[client]!.has(kind) || readingName.test(this.#calls[client]!.method);
  }

  /** In an overlapping run, a call may also have done nothing because of another call that was refused in the end. */
  #isVoidInOverlap(end: End, client: number): boolean {
    const hasYielded = end.kinds[otherClient(client)] === refused && this.#idleKinds[client]!.has(end.kinds[client]);
    return hasYielded || this.#isVoid(end, client);
  }

  /** Whether both calls have got the same value, such as an id, although they never do in a serial run. */
  #hasDuplicateId(end: End): boolean {
    const [one, other] = this.#calls;
    if (one === undefined || one.method !== other?.method) return false;
    if (this.#calls.some((_, client) => this.#isVoidInOverlap(end, client))) return false;
    const comparable = this.#serialEnds.filter(({ kinds }) =>
      kinds.every((kind, client) => kind === end.kinds[client]),
    );
    if (comparable.length === 0) return false;
    return [...factsOfAnswer(end.answers[firstClient]).keys()].some((column) => {
      const valuesAt = ({ answers }: End): unknown[] => answers.map((answer) => factsOfAnswer(answer).get(column)?.[0]);
      const [value, otherValue] = valuesAt(end);
      if (column.includes("[]") || value !== otherValue) return false;
      const inCallOrder = comparable.map((serial) => {
        const firstCall = serial.reached.path.find(({ kind }) => kind === "call")!;
        return firstCall.client === clientNames[firstClient] ? valuesAt(serial) : valuesAt(serial).reverse();
      });
      if (inCallOrder.some(([earlier, later]) => earlier === later)) return false;
      if (inCallOrder.some(([earlier]) => earlier === value)) return true;
      // Both calls have seen the final state. That is wrong for an id, and fine for a balance or the seats that are left.
      const isCounting = inCallOrder.every(([earlier, later]) => typeof earlier !== "number" || later === earlier + 1);
      return isCounting && (column === "" ? creatingName.test(one.method) : serialNumberColumn.test(column));
    });
  }

  /** The columns in which an end differs, without an excuse, from the closest serial end that has comparable answers. */
  #unexplainedColumns(end: End, comparable: readonly End[]): string[] {
    if (comparable.some(({ key }) => key === end.key)) return [];
    const usualActivities = new Set(comparable.flatMap(({ reached }) => activitiesOf(reached)));
    const excuses: Excuses = {
      hasCompensated: activitiesOf(end.reached).some((each) => !usualActivities.has(each)),
      hasVoidCall: this.#calls.some((_, client) => this.#isVoidInOverlap(end, client)),
    };
    const differing = comparable.map((serial) =>
      differingColumns(end.facts, serial.facts).filter((column) => !this.#isTolerated(column, end, serial, excuses)),
    );
    // Numbers may come from different orders, because each service counts for itself. All else must come from one order.
    const unexplained = differing.map((columns, at) =>
      columns.filter(
        (column) =>
          differing.every((others) => others.includes(column)) ||
          !isSameColumn(masked(end.facts.get(column)), masked(comparable[at]!.facts.get(column))),
      ),
    );
    return unexplained.reduce((fewest, columns) => (columns.length < fewest.length ? columns : fewest));
  }

  #isTolerated(column: string, end: End, serial: End, { hasCompensated, hasVoidCall }: Excuses): boolean {
    const actual = end.facts.get(column) ?? [];
    const expected = serial.facts.get(column) ?? [];
    const initial = this.#serialEnds[0]!.facts.get(column) ?? [];
    if (cacheColumn.test(column) && actual.every((value) => expected.includes(value))) return true;
    if (!hasCompensated && !hasVoidCall) return false;

    const isId = idColumn.test(column);
    const withoutService = column.replace(/^[^.]*\./, "");
    if (!hasCompensated && !isId && commitmentColumn.test(withoutService)) return false;
    // A list, a table with numbered keys and the runs of an effect record history, so an attempt may add to them.
    const isHistory = column.includes("[]") || column.includes("#)") || column.startsWith(effectPrefix);
    if (actual.length !== expected.length) return actual.length > expected.length && (isHistory || hasCompensated);
    // Ids may have other numbers, as long as they are distinct.
    if (isId && new Set(actual).size === actual.length && isSameColumn(masked(actual), masked(expected))) return true;
    const isOnlyForCompensation = this.#serialEnds.every(({ facts }) => isSameColumn(facts.get(column), initial));
    if (hasCompensated && (isHistory || isId || isOnlyForCompensation)) return true;
    // A rising counter may have counted the attempt too.
    return actual.every((value, at) => {
      const count = Number(expected[at]);
      return value === expected[at] || (value === count + 1 && count >= Number(initial[at] ?? 0));
    });
  }

  // ---- for the report

  #format(end: End, unexplained: readonly string[]): string {
    const examples = this.#serialExamples(end);
    const differing = new Set([...examples.values()].flatMap(({ facts }) => differingColumns(end.facts, facts)));
    const columns = (unexplained.length > 0 ? unexplained : [...differing]).slice(0, maxShownColumns);
    const section = (title: string, { answers, facts }: End): string[] => [
      `${title}:`,
      ...answers.map((answer, client) => `  ${clientNames[client]} gets ${formatOutcome(answer!, "a refusal")}`),
      ...columns.map((column) => `  ${formatColumn(column, facts.get(column))}`),
    ];
    const concurrent = this.#calls.map((call, client) => `${clientNames[client]} calls ${formatClientCall(call)}`);
    if (concurrent.length === 1) concurrent.push("a timer fires");
    return [
      concurrent.join(" while "),
      ...section("overlapping", end),
      ...[...examples].flatMap(([order, example]) => section(order, example)),
    ].join("\n");
  }

  /** The simplest serial end of each order, by the title of the order. Fewer timers and then fewer refusals are simpler. */
  #serialExamples(end: End): Map<string, End> {
    const timersIn = ({ reached }: End): number => reached.path.filter(({ kind }) => kind === "timer").length;
    const refusalsIn = ({ kinds }: End): number => kinds.filter((kind) => kind === refused).length;
    const simplestFirst = this.#serialEnds
      .filter(({ answers }) => answers.every((answer) => answer !== undefined))
      .sort((a, b) => timersIn(a) - timersIn(b) || refusalsIn(a) - refusalsIn(b));
    const maxOrders = this.#calls.length === 1 ? maxShownOrders.single : maxShownOrders.pair;
    const examples = new Map<string, End>();
    for (const each of simplestFirst) {
      const order = formatOrder(each.reached.path, timersIn(end) > 0);
      if (!examples.has(order) && examples.size < maxOrders) examples.set(order, each);
    }
    return examples;
  }
}

function otherClient(client: number): number {
  return 1 - client;
}

function factsOfAnswer(answer: Outcome<unknown> | undefined): Facts {
  return factsOf([["", answer?.value]]);
}

/** An answer without its numbers and collections. All the usual ways to say no have the same kind. */
export function answerKind(answer: Outcome<unknown>): string {
  if (isRefusal(answer)) return refused;
  return [...factsOfAnswer(answer)]
    .filter(([column]) => !collectionColumn.test(column))
    .map(([column, values]) => `${column} ${masked(values).join()}`)
    .join();
}

export function isRefusal({ ok, value }: Outcome<unknown>): boolean {
  if (!ok || value === false || value === null) return true;
  const fields = Object(value) as Record<string, unknown>;
  if (fields["ok"] === false || fields["success"] === false || fields["error"]) return true;
  return [value, fields["result"], fields["status"]].some(
    (each) => typeof each === "string" && refusingResult.test(each),
  );
}

/** The values of a column with every number replaced by `#`. */
function masked(values: readonly unknown[] = []): string[] {
  return values.map((value) => (typeof value === "number" ? "#" : withoutNumbers(formatFact(value)))).sort();
}

/** The methods that services have invoked by messages in a run, and the effects that they have started. */
function activitiesOf({ path, effects }: Reached): string[] {
  const methods = path.flatMap(({ kind, request, method }) => {
    if (kind === "message") return request ?? [];
    return kind === "local" ? (method ?? []) : [];
  });
  // One effect may serve for both an action and its compensation, as in `payments("refund", …)`.
  const compensates = (first: unknown): boolean => typeof first === "string" && compensatingName.test(first);
  const started = effects.map(({ name, args }) => `${name} ${compensates(args[0])}`);
  return [...methods, ...started];
}

function formatOrder(path: readonly Move[], showsTimers: boolean): string {
  const calledHandlers = path.filter(({ kind }) => kind === "call").map(({ handler }) => handler);
  const steps = path.flatMap(({ kind, client, handler }) => {
    if (kind === "call") return [client!];
    // A timer that resumes a called handler belongs to that call.
    return showsTimers && kind === "timer" && !calledHandlers.includes(handler) ? ["a timer"] : [];
  });
  return steps.length === 1 ? `${steps[0]} alone` : steps.join(", then ");
}

function formatColumn(column: string, values: readonly unknown[] = []): string {
  if (column.startsWith(effectPrefix))
    return `runs of the effect ${column.slice(effectPrefix.length)}: ${values.length}`;
  if (values.length === 0) return `${column}: none`;
  if (values.length > maxShownValues) return `${column}: ${values.length} values`;
  return `${column}: ${values.map(formatFact).join(", ")}`;
}

export function formatClientCall({ node, service, method, args, user }: ClientCall): string {
  const values = args.map((each) => formatValues([each])).join(", ");
  return `${formatTarget(`${node}/${service}.${method}`)}(${values})${user === undefined ? "" : ` as ${formatValues([user])}`}`;
}
