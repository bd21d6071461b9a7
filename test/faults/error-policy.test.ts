/**
 * F16, docs/guide/failures.md row by row: a handler that throws, for each way an input can come. How often it is tried again and when,
 * who waits meanwhile and who does not, in which order the rest follows, who is told. Method: simulated nodes and virtual time.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { idOf } from "#maceken/heap/objects/mark.js";
import {
  app,
  type MaceKenError,
  ref,
  Rejection,
  Service,
  type Exclusive,
  type Messages,
  type Outcome,
} from "#maceken/index.js";
import { suspendedCallReports, suspendedCallText } from "#maceken/observe/state/suspended.js";
import type { DeadLetter } from "#maceken/turn/state/node-state.js";
import type { KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { waitingCalls } from "#maceken/turn/state/waiting-calls.js";
import { Counter, declaring } from "../lib/services.ts";
import { codeOf, TestNode, TestWorld } from "../lib/test-world.ts";

/** Tries of the bad input, in virtual time: seen from outside of the heap, since a try that fails leaves nothing in it. */
let tries: number[] = [];
let clock = (): number => 0;
/** Undefined: the bad input always fails. */
let failsUpTo = Infinity;

function tryBad(what: string): void {
  if (what !== "bad") return;
  tries.push(clock());
  if (tries.length <= failsUpTo) throw new Error("a bad one");
}

const effects = { outside: ([what]: [what: string]) => what };

class Desk extends Service<typeof effects> {
  static readonly messages: Messages<Desk> = {
    begin: true,
    sendTo: true,
    sendToBoth: true,
    do: true,
    quietly: true,
    guarded: { guard: (desk) => desk.open, otherwise: "defer" },
    openUp: true,
  };
  open = false;
  seen: string[] = [];
  outcomes: string[] = [];

  #see(what: string): void {
    this.seen.push(what);
  }
  do(what: string): string {
    tryBad(what);
    this.#see(what);
    if (what === "rejected") throw new Rejection("no");
    return what;
  }
  quietly(what: string): void {
    this.do(what);
  }
  guarded(what: string): void {
    this.do(what);
  }
  openUp(): void {
    this.open = true;
  }
  /** First to the desk, then to its annexe. */
  sendToBoth(other: string, first: string, ...whats: string[]): void {
    this.sendTo(other, first);
    for (const what of whats) ref<Desk>(`${other}/annexe`).quietly(what);
    this.sendTo(other, "behind it");
  }
  sendTo(other: string, ...whats: string[]): void {
    for (const what of whats) this.turn.when(ref<Desk>(`${other}/desk`).do(what), this.onOutcome, what);
  }
  begin(kind: "timer" | "self" | "effect" | "continuation", ...whats: string[]): void {
    for (const what of whats) {
      if (kind === "timer") this.turn.schedule(this.quietly, 1, what);
      else if (kind === "self") this.turn.send(this.quietly, what);
      else if (kind === "effect") this.turn.when(this.turn.outside("outside", what), this.onEffect, what);
      else this.turn.when(ref<Desk>("b/desk").do(`for ${what}`), this.onContinuation, what);
    }
  }
  private onOutcome(outcome: Outcome<unknown>, what: string): void {
    this.outcomes.push(`${what}: ${codeOf(outcome)}`);
  }
  private onEffect(_: Outcome<unknown>, what: string): void {
    this.do(what);
  }
  private onContinuation(_: Outcome<unknown>, what: string): void {
    this.do(what);
  }
}

const deskApp = app({ version: 1, failure: "answer" })
  .service("desk", () => new Desk())
  .service("annexe", () => new Desk())
  .outside(effects) as unknown as AppDefinition;

interface Office {
  readonly test: TestWorld;
  readonly a: TestNode;
  readonly b: TestNode;
  readonly c: TestNode;
}

function office(fails: number, limits?: Partial<KernelLimits>): Office {
  const test = new TestWorld();
  const names = ["a", "b", "c"];
  const [a, b, c] = names.map((name) =>
    test.node(
      name,
      deskApp,
      names.filter((other) => other !== name),
      limits,
    ),
  ) as [TestNode, TestNode, TestNode];
  test.pass(100);
  tries = [];
  failsUpTo = fails;
  clock = () => test.world.nowMs;
  return { test, a, b, c };
}

const deskOf = (node: TestNode): Desk => node.service<Desk>("desk");
const pauses = (): number[] => tries.slice(1).map((at, i) => at - tries[i]!);
const lettersOf = (node: TestNode): DeadLetter[] => [...node.kernel.state.dead.values()] as DeadLetter[];

describe("a handler that throws", () => {
  it("F16: a peer's message: tried again after 10, 100 and 1,000 ms, then parked; later messages of that peer to this service wait, nobody else", () => {
    const { test, a, b, c } = office(Infinity);
    a.ask("desk.sendTo", ["b", "first", "bad", "second", "third"]);
    test.pass(50);
    assert.deepEqual(deskOf(b).seen, ["first"]);
    c.ask("desk.sendTo", ["b", "of c"]);
    b.ask("desk.begin", ["timer", "of a timer"]);
    assert.equal(b.value("desk.do", "of a client"), "of a client");
    test.pass(100);
    assert.deepEqual([...deskOf(b).seen].sort(), ["first", "of a client", "of a timer", "of c"].sort());
    test.pass(3_000);
    assert.deepEqual(pauses(), [10, 100, 1000]);
    assert.deepEqual(
      deskOf(b).seen.filter((what) => !what.startsWith("of ")),
      ["first", "second", "third"],
      "in order",
    );
    assert.deepEqual(deskOf(a).outcomes, ["first: ok", "bad: MK_PARKED", "second: ok", "third: ok"]);
    const [letter] = lettersOf(b);
    assert.equal(letter!.attempts, 4);
    assert.match(letter!.error, /a bad one/);
  });

  it("F16: a peer's message that succeeds at a later try keeps its place", () => {
    const { test, a, b } = office(2);
    a.ask("desk.sendTo", ["b", "first", "bad", "second"]);
    test.pass(3_000);
    assert.deepEqual(deskOf(b).seen, ["first", "bad", "second"]);
    assert.deepEqual(deskOf(a).outcomes, ["first: ok", "bad: ok", "second: ok"]);
    assert.equal(b.kernel.state.dead.size, 0);
  });

  it("F16: a peer's message: what this peer sent to another service goes on, in order", () => {
    const { test, a, b } = office(Infinity);
    const many = Array.from({ length: 200 }, (_, i) => `${i}`);
    a.ask("desk.sendToBoth", ["b", "bad", ...many]);
    test.pass(50);
    assert.deepEqual(b.service<Desk>("annexe").seen, many);
    assert.deepEqual(deskOf(b).seen, []);
    test.pass(3_000);
    assert.deepEqual(deskOf(b).seen, ["behind it"]);
    assert.deepEqual(deskOf(a).outcomes, ["bad: MK_PARKED", "behind it: ok"]);
  });

  it("F16: messages that stepped aside keep their order over a crash, also with those that come later", () => {
    const { test, a, b } = office(3);
    a.ask("desk.sendTo", ["b", "bad", "second", "third"]);
    test.pass(60);
    assert.equal(b.kernel.state.local.size, 3, "they wait aside");
    b.restart();
    a.ask("desk.sendTo", ["b", "fourth"]);
    test.pass(3_000);
    assert.deepEqual(deskOf(b).seen, ["bad", "second", "third", "fourth"]);
    assert.deepEqual(deskOf(a).outcomes, ["bad: ok", "second: ok", "third: ok", "fourth: ok"]);
  });

  it("F16: ten inputs that always fail delay a healthy one of their kind by less than 50 ms", () => {
    for (const kind of ["timer", "effect", "continuation"] as const) {
      const { test, a, b } = office(Infinity);
      const bad = Array.from({ length: 10 }, () => "bad");
      // What continues a call belongs to the order of the peer and the service: its neighbour is another service.
      a.ask("desk.begin", [kind, ...bad]);
      a.ask(kind === "continuation" ? "annexe.begin" : "desk.begin", [kind, "healthy"]);
      test.pass(49);
      const healthy = kind === "continuation" ? a.service<Desk>("annexe") : deskOf(a);
      assert.deepEqual(healthy.seen, ["healthy"], kind);
      test.pass(30_000);
      assert.equal(lettersOf(a).length, 10, kind);
      assert.equal(b.kernel.state.local.size, 0);
    }
  });

  for (const kind of ["timer", "self", "effect"] as const) {
    it(`F16: ${kind === "self" ? "a message to itself: the same; later ones to the same service wait, nothing else" : `${kind === "timer" ? "a timer" : "an effect's outcome"}: the same; nothing waits behind it`}`, () => {
      const { test, a } = office(Infinity);
      a.ask("desk.begin", [kind, "first", "bad", "second"]);
      test.pass(50);
      assert.deepEqual(deskOf(a).seen, kind === "self" ? ["first"] : ["first", "second"]);
      a.ask("desk.begin", [kind === "self" ? "timer" : "self", "of another kind"]);
      assert.equal(a.value("desk.do", "of a client"), "of a client");
      assert.ok(deskOf(a).seen.includes("of another kind"));
      test.pass(3_000);
      assert.deepEqual(pauses(), [10, 100, 1000]);
      assert.deepEqual(
        deskOf(a).seen.filter((what) => !what.startsWith("of ")),
        ["first", "second"],
      );
      assert.equal(lettersOf(a).length, 1);
    });
  }

  it("F16: a continuation: as the peer's message that it is", () => {
    const { test, a, b } = office(Infinity);
    a.ask("desk.begin", ["continuation", "first", "bad", "second"]);
    test.pass(50);
    assert.deepEqual(deskOf(a).seen, ["first"]);
    b.ask("desk.sendTo", ["a", "a message behind the outcomes"]);
    assert.equal(a.value("desk.do", "of a client"), "of a client");
    test.pass(3_000);
    assert.deepEqual(pauses(), [10, 100, 1000]);
    assert.deepEqual(
      deskOf(a).seen.filter((what) => !what.startsWith("of ")),
      ["first", "second", "a message behind the outcomes"],
    );
    assert.equal(lettersOf(a).length, 1);
  });

  it("F16: a deferred message: tried again and parked; nothing waits behind it", () => {
    const { test, a, b } = office(Infinity);
    a.ask("desk.sendTo", ["b", "before"]);
    for (const what of ["one", "bad", "two"]) b.ask("desk.guarded", [what]);
    test.pass(50);
    assert.deepEqual(deskOf(b).seen, ["before"]);
    b.ask("desk.openUp");
    test.pass(50);
    assert.deepEqual(deskOf(b).seen, ["before", "one", "two"]);
    assert.equal(b.value("desk.do", "of a client"), "of a client");
    test.pass(3_000);
    assert.deepEqual(pauses(), [10, 100, 1000]);
    assert.deepEqual(
      deskOf(b).seen.filter((what) => !what.startsWith("of ")),
      ["before", "one", "two"],
    );
  });

  it("F16: a request from outside: not tried again, told at once; the next one runs", () => {
    const { test, a } = office(Infinity);
    const bad = a.ask("desk.do", ["bad"]);
    const good = a.ask("desk.do", ["good"]);
    test.pass(5);
    assert.equal(codeOf(a.answerOf(bad)!), "MK_HANDLER_FAILED");
    assert.equal(codeOf(a.answerOf(good)!), "ok");
    test.pass(3_000);
    assert.equal(tries.length, 1);
    assert.equal(a.kernel.state.dead.size, 0);
  });

  it("F16: a rejection is an answer: undone, told, never tried again, and no dead letter", () => {
    const { test, a, b } = office(Infinity);
    a.ask("desk.sendTo", ["b", "first", "rejected", "second"]);
    test.pass(100);
    assert.deepEqual(deskOf(a).outcomes, ["first: ok", "rejected: rejection", "second: ok"]);
    assert.deepEqual(deskOf(b).seen, ["first", "second"]);
    assert.equal(b.kernel.state.dead.size, 0);
  });

  it("F16: tries do not survive a restart: the message comes again and has all its tries", () => {
    const { test, a, b } = office(Infinity);
    a.ask("desk.sendTo", ["b", "bad", "second"]);
    test.pass(60);
    assert.equal(tries.length, 2);
    b.restart();
    test.pass(3_000);
    assert.equal(tries.length, 6);
    assert.deepEqual(deskOf(a).outcomes, ["bad: MK_PARKED", "second: ok"]);
  });

  for (const limit of [{ maxDeadLetters: 1 }, { maxDeadLetterBytes: 1 }])
    it(`F16: when dead letters have reached their limit (${Object.keys(limit)[0]}), what fails keeps its place and is tried on; nothing is lost, others go on`, () => {
      const { test, a, b, c } = office(Infinity, limit);
      a.ask("desk.sendTo", ["b", "bad", "bad", "behind it"]);
      test.pass(3_000);
      assert.deepEqual([lettersOf(b).length, deskOf(a).outcomes.length, deskOf(b).seen], [1, 1, []]);
      tries = [];
      test.pass(35_000);
      assert.deepEqual(pauses(), [10_000, 10_000]);
      assert.deepEqual(
        b.node.notes
          .map(({ message }) => message)
          .filter((each) => each.includes("failed"))
          .slice(0, 5),
        [1, 2, 3, 4, 1].map((attempt) => `desk.do failed (try ${attempt}): a bad one`),
      );
      assert.ok(b.node.notes.some(({ code }) => code === "MK_DEAD_LETTERS_FULL"));
      c.ask("desk.sendTo", ["b", "of c"]);
      test.pass(100);
      assert.deepEqual(deskOf(b).seen, ["of c"]);
      const [id] = [...b.kernel.state.dead.keys()];
      test.world.operate(b.node, { kind: "dropDeadLetter", id: id! });
      test.pass(11_000);
      assert.deepEqual(deskOf(b).seen, ["of c", "behind it"]);
      assert.equal(lettersOf(b).length, 1);
      assert.deepEqual(deskOf(a).outcomes, ["bad: MK_PARKED", "bad: MK_PARKED", "behind it: ok"]);
    });

  it("F16: a dead letter that is tried again is a new input, behind everything consumed; its caller is not told again", () => {
    const { test, a, b } = office(4);
    a.ask("desk.sendTo", ["b", "bad", "second"]);
    test.pass(3_000);
    const [id] = [...b.kernel.state.dead.keys()];
    test.world.operate(b.node, { kind: "retryDeadLetter", id: id! });
    test.pass(100);
    assert.deepEqual(deskOf(b).seen, ["second", "bad"]);
    assert.equal(b.kernel.state.dead.size, 0);
    assert.deepEqual(deskOf(a).outcomes, ["bad: MK_PARKED", "second: ok"]);
  });
});

/** Fails until it is repaired: what the tests below deploy. */
let isBroken = true;
const mend = (text: string): string => {
  if (isBroken) throw new Error("a bug");
  return text;
};

class Depot extends Service {
  static readonly messages: Messages<Depot> = {
    mend: { failure: "hold" },
    mendLater: { failure: "hold" },
    mendAfterSleep: { failure: "hold" },
    mendInTime: { failure: "hold" },
    mendTold: true,
    ask: true,
    tell: true,
    part: true,
    sleep: true,
  };
  /** Undone with each try. */
  begun: string[] = [];
  answers: string[] = [];

  mend(what: string): string {
    this.begun.push(what);
    return mend(`${what} mended`);
  }
  async mendLater(what: string): Promise<string> {
    this.begun.push(`${what} begun`);
    const part = await ref<Depot>("c/depot").part(what);
    this.begun.push(`${what} has its part`);
    return mend(`${what} mended with ${part}`);
  }
  async mendAfterSleep(what: string): Promise<string> {
    try {
      await this.turn.sleep(10);
      return mend(`${what} mended`);
    } finally {
      this.begun.push(`${what} over`);
    }
  }
  async mendInTime(what: string): Promise<string> {
    try {
      return await this.turn.within(10, ref<Depot>("c/depot").sleep());
    } catch (error) {
      return mend(`${what} ${(error as { code: string }).code === "MK_TIMED_OUT" ? "too late" : "?"} mended`);
    }
  }
  async mendTold(what: string): Promise<string> {
    await this.turn.sleep(10);
    return mend(what);
  }
  async sleep(): Promise<string> {
    await this.turn.sleep("1 d");
    return "late";
  }
  part(what: string): string {
    return `a part for ${what}`;
  }
  tell(what: string): void {
    ref<Depot>("b/depot").mendAfterSleep(what);
  }
  ask(method: "mend" | "mendLater" | "mendAfterSleep" | "mendInTime", ...whats: string[]): void {
    for (const what of whats) this.turn.when(ref<Depot>("b/depot")[method](what), this.onAnswer, what);
  }
  private onAnswer(outcome: Outcome<string>, what: string): void {
    this.answers.push(outcome.ok ? outcome.value : `${what}: ${codeOf(outcome)}`);
  }
}

const depotApp = app({ version: 1, failure: "answer" }).service("depot", () => new Depot()) as unknown as AppDefinition;

function depots(limits?: Partial<KernelLimits>): {
  readonly test: TestWorld;
  readonly a: TestNode;
  readonly b: TestNode;
} {
  const test = new TestWorld();
  const names = ["a", "b", "c"];
  const [a, b] = names.map((name) =>
    test.node(
      name,
      depotApp,
      names.filter((other) => other !== name),
      limits,
    ),
  ) as [TestNode, TestNode];
  test.pass(100);
  isBroken = true;
  return { test, a, b };
}

const depotOf = (node: TestNode): Depot => node.service<Depot>("depot");
const operate = (test: TestWorld, node: TestNode, kind: "retryDeadLetter" | "dropDeadLetter"): void => {
  for (const id of node.kernel.state.dead.keys()) test.world.operate(node.node, { kind, id });
  test.pass(3_000);
};

describe('a failure with `failure: "hold"`', () => {
  for (const [method, begun] of [
    ["mend", []],
    ["mendLater", ["lamp begun", "radio begun"]],
    ["mendAfterSleep", []],
  ] as const) {
    it(`${method}: the callers wait, over a crash too, until the repaired code has answered them`, () => {
      const { test, a, b } = depots();
      a.ask("depot.ask", [method, "lamp", "radio"]);
      test.pass(10_000);
      assert.equal(lettersOf(b).length, 2);
      assert.deepEqual([depotOf(b).begun, depotOf(a).answers], [begun, []]);
      operate(test, b, "retryDeadLetter");
      assert.equal(lettersOf(b).length, 2, "it fails again, and is held again");
      b.restart();
      isBroken = false;
      operate(test, b, "retryDeadLetter");
      const end = method === "mendLater" ? (what: string): string => ` with a part for ${what}` : () => "";
      assert.deepEqual(
        depotOf(a).answers,
        ["lamp", "radio"].map((what) => `${what} mended${end(what)}`),
      );
      assert.equal(b.kernel.state.dead.size, 0);
      assert.equal(b.kernel.state.suspended?.size ?? 0, 0);
    });
  }

  it("a call that is dropped ends: its `finally` blocks run, and its caller gets MK_PARKED", () => {
    const { test, a, b } = depots();
    a.ask("depot.ask", ["mend", "lamp"]);
    a.ask("depot.ask", ["mendAfterSleep", "radio"]);
    test.pass(10_000);
    operate(test, b, "dropDeadLetter");
    assert.deepEqual([...depotOf(a).answers].sort(), ["lamp: MK_PARKED", "radio: MK_PARKED"]);
    assert.deepEqual(depotOf(b).begun, ["radio over"]);
    assert.equal(b.kernel.state.dead.size, 0);
    assert.equal(b.kernel.state.suspended?.size, 0);
  });

  it("a call of which nobody waits for the answer leaves no other letter when it is dropped", () => {
    const { test, a, b } = depots();
    a.ask("depot.tell", ["lamp"]);
    test.pass(10_000);
    assert.equal(lettersOf(b).length, 1);
    operate(test, b, "dropDeadLetter");
    assert.deepEqual([lettersOf(b).length, b.kernel.state.suspended!.size], [0, 0]);
  });

  it("a held call that is cancelled ends; its letter stays for people, and cannot run again", () => {
    const { test, a, b } = depots();
    a.ask("depot.ask", ["mendAfterSleep", "radio"]);
    test.pass(10_000);
    const [report] = suspendedCallReports(b.kernel.state, 1).calls;
    assert.match(suspendedCallText(report!), /waits for an operator, because it has failed/);
    for (const { promise } of waitingCalls(b.kernel.state))
      test.world.operate(b.node, { kind: "cancelCall", id: idOf(promise) });
    test.pass(100);
    assert.deepEqual(depotOf(a).answers, ["radio: MK_CANCELLED"]);
    operate(test, b, "retryDeadLetter");
    assert.equal(lettersOf(b).length, 1);
    operate(test, b, "dropDeadLetter");
    assert.deepEqual([lettersOf(b).length, depotOf(a).answers.length], [0, 1]);
  });

  it("a bug in the code for a time limit: the call goes on as after that limit", () => {
    const { test, a, b } = depots();
    a.ask("depot.ask", ["mendInTime", "radio"]);
    test.pass(10_000);
    isBroken = false;
    operate(test, b, "retryDeadLetter");
    assert.deepEqual(depotOf(a).answers, ["radio too late mended"]);
  });

  it("a request from outside for whose letter there is no room has left no trace, and may be repeated", () => {
    const { test, b } = depots({ maxDeadLetters: 1 });
    for (const key of ["1", "2"]) assert.equal(codeOf(b.call("depot.mend", ["lamp"], { key })), "MK_HELD_BACK");
    assert.deepEqual([lettersOf(b).length, b.kernel.state.keys.size], [1, 1]);
    isBroken = false;
    assert.deepEqual(b.call("depot.mend", ["lamp"], { key: "2" }), { ok: true, value: "lamp mended" });
    assert.ok(test);
  });

  it("a request from outside: with a key it may ask again and gets the answer in the end; without one it is told at once", () => {
    const { test, b } = depots();
    assert.equal(codeOf(b.call("depot.mend", ["lamp"])), "MK_HANDLER_FAILED");
    assert.equal(b.kernel.state.dead.size, 0);
    const key = "order 17";
    assert.equal(codeOf(b.call("depot.mend", ["lamp"], { key })), "MK_HELD_BACK");
    assert.equal(codeOf(b.call("depot.mend", ["lamp"], { key })), "MK_HELD_BACK");
    assert.equal(lettersOf(b).length, 1);
    b.restart();
    isBroken = false;
    operate(test, b, "retryDeadLetter");
    assert.deepEqual(b.call("depot.mend", ["lamp"], { key }), { ok: true, value: "lamp mended" });
    assert.deepEqual(depotOf(b).begun, ["lamp"]);
  });

  it("a request without a key that has waited is told as well, and goes on without its caller: what it has begun is not left half done", () => {
    const { test, b } = depots();
    const waiting = b.ask("depot.mendAfterSleep", ["radio"]);
    test.pass(10_000);
    const told = b.answerOf(waiting)!;
    assert.equal(codeOf(told), "MK_HANDLER_FAILED");
    assert.match((told.error as MaceKenError).remedy, /Do not repeat the request/);
    assert.deepEqual([lettersOf(b).length, depotOf(b).begun], [1, []]);
    b.restart();
    isBroken = false;
    operate(test, b, "retryDeadLetter");
    assert.deepEqual(
      [depotOf(b).begun, b.kernel.state.dead.size, b.kernel.state.suspended?.size],
      [["radio over"], 0, 0],
    );
  });

  it("a whole app may hold failures; a client that waits for an async handler gets 503 when it fails", () => {
    const test = new TestWorld();
    const node = test.node(
      "b",
      app({ version: 1, failure: "hold" }).service("depot", () => new Depot()),
    );
    test.pass(100);
    isBroken = true;
    const waiting = node.ask("depot.mendTold", ["lamp"], { key: "1" });
    test.pass(10_000);
    assert.equal(codeOf(node.answerOf(waiting)!), "MK_HELD_BACK");
    isBroken = false;
    operate(test, node, "retryDeadLetter");
    assert.deepEqual(node.call("depot.mendTold", ["lamp"], { key: "1" }), { ok: true, value: "lamp" });
  });
});

class Post extends Service {
  static readonly messages: Messages<Post> = {
    send: true,
    sendLong: true,
    take: true,
    deliver: true,
    resist: true,
    begin: true,
  };
  delivered = 0;
  take(_: string): void {
    this.delivered++;
  }
  send(service: string, method: string, count: number): void {
    const other = ref<Record<string, (what: string) => void>>(`b/${service}`);
    for (let i = 0; i < count; i++) other[method]!(`parcel ${i}`);
  }
  sendLong(length: number): void {
    ref<Record<string, (what: string) => void>>("b/post")["missing"]!("x".repeat(length));
  }
  async deliver(what: string): Promise<void> {
    const parcel = { what };
    this.delivered++;
    await this.turn.sleep(10);
    throw new Error(`${parcel.what} is lost`);
  }
  async resist(_: string): Promise<void> {
    try {
      await this.turn.sleep("1 d");
    } finally {
      this.fail();
    }
  }
  begin(): void {
    void this.deliver("one that nobody waits for");
    this.turn.every(this.fail, 10_000);
  }
  private fail(): void {
    throw new Error("every time");
  }
}

const postApp = (names: readonly string[]): AppDefinition => {
  let made = app({ version: names.length, failure: "answer" });
  for (const name of names) made = made.service(name, () => new Post()) as never;
  return made as unknown as AppDefinition;
};

it("a call that may wait for an operator needs a bound if it keeps others waiting", () => {
  const start = (exclusive: Exclusive<Counter>): unknown => {
    const Till = declaring(Counter, { messages: { addLater: true }, exclusive });
    return new TestWorld().node(
      "a",
      app({ version: 1, failure: "hold" }).service("till", () => new Till()),
    );
  };
  assert.throws(() => start(true), { code: "MK_SERVICE_INVALID", message: /Declared\.addLater would keep the other/ });
  start({ messages: true, maxMs: "1 s" });
});

describe("a failure of which nobody else learns", () => {
  function posts(limits?: Partial<KernelLimits>): {
    readonly test: TestWorld;
    readonly a: TestNode;
    readonly b: TestNode;
  } {
    const test = new TestWorld();
    const a = test.node("a", postApp(["post"]), ["b"]);
    const b = test.node("b", postApp(["post"]), ["a"], limits);
    test.pass(100);
    return { test, a, b };
  }
  const inputsOf = (node: TestNode): Record<string, unknown>[] =>
    lettersOf(node).map(({ input }) => input as unknown as Record<string, unknown>);

  it("an async handler of a one-way message leaves a dead letter that says where it was, with its variables", () => {
    const { test, a, b } = posts();
    a.ask("post.send", ["post", "deliver", 1]);
    test.pass(1_000);
    const [input] = inputsOf(b);
    assert.equal(b.service<Post>("post").delivered, 1, "what came before the wait stays");
    assert.deepEqual([input!["what"], input!["args"]], ["post.deliver", ["parcel 0"]]);
    assert.deepEqual(input!["sender"], { kind: "node", name: "a" });
    const { title, line, locals } = input!["waited"] as Record<string, unknown>;
    assert.deepEqual(
      [title, { ...(locals as object) }],
      ["Post.deliver", { parcel: { what: "parcel 0" }, what: "parcel 0" }],
    );
    assert.ok((line as number) > 0);
    assert.match(lettersOf(b)[0]!.error, /parcel 0 is lost/);
  });

  it("while there are too many dead letters, the handler stays where it was, and is tried on", () => {
    const { test, a, b } = posts({ maxDeadLetters: 1 });
    a.ask("post.send", ["post", "deliver", 2]);
    test.pass(30_000);
    assert.deepEqual([lettersOf(b).length, b.kernel.state.suspended!.size], [1, 1]);
    operate(test, b, "dropDeadLetter");
    test.pass(10_000);
    assert.deepEqual([lettersOf(b).length, b.kernel.state.suspended!.size], [1, 0]);
  });

  it("a call that an operator cancels ends, however many dead letters there are", () => {
    const { test, a, b } = posts({ maxDeadLetters: 1 });
    a.ask("post.send", ["post", "deliver", 1]);
    a.ask("post.send", ["post", "resist", 1]);
    test.pass(1_000);
    for (const { promise } of waitingCalls(b.kernel.state))
      test.world.operate(b.node, { kind: "cancelCall", id: idOf(promise) });
    test.pass(1_000);
    assert.deepEqual([lettersOf(b).length, b.kernel.state.suspended!.size], [2, 0]);
  });

  it("so does a call that no code awaits; a timer with a period has one letter for all its failures", () => {
    const { test, a } = posts();
    a.ask("post.begin");
    test.pass(45_000);
    assert.deepEqual(
      inputsOf(a)
        .map(({ kind }) => kind)
        .sort(),
      ["call", "timer"],
    );
    assert.equal(lettersOf(a).length, 2);
    assert.equal(lettersOf(a).find(({ input }) => (input as { kind: string }).kind === "timer")!.attempts, 16);
  });

  it("a one-way message to what does not exist yet waits as a dead letter, and runs once it does", () => {
    const { test, a, b } = posts();
    a.ask("post.send", ["newer", "take", 1]);
    a.ask("post.send", ["post", "missing", 1]);
    test.pass(100);
    assert.deepEqual(
      lettersOf(b).map(({ error }) => error.split(":")[0]),
      ["MK_SERVICE_UNKNOWN", "MK_METHOD_UNKNOWN"],
    );
    b.restart({ app: postApp(["post", "newer"]) });
    operate(test, b, "retryDeadLetter");
    assert.equal(b.service<Post>("newer").delivered, 1);
    assert.equal(lettersOf(b).length, 1, "the other one still has no method, and is refused again");
  });

  it("peers can fill only their quota with such letters, and get it back when they are dropped", () => {
    const { test, a, b } = posts({ maxDeadLetters: 1_000 });
    for (let i = 0; i < 11; i++) a.ask("post.send", ["post", "missing", 100]);
    test.pass(1_000);
    assert.equal(lettersOf(b).length, 1_000);
    operate(test, b, "dropDeadLetter");
    a.ask("post.send", ["post", "missing", 5]);
    test.pass(100);
    assert.equal(lettersOf(b).length, 105);
  });

  it("all nodes that are not configured have one small quota together, which counts bytes too", () => {
    const test = new TestWorld();
    const post = postApp(["post"]);
    const b = new TestNode(test, test.world.add("b", { app: post, dials: ["a"], acceptsAny: true }));
    for (const name of ["a", "c", "d"]) {
      const node = test.node(name, post, ["b"]);
      test.pass(100);
      for (let i = 0; i < 5; i++) node.ask("post.sendLong", [1_000_000]);
    }
    test.pass(1_000);
    assert.deepEqual(
      inputsOf(b).map(({ sender }) => (sender as { name: string }).name),
      [..."aaaaacccc"],
      "4 MiB",
    );
  });
});
