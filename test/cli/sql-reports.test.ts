/** Goal: a report has the answer that its author expects, or says why it may not. Method: statements over tables, without a node. */
import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { nameOfKey, nameOfPath } from "#maceken/base/service-key.js";
import { columnNotes } from "#maceken/cli/tables/column-notes.js";
import { MemoryDatabase } from "#maceken/cli/tables/duckdb.js";
import { answerOf, resultOf } from "#maceken/cli/tables/sql.js";
import { treeOf } from "#maceken/cli/tables/statement-needs.js";
import { SpooledTable } from "#maceken/cli/tables/table.js";
import { persistent } from "#maceken/index.js";

class ReportedAmount {
  readonly text: string;
  constructor(text: string) {
    this.text = text;
  }
}
persistent(ReportedAmount, { encode: ({ text }) => text, decode: (text) => new ReportedAmount(text) });

function tableOf(name: string, services: readonly object[], columns?: ReadonlySet<string>): SpooledTable {
  const table = new SpooledTable(name, name, ["id"], tmpdir(), columns);
  for (const [index, service] of services.entries()) table.add([`${index}`], service);
  return table;
}

async function run(statement: string, kinds: Record<string, object[]>): Promise<{ rows: string; notes: string }> {
  const names = Object.keys(kinds);
  const { api, answer, notes } = await answerOf(statement, async ({ choose, columns }) => {
    return { tables: choose!(names).map((name) => tableOf(name, kinds[name]!, columns)), names, outdatedCount: 0 };
  });
  return { rows: [...resultOf(api, answer).rows].join(";"), notes: notes.join("\n") };
}

test("a Map is JSON, and a note says where a statement takes it for a list, or a decimal for a number", async () => {
  const [price, sales] = [new ReportedAmount("9.50"), new Map([[1, 2]])];
  const { columns } = tableOf("t", [{ price, prices: [price], sales, years: [sales], zip: "10115" }]);
  assert.equal(columns.map(({ type }) => type).join(), "VARCHAR,VARCHAR,VARCHAR[],JSON,JSON[],VARCHAR");
  const database = await MemoryDatabase.open("the test");
  const cases: readonly (readonly [RegExp, ...string[]])[] = [
    [
      /price::DECIMAL\(38,2\)/,
      "SELECT max(Price)::DOUBLE FROM t",
      "FROM t WHERE t.price > '10'",
      "SELECT price FROM t ORDER BY 1",
      "SELECT price AS p FROM t ORDER BY p",
      "FROM t ORDER BY ALL",
      "SELECT max(p) FROM (SELECT price AS p FROM t)",
      "SELECT max(COLUMNS(*)) FROM t",
      "SUMMARIZE t",
      "PIVOT t ON zip USING max(price)",
    ],
    [/prices::DECIMAL\(38,2\)\[\]/, "SELECT list_max(prices) FROM t"],
    [
      /has a Map/,
      "SELECT sales[1][1] FROM t",
      "SELECT len(t.sales) FROM t",
      "SELECT years[1][1] FROM t",
      "SELECT s[1] FROM (SELECT sales AS s FROM t)",
    ],
    [
      /^$/,
      "FROM t ORDER BY zip",
      "SELECT id, price, sales, sales['a'] FROM t WHERE price IS NOT NULL ORDER BY 1, price::DOUBLE",
      "SELECT CAST(price AS DOUBLE) AS price, prices[1]::DOUBLE FROM t ORDER BY price",
    ],
  ];
  for (const [note, ...statements] of cases)
    for (const statement of statements)
      assert.match(columnNotes(statement, await treeOf(database, statement), columns).join(), note, statement);
  await assert.rejects(run("SELECT sum(price) FROM t", { t: [{ price }] }), { remedy: /price::DECIMAL/ });
});

test("ref_params returns the parameters of any key", async () => {
  const t = ["17", "ann@example.org", "-a.--b.", '.-40/"\\', "ü€🎫", "\ud83d", "\n"].flatMap((key) => [
    { target: `shop/${nameOfKey(key)}`, params: [key] },
    { target: `shop/${nameOfPath(["orgs", key])}`, params: [key] },
    { target: `shop/${nameOfPath(["orgs", key, "tickets", key])}`, params: [key, key] },
    { target: `shop/${nameOfPath(["tickets", "acme", key])}`, params: ["acme", key] },
  ]);
  const wrong =
    "SELECT target FROM t WHERE ref_params(target) IS DISTINCT FROM params OR ref_params(to_json(target)) IS DISTINCT FROM params";
  assert.equal((await run(wrong, { t: [...t, { target: "no ref" }, {}] })).rows, "");
});

test("a report runs while a kind has no rows, or a field no values", async () => {
  const kinds = { orgs: [{ plan: "pro", leftAt: null }], bills: [], refunds: [] };
  assert.deepEqual(await run("SELECT count(*), sum(cents) AS cents FROM bills WHERE payer.city = 'Bonn'", kinds), {
    rows: "0,null",
    notes: "bills has no rows, so these columns are assumed: payer, cents",
  });
  for (const [statement, rows] of [
    [
      "SELECT plan, year(leftAt), sum(r.cents - b.cents) FROM orgs LEFT JOIN bills b USING (plan) LEFT JOIN refunds r ON r.bill = b.id GROUP BY ALL",
      '"pro",null,null',
    ],
    [
      "SELECT sum(cents), date_trunc('month', sentAt), year(dueAt), year(paidAt), tag FROM bills, unnest(tags) u(tag) GROUP BY ALL",
      "",
    ],
    ["PIVOT bills ON state USING sum(cents) GROUP BY payer", ""],
  ] as const)
    assert.equal((await run(statement, kinds)).rows, rows);
  await assert.rejects(run("SELECT cents, orgs.plann FROM bills, orgs", kinds), /column named "plann"/);
});

test("a kind without rows hides no misspelt column of another table", async () => {
  const kinds = { orgs: [{ plan: "pro" }], bills: [] };
  const from = "FROM orgs o LEFT JOIN bills b ON org = o.id";
  for (const statement of [
    `SELECT sum(cents), plann ${from} GROUP BY ALL`,
    `SELECT o.id ${from} WHERE Plann = 'pro'`,
    `SELECT plann AS plann ${from}`,
    `SELECT * EXCLUDE (plann) ${from}`,
    "SELECT (SELECT count(*) FROM bills WHERE tariff = plann) FROM orgs",
  ])
    await assert.rejects(run(statement, kinds), /plann/i, statement);
  await assert.rejects(run(`SELECT x.plan ${from}`, kinds), /"x" not found/);
  assert.equal((await run(`SELECT plan, cents, b.plans ${from}`, kinds)).rows, '"pro",null,null');
  assert.equal((await run("SELECT plan FROM orgs UNION SELECT plan FROM bills", kinds)).rows, '"pro"');
});

test("a large number within JSON is spelled the same whichever columns are read", async () => {
  for (const other of [1n, 1]) {
    const kinds = { t: [{ size: { atoms: 1e21 }, other }] };
    assert.deepEqual(await run("SELECT size FROM t", kinds), await run("SELECT size FROM (FROM t)", kinds));
  }
});
