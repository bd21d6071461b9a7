/** Goal: no value and no name is lost on its way into a table, and DuckDB takes them all. Method: tables of odd objects, without a node. */
import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { cellOf, csvField, jsonRowWriter } from "#maceken/cli/tables/cells.js";
import { MemoryDatabase } from "#maceken/cli/tables/duckdb.js";
import { resultOf } from "#maceken/cli/tables/sql.js";
import { SpooledTable } from "#maceken/cli/tables/table.js";

function tableOf(services: readonly object[]): SpooledTable {
  const table = new SpooledTable("things", "things/:id", ["id"], tmpdir());
  for (const [index, service] of services.entries()) table.add([`${index}`], service);
  return table;
}

function rowsOf(table: SpooledTable): unknown[] {
  const write = jsonRowWriter(table.columns.map(({ name }) => name));
  return [...table.batches({ forUtf8: false })].flat().map((row) => JSON.parse(write(row)));
}

const jsonOf = (value: unknown, service = {}): unknown => JSON.parse(cellOf(value, service, "f").json);

test("a column has the narrowest type of its values, and SQL returns what an export writes", async () => {
  const date = new Date("2026-12-01T14:00:00.120Z");
  const columns: [type: string, values: unknown[], json: unknown[]][] = [
    ["BIGINT", [1, undefined, -(2 ** 53 - 1)], [1, null, -(2 ** 53 - 1)]],
    ["DOUBLE", [1, 2 ** 70, Number.NaN], [1, 2 ** 70, "NaN"]],
    ["DECIMAL(38,0)", [1n, null, 1n - 10n ** 38n], ["1", null, `-${"9".repeat(38)}`]],
    ["JSON", [1n, 10n ** 38n, null], ["1", `1${"0".repeat(38)}`, null]],
    ["VARCHAR", ["007", "\0\t\n\\ud800🎫", ""], ["007", "\0\t\n\\ud800🎫", ""]],
    ["VARCHAR", ["2026-12-01", /a/g, "null"], ["2026-12-01", "/a/g", "null"]],
    ["TIMESTAMP", [date, null, new Date(0)], [date.toISOString(), null, "1970-01-01T00:00:00.000Z"]],
    [
      "JSON",
      [date, new Date(Number.NaN), new Date(8.64e15)],
      [date.toISOString(), "Invalid Date", "+275760-09-13T00:00:00.000Z"],
    ],
    ["JSON", [1, "1", [true]], [1, "1", [true]]],
    ["DOUBLE[]", [[], new Set([0.5]), new Uint8Array([7])], [[], [0.5], [7]]],
    ["TIMESTAMP[][]", [[[date]], [[], null], []], [[[date.toISOString()]], [[], null], []]],
    ["JSON[]", [[1, "a"], [{ a: undefined }], [[1]]], [[1, "a"], [{ a: null }], [[1]]]],
    ["JSON", [new Map([["a", 1]]), new Map(), Object.assign([1], { b: 2 })], [{ a: 1 }, {}, { 0: 1, b: 2, length: 1 }]],
    [
      "JSON",
      [new Map([[1, 2]]), new Map(), Object.assign(new Set([1]), { b: 2 })],
      [[[1, 2]], {}, { $value: [1], b: 2 }],
    ],
    ["NULL", [null, undefined, null], [null, null, null]],
  ];
  const rowsWith = (pick: 1 | 2) =>
    [0, 1, 2].map((row) => Object.fromEntries(columns.map((each, i) => [`c${i}`, each[pick][row]])));
  const expected = rowsWith(2).map((row, id) => ({ id: `${id}`, ...row }));
  const table = tableOf(rowsWith(1));
  assert.deepEqual(
    table.columns.map(({ type }) => type),
    ["VARCHAR", ...columns.map(([type]) => type)],
  );
  assert.deepEqual(rowsOf(table), expected);

  const database = await MemoryDatabase.open("the test");
  await database.load("things", tableOf(rowsWith(1)));
  const { names, rows } = resultOf(database.api, await database.connection.run("FROM things"));
  assert.deepEqual(
    Array.from(rows, (row) => JSON.parse(jsonRowWriter(names)(row))),
    expected,
  );
  await database.load("halves", tableOf([{ text: "a\ud83d" }]));
  assert.deepEqual((await database.connection.runAndReadAll("SELECT text FROM halves")).getRows(), [["a\\ud83d"]]);
});

test("a field with the name of a parameter gets a column only if it differs, and no name hides another", () => {
  assert.deepEqual(rowsOf(tableOf([{ id: "0" }, { id: undefined }, {}])), [{ id: "0" }, { id: "1" }, { id: "2" }]);
  const odd = JSON.parse('{"id": 1, "id_field": 2, "ID": 3, "": 4, "__proto__": 5, "a\\nb": 6}');
  assert.deepEqual(Object.entries(rowsOf(tableOf([{ id: "0" }, odd]))[1]!), [
    ["id", "1"],
    ["id_field_2", 1],
    ["id_field", 2],
    ["ID_2", 3],
    ["field", 4],
    ["__proto__", 5],
    ["a b", 6],
  ]);
  const [wide] = rowsOf(tableOf([Object.fromEntries(Array.from({ length: 1_001 }, (_, i) => [`f${i}`, i]))]));
  assert.deepEqual(Object.entries(wide!).at(-1), ["other_fields", { f999: 999, f1000: 1_000 }]);
});

test("cycles, long chains, much sharing and huge holes neither fail nor hang", () => {
  const service = {};
  const shared = { a: 1 };
  const tree = { owner: service, twice: [shared, shared], children: [] as object[] };
  tree.children.push({ parent: tree });
  assert.deepEqual(jsonOf(tree, service), {
    owner: { $ref: "this" },
    twice: [shared, shared],
    children: [{ parent: { $ref: "this.f" } }],
  });
  let chain: object = {};
  for (let i = 0; i < 50_000; i++) chain = { next: chain };
  assert.equal(cellOf(chain, service, "f").json.length, 50_000 * '{"next":}'.length + 2);
  let doubling: unknown = "leaf";
  for (let i = 0; i < 100; i++) doubling = [doubling, doubling];
  assert.ok(cellOf(doubling, service, "f").json.length < 2_000_000);
  assert.deepEqual(jsonOf(Object.assign([], { 4e9: 1 })), { 4e9: 1, length: 4e9 + 1 });
});

test("rows beyond the first batch come back in order", () => {
  const services = Array.from({ length: 3_000 }, (_, i) => ({ text: `${i}`.repeat(30) }));
  assert.deepEqual(
    rowsOf(tableOf(services)),
    services.map((service, id) => ({ id: `${id}`, ...service })),
  );
});

test("in CSV no text is a formula, and numbers stay numbers", () => {
  const field = (value: unknown): string => {
    const { json, type } = cellOf(value, {}, "f");
    return csvField(json, { type });
  };
  assert.deepEqual(["=1+1", "+4930", "-5", "@a", " =1", "\t=1", "a;=1", 'a,"b"', "007", "", "a"].map(field), [
    "'=1+1",
    "'+4930",
    "'-5",
    "'@a",
    "' =1",
    `"'\t=1"`,
    '"a;=1"',
    '"a,""b"""',
    '"007"',
    '""',
    "a",
  ]);
  assert.deepEqual([-5, -5n, -Infinity, null, ["=1"]].map(field), ["-5", "-5", "'-Infinity", "", '"[""=1""]"']);
});
