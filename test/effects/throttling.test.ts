/** Goal: a provider's pause holds in all parts and after a crash, and a refused call keeps its history in its sleep. Method: simulated nodes, and a real one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, effect, type EffectContext, type Messages, Service, Throttled } from "maceken";
import { startSystem } from "maceken/testing";
import { nodeInternals } from "#maceken/node/node.js";
import type { NodeStatus } from "#maceken/node/operators/node-status.js";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

// Only the fake of an effect that yields gets the context.
const effects = {
  send: effect(
    async function* (_, _host: string) {
      yield 1;
    },
    { markStarts: true, perKey: { key: (host) => host, concurrency: 1 }, rate: { count: 1, per: "1 s" } },
  ),
};

class Office extends Service<typeof effects> {
  static readonly messages: Messages<Office> = { send: true };
  sent = 0;
  constructor(_id: string) {
    super();
  }
  send(host: string) {
    void this.run(host);
  }
  private async run(host: string) {
    for await (const count of this.turn.outside("send", host)) this.sent += count;
  }
}

const post = app({ version: 1 }).keyed("offices/:id", Office).outside(effects);

for (const only of [undefined, "key"] as const)
  for (const crashes of [false, true])
    test(`the pause of ${only ? "a key" : "an effect"} holds in all parts${crashes ? " and after a crash" : ""}`, async () => {
      const hosts: string[] = [];
      const seen = new Set<unknown>();
      function* send(this: EffectContext<number>, host: string): Iterable<number> {
        seen.add(this.mayHaveRun);
        if (hosts.push(host) === 1) throw new Throttled("1 h", { only, certainlyDidNotRun: true });
        yield 1;
      }
      await using system = await startSystem({ post }, { parts: { post: 2 }, effects: { post: { send } } });
      await system.client("post/offices")("a").send("busy");
      await system.advance("1 min");
      for (const id of "bcdefg") await system.client("post/offices")(id).send("busy");
      if (crashes) system.crash("post", { downMs: "1 min" });
      await system.advance("2 min");
      await system.client("post/offices")("h").send("idle");
      await system.advance("56 min");
      assert.deepEqual(hosts, only === "key" ? ["busy", "idle"] : ["busy"]);
      await system.advance("2 min");
      assert.deepEqual([hosts.length, [...seen]], [9, [false]]);
    });

test("the warning and the status of a node show how long an effect is throttled", async () => {
  const send = effect(async function* (_, host: string) {
    if (host === "busy") throw new Throttled("2 d");
    yield 1;
  });
  const remedies: unknown[] = [];
  const { node } = await started(post.outside({ send }), {
    name: "post",
    onNote: ({ fields }) => remedies.push((fields as { remedy?: string } | undefined)?.remedy),
  });
  await node.client("offices")("a").send("busy");
  const command = await nodeInternals(node).commands();
  const throttled = async () => ((await command({ command: "status" })) as NodeStatus).throttledEffects?.[0];
  await until("the pause", throttled);
  const pause = (await throttled())!;
  assert.deepEqual([pause.name, Math.round((Date.parse(pause.until) - Date.now()) / 3_600_000)], ["send", 48]);
  assert.match(remedies.join(), /lasts 2 d.*maceken effects retry/);
});
