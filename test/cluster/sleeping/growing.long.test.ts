/**
 * Goal: `maceken restore --parts` divides sleeping keys with all that they have on disk, and their open calls get their answers. Method: a
 * real node in this process, whose keys all sleep, is divided twice.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { partOf } from "maceken";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { until } from "../../lib/until.ts";
import { Site } from "../restore/restoring.ts";
import { openingBalance } from "./bank.ts";
import { accountIn, allAsleep, assertAnswered, type Bank, startBank } from "./in-process.ts";

const branches = ["oslo", "rome", "lima", "são paulo", "kyiv", "pune", "bern", "accra"];
const ids = branches.flatMap((branch) => [1, 2, 3].map((number) => `${branch}/${number}`));
/** Each third call stays in its branch. */
const otherOf = (id: string): string => ids[(ids.indexOf(id) + 2) % ids.length]!;

async function openAndAsk(node: Bank): Promise<void> {
  for (const id of ids) await accountIn(node, id).open(id.endsWith("3") ? 20_000 : 100);
  for (const id of ids) await accountIn(node, id).ask(otherOf(id));
  for (const id of ids) await accountIn(node, id, `deposit ${ids.indexOf(id)}`).deposit(5);
  for (const id of ids) await until("the calls wait", async () => (await accountIn(node, id).summary()).waiting === 3);
}

async function assertAllGoesOn(node: Bank, reminded: readonly string[]): Promise<void> {
  const totals = { new: ids.length - reminded.length, reminded: reminded.length };
  const hasTotals = async (): Promise<boolean> =>
    JSON.stringify(await node.client("reports").totals()) === JSON.stringify(totals);
  await until("the timers fire, and part 0 has all rows", hasTotals);
  assert.deepEqual((await node.client("reports").reminded()).toSorted(), reminded.toSorted());
  for (const branch of branches) assert.equal(await node.client("branches")(branch).count(), 3);
  for (const id of ids) await accountIn(node, id, `deposit ${ids.indexOf(id)}`).deposit(5);
  for (const id of ids) await accountIn(node, id).release();
  for (const id of ids) {
    await assertAnswered(node, id, [otherOf(id)]);
    const { balance, reminders, signature } = await accountIn(node, id).summary();
    assert.deepEqual(
      [balance, reminders, signature],
      [openingBalance + 5, Number(reminded.includes(id)), "1,2,3 7 page=terms"],
    );
  }
}

test("sleeping keys are divided twice with their calls, timers, rows and idempotency keys", async (t) => {
  const site = new Site(t);
  let node = await startBank(site.at("one"));
  t.after(() => node.stop());
  await openAndAsk(node);
  const reminded = ids.filter((_, at) => at % 4 === 0);
  for (const id of reminded) await accountIn(node, id).remind(2_000);
  await allAsleep(node);
  await node.stop();

  const { parts } = await site.json("restore", "one", "two", "--parts", "2");
  const keysIn = (index: number): number => 3 * branches.filter((branch) => partOf(branch, 2) === index).length;
  assert.deepEqual(
    parts.map(({ keys }: { keys: number }) => keys),
    [keysIn(0), keysIn(1)],
  );
  for (const index of [0, 1]) {
    const { kernel, sorted } = readDirectory(site.at(`two/part-${index}`));
    sorted.close();
    const { keyed, sleep, lists } = kernel.view.state;
    const onDisk = [sleep!.counts.get("keys accounts"), ...Array.from(lists!.values(), ({ rowsOnDisk }) => rowsOnDisk)];
    assert.deepEqual([keyed!.size, onDisk], [0, Array(3).fill(keysIn(index))]);
  }
  await site.json("restore", "two", "eight", "--parts", "8");
  await site.json("verify", "eight");
  node = await startBank(site.at("eight"), { parts: 8 });
  await assertAllGoesOn(node, reminded);
  await node.stop();
  assert.deepEqual(await site.json("dead", "ls", "eight"), []);
});

for (const count of [1, 2])
  test(`sleeping keys in ${count} parts move with their calls, timers, rows and idempotency keys`, async (t) => {
    const site = new Site(t);
    let node = await startBank(site.at("old"), { parts: count });
    t.after(() => node.stop());
    await openAndAsk(node);
    const reminded = ids.filter((_, at) => at % 4 === 0);
    for (const id of reminded) await accountIn(node, id).remind(2_000);
    await allAsleep(node);
    await node.stop();
    const { keepsIncarnation, parts } = await site.json("restore", "old", "new", "--retire", "old");
    assert.equal(keepsIncarnation, true);
    if (count > 1) assert.equal(parts[0].keys + parts[1].keys, ids.length);
    await site.json("verify", "new");
    node = await startBank(site.at("new"), { parts: count });
    await assertAllGoesOn(node, reminded);
  });

test("calls between the sleeping keys of old parts go on, also with a new version", async (t) => {
  const site = new Site(t);
  let node = await startBank(site.at("two"), { parts: 2 });
  t.after(() => node.stop());
  await openAndAsk(node);
  await allAsleep(node);
  await site.json("backup", "two", "backup");
  await node.stop();
  for (const parts of [2, 8]) {
    await site.json("restore", "backup", `new-${parts}`, "--parts", String(parts));
    node = await startBank(site.at(`new-${parts}`), { parts }, 2);
    await assertAllGoesOn(node, []);
    await node.stop();
  }
});

test("a call of a sleeper that was cancelled on the stopped node is cancelled in its new part", async (t) => {
  const site = new Site(t);
  let node = await startBank(site.at("one"));
  t.after(() => node.stop());
  await openAndAsk(node);
  await allAsleep(node);
  await node.stop();
  const suspendedIn = async (data: string): Promise<string[]> =>
    (await site.json("calls", "ls", data)).flatMap((call: { id: string }) =>
      JSON.stringify(call).includes(".suspended") && !JSON.stringify(call).includes("awaitAnswers") ? call.id : [],
    );
  const calls = await suspendedIn("one");
  assert.equal(calls.length, ids.length);
  await site.json("calls", "cancel", "one", ...calls);
  await site.json("restore", "one", "four", "--parts", "4");
  node = await startBank(site.at("four"), { parts: 4 });
  await until("the calls are cancelled", async () => (await suspendedIn("four")).length === 0);
  await node.stop();
});

test("a damaged sorted file is refused before the target is touched", async (t) => {
  const site = new Site(t);
  const node = await startBank(site.at("one"));
  await openAndAsk(node);
  await allAsleep(node);
  await node.stop();
  for (const name of readdirSync(site.at("one")).filter((each) => each.startsWith("sorted-"))) {
    const bytes = readFileSync(site.at(`one/${name}`));
    bytes[bytes.length >> 1]! ^= 1;
    writeFileSync(site.at(`one/${name}`), bytes);
  }
  const before = readdirSync(site.folder.path);
  assert.match(await site.refusal("restore", "one", "two", "--parts", "2"), /MK_LOG_DAMAGED/);
  assert.deepEqual(readdirSync(site.folder.path), before);
});
