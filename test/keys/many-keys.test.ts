/** Goal: a turn runs no code in keys that it has nothing to do with, or that are erased. Method: services that count, in a simulated node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { outcomeOf } from "./desk.ts";

/** The doors whose guard or `upgraded` has run. */
const seenCache: string[] = [];

class House extends Service {
  static readonly messages: Messages<House> = { condemn: true };
  isCondemned = false;
  constructor(_house: string) {
    super();
  }
  condemn() {
    this.isCondemned = true;
  }
  upgraded() {
    if (this.isCondemned) this.turn.erase();
  }
}

class Door extends Service {
  static readonly messages: Messages<Door> = {
    set: true,
    enter: { guard: (door) => seenCache.push(door.name) > 0 && door.isOpen, otherwise: "defer" },
  };
  readonly name: string;
  isOpen = false;
  constructor(house: string, id: string) {
    super();
    this.name = `${house}/${id}`;
  }
  set(isOpen: boolean) {
    this.isOpen = isOpen;
  }
  enter() {}
  upgraded() {
    seenCache.push(this.name);
  }
}

const town = (version: number) =>
  app({ version }).keyed("houses/:house", House).keyed("houses/:house/doors/:id", Door, { needsOwner: false });

test("a write asks only the guards of its own key's deferred messages", async () => {
  await using system = await startSystem({ town: town(1) });
  const door = (id: string) => system.client("town/doors")("a", id);
  const ids = ["1", "2", "3"];
  const entering = ids.map((id) => outcomeOf(door(id).enter()));
  await door("other").set(true);
  seenCache.length = 0;
  await door("other").set(false);
  await door("2").set(true);
  assert.deepEqual([await entering[1], [...new Set(seenCache)]], ["ok", ["a/2"]]);
  for (const id of ids) await door(id).set(true);
  assert.deepEqual(await Promise.all(entering), ["ok", "ok", "ok"]);
});

test("upgraded() does not run below a key whose own upgraded() has erased it", async () => {
  await using system = await startSystem({ town: town(1) });
  await system.client("town/houses")("a").condemn();
  for (const house of ["a", "b"]) await system.client("town/doors")(house, "1").set(true);
  seenCache.length = 0;
  await system.upgrade("town", town(2));
  assert.deepEqual([seenCache, system.read("town/doors")("a", "1")], [["b/1"], undefined]);
});
