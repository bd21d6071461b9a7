/**
 * Goal: the website works wherever its folder lies, without anything from elsewhere: its links hold, its search finds what one looks up, and a phone
 * shows it without scrolling sideways. Method: Chromium, and a server that has the site below a path. `npm run site` has to come first, as in CI.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, extname, join } from "node:path";
import { after, test } from "node:test";
import { Browser, findBrowser } from "../lib/browser.ts";
import { repository } from "../lib/consumer-project.ts";

const site = join(repository, "build/site");
const isMissing = !existsSync(join(site, "index.html")) || findBrowser() === undefined;
const skip = isMissing && process.env["CI"] === undefined ? "there is no site (npm run site), or no Chromium" : false;

test("links lead to pages of the site", { skip }, () => {
  const pages = readdirSync(site, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".html"));
  assert.ok(pages.length > 300);
  const textOf = new Map(pages.map((page) => [page, readFileSync(join(site, page), "utf8")]));
  const anchors = new Map(
    [...textOf].map(([page, text]) => [page, new Set(Array.from(text.matchAll(/ id="([^"]+)"/g), ([, id]) => id))]),
  );
  const broken = pages.flatMap((page) => {
    const links = textOf.get(page)!.matchAll(/ (?:href|src)="([^"#?]*)(?:#([^"]+))?"/g);
    return Array.from(links, ([, target, anchor]) => ({ target: target!, anchor }))
      .filter(({ target }) => !/^(?:https?|data):/.test(target))
      .filter(({ target, anchor }) => {
        const file = target === "" ? page : join(dirname(page), decodeURIComponent(target));
        const isThere = textOf.has(file) || existsSync(join(site, file));
        return !isThere || (anchor !== undefined && anchors.get(file)?.has(decodeURIComponent(anchor)) === false);
      })
      .map(({ target, anchor }) => `${page}: ${target}#${anchor}`);
  });
  assert.deepEqual(broken, []);
});

const types: Readonly<Record<string, string>> = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
};
const missing: string[] = [];
const server = createServer(({ url = "" }, response) => {
  const file = join(site, url.replace(/^\/some\/path\//, "").replace(/\?.*$/, ""));
  if (!url.startsWith("/some/path/") || !existsSync(file)) {
    missing.push(url);
    response.writeHead(404).end();
  } else response.writeHead(200, { "content-type": types[extname(file)] ?? "image/png" }).end(readFileSync(file));
});
after(() => server.close());

test("the search finds an option, an error code, a function and a topic, on a phone and below any path", {
  skip,
}, async () => {
  await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
  const at = `http://127.0.0.1:${(server.address() as AddressInfo).port}/some/path/`;
  const browser = await Browser.start(findBrowser()!, { width: 390, height: 800 });
  try {
    for (const page of [
      "docs/guide/http.html",
      "docs/reference/errors.html",
      "api/maceken/NodeOptions.html",
      "index.html",
    ]) {
      await browser.visit(at + page);
      const widths = await browser.evaluate("[document.documentElement.scrollWidth, innerWidth]");
      assert.ok(
        (widths as number[])[0]! <= (widths as number[])[1]!,
        `${page} is wider than the screen: ${String(widths)}`,
      );
    }
    const first = async (query: string): Promise<string[]> =>
      browser.evaluate(`(async () => {
        const field = document.getElementById("tsd-search-input");
        document.getElementById("tsd-search-results").replaceChildren();
        field.value = ${JSON.stringify(query)};
        field.dispatchEvent(new Event("input", { bubbles: true }));
        const found = () => Array.from(document.querySelectorAll("#tsd-search-results a"), (link) => link.getAttribute("href"));
        while (found().length === 0) await new Promise((resolve) => setTimeout(resolve, 10));
        return found().slice(0, 3);
      })()`);
    assert.ok((await first("--keep-answers")).includes("./docs/reference/commands.html#maceken-run"));
    assert.equal((await first("mk_log_damaged"))[0], "./docs/errors/MK_LOG_DAMAGED.html");
    assert.equal((await first("startNode"))[0], "./api/maceken/startNode.html");
    assert.equal((await first("multi-tenant"))[0], "./docs/guide/kinds.html#owners-a-multi-tenant-app");
    assert.equal((await first("delete a customer"))[0], "./docs/guide/kinds.html#delete-a-customer");
    assert.equal((await first("pagination"))[0], "./docs/guide/lists.html#pagination-ranges-and-counts");
    assert.deepEqual(
      browser.requests.filter((url) => !url.startsWith(at) && !url.startsWith("data:")),
      [],
    );
    assert.deepEqual([missing, browser.errors], [[], []]);
  } finally {
    await browser.close();
  }
});
