/**
 * Goal: `maceken query` answers from the last durable state, also beside the running node, whose data it does not change; what is
 * printed loses nothing and runs nowhere. Method: one bank, killed in the end; the rows and CSV alone.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { evaluate } from "#maceken/cli/operate/query-expression.js";
import { csvCell, rowsOf } from "#maceken/cli/operate/query-rows.js";
import { plainOf } from "#maceken/observe/format/plain-value.js";
import { call, Folder } from "../lib/harness.ts";

test("query: an expression over the services, as a table, CSV and JSON; with and without the app; beside the node and without it", async () => {
  const folder = new Folder();
  const node = folder.start(["run", "bank.ts", "--name", "bank", "--data", "data", "--http", "0"]);
  const url = await node.url();
  for (const name of ["ann", "=1+1", "bob"]) await call(url, "/bank/open", name);
  await call(url, "/bank/take", "ann", 70);
  const query = async (expression: string, ...options: string[]): Promise<string> => {
    const { code, stdout, stderr } = await folder.run("query", "data", expression, ...options);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  const poor = "bank.accounts.entries().filter(([, { balance }]) => balance < (50 as number)).map(([id]) => id)";
  const [table, page, csv, privately, json, byMethod] = await Promise.all([
    query("bank.accounts"),
    query("bank.accounts", "--skip", "1", "--limit", "1"),
    query("bank.accounts", "--csv"),
    query("bank.#opened"),
    query(poor, "--json"),
    query('bank.balance("ann")', "--app", "bank.ts"),
  ]);
  assert.match(await query('["a", ""]', "--csv", "--quote-empty"), /\na\n""\n$/);
  assert.equal(table, "(key)  balance\nann         30\n=1+1       100\nbob        100\n3 items\n");
  assert.equal(page, "(key)  balance\n=1+1       100\n1 of 3 items; --skip 2 shows the next\n");
  assert.equal(csv, "(key),balance\nann,30\n'=1+1,100\nbob,100\n");
  assert.equal(privately, "3\n");
  assert.deepEqual(JSON.parse(json), ["ann"]);
  assert.equal(byMethod, "30\n");
  // What an expression changes is not kept.
  assert.equal(await query("[bank.accounts.clear(), bank.accounts.size][1]"), "0\n");
  await node.kill("SIGKILL");
  assert.equal(await query("services.get('bank').accounts.size"), "3\n");
});

test("an expression that is wrong is told as such, and a service whose name is no word is no variable", () => {
  const services = new Map([
    ["bank", { total: 5 }],
    ["class", {}],
    ["my-bank", {}],
  ]);
  assert.equal(evaluate("bank.total", services), 5);
  for (const [expression, message] of [
    ["bank.(", "Unexpected token"],
    ["bnk.total", "bnk is not defined"],
    ["bank.sum()", "bank.sum is not a function"],
  ] as const)
    assert.throws(() => evaluate(expression, services), { code: "MK_QUERY_FAILED", message });
});

test("rows have every field of every item, and CSV neither loses a text nor lets a spreadsheet run it", () => {
  const csvLine = (cells: readonly unknown[]): string => `${cells.map(csvCell).join(",")}\n`;
  const { columns, rows } = rowsOf([{ a: 1 }, { b: "x", a: 2 }, "text", null], false);
  assert.deepEqual(columns, ["a", "b", "value"]);
  assert.deepEqual(rows, [
    [1, undefined, undefined],
    [2, "x", undefined],
    [undefined, undefined, "text"],
    [undefined, undefined, null],
  ]);
  assert.equal(
    csvLine(["=SUM(A1)", "+49 30 1", "@x", "-1+2", "-5", -5, 'say "hi", twice', "two\nlines", null, undefined, true]),
    `'=SUM(A1),'+49 30 1,'@x,'-1+2,-5,-5,"say ""hi"", twice","two\nlines",,,true\n`,
  );
  assert.equal(csvLine([{ list: [1n, new Date(0)] }]), '"{""list"":[""1"",""1970-01-01T00:00:00.000Z""]}"\n');
});

test("JSON shows plain data, and refuses what contains itself", () => {
  const shared = { x: 1 };
  assert.deepEqual(
    plainOf({
      map: new Map([["a", shared]]),
      entries: new Map([[1, new Set([shared])]]),
      bytes: Uint8Array.of(1, 2),
      none: null,
    }),
    { map: { a: { x: 1 } }, entries: [[1, [{ x: 1 }]]], bytes: [1, 2], none: null },
  );
  const cycle: { self?: object } = {};
  cycle.self = cycle;
  assert.throws(() => plainOf(cycle), { code: "MK_QUERY_FAILED", message: /contains itself/ });
});
