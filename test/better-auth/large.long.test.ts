/** Goal: queries and cascades of any size stay within the limits of a turn. Method: thousands of records on a real node with little memory. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { startNode } from "maceken";
import { macekenAdapter } from "maceken/better-auth";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";
import { until } from "../lib/until.ts";
import { product } from "./product.ts";
import { idsOf, insert, insertUser, tables, where } from "./tables.ts";

const data = temporaryDirectory("large-logins");
const start = () =>
  startNode({ app: product, name: "product", data, awakeMemoryBytes: "4 MB", slowTurnMs: "20 s", audit: "rolling" });
let node = await start();
const database = macekenAdapter((options) => node.client("logins", options)("main"));
const db = database(tables);
after(async () => {
  await node.stop();
  removeDirectory(data);
});

async function times(count: number, work: (at: number) => Promise<unknown>): Promise<void> {
  for (let done = 0; done < count; done += 100)
    await Promise.all(Array.from({ length: 100 }, (_, at) => work(done + at)));
}

async function invite(organizationId: string): Promise<void> {
  await insert(db, "organization", organizationId);
  await times(2_500, (at) => insert(db, "invitation", `${at}`, { organizationId, email: `${at + 1_000}@example.org` }));
}

test("scans and sorts take several turns, and a transaction refuses them", async () => {
  await invite("acme");
  const query = { model: "invitation", where: where({ organizationId: "acme" }) };
  assert.equal(await db.count(query), 2_500);
  const last = await db.findMany<{ id: string }>({
    ...query,
    sortBy: { field: "email", direction: "desc" },
    offset: 300,
    limit: 1,
  });
  assert.deepEqual(
    last.map(({ id }) => id),
    ["2199"],
  );
  await assert.rejects(
    database.atomically(() => db.count(query).then(() => insertUser(db, "ann"))),
    { code: "MK_DIRECT_REFUSED" },
  );

  await db.transaction(async (inner) => {
    await inner.deleteMany(query);
    await insert(inner, "invitation", "later", { organizationId: "acme" });
  });
  assert.deepEqual(
    await idsOf(db, "invitation"),
    ["later"],
    "a large deletion is over at the answer, and spares later records",
  );
  await db.deleteMany(query);
});

test("a transaction can count and skip any number of records that refer to a generated ID", async () => {
  const organizationId = crypto.randomUUID();
  await invite(organizationId);
  const query = { model: "invitation", where: where({ organizationId }) };
  const all = await db.findMany({ ...query, limit: 2_500 });
  await database.atomically(async () => {
    await db.update({ model: "organization", where: where({ id: organizationId }), update: { name: "Written" } });
    assert.equal(await db.count(query), 2_500);
    assert.deepEqual(await db.findMany({ ...query, offset: 2_100, limit: 300 }), all.slice(2_100, 2_400));
  });
  await db.deleteMany(query);
});

test("a cascade goes on after a restart", async () => {
  await invite("large");
  const deleted = db.delete({ model: "organization", where: where({ id: "large" }) }).catch(() => {});
  await until("the deletion has begun", async () => (await db.count({ model: "invitation" })) < 2_500);
  await node.stop();
  await deleted;
  node = await start();
  await until("the invitations are gone", async () => (await db.count({ model: "invitation" })) === 0);
});

test("the cascades of many users do not add up in one turn", async () => {
  await times(200, (at) => insertUser(db, `${at}`));
  await times(2_400, (at) => insert(db, "session", `${at}`, { userId: `${at % 200}`, token: `${at}` }));
  assert.equal(await db.deleteMany({ model: "user", where: [] }), 200);
  assert.equal(await db.count({ model: "session" }), 0);
});
