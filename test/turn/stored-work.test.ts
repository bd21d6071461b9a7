/**
 * Goal: every shape of a dead letter that a release has stored is read as its own case, and every input has the key that it is for.
 * Method: a table of the stored shapes, and a simulated node whose executor is asked about each input before it runs.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DurablePromise } from "#maceken/async/durable-promise.js";
import { formatName, splitHandler } from "#maceken/base/service-key.js";
import { app, type Messages, Service } from "#maceken/index.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { type DeadInput, type LetterCase, readLetter } from "#maceken/turn/state/letter-inputs.js";
import { DeadLetter, EffectState, NodeState } from "#maceken/turn/state/node-state.js";
import { keyOfInput, nameOfLetter } from "#maceken/turn/work/key-of-work.js";
import { canRetry, summarizeLetter } from "#maceken/turn/work/letter-view.js";
import { TestWorld } from "../lib/test-world.ts";

const outcome = { ok: true, value: 1 } as const;
const request = { kind: "request", service: "a.b", method: "add", args: [], sender: { kind: "self" } } as const;
const timer = { kind: "timer", id: 1, method: "tick", args: [], periodMs: 0 } as const;
const callback = { call: 2, what: "peer/c.get", method: "tick", context: [] } as const;
const effect = Object.assign(new EffectState("key", "mail", [], 3), { service: "a.b" });

type Row = readonly [input: DeadInput, kind: LetterCase["kind"], service: string | undefined, canRetry: boolean];

const shapes: readonly Row[] = [
  [request, "request", "a.b", true],
  [{ ...request, origin: { kind: "local", call: 1 } }, "heldRequest", "a.b", true],
  [{ ...timer, service: "a.b" }, "timer", "a.b", true],
  [{ ...timer, service: "gone" }, "timer", "gone", false],
  [timer, "lostTimer", undefined, false],
  [{ kind: "outcome", ...callback, node: "peer", service: "a.b", outcome }, "callback", "a.b", true],
  [{ kind: "continuation", ...callback }, "lostCallback", undefined, false],
  [{ kind: "outcome", sleeper: null, what: "an outcome", call: 2, outcome }, "unwokenOutcome", undefined, true],
  [{ kind: "call", what: "a.b.add" }, "endedCall", "a.b", false],
  // Nothing waits for this promise, as after a cancellation.
  [{ kind: "call", what: "a.b.add", promise: new DurablePromise(null), outcome }, "heldCall", "a.b", false],
  [{ kind: "frame", title: "B.add", file: "", line: 0, locals: {} }, "lostFrame", undefined, false],
  [{ kind: "effect", what: "outside mail", effect }, "effect", "a.b", true],
  [{ kind: "undelivered", node: "peer", payload: new Uint8Array(1) }, "undelivered", undefined, false],
  ...(["outcome", "local", "effect", "system", "nothing"] as const).map(
    (kind): Row => [{ kind }, "bare", undefined, false],
  ),
  [{ kind: "of a later version" } as never, "bare", undefined, false],
];

test("each stored shape of a letter has its case, its service, and can be retried or not", () => {
  const state = new NodeState(1, "");
  state.services.set("a.b", { tick() {} });
  for (const [input, ...expected] of shapes) {
    const letter = new DeadLetter(0, Object.freeze(input), "", 1);
    assert.deepEqual([readLetter(letter).kind, nameOfLetter(letter), canRetry(state, letter)], expected);
    assert.equal(readLetter(letter).input, input);
    assert.equal(summarizeLetter(letter).caller === "waits", expected[0] === "heldRequest");
  }
});

test("a handler's name is split at its last dot", () => {
  assert.deepEqual(splitHandler("ann.-40example.org.add"), { service: "ann.-40example.org", method: "add" });
  assert.deepEqual(splitHandler("a timer"), { service: "", method: "a timer" });
});

class Worker extends Service<{ label: (args: []) => null }> {
  static readonly messages: Messages<Worker> = { begin: true, noted: true };
  async begin() {
    this.turn.schedule(this.noted, 5);
    this.turn.send(this.noted);
    void this.turn.outside("label");
    await this.turn.sleep(10);
    await this.turn.outside("label");
  }
  noted() {}
}

class KeyedWorker extends Worker {
  constructor(_name: string) {
    super();
  }
}

test("requests, messages, timers and outcomes have the key that they are for, and those of a named service have none", (t) => {
  const world = new TestWorld();
  const workers = app({ version: 1 })
    .service("named", () => new Worker())
    .keyed("workers/:name", KeyedWorker)
    .outside({ label: () => null });
  const node = world.node("a", workers);
  world.pass(50);
  const { executor } = node.kernel;
  const run = executor.run.bind(executor);
  let seen: string[] = [];
  t.mock.method(executor, "run", (...args: Parameters<typeof run>) => {
    const [input] = args;
    if (input.kind === "system") return run(...args);
    const { state, replies } = executor;
    const key = keyOfInput(
      state,
      (workers as unknown as AppDefinition).kinds,
      input,
      replies.to(replies.callSettledBy(input)),
    );
    seen.push(`${input.kind} ${formatName(key ?? "none")}`);
    return run(...args);
  });
  for (const [service, key] of [
    ["workers.--ann", "workers/ann"],
    ["named", "none"],
  ] as const) {
    seen = [];
    world.world.request(node.node, { service, method: "begin", args: [] });
    world.pass(1_000);
    const kinds = ["effect", "effect", "local", "request", "timer", "timer"];
    assert.deepEqual(
      seen.sort(),
      kinds.map((kind) => `${kind} ${key}`),
    );
  }
});

let isWell = false;

class Ticker extends Service {
  static readonly messages: Messages<Ticker> = { start: true, stop: true };
  timer: { cancel(): void } | undefined;
  ticks = 0;
  start() {
    this.timer = this.turn.every(this.tick, 1_000);
  }
  stop() {
    this.timer!.cancel();
  }
  private tick() {
    if (!isWell) throw "the process ended 3 times while ticker.tick ran";
    this.ticks++;
  }
}

for (const isOld of [false, true])
  test(
    isOld
      ? "an old letter says by its text that the node has stopped its timer"
      : "a cancelled timer does not start again, whatever the text of its letter",
    () => {
      isWell = false;
      const world = new TestWorld();
      const node = world.node(
        "a",
        app({ version: 1 }).service("ticker", () => new Ticker()),
        [],
        { retryDelaysMs: [1] },
      );
      node.call("ticker.start");
      world.pass(1_200);
      node.call("ticker.stop");
      node.restart();
      const [id, letter] = [...node.kernel.state.dead][0]!;
      const run = () => void delete letter.hasStoppedTimer;
      if (isOld) node.kernel.queue.addSystem({ kind: "system", what: "make the letter an old one", run });
      isWell = true;
      world.world.operate(node.node, { kind: "retryDeadLetter", id });
      world.pass(2_500);
      assert.equal(node.service<Ticker>("ticker").ticks, isOld ? 3 : 1);
    },
  );
