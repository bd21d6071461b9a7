/** Goal: a program's own settings may have the names of later options, and an app with `defaults` refuses what it does not know. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { app, effect, Service, sharedNode, startNode } from "maceken";
import { browserClient } from "maceken/browser";
import { check } from "maceken/check";
import { simulate, world } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { policyOf } from "#maceken/service/effect.js";
import { newestDefaults, noDefaults } from "../../lib/defaults.ts";
import { scratchDirectory } from "../../lib/scratch.ts";
import { shopWith } from "../../testing/tills.ts";

const root = scratchDirectory("options");

const ignored: string[] = [];
process.emitWarning = (warning: string | Error) => void ignored.push(/`(.*?)`/.exec(String(warning))![1]!);
const strict = app({ version: 1, defaults: newestDefaults });

test("only a string like 0.N is the setting", () => {
  const own = { version: 1, unknown: true, kinds: ["tea"], madeAt: "noon" };
  for (const defaults of [{ currency: "EUR" }, "shop", null, true]) app({ ...own, defaults });
  assert.deepEqual(ignored.splice(0), []);
  app({ ...own, defaults: 0.6 });
  assert.deepEqual(ignored.splice(0), ["defaults"]);
  for (const defaults of ["0.5", "0.60", "0.99"])
    assert.throws(() => app({ version: 1, defaults }), { code: "MK_APP_INVALID" });
});

test("an app and an effect ignore a value of another type with a warning, and refuse it with the setting", () => {
  const own = { version: 1, failure: 3, fair: "trade", parts: 4 };
  app({ ...own, defaults: noDefaults });
  assert.deepEqual(ignored.splice(0), ["failure", "fair", "parts"]);
  assert.throws(() => app({ ...own, defaults: newestDefaults }), { code: "MK_APP_INVALID" });
  const perKey = { key: String, concurrency: 2, rate: 10 };
  for (const given of [
    { rate: 10 },
    { rate: { max: 3, per: "s" } },
    { rate: null },
    { markStarts: "yes" },
    { perKey: 2 },
    { perKey: null },
    { perKey: String },
    { perKey },
  ]) {
    const mail = effect(() => 1, { ...given, tries: 8 });
    const { tries, rate, perKeyRate, markStarts } = policyOf(mail);
    assert.deepEqual([tries, rate, perKeyRate, markStarts], [8, undefined, undefined, undefined]);
    assert.throws(() => strict.outside({ mail }), { code: "MK_USAGE", message: /of the effect mail must be/ });
    app({ version: 1, defaults: noDefaults }).outside({ mail });
  }
  assert.deepEqual(ignored.splice(0), ["rate", "markStarts", "perKey", "perKey.rate"]);
});

test("so do nodes, pages, tests, the simulator and the checker", async () => {
  const shop = shopWith();
  const own = { log: console, archive: true, admin: { name: "ann" }, parts: ["wheel"], takeBackFrom: new Date(0) };
  const options = { ...own, app: shop, name: "shop", data: join(root, "own"), http: "127.0.0.1:0" };
  await (await sharedNode(options).started()).stop();
  await using node = await startNode(options);
  assert.deepEqual(ignored.splice(0), Object.keys(own));
  for (const ofPage of [{ paths: { home: "/" } }, { paths: [1] }, { paths: true }]) {
    const page = browserClient<typeof shop>(`http://127.0.0.1:${node.address.http!.port}`, ofPage);
    assert.equal(await page.items("acme", "1").place(), "1 tea");
  }
  const ofTest = { parts: ["wheel"], maxTurnsInARow: "many", faults: 2 };
  await using _ = await startSystem({ shop }, ofTest);
  const idle = world({ nodes: { shop } });
  await simulate(idle, { ...ofTest, faults: [], seeds: 1 });
  await check(idle, ofTest);
  assert.deepEqual(ignored.splice(0), ["parts", "maxTurnsInARow", "maxTurnsInARow", "faults"]);
});

test("digits in a string are no number", async () => {
  const digits = { parts: "4" };
  app({ version: 1, defaults: noDefaults, ...digits });
  const options = { ...digits, name: "shop", data: join(root, "digits") };
  await assert.rejects(startNode({ ...options, app: shopWith() }), /`parts` of the node must be a number/);
  await using _ = await startNode({ ...options, app: shopWith() });
  assert.equal(existsSync(join(options.data, "part-0")), false);
});

class Misspelt extends Service {
  static readonly messages = { read: { readonly: true } };
  constructor(_id: string) {
    super();
  }
  read(): void {}
}

test("with the setting, unknown options are refused", async () => {
  const make = () => new Misspelt("1");
  assert.throws(() => app({ version: 1, defaults: newestDefaults, ...{ faire: true } }), /did you mean fair\?/);
  assert.throws(() => strict.keyed(make, { sleeps: true } as {}), /did you mean sleep\?/);
  assert.throws(() => strict.outside({ mail: effect(() => 1, { ...{ timeout: 5 } }) }), /no option "timeout"/);
  assert.throws(() => strict.keyed("things/:id", Misspelt), /did you mean readOnly\?/);
  await assert.rejects(startSystem({ shop: strict.service("thing", make) }), /did you mean readOnly\?/);
  await using system = await startSystem({
    shop: app({ version: 1, defaults: noDefaults }).service("thing", make),
  });
  await assert.rejects(system.upgrade("shop", strict.service("thing", make)), /did you mean readOnly\?/);
  await assert.rejects(
    startNode({ app: strict, name: "shop", data: root, ...{ takeover: true } }),
    /did you mean takeOver\?/,
  );
});
