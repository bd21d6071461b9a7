/**
 * Goal: effects that sleep in sorted files stay readable, for the node, for operators and for a division into parts. Method: the kept
 * directory (test/fixtures/formats/make-sleeping-effects.ts) is started with its program, whose provider is up again.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { startNode } from "#maceken/index.js";
import type { EffectReport } from "#maceken/observe/state/effects.js";
import { startSystem } from "#maceken/testing/testing.js";
import { Folder } from "../lib/harness.ts";
import { keptData, nodeOptions, orgs, sleepingEffectsApp } from "../fixtures/formats/sleeping-effects-app.ts";
import { unpackData } from "../fixtures/releases.ts";
import { until } from "../lib/until.ts";

function keptFolder() {
  const folder = new Folder();
  const data = join(folder.path, "data");
  unpackData(keptData, data);
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await folder.run(...args);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  return { folder, data, run };
}

test("an operator lists and drops the sleeping effects of a stopped node, and the others run at its start", async () => {
  const { data, run } = keptFolder();
  const list = async (...more: string[]): Promise<EffectReport[]> =>
    JSON.parse(await run("effects", "ls", "data", "--json", ...more));
  assert.equal((await list()).length, 3 * orgs.length);
  const ofOwner = await list("--owner", "orgs/Ärger");
  assert.deepEqual(ofOwner.map(({ what, paused = false }) => `${what} ${paused}`).sort(), [
    'charge("Ärger1") false',
    'mail("Ärger1") true',
    'mail("Ärger2") true',
  ]);
  await run("effects", "drop", "data", `${ofOwner.find(({ what }) => what === 'mail("Ärger2")')!.id}`);
  assert.equal((await list("--owner", "orgs/Ärger")).length, 2);
  await run("effects", "resume", "data", "mail");

  await using node: any = await startNode({ ...nodeOptions, app: sleepingEffectsApp(false) as never, data });
  const forward = (org: string) =>
    node
      .client("plans", { idempotencyKey: encodeURI(org) })(org, "2")
      .forward();
  assert.equal(await forward("a"), "mailed a2");
  await assert.rejects(forward("Ärger"), { code: "MK_CANCELLED" });
  for (const org of orgs) {
    await until("the effects have run", async () => (await node.client("plans")(org, "1").read()).length === 2);
    assert.deepEqual(await node.client("plans")(org, "1").read(), [`charged ${org}1`, `mailed ${org}1`]);
  }
});

test("sleeping effects go to the parts of their keys, with the calls that wait for them", async () => {
  const { folder, run } = keptFolder();
  await run("effects", "resume", "data", "mail");
  await run("restore", "data", "divided", "--parts", "4", "--run-effects");
  const effects = { shop: { charge: (id: string) => `charged ${id}`, mail: (id: string) => `mailed ${id}` } };
  const from = { shop: join(folder.path, "divided") };
  await using system: any = await startSystem({ shop: sleepingEffectsApp(false) } as never, { effects, from } as never);
  await system.advance("1 s");
  for (const org of orgs) {
    assert.deepEqual(await system.client("shop/plans")(org, "1").read(), [`charged ${org}1`, `mailed ${org}1`]);
    assert.equal(
      await system
        .client("shop/plans", { idempotencyKey: encodeURI(org) })(org, "2")
        .forward(),
      `mailed ${org}2`,
    );
  }
});
