/**
 * Goal: operators see kinds, keys and lists, and name keys as their callers do, whether the node runs or not, in one piece or in parts.
 * Method: the same questions to one help desk in each of these conditions.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../lib/until.ts";
import { Desk, deskApp } from "./desk-app.ts";

const desk = new Desk();

/** Follows `next` through pages of this size. */
async function allPages(field: string, limit: number, ...args: string[]): Promise<any[]> {
  const entries: any[] = [];
  for (let after: string[] = []; ;) {
    const page = await desk.json(...args, "--limit", String(limit), ...after);
    entries.push(...page[field]);
    if (page.next === null) return entries;
    assert.equal(page[field].length, limit);
    after = ["--after", page.next];
  }
}

async function checkKeys(data: string): Promise<void> {
  const names = (await allPages("keys", 520, "keys", data)).map(({ service }) => service);
  assert.equal(new Set(names).size, 610);
  // The order is that of the stored names, in which the last key has no quotes.
  assert.deepEqual(names, [...names.slice(0, -1).toSorted(), String.raw`"x\u001b[2J"`]);
  const paramsOf = async (...args: string[]) =>
    (await allPages("keys", 2, "keys", data, ...args)).map(({ params }) => params.join());
  assert.deepEqual(await paramsOf("orgs"), ["Ä b", "acme", "big"]);
  assert.deepEqual(await paramsOf("orgs/acme"), ["acme", "acme,1", "acme,2", "acme,3"]);
  assert.deepEqual(await paramsOf('orgs/"Ä b"/tickets'), ["Ä b,1", "Ä b,2"]);
  assert.match(await desk.text("keys", data, "--limit", "2"), /^ann@example\.org +notes.*\norgs\/"Ä b" +orgs/m);
  assert.match(
    await desk.text("keys", data, "tickets", "--after", "orgs/big/tickets/98"),
    /\norgs\/big\/tickets\/99 .*\n1 key\n$/,
  );
  assert.match((await desk.ask("keys", data, "tikets")).stderr, /^MK_USAGE: .*did you mean tickets/);
  assert.equal((await desk.ask("keys", data, "tickets/17")).code, 2);
}

async function checkLists(data: string): Promise<void> {
  assert.match(
    await desk.text("list", data),
    /^tickets\.byStatus +owner +605 +complete\ntickets\.everywhere +global +605 +complete$/m,
  );
  const open = ["list", data, "tickets.byStatus", "--owner", "acme", "--group", "open"];
  assert.match(
    await desk.text(...open),
    /\norgs\/acme\/tickets\/1 +"open" +1 +\{"id":"1","title":"printer"\}\n.*\/3 .*\n2 rows\n$/,
  );
  assert.deepEqual(
    (await allPages("rows", 1, ...open, "--reverse")).map(({ order }) => order),
    [3, 1],
  );
  const rows = await allPages("rows", 520, "list", data, "tickets.everywhere");
  assert.equal(new Set(rows.map(({ service }) => service)).size, 605);
  assert.deepEqual([rows[0].group, rows[0].params, rows.at(-1).params], [["closed"], ["acme", "2"], ["Ä b", "2"]]);
  for (const wrong of [
    ["byStatus"],
    ["tickets.byStatus", "--group", "open"],
    ["tickets.everywhere", "--owner", "acme"],
    ["tickets.everywhere", "--after", "nonsense"],
    ["tickets.nothing", "--rebuild"],
    ["--rebuild", "--owner", "acme"],
  ])
    assert.equal((await desk.ask("list", data, ...wrong)).code, 2, wrong.join(" "));
}

async function checkNames(data: string): Promise<void> {
  for (const [path, view] of [
    ["orgs/acme/tickets/2.status", "closed"],
    ['orgs/"Ä b".last', 2],
    ["orgs/Ä b.last", 2],
    ["orgs.--acme.last", 3],
    ["ann@example.org.text", "hello"],
  ] as const)
    assert.equal((await desk.json("inspect", data, path)).view, view);
  assert.match((await desk.ask("inspect", data, "orgs/acme.lst")).stderr, /: orgs\/acme has no \.lst/);
  assert.match(
    await desk.text("status", data),
    /^kind orgs +3 keys\nkind tickets +605 keys\nkind notes +2 keys\nlist tickets\.byStatus +605 rows$/m,
  );
  for (const args of [["timers", "ls"], ["dead", "ls"], ["effects", "ls"], ["calls", "ls"], ["inspect"]]) {
    const text = await desk.text(...args, data);
    assert.ok(text.includes("orgs/acme/tickets/1") && !text.includes(".--"), text);
    const json = await desk.text(...args, data, "--json");
    assert.ok(json.includes("orgs/acme/tickets/1") && !json.includes(".--"), json);
  }
  const [id] = /(?<=^ *)[\d/]+/m.exec(await desk.text("dead", "ls", data))!;
  assert.doesNotMatch(await desk.text("dead", "ls", data, id), /\.--/);
  const log = await desk.text("log", data, "--service", "orgs/acme/tickets/2");
  assert.match(
    log,
    /^ +orgs\/acme\/tickets\/2\.status: "open" -> "closed"\n +list tickets\.byStatus: rows of orgs\/acme\/tickets\/2 written$/m,
  );
  assert.doesNotMatch(await desk.text("log", data, "--service", "orgs/acme"), /\.status|\.--/);
}

for (const parts of ["1", "2"])
  test(`commands show keys and lists of a running and of a stopped node with ${parts} part(s), and rebuild lists`, async () => {
    const data = `data-${parts}`;
    await desk.up(data, "--parts", parts);
    await desk.fill("acme", 3, "printer");
    await desk.post("/orgs/acme/tickets/1/busy");
    await desk.post("/orgs/acme/tickets/2/close");
    await desk.fill("Ä b", 2, "mouse");
    await desk.fill("big", 600, "screen");
    for (const key of ["ann@example.org", "x\u001b[2J"]) await desk.post(`/${key}/write`, ["hello"]);
    await until("a dead letter", async () => (await desk.json("dead", "ls", data)).length === 1);
    for (const check of [checkKeys, checkLists, checkNames]) await check(data);
    assert.match(await desk.text("keys", data, "--after", "orgs/big/tickets/99"), /^"x\\u001b\[2J" /m);
    const metrics = await desk.metrics();
    const total = (series: RegExp): number => [...metrics.matchAll(series)].reduce((sum, [, n]) => sum + Number(n), 0);
    assert.equal(total(/^maceken_keys\{.*kind="tickets"\} (\d+)/gm), 605);
    assert.equal(total(/^maceken_keys\{.*kind="notes"\} (\d+)/gm), 2);
    assert.equal(total(/^maceken_list_rows\{.*list="tickets.everywhere"\} (\d+)/gm), 605);

    assert.deepEqual(await desk.json("list", data, "tickets.everywhere", "--rebuild"), {
      rebuilding: ["tickets.everywhere"],
    });
    assert.equal((await desk.post("/reports/count")).body, 604);
    const notes = await desk.down();
    assert.match(notes, /tickets\.everywhere is rebuilt from \d+ keys, because an operator/);
    assert.ok(notes.includes("orgs/acme/tickets/1.explode") && !notes.includes(".--"), notes);
    for (const check of [checkKeys, checkLists, checkNames]) await check(data);
    assert.doesNotMatch(await desk.text("log", data), /\.--|\(node\)|\\u000/);

    desk.write("next.ts", deskApp(2, "t.id"));
    const trial = await desk.text("upgrade", "--dry-run", data, "next.ts");
    assert.match(
      trial,
      /^ {2}lists +tickets\.everywhere {2}rebuilt from 605 keys, because its function has changed\n {2}\w/m,
    );
    assert.doesNotMatch(trial, /^ {2}changes/m);

    assert.match(await desk.text("list", data, "--rebuild"), /when the node starts/);
    assert.match(
      await desk.text("status", data),
      /^list tickets\.byStatus +605 rows, being rebuilt, because an operator/m,
    );
    await desk.up(data, "--parts", parts);
    await until("the lists are rebuilt", async () => !/rebuilt|waiting/.test(await desk.text("list", data)));
    assert.equal((await desk.post("/reports/count")).body, 604);
    await desk.down();
  });
