/**
 * Goal: a test of an effect needs no real node, costs no waiting, and gets errors that say what to do. Method: one workflow
 * with one effect, whose fakes record their context, through cancellations, time limits and crashes.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { app, effect, Service, type EffectContext, type MaceKenError, type Messages } from "maceken";
import { startSystem, type SystemOptions } from "maceken/testing";

const effects = {
  render: effect(async (_, _page: number): Promise<Uint8Array | string> => "real", { timeoutMs: "1 min", tries: 2 }),
};

class Job extends Service<typeof effects> {
  static readonly messages: Messages<Job> = { run: true, stop: true, nap: true };
  work: Promise<unknown> | undefined;

  async run(pages: number): Promise<unknown> {
    this.work = this.render(pages);
    return await this.work;
  }
  private async render(pages: number): Promise<unknown> {
    let result: unknown;
    for (let page = 1; page <= pages; page++) result = await this.turn.outside("render", page);
    return result;
  }
  stop(): void {
    this.turn.cancel(this.work!);
  }
  async nap(): Promise<void> {
    await this.turn.sleep("1000 d");
  }
}

const nodes = {
  a: app({ version: 1, failure: "answer" })
    .service("job", () => new Job())
    .outside(effects),
};
type Fakes = NonNullable<NonNullable<SystemOptions<typeof nodes>["effects"]>["a"]>;

const startWith = (fakes: Fakes) => startSystem(nodes, { effects: { a: fakes }, maxFakeWaitMs: 0 });

/** Starts a system whose fake answers only when its signal is aborted. */
async function startHanging() {
  const contexts: EffectContext[] = [];
  const system = await startSystem(nodes, {
    maxFakeWaitMs: 0,
    effects: {
      a: {
        async render() {
          contexts.push(this);
          await once(this.signal, "abort");
          throw this.signal.reason;
        },
      },
    },
  });
  return { system, contexts };
}

describe("a plain fake", () => {
  test("has a signal that a cancellation aborts, and the error blames no operator", async () => {
    const { system, contexts } = await startHanging();
    await using _ = system;
    const running = system.client("a/job").run(1);
    await system.advance("1 s");
    assert.equal(contexts[0]!.signal.aborted, false);
    await system.client("a/job").stop();
    assert.equal(contexts[0]!.signal.reason.code, "MK_CANCELLED");
    await assert.rejects(running, ({ message, remedy }: MaceKenError) => {
      assert.equal(message, "the program has cancelled the call");
      assert.doesNotMatch(remedy, /operator|exclusive/);
      return true;
    });
  });

  test("has a signal that the time limit aborts, and the same idempotency key in the next try", async () => {
    const { system, contexts } = await startHanging();
    await using _ = system;
    const running = system.client("a/job").run(1);
    await system.advance("61 s");
    const [first, second] = contexts as [EffectContext, EffectContext];
    assert.equal(first.signal.reason.code, "MK_TIMED_OUT");
    assert.equal(second.signal.aborted, false);
    assert.equal(second.idempotencyKey, first.idempotencyKey);
    await system.advance("1 min");
    await assert.rejects(running, { code: "MK_OUTSIDE_FAILED" });
  });

  test("may have run after a crash, with the same idempotency key, and the next effect has another", async () => {
    const tries: { page: number; key: string; mayHaveRun: boolean | undefined }[] = [];
    await using system = await startWith({
      render(page) {
        tries.push({ page, key: this.idempotencyKey, mayHaveRun: this.mayHaveRun });
        return tries.length === 1 ? new Promise(() => {}) : "done";
      },
    });
    const running = system.client("a/job").run(2);
    await system.advance("1 s");
    system.crash("a");
    await system.advance("2 s");
    assert.equal(await running, "done");
    const [first, , third] = tries;
    assert.deepEqual(tries, [
      { page: 1, key: first!.key, mayHaveRun: false },
      { page: 1, key: first!.key, mayHaveRun: true },
      { page: 2, key: third!.key, mayHaveRun: false },
    ]);
    assert.notEqual(third!.key, first!.key);
  });

  test("has the type of the context as `this`, and a test can still call it directly", () => {
    const fakes: Fakes = {
      render(page) {
        // @ts-expect-error The context has no such property.
        return page > 1 ? this.nothing : "first";
      },
    };
    assert.equal(fakes.render!(1), "first");
  });
});

describe("waiting in real time", () => {
  test("with `maxFakeWaitMs: 0`, fakes that wait for the test cost no second each", async () => {
    const releases: ((result: string) => void)[] = [];
    await using system = await startWith({ render: () => new Promise((resolve) => releases.push(resolve)) });
    const startedMs = performance.now();
    const running = system.client("a/job").run(40);
    for (let page = 1; page <= 40; page++) {
      await system.advance("1 s");
      assert.equal(releases.length, page);
      releases.at(-1)!(`page ${page}`);
    }
    assert.equal(await running, "page 40");
    assert.ok(performance.now() - startedMs < 20_000);
  });

  test("by default, a fake that does real work ends before time passes", async () => {
    await using system = await startSystem(nodes, { effects: { a: { render: () => delay(150, "late") } } });
    const running = system.client("a/job").run(1);
    await system.advance("1 h");
    assert.equal(await running, "late");
  });

  test("a limit that is no length of time is refused", async () => {
    for (const limit of [-1, Infinity, "soon"])
      await assert.rejects(startSystem(nodes, { maxFakeWaitMs: limit as number }), {
        code: "MK_USAGE",
        message: /maxFakeWaitMs/,
      });
  });

  test("a thousand days pass quickly while a client's call waits", async () => {
    await using system = await startWith({});
    const napping = system.client("a/job").nap();
    const before = process.cpuUsage();
    await system.advance("1000 d");
    await napping;
    // A turn for each minute would take about a minute of processor time.
    assert.ok(process.cpuUsage(before).user < 5_000_000);
  });
});

test("an effect that returns a Buffer is told to convert it, and not that it threw", async () => {
  await using system = await startWith({ render: () => Buffer.from("page") });
  await assert.rejects(system.client("a/job").run(1), ({ message, remedy }: MaceKenError) => {
    assert.match(
      message,
      /failed 1 time: the result of render is an instance of Buffer\. Use Uint8Array\.from\(buffer\)/,
    );
    assert.doesNotMatch(remedy, /threw/);
    return true;
  });
});
