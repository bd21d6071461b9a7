/**
 * Goal: the page "Build a product" stays short, ships in the package, and shows code that works. Method: its blocks are the files of a new
 * project, whose types are checked and whose tests run. The tests in test/template/ use its real server, also in a browser.
 */
import assert from "node:assert/strict";
import { spawnSync, type SpawnSyncReturns } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { addPayments, edit, productProject, userEnvironment } from "./product-project.ts";

const root = scratchDirectory("product");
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

/** The page adds the kind `Invoice`, which the template does not have. */
const invoiceTest = `
import { Rejection } from "maceken";
import { Invoice } from "./invoice.ts";

test("an invoice is paid once, after its approval", async () => {
  const pay = mock.fn((to: string) => {
    if (to === "closed") throw new Rejection("Declined.", { code: "DECLINED" });
  });
  await using system = await startSystem({ a: product.keyed("orgs/:org/invoices/:id", Invoice) }, { effects: { a: { pay } } });
  await system.client("a/orgs")("acme").create();
  for (const [to, state] of [["smith", "paid"], ["closed", "declined"]] as const) {
    const invoice = system.client("a/invoices")("acme", to);
    await invoice.enter(to, 700);
    await assert.rejects(invoice.enter(to, 700), /exists/);
    system.crash("a");
    await system.advance("15 d");
    assert.equal(system.read("a/invoices")("acme", to)?.state, "open");
    await Promise.all([invoice.approve(), assert.rejects(invoice.approve(), /approved/)]);
    await system.advance("1 min");
    assert.equal(system.read("a/invoices")("acme", to)?.state, state);
  }
  assert.equal(pay.mock.callCount(), 2);
});
`;

test("its code is that of a new project, which compiles and passes its tests", () => {
  const files = [...modules(page)].filter(([name]) => !name.startsWith("block-"));
  assert.deepEqual([files.length, modules(page).size], [5, 7]);
  for (const [name, { text }] of files)
    assert.equal(text, `// ${name}\n${read(name)}`, `${name} differs from the template: npm run reference`);
  addPayments(project);
  writeFiles(project, { "app.test.ts": read("app.test.ts") + invoiceTest });
  run("node_modules/typescript/bin/tsc");
  rmSync(join(project, "build"), { recursive: true });
  assert.match(run("--import", "maceken/register", "--test", "--test-reporter=spec"), /pass 3\n/);
});

test("`npm run check` passes, and finds a race behind an await", () => {
  const check = (): SpawnSyncReturns<string> =>
    spawnSync("npm", ["run", "check"], { cwd: project, env: userEnvironment, encoding: "utf8" });
  const untouched = check();
  assert.equal(untouched.status, 0, untouched.stdout + untouched.stderr);
  edit(project, "item.ts", "lend(userId", "async lend(userId");
  edit(
    project,
    "item.ts",
    "this.borrower = userId;",
    'await ref(Contact, userId).mail("Lent", "Enjoy it."); this.borrower = userId;',
  );
  edit(project, "org.ts", "{ direct,", "{ direct, ref,");
  edit(project, "org.ts", "borrow(ids", "async borrow(ids");
  edit(project, "org.ts", "direct(Item, this.org, id).lend", "await ref(Item, this.org, id).lend");
  const { status, stdout, stderr } = check();
  assert.equal(status, 10, stdout + stderr);
  assert.match(stdout, /violated: a member who has borrowed the drill has it/);
});
