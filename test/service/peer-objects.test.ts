/**
 * Goal: the results of `peer`, `peerKeys` and `callTo` can be kept like the refs that they give. Method: a key holds them in fields
 * and across an `await`, while its node is killed.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, peer, peerKeys, Service } from "#maceken/index.js";
import { callTo } from "maceken/services";
import { startSystem } from "#maceken/testing/testing.js";
import { deskApp } from "../keys/desk.ts";

type Desk = ReturnType<typeof deskApp>;

/** Every system in this process uses this one object. */
const sharedKeys = peerKeys<Desk>("desk");

class Agent extends Service {
  static readonly messages: Messages<Agent> = { signUp: true, results: { readOnly: true } };
  readonly keys = peerKeys<Desk>("desk");
  readonly found: string[] = [];
  readonly org: string;

  constructor(org: string) {
    super();
    this.org = org;
  }
  signUp() {
    void this.turn.send(this.work);
  }
  results() {
    return this.found;
  }
  private async work() {
    const services = peer<Desk>("desk");
    const keys = peerKeys<Desk>("desk");
    const later = callTo(keys.orgs(this.org));
    await sharedKeys.orgs(await this.orgLater()).signUp();
    const { to, method } = later.note("hello");
    const self = await keys.orgs(this.org).name();
    this.found.push(services.reports.address, this.keys.orgs("b").address, `${to}.${method}`, self.service);
  }
  private async orgLater() {
    await this.turn.sleep("1 h");
    return this.org;
  }
}

const office = app({ version: 1 }).keyed("agents/:org", Agent);

for (const isKilled of [false, true])
  test(`the objects that lead to a peer work after an await${isKilled ? " and a crash" : ""}`, async () => {
    await using system = await startSystem({ desk: deskApp(), office });
    const agent = system.client("office/agents")("acme");
    await agent.signUp();
    await system.advance("1 min");
    if (isKilled) await system.crash("office");
    await system.advance("2 h");
    const expected = ["desk/reports", "desk/orgs.--b", "desk/orgs.--acme.note", "orgs.--acme"];
    assert.deepEqual(await agent.results(), expected);
  });
