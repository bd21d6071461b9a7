/**
 * Goal: the programs of examples/effort are all right when their processes are killed, and the lines that are marked as there because of
 * failures are those. Method: both tasks; real processes and SIGKILL, and the books against what clients were told; the plain
 * programs once more without their marked lines, in peace.
 */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { effortTable } from "../../examples/effort/count.ts";
import { countLines } from "../../examples/effort/failure-lines.ts";
import { founders, ownerOf } from "../../examples/effort/table/ring.ts";
import { macekenTable, plainTable, trial as tableTrial } from "../../examples/effort/table/trial.ts";
import { macekenPair, plainPair, trial, type Pair } from "../../examples/effort/bank/trial.ts";
import { repository } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const folder = scratchDirectory("effort");
const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);
const size = { transfers: 12 * effort, killEvery: 24 };

function inFolder(name: string): string {
  mkdirSync(join(folder, name));
  return join(folder, name);
}

async function holds(pair: Pair): Promise<void> {
  const { wrong, kills, arrived, refused } = await trial(pair, size);
  assert.deepEqual(wrong, []);
  assert.ok(kills > 0 && arrived > refused && refused > 0, JSON.stringify({ kills, arrived, refused }));
}

async function answersRight(nodes: Awaited<ReturnType<typeof plainTable>>): Promise<void> {
  const { wrong, kills } = await tableTrial(nodes, { changes: 12 * effort, killEvery: 12 });
  assert.deepEqual(wrong, []);
  assert.ok(kills > 0);
}

/** A copy of a program without the lines that are there because of failures. */
const peace = inFolder("peace");
writeFileSync(join(peace, "package.json"), JSON.stringify({ type: "module" }));
function inPeace(file: string): string {
  mkdirSync(dirname(join(peace, file)), { recursive: true });
  writeFileSync(
    join(peace, file),
    readFileSync(join(repository, "examples/effort", file), "utf8").replaceAll(
      /^ *\/\/ <failures>\n[^]*?\/\/ <\/failures>\n/gm,
      "",
    ),
  );
  return join(peace, file);
}
for (const file of ["plain/serve.ts", "table/ring.ts"]) inPeace(file);

function testBanks(): void {
  test("banks in plain Node keep their books while they are killed", async () =>
    holds(await plainPair(inFolder("plain"))));

  test("banks with MaceKen keep their books while they are killed", async () =>
    holds(await macekenPair(inFolder("maceken"))));

  test("without the lines that are there because of failures, the plain banks work as long as nothing fails", async () => {
    const { wrong, arrived } = await trial(await plainPair(peace, inPeace("bank/plain/bank.ts")), {
      transfers: 8,
      killEvery: Infinity,
    });
    assert.deepEqual(wrong, []);
    assert.ok(arrived > 0);
  });
}

function testTables(): void {
  test("a hash table in plain Node answers right while its processes are killed and another one joins", async () =>
    answersRight(await plainTable(inFolder("plain-table"))));

  test("a hash table with MaceKen answers right while its processes are killed and another one joins", async () =>
    answersRight(await macekenTable(inFolder("maceken-table"))));

  test("without the lines that are there because of failures, the plain hash table works as long as nothing fails", async () => {
    const { wrong, changes } = await tableTrial(await plainTable(peace, inPeace("table/plain/table.ts")), {
      changes: 8,
      killEvery: Infinity,
    });
    assert.deepEqual(wrong, []);
    assert.equal(changes, 32);
  });
}

testBanks();
testTables();

test("every member of the table keeps some keys, the one that joins too", () => {
  const owners = Array.from({ length: 36 }, (_, at) =>
    ownerOf(`client ${at % 4}, key ${at >> 2}`, [...founders, "fir"]),
  );
  assert.equal(new Set(owners).size, 4);
});

test("lines are counted by what they are there for", () => {
  assert.deepEqual(countLines("/**\n * a\n */\na();\n\n// <failures>\nb();\n// why\n  // </failures>\nc(); // d"), {
    all: 3,
    forFailures: 1,
  });
  assert.throws(() => countLines("// <failures>\n// <failures>"), /within another/);
  assert.throws(() => countLines("// </failures>"), /without a beginning/);
  assert.throws(() => countLines("// <failures>"), /not closed/);
});

test("the table in the README is that of the program", () => {
  // The formatter aligns the README's columns.
  const readme = readFileSync(join(repository, "examples/effort/README.md"), "utf8")
    .replace(/ {2,}/g, " ")
    .replace(/-{3,}/g, "---");
  assert.ok(readme.includes(effortTable()), effortTable());
  for (const task of ["bank transfer", "hash table"])
    assert.match(effortTable(), new RegExp(`\\| ${task} \\| MaceKen \\| \\d+ \\| 0 \\|`));
});
