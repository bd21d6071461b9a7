/**
 * Goal: offsets and counts are right for every condition, and load no other record where the index has exactly the
 * matches. Method: the adapter on a simulated node whose keys sleep, with a spy on the message that loads a record.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Where } from "better-auth/adapters";
import { LoginRow, macekenAdapter } from "maceken/better-auth";
import { startSystem } from "maceken/testing";
import { product } from "./product.ts";
import { insert, insertUser, where } from "./tables.ts";

const generated = "Qx7mB2kLp9ZtR4vNc8WdY1hGs5JfA3eU";
const uuid = "3f2b8c1e-7a4d-4e9b-a5c6-0d1e2f3a4b5c";
const long = (middle: string): string => `${"x".repeat(40)}${middle}${"x".repeat(40)}`;

/** Makes the sessions "a" to "h". `users` and `agents` take turns in them. */
async function start(t: TestContext, users: readonly string[], agents: readonly string[], generateId?: () => string) {
  const system = await startSystem({ product });
  t.after(() => system.stop());
  const options = generateId ? { advanced: { database: { generateId } } } : {};
  const db = macekenAdapter(() => system.client("product/logins")("main"))(options);
  for (const id of users) await insertUser(db, id);
  for (const [at, id] of [..."abcdefgh"].entries()) {
    const fields = { userId: users[at % users.length], userAgent: agents[at % agents.length] };
    await insert(db, "session", id, { ...fields, token: id, createdAt: new Date(at) });
  }
  const loads = t.mock.method(LoginRow.prototype, "get");

  /** Asserts the pages and the count, and returns whether they have loaded a session that they have not returned. */
  return async function scans(conditions: Where[], matches: string): Promise<boolean> {
    const query = { model: "session", where: conditions };
    let hasScanned = false;
    for (const direction of ["asc", "desc"] as const)
      for (const offset of [0, 1, 3, matches.length, 5_000]) {
        loads.mock.resetCalls();
        const sortBy = { field: "createdAt", direction };
        const page = await db.findMany<{ id: string }>({ ...query, offset, limit: 2, sortBy });
        const wanted = (direction === "asc" ? [...matches] : [...matches].reverse()).slice(offset, offset + 2);
        assert.deepEqual([page.map(({ id }) => id), await db.count(query)], [wanted, matches.length]);
        hasScanned ||= loads.mock.calls.some(({ result }) => result?.["token"] && !wanted.includes(String(result.id)));
      }
    return hasScanned;
  };
}

const agent = (value: string): Where[] => [{ field: "userAgent", value, mode: "insensitive" }];

test("an offset and a count load no skipped record", async (t) => {
  const scans = await start(t, [generated, uuid], ["curl", "Curl", "wget"]);
  assert.equal(await scans([], "abcdefgh"), false);
  assert.equal(await scans(where({ userId: generated }), "aceg"), false);
  assert.equal(await scans(where({ userId: uuid }), "bdfh"), false);
  assert.equal(await scans(agent("CURL"), "abdegh"), false);
});

test("values that share a group of the index are told apart by their records", async (t) => {
  const scans = await start(t, [generated, "ann", "Ann"], ["curl", "Curl", long(""), long("y")]);
  assert.ok(await scans(where({ userId: "Ann" }), "cf"));
  assert.ok(await scans(where({ userId: generated.toLowerCase() }), ""));
  assert.ok(await scans(where({ userAgent: "curl" }), "ae"));
  assert.ok(await scans(agent(long("")), "cg"));
  assert.ok(await scans(where({ userId: generated, userAgent: "curl" }), "a"));
  assert.ok(await scans([{ field: "userId", operator: "ne", value: generated }], "bcefh"));
});

test("the IDs of the program's own generator may differ only in their case", async (t) => {
  const scans = await start(t, [generated, generated.toLowerCase()], ["curl"], () => generated);
  assert.ok(await scans(where({ userId: generated }), "aceg"));
});
