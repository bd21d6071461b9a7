/**
 * Goal: a key with an effect, a deferred message, an `exclusive` call or a held call sleeps only if the other keys cannot free enough.
 * Method: one kernel with little room for keys, and `startSystem`.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, effect, type Messages, Service, volatile } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

const effects = {
  print: effect(async () => {}, { concurrency: 1 }),
  mail: effect(async () => {}, { rate: { count: 1, per: "1 h" } }),
  stream: effect(
    async function* () {
      yield 1;
    },
    { concurrency: 1 },
  ),
};

class Job extends Service<typeof effects> {
  static readonly messages: Messages<Job> = {
    write: true,
    print: true,
    mail: true,
    stream: true,
    build: true,
    fail: { failure: "hold" },
    failLater: { failure: "hold" },
    enter: { guard: (job) => job.text === "open", otherwise: "defer" },
  };
  static readonly exclusive = ["build"];
  readonly lines = volatile((): string[] => []);
  text = "";
  constructor(_id: string) {
    super();
  }
  write() {
    this.text = "x".repeat(5_000);
  }
  print() {
    void this.turn.outside("print");
  }
  mail() {
    void this.turn.outside("mail");
  }
  async stream() {
    for await (const value of this.turn.outside("stream")) this.text += value;
  }
  async build() {
    for (const line of "abc") {
      this.lines.push(line);
      await this.turn.sleep(8_000);
    }
    return this.lines.join("");
  }
  fail() {
    throw new TypeError("a bug");
  }
  async failLater() {
    await this.turn.sleep(1);
    this.fail();
  }
  enter() {}
}

const jobs = app({ version: 1 }).keyed("jobs/:id", Job).outside(effects);
const nameOf = (id: string | number): string => nameOfPath(["jobs", String(id)]);
const isAwake = (node: KernelOnFiles, id: string | number): boolean => node.kernel.state.keyed!.has(nameOf(id));
const limits = { awakeBytes: 400_000 };

/** Writes to so many keys, and sends each of them the other messages too. */
function fill(node: KernelOnFiles, count: number, ...methods: string[]): void {
  for (let id = 0; id < count; id++)
    for (const method of ["write", ...methods]) assert.equal(node.call(`${nameOf(id)}.${method}`), undefined);
}

for (const [work, method, reason] of [
  ["an effect that waits for a slot", "print", "effect"],
  ["an effect that waits for its rate", "mail", "effect"],
  ["a queued effect that yields", "stream", "effect"],
  ["a deferred message", "enter", "deferred"],
  ["an exclusive call", "build", "exclusive"],
  ["a call that is held after an await", "failLater", "held"],
  ["a held request", "fail", "held"],
] as const)
  describe(`A key with ${work}`, () => {
    function start(sleeps: false | "unlessBusy"): KernelOnFiles {
      // A request that fails in a sleeping key does not wake it, so that key must be awake before.
      let maySleep = method !== "fail";
      const node = new KernelOnFiles(jobs, { limits, audit: "off", sleepsNow: () => maySleep && sleeps });
      for (const id of ["first", "busy"]) {
        node.call(`${nameOf(id)}.write`);
        node.call(`${nameOf(id)}.${method}`, [], { key: id });
      }
      maySleep = true;
      node.pass(2_000);
      return node;
    }

    test("stays awake while idle keys make room", () => {
      const node = start(false);
      fill(node, 60);
      assert.deepEqual([isAwake(node, "busy"), isAwake(node, 0)], [true, false]);
      assert.equal(node.kernel.sleep!.sweeper.stuck.get(reason)?.count, 2);
    });

    test("stays awake in an idle node in development", () => {
      const node = start("unlessBusy");
      fill(node, 1);
      assert.deepEqual([isAwake(node, "busy"), isAwake(node, 0)], [true, false]);
    });

    test("sleeps in a shortage only if that lasts", () => {
      const node = start(false);
      fill(node, 8);
      node.setMemory({ shortage: "the heap is full", isPaused: false });
      assert.deepEqual([isAwake(node, "busy"), isAwake(node, 7)], [true, false]);
      node.pass(5_000);
      assert.equal(isAwake(node, "busy"), false);
    });
  });

test("a key whose effect is in a backoff stays awake", () => {
  const node = new KernelOnFiles(jobs, { limits, audit: "off" });
  node.call(`${nameOf("busy")}.print`);
  node.failEffect(60_000);
  fill(node, 60);
  assert.deepEqual([isAwake(node, "busy"), isAwake(node, 0)], [true, false]);
});

for (const sleeps of [false, "unlessBusy"] as const)
  test(`a backlog that exceeds the limit sleeps, in ${sleeps ? "development" : "production"}`, () => {
    const node = new KernelOnFiles(jobs, { limits, audit: "off", sleepsNow: () => sleeps });
    fill(node, 100, "print");
    assert.ok(node.kernel.state.keyed!.size < 40, `${node.kernel.state.keyed!.size} keys are awake`);
    node.finishEffects();
    assert.equal(node.tries.length, 100);
  });

test("an exclusive call keeps its volatile fields in a test", async () => {
  await using system = await startSystem({ n: jobs });
  const built = system.client("n/jobs")("a").build();
  await system.advance("1 min");
  assert.equal(await built, "abc");
});
