/** Goal: handlers can take IDs and secrets from `crypto` in tests, as in production. Method: each function, across crashes and in two runs. */
import assert from "node:assert/strict";
import { getRandomValues, randomBytes, randomFillSync, randomInt, randomUUID } from "node:crypto";
import { test } from "node:test";
import { app, type Messages, Service } from "maceken";
import { check } from "maceken/check";
import { always, call, simulate, world } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { z } from "zod";

const sources = {
  global: () => crypto.randomUUID(),
  imported: () => randomUUID(),
  values: () => crypto.getRandomValues(new Uint32Array(2)).join(),
  importedValues: () => getRandomValues(new Uint32Array(2)).join(),
  bytes: () => randomBytes(8).toString("hex"),
  range: () => randomFillSync(new Uint32Array(4), 1, 2).join(),
  integer: () => String(randomInt(10 ** 13, 2 * 10 ** 13)),
};

class Tokens extends Service {
  static readonly messages: Messages<Tokens> = { draw: true, later: true };
  drawn: string[] = [];
  stored = new Uint8Array(8);

  draw() {
    crypto.getRandomValues(this.stored);
    this.drawn.push(...Object.values(sources).map((source) => source()), this.stored.join());
  }
  later() {
    randomBytes(1, () => {});
  }
}

const shop = app({ version: 1 }).service("tokens", () => new Tokens());
const tokensWorld = world({
  nodes: { shop },
  clients: { ann: [call<Tokens>("shop/tokens").draw(), call<Tokens>("shop/tokens").draw()] },
  properties: [
    always("no value comes twice", (view) => {
      const { drawn } = view.service<Tokens>("shop/tokens")!;
      return new Set(drawn).size === drawn.length;
    }),
  ],
});

test("the values have the right form, never repeat, and are the same in each run", async () => {
  const run = async () => {
    await using system = await startSystem({ shop });
    for (let round = 0; round < 3; round++) {
      system.crash("shop");
      await system.advance("1 min");
      await system.client("shop/tokens").draw();
    }
    system.crash("shop");
    await system.advance("1 min");
    const { drawn, stored } = system.read("shop/tokens");
    assert.equal(stored.join(), drawn.at(-1));
    return [...drawn];
  };
  const drawn = await run();
  assert.equal(new Set(drawn).size, 24);
  z.array(z.uuidv4()).parse(drawn.slice(0, 2));
  assert.match(drawn[5]!, /^0,[1-9]\d*,[1-9]\d*,0$/);
  assert.match(drawn[6]!, /^1\d{13}$/);
  assert.deepEqual(await run(), drawn);
});

test("a simulation repeats the values in its run without failures", async () => {
  const { violation } = await simulate(tokensWorld, { seeds: 3 });
  assert.equal(violation, undefined, violation?.what);
});

test("a callback and the checker are refused", async () => {
  await using system = await startSystem({ shop });
  await assert.rejects(system.client("shop/tokens").later(), /crypto\.randomBytes/);
  await assert.rejects(check(tokensWorld), { code: "MK_NONDETERMINISTIC" });
});
