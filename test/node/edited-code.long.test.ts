/**
 * Goal: a service that a development server loads again runs its new code on the old state, and the old code never answers in its place. Method: programs that
 * edit their own modules and load them again, by Node or by Vite, each in a process of its own, because nodes follow no edits under a test runner.
 */
import { execFile } from "node:child_process";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { promisify } from "node:util";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("edited");
let programs = 0;

const shop = `import { app, persistent, Service } from "maceken";
export class Money { cents: number; constructor(cents: number) { this.cents = cents; } }
persistent(Money, { encode: (money) => money.cents, decode: (cents) => new Money(cents) });
const counted = <T>(base: new () => T) => class extends (base as any) { count = 0; };
const open = Object.freeze({ name: "open" });
class Till extends counted(Object) { #state = open; get isOpen() { return this.#state === open; } }
class Orders extends Service {
  static readonly messages = { place: true, pay: true, later: true, release: true };
  till = new Till();
  paid = new Money(0);
  isReleased = false;
  place() { return [(this.till.count += 1), this.till instanceof Till && this.till.isOpen, this.paid instanceof Money].join(); }
  pay(money: Money) { return money instanceof Money && (this.paid = money).cents; }
  async later() { while (!this.isReleased) await this.turn.sleep("10 ms"); return "old"; }
  release() { this.isReleased = true; }
}
export default app({ version: 1 }).service("orders", () => new Orders());`;

const prelude = `import assert from "node:assert/strict";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { sharedNode, startNode } from "maceken";
let loads = 0;
const load = (file = "shop.ts") => import(\`./\${file}?\${++loads}\`);
const edit = (from, to, file = "shop.ts") => writeFileSync(file, readFileSync(file, "utf8").replaceAll(from, to));
const notes = [];
const options = { name: "shop", data: "data", onNote: (note) => note.level === "info" || notes.push(note), slowTurnMs: 0 };
const post = (node) => node.fetch(new Request("http://shop/orders/place", { method: "POST", body: "[]", headers: { "content-type": "application/json" } }));
const start = async (more) => startNode({ ...options, app: (await load()).default, ...more });`;

async function run(main: string, files: Readonly<Record<string, string>> = {}, more: object = {}): Promise<void> {
  const cwd = join(root, String(++programs));
  writeFiles(cwd, { "package.json": '{ "name": "shop", "type": "module" }', "shop.ts": shop, ...files });
  writeFiles(cwd, { "main.js": `${prelude}\n${main}` });
  mkdirSync(join(cwd, "node_modules"));
  symlinkSync(repository, join(cwd, "node_modules/maceken"));
  const { NODE_TEST_CONTEXT: _, NODE_ENV: __, ...env } = process.env;
  const settings = { cwd, env: { ...env, NODE_ENV: "development", MACEKEN_CACHE: join(root, "cache"), ...more } };
  await promisify(execFile)(process.execPath, ["--import", "maceken/register", "main.js"], settings);
}

describe("an edited service", { concurrency: 2 }, () => {
  test("runs after stop and start, and so does the earlier one again", () =>
    run(`const apps = [(await load()).default];
      edit("+= 1", "+= 10");
      apps.push((await load()).default);
      for (const [at, count] of [[0, 1], [1, 11], [0, 12]]) {
        const node = await startNode({ ...options, app: apps[at].outside({}) });
        assert.equal(await node.client("orders").place(), count + ",true,true");
        await node.stop();
      }
      assert.deepEqual(notes, []);`));

  test("runs in a node that is kept, for clients from before and on the same port, however often it is edited", () =>
    run(`const node = await start({ http: "127.0.0.1:0" });
      const { port } = node.address.http;
      const orders = node.client("orders");
      for (let i = 1; i <= 12; i++) {
        assert.equal(await orders.place(), i + ",true,true");
        edit("export default", " export default");
        await load();
      }
      edit("+= 1", "+= this.step");
      edit("isReleased = false;", "isReleased = false; step = 100;");
      void load();
      await load();
      assert.equal(await orders.place(), "112,true,true");
      const request = { method: "POST", body: "[]", headers: { "content-type": "application/json" } };
      assert.equal(await (await fetch(\`http://127.0.0.1:\${port}/orders/place\`, request)).json(), "212,true,true");
      await node.stop();
      await load();
      await assert.rejects(orders.place(), { code: /MK_CLIENT_STOPPED|MK_HELD_BACK/ });
      assert.deepEqual(notes, []);`));

  test("runs in an app that has only kinds, for clients from before", () =>
    run(`edit('.service("orders", () => new Orders())', '.keyed("orders/:id", Orders)');
      const node = await start();
      const orders = node.client("orders");
      const first = orders("a/1");
      assert.equal(await first.place(), "1,true,true");
      edit("+= 1", "+= 10");
      edit("export default", 'app({ version: 1 }); export default');
      await load();
      assert.deepEqual([await first.place(), await orders("b").place()], ["11,true,true", "10,true,true"]);
      await node.stop();`));

  test("answers callers whose calls were suspended, and these hear of a stop", () =>
    run(`const node = await start();
      const orders = node.client("orders");
      const later = orders.later();
      await orders.place();
      for (const [from, to] of [['"old"', '"newer"'], ['"newer"', '"newest"']]) {
        edit(from, to);
        await load();
        await orders.place();
      }
      await orders.release();
      assert.equal(await later, "newest");
      edit("!this.isReleased", "true");
      await load();
      const never = assert.rejects(orders.later(), { code: "MK_CLIENT_STOPPED" });
      await orders.place();
      edit("+= 1", "+= 10");
      await load();
      await node.stop();
      await never;`));

  test("answers all who wait with one idempotency key", () =>
    run(`const node = await start();
      const later = [];
      for (const [from, to] of [['"old"', '"newer"'], ['"newer"', '"newest"']]) {
        for (const _ of [1, 2]) later.push(node.client("orders", { idempotencyKey: "once" }).later());
        await node.client("orders").place();
        edit(from, to);
        await load();
      }
      await node.client("orders").release();
      await later[0];
      await node.stop();
      assert.deepEqual(await Promise.all(later), Array(4).fill("newest"));`));

  test("keeps the `authenticate` and the effects that were added outside its module", () =>
    run(
      `const app = (await load()).default.http({ authenticate: () => undefined }).outside({ mail: async () => "sent" });
      const node = await startNode({ ...options, app });
      edit("place: true", "place: true, mail: true");
      edit("  release()", "  async mail() { return await this.turn.outside('mail'); } release()");
      await load();
      assert.equal((await post(node)).status, 401);
      assert.equal(await node.client("orders").mail(), "sent");
      assert.match(notes[0].message, /authenticate/);
      await node.stop();`,
    ));

  test("is not taken half made from a module that awaits something", () =>
    run(`globalThis.login = async () => () => undefined;
      edit("new Orders());", "new Orders()).http({ authenticate: await login() });");
      const node = await start();
      globalThis.login = async () => {
        assert.equal((await post(node)).status, 401);
        return () => "ann";
      };
      edit("+= 1", "+= 10");
      await load();
      assert.equal((await post(node)).status, 200);
      await node.stop();`));

  test("is not an app that the program has made for another node", () =>
    run(
      `const nodes = [];
      for (const data of ["ann", "bo"]) nodes.push(await startNode({ ...options, data, app: (await load("tenant.js")).default }));
      const statuses = await Promise.all(nodes.map(async (node) => (await post(node)).status));
      assert.deepEqual(statuses, [401, 402]);
      for (const node of nodes) await node.stop();`,
      {
        "tenant.js": `import { app } from "maceken";
        import { Orders } from "./orders.js";
        const status = 400 + Number(import.meta.url.at(-1));
        export default app({ version: 1 }).service("orders", () => new Orders()).http({ authenticate: () => new Response("", { status }) });`,
        "orders.js": `import { Service } from "maceken";
        export class Orders extends Service { static messages = { place: true }; place() {} }`,
      },
    ));

  test("stays the same variant, if its module makes several of one app", () =>
    run(`edit("export default app", "const base = app");
      edit("new Orders());", \`new Orders());
        export default base.http({ authenticate: () => undefined });
        export const internal = base.http({ authenticate: () => "root" });\`);
      const node = await start();
      edit("+= 1", "+= 10");
      await load();
      assert.equal(await node.client("orders").place(), "10,true,true");
      assert.equal((await post(node)).status, 401);
      await node.stop();`));

  test("that does not compile changes nothing; one that does not fit the data fails each call until it is corrected", () =>
    run(`const node = await start();
      const orders = node.client("orders");
      edit("+= 1", "+= (");
      await assert.rejects(load(), { code: "MK_COMPILE_FAILED" });
      assert.equal(await orders.place(), "1,true,true");
      edit("+= (", "+= 1");
      edit("new Orders());", 'new Orders()).service("more", () => new Orders());');
      await load();
      await assert.rejects(orders.place(), { code: "MK_APP_INVALID" });
      assert.match(await new Promise((next) => node.middleware({}, {}, next)).then(String), /more/);
      assert.deepEqual(notes.map(({ code }) => code), ["MK_APP_INVALID"]);
      edit("version: 1", "version: 2");
      await load();
      assert.equal(await node.client("more").place(), "1,true,true");
      edit("Till", "Register");
      await load();
      await assert.rejects(orders.place(), { code: "MK_CLASS_MISSING" });
      edit("Register", "Till");
      await load();
      assert.equal(await orders.place(), "2,true,true");
      await node.stop();`));

  test("leaves the node of another app alone, also if both are of one module", () =>
    run(
      `edit("export default", 'export const other = app({ version: 1 }).service("other", () => new Orders());\\nexport default');
      const first = await load();
      const [one, two] = [first.default, first.other].map((app, i) => startNode({ ...options, app, data: "data" + i }));
      const third = await startNode({ ...options, app: (await load("third.ts")).default, data: "third" });
      edit("+= 1", "+= 10");
      await Promise.all([one, two]);
      await load();
      assert.equal(await (await one).client("orders").place(), "10,true,true");
      assert.equal(await (await two).client("other").place(), "10,true,true");
      assert.equal(await third.client("orders").place(), "1,true,true");
      for (const node of [one, two, third]) await (await node).stop();`,
      { "third.ts": shop },
    ));

  test("is found in its renamed file by a shared node, which starts when it is used", () =>
    run(`const share = async (file) => sharedNode({ ...options, app: (await load(file)).default });
      const node = await share();
      assert.throws(() => readFileSync("data/maceken.owner"));
      assert.equal(await node.client("orders").place(), "1,true,true");
      await assert.rejects(start(), { code: "MK_DIRECTORY_LOCKED", remedy: /sharedNode/ });
      edit("+= 1", "+= 10");
      renameSync("shop.ts", "store.ts");
      await share("store.ts");
      assert.equal(await node.client("orders").place(), "11,true,true");
      await node.stop();`));

  test("does not run in production, where a second instance shares the node and may pass its values", () =>
    run(
      `const node = sharedNode({ ...options, app: (await load()).default });
      await node.started();
      edit("+= 1", "+= 10");
      const second = await load();
      const orders = sharedNode({ ...options, app: second.default }).client("orders");
      assert.equal(await orders.pay(new second.Money(7)), 7);
      assert.equal(await orders.place(), "1,true,true");
      await node.stop();`,
      {},
      { NODE_ENV: "production" },
    ));

  test("runs in Vite's server, also if only a module that it imports was edited", () =>
    run(
      `const { createServer } = await import(${JSON.stringify(import.meta.resolve("vite"))});
      const { maceken } = await import("maceken/vite");
      const settings = { plugins: [maceken()], logLevel: "silent", server: { middlewareMode: true, ws: false, watch: null } };
      const vite = await createServer(settings);
      const place = async () => (await (await vite.ssrLoadModule("/kept.ts")).node).client("orders").place();
      assert.equal(await place(), "1,true,true");
      edit("1", "10", "step.ts");
      vite.environments.ssr.moduleGraph.onFileChange(process.cwd() + "/step.ts");
      assert.equal(await place(), "11,true,true");
      edit("1", "10", "factor.json");
      vite.environments.ssr.moduleGraph.onFileChange(process.cwd() + "/factor.json");
      assert.equal(await place(), "111,true,true");
      await (await globalThis.kept).stop();
      await vite.close();`,
      {
        "shop.ts": `import { step } from "./step";\nimport factor from "./factor.json";\n${shop.replace("+= 1", "+= step * factor")}`,
        "factor.json": "1",
        "step.ts": "export const step = 1;",
        "kept.ts": `import { startNode } from "maceken";
        import app from "./shop";
        export const node = (globalThis.kept ??= startNode({ app, name: "shop", data: "data" }));`,
      },
      { NODE_ENV: "staging" },
    ));

  test("runs if it is CommonJS, and its file is taken out of the cache of require", () =>
    run(
      `const require = (await import("node:module")).createRequire(import.meta.url);
      const node = await startNode({ ...options, app: require("./plain.cjs") });
      assert.equal(await node.client("orders").place(), 1);
      edit("+= step", "+= 10 * step", "plain.cjs");
      delete require.cache[require.resolve("./plain.cjs")];
      require("./plain.cjs");
      assert.equal(await node.client("orders").place(), 11);
      await node.stop();`,
      {
        "step.cjs": "module.exports = 1;",
        "plain.cjs": `const { app, Service } = require("maceken");
        const step = require("./step.cjs");
        class Orders extends Service { static messages = { place: true }; n = 0; place() { return (this.n += step); } }
        module.exports = app({ version: 1 }).service("orders", () => new Orders());`,
      },
    ));
});

describe("a node follows edits only on a positive sign", { concurrency: 2 }, () => {
  const countAfterEdit = (count: number, more: object): string =>
    `const node = await start(${JSON.stringify(more)});
    edit("+= 1", "+= 10");
    await load();
    assert.equal(await node.client("orders").place(), "${count},true,true");
    await node.stop();`;
  for (const [mode, followEdits, follows] of [
    [undefined, undefined, false],
    ["test", undefined, false],
    ["development", false, false],
    [undefined, true, true],
  ] as const)
    test(`NODE_ENV ${mode}, followEdits ${followEdits}: ${follows ? "it does" : "it does not"}`, () =>
      run(countAfterEdit(follows ? 10 : 1, { followEdits }), {}, { NODE_ENV: mode }));
});

describe("in development, a node never takes another customer's app", { concurrency: 2 }, () => {
  /** Each node refuses all requests with the name of its app's customer, and the edition of its code. */
  const login = '{ authenticate: () => new Response(tenant + " old", { status: 401 }) }';
  const made = `app({ version: 1 }).service("orders", () => new Orders()).http(${login})`;
  const tenantModule = (body: string): Record<string, string> => ({
    "tenant.js": `import { app } from "maceken";\nimport { Orders } from "./orders.js";\n${body}`,
    "orders.js": `import { Service } from "maceken";
      export class Orders extends Service { static messages = { place: true }; place() {} }`,
  });
  const helpers = `const open = (app, data) => startNode({ ...options, app, data });
    const whose = async (node) => (await post(node)).text();`;

  test("whose module has the same text", () =>
    run(
      `${helpers}
      globalThis.tenant = "ann";
      const ann = await open((await load("tenant.js")).default, "ann");
      globalThis.tenant = "bob";
      await load("tenant.js");
      assert.equal(await whose(ann), "ann old");
      await ann.stop();`,
      tenantModule(`const { tenant } = globalThis; export default ${made};`),
    ));

  for (const [how, body] of [
    ["makes", `export default ${made};`],
    ["completes", `import base from "./base.js"; export default base.http(${login});`],
  ])
    test(`whose module ${how} it with other parameters, but follows its own`, () =>
      run(
        `${helpers}
        const ann = await open((await import("./tenant.js?tenant=1")).default, "ann");
        edit(" old", " new", "tenant.js");
        const bob = (await import("./tenant.js?tenant=2")).default;
        assert.equal(await whose(ann), "1 old");
        const other = await open(bob, "bob");
        await import("./tenant.js?tenant=1&" + Date.now());
        assert.deepEqual([await whose(ann), await whose(other)], ["1 new", "2 new"]);
        await import("./tenant.js?tenant=3");
        assert.equal(await whose(ann), "1 new");
        edit('" new"', '" newer"', "tenant.js");
        for (const tenant of [2, 1]) await import("./tenant.js?v=3&tenant=" + tenant);
        assert.deepEqual([await whose(ann), await whose(other)], ["1 newer", "2 newer"]);
        for (const node of [ann, other]) await node.stop();`,
        {
          ...tenantModule(`const tenant = new URL(import.meta.url).searchParams.get("tenant"); ${body}`),
          "base.js": `import { app } from "maceken";
            import { Orders } from "./orders.js";
            export default app({ version: 1 }).service("orders", () => new Orders());`,
        },
      ));

  test("that a function of the edited module makes later", () =>
    run(
      `${helpers}
      const ann = await open((await load("tenant.js")).appFor("ann"), "ann");
      edit(" old", " new", "tenant.js");
      (await load("tenant.js")).appFor("bob");
      assert.equal(await whose(ann), "ann old");
      await ann.stop();`,
      tenantModule(`export const appFor = (tenant) => ${made};`),
    ));

  test("that the edited module makes in its place, and says why it keeps its code", () =>
    run(
      `${helpers}
      const { apps } = await load("tenant.js");
      const nodes = [await open(apps[0], "ann"), await open(apps[1], "bob")];
      edit('"ann", "bob"', '"bob", "ann"', "tenant.js");
      await load("tenant.js");
      assert.deepEqual(await Promise.all(nodes.map(whose)), ["ann old", "bob old"]);
      assert.match(notes[0].message, /sharedNode/);
      for (const node of nodes) await node.stop();`,
      tenantModule(`export const apps = ["ann", "bob"].map((tenant) => ${made});`),
    ));
});

test("two files whose classes have the same path are not taken for versions of one", () =>
  run(
    `const { Basket } = await import("./src/shop.ts");
    globalThis.Basket = Basket;
    edit("till = new Till();", "till = new Till(); basket = new Basket();");
    const { default: app } = await load();
    for (const count of [1, 2]) {
      const node = await startNode({ ...options, app });
      assert.equal(await node.client("orders").place(), count + ",true,true");
      await node.stop();
    }`,
    { "src/shop.ts": "export class Basket { items = []; }" },
  ));
