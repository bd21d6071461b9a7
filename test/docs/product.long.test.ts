/**
 * Goal: the product template keeps tenants apart and secrets off the disk, its page works, and it can be changed and deployed as
 * docs/product.md says. Method: a new project's real server, used over HTTP and in Chromium. MACEKEN_PICTURES=FOLDER saves pictures.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Browser, findBrowser } from "../lib/browser.ts";
import { removeDirectory, temporaryDirectory, writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { Started } from "../lib/started.ts";
import { until } from "../lib/until.ts";
import { productProject, userEnvironment } from "./product-project.ts";

const root = temporaryDirectory("product");
const project = productProject(root);
const data = join(root, "state");
const [port, adminPort] = await freePorts(2);
const url = `http://localhost:${port}`;
const chromium = findBrowser();
const skip = chromium === undefined && process.env["CI"] === undefined && "no browser";
const ann = { email: "ann+1@example.com", password: "correct horse" };
const processes: Started[] = [];
let server: Started;

function run(args: string[], env: object = {}): Started {
  processes.push(new Started(spawn(process.execPath, args, { cwd: project, env: { ...userEnvironment, ...env } })));
  return processes.at(-1)!;
}

async function start(env: object = {}): Promise<void> {
  server = run(["--import", "maceken/register", "server.ts"], env);
  await server.until(/Open http/);
}

async function post(path: string, body: unknown, cookie = "", more: object = {}) {
  const headers = { "content-type": "application/json", cookie, ...more };
  const response = await fetch(url + path, { method: "POST", headers, body: JSON.stringify(body) });
  const set = response.headers.get("set-cookie") ?? "";
  return { status: response.status, text: await response.text(), cookie: set.split(";")[0]!, set };
}
const status = async (...args: Parameters<typeof post>): Promise<number> => (await post(...args)).status;

before(async () => {
  writeFiles(project, { ".env": `DATA=${data}\nPORT=${port}\nADMIN_PORT=${adminPort}\n` });
  await start();
});
after(async () => {
  await Promise.all(processes.map((each) => each.kill("SIGKILL")));
  removeDirectory(root);
});

test("a session is valid for one tenant, until it ends, and no secret is written down", async () => {
  const { cookie, set } = await post("/auth/signup", { org: "one", ...ann });
  const other = (await post("/auth/signup", { org: "two", ...ann })).cookie;
  assert.match(set, /HttpOnly; SameSite=Lax; Secure/);
  assert.equal(await status("/api/orgs/one/add", ["Theodolite"], cookie), 200);
  for (const path of ["orgs/one/items", "orgs/one/close", "orgs/one/items/1/giveBack", "signups/two/register"])
    assert.equal(await status(`/api/${path}`, [], other), 403, path);
  const listening = { headers: { cookie: other, accept: "text/event-stream" } };
  assert.equal((await fetch(`${url}/api/orgs/one/items?args=["free"]`, listening)).status, 403);
  for (const wrong of [other.replace("two", "one"), "session=%", cookie.replace(/token=.*/, "token=")])
    assert.equal(await status("/api/orgs/one/items", ["free"], wrong), 401);
  assert.equal(await status("/api/orgs/one/close", [], cookie, { "sec-fetch-site": "same-site" }), 403);
  assert.equal(await status("/auth/login", null), 400);
  assert.equal(await status("/auth/login", { ...ann, org: "none" }), 409);
  for (const path of ["/metrics", "/api/metrics", "/.env"]) assert.equal((await fetch(url + path)).ok, false, path);

  const invite = async (): Promise<{ code: string }> => ({
    ...JSON.parse((await post("/auth/invite", { email: "ben@example.com" }, cookie)).text),
    password: ann.password,
  });
  const invitation = await invite();
  assert.equal(await status("/auth/login", invitation), 409);
  const ben = (await post("/auth/join", invitation)).cookie;
  assert.equal(await status("/auth/join", invitation), 409, "a code works once");
  assert.equal(await status("/auth/invite", ann, ben), 409);
  assert.equal(await status("/api/orgs/one/borrow", [["1"]], cookie), 200);
  assert.equal(await status("/api/orgs/one/items/1/giveBack", [], ben), 409);
  await post("/auth/join", await invite());
  assert.equal(await status("/api/orgs/one/items", ["free"], ben), 401, "a new password ends the sessions");
  await post("/auth/logout", {}, cookie);
  assert.equal(await status("/api/orgs/one/items", ["free"], cookie), 401);
  for (let i = 0; i < 10; i++) await post("/auth/login", { ...ann, org: "one", password: "wrong horse" });
  assert.match((await post("/auth/login", { ...ann, org: "one" })).text, /Too many attempts/);
  assert.equal(await status("/api/orgs/two/close", [], other), 200);
  assert.equal(await status("/api/orgs/two/items", ["free"], other), 401);
  assert.match((await post("/auth/signup", { org: "TWO", ...ann })).text, /taken/);

  const files = readdirSync(data, { recursive: true, encoding: "utf8" }).map((name) => join(data, name));
  const stored = Buffer.concat(files.filter((file) => statSync(file).isFile()).map((file) => readFileSync(file)));
  assert.ok(stored.includes("Theodolite"));
  for (const secret of ["horse", invitation.code, cookie.split("token=")[1]!]) assert.ok(!stored.includes(secret));
  // Only a busy machine may cause a warning.
  assert.equal(server.stdout + server.stderr.replace(/.*slow.*\n(?: .*\n)*/gi, ""), `Open ${url}\n`);
});

test("in a browser, users sign up, borrow, see each other's changes, and join", { skip }, async (t) => {
  const browser = await Browser.start(chromium!, { width: 860, height: 800 });
  t.after(() => browser.close());
  let text = "";
  const has = async (pattern: RegExp): Promise<boolean> => {
    text = await browser.evaluate<string>("document.body.innerText");
    return pattern.test(text);
  };
  const shows = (pattern: RegExp): Promise<void> =>
    until(
      String(pattern),
      () => has(pattern),
      () => text + browser.errors,
    );
  const submit = async (label: string, fields: object = {}): Promise<void> => {
    const button = `[...document.querySelectorAll("button:enabled")].find((each) => each.textContent === "${label}")`;
    await until(label, () => browser.evaluate(`!!${button}`));
    for (const [name, value] of Object.entries(fields))
      await browser.evaluate(`${button}.form.elements.${name}.value = "${value}"`);
    await browser.evaluate(`${button}.click()`);
  };
  const picture = async (name: string): Promise<void> => {
    const folder = process.env["MACEKEN_PICTURES"];
    if (folder !== undefined) writeFileSync(join(folder, `product-${name}.png`), await browser.picture());
  };
  await browser.visit(url);
  await submit("Sign up", { org: "Acme", ...ann });
  for (const name of ["Drill", "<b>Saw</b>"]) await submit("Add", { name });
  await shows(/2 free\s+<b>Saw/);
  await submit("Borrow");
  await shows(/1 lent/);
  await submit("Invite", { email: "ben@example.com" });
  await shows(/this link/);
  const [link] = /http\S+/.exec(text)!;
  await picture("home");
  await submit("Return");
  await shows(/0 lent/);
  const { cookie } = await post("/auth/login", { org: "acme", ...ann });
  for (let i = 10; i < 29; i++) await post("/api/orgs/acme/add", [`Ladder ${i}`], cookie);
  await submit("Next");
  await shows(/21 free\s+Ladder 28/);
  assert.deepEqual(browser.errors, []);

  await submit("Log out");
  await submit("Log in", { org: "acme", ...ann, password: "wrong horse" });
  await shows(/password is wrong/);
  await picture("login");
  await browser.resize({ width: 390, height: 700 });
  await browser.evaluate(`location.href = "${link}"`);
  await submit("Join", { password: "battery staple" });
  await shows(/21 free/);
  await server.kill("SIGKILL");
  await submit("Borrow");
  await start();
  await shows(/20 free[^]*1 lent[^]*ben@example/);
  await picture("phone");
});

/** The snippets in the page's sentences, as a second version of `Org`. */
const additions = `
  title = "";
  upgraded(from: number) {
    if (from < 2) this.title = this.org.toUpperCase();
    this.turn.every(() => { this.bill(); }, { cron: "0 6 1 * *", name: "bill" }).cancel();
    this.turn.schedule(() => { this.bill(); }, Math.max(0, 5 - this.turn.now()));
  }
  private bill() { void this.work(); }
  private async work() {
    if (this.org !== "busy") return;
    let count = 0;
    for await (const rows of Item.lists.byStatus("free").pages()) count += rows.length;
    await this.turn.sleep(1);
    if (process.env["HAS_BUG"]) throw new TypeError("a bug");
    await this.turn.outside("sendMail", this.title, String(count > 0));
  }
  close() {`;

test("a version with a bug, its fix and their rollback take over without a failed request", async () => {
  const { cookie } = await post("/auth/signup", { org: "busy", ...ann });
  const answers: string[] = [];
  let isBusy = true;
  const load = Array.from({ length: 4 }, async () => {
    for (; isBusy; await delay(50)) {
      answers.push(await post("/api/orgs/busy/add", ["Drill"], cookie).then(({ text }) => text, String));
    }
  });
  const deploy = async (env?: object): Promise<void> => {
    const old = server;
    await start(env);
    assert.equal((await old.ended).code, 0);
  };
  const [app, org] = ["app.ts", "org.ts"].map((name) => readFileSync(join(project, name), "utf8")) as [string, string];
  try {
    writeFiles(project, {
      "app.ts": app.replace("version: 1", "version: 2"),
      "org.ts": `import type { effects } from "./effects.ts";\n${org.replace("<{}", "<typeof effects").replace("close() {", additions)}`,
    });
    for (const command of [["node_modules/typescript/bin/tsc"], ["upgrade-check.js", "DATA", "data", "app.ts"]]) {
      const { code, stdout, stderr } = await run(command).ended;
      assert.equal(code, 0, stdout + stderr);
    }
    await deploy({ HAS_BUG: "1" });
    await server.until(/dead letter/, "stderr");
    await deploy();
    await run(["node_modules/maceken/dist/bundle/maceken.js", "dead", "retry", data, "--all"]).ended;
    await server.until(/Mail to BUSY: true/);
    writeFiles(project, { "app.ts": app, "org.ts": org });
    const check = await run(["upgrade-check.js", "DATA", "data", "app.ts"], { TAKE_BACK_FROM: "2" }).ended;
    assert.equal(check.code, 0, check.stdout + check.stderr);
    await deploy({ TAKE_BACK_FROM: "2" });
  } finally {
    isBusy = false;
    await Promise.all(load);
  }
  assert.deepEqual(
    answers.filter((answer) => !/^"\d+"$/.test(answer)),
    [],
  );
  assert.equal(JSON.parse((await post("/api/orgs/busy/items", ["free"], cookie)).text).total, answers.length);
  assert.equal((await fetch(`http://127.0.0.1:${adminPort}/readyz`)).status, 200);
  assert.equal((await server.kill("SIGTERM")).code, 0);
});
