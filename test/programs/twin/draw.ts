/**
 * Draws a program for the twins from a seed. As in ../draw.ts, each program has only a few themes and keys, so that they meet often.
 * Loops are not nested, and those over many keys call no further ones, so no turn comes near a limit of `direct`.
 */
import { Random } from "../../lib/random.ts";
import { members, moments, owners, paths } from "./program.ts";
import type { Event, Kill, Message, Program, Query, Script, Selection, Step } from "./program.ts";
import { searches } from "./selection-judge.ts";

type Operation = Step["op"];

/** A word that is named several times is drawn more often. */
const words = <T extends string = Operation>(text: string) => text.split(/\s+/) as T[];

const always = words("set add call call make try try show page");
const themes: readonly (readonly [operations: string, events: string])[] = [
  ["put put delete delete array array record bytes rich entries entries show", "audit snapshot"],
  ["box box freeze hold hold rich put show", "audit"],
  ["drain drain each join count ifCount ifResult ifValue page grow", "rebuild"],
  ["label label label label alias holders holders overflow", "rebuild request"],
  ["label label label alias alias swap holders", "upgrade upgrade"],
  ["brittle brittle restless job grow read join each ifResult finally", "upgrade upgrade"],
  ["job job job release release cancel cancel", "message audit"],
  ["timer timer timer alarm alarm stop", "audit compact"],
  ["effect effect tell tell send send finally", "message"],
  ["end end erase make make make count", "request"],
  ["learn learn learn learn grow read", "request"],
  ["refuse throw finally finally try overflow ifValue", "message"],
  ["restless restless read read join grow", "desk desk desk desk"],
  ["learn learn learn restless restless box freeze label holders count refuse", "rebuild upgrade"],
  ["select select select select topic topic topic", "request rebuild compact"],
  ["select select select select topic topic erase make", "request upgrade"],
];
const reading = new Set(
  words("show page select count holders global read join try finally ifValue ifCount ifResult refuse"),
);
const loops = new Set(words("entries each join drain crowd"));
const calling = new Set(words("call make read ifResult"));
const withOther = new Set(words("finally ifValue ifCount ifResult"));
const nesting = new Set([...loops, ...calling, ...withOther, ...words("try hold timer")]);
/** A turn may have only 100 failed calls that freeze or delete, and the others would make long answers. */
const notInBulk = new Set([...nesting, ...words("freeze delete show global page select")]);
const withoutOperand = new Set(
  words("add swap show global refuse throw freeze brittle restless alarm stop release cancel end erase"),
);
const maxDepth = 4;

/** Where a script stands. */
interface Context {
  readonly depth: number;
  readonly onlyReads?: boolean;
  readonly isInLoop?: boolean;
  readonly isBulk?: boolean;
}

export function drawProgram(seed: number): Program {
  return new Drawing(seed).program();
}

class Drawing {
  readonly #seed: number;
  readonly #random: Random;
  readonly #isUndivided: boolean;
  readonly #operations = [...always];
  readonly #events = words<Event["op"]>("request request request request request message");
  readonly #members: readonly string[];
  readonly #owner: string;
  #crowdsLeft: number;

  constructor(seed: number) {
    const random = new Random(seed);
    this.#seed = seed;
    this.#random = random;
    this.#isUndivided = random.chance(20);
    this.#owner = random.from(owners);
    this.#members = ["", ...this.#some(2, 5, () => random.from(members.slice(1)))];
    this.#crowdsLeft = random.chance(6) ? 2 : 0;
    for (const [operations, events] of this.#some(1, 4, () => random.from(themes))) {
      this.#operations.push(...words(operations));
      this.#events.push(...words<Event["op"]>(events));
    }
    if (this.#isUndivided) this.#operations.push("global");
  }

  program(): Program {
    const random = this.#random;
    const births = [...new Set(this.#members)].map(
      (member, index): Event => ({
        op: "request",
        to: this.#owner + member,
        via: "make",
        body: [...this.#labels(index), ...this.#script({ depth: maxDepth })],
      }),
    );
    return {
      seed: this.#seed,
      ...(this.#isUndivided && { isUndivided: true }),
      ...(random.chance(15) && { bornLabel: "x" }),
      watched: this.#some(0, 2, () => this.#message("read")),
      history: [
        ...births,
        ...this.#some(6, 18, () => ({ ...this.#event(), ...(random.chance(20) && { kill: this.#kill() }) })),
      ],
    };
  }

  #some<T>(min: number, max: number, draw: () => T): T[] {
    return Array.from({ length: min + this.#random.below(max - min + 1) }, draw);
  }

  /** Each key begins with the label that its neighbour has as an alias, so the rows of two versions can be mistaken for each other. */
  #labels(n: number): Script {
    if (!this.#operations.includes("alias")) return [];
    return [
      { op: "label", n },
      { op: "alias", n: n + 1 },
    ];
  }

  /** A short script that random steps would seldom give, if the program has its theme. */
  #motif(op: Event["op"]): Partial<Message> {
    const random = this.#random;
    if (op === "upgrade" && this.#operations.includes("alias")) return { via: "call", body: [{ op: "swap" }] };
    if (!this.#operations.includes("end") || random.chance(70)) return {};
    const birth: Step = { op: "try", body: [{ op: "make", to: random.from(["/tasks/3", "/tasks/3", "/items/4"]) }] };
    return { via: "make", body: [{ op: "call", to: "", body: [{ op: random.from(words("end end erase")) }] }, birth] };
  }

  #kill(): Kill {
    const random = this.#random;
    const atMs = random.from([0, 0, 0, moments.resume - 1, moments.timers - 1]);
    return { atMs, machine: random.below(2), operations: random.below(12), losesPower: random.chance(50) };
  }

  #event(): Event {
    const random = this.#random;
    const op = random.from(this.#events);
    if (op === "desk") return { op, agent: random.below(2), desk: random.below(3), joins: random.chance(50) };
    if (op === "audit" || op === "snapshot" || op === "compact") return { op };
    const mayAsk = op === "message" && this.#operations.some((each) => each === "release" || each === "end");
    const via =
      mayAsk && random.chance(50) ? "ask" : random.from(words<Message["via"]>("make make make call call later read"));
    return { op, ...this.#message(via), ...(random.chance(40) && this.#motif(op)) };
  }

  #message(via: Message["via"]): Message {
    const random = this.#random;
    const to = random.chance(90) ? this.#owner + random.from(this.#members) : random.from(paths);
    const body = this.#script({ depth: 0, onlyReads: via === "read" });
    return { to, via, body, ...(via === "later" && { other: this.#script({ depth: 0 }) }) };
  }

  #script(context: Context): Script {
    const { depth, onlyReads, isInLoop, isBulk } = context;
    const mayNest = this.#random.below(maxDepth) >= depth;
    const fits = (op: Operation): boolean =>
      (mayNest || !nesting.has(op)) &&
      (!onlyReads || reading.has(op)) &&
      !(isInLoop && loops.has(op)) &&
      !(isBulk && notInBulk.has(op));
    const operations = [...this.#operations, ...(onlyReads ? words("read join count select") : [])].filter(fits);
    const script = this.#some(1, depth === 0 ? 5 : 3, () => this.#step(this.#random.from(operations), context));
    if (depth > 0 || onlyReads || this.#crowdsLeft === 0 || this.#random.chance(70)) return script;
    this.#crowdsLeft--;
    return [this.#step("crowd", context), ...script];
  }

  #callee(depth: number): string {
    const random = this.#random;
    if (depth > 0 && random.chance(25)) return "back";
    if (this.#isUndivided && random.chance(20)) return random.from(paths);
    return random.from(random.chance(90) ? this.#members : members);
  }

  #query(limit: number): Query {
    const random = this.#random;
    return {
      kind: random.chance(70) ? "items" : "tasks",
      groups: random.from([[0], [1], [0, 1], [1, 0]]),
      limit,
      ...(random.chance(20) && { offset: 1 + random.below(2) }),
      ...(random.chance(30) && { reverse: true }),
      ...(random.chance(15) && { from: [1] as const }),
    };
  }

  #selection(): Selection {
    const random = this.#random;
    const { from: _, ...query } = this.#query(1 + random.below(4));
    return {
      ...query,
      ask: random.from(words<Selection["ask"]>("pages pages best best count sum sumBy")),
      ...(random.chance(20) && { from: random.below(3) }),
      ...(random.chance(20) && { below: 1 + random.below(4) }),
      ...(random.chance(40) && { hidden: random.below(4) }),
      ...(random.chance(60) && { search: random.from(Object.keys(searches)), anyTerm: random.chance(40) }),
    };
  }

  /** A script that often fails after its other steps. */
  #failing(context: Context): Script {
    const failure: Step = { op: this.#random.chance(75) ? "refuse" : "throw" };
    const endings: Script[] = [[], [failure], [failure], [{ op: "ifValue", body: [failure] }]];
    return [...this.#script(context), ...this.#random.from(endings)];
  }

  #step(op: Operation, context: Context): Step {
    const random = this.#random;
    const n = random.below(12);
    const to = this.#callee(context.depth);
    const onlyReads = context.onlyReads || op === "read" || op === "join";
    const inner = { depth: context.depth + 1, onlyReads, isInLoop: context.isInLoop || loops.has(op) };
    switch (op) {
      case "page":
        return { op, query: this.#query(1 + random.below(5)) };
      case "select":
        return { op, selection: this.#selection() };
      case "each":
        return { op, query: this.#query(3), body: this.#failing(inner) };
      case "join":
        return random.chance(50)
          ? { op, query: this.#query(200) }
          : { op, query: this.#query(3), body: this.#script(inner) };
      case "drain":
        return { op, n, body: this.#script({ ...inner, isBulk: true }) };
      case "crowd":
        return { op, n, body: random.chance(50) ? [] : this.#failing({ ...inner, isBulk: true }) };
      case "call":
      case "make":
      case "read":
        return { op, to, body: this.#script(inner) };
      case "try": {
        const call: Step = { op: onlyReads ? "read" : random.from(words("call make")), to, body: this.#failing(inner) };
        const body = random.chance(25) ? [...this.#script(inner), call] : [call];
        return { op, body, other: random.chance(50) ? this.#script(inner) : [] };
      }
      default:
        return {
          op,
          ...(!withoutOperand.has(op) && { n }),
          ...(calling.has(op) && { to }),
          ...(nesting.has(op) && { body: this.#script(inner) }),
          ...(withOther.has(op) && { other: this.#script(inner) }),
        };
    }
  }
}
