/**
 * Goal: an operator gets from a kind or list to its rows, from an owner to its keys, and from a key to its fields, work and turns, whether
 * keys sleep or not, and whatever they are called. Method: a real browser opens the page of a node whose keys sleep when it is idle.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, test } from "node:test";
import { app, startNode } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { Browser, findBrowser } from "../lib/browser.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { deskApp, Note } from "./desk-app.ts";

process.env["NODE_ENV"] = "development";
const program = findBrowser();
const skip = program === undefined && process.env["CI"] === undefined && "there is no Chromium";
const data = scratchDirectory("tables");
const settings = { name: "desk", admin: "127.0.0.1:0", audit: "off", onNote() {} } as const;
const { node } = await started(deskApp, settings);

const markup = `<img src=x onerror="document.title='taken'">\u202e`;
const oddOrgs = [markup, "a/b", "..", " ", "a.--b", "#?&=%", "__proto__", "tickets", "$&"];
const orgs = [...oddOrgs, "acme", "acme.com", ...Array.from({ length: 110 }, (_, i) => `org${i}`)];
const ticket = node.client("tickets");
await Promise.all(orgs.flatMap((org) => [node.client("orgs")(org).open("paid"), ticket(org, "1").put(markup, 1)]));
await Promise.all(Array.from({ length: 119 }, (_, i) => ticket("acme", `${i + 2}`).put(`ticket ${i + 2}`, i + 2)));
await ticket("acme", "7").remind();
const kernel = nodeInternals(node).kernel.view;
await until("the keys sleep", () => kernel.keys.count().awake === 0);
const url = `http://127.0.0.1:${node.address.admin!.port}/`;

async function ask(question: object, at = url): Promise<any> {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(question) };
  return (await fetch(`${at}ask`, request)).json();
}

async function allRows(query: object, at = url): Promise<any[]> {
  const rows: any[] = [];
  for (let more = true; more;) {
    const page = await ask({ command: "key table", ...query, after: rows.at(-1)?.service }, at);
    rows.push(...page.rows);
    ({ more } = page);
  }
  return rows;
}

test("pages have each key once, and a search takes any beginning of a path", async () => {
  const all = await allRows({ kind: "orgs" });
  assert.deepEqual(all.map(({ params }) => params[0]).sort(), orgs.toSorted());
  for (const { path, service, params } of all.filter((row) => oddOrgs.includes(row.params[0]))) {
    for (const search of [path, service]) assert.equal((await allRows({ kind: "tickets", search }))[0].path, path);
    assert.equal((await allRows({ kind: "tickets", owner: params[0] })).length, 1);
  }
  const counts: readonly (readonly [object, number])[] = [
    [{ kind: "orgs", search: "acme" }, 2],
    [{ kind: "orgs", search: "org10" }, 11],
    [{ kind: "orgs", search: "tickets" }, orgs.filter((org) => org.startsWith("tickets")).length],
    [{ kind: "tickets", owner: "acme", search: "orgs" }, 0],
    [{ kind: "orgs", search: "a/b" }, 1],
    [{ kind: "orgs", search: "orgs/acme/" }, 120],
    [{ kind: "orgs", search: "teams/acme/tickets/11" }, 11],
    [{ kind: "tickets", search: "acme" }, 121],
    [{ kind: "tickets", search: "acme/120" }, 1],
    [{ kind: "tickets", owner: "acme", search: "12" }, 2],
    [{ kind: "tickets", owner: "nobody" }, 0],
    [{ kind: "tickets", search: "x".repeat(5_000) }, 0],
  ];
  for (const [query, count] of counts) assert.equal((await allRows(query)).length, count, JSON.stringify(query));
  for (const bad of [
    { command: "key table", kind: "none" },
    { command: "key table" },
    { command: "list table", list: "tickets.byStatus", group: "[" },
    { command: "list table", list: "tickets.byStatus", group: "[{}]" },
    { command: "list table", list: "tickets.byStatus", after: "x" },
    { command: "key" },
  ])
    assert.equal((await ask(bad)).code, "MK_USAGE", JSON.stringify(bad));
  for (const service of ["", "#keys", "a.--", "\0"])
    assert.equal((await ask({ command: "key", service })).state, "absent");
});

test("the keys of a kind with `wasUnnamed` are paged and searched too", async () => {
  const names = ["ann", "ann@example.org", "ä", "b", ...Array.from({ length: 60 }, (_, i) => `k${i}`)];
  const notes = app({ version: 1 }).keyed("notes/:id", Note, { wasUnnamed: true });
  await using other = await startNode({ ...settings, app: notes, data: join(data, "notes") });
  await Promise.all(names.map((name) => other.client("notes")(name).put(name)));
  const at = `http://127.0.0.1:${other.address.admin!.port}/`;
  for (const search of ["", "ann", "ann@", "ä", "k", "k5", "z"])
    assert.deepEqual(
      (await allRows({ kind: "notes", search }, at)).map(({ params }) => params[0]).sort(),
      names.filter((name) => name.startsWith(search)).sort(),
    );
});

test("the overview has the load from before anybody has asked for it", async () => {
  await until("the first interval has ended", async () => (await ask({ command: "overview" })).history.length > 1);
  const { history } = await ask({ command: "overview" });
  assert.ok(history.reduce((sum: number, point: any) => sum + point.timedTurns, 0) >= 2 * orgs.length);
});

test("links lead from kinds and lists to rows, owners and keys, and no key wakes", { skip }, async () => {
  const browser = await Browser.start(program!, { width: 390, height: 800 });
  after(() => browser.close());
  const { executed } = kernel;
  const shows = async (pattern: RegExp): Promise<void> => {
    let seen = "";
    const isSeen = async (): Promise<boolean> => {
      seen = await browser.evaluate("document.querySelector('main')?.innerText ?? ''");
      return pattern.test(seen);
    };
    await until(String(pattern), isSeen, () => seen);
    assert.ok((await browser.evaluate<number>("document.documentElement.scrollWidth")) <= 390, seen);
  };
  const click = (text: string): Promise<unknown> =>
    browser.evaluate(
      `[...document.querySelectorAll("main a")].find((a) => a.textContent.startsWith(${JSON.stringify(text)})).click()`,
    );
  const search = (text: string, form = 0): Promise<unknown> =>
    browser.evaluate(
      `document.forms[${form}].text.value = ${JSON.stringify(text)}; document.forms[${form}].requestSubmit()`,
    );

  await browser.visit(url);
  await shows(/Kinds and lists/);
  await click("orgs/:org");
  await shows(/121 keys.*<img src=x.*\\u202e asleep.*"paid".*acme\.com.*Next page/s);
  await click("<img");
  await shows(/asleep on disk.*plan "paid".*Nothing waits.*Its tickets.*"<img src=x/s);
  await click("All orgs");
  await shows(/Next page/);
  await click("Next page");
  await shows(/org50.*First page/s);
  await click("Next page");
  await shows(/org99.*Previous page/s);
  await click("Previous page");
  await shows(/org50.*Next page/s);

  await search("orgs/acme/tickets/7");
  await shows(/orgs\/acme\/tickets\/:id.*"ticket 7".*1970-01-01.*Set\(1\) "new".*"ticket 79"/s);
  await click("7");
  await shows(
    /title "ticket 7".*Timer.*put\("reminded", 1\), due.*Suspended call.*snooze.*Last turns.*7\.remind.*7\.put/s,
  );
  await shows(/notes list\(0\)/);
  await click("acme");
  await shows(/orgs\/acme\b.*Show all its tickets/s);

  await click("tickets.byStatus");
  await shows(/240 rows.*"closed".*<img src=x/s);
  await search("acme");
  await shows(/All rows.*"ticket 3"/s);
  await click("Last row first");
  await shows(/"ticket 120".*"ticket 118"/s);
  await click('"open"');
  await shows(/Only the group "open".*"ticket 22"/s);
  await click("Next page");
  await shows(/"ticket 2"\s+First page\s+Previous page\s*$/);
  await search("TICK 10", 1);
  await shows(/Only the group "open"[^"]*"open"[^"]*"ticket 108".*"ticket 10"\s*$/s);

  assert.equal(await browser.evaluate("document.querySelectorAll('img').length"), 0);
  assert.deepEqual(browser.errors, []);
  assert.deepEqual([kernel.keys.count().awake, kernel.executed], [0, executed]);
});
