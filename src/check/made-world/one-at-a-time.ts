/**
 * Judges whether overlapping calls have ended as calls that come one at a time can end: serializability, with the apps
 * themselves as the model. Few correct programs are serializable to the letter, so this forgives what they do as a rule:
 *
 * - Lists have another order, and ids are dealt out in another order (facts.ts).
 * - A call is refused because of another that later gives up. A refused call may count as not made.
 * - A call that only reads sees a state in between, and a number in an answer comes from such a state.
 * - A refused call has used up an id or left a line in a log; a call has taken back what it did, and that is on record.
 * - A call such as `cancel` does something only while another is under way.
 * - Statistics differ, and a cache has less in it.
 *
 * The last rule and some others go by names. Each rule can hide a race.
 */
import type { Outcome } from "../../base/rejection.ts";
import { outcomeInWords, valuesInWords } from "../../sim/world/value-words.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import {
  differingColumns,
  factInWords,
  type Facts,
  factsOf,
  isSameColumn,
  type StateFacts,
  withoutNumbers,
} from "./facts.ts";
import type { Reached } from "./runs.ts";
import { clientNames, type Workbench } from "./workbench.ts";

export const asIfOneAtATime = "overlapping calls end as if they came one at a time";

const reading =
  /^(?:get|fetch|look|read|load|find|query|list|check|verify|validate|search|quote|price|rate|score|is|has)(?![a-z])|^lookup/;
const statistic = /\.#?(?:last[A-Z]\w*|\w*(?:[hH]its|[mM]isses|[aA]ttempts|[tT]ries|[cC]onflicts|[pP]eak\w*))$/;
const cache = /cache|memo(?!r)/i;
const id = /(?:\.#?id|Id|\.keys\(\))$/;
const creating = /^(?:place|create|new|open|order|draw|next|issue|register|book|submit|enqueue|join)/;
const serialNumber = /(?:\.id|Id|[nN]umber|No|ticket|position)$/;
/** What must not be left behind by a call that was refused. */
const deed = /charge|pay|paid|debit|ship|reserv|hold|held|lock|sen[dt]|book|sold|taken/i;

/** How a run has ended. */
interface End {
  readonly reached: Reached;
  /** By client; undefined if it has not called. */
  readonly answers: readonly (Outcome<unknown> | undefined)[];
  readonly kinds: readonly (string | undefined)[];
  readonly facts: Facts;
  readonly text: string;
}

export class OneAtATime {
  readonly #bench: Workbench;
  readonly #facts: StateFacts;
  readonly #calls: readonly ClientCall[];
  readonly #ends: readonly End[];
  /** By client, the kinds of answers with which its call changes something. */
  readonly #changing: readonly ReadonlySet<string | undefined>[];

  /** And those with which it changes nothing. */
  readonly #idle: readonly ReadonlySet<string | undefined>[];

  /** `serial`: where the calls can end when they come one at a time, beginning with the state before them. */
  constructor(bench: Workbench, facts: StateFacts, calls: readonly ClientCall[], serial: readonly Reached[]) {
    this.#bench = bench;
    this.#facts = facts;
    this.#calls = calls;
    const ends = (this.#ends = serial.map((each) => this.#endOf(each)));
    const kindsWhere = (client: number, changes: boolean): Set<string | undefined> => {
      const other = 1 - client;
      const isIdle = (end: End): boolean =>
        ends.some(
          ({ answers, text }) => !answers[client] && !answers[other] === !end.answers[other] && text === end.text,
        );
      return new Set(
        ends.filter((end) => end.answers[client] && isIdle(end) !== changes).map(({ kinds }) => kinds[client]),
      );
    };
    this.#changing = calls.map((_, client) => kindsWhere(client, true));
    this.#idle = calls.map((_, client) => kindsWhere(client, false));
  }

  #endOf(reached: Reached): End {
    const answers = this.#calls.map((_, client) => this.#bench.answer(reached.state, client));
    const effects = reached.effects.filter(({ name }) => !reading.test(name));
    const facts = new Map([
      ...[...this.#facts.of(reached.state)].filter(([column]) => !statistic.test(column)),
      ...factsOf(effects.map(({ name }) => [`runs of the effect ${name}`, true])),
    ]);
    const text = [...facts]
      .map(([column, values]) => `${column} ${values.map(factInWords).join()}`)
      .sort()
      .join("\n");
    return { reached, answers, kinds: answers.map((answer) => answer && kindOf(answer)), facts, text };
  }

  /** Says what is wrong with the end of a run in which calls have overlapped; undefined if nothing is. */
  wrongWith(reached: Reached): string | undefined {
    if (this.#calls.some((_, client) => this.#bench.answer(reached.state, client) === undefined)) return undefined;
    const end = this.#endOf(reached);
    if (this.#changing.some((kinds, client) => kinds.size === 0 && end.kinds[client] !== refused)) return undefined;
    const alike = this.#ends.filter((other) =>
      this.#calls.every(
        (_, client) =>
          end.kinds[client] === other.kinds[client] ||
          (this.#isVoid(end, client) && this.#isVoid(other, client, false)),
      ),
    );
    const columns = alike.length === 0 ? [] : this.#unexplained(end, alike);
    return alike.length > 0 && columns.length === 0 && !this.#hasTwins(end) ? undefined : this.#inWords(end, columns);
  }

  /** Whether the call may count as not made. */
  #isVoid({ kinds }: End, client: number, hasOverlapped = true): boolean {
    const kind = kinds[client];
    if (hasOverlapped && kinds[1 - client] === refused && this.#idle[client]!.has(kind)) return true;
    return (
      kind === undefined ||
      kind === refused ||
      !this.#changing[client]!.has(kind) ||
      reading.test(this.#calls[client]!.method)
    );
  }

  /** Whether both calls have got the same number, such as an id, although they never do one at a time. */
  #hasTwins(end: End): boolean {
    const [one, other] = this.#calls;
    if (one!.method !== other?.method || this.#isVoid(end, 0) || this.#isVoid(end, 1)) return false;
    const both = this.#ends.filter(({ kinds }) => kinds.every((kind, client) => kind === end.kinds[client]));
    const valuesIn = ({ answers }: End, column: string): unknown[] =>
      answers.map((answer) => factsOf([["", answer?.value]]).get(column)?.[0]);
    return [...factsOf([["", end.answers[0]!.value]]).keys()].some((column) => {
      const [value, twin] = valuesIn(end, column);
      if (column.includes("[]") || value !== twin || both.length === 0) return false;
      // By order, what the earlier and the later call get.
      const serial = both.map((each) => {
        const values = valuesIn(each, column);
        return each.reached.path.find(({ client }) => client)!.client === clientNames[0] ? values : values.reverse();
      });
      if (serial.some(([earlier, later]) => earlier === later)) return false;
      if (serial.some(([earlier]) => earlier === value)) return true;
      // Both have seen the latest state. That is wrong for an id, and fine for a balance or the seats that are left.
      const isRising = serial.every(([earlier, later]) => typeof earlier !== "number" || later === earlier + 1);
      return isRising && (column === "" ? creating.test(one!.method) : serialNumber.test(column));
    });
  }

  /** The columns that no end with such answers explains. */
  #unexplained(end: End, alike: readonly End[]): string[] {
    if (alike.some(({ text }) => text === end.text)) return [];
    const usual = new Set(alike.flatMap(({ reached }) => deedsOf(reached)));
    const tookBack = deedsOf(end.reached).some((each) => !usual.has(each));
    const wasRefused = this.#calls.some((_, client) => this.#isVoid(end, client));
    const isForgiven = (column: string, other: End): boolean => {
      const [is, serial, before] = [end, other, this.#ends[0]!].map(({ facts }) => facts.get(column) ?? []) as [
        unknown[],
        unknown[],
        unknown[],
      ];
      if (cache.test(column) && is.every((value) => serial.includes(value))) return true;
      if (!tookBack && !wasRefused) return false;
      if (!tookBack && deed.test(column.replace(/^[^.]*\./, "")) && !id.test(column)) return false;
      const isRecord =
        column.includes("[]") || column.includes("#)") || column.startsWith("runs of") || (tookBack && id.test(column));
      if (is.length !== serial.length) return is.length > serial.length && (isRecord || tookBack);
      if (id.test(column) && new Set(is).size === is.length && isSameColumn(masked(is), masked(serial))) return true;
      if (tookBack && (isRecord || this.#ends.every(({ facts }) => isSameColumn(facts.get(column), before))))
        return true;
      // A counter that has gone one further.
      return is.every(
        (value, at) =>
          value === serial[at] || (value === Number(serial[at]) + 1 && Number(serial[at]) >= Number(before[at] ?? 0)),
      );
    };
    const differing = alike.map((other) =>
      differingColumns(end.facts, other.facts).filter((column) => !isForgiven(column, other)),
    );
    // Numbers may come from different orders, because each service counts for itself. All else must come from one.
    const wrong = differing.map((columns, at) =>
      columns.filter(
        (column) =>
          differing.every((others) => others.includes(column)) ||
          !isSameColumn(masked(end.facts.get(column)), masked(alike[at]!.facts.get(column))),
      ),
    );
    return wrong.reduce((one, other) => (other.length < one.length ? other : one));
  }

  #inWords(end: End, unexplained: readonly string[]): string {
    const whole = this.#ends.filter(({ answers }) => answers.every((answer) => answer !== undefined));
    const timersIn = ({ reached }: End): number => reached.path.filter(({ kind }) => kind === "timer").length;
    const orders = new Map<string, End>();
    // Runs in which nobody is refused for another reason come first.
    const refusals = ({ kinds }: End): number => kinds.filter((kind) => kind === refused).length;
    for (const each of whole.toSorted((a, b) => timersIn(a) - timersIn(b) || refusals(a) - refusals(b))) {
      const order = orderOf(each.reached, timersIn(end) > 0);
      if (!orders.has(order) && orders.size < (this.#calls.length === 1 ? 3 : 2)) orders.set(order, each);
    }
    const columns = (
      unexplained.length > 0
        ? unexplained
        : [...new Set([...orders.values()].flatMap(({ facts }) => differingColumns(end.facts, facts)))]
    ).slice(0, 4);
    const lines = (title: string, { answers, facts }: End): string[] => [
      `${title}:`,
      ...answers.map(
        (answer, client) =>
          `  ${clientNames[client]} gets ${outcomeInWords(answer!).replace(/^an error/, "a refusal")}`,
      ),
      ...columns.map((column) => `  ${column}: ${columnInWords(column, facts.get(column))}`),
    ];
    return [
      `${this.#calls.map((call, client) => `${clientNames[client]} calls ${callInWords(call)}`).join(" while ")}${this.#calls.length === 1 ? " while a timer fires" : ""}`,
      ...lines("overlapping", end),
      ...[...orders].flatMap(([order, each]) => lines(order, each)),
    ].join("\n");
  }
}

const refused = "refused";
const refusing =
  /^(?:rejected|refused|denied|declined|busy|taken|sold.?out|full|invalid|failed|error|unavailable|insufficient|conflict)/i;

/** An answer without its numbers and lists. */
export function kindOf({ ok, value }: Outcome<unknown>): string {
  const { ok: isOk, success, error, result, status } = Object(value) as Record<string, unknown>;
  if ([value, result, status].some((each) => typeof each === "string" && refusing.test(each))) return refused;
  if (!ok || value === false || value === null || isOk === false || success === false || error) return refused;
  return [...factsOf([["", value]])]
    .flatMap(([column, values]) => (/\[\]|\.get\(|\.keys\(/.test(column) ? [] : `${column} ${masked(values).join()}`))
    .join();
}

export function isRefusal(answer: Outcome<unknown>): boolean {
  return kindOf(answer) === refused;
}

function masked(values: readonly unknown[] = []): string[] {
  return values.map((value) => (typeof value === "number" ? "#" : withoutNumbers(factInWords(value)))).sort();
}

/** The messages that were sent in a run, and the effects that were started. */
function deedsOf({ path, effects }: Reached): string[] {
  return [
    ...path.flatMap(({ kind, words }) =>
      kind === "call" ? [] : (/^\S+?\.([\w$]+)(?:\(| by itself)/.exec(words)?.[1] ?? []),
    ),
    ...effects.map(({ name, first }) => `${name} ${/refund|cancel|undo/.test(first)}`),
  ];
}

function orderOf({ path }: Reached, withTimers: boolean): string {
  const steps = path.flatMap(({ kind, client, words }) =>
    kind === "call"
      ? [client!]
      : kind === "timer" &&
          withTimers &&
          !path.some((other) => other.kind === "call" && other.words.startsWith(`${words.split(" ")[0]}(`))
        ? ["a timer"]
        : [],
  );
  return steps.length === 1 ? `${steps[0]} alone` : steps.join(", then ");
}

function columnInWords(column: string, values: readonly unknown[] = []): string {
  if (column.startsWith("runs of")) return String(values.length);
  if (values.length === 0) return "none";
  return values.length > 6 ? `${values.length} values` : values.map(factInWords).join(", ");
}

export function callInWords({ node, service, method, args, user }: ClientCall): string {
  const values = args.map((each) => valuesInWords([each])).join(", ");
  return `${node}/${service}.${method}(${values})${user === undefined ? "" : ` as ${valuesInWords([user])}`}`;
}
