/**
 * Goal: the commands work on a running and on a stopped node, also if a path is spelled otherwise than the node or the
 * current folder has it. Method: each command runs once, and its output must have the node's data.
 */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { until } from "../../lib/until.ts";
import { anyError, command, enterProject, entriesOf, maceken, node, post, respelled, startBooks } from "./machine.ts";

const project = enterProject();
const data = join(project, "Données");
const other = respelled(data);
/** A row in the table of `maceken archive`. Its line about an unfinished upload names the node too. */
const restorableTurns = /^books /m;

async function allPrint(rows: readonly (readonly [args: string[], expected: RegExp])[]): Promise<void> {
  for (const [args, expected] of rows) assert.match(await maceken(...args).ends(), expected, args.join(" "));
}

test("on a running node", async () => {
  const books = await startBooks(data, "--archive", "Archivé");
  await post("books/a/enter", ["première", "b"]);
  const runs = new RegExp(`\\b${books.pid}\\b`);
  await allPrint([
    [["status", data], runs],
    [["status", other], runs],
    [["inspect", other, "books/a"], /première/],
    [["keys", other], /books\/a[^]*books\/b/],
    [["list", other, "books.all"], /count/],
    [["query", other, "[...services.values()].flatMap((book) => book.copies)"], /première/],
    [["log", other], /enter/],
    [["dead", "ls", other], /no dead letters/i],
    [["peers", "ls", other], /no peers/i],
    [["calls", "ls", other], /no .*calls/i],
    [["timers", "ls", other], /no timers/i],
    [["effects", "ls", other], /no effects/i],
    [["compact", other, "--json"], /"after"/],
    [["upgrade", "--dry-run", "--strict", other, "books.ts"], /would start/],
    [["backup", other, "Copie de sûreté"], /Copie de sûreté/],
  ]);
  // The node is killed after this test, and its turns take up to ten seconds to reach the archive.
  const hasTurns = async (): Promise<boolean> => restorableTurns.test(await maceken("archive", "Archivé").ends());
  await until("the archive has turns", hasTurns);
});

test("on a stopped node, its backup and its archive", async () => {
  await allPrint([
    [["status", other], /^running +no/],
    [["verify", other, "--json"], /books/],
    [["inspect", other, "books/a", "--app", "books.ts"], /première/],
    [["key", other], /\S{40}/],
    [["archive", "Archivé", "--verify"], restorableTurns],
    [["restore", respelled(join(project, "Archivé")), "from archive"], /books/],
    [["restore", "Copie de sûreté", "in parts", "--parts", "2"], /books/],
  ]);
  await startBooks("in parts", "--parts", "2");
  assert.deepEqual(await entriesOf("a"), ["première"]);
  await allPrint([[["inspect", respelled(join(project, "in parts")), "books/b"], /première/]]);
});

test("a node grows from its own directory, which is given in two spellings", async () => {
  // Only a program can stop its node cleanly without a console.
  const source = `import { startNode } from "maceken";
import books from "./books.ts";
const node = await startNode({ app: books, name: "books", data: "small" });
await node.stop();`;
  writeFileSync("once.ts", source);
  await node(["--import", "maceken/register", "once.ts"]).ends();
  const args = ["restore", "small", "large", "--parts", "2", "--retire", respelled(join(project, "small")), "--json"];
  assert.equal(JSON.parse(await maceken(...args).ends()).keepsIncarnation, true);
});

test("there is one copy of maceken, although the paths of command and program are spelled differently", async () => {
  const smallDrive = project.replace("C:", "c:");
  for (const folder of [smallDrive, respelled(project)]) {
    assert.match(await node([join(folder, command), "openapi", "books.ts"]).ends(), /\/enter/);
    assert.match(await maceken("openapi", join(folder, "books.ts")).ends(), /\/enter/);
  }
  writeFileSync("same.cjs", 'import("maceken").then(({ app }) => console.log(app === require("maceken").app));');
  assert.equal(await node(["--import", "maceken/register", join(smallDrive, "same.cjs")]).ends(), "true\n");
  const source = `import { startNode } from "maceken";
import books from "./books.ts";
const node = await startNode({ app: books, name: "books", data: "embedded" });
await node.client("books")("a").enter("one", "b");
await node.stop();`;
  writeFileSync("embedded.ts", source);
  assert.doesNotMatch(await node(["--import", "maceken/register", join(smallDrive, "embedded.ts")]).ends(), anyError);
});

test("an error in an app is reported with its file and line", async () => {
  mkdirSync("src");
  writeFileSync("src/broken.ts", "export const a: number = 1;\r\nthrow new Error('wrong');\r\n");
  assert.match(await maceken("openapi", "src/broken.ts").ends(6), /MK_FILE_FAILED: src\\broken\.ts:2:7: Error: wrong/);
  writeFileSync("src/lacking.ts", '// The file is missing.\r\nimport "./none.ts";\r\n');
  assert.match(
    await maceken("openapi", "src/lacking.ts").ends(6),
    /src\\lacking\.ts:2: there is no file src\\none\.ts/,
  );
  // This module needs no source map, so its stack frames have URLs.
  writeFileSync("src/plain.mjs", "null.length;\r\n");
  assert.match(await maceken("openapi", "src/plain.mjs").ends(6), /MK_FILE_FAILED: src\\plain\.mjs:1:6: TypeError/);
});

test("`compile` and `explain` find their files", () =>
  allPrint([
    [["compile", "books.ts"], /module/],
    [["explain", "MK_DIRECTORY_LOCKED"], /process/],
  ]));
