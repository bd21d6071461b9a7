/**
 * Goal: an owner that has filled the node's dead letters or deferred messages holds up only itself, and the tables stay bounded.
 * Method: one kernel with tiny limits.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, ref, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";
import { Org, org, range } from "./tenants.ts";

class Plan extends Service {
  static readonly messages: Messages<Plan> = {
    renew: true,
    ship: { guard: () => false, otherwise: "defer" },
    renewLater: true,
  };
  constructor(_org: string, _id: string) {
    super();
  }
  renew(_padding = "") {
    throw new TypeError("no price");
  }
  ship() {}
  renewLater() {
    void ref(Plan, "small", "1").renew();
  }
}

const plans = app({ version: 1, failure: "hold" })
  .keyed("orgs/:org", Org)
  .keyed("orgs/:org/plans/:id", Plan, { needsOwner: false });
const plan = (of: string, id: number): string => `${org(of)}.--plans.--${id}`;

test("above the limit of dead letters, only the owner that has filled them gets no more", () => {
  const node = new KernelOnFiles(plans, { limits: { maxDeadLetters: 16 } });
  const renew = (of: string, id: number) => node.call(`${plan(of, id)}.renew`, [], { key: `${of} ${id}` });
  for (const id of range(20)) renew("big", id);
  assert.equal(node.kernel.state.dead.size, 16);
  node.call(`${plan("small", 0)}.renewLater`);
  node.pass(5_000);
  assert.deepEqual([node.kernel.state.dead.size, node.kernel.state.local.size], [17, 0]);
  for (const owner of range(10)) renew(`other${owner}`, 1);
  assert.equal(node.kernel.state.dead.size, 20);
});

test("one large letter does not take the reserve of the other owners", () => {
  const node = new KernelOnFiles(plans, { limits: { maxDeadLetterBytes: 20_000 } });
  const renew = (of: string, key: string, bytes: number) => {
    node.call(`${plan(of, 1)}.renew`, ["x".repeat(bytes)], { key });
    return node.kernel.state.dead.size;
  };
  assert.deepEqual([renew("big", "a", 90_000), renew("big", "b", 1), renew("small", "c", 1)], [1, 1, 2]);
});

test("above the limit of deferred messages, only the owner that has filled them is refused", () => {
  const node = new KernelOnFiles(plans, { limits: { maxDeferred: 16 } });
  const ship = (of: string, id: number) => node.call(`${plan(of, id)}.ship`);
  for (const id of range(16)) assert.equal(ship("big", id), "no answer");
  assert.equal(ship("big", 16), "MK_DEFER_FULL");
  const answers = [ship("small", 1), ship("small", 2), ship("small", 3), ship("tiny", 1)];
  assert.deepEqual(answers, ["no answer", "no answer", "MK_DEFER_FULL", "no answer"]);
});
