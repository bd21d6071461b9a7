/**
 * Goal: the page "Build a product" stays short, ships in the package, and shows code that works. Method: its blocks are the files of a new
 * project, whose types are checked and whose tests run. product.long.test.ts uses that project in a browser, and deploys it.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { removeDirectory, temporaryDirectory, writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { productProject, userEnvironment } from "./product-project.ts";

const root = temporaryDirectory("product");
after(() => removeDirectory(root));
const project = productProject(root);
const page = readDocument("docs/product.md");
const read = (name: string): string => readFileSync(join(project, name), "utf8");

function run(...args: string[]): string {
  const options = { cwd: project, env: userEnvironment, encoding: "utf8" } as const;
  const { status, stdout, stderr } = spawnSync(process.execPath, args, options);
  assert.equal(status, 0, stdout + stderr);
  return stdout + stderr;
}

test("the page has at most 3,000 words, including its code", () => {
  const words = page.match(/\S+/g)!.length;
  assert.ok(words <= 3_000, `${words} words`);
});

test("AGENTS.md leads to the page in the installed package", () => {
  assert.equal(read(/Read `(.+?)`/.exec(read("AGENTS.md"))![1]!), page);
});

/** The page adds the kind `Repair`, which the template does not have. `Desk` follows its advice on overloads and IDs. */
const repairTest = `
import { direct, Service, type Messages } from "maceken";
import { z } from "zod";
import { Repair } from "./repair.ts";

const note = z.object({ text: z.string().default("none"), cents: z.coerce.number() });

class Desk extends Service {
  static readonly messages: Messages<Desk> = { open: true, add: { args: [note] } };
  constructor(_org: string, _id: string) { super(); }
  open(id: string) { direct(Repair, "acme", id).open("drill", email); }
  add(given: z.input<typeof note>): string;
  add({ text, cents }: z.output<typeof note>) { return [text, cents + 1, crypto.randomUUID().length].join(); }
}

test("an item has one open repair, until it is finished or late", async () => {
  const extended = product.keyed("orgs/:org/repairs/:id", Repair).keyed("orgs/:org/desks/:id", Desk);
  await using system = await startSystem({ a: extended }, { effects: { a: { sendMail() {} } } });
  await system.client("a/signups")("acme").register(email, "");
  const desk = system.client("a/desks")("acme", "1");
  assert.equal(await desk.add({ cents: "4" }), "none,5,36");
  await desk.open("1");
  await assert.rejects(desk.open("2"), { code: "MK_NOT_UNIQUE" });
  system.crash("a");
  await system.advance("15 d");
  await assert.rejects(system.client("a/repairs")("acme", "1").finish(5), /over/);
  await desk.open("2");
  await system.client("a/repairs")("acme", "2").finish(700);
  assert.equal(system.read("a/repairs")("acme", "2")?.cents, 700);
  await desk.open("3");
});
`;

test("its code is that of a new project, which compiles and passes its tests", () => {
  assert.equal(modules(page).size, 7);
  for (const [name, { text }] of modules(page)) {
    if (text.includes("class Repair")) writeFiles(project, { "repair.ts": text });
    else assert.equal(text, `// ${name}\n${read(name)}`, `${name} differs from the template: npm run reference`);
  }
  writeFiles(project, { "app.test.ts": read("app.test.ts") + repairTest });
  run("node_modules/typescript/bin/tsc");
  assert.match(run("run-tests.js"), /pass 3\n/);
});
