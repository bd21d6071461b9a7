/**
 * Goal: a node works in each way to run Next.js, with Turbopack and with webpack, although pages and routes each load their own instance of every module. Method: one
 * project whose state has what such instances could confuse: private fields, `instanceof`, constants, encoded values, a library's classes, suspended calls.
 */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { withoutSlowTurns } from "../lib/harness.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { lacksNext as skip, NextProject } from "./next-project.ts";

const files = {
  "package.json": '{ "name": "web", "private": true }',
  "next.config.mjs": `import { withMaceKen } from "maceken/next";
export default withMaceKen(async () => ({ typescript: { ignoreBuildErrors: true } }));`,
  "lib/money.ts": `import { persistent } from "maceken";
export class Money {
  #cents: number;
  constructor(cents: number) { this.#cents = cents; }
  plus(other: Money): Money { return new Money(this.#cents + other.#cents); }
  get cents(): number { return this.#cents; }
}
persistent(Money, { encode: (money) => money.cents, decode: (cents) => new Money(cents) });`,
  "node_modules/big/package.json": '{ "name": "big", "version": "1.0.0" }',
  "node_modules/big/index.js": `function Big(n) { this.n = n; }
Big.prototype.add = function (n) { this.n += n; };
module.exports = Big;`,
  "lib/till.ts": `export const open = Object.freeze({ name: "open" });
export class Till {
  #sales: number[] = [];
  state = open;
  sell(cents: number): number { return this.#sales.push(cents); }
}`,
  "lib/shop.ts": `import { app, Service } from "maceken";
import Big from "big";
import { Money } from "./money";
import { open, Till } from "./till";
class Shop extends Service {
  static readonly messages = { sell: true, later: true, release: true, check: true };
  till = new Till();
  #sum = new Money(0);
  big = new Big(0);
  isWaiting = false;
  isReleased = false;
  sell(price: Money): string {
    this.#sum = this.#sum.plus(price);
    this.big.add(price.cents);
    const isRight = this.till instanceof Till && this.till.state === open && this.big instanceof Big;
    return \`sold \${this.till.sell(price.cents)} \${this.#sum.cents} \${this.big.n} \${isRight} v1\`;
  }
  async later(): Promise<string> {
    this.isWaiting = true;
    while (!this.isReleased) await this.turn.sleep("50 ms");
    return \`later \${this.#sum.cents} first\`;
  }
  check(): boolean { return this.isWaiting; }
  release(): void { this.isReleased = true; }
}
export default app({ version: 1 }).service("shop", () => new Shop()).http({ basePath: "/api" });`,
  "lib/node.ts": `import { sharedNode } from "maceken";
import app from "./shop";
export const node = sharedNode({ app, name: "web", data: process.env.DATA ?? "data" });`,
  "app/layout.tsx": "export default ({ children }: any) => <html><body>{children}</body></html>;",
  // Nothing but the node says that it must not be rendered during the build.
  "app/page.tsx": `import { Rejection } from "maceken";
import { Money } from "../lib/money";
import { node } from "../lib/node";
export default async () => <p title={Rejection.name}>{await node.client("shop").sell(new Money(5))}</p>;`,
  "app/sell/route.ts": `import { Money } from "../../lib/money";
import { node } from "../../lib/node";
export const GET = async () => new Response(await node.client("shop").sell(new Money(5)));`,
  // These load a class without the app.
  "app/a/page.tsx":
    'import { Till } from "../../lib/till";\nexport default () => <p>{new Till().sell(1)}</p>;\nexport const dynamic = "force-dynamic";',
  "app/b/route.ts":
    'import { Till } from "../../lib/till";\nexport const GET = () => Response.json(new Till().sell(1));',
  "app/api/[...path]/route.ts": 'import { node } from "../../../lib/node";\nexport const POST = node.fetch;',
};

async function shop(name: string, changed: Readonly<Record<string, string>> = {}) {
  const project = new NextProject(name);
  writeFiles(project.folder, { ...files, ...changed });
  const [port] = (await freePorts(1)) as [number];
  const get = async (path: string): Promise<string> => (await fetch(`http://127.0.0.1:${port}${path}`)).text();
  let sales = 0;
  return {
    project,
    port,
    get,
    async post(message: string): Promise<string> {
      const request = { method: "POST", body: "[]", headers: { "content-type": "application/json" } };
      return (await fetch(`http://127.0.0.1:${port}/api/shop/${message}`, request)).text();
    },
    /** Through the page and through the route. */
    async sell(version = "v1"): Promise<void> {
      for (const path of ["/", "/sell"]) {
        const [said] = /sold [\w ]+/.exec(await get(path)) ?? [];
        assert.equal(said, `sold ${++sales} ${5 * sales} ${5 * sales} true ${version}`, project.said);
      }
    },
  };
}

for (const bundler of ["--turbopack", "--webpack"]) {
  test(`next dev ${bundler}: edited services run on the old state, and suspended calls go on`, { skip }, async () => {
    const { project, port, get, post, sell } = await shop("dev");
    await using _ = project;
    const start = (): Promise<void> => project.serve(port, [project.next, "dev", bundler, "-H", "127.0.0.1"]);
    await start();
    await sell();
    const later = post("later");
    await project.until("a call is suspended", async () => (await post("check")) === "true");

    project.edit("lib/shop.ts", "return this.isWaiting;", "return this.isWaiting +;");
    await project.until("the mistake is shown", async () => (await post("check")) !== "true");
    project.edit("lib/shop.ts", "} first", "} second");
    project.edit("lib/shop.ts", "} v1", "} v2");
    project.edit("lib/shop.ts", "isWaiting = false;", 'isWaiting = false;\n  added = "new";');
    project.edit("lib/shop.ts", "return this.isWaiting +;", "return this.added;");
    await project.until("the new field is there", async () => (await post("check")) === '"new"');
    await sell("v2");
    await post("release");
    assert.equal(await later, '"later 20 second"');

    await project.kill();
    await start();
    for (const path of ["/a", "/b"]) await get(path);
    await sell("v2");
    assert.doesNotMatch(withoutSlowTurns(project.said), /MK_|warn/i);
  });

  test(`next dev ${bundler}: a node of startNode follows an edit of a file that its app imports`, {
    skip,
  }, async () => {
    const { project, port, get } = await shop("kept", {
      "lib/node.ts": `import { startNode } from "maceken";
import app from "./shop";
export const node = await ((globalThis as any).node ??= startNode({ app, name: "web", data: "data" }));`,
    });
    await using _ = project;
    await project.serve(port, [project.next, "dev", bundler, "-H", "127.0.0.1"]);
    assert.equal(await get("/sell"), "sold 1 5 5 true v1");
    project.edit("lib/till.ts", "return this.#sales", "return 1e6 + this.#sales");
    await project.until("the new code runs", async () => /^sold 1\d{6} \d+ \d+ true v1$/.test(await get("/sell")));
  });

  test(`next build ${bundler}: start, then standalone in another place, on the same data`, { skip }, async () => {
    const { project, port, get, post, sell } = await shop("build");
    await using _ = project;
    project.edit("next.config.mjs", "typescript:", 'output: "standalone", typescript:');
    await project.build(bundler);
    assert.ok(!project.has("data"), "the build starts no node");
    await project.serve(port, [project.next, "start", "-H", "127.0.0.1"]);
    for (const path of ["/a", "/b"]) await get(path);
    await sell();
    const later = post("later");
    await project.until("the call waits", async () => (await post("check")) === "true");
    const maceken = join(project.folder, "node_modules/maceken/bin/maceken.js");
    const calls = await project.run([maceken, "calls", "ls", "data"]);
    assert.match(calls, /at Shop\.later \(\S*lib.shop\.ts:20\)/, "the location is in the source, not in a chunk");
    await post("release");
    await later;
    await project.kill();

    const elsewhere = scratchDirectory("standalone");
    const output = join(project.folder, ".next/standalone");
    cpSync(output, elsewhere, { recursive: true, verbatimSymlinks: true });
    await project.serve(port, [join(elsewhere, "server.js")], { DATA: join(project.folder, "data") });
    await sell();
    assert.doesNotMatch(withoutSlowTurns(project.said), /MK_|warn|error/i);
    await project.kill();

    await project.serve(port, [join(output, "server.js")]);
    await get("/sell").catch(() => {});
    await project.until("the refusal", () => /which the next build deletes/.test(project.said));
  });
}

test("without the wrapper, the remedy names it; with the loader, it works as in 0.2.0", { skip }, async () => {
  const { project, port, sell, get } = await shop("loader", {
    "next.config.mjs":
      'export default { serverExternalPackages: ["maceken"], typescript: { ignoreBuildErrors: true } };',
    "lib/node.ts": `import { startNode } from "maceken";
import app from "./shop";
const started = () => (globalThis.theNode ??= startNode({ app, name: "web", data: "data" }));
export const node = { client: (name) => ({ sell: async (price) => (await started()).client(name).sell(price) }), fetch };`,
    "app/page.tsx": `${files["app/page.tsx"]}\nexport const dynamic = "force-dynamic";`,
  });
  await using _ = project;
  project.edit(
    "lib/shop.ts",
    'import Big from "big";',
    "class Big { constructor(public n) {} add(n) { this.n += n; } }",
  );
  project.edit("lib/shop.ts", " && this.till.state === open", "");
  project.edit("lib/money.ts", "#cents: number;", 'static persistentName = "Money";\n  #cents: number;');
  await project.build();
  await project.serve(port, [project.next, "start", "-H", "127.0.0.1"]);
  await get("/sell");
  await project.until("the remedy", () => /withMaceKen/.test(project.said));
  for (const _start of [1, 2]) {
    await project.kill();
    await project.serve(port, ["--import", "maceken/register", project.next, "start", "-H", "127.0.0.1"]);
    await sell();
  }
});
