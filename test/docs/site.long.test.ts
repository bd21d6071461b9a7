/**
 * Goal: the website works below a path, without anything from elsewhere. It has every page, its links hold, its front page fits into one
 * screen, its search puts the guide first, and a phone shows it without scrolling sideways. Method: the site is built as `npm run site`
 * builds it, served on loopback, and used in Chromium.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import { after, before, describe, test } from "node:test";
import { Browser, findBrowser } from "../lib/browser.ts";
import { repository } from "../lib/consumer-project.ts";
import { documents, links, modules, readDocument } from "../lib/markdown.ts";

const base = "/some/path/";
const chromium = findBrowser();
const skip = chromium === undefined && process.env["CI"] === undefined ? "there is no Chromium" : false;

const fileAt = (path: string): string => join(repository, "build/site", path.replace(/\/$/, "/index.html"));
const readPage = (page: string): string => readFileSync(fileAt(base + page), "utf8");

const types: Readonly<Record<string, string>> = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
};
const server = createServer(({ url = "" }, response) => {
  const file = fileAt(url);
  if (!url.startsWith(base) || !existsSync(file)) response.writeHead(404).end();
  else if (statSync(file).isDirectory()) response.writeHead(301, { location: `${url}/` }).end();
  else response.writeHead(200, { "content-type": types[extname(file)] ?? "image/webp" }).end(readFileSync(file));
});

/** Defines `until` for a script in the page: it waits for a value, and throws after a minute. */
const until = `const until = async (find) => {
  for (const end = Date.now() + 60000; Date.now() < end; await new Promise((resolve) => setTimeout(resolve, 20)))
    if (find()) return find();
  throw new Error("waited in vain for " + find);
};`;

/** Also asserts that the pages fetched nothing from elsewhere and logged no error, such as that of a missing file. */
async function inBrowser(
  width: number,
  use: (browser: Browser, visit: (page: string) => Promise<void>) => Promise<void>,
): Promise<void> {
  const at = `http://127.0.0.1:${(server.address() as AddressInfo).port}${base}`;
  const browser = await Browser.start(chromium!, { width, height: 800 });
  try {
    await use(browser, async (page) => {
      await browser.visit(at + page);
      await browser.evaluate(`(async () => { ${until}
        await until(() => document.getElementById("app").__vue_app__);
        await document.fonts.ready;
      })()`);
    });
    const elsewhere = browser.requests.filter((url) => !url.startsWith(at) && !url.startsWith("data:"));
    assert.deepEqual([elsewhere, browser.errors], [[], []]);
  } finally {
    await browser.close();
  }
}

describe("the site", () => {
  before(async () => {
    execFileSync(process.execPath, ["site/main.mjs", "--base", base], { cwd: repository });
    await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  });
  after(() => server.close());

  test("has every document, each with an entry in its sidebar", () => {
    const unlisted = documents()
      .map((name) => name.replace(/\.md$/, ".html"))
      .filter(
        (page) => !/<aside class="VPSidebar[^]*?<\/aside>/.exec(readPage(page))?.[0].includes(`"${base}${page}"`),
      );
    assert.deepEqual(unlisted, []);
  });

  test("leads from each public name to its docstring, and from there to error codes", () => {
    const names = readDocument("docs/reference/api.md").match(/^\| `\w+` \| \w+ \|/gm)!;
    const linked = readPage("docs/reference/api.html").match(/<td><a href="\/some\/path\/api\//g)!;
    assert.equal(linked.length, names.length);
    const page = readPage("api/maceken/functions/startNode.html");
    assert.match(page, /Starts a node in this process[^]*Example/);
    assert.ok(page.includes(`<a href="${base}docs/errors/MK_START_FAILED.html">`));
  });

  test("has no link that leads nowhere", () => {
    const pages = readdirSync(join(repository, "build/site", base), { recursive: true, encoding: "utf8" });
    const textOf = new Map(pages.filter((name) => name.endsWith(".html")).map((page) => [base + page, readPage(page)]));
    assert.ok(textOf.size > 300);
    const broken = [...textOf].flatMap(([page, text]) =>
      Array.from(text.matchAll(/ (?:href|src)="([^"]+)"/g), ([, target]) => new URL(target!, `file://${page}`))
        .filter(({ protocol }) => protocol === "file:")
        .filter(({ pathname, hash }) => {
          if (hash !== "") return !textOf.get(pathname)?.includes(` id="${decodeURIComponent(hash.slice(1))}"`);
          return !textOf.has(pathname) && !(pathname.startsWith(base) && existsSync(fileAt(pathname)));
        })
        .map(({ pathname, hash }) => `${page}: ${pathname}${hash}`),
    );
    assert.deepEqual(broken, []);
  });

  test("serves llms.txt, which leads to plain Markdown whose links work too", async () => {
    const index = `http://127.0.0.1:${(server.address() as AddressInfo).port}${base}llms.txt`;
    assert.match(readPage("llms.txt"), /^# MaceKen\n\n> MaceKen is /);
    assert.equal(links(readPage("llms.txt"))[0], `${base}docs/guide/teams.md`);
    assert.equal(readPage("docs/product.md"), readDocument("docs/product.md"));
    const urls = new Set([index]);
    for (const url of urls) {
      const response = await fetch(url);
      const text = await response.text();
      assert.equal(response.status, 200, url);
      if (!/\.(?:md|txt)$/.test(url)) continue;
      for (const target of links(text).filter((each) => !/^[a-z]+:/.test(each)))
        urls.add(new URL(target.split("#")[0]!, url).href);
    }
    assert.ok(urls.size > 150);
  });

  test("shows what this is, the README's code, the demo and a button in one screen", { skip }, () =>
    inBrowser(1280, async (browser, visit) => {
      for (const isDark of [false, true]) {
        await browser.prefersDark(isDark);
        await visit("");
        const seen = (selector: string): Promise<string[]> =>
          browser.evaluate(`[...document.querySelectorAll("${selector}")]
            .filter((part) => part.checkVisibility() && part.getBoundingClientRect().bottom <= innerHeight)
            .map((part) => (part.naturalWidth > 0 ? part.src : part.textContent))`);
        assert.match((await seen(".introduction")).join(), /^MaceKen is /);
        assert.equal((await seen(".actions a"))[0], "Get started");
        assert.match((await seen("figure img")).join(), isDark ? /^[^,]+\/demo-dark\.[^,]+$/ : /^[^,]+\/demo\.[^,]+$/);
        const [sample] = modules(readDocument("README.md")).values();
        assert.equal((await seen(".sample code")).join(), sample!.text.trimEnd());
      }
    }),
  );

  test("has room for the samples of the guide on a laptop", { skip }, () =>
    inBrowser(1280, async (browser, visit) => {
      await visit("docs/guide/kinds.html");
      const overflow = await browser.evaluate(`(() => {
        const block = document.querySelector(".vp-doc pre");
        block.querySelector(".line").textContent = "x".repeat(78);
        return block.scrollWidth - block.clientWidth;
      })()`);
      assert.equal(overflow, 0);
    }),
  );

  test("fits a phone, and does not wrap code there", { skip }, () =>
    inBrowser(390, async (browser, visit) => {
      for (const page of [
        "",
        "README.html",
        "docs/guide/http.html",
        "docs/reference/commands.html",
        "docs/errors/MK_CONTINUATION_ANONYMOUS.html",
        "api/maceken/interfaces/NodeOptions.html",
      ]) {
        await visit(page);
        const found = await browser.evaluate(`({
          overflow: document.documentElement.scrollWidth - document.documentElement.clientWidth,
          wrapped: [...document.querySelectorAll("pre .line")]
            .filter((line) => line.getBoundingClientRect().height > 25)
            .map((line) => line.textContent),
        })`);
        assert.deepEqual(found, { overflow: 0, wrapped: [] }, page);
      }
    }),
  );

  test("finds topics in the guide first, and options, error codes and functions in the reference", { skip }, () =>
    inBrowser(390, async (browser, visit) => {
      const expected: Readonly<Record<string, string>> = {
        "multi-tenant": "docs/guide/kinds.html",
        pagination: "docs/guide/lists.html",
        agent: "docs/guide/agents.html",
        "rename a field": "docs/guide/upgrades.html",
        session: "docs/guide/login.html",
        "delete a customer": "docs/guide/kinds.html",
        "--keep-answers": "docs/reference/commands.html",
        keepAnswers: "api/maceken/interfaces/NodeOptions.html",
        mk_log_damaged: "docs/errors/MK_LOG_DAMAGED.html",
        startNode: "api/maceken/functions/startNode.html",
      };
      await visit("");
      await browser.evaluate(`document.querySelector("#local-search button").click()`);
      const found: Record<string, string> = {};
      for (const query of Object.keys(expected))
        found[query] = await browser.evaluate(`(async () => { ${until}
          const field = await until(() => document.getElementById("localsearch-input"));
          const first = () => document.querySelector("#localsearch-list a");
          const type = (value) => Object.assign(field, { value }).dispatchEvent(new Event("input"));
          type("");
          await until(() => first() === null);
          type(${JSON.stringify(query)});
          return (await until(first)).pathname.slice(${base.length});
        })()`);
      assert.deepEqual(found, expected);
    }),
  );
});
