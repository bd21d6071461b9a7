/**
 * Goal: a message that ends its process, however it does so, is parked after five deaths and the rest goes on (fault 17). Method: the
 * published command under a loop that starts it again whenever it ends; real SIGKILL, real endless loops, real lack of memory.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { Supervised } from "../lib/supervised.ts";

const shop = `import { appOf, FaultyCounter } from "./services.ts";
export default appOf({ shop: FaultyCounter });
`;

const manners = [
  { how: "kill", code: null, env: {}, more: [] },
  { how: "spin", code: exitCode.turnTooLong, env: {}, more: ["--max-turn-ms", "300"] },
  { how: "memory", code: null, env: { NODE_OPTIONS: "--max-old-space-size=64" }, more: [] },
] as const;

for (const { how, code, env, more } of manners) {
  test(`F17: a timer whose handler ends the process is parked, and what was due behind it runs: ${how}`, {
    skip: process.platform === "win32",
  }, async () => {
    const node = await Supervised.start(shop, env, ...more);
    assert.deepEqual(await node.until("the first answer", () => node.ask("k1", "dieLater", how, 50, { behind: 1 })), {
      status: 200,
      body: 1,
    });
    const letters = await node.until("the dead letter", async () => {
      const found = await node.letters();
      return found.length > 0 ? found : undefined;
    });
    assert.deepEqual(
      letters.map(({ what, attempts }) => [what, attempts]),
      [["shop.die", 5]],
    );
    assert.match(letters[0]!.error, /ended 5 times while shop\.die ran/);
    // The other timer ran once, and nothing of the deadly one is there.
    assert.deepEqual(await node.until("an answer", () => node.ask("k2", "add")), { status: 200, body: 3 });
    // The first run may have ended before anything was suspected.
    assert.ok(node.codes.length === 5 || node.codes.length === 6, node.history());
    assert.deepEqual(new Set(node.codes), new Set([code]));
    const ended = await node.stop();
    assert.equal(ended.code, 0);
    assert.match(
      ended.stderr,
      /warn {2}the process ended while shop\.die ran \(timer \d+\): 5 of 5 times, after which this work is given up/,
    );
    const { stdout } = await node.folder.run("log", "data");
    assert.match(stdout, /attempt of shop\.die \(timer \d+\)/);
    assert.match(stdout, /timer shop\.die became a dead letter: the process ended each time it ran/);
    assert.match(stdout, /stopped cleanly/);
  });
}

test("F17: one of thousands of timers that are due ends the process: it is parked, and all others have run once", {
  skip: process.platform === "win32",
}, async () => {
  // A look at the whole heap after each of thousands of turns would take a minute.
  const node = await Supervised.start(shop, {}, "--audit", "off");
  await node.until("the first answer", () => node.ask("k1", "dieLater", "kill", 500, { before: 2_000, behind: 1_000 }));
  // The request has counted too.
  await node.until("all timers", async () => ((await node.ask("", "add", 0))?.body === 3_001 ? true : undefined));
  assert.deepEqual(
    (await node.letters()).map(({ what, attempts }) => [what, attempts]),
    [["shop.die", 5]],
  );
  // Beside the five that count, the first one, and those that narrowed it down.
  assert.ok(node.codes.length >= 6 && node.codes.length <= 8, node.history());
  assert.equal((await node.stop()).code, 0);
});

test("F17: a request whose client repeats it under its key gets MK_PARKED in the end", {
  skip: process.platform === "win32",
}, async () => {
  const node = await Supervised.start(shop);
  const answer = await node.until("an answer", () => node.ask("k1", "die", "kill"));
  assert.deepEqual([answer.status, answer.body.code], [500, "MK_PARKED"]);
  assert.match((answer.body as { remedy?: string }).remedy!, /the process ended each time it ran.*dead retry/);
  assert.ok(node.codes.length === 5 || node.codes.length === 6, node.history());
  assert.deepEqual(
    (await node.letters()).map(({ what }) => what),
    ["shop.die"],
  );
  assert.deepEqual(await node.until("an answer", () => node.ask("k2", "add")), { status: 200, body: 1 });
  const ended = await node.stop();
  assert.equal(ended.code, 0);
  assert.match(
    ended.stderr,
    /the process ended while shop\.die ran \(request shop\.die, Idempotency-Key with digest \w+\): 5 of 5 times/,
    "not a key of a node, nor the client's key itself",
  );
});

const tripping = `import { app, Service } from "maceken";
class Shop extends Service {
  static readonly messages = { add: true, trip: true, tripLater: true };
  count = 0;
  add() { return ++this.count; }
  tripLater() { this.turn.schedule(this.trip, 50); }
  trip() {
    this.count += 100;
    try { globalThis[Symbol.for("maceken.turn.1")].turn.host.heap.begin(); } catch {}
  }
}
export default app({ version: 1 }).service("shop", () => new Shop());
`;

for (const method of ["trip", "tripLater"])
  test(`F17: an input that trips an assertion ends the process until it is parked: ${method}`, async () => {
    const node = await Supervised.start(tripping);
    await node.until("an answer", () => node.ask("k1", method));
    const letter = await node.until("the dead letter", async () => (await node.letters())[0]);
    assert.deepEqual([letter.what, letter.attempts], ["shop.trip", 5]);
    assert.deepEqual(new Set(node.codes), new Set([exitCode.bug]));
    assert.deepEqual(await node.until("an answer", () => node.ask("k2", "add")), { status: 200, body: 1 });
    assert.equal((await node.stop()).code, 0);
  });
