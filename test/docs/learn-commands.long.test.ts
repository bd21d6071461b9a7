/**
 * Goal: whoever types the commands of the tutorial, in its order and in one project, sees what the pages say. Method: they are taken from the pages and
 * typed into a shell, in a new project with the packed package; only ports are others, and the minute for which a seat is held is shorter.
 */
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { installedProject, packInto, repository } from "../lib/consumer-project.ts";
import { Browser, findBrowser } from "../lib/browser.ts";
import { freePorts } from "../lib/free-ports.ts";
import { codeBlocks, readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { closeTerminals, commandLines, has, openTerminal, runCommand, type Terminal } from "./terminals.ts";

const patienceMs = 60_000;
const project = scratchDirectory("learn");

/** The ports that the pages name, and those that are free here. */
const ports = new Map(["2525", "7101", "7102", "8080", "8081", "9090"].map((port) => [port, port]));
const withPorts = (text: string): string => text.replace(/\b\d{4}\b/g, (number) => ports.get(number) ?? number);
/** Chapter 4 waits until a seat is free again. */
const withoutMinute = (text: string): string => text.replaceAll("1 min", "10 s");

const terminals = new Set<Terminal>();

before(async () => {
  installedProject(project, packInto(project));
  cpSync(join(repository, "create-maceken/template"), project, { recursive: true });
  const free = await freePorts(ports.size);
  for (const port of ports.keys()) ports.set(port, String(free.pop()));
  const chapters = join(project, "node_modules/maceken/examples/tutorial");
  for (const name of readdirSync(chapters, { recursive: true, encoding: "utf8" })) {
    if (!name.endsWith(".ts")) continue;
    const text = withPorts(readFileSync(join(chapters, name), "utf8"));
    writeFileSync(join(chapters, name), name.startsWith("4-time") ? withoutMinute(text) : text);
  }
});
// This also ends processes that a page has frozen, if its test failed.
after(() => closeTerminals(terminals, "SIGKILL"));

const pressCtrlC = (): Promise<void> => closeTerminals(terminals, "SIGINT");

async function until(holds: () => boolean | Promise<boolean>, what: () => string): Promise<void> {
  for (const end = performance.now() + patienceMs; !(await holds()); await delay(50))
    assert.ok(performance.now() < end, `${what()}\n${[...terminals].map(({ said }) => said).join("\n")}`);
}

async function open(command: string, expected: string): Promise<void> {
  const terminal = openTerminal(project, command);
  terminals.add(terminal);
  await until(
    () => has(terminal.said, expected),
    () => `${command} does not say ${expected}`,
  );
  // `maceken dev` looks for free ports by itself.
  for (const [, port, name] of terminal.said.matchAll(/localhost:(\d+)\/(shows|cards)/g))
    ports.set(name === "shows" ? "8080" : "8081", port!);
}

const isDevRunning = (): boolean => [...terminals].some(({ said }) => said.includes("In another terminal"));

const timesReady = (): number => [...terminals].reduce((sum, { said }) => sum + said.split("hall ready").length - 1, 0);

async function type(line: string): Promise<void> {
  const [typed, comment = ""] = line.split(/ +# /) as [string, string?];
  const command = withPorts(typed).replace("npx maceken", "node_modules/.bin/maceken");
  const expected = withoutMinute(comment);
  if (/^npx maceken dev /.test(typed)) {
    await pressCtrlC();
    return open(command, "In another terminal:…/shows/");
  }
  if (/^npx maceken run /.test(typed)) return open(command, "ready");
  if (typed.includes("mail-server.ts")) return open(command, expected);
  const ready = timesReady();
  const hall = readFileIfAny("hall.ts");
  let output = "";
  const once = async (): Promise<boolean> => {
    const script = typed.endsWith("&") ? `${command.slice(0, -1)} >/dev/null 2>&1 &` : command;
    const result = await runCommand(project, script);
    output = result.output;
    return has(output, expected) && result.hasFailed === expected.startsWith("violated");
  };
  // What only looks may look again: a reader is slower than this test.
  if (/ ls |\/plan|\/income/.test(typed)) await until(once, () => `${typed} says ${output}, not ${expected}`);
  else assert.ok(await once(), `${typed} says ${output}, not ${expected}`);
  if (typed.includes("kill -9 $(cat data/hall") || (isDevRunning() && readFileIfAny("hall.ts") !== hall))
    await until(
      () => timesReady() > ready,
      () => `the hall is not ready after ${typed}`,
    );
}

/** The page shows a new booking without a reload, and drops it when its timer has fired. Without a browser, this checks nothing. */
async function assertPageIsLive(): Promise<void> {
  const chromium = findBrowser();
  if (chromium === undefined) return;
  const { said } = [...terminals][0]!;
  const [url] = /http:\/\/localhost:3\d{3}\b/.exec(said)!;
  const browser = await Browser.start(chromium, { width: 800, height: 600 });
  const shows = (seats: RegExp): Promise<void> =>
    until(
      async () => seats.test(await browser.evaluate<string>('document.querySelector("#plan").textContent')),
      () => `the page does not show ${seats}`,
    );
  try {
    await browser.visit(url);
    await shows(/C2 anna$/);
    await type(`curl --json '[["D1"], "eve"]' localhost:8080/shows/friday/book`);
    await shows(/D1 eve \(not paid\)$/);
    await shows(/C2 anna$/);
  } finally {
    await browser.close();
  }
}

function readFileIfAny(name: string): string | undefined {
  try {
    return readFileSync(join(project, name), "utf8");
  } catch {
    return undefined;
  }
}

for (const page of readdirSync(join(repository, "docs/learn")).sort())
  test(`what ${page} says to type does what it says`, async () => {
    const lines = codeBlocks(readDocument(`docs/learn/${page}`))
      .filter(({ language }) => language === "")
      // readme-commands.long.test.ts makes the project and calls its samples.
      .filter(({ text }) => !/ new shop|ann\/place/.test(text))
      .flatMap(({ text }) => commandLines(text))
      .filter((line) => /^(?:cp|curl|kill|node|npm|npx) /.test(line));
    assert.ok(lines.length >= 4, page);
    if (isDevRunning() && lines.some((line) => line.startsWith("npx maceken run "))) await pressCtrlC();
    for (const line of lines) await type(line);
    if (lines.some((line) => line.includes("--page"))) await assertPageIsLive();
  });
