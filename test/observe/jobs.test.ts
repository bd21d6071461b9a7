/** Goal: an operator sees whose job runs and what it has yielded. Method: the real commands, on a node with a job under way. */
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { app, effect, Service, type EffectContext, type Messages } from "maceken";
import { repository } from "../lib/consumer-project.ts";
import { appOf } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const command = join(repository, "dist/bundle/maceken.js");

const effects = {
  count: effect(async function* ({ last = 0, signal }: EffectContext<number>) {
    for (let value = last + 1; value <= 3; value++) yield value;
    await new Promise((done) => signal.addEventListener("abort", done));
  }),
};

class Job extends Service<typeof effects> {
  static readonly messages: Messages<Job> = { start: true, progress: { readOnly: true } };
  readonly id: string;
  done = 0;
  constructor(id: string) {
    super();
    this.id = id;
  }
  start(): void {
    void this.run();
  }
  progress(): number {
    return this.done;
  }
  private async run(): Promise<void> {
    for await (const value of this.turn.outside("count")) this.done = value;
  }
}

test("the commands name the key of a job and its values, and no internal object", async () => {
  const jobs = app({ version: 1 }).keyed("jobs/:id", Job).outside(effects);
  const { node, data } = await started(jobs);
  const job = node.client("jobs")("north");
  await job.start();
  await until("the values have arrived", async () => (await job.progress()) === 3);
  await node.stop();
  const run = (...args: string[]): string =>
    execFileSync(process.execPath, [command, ...args, data], { encoding: "utf8" });

  assert.match(run("calls", "ls"), /a call that nobody awaits, in jobs\/north, waits for/);
  assert.match(run("status"), /^TLS key .*^awaited replies +1\nsuspended handlers +0$/ms);
  const log = run("log");
  assert.match(log, /outside count has yielded value 3: 3$/m);
  assert.doesNotMatch(log, /EffectState|YieldedValues|\.promise/);
});

test("`log --last` shows no more turns than were asked for, although a job keeps adding turns", async () => {
  class Clock extends Service {
    ticks = 0;
    born(): void {
      this.turn.every(this.tick.bind(this), 10);
    }
    private tick(): void {
      this.ticks++;
    }
  }
  const { data } = await started(appOf({ clock: Clock }));
  const { stdout } = await promisify(execFile)(process.execPath, [command, "log", data, "--last", "1", "--json"]);
  assert.equal(stdout.trim().split("\n").length, 1);
});
