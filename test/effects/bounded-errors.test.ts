/** Goal: failing effects take bounded memory, and can be listed and finished. Method: a kernel whose tries the test ends. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, effect, MaceKenError, Service } from "maceken";
import { nameOfPath } from "#maceken/base/service-key.js";
import { FinishingAllowance } from "#maceken/driver/finishing-allowance.js";
import { commandTable } from "#maceken/node/operators/command-table.js";
import { storedReader } from "#maceken/node/operators/control-commands.js";
import { KernelOnFiles, type KernelSetting } from "../lib/kernel-on-files.ts";

class Feed extends Service {
  static readonly messages: any = { publish: { creates: true } };
  id: string;
  constructor(id: string) {
    super();
    this.id = id;
  }
  publish(name: string, count: number) {
    for (let at = 0; at < count; at++) (this.turn as any).outside(name, at);
  }
}

function nodeWith(count: number, setting: KernelSetting = {}) {
  const feeds = app({ version: 1 })
    .keyed("feeds/:id", Feed, { history: "1 d" })
    .outside({ push: effect(async () => {}), mail: effect(async () => {}) });
  const node = new KernelOnFiles(feeds, { audit: "off", ...setting });
  const publish = (name: string, more: number) => node.call(`${nameOfPath(["feeds", "1"])}.publish`, [name, more]);
  publish("push", count);
  const list = (args: object, maxEntries = Infinity): Promise<any> => {
    const reader = storedReader(node.kernel.view);
    return commandTable["effects ls"].answer({ ...reader, limits: { ...reader.limits, maxEntries } }, args);
  };
  return { node, publish, list };
}

test("the errors of failed tries are shortened, and then left out, until their effects end", async () => {
  const { node, publish, list } = nodeWith(300, { limits: { maxDeadLetterBytes: 80_000 } });
  const error = "Bad Gateway. ".repeat(200);
  for (let at = 0; at < 300; at++) node.failEffect(60_000, { error });
  const errors = async (): Promise<string[]> => (await list({})).effects.map((each: any) => each.error);
  const kept = await errors();
  assert.equal(kept[0], error);
  assert.match(kept[100]!, /^Bad Gateway.{88}…$/);
  assert.match(kept[299]!, /too many effects/);
  node.pass(61_000);
  node.finishEffects();
  publish("push", 1);
  node.failEffect(60_000, { error });
  assert.deepEqual(await errors(), [error]);
});

test("while the errors of last tries wait for room among the dead letters, few further tries start", async () => {
  const { node, list } = nodeWith(300, { limits: { maxDeadLetterBytes: 200_000 } });
  const message = "Bad Gateway. ".repeat(300);
  node.finishEffects({ ok: false, error: new MaceKenError("MK_OUTSIDE_FAILED", message, { details: { message } }) });
  const { dead, effects } = node.kernel.state;
  assert.ok(node.tries.length - dead.size <= 20, `${node.tries.length} tries, ${dead.size} letters`);
  for (let round = 0; round < 3; round++) {
    for (const id of [...dead.keys()]) node.operate({ kind: "retryDeadLetter", id });
    node.pass(1_000);
    node.finishEffects();
  }
  assert.deepEqual([effects.size, (await list({})).effects], [0, []]);
});

test("a failed try writes nothing into a history during a pause", () => {
  const { node } = nodeWith(1);
  node.setMemory({ shortage: "full", isPaused: true, mayFinish: true });
  const { executed } = node.kernel;
  node.failEffect(60_000);
  assert.equal(node.kernel.executed, executed);
});

test("a pause goes on finishing work as long as its turns do not grow the heap", () => {
  const pressure = { level: "critical", liveBytes: 1_300 };
  const allowance = new FinishingAllowance({ heapBytes: 2_000, fullBytes: 1_000 }, pressure as never, () => {});
  for (let addedBytes = 0; addedBytes < 1_000; addedBytes += 20) assert.ok(allowance.allows(addedBytes, false));
  pressure.liveBytes += 40;
  assert.ok(!allowance.allows(2_000, false));
});

test("a listing scans the effects once for many pages", async () => {
  const { node, list } = nodeWith(400);
  const { effects } = node.kernel.state;
  const { values } = Map.prototype;
  const ids: number[] = [];
  let scans = 0;
  Map.prototype.values = function (this: Map<unknown, unknown>) {
    if (this === effects) scans++;
    return values.call(this);
  };
  try {
    for (let more = true; more;) {
      const page = await list({ after: ids.at(-1) }, 5);
      ids.push(...page.effects.map(({ id }: any) => id));
      ({ more } = page);
    }
  } finally {
    Map.prototype.values = values;
  }
  assert.deepEqual(
    ids,
    Array.from(effects.values(), ({ call }) => call),
  );
  assert.ok(scans < 20, `${scans} scans`);
});

for (const sleeps of [false, true])
  test(`a listing by name or ID reports only those effects: asleep ${sleeps}`, async () => {
    const { node, publish, list } = nodeWith(0, { sleepsNow: () => sleeps });
    for (const name of ["push", "mail"]) node.operate({ kind: "pauseEffect", name });
    publish("push", 20);
    publish("mail", 2);
    assert.equal(node.kernel.state.effects.size, sleeps ? 0 : 22);
    const { effects, more } = await list({ effect: "mail" }, 5);
    assert.deepEqual([effects.map(({ what }: any) => what), more], [["mail(0)", "mail(1)"], false]);
    assert.deepEqual((await list({ ids: [effects[1].id] })).effects, [effects[1]]);
  });
