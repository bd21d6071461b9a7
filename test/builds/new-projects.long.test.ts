/**
 * Goal: each kind of new project shows a page that stays right while its node is killed, and its tests pass. Method: `maceken new`, then the project's own `dev`
 * script and Chromium. With MACEKEN_PICTURES=FOLDER, pictures of the pages are saved there.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { Browser, findBrowser } from "../lib/browser.ts";
import { repository } from "../lib/consumer-project.ts";
import { faintTexts } from "../lib/contrast.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { lacksNext, NextProject } from "./next-project.ts";

const chromium = findBrowser();
const skip = lacksNext || (chromium === undefined && process.env["CI"] === undefined && "no browser");
const maceken = "node_modules/maceken/dist/bundle/maceken.js";

for (const framework of [undefined, "express", "hono", "next"]) {
  test(`a new project with ${framework ?? "no framework"}: orders wait while a node is killed, and are placed once`, {
    skip,
  }, async (t) => {
    const made = scratchDirectory("new");
    const options = framework === undefined ? [] : ["--with", framework];
    execFileSync(process.execPath, [join(repository, "dist/bundle/maceken.js"), "new", made, ...options]);
    await using project = new NextProject("new", made);
    const { scripts } = JSON.parse(readFileSync(join(made, "package.json"), "utf8")) as { scripts: { dev: string } };
    const [program, ...args] = scripts.dev.split(" ");
    const [port] = (await freePorts(1)) as [number];
    await project.serve(port, program === "maceken" ? [maceken, ...args] : args);
    const url = /Open (http\S+)/.exec(project.said)?.[1] ?? `http://localhost:${port}`;

    const browser = await Browser.start(chromium!, { width: 860, height: 600 });
    t.after(() => browser.close());
    const text = (): Promise<string> => browser.evaluate<string>("document.body?.innerText ?? ''").catch(() => "");
    const shows = (pattern: RegExp): Promise<void> =>
      project.until(String(pattern), async () => pattern.test(await text()));
    const click = (selector: string): Promise<void> =>
      browser.evaluate(`document.querySelector("${selector}").click()`);
    await browser.visit(url);
    await shows(/running[^]*running[^]*0 ordered \+ 150 in stock/);
    let orders = 0;
    for (const node of framework === undefined ? ["stock", "orders"] : ["stock"]) {
      for (const item of ["#apples", "#pears"]) await click(item);
      await shows(new RegExp(`${(orders += 2)} ordered \\+ ${150 - orders} in stock`));
      await click(`#${node} .kill`);
      await shows(/away/);
      await click("#apples");
      const pictures = process.env["MACEKEN_PICTURES"];
      if (pictures !== undefined) writeFileSync(join(pictures, `${framework}-${node}.png`), await browser.picture());
      if (node === "orders") {
        await browser.visit("about:blank");
        await browser.visit(url);
        // The first sum has the figures of both nodes, and the order that has waited in the page still arrives.
        let sum: RegExpExecArray | null = null;
        await project.until("a sum", async () => (sum = /(\d+) ordered/.exec(await text())) !== null);
        assert.ok(Number(sum![1]) >= orders, sum![0]);
      }
      await shows(new RegExp(`running[^]*running[^]*${++orders} ordered \\+ ${150 - orders} in stock`));
    }
    while (orders < 6) {
      await click("#pears");
      orders++;
    }
    await shows(/No\. 6[^]*No\. 2/);
    await click("#older");
    await shows(/running[^N]*No\. 1\b/);
    await click("#orders li button");
    await shows(/No\. 1\b[^]*shipped/);
    if (framework === undefined) {
      assert.deepEqual(await faintTexts(browser), []);
      await demandOnlyThePage(url);
      await browser.visit(await browser.evaluate("document.querySelector('#orders li a').href"));
      await shows(/History of customers\/ann\/orders\/1[^]*create[^]*ship[^]*isShipped = true/);
      await browser.evaluate(`location.hash = "turns"`);
      await shows(/\.ship/);
      const turns = await browser.evaluate<string[]>(
        `[...document.querySelectorAll(".turn")].map((e) => e.textContent)`,
      );
      for (const turn of turns.slice(0, 14)) {
        await browser.evaluate(`location.hash = "state?turn=${turn}"`);
        await shows(new RegExp(`after turn ${turn}\\D[^]*customers/ann Customer`));
      }
    }
    await project.kill();
    assert.match(await project.run(["--import", "maceken/register", "--test", "--test-reporter=spec"]), /pass [23]\n/);
    if (framework === "next") await project.build();
  });
}

async function demandOnlyThePage(url: string): Promise<void> {
  const status = (path: string, headers = {}): Promise<unknown> =>
    new Promise((resolve) => get(url, { path, headers }, (answer) => resolve(answer.resume().statusCode)));
  for (const path of ["/../orders.ts", "/%2e%2e%2forders.ts", "/%", "/nodes/none/a/b"])
    assert.equal(await status(path), 404, path);
  assert.equal(await status("/nodes/stock"), 405);
  assert.equal(await status("/", { host: "shop.example" }), 403);
}
