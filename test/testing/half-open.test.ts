/**
 * Goal: a node with a half-open connection does not make its peer dial again and again, and dials without end are
 * reported. Method: two nodes that call each other are cut off, one of them crashes, and the partition heals.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { simulate } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { Dialling } from "#maceken/kernel/peers/dialling.js";
import { Peers } from "#maceken/kernel/peers/peers.js";
import { trading } from "../faults/kept-calls/simulated.ts";
import { trade } from "../faults/kept-calls/trade.ts";

const nodes = { a: trade(), b: trade() };

for (const crashed of ["a", "b"] as const)
  test(`the nodes meet again with few dials after ${crashed} has crashed behind a partition`, async (t) => {
    await using system = await startSystem(nodes);
    const placeBoth = async (id: string): Promise<void> => {
      await system.client("a/orders")(id).place("b", "awaits", 1);
      await system.client("b/orders")(id).place("a", "awaits", 1);
    };
    await placeBoth("before");
    const heal = system.partition("a", "b");
    await placeBoth("during");
    await system.advance("12 s");
    system.crash(crashed, { downMs: "1 s" });
    await system.advance("2 s");
    const dials = t.mock.method(Dialling.prototype, "dial");
    heal();
    await system.advance("5 s");
    assert.ok(dials.mock.callCount() <= 4, `${dials.mock.callCount()} dials`);
    for (const node of ["a", "b"] as const) assert.equal(system.read(`${node}/orders`)("during")!.status, "delivered");
  });

/** Makes nodes close each connection as soon as it is there. */
function plantLivelock(t: TestContext): void {
  const { opened } = Peers.prototype;
  Peers.prototype.opened = function (this: Peers, connection, dialled, key) {
    opened.call(this, connection, dialled, key);
    this.frames(connection, [Uint8Array.of(0)]);
  };
  const { again } = Dialling.prototype;
  Dialling.prototype.again = function (this: Dialling, peer) {
    this.dial(peer, 0);
  };
  t.after(() => {
    Peers.prototype.opened = opened;
    Dialling.prototype.again = again;
  });
}

const fastSeed = 18;
const message = /^a livelock: [ab] has dialled [ab] 1000 times within a second$/;

test("a system under test reports dials without end", async (t) => {
  plantLivelock(t);
  await assert.rejects(startSystem(nodes), { code: "MK_TIMED_OUT", message });
});

test("the simulator reports dials without end", async (t) => {
  plantLivelock(t);
  // This seed draws the fastest network. In a slower one, the dials take time, and the run ends with messages that are stuck.
  const options = { seed: fastSeed, seeds: 1, faults: [] };
  const { violation } = await simulate(trading(), options);
  assert.match(violation!.what, message);
});
