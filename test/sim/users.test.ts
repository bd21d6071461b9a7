/** Goal: the run without failures, with which a simulation is compared, gives each call its user too. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, Service } from "maceken";
import { call, simulate, world } from "maceken/sim";

class Door extends Service {
  static readonly messages: Messages<Door> = { enter: true };
  visitors: unknown[] = [];
  enter() {
    this.visitors.push(this.turn.sender.user);
  }
}

test("a handler may depend on the user of a call", async () => {
  const enter = call<Door>("house/door").enter();
  const house = app({ version: 1 }).service("door", () => new Door());
  const clients = { ann: [{ ...enter, user: { id: "ann" } }, enter] };
  const { violation } = await simulate(world({ nodes: { house }, clients }), { seeds: 3 });
  assert.equal(violation, undefined, violation?.what);
});
