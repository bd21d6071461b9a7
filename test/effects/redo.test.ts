/**
 * Goal: a redo replaces the step of a call by what its expression asks for now, or leaves the call as it is. Method: one kernel with
 * sorted files, whose effects end when the test says so. A variable of the module stands for the deployment of a fix.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import type { RedoCall, RedoVerdict } from "#maceken/executor/redo-turn.js";
import { app, direct, effect, type Messages, ref, Service } from "#maceken/index.js";
import { readHistory } from "#maceken/observe/state/history.js";
import { z } from "zod";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

const effects = { charge: effect(async (_, ..._args: unknown[]) => "paid") };
let isFixed = false;
const card = (): string => (isFixed ? "visa" : "");

class Till extends Service {
  static readonly messages: Messages<Till> = {
    take: { args: [z.string().min(1)] },
    next: true,
    peek: { readOnly: true },
  };
  count = 0;
  constructor(_id: string) {
    super();
  }
  take(name: string) {
    return `${name} ${++this.count}`;
  }
  next() {
    return ++this.count;
  }
  peek() {
    return this.count;
  }
}

class Bill extends Service<typeof effects> {
  static readonly messages: Messages<Bill> = { open: true, start: true, secret: true, result: { readOnly: true } };
  outcome: unknown = "open";
  count = 0;
  readonly lines = Array.from({ length: 50 }, (_, at) => at);
  constructor(_id: string) {
    super();
  }
  open() {
    this.count = 1;
  }
  start(method: string) {
    void this.finish((this as never as Record<string, () => Promise<unknown>>)[method]!());
  }
  async secret(pin: string) {
    await this.turn.outside("charge", isFixed ? pin : "none");
  }
  result() {
    return this.outcome;
  }
  protected async finish(work: Promise<unknown>) {
    this.outcome = await work;
  }
  protected async plain() {
    const cents = 1900;
    return await this.turn.outside("charge", card(), cents);
  }
  protected async equal() {
    return await this.turn.outside("charge", "amex");
  }
  protected async keyed() {
    return await this.turn.outside({ effect: "charge", idempotencyKey: "bill 1" }, card());
  }
  protected async limited() {
    return await this.turn.within("1 min", this.turn.outside("charge", card()));
  }
  protected async operands() {
    const { lines } = this;
    const letter = { text: "x".repeat(5_000) };
    const customer = { card: "mastercard", country: "CH" };
    return await this.turn.outside("charge", card(), lines.length, letter, customer.card);
  }
  protected async reads() {
    return await this.turn.outside("charge", card(), direct(Till, "1").peek());
  }
  protected async both() {
    return (await Promise.all([this.plain(), this.keyed()])).join();
  }
  protected async message() {
    return await ref<Till>("node/till").take(card());
  }
  protected async caught() {
    try {
      return await this.turn.outside("charge", card());
    } catch (error) {
      return (error as MaceKenError).code;
    }
  }
  protected async large() {
    const letter = { text: "x".repeat(5_000) };
    return await this.turn.outside("charge", letter.text.length);
  }
  protected async inner() {
    return await this.turn.outside("charge", await 1);
  }
  protected async writes() {
    return await this.turn.outside("charge", ++this.count);
  }
  protected async counts() {
    let count = 0;
    return await this.turn.outside("charge", ++count);
  }
  protected async writesAnother() {
    return await this.turn.outside("charge", direct(Till, "1").next());
  }
  protected async sends() {
    return await this.turn.outside("charge", isFixed && !ref<Till>("node/till").next());
  }
  protected async schedules() {
    return await this.turn.outside(
      "charge",
      isFixed &&
        !this.turn.schedule(() => {
          this.result();
        }, "1 h"),
    );
  }
  protected async throws() {
    return await this.turn.outside("charge", isFixed && JSON.parse("{"));
  }
  protected async joins() {
    return (await Promise.all([this.turn.outside("charge", card())]))[0];
  }
}

const shop = app({ version: 1, parts: false })
  .service("till", () => new Till(""))
  .keyed("tills/:id", Till)
  .keyed("bills/:id", Bill, { history: { keep: "30 d", hide: ["pin"] } })
  .outside(effects);
const name = nameOfPath(["bills", "1"]);
const paid = { ok: true, value: "paid" } as const;

for (const sleeps of [false, true])
  describe(sleeps ? "a key that sleeps" : "a key that is awake", () => {
    /** Starts the method before the fix. The first try of its effect is running, unless `isPaused`. */
    function begin(method: string, { isPaused = false } = {}) {
      isFixed = false;
      const node = new KernelOnFiles(shop, { sleepsNow: () => sleeps });
      node.call(`${nameOfPath(["tills", "1"])}.next`);
      node.call(`${name}.open`);
      if (isPaused) node.operate({ kind: "pauseEffect", name: "charge" });
      if (method === "secret") node.call(`${name}.secret`, ["4711-0815"]);
      else node.call(`${name}.start`, [method]);
      const redo = (options: Partial<RedoCall> = {}): RedoVerdict => {
        isFixed = true;
        let verdict!: RedoVerdict;
        const [{ token }] = node.kernel.keys.read(name)!.calls() as [{ token: string; waiting: never }];
        node.operate({ kind: "redoCall", call: { name, token }, ...options, onVerdict: (given) => (verdict = given) });
        return verdict;
      };
      const history = () => readHistory(node.kernel, { key: name }).entries;
      const finish = (): unknown => {
        node.operate({ kind: "resumeEffect", name: "charge" });
        node.finishEffects(paid);
        return node.call(`${name}.result`);
      };
      return { node, redo, history, finish, tried: () => node.tries.map(({ args }) => args) };
    }

    function failForGood(node: KernelOnFiles): void {
      node.finishEffects({ ok: false, error: new MaceKenError("MK_OUTSIDE_FAILED", "no card") });
      node.pass(5_000);
    }

    test("an effect that has not run is replaced without a flag, after a dry run that leaves no trace", () => {
      const { node, redo, history, finish, tried } = begin("plain", { isPaused: true });
      const before = history();
      const step = {
        before: { what: "outside charge", args: ["", 1900] },
        after: { what: "outside charge", args: ["visa", 1900], keepsKey: false },
        mayHaveRun: false,
      };
      assert.deepEqual(redo({ dryRun: true }).steps, [step]);
      assert.deepEqual(history(), before);
      assert.equal(redo().result, "redone");
      const added = history().slice(before.length);
      assert.deepEqual(
        added.map(({ type, name }) => `${type} ${name}`),
        ["operator calls redo", "result charge", "effect charge"],
      );
      node.restart();
      assert.deepEqual([finish(), tried()], ["paid", [["visa", 1900]]]);
    });

    test("a running try ends first, and an effect that may have run needs the flag", () => {
      const { node, redo, finish, tried } = begin("plain");
      assert.equal(redo({ force: true }).result, "busy");
      node.failEffect(60_000);
      assert.match(redo().reason!, /may have run/);
      assert.equal(redo({ force: true }).result, "redone");
      node.pass(120_000);
      assert.deepEqual(
        [finish(), tried()],
        [
          "paid",
          [
            ["", 1900],
            ["visa", 1900],
          ],
        ],
      );
    });

    test("after a restart, an effect may have run", () => {
      const { node, redo } = begin("plain", { isPaused: true });
      node.restart();
      assert.match(redo().reason!, /may have run/);
    });

    for (const [method, keyCount] of [
      ["plain", 2],
      ["equal", 1],
      ["keyed", 1],
    ] as const)
      test(`a held call is redone twice, with ${keyCount} idempotency keys: ${method}`, () => {
        const { node, redo, finish } = begin(method);
        for (let round = 0; round < 2; round++) {
          failForGood(node);
          assert.equal(redo({ force: true }).result, "redone");
        }
        assert.deepEqual([finish(), node.kernel.state.dead.size, node.tries.length], ["paid", 0, 3]);
        assert.equal(new Set(node.tries.map(({ key, givenKey }) => givenKey ?? key)).size, keyCount);
        assert.equal(node.tries[2]!.mayHaveRun, true);
      });

    test("a time limit begins again", () => {
      const { node, redo, finish } = begin("limited", { isPaused: true });
      node.pass(50_000);
      assert.equal(redo().result, "redone");
      node.pass(50_000);
      assert.deepEqual([finish(), node.kernel.state.timers.size], ["paid", 0]);
    });

    test("objects of the state, arguments and small objects are there for each redo", () => {
      const { node, redo, finish, tried } = begin("operands", { isPaused: true });
      for (let round = 0; round < 2; round++) {
        node.restart();
        assert.equal(redo({ force: true }).result, "redone");
      }
      assert.deepEqual([finish(), tried()], ["paid", [["visa", 50, { text: "x".repeat(5_000) }, "mastercard"]]]);
    });

    test("an expression may read another key, and the steps of parallel functions are redone together", () => {
      for (const [method, args] of [
        ["reads", [["visa", 1]]],
        ["both", [["visa", 1900], ["visa"]]],
      ] as const) {
        const { redo, finish, tried } = begin(method, { isPaused: true });
        assert.equal(redo().reason, undefined);
        assert.match(finish() as string, /^paid/);
        assert.deepEqual(tried(), args);
      }
    });

    test("a refused message is replaced, and is not sent again", () => {
      const { node, redo, finish } = begin("message");
      const { result, steps } = redo();
      assert.deepEqual([result, steps[0]!.before.args, steps[0]!.after.args], ["redone", [""], ["visa"]]);
      node.pass(600_000);
      assert.deepEqual([finish(), node.call("till.peek"), node.kernel.state.dead.size], ["visa 1", 1, 0]);
    });

    test("the history hides a secret in the new arguments", () => {
      const { redo, history } = begin("secret", { isPaused: true });
      assert.equal(redo().result, "redone");
      assert.doesNotMatch(JSON.stringify(history()), /4711/);
    });

    for (const [method, reason] of Object.entries({
      large: /needs `letter`/,
      inner: /needs the value of an earlier await/,
      writes: /changes stored state/,
      counts: /changes `count`/,
      writesAnother: /changes stored state/,
      sends: /more than its step/,
      schedules: /more than its step/,
      throws: /has thrown SyntaxError/,
      joins: /does not wait for one effect/,
    }))
      test(`a call is refused, and stays as it is: ${method}`, () => {
        const { node, redo, history, finish } = begin(method, { isPaused: true });
        const before = history();
        assert.match(redo({ force: true }).reason!, reason);
        assert.deepEqual(history(), before);
        assert.deepEqual([finish(), node.tries.length, node.call("till.peek")], ["paid", 1, 0]);
      });

    function drop(node: KernelOnFiles, letter?: number): void {
      const [{ key }] = node.tries as [(typeof node.tries)[0]];
      const { call } = [...node.kernel.keys.read(name)!.state.calls.values()][0] ?? { call: 0 };
      node.operate({ kind: "dropEffect", key, id: call, letter });
      node.pass(5_000);
    }

    for (const hasFailed of [false, true])
      test(`a call stays held when its ${hasFailed ? "failed" : "pending"} effect is dropped, also through a retry`, () => {
        const { node, redo, finish, tried } = begin("plain");
        const letter = (): number => [...node.kernel.keys.read(name)!.state.dead.keys()][0]!;
        if (hasFailed) failForGood(node);
        else node.failEffect(60_000);
        drop(node, hasFailed ? letter() : undefined);
        node.operate({ kind: "retryDeadLetter", id: letter() });
        node.pass(120_000);
        node.restart();
        assert.deepEqual([node.call(`${name}.result`), node.tries.length], ["open", 1]);
        assert.equal(redo({ force: true }).result, "redone");
        assert.deepEqual([finish(), tried()[1], node.kernel.state.dead.size], ["paid", ["visa", 1900], 0]);
      });

    test("a call that catches the error of a dropped effect goes on", () => {
      const { node } = begin("caught");
      node.failEffect(60_000);
      drop(node);
      assert.equal(node.call(`${name}.result`), "MK_CANCELLED");
    });
  });

class Sized extends Service<typeof effects> {
  static readonly messages: Messages<Sized> = { literal: true, argument: true, copy: true };
  async literal(bytes: number) {
    await this.turn.outside("charge", "card_4242424242", { text: "x".repeat(bytes) });
  }
  async argument(bytes: number) {
    const letter = { text: "x".repeat(bytes) };
    await this.turn.outside("charge", "card_4242424242", letter);
  }
  async copy(bytes: number) {
    const customer = { id: "cus_4711081542", card: "card_4242424242", country: "CH" };
    await this.turn.outside("charge", customer.card, { text: "x".repeat(bytes) });
  }
}

test("an operand makes its call only a few bytes larger, however large the arguments are", (context) => {
  const node = new KernelOnFiles(
    app({ version: 1 })
      .service("sized", () => new Sized())
      .outside(effects),
  );
  for (const bytes of [1, 5_000]) {
    const [without, argument, copy] = ["literal", "argument", "copy"].map((method) => {
      // The first call also stores the shapes.
      for (let round = 0; round < 2; round++) node.call(`sized.${method}`, [bytes]);
      return node.records.at(-1)!.length;
    }) as [number, number, number];
    context.diagnostic(`${without} bytes without operands, ${argument} with an argument, ${copy} with a copy`);
    assert.ok(argument <= without + 16 && copy <= without + 64);
  }
});
