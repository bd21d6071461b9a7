/** Goal: effects that yield, and abandoned ones, in a real node and for its operator. Method: a node in this process, with its commands. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, effect, type EffectContext, type Messages, Service } from "maceken";
import { nodeInternals } from "#maceken/node/node.js";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { generators, Reader, readers, upTo } from "./reader.ts";

test("a held loop gets its batch again when an operator retries it, and each value once", async () => {
  const run = await started(readers);
  const reader = run.node.client("readers")("ann");
  Reader.bugAt = 300;
  reader.held(1_000).catch(() => {});
  const { dead } = nodeInternals(run.node).kernel.view.state;
  await until("the call is held", () => dead.size === 1);
  await until("the generator is closed", () => generators.open === 0);
  const [id] = dead.keys();
  await run.restart();
  Reader.bugAt = 0;
  await run.command({ command: "dead retry", ids: [id] });
  const values = () => run.node.client("readers")("ann").values();
  await until("the loop has ended", async () => (await values()).length >= 1_000);
  assert.deepEqual(await values(), upTo(1_000));
  assert.match(generators.begun.at(-1)!, /^behind [1-9]\d+ again$/);
});

/** What the effect `steps` does next: a value that it yields, or an error that it throws. */
const script: (string | Error)[] = [];
const tries: unknown[][] = [];
const effects = {
  // A plain function, not made by `effect`.
  async *plain([word]: [string], { last }: EffectContext<string>) {
    yield last ?? word;
  },
  steps: effect(
    async function* ({ last, mayHaveRun, signal, idempotencyKey }: EffectContext<string>) {
      tries.push([last, mayHaveRun, idempotencyKey]);
      for (;;) {
        await until("a step", () => script.length > 0 || signal.aborted);
        if (signal.aborted) return;
        const step = script.shift()!;
        if (step instanceof Error) throw step;
        yield step;
      }
    },
    { tries: 1 },
  ),
  tokens: effect(async function* (_, _prompt: string, count: number) {
    for (let at = 0; at < count; at++) yield "word ";
  }),
  charge: effect(({ mayHaveRun }) => {
    tries.push([mayHaveRun]);
    return new Promise(() => {});
  }),
};

class Job extends Service<typeof effects> {
  static readonly messages: Messages<Job> = {
    run: true,
    buy: true,
    stop: true,
    echo: true,
    write: true,
    seen: { readOnly: true },
  };
  readonly got: string[] = [];
  text = "";
  call: Promise<unknown> | undefined;

  run(): void {
    this.call = this.take();
  }
  buy(): void {
    this.call = this.pay();
  }
  stop(): void {
    this.turn.cancel(this.call!);
  }
  seen(): string[] {
    return this.got;
  }
  async echo(word: string): Promise<void> {
    for await (const value of this.turn.outside("plain", word)) this.got.push(value);
  }
  async write(prompt: string, count: number): Promise<void> {
    for await (const token of this.turn.outside("tokens", prompt, count)) {
      this.got.push(token);
      this.text += token;
    }
  }
  private async take(): Promise<void> {
    try {
      for await (const step of this.turn.outside("steps")) this.got.push(step);
    } catch (error) {
      if ((error as { code?: string }).code !== "MK_CANCELLED") throw error;
      this.got.push("cancelled");
    }
  }
  private async pay(): Promise<void> {
    await this.turn.outside({ effect: "charge", idempotencyKey: "order 17" });
  }
}

const jobs = app({ version: 1, failure: "hold" })
  .service("job", () => new Job())
  .outside(effects);

test("an effect keeps its number and key, shows `last`, and goes on behind it after a restart and a retry", async () => {
  tries.length = 0;
  const run = await started(jobs);
  const seen = async () => (await run.node.client("job").seen()).join();
  const step = async (next: string) => {
    script.push(next);
    await until(next, async () => (await seen()).endsWith(next));
  };
  await run.node.client("job").run();
  const [first] = await run.effects();
  await step("a");
  await step("b");
  const [{ id, yielded, last } = first!] = await run.effects();
  assert.deepEqual([id, yielded, last], [first!.id, 2, '"b"']);
  await run.restart();
  await step("c");
  script.push(new Error("lost"));
  await until("the effect has failed", async () => (await run.effects())[0]?.state === "failed");
  await run.command({ command: "effects retry", ids: [id] });
  await step("d");
  await step("e");
  await run.command({ command: "effects drop", ids: [id] });
  await until(
    "the loop has ended",
    async () => (await seen()) === "a,b,c,d,e,cancelled",
    () => JSON.stringify(run.notes),
  );
  assert.deepEqual(tries, [
    [undefined, false, first!.key],
    ["b", true, first!.key],
    ["c", true, first!.key],
  ]);
  assert.deepEqual(await run.effects(), []);
});

test("an effect that is found at a start may have run, and one that is cancelled while it runs leaves a note", async () => {
  tries.length = 0;
  const run = await started(jobs);
  await run.node.client("job").echo("hello");
  await run.node.client("job").buy();
  await until("the first try", () => tries.length === 1);
  await run.restart();
  await until("the second try", () => tries.length === 2);
  assert.deepEqual(tries, [[false], [true]]);
  await run.node.client("job").stop();
  const notes = () =>
    run.notes
      .map(({ level, message }) => `${level} ${message}`)
      .filter((note) => note.includes(" with the idempotency key "));
  await until("the note", () => notes().length > 0);
  assert.match(
    notes().join("\n"),
    /^warn effect charge with the idempotency key order 17 was abandoned while it ran[^\n]*$/,
  );
  assert.deepEqual(await run.node.client("job").seen(), ["hello"]);
});

test("a value costs no more log in a long answer than in a short one, and the arguments are written once", async (t) => {
  const run = await started(jobs);
  const { counters } = nodeInternals(run.node).log!;
  const prompt = "a long conversation ".repeat(1_000);
  const bytesOf = async (count: number): Promise<number> => {
    const before = counters.bytesWritten;
    await run.node.client("job").write(prompt, count);
    return counters.bytesWritten - before;
  };
  await bytesOf(1);
  const [fixed, short, long] = [await bytesOf(1), await bytesOf(1_000), await bytesOf(10_000)];
  const perValue = [(short - fixed) / 1_000, (long - fixed) / 10_000] as const;
  t.diagnostic(`bytes for a value: ${perValue}`);
  assert.ok(perValue[0] > 5 && perValue[1] < 1.1 * perValue[0] && perValue[1] < 20, `bytes for a value: ${perValue}`);
});
