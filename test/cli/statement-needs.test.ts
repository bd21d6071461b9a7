/**
 * Goal: a statement has the same result, types and errors with the columns that it needs as with all. Method: each statement runs in both
 * ways, over tables with odd names.
 */
import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { MemoryDatabase } from "#maceken/cli/tables/duckdb.js";
import { answerOf, resultOf } from "#maceken/cli/tables/sql.js";
import { columnsIn, treeOf } from "#maceken/cli/tables/statement-needs.js";
import { SpooledTable } from "#maceken/cli/tables/table.js";

const services: Record<string, readonly object[]> = {
  tickets: [
    { org: "o0", id: 7, minutes: 1, Title: "a", title: "b", tags: ["x", "y"], 'ä "b"': 1, "": 2, never: null },
    { org: "o1", id: "1", minutes: 2.5, title: "c", contact: { city: "Bonn" }, title_2: "d", id_field: true },
  ],
  orgs: [{ plan: "pro", minutes: 1 }, { plan: "free" }],
};

/** Also returns the columns that the first scan has read. */
async function run(statement: string, mayLeaveOut: boolean): Promise<{ outcome: unknown; read: string }> {
  const scans: string[] = [];
  const outcome = await answerOf(statement, async ({ choose, columns, spoolDirectory }) => {
    const names = Object.keys(services);
    const tables = choose!(names).map((name) => {
      const table = new SpooledTable(name, name, ["org", "id"], spoolDirectory, mayLeaveOut ? columns : undefined);
      for (const [i, service] of services[name]!.entries()) {
        const fields = Object.entries(service).map(([field, value]) => [
          field,
          table.fieldFilter?.(field) === false ? undefined : value,
        ]);
        table.add([`o${i}`, `${i}`], Object.fromEntries(fields));
      }
      return table;
    });
    scans.push(tables.map((table) => table.columns.map(({ name }) => name).join()).join("; "));
    return { tables, names, outdatedCount: 0 };
  }).then(
    ({ api, answer }) => {
      const { names, types, rows } = resultOf(api, answer);
      assert.equal(scans.length, 1, "a statement that succeeds needs one scan");
      return { names, types, rows: [...rows] };
    },
    (error: unknown) => (error instanceof MaceKenError ? `${error.message} ${error.remedy}` : Promise.reject(error)),
  );
  return { outcome, read: scans[0]! };
}

test("a statement that names its columns gets only those, and the same answer", async () => {
  for (const [statement, read] of [
    ["SELECT count(*) FROM tickets", "org"],
    [
      "SELECT plan, sum(t.MINUTES) FROM tickets t JOIN orgs USING (org) GROUP BY ALL ORDER BY ALL",
      "org,minutes; org,plan,minutes",
    ],
    ['SELECT title_3, "ä ""b""", field FROM tickets', 'org,Title,title_3,ä "b",field,title_2'],
    [
      "SELECT id_field_2, never, contact.city, minutes.abs() FROM tickets",
      "org,id_field_2,minutes,never,contact,id_field",
    ],
    [
      "WITH t AS (SELECT tag FROM tickets, unnest(tags) u(tag)) SELECT tag FROM t UNION SELECT plan FROM orgs ORDER BY 1",
      "org,tags; org,plan",
    ],
  ] as const) {
    const { outcome } = await run(statement, false);
    assert.equal(typeof outcome, "object", String(outcome));
    assert.deepEqual(await run(statement, true), { outcome, read });
  }
});

test("the error for a misspelled column suggests one that the statement does not name", async () => {
  const statement = "SELECT minuts FROM tickets";
  const { outcome } = await run(statement, false);
  assert.match(outcome as string, /"minutes"/);
  assert.deepEqual(await run(statement, true), { outcome, read: "org" });
});

test("a statement that can reach a column without its name gets all columns", async () => {
  const database = await MemoryDatabase.open("the test");
  for (const statement of [
    "FROM tickets",
    "SELECT t.* EXCLUDE (id) FROM tickets t",
    "SELECT max(COLUMNS('min.*')) FROM tickets",
    "SELECT id FROM tickets ORDER BY COLUMNS('min.*')",
    "SELECT id FROM tickets ORDER BY org, COLUMNS(*)",
    "SELECT list(id ORDER BY COLUMNS(*)) FROM tickets",
    "SELECT #3 FROM tickets",
    "SELECT c FROM tickets t(a, b, c)",
    "SELECT Tickets FROM tickets",
    "SELECT main.tickets FROM tickets",
    'SELECT (SELECT to_json(t)) FROM tickets "T"',
    "SELECT t.to_json() FROM tickets t",
    "SELECT j FROM (tickets JOIN orgs USING (org)) j",
    "SELECT count(*) FROM tickets NATURAL JOIN orgs",
    "SELECT column_name FROM (DESCRIBE tickets)",
    "SUMMARIZE tickets",
    "EXPLAIN SELECT id FROM tickets",
    "PIVOT orgs ON plan",
    "SELECT count(*) FROM orgs PIVOT (count(*) FOR plan IN ('pro'))",
    "CREATE VIEW v AS FROM tickets; SELECT id FROM v",
    "SELECT id FROM tickets; SELECT 1",
    "SELECT count(*) FROM information_schema.columns",
    "SELECT bin FROM histogram(tickets, minutes)",
    "SELECT rowid FROM tickets",
    "SELECT id FROM stored.tickets",
    "SELECT json_serialize_plan('FROM tickets')",
  ]) {
    await database.connection.extractStatements(statement);
    assert.equal(columnsIn(statement, await treeOf(database, statement)), undefined, statement);
  }
});

test("the fields that share a column are the same, whichever columns are needed", () => {
  const service = Object.fromEntries(Array.from({ length: 1_001 }, (_, i) => [`f${i}`, i]));
  const lastCellWith = (...columns: string[]): string | undefined => {
    const table = new SpooledTable("wide", undefined, ["id"], tmpdir(), new Set(columns));
    table.add(["a"], service);
    return [...table.batches({ forUtf8: false })].flat(2).at(-1);
  };
  assert.equal(lastCellWith("f998", "f999"), "998");
  assert.equal(lastCellWith("other_fields"), '{"f999":999,"f1000":1000}');
});
