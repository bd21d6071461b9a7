/**
 * Goal: tenants and the copies of members follow their organisations through refusals and crashes, and the adapter's
 * options delete only what they should. Method: the adapter on a simulated node in two parts, whose keys sleep.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { BetterAuthOptions } from "better-auth";
import { app, type Messages, ref, Rejection, Service } from "maceken";
import { LoginRow, macekenAdapter, tenantLogin, TenantLogins, type TenantMember } from "maceken/better-auth";
import { startSystem } from "maceken/testing";
import { idsOf, insert, insertUser, where } from "./tables.ts";

/** Its messages take a minute, so that a crash can fall into them. */
class Org extends Service {
  static readonly messages: Messages<Org> = { create: { creates: true }, close: true };
  readonly id: string;
  constructor(id: string) {
    super();
    this.id = id;
  }
  async create(): Promise<void> {
    if (this.id === "unwanted") throw new Rejection("no room");
    await this.turn.sleep("1 min");
  }
  async close(): Promise<void> {
    await this.turn.sleep("1 min");
    if (this.id === "indebted") throw new Rejection("pay first");
    this.turn.erase();
  }
}

class Member extends Service {
  static readonly messages: Messages<Member> = { set: { creates: true } };
  copy: TenantMember | undefined;
  constructor(_org: string, _user: string) {
    super();
  }
  set(copy: TenantMember | undefined): void {
    this.copy = copy;
  }
}

class Accounts extends TenantLogins {
  protected tenant(org: string) {
    return ref(Org, org);
  }
  protected override member(org: string, user: string) {
    return ref(Member, org, user);
  }
}

const product = app({ version: 1, failure: "hold" })
  .keyed("logins/:realm", Accounts)
  .keyed("logins/:realm/loginRows/:id", LoginRow)
  .keyed("orgs/:org", Org)
  .keyed("orgs/:org/members/:user", Member);

const reference = (model: string) => ({ type: "string", references: { model, field: "id" } }) as const;
const schema = {
  user: { fields: { banned: { type: "boolean" }, role: { type: "string" } } },
  session: { fields: { impersonatedBy: { type: "string" } } },
  organization: { fields: {} },
  member: { fields: { organizationId: reference("organization"), userId: reference("user") } },
  invitation: { fields: { expiresAt: { type: "date" } } },
} as const;
const tables: BetterAuthOptions = { plugins: [{ id: "tables", schema }] };
const inDays = (days: number): Date => new Date(Date.now() + days * 86_400_000);

async function start(t: TestContext) {
  const system = await startSystem({ product }, { now: new Date(), parts: { product: 2 } });
  t.after(() => system.stop());
  const store = system.client("product/logins")("main");
  const db = macekenAdapter(() => store, { expireUnused: true, revokeOnChange: true })(tables);
  return { system, db, plain: macekenAdapter(() => store)(tables) };
}

test("a crash or a refusal leaves each organisation with its tenant and its members", async (t) => {
  const { system, db } = await start(t);
  const ids = ["acme", "indebted", "unwanted"];
  async function interrupt(change: (id: string) => Promise<unknown>, meanwhile: readonly string[]): Promise<void> {
    const requests = Promise.allSettled(ids.map(change));
    for (let second = 0; second < 10; second++) await system.advance("1 s");
    assert.deepEqual(await idsOf(db, "organization"), meanwhile);
    system.crash("product");
    await system.advance("5 min");
    await requests;
  }
  const names = (): unknown[] => ids.map((id) => system.read("product/members")(id, "ann")?.copy?.name);
  await insertUser(db, "ann");
  const found = (id: string): Promise<void> =>
    db.transaction(async (inner) => {
      await insert(inner, "organization", id);
      await insert(inner, "member", id, { organizationId: id, userId: "ann" });
    });
  await interrupt(found, ["acme", "indebted"]);
  await db.update({ model: "user", where: where({ id: "ann" }), update: { name: "Ann" } });
  assert.deepEqual(names(), ["Ann", "Ann", undefined]);

  await interrupt((id) => db.delete({ model: "organization", where: where({ id }) }), ["acme", "indebted"]);
  const tenants = ids.filter((id) => system.read("product/orgs")(id) !== undefined);
  for (const left of [tenants, await idsOf(db, "organization"), await idsOf(db, "member")])
    assert.deepEqual(left, ["indebted"]);
  assert.deepEqual(names(), [undefined, "Ann", undefined]);
  assert.deepEqual(system.deadLetters("product"), []);
});

test("a tenant stays if the right to delete it is lost before the commit, also behind another write", async (t) => {
  const { system, db } = await start(t);
  await insertUser(db, "ann");
  const founding = insert(db, "organization", "acme");
  for (let step = 0; step < 10; step++) await system.advance("1 min");
  await founding;
  await insert(db, "member", "ann", { organizationId: "acme", userId: "ann" });
  const deletion = db.transaction(async (inner) => {
    // An API key records its use before the route checks any right.
    await inner.update({ model: "user", where: where({ id: "ann" }), update: { image: "used" } });
    if ((await idsOf(inner, "member")).length === 0) throw new Error("no right");
    await inner.delete({ model: "organization", where: where({ id: "acme" }) });
    await db.delete({ model: "member", where: where({ id: "ann" }) });
  });
  await assert.rejects(deletion, /no right/);
  await system.advance("5 min");
  assert.deepEqual([await idsOf(db, "organization"), system.read("product/orgs")("acme")?.id], [["acme"], "acme"]);
  assert.deepEqual(system.deadLetters("product"), []);
});

test("an impersonation ends with the password, role, session or account of its operator", async (t) => {
  const { db } = await start(t);
  await insertUser(db, "customer");
  const changes: [id: string, model: string, update?: object][] = [
    ["reset", "account", { password: "new" }],
    ["banned", "user", { banned: true }],
    ["demoted", "user", { role: "user" }],
    ["renamed", "user", { name: "Ann" }],
    ["deleted", "user"],
    ["revoked", "session"],
  ];
  for (const [id, model, update] of changes) {
    await insertUser(db, id, { role: "admin" });
    if (model !== "user") await insert(db, model, id, { userId: id });
    await insert(db, "session", `by ${id}`, { userId: "customer", impersonatedBy: id });
    const record = { model, where: where({ id }) };
    await (update ? db.update({ ...record, update }) : db.delete(record));
  }
  assert.deepEqual(await idsOf(db, "session"), ["by renamed"]);
});

test("only `expireUnused` deletes invitations and accounts, and never an account that has logged in", async (t) => {
  const { system, db, plain } = await start(t);
  await insertUser(plain, "older");
  await insert(plain, "invitation", "expired", { expiresAt: inDays(2) });
  await system.advance("8 d");
  assert.deepEqual(await idsOf(db, "invitation"), ["expired"]);
  for (const id of ["confirmed", "in", "inWithoutOption", "unused"]) {
    await insertUser(db, id);
    await insert(db, "account", id, { userId: id, password: "hash" });
  }
  await db.update({ model: "user", where: where({ id: "confirmed" }), update: { emailVerified: true } });
  await insert(db, "session", "1", { userId: "in", expiresAt: inDays(9) });
  await insert(plain, "session", "2", { userId: "inWithoutOption", expiresAt: inDays(9) });
  await insert(db, "invitation", "open", { expiresAt: inDays(30) });
  await system.advance("6 d");
  assert.deepEqual([await db.count({ model: "user" }), await idsOf(db, "session")], [5, []]);
  system.crash("product");
  await system.advance("2 d");
  assert.deepEqual(await idsOf(db, "user"), ["confirmed", "in", "inWithoutOption", "older"]);
  assert.deepEqual(await idsOf(db, "invitation"), ["open"]);
});

test("only with `revokeOnChange` does a new password end the sessions and tokens of its user", async (t) => {
  const { db, plain } = await start(t);
  for (const id of ["ann", "ben"]) {
    await insertUser(db, id);
    for (const model of ["account", "session", "verification"]) await insert(db, model, id, { userId: id, value: id });
  }
  await db.update({ model: "account", where: where({ id: "ann" }), update: { password: "new" } });
  await plain.update({ model: "account", where: where({ id: "ben" }), update: { password: "new" } });
  for (const model of ["session", "verification"]) assert.deepEqual(await idsOf(db, model), ["ben"]);
});

test("a transaction can create a record again that it has deleted", async (t) => {
  const { system, db } = await start(t);
  const ids = ["gone", "kept"];
  for (const id of ids) await insert(db, "verification", id, { value: "old" });
  await db.transaction(async (inner) => {
    await inner.deleteMany({ model: "verification", where: [] });
    assert.equal(await inner.count({ model: "verification" }), 0);
    for (const id of ids) await insert(inner, "verification", id, { value: "new" });
    await inner.delete({ model: "verification", where: where({ id: "gone" }) });
  });
  const [gone, kept] = ids.map((id) => system.read("product/loginRows")("main", `verification:${id}`));
  assert.deepEqual([gone, kept?.record["value"], await idsOf(db, "verification")], [undefined, "new", ["kept"]]);
});

test("`tenantLogin` refuses options that would weaken it", async () => {
  const functions = { store() {}, guesses() {}, sendMail() {} };
  const valid = {
    name: "a",
    siteUrl: "http://localhost",
    secret: "s".repeat(32),
    roles: ["admin"],
    rights: {},
    ...functions,
  };
  for (const wrong of [
    { secret: "short" },
    { siteUrl: "localhost" },
    { roles: ["admin", "user"] },
    { plugins: [{ id: "organization" }] },
  ])
    await assert.rejects(tenantLogin({ ...valid, ...wrong } as never), { code: "MK_USAGE" });
});
