/**
 * Goal: an effect that ends its process, however it does so, is a dead letter after five ends, and the node serves all else; one that
 * only waits while the process is killed never is. Method: real processes under a loop that starts them again, and simulated ones.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { simulate } from "#maceken/sim/sim.js";
import type { InternalOptions } from "#maceken/sim/simulate.js";
import { Supervised } from "../lib/supervised.ts";
import { shops } from "../sim/worlds.ts";

const slips = {
  "a promise that nobody awaits": "void pause(5).then(() => { throw new Error('no analytics'); }); await pause(200);",
  "one that outlives its try":
    "void pause(50).then(() => { throw new Error('too late'); }); throw new Error('at once');",
  "an event that nobody listens for":
    "setTimeout(() => new EventEmitter().emit('error', new Error('reset')), 5); await pause(200);",
  "process.exit": "await pause(5); process.exit(3);",
  "process.abort": "await pause(5); process.abort();",
  "its own SIGKILL": "await fetch('http://127.0.0.1:9/').catch(() => {}); process.kill(process.pid, 'SIGKILL');",
  "a loop at its beginning": "for (;;);",
  "a loop behind an await": "await pause(5); for (;;);",
  "a loop that never leaves its microtasks": "for (;;) await null;",
  "more memory than there is": "await pause(5); const hoard = []; for (;;) hoard.push(new Array(1_000_000).fill(0.5));",
};

const shop = (slip: string): string => `import { EventEmitter } from "node:events";
import { app, effect, Service, type Messages } from "maceken";
const pause = (ms: number) => new Promise<void>((next) => setTimeout(next, ms));
const effects = {
  mail: effect(async () => {
    ${slip}
  }),
  encode: effect(async () => pause(60_000)),
  print: effect(async (_, page: number) => { await pause(20); return page; }),
};
export class Shop extends Service<typeof effects> {
  static readonly messages: Messages<Shop> = { welcome: true, add: true, look: true };
  count = 0; printed: number[] = []; failed = "";
  welcome(): void {
    void this.mail();
    this.turn.outside("encode");
    for (let page = 0; page < 20; page++) void this.print(page);
  }
  private async mail() { try { await this.turn.outside("mail"); } catch (error) { this.failed = (error as Error).message; } }
  private async print(page: number) { this.printed.push(await this.turn.outside("print", page)); }
  add(): number { return ++this.count; }
  look(): unknown { return { failed: this.failed, printed: this.printed.toSorted((a, b) => a - b) }; }
}
export default app({ version: 1 }).service("shop", () => new Shop()).outside(effects);
`;

for (const [how, slip] of Object.entries(slips)) {
  test(`F17: an effect that ends the process becomes a dead letter, and all others are done: ${how}`, {
    skip: process.platform === "win32",
  }, async () => {
    const env = { NODE_OPTIONS: "--max-old-space-size=100" };
    const node = await Supervised.start(shop(slip), env, "--max-turn-ms", "1000");
    await node.until("the first answer", () => node.ask("k1", "welcome"));
    const [letter] = await node.until("the dead letter", async () => {
      const letters = await node.letters();
      return letters.length > 0 ? letters : undefined;
    });
    assert.deepEqual([letter!.what, letter!.attempts], ["outside mail", 5]);
    assert.match(letter!.error, /the process ended 5 times while the effect mail ran/);
    // The first end may come before anything is written down.
    assert.ok(node.codes.length === 5 || node.codes.length === 6, node.history());
    assert.equal((await node.until("an answer", () => node.ask("k2", "add")))!.body, 1);
    const { body } = await node.until("all pages", async () => {
      const answer = await node.ask("", "look");
      return answer?.body.printed.length === 20 ? answer : undefined;
    });
    assert.deepEqual(
      body.printed,
      Array.from({ length: 20 }, (_, page) => page),
    );
    assert.match(body.failed, /the process ended 5 times/, "the call that waited knows it, too");
    await node.stop();
  });
}

test("F17: an effect that only waits while its process is killed again and again is no dead letter", {
  skip: process.platform === "win32",
}, async () => {
  const node = await Supervised.start(shop(""));
  await node.until("the first answer", () => node.ask("k1", "welcome"));
  for (let run = 1; run <= 8; run++) {
    await node.until("an answer", () => node.ask("", "look"));
    await delay(100);
    await node.kill();
  }
  await node.until("an answer", () => node.ask("", "look"));
  assert.deepEqual(await node.letters(), []);
  const { stdout } = await node.folder.run("effects", "ls", "data", "--json");
  assert.deepEqual(
    JSON.parse(stdout).map(({ effect: name, state }: { effect: string; state: string }) => [name, state]),
    [["encode", "runs"]],
  );
  await node.stop();
});

test("F17: in simulated worlds with faults of every kind, what a deadly effect was for goes on without it", async () => {
  const ends = new Map<string, number>();
  const isDeadly = (_: string, [customer]: readonly unknown[]): boolean => {
    if (customer !== "ann") return false;
    ends.set("ann", (ends.get("ann") ?? 0) + 1);
    return true;
  };
  const options: InternalOptions = { seeds: 20, tampering: { isDeadly }, settleMs: 60_000 };
  const { violation } = await simulate(shops(), options);
  assert.equal(violation, undefined);
  assert.ok(ends.get("ann")! > 100, `${ends.get("ann")} ends`);
});
