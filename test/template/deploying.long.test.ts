/**
 * Goal: the product template can be checked, changed, deployed and restored as docs/product.md says, and that page's payment is made once.
 * Method: a new project's real server, and a bank that loses answers.
 */
import assert from "node:assert/strict";
import { readFileSync, renameSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { addPayments, buildPage, edit, productProject } from "../docs/product-project.ts";
import { removeDirectory, temporaryDirectory, writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { until } from "../lib/until.ts";
import { maceken, serverCommand, Site, type Visitor } from "./site.ts";

const root = temporaryDirectory("product");
const project = productProject(root);
const data = join(root, "state");
const [port, adminPort, bankPort] = await freePorts(3);
const site = new Site(project, port!);
let ann: Visitor;
let orgPath: string;

before(async () => {
  writeFiles(project, { ".env": `DATA=${data}\nADMIN_PORT=${adminPort}\nBANK_URL=http://127.0.0.1:${bankPort}\n` });
  await site.start();
  ann = await site.user("ann");
  orgPath = `/api/orgs/${await ann.found()}`;
});
after(async () => {
  await site.stop();
  removeDirectory(root);
});

test("the checker's generated calls find no violation", async () => {
  const { stdout, stderr } = await site.run([maceken, "check", "app.ts"]).ended;
  assert.match(stdout, /no violation found/, stdout + stderr);
});

test("a missing or outdated page is refused while the old process serves, and a start needs no esbuild", async () => {
  const script = async (): Promise<string> => (await fetch(`${site.localUrl}/page.js`)).text();
  async function assertRefused(reason: RegExp): Promise<void> {
    const { code, stderr } = await site.run(serverCommand).ended;
    assert.equal(code, 2);
    assert.match(stderr, reason);
    assert.match(stderr, /npm run build/);
    assert.match(await script(), /Forgot your password/);
  }
  assert.match(readFileSync(join(project, ".gitignore"), "utf8"), /^build\/$/m);
  edit(project, "account.tsx", "Forgot your", "Lost your");
  await assertRefused(/^account.tsx has been changed/);
  removeDirectory(join(project, "build"));
  await assertRefused(/has not been built/);
  buildPage(project);
  const esbuild = join(project, "node_modules/esbuild");
  renameSync(esbuild, `${esbuild}-away`);
  await site.takeOver().finally(() => renameSync(`${esbuild}-away`, esbuild));
  assert.match(await script(), /Lost your password/);
});

/** The snippets in the page's sentences, as a second version of `Org`. */
const additions = `
  title = "";
  upgraded(from: number) {
    if (from < 2) this.title = "BUSY";
    this.turn.every(() => { this.bill(); }, { cron: "0 6 1 * *", name: "bill" }).cancel();
    this.turn.schedule(() => { this.bill(); }, Math.max(0, 5 - this.turn.now()));
  }
  private bill() { void this.work(); }
  private async work() {
    let count = 0;
    for await (const rows of Item.lists.byStatus("free").pages()) count += rows.length;
    await this.turn.sleep(1);
    if (process.env["HAS_BUG"]) throw new TypeError("a bug");
    await this.turn.outside("sendMail", this.title, "Bill", String(count > 0));
  }
  close() {`;

test("a version with a bug, its fix and their rollback take over without a failed request", async () => {
  const statuses: (number | string)[] = [];
  let isBusy = true;
  const load = Array.from({ length: 4 }, async () => {
    for (; isBusy; await delay(50)) statuses.push(await ann.status(`${orgPath}/add`, ["Drill"]).catch(String));
  });
  const check = ["upgrade-check.js", "DATA", "data", "app.ts"];
  const [app, org] = ["app.ts", "org.ts"].map((name) => readFileSync(join(project, name), "utf8")) as [string, string];
  try {
    const second = {
      "app.ts": app.replace("version: 1", "version: 2"),
      "org.ts": `import type { effects } from "./effects.ts";\n${org.replace("<{}", "<typeof effects").replace("close() {", additions)}`,
    };
    writeFiles(project, second);
    await site.succeed(["node_modules/typescript/bin/tsc"]);
    await site.succeed(check);
    await site.takeOver({ HAS_BUG: "1" });
    await site.server.until(/dead letter/, "stderr");
    await site.takeOver();
    await site.succeed([maceken, "dead", "retry", data, "--all"]);
    await site.server.until(/Mail to BUSY: \[Bill\] true/);
    writeFiles(project, { "app.ts": app, "org.ts": org });
    await site.succeed(check, { TAKE_BACK_FROM: "2" });
    await site.takeOver({ TAKE_BACK_FROM: "2" });

    // The options that a refusal names work as they are printed.
    writeFiles(project, second);
    const { stderr } = await site.run(check).ended;
    const consent = /--repeat-upgrade \S+Z/.exec(stderr)![0].split(" ");
    await site.succeed([...check, ...consent]);
    await site.takeOver({}, consent);
    await site.server.until(/Mail to BUSY: \[Bill\] true/);
    writeFiles(project, { "app.ts": app, "org.ts": org });
    await site.takeOver({}, ["--take-back-from", "2"]);
  } finally {
    isBusy = false;
    await Promise.all(load);
  }
  assert.deepEqual([...new Set(statuses)], [200]);
  assert.equal((await ann.ok(`${orgPath}/items`, ["free"])).total, statuses.length);
  assert.equal((await fetch(`http://127.0.0.1:${adminPort}/readyz`)).status, 200);
});

test("an invoice is paid once, despite lost answers and a restore", async (t) => {
  const keys: unknown[] = [];
  let losesAnswers = true;
  const bank = createServer((request, response) => {
    keys.push(request.headers["idempotency-key"]);
    response.writeHead(losesAnswers ? 504 : 200).end();
  }).listen(bankPort, "127.0.0.1");
  t.after(() => bank.close());
  addPayments(project);
  edit(project, "pay.ts", "\n});", "\n}, { tries: 1 });");
  edit(project, "invoice.ts", "approve: true,\n  };", "approve: true, get: true };\n get() { return this.state; }");
  edit(project, "app.ts", "export default", 'import { Invoice } from "./invoice.ts";\nexport default');
  edit(project, "app.ts", ".outside(", '.keyed("orgs/:org/invoices/:id", Invoice).outside(');
  for (const message of ["enter", "approve", "get"])
    edit(project, "app.ts", '"orgs.add"', `"invoices.${message}": ["admin"], "orgs.add"`);
  await site.takeOver();
  const send = (number: number, message: string, ...args: unknown[]): Promise<unknown> =>
    ann.ok(`${orgPath}/invoices/${encodeURIComponent(`Łoś/${number}`)}/${message}`, args);
  const paid = (number: number): Promise<void> =>
    until(
      "the payment",
      async () => (await send(number, "get")) === "paid",
      () => site.server.stderr,
    );
  const enterAndPay = async (number: number): Promise<void> => {
    await send(number, "enter", "smith", 700);
    await send(number, "approve");
    await paid(number);
  };

  await send(1, "enter", "smith", 700);
  await site.succeed([maceken, "backup", data, "copy"]);
  await send(1, "approve");
  await site.server.until(/dead letter/, "stderr");
  assert.equal(await send(1, "get"), "paying");
  losesAnswers = false;
  await site.succeed([maceken, "dead", "retry", data, "--all"]);
  await paid(1);
  await enterAndPay(2);
  const lostId = await ann.ok(`${orgPath}/add`, ["Saw"]);
  assert.equal((await site.server.kill("SIGTERM")).code, 0);

  await site.succeed([maceken, "restore", "copy", "restored"]);
  await site.succeed([maceken, "effects", "resume", "restored", "--all"]);
  await site.start({ DATA: "restored" });
  assert.notEqual(await ann.ok(`${orgPath}/add`, ["Axe"]), lostId);
  await enterAndPay(3);
  await enterAndPay(2);
  await send(1, "approve");
  await paid(1);
  const payments = [...new Set(keys)];
  assert.deepEqual(
    keys.map((key) => payments.indexOf(key) + 1),
    [1, 1, 2, 3, 2, 1],
  );
});
