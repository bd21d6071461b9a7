/**
 * Goal: `transaction` runs its work once for a key, and tells an outage from a failure of the program. Method: a pool without a server,
 * whose answers the test gives. The long files of this folder have real servers.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { transaction } from "maceken/postgres";
import { judge, type PostgresClient, type PostgresPool } from "#maceken/postgres/pool.js";

const context = { idempotencyKey: "order 1", effect: "book", signal: new AbortController().signal };
const sqlError = (code: string): Error => Object.assign(new Error(`SQLSTATE ${code}`), { code });

/** A database with room for the result of one key. `fail` may throw after a statement has taken effect. */
function scriptedPool(fail: (verb: string) => void = () => {}) {
  const seen = { verbs: [] as string[], closed: 0 };
  let stored: string | undefined;
  const answer = (verb: string, text: string): unknown => {
    if (verb === "BEGIN") return [{}, { rowCount: stored === undefined ? 1 : 0 }];
    if (verb === "SELECT") return [{ rows: [{ result: stored }] }];
    if (verb === "UPDATE") stored = /decode\('(\w+)'/.exec(text)![1];
    return [{ rowCount: 1 }];
  };
  const connect = async (): Promise<PostgresClient> => ({
    async query(text) {
      const verb = /^\w+/.exec(text)![0];
      if (verb !== "SET") seen.verbs.push(verb);
      const result = answer(verb, text);
      fail(verb);
      return result;
    },
    release: (isBroken) => void (seen.closed += isBroken ? 1 : 0),
    on() {},
    removeListener() {},
  });
  return { seen, pool: { connect, query: assert.fail, on() {} } as unknown as PostgresPool };
}

const book = async (client: PostgresClient) => {
  await client.query("INSERT INTO orders DEFAULT VALUES");
  return { id: 7n };
};

test("a commit without an answer is an outage, and the next try returns its result without working again", async () => {
  let isLost = false;
  const { seen, pool } = scriptedPool((verb) => {
    isLost ||= verb === "UPDATE";
    if (isLost) throw new Error("Connection terminated unexpectedly");
  });
  const effect = transaction(pool, book);
  await assert.rejects(effect([], context), (error) => judge(error) === "outage");
  isLost = false;
  assert.deepEqual(await effect([], context), { id: 7n });
  assert.deepEqual(seen, { verbs: ["BEGIN", "INSERT", "UPDATE", "ROLLBACK", "BEGIN", "SELECT"], closed: 1 });
});

for (const [what, failingVerb, state, code, judgement] of [
  ["a violated constraint is final", "INSERT", "23505", "23505", "final"],
  ["a deadlock is an outage", "INSERT", "40P01", "MK_DATABASE_UNAVAILABLE", "outage"],
  ["a missing table of MaceKen is an outage", "BEGIN", "42P01", "MK_DATABASE_TABLE", "outage"],
  ["a cancelled statement is a failed try", "INSERT", "57014", "57014", undefined],
] as const)
  test(`${what}, and is rolled back`, async () => {
    const { seen, pool } = scriptedPool((verb) => {
      if (verb === failingVerb) throw sqlError(state);
    });
    await assert.rejects(transaction(pool, book)([], context), (error: { code: string }) => {
      assert.deepEqual([error.code, judge(error)], [code, judgement]);
      return true;
    });
    assert.deepEqual([seen.verbs.slice(-2), seen.closed], [[failingVerb, "ROLLBACK"], 0]);
  });
