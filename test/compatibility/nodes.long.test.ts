/**
 * Goal: a node of each release and one of the newest build exchange messages exactly once and in order, whoever is killed and whichever of the two is
 * replaced by the other, and understand each other's errors. Method: real processes, SIGKILL, and numbers that each end checks.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { trace } from "@opentelemetry/api";
import { TracerProvider } from "@opentelemetry/sdk-trace";
import { MaceKenError, ref, Service, type Messages } from "#maceken/index.js";
import { errorCodes, type ErrorCode } from "#maceken/base/error-codes.js";
import { plantAddition } from "../lib/addition.ts";
import { freePorts } from "../lib/free-ports.ts";
import { runnableReleases } from "../fixtures/releases.ts";
import { eventually, Installation, type RunningNode } from "../lib/installation.ts";
import { generator } from "../lib/random.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { seed } from "../lib/seed.ts";
import { appOf } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";

const newest = new Installation("newest", "0.1.0");
const older = runnableReleases().map((release) => ({ release, installed: new Installation(release, "0.1.0") }));
const data = scratchDirectory("nodes");

const sides = ["left", "right"] as const;
type Side = (typeof sides)[number];

test("numbers sent both ways arrive once and in order, while either end is killed and replaced by another version", async (t) => {
  t.diagnostic(`seed ${seed}`);
  const below = generator(seed);
  const ports = await freePorts(2);
  const nodes: Partial<Record<Side, RunningNode>> = {};
  let said = "";
  const otherOf = (side: Side): Side => (side === "left" ? "right" : "left");
  const start = async (side: Side, build: Installation): Promise<void> => {
    const other = otherOf(side);
    const [own, theirs] = side === "left" ? [ports[0], ports[1]] : [ports[1], ports[0]];
    const options = ["--listen", `127.0.0.1:${own}`, "--peer", `${other}=127.0.0.1:${theirs}`];
    nodes[side] = await build.node("line.ts", side, join(data, side), ...options);
  };
  const kill = async (side: Side): Promise<void> => {
    await nodes[side]!.kill();
    said += nodes[side]!.process.stderr;
  };

  let most = 0;
  const exchange = async (killed: readonly Side[]): Promise<void> => {
    most += 50;
    await Promise.all(sides.map((side) => nodes[side]!.post("line/begin", [otherOf(side), most])));
    await new Promise((resolve) => setTimeout(resolve, below(60)));
    await Promise.all(killed.map(kill));
  };
  for (const { installed } of older) {
    // Each release also goes on with what the newest build has stored, and with what the release before it has.
    if (most > 0) await exchange(sides);
    await Promise.all([start("left", installed), start("right", newest)]);
    await exchange(["left"]);
    await start("left", installed);
    await exchange(["right"]);
    await start("right", newest);
    await exchange(sides);
    await Promise.all([start("left", newest), start("right", installed)]);
  }
  await exchange([]);
  for (const side of sides) {
    const all = { sent: most, taken: most, answered: most, wrong: [] };
    await eventually(`all numbers at ${side}`, async () => {
      const { body } = await nodes[side]!.post("line/state", []);
      return isDeepStrictEqual(body, all) || body;
    });
  }
  await Promise.all(sides.map(kill));
  assert.doesNotMatch(said, /MK_FRAME_MALFORMED|MK_PROTOCOL_VERSION|MK_PEER_ROLLED_BACK|cannot be read/);
});

/** Throws errors that no release has ever heard of. */
class Teller extends Service {
  static readonly messages: Messages<Teller> = { fail: { failure: "answer" }, tell: true };
  async fail(code: string): Promise<void> {
    await this.turn.sleep(1);
    throw new MaceKenError(code as ErrorCode, "what happened", { details: { code } });
  }
  tell(code: string): void {
    ref<{ told(error: Error): void }>("older/caller").told(new MaceKenError(code as ErrorCode, "what happened"));
  }
}

test("errors with codes that a release does not know reach its callers, and so do messages that carry one, and it skips frames that it does not know", async (t) => {
  const addition = plantAddition();
  t.after(addition.remove);
  // Messages of a traced program wait until the peer has shown whether it can be told their trace.
  trace.setGlobalTracerProvider(new TracerProvider());
  t.after(() => trace.disable());
  const codes = errorCodes as Record<string, { remedy: string; retriable: boolean; didNotRun: boolean }>;
  const expected: { certainlyDidNotRun: boolean; [field: string]: unknown }[] = [];
  for (const [retriable, didNotRun, code] of [
    [false, true, "MK_HANDLER_FAILED"],
    [true, true, "MK_HELD_BACK"],
    [true, false, "MK_TIMED_OUT"],
    [false, false, "MK_OUTSIDE_FAILED"],
  ] as const) {
    const newer = `MK_NEWER_${expected.length}`;
    codes[newer] = { remedy: "", retriable, didNotRun };
    t.after(() => delete codes[newer]);
    const message = `${newer}: what happened`;
    expected.push({ code, message, retriable, certainlyDidNotRun: didNotRun, details: { code: newer } });
  }
  for (const { release, installed } of older) {
    const [port] = (await freePorts(1)) as [number];
    const options = ["--listen", `127.0.0.1:${port}`, "--peer", "newer", "--accept", "any"];
    const caller = await installed.node("caller.ts", "older", join(data, `older ${release.version}`), ...options);
    const peers = { older: `127.0.0.1:${port}` };
    const { node: newer } = await started(appOf({ teller: Teller }), { name: "newer", peers });
    for (const [i, each] of expected.entries()) {
      assert.deepEqual((await caller.post("caller/ask", [`MK_NEWER_${i}`])).body, {
        ...each,
        certainlyDidNotRun: false,
      });
    }
    await newer.client("teller").tell("MK_NEWER_0");
    await eventually("the message", async () => (await caller.post("caller/said", [])).body.length > 0);
    assert.deepEqual((await caller.post("caller/said", [])).body, ["MK_HANDLER_FAILED: MK_NEWER_0: what happened"]);
    assert.equal(addition.sentTo.size, 1, release.version);
    await caller.kill();
  }
});

const till = `
import { app, ref, Service } from "maceken";
export class Till extends Service {
  static readonly messages = { pay: true, refuse: { guard: () => false }, ask: true };
  paid = 0;
  async pay() {
    this.paid++;
    await this.turn.sleep(1);
    throw new Error("a bug");
  }
  refuse() {}
  async ask(node, method) {
    try {
      await ref(node + "/till")[method]();
    } catch (error) {
      return [error.code, error.message, error.details ?? null, error.certainlyDidNotRun];
    }
  }
}
export default app({ version: 1, failure: "answer", defaults: "0.9" }).service("till", () => new Till());
`;

for (const { release, installed } of older)
  test(`a node of ${release.version} and the newest build tell each other whether a failed call has run`, async () => {
    const [port] = (await freePorts(1)) as [number];
    for (const { directory } of [installed, newest]) writeFileSync(join(directory, "till.ts"), till);
    const [old, young] = [`old-${release.version}`, `new-${release.version}`];
    const listens = ["--listen", `127.0.0.1:${port}`, "--peer", young, "--accept", "any"];
    const before = await installed.node("till.ts", old, join(data, old), ...listens);
    const now = await newest.node("till.ts", young, join(data, young), "--peer", `${old}=127.0.0.1:${port}`);
    const told = async (node: RunningNode, ...asked: [node: string, method: string]) =>
      (await node.post("till/ask", asked)).body;
    const failed = ["MK_HANDLER_FAILED", "Error: a bug", null];
    assert.deepEqual(await told(before, young, "pay"), [...failed, false]);
    assert.deepEqual(await told(now, old, "pay"), [...failed, false]);
    assert.deepEqual(await told(now, young, "pay"), [...failed, false]);
    for (const [node, other] of [
      [before, young],
      [now, old],
    ] as const) {
      const [code, , , certainlyDidNotRun] = await told(node, other, "refuse");
      assert.deepEqual([code, certainlyDidNotRun], ["MK_GUARDED", true]);
    }
    await Promise.all([before.kill(), now.kill()]);
  });
