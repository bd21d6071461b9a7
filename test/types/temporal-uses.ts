/** A Temporal.Duration wherever a length of time is taken. Compiled by contract.test.ts, and never run. */
import { app, client, effect, milliseconds, Service, startNode, type DurationLike, type Exclusive } from "maceken";
import { check } from "maceken/check";
import { Silence } from "maceken/services";
import { simulate, world } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { Temporal } from "temporal-polyfill";

const hour = Temporal.Duration.from({ hours: 1 });

class Clock extends Service {
  static readonly exclusive: Exclusive<Clock, DurationLike> = { messages: true, maxMs: hour };

  protected tick(): void {}
  protected async wait(): Promise<void> {
    this.turn.schedule(this.tick, hour);
    this.turn.every(this.tick, hour);
    this.turn.every(this.tick, { periodMs: hour, name: "tick" });
    await this.turn.within(hour, this.turn.sleep(hour));
    // @ts-expect-error a moment is not a length of time
    await this.turn.sleep(Temporal.Now.instant());
  }
}

const clocks = app({ version: 1 }).service("clock", () => new Clock());

export async function use(): Promise<void> {
  milliseconds(hour);
  effect(async () => {}, { timeoutMs: hour, retryDelayMs: hour, maxRetryDelayMs: hour, rate: { count: 1, per: hour } });
  client("http://localhost", { deadlineMs: hour });
  new Silence({ intervalMs: hour, timeoutMs: hour });
  await startNode({ app: clocks, name: "a", data: "data", maxTurnMs: hour, keepAnswers: hour, keepArchive: hour });
  await check(world({ nodes: { clocks } }), { maxSeconds: hour });
  await simulate(world({ nodes: { clocks } }), { faultyMs: hour });
  const system = await startSystem({ clocks });
  system.crash("clocks", { downMs: hour });
  await system.advance(hour);
}
