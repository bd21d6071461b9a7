/**
 * Goal: settings from the environment compile under `exactOptionalPropertyTypes`, and `undefined` means the default.
 * Method: this file is checked with that setting, and runs.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, cron, duration, effect, Service, type Messages } from "#maceken/index.js";
import type {
  AppOptions,
  CallOptions,
  ClientOptions,
  EffectOptions,
  HttpOptions,
  NodeOptions,
} from "#maceken/index.js";
import type { CheckOptions } from "#maceken/check/check.js";
import type { SimulateOptions } from "#maceken/sim/sim.js";
import { startSystem, type SystemOptions } from "#maceken/testing/testing.js";

/** The optional properties that do not take `undefined`. */
type Exact<T> = {
  [K in keyof T]-?: object extends Pick<T, K> ? (Record<K, undefined> extends Pick<T, K> ? never : K) : never;
}[keyof T];
type None<_ extends never> = true;
type AllTakeUndefined = [
  None<Exact<AppOptions>>,
  None<Exact<CallOptions<string>>>,
  None<Exact<CheckOptions>>,
  None<Exact<ClientOptions>>,
  None<Exact<EffectOptions>>,
  None<Exact<HttpOptions<string>>>,
  None<Exact<NodeOptions<unknown>>>,
  None<Exact<SimulateOptions>>,
  None<Exact<SystemOptions<Record<string, never>>>>,
  // @ts-expect-error: the check can fail
  None<Exact<{ some?: string }>>,
];

void (undefined as AllTakeUndefined | undefined);

const env: Record<string, string | undefined> = { DELAY: "5 s", AT: " 0  2 * * * " };
const outside = { key: effect(({ idempotencyKey }) => idempotencyKey, { timeoutMs: undefined, tries: undefined }) };

class Job extends Service<typeof outside> {
  static readonly messages: Messages<Job> = {
    run: { args: undefined, otherwise: undefined, from: undefined, failure: undefined, readOnly: undefined },
  };
  rings = 0;
  async run(): Promise<string> {
    this.turn.schedule(() => {
      this.ring();
    }, duration(env["DELAY"]));
    this.turn.every(this.ring.bind(this), { cron: cron(env["AT"]), timeZone: env["ZONE"], name: env["NAME"] });
    return await this.turn.outside({ effect: "key", idempotencyKey: env["KEY"] });
  }
  private ring(): void {
    this.rings++;
  }
}

test("settings from the environment set timers, and options that are undefined have their defaults", async () => {
  const jobs = app({
    version: 1,
    failure: undefined,
    removed: undefined,
    retired: undefined,
    missingMethods: undefined,
  })
    .service("job", () => new Job())
    .outside(outside);
  const system = await startSystem(
    { jobs },
    { seed: undefined, now: undefined, effects: { jobs: { key: () => "sent" } } },
  );
  assert.equal(await system.client("jobs/job").run(), "sent");
  await system.advance("1 d");
  assert.equal(system.read("jobs/job").rings, 2);
  await system[Symbol.asyncDispose]();
});

test("a setting that is missing or misspelt is refused", () => {
  for (const text of [undefined, "", "5", "5 ss", "-1 s", "5 months", "* * * *"])
    for (const check of [duration, cron]) assert.throws(() => check(text), { code: "MK_USAGE" }, text);
});
