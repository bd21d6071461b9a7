/**
 * Goal: the dashboard never shows old data as current, takes a key as it shows it, and has no dead ends. Method: a real browser
 * on nodes that are changed, stopped and started meanwhile, and whose answers get lost.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { app } from "#maceken/index.js";
import { freePorts } from "../lib/free-ports.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { deskApp, Note } from "./desk-app.ts";
import { Operator, skip } from "./operator.ts";
import troubleApp from "./trouble-app.ts";

process.env["NODE_ENV"] = "development";

async function open(program: any = troubleApp, options: object = {}) {
  const admin = `127.0.0.1:${(await freePorts(1))[0]}`;
  const run = await started<any>(program, { name: "shop", admin, ...options });
  const operator = await Operator.visit(`http://${admin}/`);
  const key = (kind: string, ...params: string[]): any => (run.node.client(kind) as any)(...params);
  return { run, operator, browser: operator.browser, key, url: `http://${admin}/` };
}

test("any wrong token gets the form again, and a token can be given up", { skip }, async () => {
  const token = "0123456789abcdef";
  const { operator, browser, url } = await open(troubleApp, { adminToken: token });
  for (const wrong of [`${token}–`, `${token}ж`, `${token}\u200b`, "x".repeat(20_000), `${token}0`, " "]) {
    await operator.press("[name=remember]", /^/);
    await operator.enter(/^Token/, wrong);
    await operator.sees(/This is not the node's token/);
    await operator.reload();
    await operator.sees(/needs its token/);
  }
  await browser.evaluate(`localStorage["maceken token at ${url.slice(0, -1)}"] = "${token}ж"`);
  await operator.reload();
  await operator.enter(/^Token/, ` ${token}\u00a0`);
  await operator.sees(/Needs attention/);
  await operator.press("button", /Sign out/);
  await operator.sees(/needs its token/);
});

test("open branches and searches follow the state, and an outage is visible until it ends", { skip }, async () => {
  const { run, operator, browser, key } = await open();
  const names = Array.from({ length: 150 }, (_, i) => `n${i}`);
  await key("pays", "1").put(names, 1);
  for (const view of ["state", "data"]) {
    await operator.open(view, view === "data" ? { key: "pays/1" } : {});
    for (const name of view === "data" ? [/^book/, /^notes/] : [/^pays\/1/, /^book/, /^notes/])
      await operator.press("summary", name);
    await operator.press("button", /^Show \d+ of/);
    await operator.sees(/"n149"/);
    await key("pays", "1").put(["n20", "n149"], view.length);
    await key("pays", "1").remove(names.shift());
    const seen = await operator.sees(
      new RegExp(`Map\\(${names.length}\\).*"n20" ${view.length}.*"n149" ${view.length}`, "s"),
      ".tree",
    );
    await until(
      "each row is there once",
      async () => `${(await operator.text(".tree")).match(/n\d+(?=")/g)}` === `${names}`,
      () => seen,
    );
  }
  await operator.sees(/Last turns.*pays\/1\.remove.*pays\/1\.remove/s);

  const { turn } = run.node;
  await key("pays", "2").put(["needle"], 1);
  await operator.open("state");
  await operator.enter(/^Find/, "needle");
  await operator.sees(/1 place after turn/);
  await operator.open("state", { turn: String(turn) });
  await operator.sees(new RegExp(`0 places after turn ${turn}\\b`));

  await operator.press("button", /Pause updates/);
  await operator.sees(/updates paused.*may be old/s);
  await operator.press("button", /Resume updates/);

  await key("pays", "3").wait();
  await operator.open("calls");
  await operator.press("td > button", /^Cancel/);
  await run.restart(async () => {
    await operator.press("dialog button", /Cancel/);
    await operator.sees(/cannot be reached.*Pay\.snooze.*The node does not answer/s);
  });
  await operator.sees(/^(?!.*(?:does not answer|cannot be reached)).*Pay\.snooze/s);
  await run.restart(async () => {
    await operator.open("state", { turn: String(turn) });
    await operator.sees(/The node does not answer/);
  });
  await operator.sees(/^(?!.*does not answer).*pays\/1 Pay/s);

  // The node acts, and its answer is lost.
  await browser.evaluate(`const send = fetch; window.fetch = async (url, request) => {
    const answer = await send(url, request);
    return request.body.includes("frames cancel") ? new Response("", { status: 502 }) : answer;
  }`);
  await operator.open("calls");
  await operator.press("td > button", /^Cancel/);
  await operator.press("dialog button", /Cancel/);
  await operator.sees(/^(?!.*does not answer).*No call is suspended/s);
});

test("in development, the state after each turn opens, also after a restart, until a purge", { skip }, async () => {
  const { run, operator, key } = await open();
  const sortedFiles = (): string[] => readdirSync(run.data).filter((name) => name.startsWith("sorted"));
  const turns: number[] = [];
  for (let i = 0; i < 20; i++) {
    await key("pays", `${i}`).put(["a"], i);
    turns.push(run.node.turn);
    await until("the key sleeps", () => sortedFiles().length > i);
  }
  await run.restart();
  await key("pays", "last").put(["a"], 0);
  for (const [i, turn] of turns.entries()) {
    await operator.open("state", { turn: String(turn) });
    const seen = await operator.sees(new RegExp(`after turn ${turn}\\D.*(?:pays/0 Pay|no longer)`, "s"));
    assert.equal(seen.match(/pays\/\d+ Pay/g)?.length, i + 1, seen);
  }
  await operator.open("turns");
  await operator.press("summary", /^/);
  await operator.press("a", /The state after this turn/);
  await operator.sees(/pays\/last Pay/);
  await run.command({ command: "purge" });
  assert.equal(sortedFiles().length, 1);
});

test("each field and link takes a key as the page shows it", { skip }, async () => {
  const { operator, browser, key } = await open();
  const long = "x".repeat(90);
  const paths = {
    "77": "pays/77",
    "7": "pays/7",
    "a b.txt": 'pays/"a b.txt"',
    "ä/@": 'pays/"ä/@"',
    [long]: `pays/${long}`,
  };
  for (const id of Object.keys(paths)) await key("pays", id).wait();
  for (let i = 0; i < 60; i++) await key("pays", "busy").put(["a"], i);
  for (const path of Object.values(paths)) {
    const shown = RegExp.escape(path);
    /** It has the key, and no other. */
    const only = (after: string): RegExp =>
      new RegExp(`^(?!.*pays/(?!${RegExp.escape(path.slice("pays/".length))}(?!\\d)))(?=.*${shown}${after})`, "s");
    await operator.open("turns");
    await operator.enter(/^Show only/, ` ${path} `);
    await operator.sees(only("\\.wait"), ".turns");
    await operator.open("data", { key: path });
    await operator.sees(new RegExp(`${shown}\\s+(?:asleep|in memory)`));
    await operator.press("a", /^Suspended call/);
    await operator.sees(only("@"), "tbody");
    await operator.open("timers");
    await operator.enter(/^Kind, owner or key/, path);
    await operator.sees(only("\\.pay"), "tbody");
    assert.ok(
      await browser.evaluate("[...document.querySelectorAll('input')].every((e) => e.scrollWidth <= e.clientWidth)"),
    );
    await operator.open("data");
    await operator.enter(/^Path/, path);
    await browser.evaluate("new Promise(requestAnimationFrame)");
    await operator.press("tbody a", /^/);
    await operator.sees(new RegExp(`^${shown}$`), "h2");
    await operator.open("state", { path: `${path}.book` });
    await operator.sees(/notes Map/);
    await operator.enter(/^Find/, path);
    await operator.sees(/^pays/, ".found");
    await operator.open("find", { word: path });
    await operator.sees(/^\S/, ".hits");
  }
  await operator.open("data", { list: "pays.all" });
  assert.doesNotMatch(await operator.sees(/"busy"/), /Words in the text/);
  await key("pays", "77").start();
  for (const view of ["dead", "calls", "timers", "turns", "state", "backlog", "overview"]) {
    await operator.open(view);
    assert.doesNotMatch(await operator.sees(view === "backlog" ? /Backlog\s+(?!Reading)\w/ : /pays\/77/), /\.-/);
  }
});

test("so do they for a renamed kind, a key below an owner, and a kind with `wasUnnamed`", { skip }, async () => {
  const desk = await open(deskApp);
  await desk.key("orgs", "a b").open("paid");
  await desk.key("tickets", "a b", "7").put("printer", 2);
  await desk.key("orgs", "other").open("paid");
  await desk.key("tickets", "other", "8").put("mouse", 2);
  const ticket = 'orgs/"a b"/tickets/7';
  await desk.operator.open("data", { list: "tickets.byStatus" });
  await desk.operator.enter(/^Words/, ticket);
  await desk.operator.press("p > a", /tickets\/7/);
  await desk.operator.sees(/title "printer"/);
  await desk.operator.open("data", { list: "tickets.byStatus" });
  await desk.operator.enter(/^Only this/, ticket);
  await desk.operator.sees(/^(?!.*mouse).*printer/s, "tbody");
  const notes = await open(app({ version: 1 }).keyed("notes/:id", Note, { wasUnnamed: true }));
  await notes.key("notes", "ann").put("hello");
  for (const [{ operator }, path] of [
    [desk, ticket],
    [notes, "notes/ann"],
  ] as const) {
    await operator.open("turns", { text: path });
    await operator.sees(/\.put/, ".turns");
    await operator.open("data", { key: path });
    await operator.sees(/Fields/);
    await operator.open("state");
    await operator.enter(/^Find/, path);
    await operator.sees(/Ticket|Note/, ".found");
    await operator.open("find", { word: path });
    await operator.sees(/^\S/, ".hits");
  }
});
