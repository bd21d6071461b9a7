/** Goal: in an app without `failure`, a bug never ends a call halfway: after the fix and a retry, the call goes on where it was. */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { app, finalCall, ref, Service, type Messages } from "#maceken/index.js";
import { codeOf, type TestNode, TestWorld } from "../lib/test-world.ts";

let isFixed = false;
beforeEach(() => void (isFixed = false));

function meetBug(): void {
  if (!isFixed) throw new TypeError("a bug");
}

const acceptedOnceFixed = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: (value: unknown) => (isFixed ? { value } : { issues: [{ message: "does not fit" }] }),
  },
} as const;

class Depot extends Service {
  static readonly messages: Messages<Depot> = { atOnce: true, later: true, picky: { args: [acceptedOnceFixed] } };
  shipped = 0;

  atOnce(): void {
    this.shipped++;
    meetBug();
  }
  picky(_anything: unknown): void {}
  async later(): Promise<void> {
    await this.turn.sleep(10);
    this.atOnce();
  }
}

class Shop extends Service {
  static readonly messages: Messages<Shop> = { order: true, locked: true, job: true, first: true, ping: true };
  static readonly exclusive: object = ["locked", "ping"];
  paid = 0;
  done = 0;

  async order(how: string, node = "a"): Promise<void> {
    this.paid++;
    const depot = ref<Depot>(`${node}/depot`);
    await this.turn.sleep(10);
    if (how === "own bug") meetBug();
    else if (how === "final") await finalCall(depot.atOnce());
    else await depot[how as "later"]();
    this.done++;
  }
  async locked(how: string): Promise<void> {
    await this.order(how);
  }
  job(): void {
    void this.order("own bug");
  }
  first(): void {
    meetBug();
  }
  ping(): void {}
}

class LimitedShop extends Shop {
  static override readonly exclusive = { messages: ["locked", "ping"], maxMs: "1 h" };
}

const appWith = (ShopClass: new () => Shop) =>
  app({ version: 1 })
    .service("shop", () => new ShopClass())
    .service("depot", () => new Depot());

function start(ShopClass: new () => Shop = Shop) {
  const world = new TestWorld();
  const a = world.node("a", appWith(ShopClass), ["b"]);
  const b = world.node("b", appWith(ShopClass));
  world.pass(50);
  const retry = (node: TestNode): void => {
    for (const id of node.kernel.state.dead.keys()) world.world.operate(node.node, { kind: "retryDeadLetter", id });
  };
  return {
    a,
    b,
    ask(method: string, ...args: unknown[]): string {
      const request = a.ask(`shop.${method}`, args, { key: method });
      world.pass(5_000);
      const outcome = a.node.answers.get(request)?.[0];
      return outcome === undefined ? "waits" : codeOf(outcome);
    },
    repair(): void {
      isFixed = true;
      for (const node of [a, b]) node.restart();
      for (const node of [a, b]) retry(node);
      world.pass(5_000);
    },
    counts(): number[] {
      const { paid, done } = a.service<Shop>("shop");
      return [paid, done, a.kernel.state.dead.size + b.kernel.state.dead.size];
    },
  };
}

for (const [how, node, answer] of [
  ["own bug", "a", "MK_HELD_BACK"],
  ["later", "a", "waits"],
  ["later", "b", "waits"],
  ["atOnce", "a", "waits"],
  ["atOnce", "b", "waits"],
] as const)
  test(`a paid order is finished once after the fix: ${how} on ${node}`, () => {
    const run = start();
    assert.equal(run.ask("order", how, node), answer);
    assert.deepEqual(run.counts(), [1, 0, 1]);
    run.repair();
    assert.equal(run.ask("order", how, node), "ok");
    assert.deepEqual(run.counts(), [1, 1, 0]);
    assert.equal(run[node].service<Depot>("depot").shipped, how === "own bug" ? 0 : 1);
  });

test("the arguments of a waiting call are not stored for its letter", () => {
  const run = start();
  run.ask("order", "own bug");
  assert.deepEqual(
    Array.from(run.a.kernel.state.suspended!, ({ args }) => args),
    [undefined],
  );
});

test("a job without a caller can be retried", () => {
  const run = start();
  assert.equal(run.ask("job"), "ok");
  run.repair();
  assert.deepEqual(run.counts(), [1, 1, 0]);
});

test("a mismatch ends with the callee's deployment, without an operator", () => {
  const run = start();
  assert.equal(run.ask("order", "picky", "b"), "MK_HELD_BACK");
  isFixed = true;
  run.b.restart();
  run.a.test.pass(20_000);
  assert.deepEqual(run.counts(), [1, 1, 0]);
});

test("the first turn of a request from outside just fails, also with an idempotency key", () => {
  const run = start();
  assert.equal(run.ask("first"), "MK_HANDLER_FAILED");
  assert.deepEqual(run.counts(), [0, 0, 0]);
});

test("the caller of a final call gets the error of its first turn", () => {
  const run = start();
  run.ask("order", "final");
  const letters = [...run.a.kernel.state.dead.values()];
  assert.match(letters.at(-1)!.error, /the handler failed 4 times/);
});

for (const [how, code] of [
  ["own bug", "MK_HANDLER_FAILED"],
  ["atOnce", "MK_PARKED"],
] as const)
  test(`a call that keeps a group without a time limit fails, and frees it: ${how}`, () => {
    const run = start();
    assert.equal(run.ask("locked", how), code);
    assert.equal(run.ask("ping"), "ok");
  });

test("a call that keeps a group with a time limit is held", () => {
  const run = start(LimitedShop);
  assert.equal(run.ask("locked", "own bug"), "MK_HELD_BACK");
  run.repair();
  assert.deepEqual(run.counts(), [1, 1, 0]);
});
