/**
 * Goal: what Better Auth's own suites leave out: constraints, conflicts, `changed`, `remember`, expiry, erasing and bad input. Method: the
 * adapter on a simulated node in two parts, whose keys sleep after each call.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { isUniqueViolation } from "@better-auth/core/db/internal";
import { macekenAdapter } from "maceken/better-auth";
import { startSystem } from "maceken/testing";
import type { LoginBatch, LoginStep } from "#maceken/better-auth/steps/steps.js";
import { product } from "./product.ts";
import { idsOf, insert, insertUser, tables, where } from "./tables.ts";

async function start(t: TestContext) {
  const system = await startSystem({ product }, { now: new Date(), parts: { product: 2 } });
  t.after(() => system.stop());
  const connect = () => system.client("product/logins")("main");
  const database = macekenAdapter(connect);
  /** `other` stands for another process, and is never part of a transaction. */
  return { system, connect, database, db: database(tables), other: macekenAdapter(connect)(tables) };
}

const inHours = (hours: number): Date => new Date(Date.now() + hours * 3_600_000);
const ann = { model: "user", where: where({ id: "ann" }) };

test("unique fields and foreign keys hold, and `changed` can refuse a write", async (t) => {
  const { db } = await start(t);
  await insertUser(db, "ann");
  assert.equal((await db.findOne<{ image: unknown }>(ann))?.image, null);
  await insertUser(db, "bob");
  await assert.rejects(insertUser(db, "ann", { email: "new@example.org" }), isUniqueViolation);
  await assert.rejects(db.update({ ...ann, update: { email: "bob@example.org" } }), { code: "MK_NOT_UNIQUE" });
  await assert.rejects(insert(db, "note", "1", { author: "nobody" }), { code: "LOGIN_NO_PARENT" });
  await assert.rejects(insertUser(db, "reserved"), { code: "RESERVED" });
  await insert(db, "note", "1", { author: "ann", keeper: "bob" });
  await assert.rejects(db.delete({ model: "user", where: where({ id: "bob" }) }), { code: "LOGIN_IN_USE" });
  await db.delete(ann);
  assert.deepEqual(await db.findMany({ model: "note" }), [{ id: "1", author: null, keeper: "bob" }]);
  assert.deepEqual(await idsOf(db, "user"), ["bob"]);
});

test("odd values come back unchanged or match nothing, and leave no dead letter", async (t) => {
  const { db, system } = await start(t);
  const name = `\0\ud800${"İ".repeat(9_000)}\udc00`;
  await insertUser(db, "ann", { name });
  assert.equal((await db.findOne<{ name: string }>({ model: "user", where: where({ name }) }))?.name, name);
  for (const value of [undefined, "", "x".repeat(5_000), "\ud800/..", NaN, { toString: 1 }])
    for (const field of ["id", "image"])
      assert.equal(await db.findOne({ model: "user", where: where({ [field]: value }) }), null);
  await assert.rejects(insertUser(db, "x".repeat(401)), { code: "LOGIN_INVALID" });
  await insert(db, "session", "1", { userId: "ann", token: "1", expiresAt: new Date(NaN) });
  assert.deepEqual(await db.findMany({ model: "user", limit: -1 }), []);
  assert.equal((await db.findMany({ model: "user", limit: Infinity })).length, 1);
  assert.deepEqual(await db.findMany({ model: "user", offset: Infinity }), []);
  assert.deepEqual(system.deadLetters("product"), []);
});

test("a transaction is invisible until its commit, and `changed` acts once", async (t) => {
  const { database, db, other, system } = await start(t);
  const tenant = system.client("product/tenants")("acme");
  await database.atomically(async () => {
    await insert(db, "organization", "acme");
    await assert.rejects(
      db.transaction(async (inner) => {
        await insertUser(inner, "ann");
        throw new Error("back to the savepoint");
      }),
      /savepoint/,
    );
    await insertUser(db, "bob");
    assert.deepEqual([await idsOf(db, "user"), await idsOf(other, "user")], [["bob"], []]);
    await assert.rejects(tenant.creations(), { code: "MK_NO_SUCH_KEY" });
  });
  assert.deepEqual(await idsOf(other, "user"), ["bob"]);
  assert.equal(await tenant.creations(), 1);
});

test("transactions are serializable: of two users who remove each other, one stays", async (t) => {
  const { database, db } = await start(t);
  await insertUser(db, "ann");
  await insertUser(db, "bob");
  const remove = (id: string): Promise<void> =>
    database.atomically(async () => {
      if ((await db.count({ model: "user" })) > 1) await db.delete({ model: "user", where: where({ id }) });
    });
  await Promise.all([remove("ann"), remove("bob")]);
  assert.equal(await db.count({ model: "user" }), 1);
});

test("a conflict counts although the work has caught it, and the fifth one is final", async (t) => {
  const { database, db, other } = await start(t);
  await insertUser(db, "ann");
  let tries = 0;
  const work = async (): Promise<void> => {
    tries++;
    await db.findOne(ann);
    await other.update({ ...ann, update: { name: `name ${tries}` } });
    await insertUser(db, "bob").catch(() => {});
  };
  await assert.rejects(database.atomically(work), { code: "LOGIN_CONFLICT" });
  assert.deepEqual([tries, await idsOf(db, "user")], [5, ["ann"]]);
});

test("half a request is not committed after an error that a router has caught", async (t) => {
  const { connect } = await start(t);
  let isAway = false;
  const database = macekenAdapter(() => (isAway ? assert.fail("the node is away") : connect()));
  const db = database(tables);
  const failed = await database.atomically(() => insertUser(db, "ann").then(() => new Response(null, { status: 500 })));
  assert.equal(failed.status, 500);
  const work = async (): Promise<void> => {
    await insertUser(db, "ann");
    isAway = true;
    await insertUser(db, "bob").catch(() => {});
    isAway = false;
  };
  await assert.rejects(database.atomically(work), /away/);
  assert.deepEqual(await idsOf(db, "user"), []);
});

test("`remember` reuses a result only while its records are unchanged, and have not expired", async (t) => {
  const { database, db, other } = await start(t);
  let runs = 0;
  const runsAfterTwoUses = async (query: () => Promise<unknown>, key = "cookie"): Promise<number> => {
    const work = (): Promise<unknown> => {
      runs++;
      return query();
    };
    runs = 0;
    for (let use = 0; use < 2; use++) assert.deepEqual(await database.remember(key, work), await query());
    return runs;
  };
  const findAnn = (): Promise<unknown> => db.findOne(ann);
  assert.equal(await runsAfterTwoUses(findAnn), 2);
  await insertUser(other, "ann");
  assert.equal(await runsAfterTwoUses(findAnn), 1);
  await other.update({ ...ann, update: { name: "Anna" } });
  assert.equal(await runsAfterTwoUses(findAnn), 1);
  assert.equal(await runsAfterTwoUses(findAnn, "x".repeat(5_000)), 1);
  assert.equal(await runsAfterTwoUses(() => findAnn().then(() => idsOf(db, "user")), "list"), 2);
  await insert(other, "session", "1", { userId: "ann", token: "1", expiresAt: inHours(-1) });
  assert.equal(await runsAfterTwoUses(() => db.findOne({ model: "session", where: where({ token: "1" }) }), "old"), 2);
  assert.equal(await runsAfterTwoUses(findAnn), 0);
  await other.delete(ann);
  assert.equal(await runsAfterTwoUses(findAnn), 2);
});

test("expired sessions and tokens are deleted, also after a crash", async (t) => {
  const { db, system } = await start(t);
  await insertUser(db, "ann");
  for (const [id, hours] of Object.entries({ short: 1.5, long: 9 })) {
    await insert(db, "session", id, { userId: "ann", token: id, expiresAt: inHours(hours) });
    await insert(db, "verification", id, { identifier: id, value: "", expiresAt: inHours(hours) });
  }
  system.crash("product");
  await system.advance("3 h");
  assert.deepEqual([await idsOf(db, "session"), await idsOf(db, "verification")], [["long"], ["long"]]);
});

test("expired API keys are found by their index, also those that were stored without it", async (t) => {
  const { connect, system } = await start(t);
  const steps: LoginStep[] = [];
  const connectAs = (isOld: boolean) => () => ({
    read: connect().read,
    unchanged: connect().unchanged,
    write(batch: LoginBatch) {
      steps.push(...batch.steps);
      const expiring = batch.schema.expiring.filter(({ model }) => !isOld || model !== "apikey");
      return connect().write({ ...batch, schema: { ...batch.schema, expiring } });
    },
  });
  const plugins = [
    { id: "api-key", schema: { apikey: { fields: { expiresAt: { type: "date", required: false } } } } },
  ] as const;
  const [old, db] = [true, false].map((isOld) => macekenAdapter(connectAs(isOld) as never)({ plugins: [...plugins] }));
  await insert(old!, "apikey", "for ever", { expiresAt: null });
  await insert(old!, "apikey", "old", { expiresAt: inHours(-1) });
  for (const [id, hours] of Object.entries({ expired: -1, valid: 9 }))
    await insert(db!, "apikey", id, { expiresAt: inHours(hours) });
  await system.advance("1 s");
  const now = new Date();
  const isExpired = [
    { field: "expiresAt", operator: "lt", value: now },
    { field: "expiresAt", operator: "ne", value: null },
  ] as const;
  assert.equal(await db!.deleteMany({ model: "apikey", where: [...isExpired] }), 2);
  assert.deepEqual([steps.at(-1)!.expiresBefore, await idsOf(db!, "apikey")], [+now, ["for ever", "valid"]]);
});

test("a user's invitations and tokens go with the user, and those of similar addresses stay", async (t) => {
  const { db } = await start(t);
  await insertUser(db, "ann", { email: "old@example.org" });
  await insert(db, "invitation", "accepted", { email: "old@example.org", status: "accepted" });
  await db.update({ ...ann, update: { email: "ann@example.org" } });
  for (const id of ["ann", "mary-ann"]) {
    const email = `${id}@example.org`;
    await insert(db, "invitation", id, { email: email.toUpperCase(), status: "pending" });
    await insert(db, "verification", `${id} link`, { identifier: "1", value: JSON.stringify({ email }) });
    await insert(db, "verification", `${id} otp`, { identifier: `sign-in-otp-${email}`, value: "123:0" });
    await insert(db, "verification", `${id} reset`, { identifier: "2", value: id });
  }
  await db.delete(ann);
  assert.deepEqual(await idsOf(db, "invitation"), ["mary-ann"]);
  assert.deepEqual(await idsOf(db, "verification"), ["mary-ann link", "mary-ann otp", "mary-ann reset"]);
});

test("HTTP reaches neither the store nor a record, although the app has no `authenticate`", async (t) => {
  const { db, system } = await start(t);
  await insertUser(db, "ann");
  for (const path of ["read", "write", "unchanged", "loginRows/user%3Aann/get"]) {
    const init = { method: "POST", body: "[]", headers: { "content-type": "application/json" } };
    const response = await system.fetch("product", new Request(`http://localhost/logins/main/${path}`, init));
    assert.match(await response.text(), /MK_ORIGIN_REFUSED/, path);
  }
});
