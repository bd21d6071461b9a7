/**
 * Goal: each view spells a key as its kind's present path, can be read in both colour schemes, and says when it is late or lacks a state.
 * Method: a real browser, on nodes whose keys have work of each sort.
 */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { after, test } from "node:test";
import { app } from "#maceken/index.js";
import { faintTexts } from "../lib/contrast.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { Operator, skip } from "./operator.ts";
import troubleApp, { effects, Pay, world } from "./trouble-app.ts";

process.env["NODE_ENV"] = "development";

async function open(program: any, options: object = {}) {
  const run = await started<any>(program, { name: "shop", admin: anyPort, onNote() {}, ...options });
  const operator = await Operator.visit(`http://127.0.0.1:${run.node.address.admin!.port}/`);
  return { run, operator, pay: (id: string): any => (run.node.client("pays") as any)(id) };
}

async function savePicture({ browser }: Operator, name: string): Promise<void> {
  const folder = process.env["MACEKEN_PICTURES"];
  if (folder) writeFileSync(join(folder, `looks-${name}.png`), await browser.picture());
}

for (const options of [{ was: "bills/:id" }, { wasUnnamed: true }] as const)
  test(`with \`${Object.keys(options)}\`, each view shows a key by its present path`, { skip }, async () => {
    const { operator, pay } = await open(
      app({ version: 1, failure: "hold" }).keyed("pays/:id", Pay, options).outside(effects),
    );
    world.charge = new Promise((resolve) => after(() => resolve()));
    for (const id of ["ann", "bo b"]) for (const method of ["wait", "start", "later", "bill"]) await pay(id)[method]();
    await pay("ann").put(["ann", "bills/7"], 1);
    const views: [view: string, last: RegExp, query?: Record<string, string>][] = [
      ["dead", /(?:Retry.*){4}/s],
      ["calls", /snooze/],
      ["timers", /once/],
      ["effects", /charge/],
      ["backlog", /Largest owners/],
      ["turns", /\.put/],
      ["state", /Pay/],
      ["find", /Searched: 1/, { word: "pays/ann" }],
      ["data", /Last turns.*\.put/s, { key: "pays/ann" }],
      ["overview", /in keys such as/],
    ];
    const faults: string[] = [];
    for (const [view, last, query] of views) {
      await operator.open(view, query);
      await operator.sees(last, "main");
      await operator.browser.evaluate(
        `document.querySelectorAll(".turns details").forEach((each) => (each.open = true))`,
      );
      const seen = await operator.sees(view === "turns" ? /book\.notes/ : last, "main");
      // The program's own values stay as they are, and so does the stored name of a list.
      const ofNode = seen.replaceAll(/"ann"|"bills\/7"|id:? (?:= |undefined → )?"bo b"|list bills\.all/g, "");
      // The headline of a slow handler cannot tell a key without a kind from a class.
      const isOld = (line: string): boolean => /bills|(?<!pays\/)(?:\bann\b|"bo b")(?!\.\w+ is slow)|\.-/.test(line);
      assert.match(ofNode, /ann/, view);
      faults.push(
        ...[...ofNode.split("\n").filter(isOld), ...(await faintTexts(operator.browser))].map(
          (text) => `${view}: ${text}`,
        ),
      );
      await savePicture(operator, view);
    }
    assert.deepEqual(faults, []);
    await operator.open("turns");
    await operator.sees(/pays\/ann\.put/);
    await operator.open("calls");
    await operator.press("td > button", /^Cancel.*Pay\.snooze of pays\/"bo b"/);
    await operator.sees(/^Cancel call (?:pays\/"bo b"@\w+|\d+), Pay\.snooze of pays\/"bo b"\?/, "dialog:popover-open");
    await operator.press("td a", /of pays\/ann/);
    await operator.sees(/^pays\/ann$/, "h2");
  });

test("Peers is paged, and a late answer and a long key are shown as such", { skip }, async () => {
  const refusing = createServer((socket) => socket.destroy())
    .listen(0, "127.0.0.1")
    .unref();
  await once(refusing, "listening");
  const address = `127.0.0.1:${(refusing.address() as AddressInfo).port}`;
  const peers = Object.fromEntries(Array.from({ length: 104 }, (_, i) => [`peer${100 + i}`, address]));
  const { operator } = await open(troubleApp, { peers });
  const { browser } = operator;
  await operator.open("peers");
  await operator.sees(/1 to 50 of 104/);
  const next = await operator.locate("button", /^Next/);
  for (const page of [/51 to 100 of 104/, /101 to 104 of 104/]) {
    await browser.point(next, true);
    await operator.sees(page);
  }
  await browser.point(next, true);
  await savePicture(operator, "peers");
  await operator.press("button", /^Previous/);
  await operator.sees(/51 to 100 of 104/);

  await browser.evaluate(`const send = fetch; window.fetch = async (url, request) => {
    if (request.body.includes("peers find")) await window.held;
    return send(url, request);
  }; window.held = new Promise((resolve) => (window.release = resolve)); true`);
  await operator.sees(/This was read \d+ s ago, because the node is slow to answer.*51 to 100/s);
  await savePicture(operator, "late");
  await browser.evaluate("release()");
  await operator.sees(/^(?!.*This was read)/s);

  await operator.open("history", { key: `pays/${"0123456789".repeat(7)}` });
  await operator.sees(/History of pays/);
  await savePicture(operator, "history");
  assert.ok(await browser.evaluate("[document.querySelector('input')].every((e) => e.scrollWidth <= e.clientWidth)"));
  await browser.resize({ width: 390, height: 800 });
  await savePicture(operator, "history-phone");
  assert.ok(await browser.evaluate("document.documentElement.scrollWidth <= innerWidth"));
});

test("where the state after a turn is gone, the page says what to do", { skip }, async () => {
  // Without a dashboard, a node keeps no replaced files, as in production.
  const first = await started<any>(troubleApp, { name: "shop" });
  const sortedFiles = (): string =>
    readdirSync(first.data)
      .filter((name) => name.startsWith("sorted"))
      .join();
  const turns: number[] = [];
  for (let i = 0; i < 20; i++) {
    const before = sortedFiles();
    await (first.node.client("pays") as any)(`${i}`).put(["a"], i);
    turns.push(first.node.turn);
    await until("the key sleeps", () => sortedFiles() !== before);
  }
  await first.node.stop();
  const { operator } = await open(troubleApp, { data: first.data });
  await operator.open("state", { turn: String(turns[2]) });
  await operator.sees(/no longer has the sleeping keys.*Choose a later turn.*history.*maceken restore/s);
  await savePicture(operator, "gone");
  await operator.press("a", /Show it as it is now/);
  await operator.sees(/pays\/19 Pay/);
});
