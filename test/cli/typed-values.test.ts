/** Goal: flags, the list of nodes and queries mean the same however people type or save them. Method: each is read without starting a process. */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { command as check } from "#maceken/cli/check/check.js";
import { command as simulate } from "#maceken/cli/check/simulate.js";
import { readDashboards } from "#maceken/cli/command/dashboards-file.js";
import { cleanArguments, parseCommand } from "#maceken/cli/command/parse.js";
import { command as query } from "#maceken/cli/operate/query.js";
import { evaluate } from "#maceken/cli/operate/query-expression.js";
import { command as run, runCommandOf } from "#maceken/cli/run/run.js";
import { importHeaders } from "#maceken/cli/import/request-headers.js";
import { parseMoment } from "#maceken/cli/command/moment-option.js";
import { scratchDirectory } from "../lib/scratch.ts";

const folder = scratchDirectory("typed-values");
const file = join(folder, "file");
writeFileSync(file, "");

function optionsOf(flags: string): object {
  const args = cleanArguments([file, "--name", "n", "--data", "d", ...flags.split(" ")]);
  return runCommandOf(parseCommand(run, args));
}

test("a flag with a unit, a list or a line end is the same as its plain form", () => {
  const plainForms = {
    "--outbox-quota 1GB": "--outbox-quota 1024",
    "--max-message 32MiB\r": "--max-message 32",
    "--history-quota 0B": "--history-quota 0",
    "--max-turn-ms 1min": "--max-turn-ms 60000",
    "--max-turn-ms=60_000\r": "--max-turn-ms 60000",
    "--wait 2m": "--wait 120",
    "--wait\r": "--wait 60",
    "--http 8080/": "--http 8080",
    "--http http://127.0.0.1:8080/": "--http 8080",
    "--accept any\r": "--accept any",
    "--json \r": "--json",
    "--peer a=h:1,b=h:2": "--peer a=h:1 --peer b=h:2",
  };
  for (const [typed, plain] of Object.entries(plainForms)) assert.deepEqual(optionsOf(typed), optionsOf(plain), typed);
  const { numbers, lists } = parseCommand(simulate, [
    file,
    "--settle-ms",
    "5min",
    "--seeds",
    "1e3",
    "--faults",
    "a, b",
  ]);
  assert.deepEqual([numbers["settle-ms"], numbers["seeds"], lists["faults"]], [300_000, 1000, ["a", "b"]]);
  assert.equal(parseCommand(check, [file, "--max-seconds", "1h"]).numbers["max-seconds"], 3600);
  for (const wrong of ["--wait 2d", "--wait 1GB", "--outbox-quota 0GB", "--outbox-quota 1.000", "--parts 2s"])
    assert.throws(() => optionsOf(wrong), { code: "MK_USAGE" }, wrong);
});

test("a directory whose name ends in CR is reached through a link, so that its node does not start empty", () => {
  const data = join(folder, "data\r");
  assert.deepEqual(cleanArguments([data]), [data.trimEnd()]);
  mkdirSync(data);
  writeFileSync(join(data, "log"), "turns");
  for (const word of [data, `--data=${data}`]) assert.deepEqual(cleanArguments([word]), [word.trimEnd()]);
  assert.equal(readFileSync(join(data.trimEnd(), "log"), "utf8"), "turns");
  for (const name of ["both", "both\r"]) mkdirSync(join(folder, name));
  assert.throws(() => cleanArguments([join(folder, "both\r")]), { code: "MK_USAGE", message: /cannot become a link/ });
});

test("the list of nodes is read in each encoding and with each line end", async () => {
  const token = "#123456789abcdef";
  const text = `# Zürich\nshop localhost:1/ ${token} # ours\nbank localhost:2 # theirs\n`;
  const utf16 = (given: string): Buffer => Buffer.from(given, "utf16le");
  const saved = [
    `\ufeff${text.replaceAll("\n", "\r\n")}`,
    text.replaceAll("\n", "\r"),
    Buffer.from(text, "latin1"),
    utf16(`\ufeff${text}`),
    utf16(`\ufeff${text}`).swap16(),
  ];
  for (const content of saved) {
    writeFileSync(file, content);
    assert.deepEqual(await readDashboards(file), [
      { node: "shop", address: "http://localhost:1", token },
      { node: "bank", address: "http://localhost:2" },
    ]);
  }
  for (const content of [Buffer.from("shop zürich:1", "latin1"), utf16("shop localhost:1")]) {
    writeFileSync(file, content);
    await assert.rejects(readDashboards(file), /line 1: the file is not saved as UTF-8/);
  }
});

test("a query may end with a semicolon, and its errors name only what was typed", () => {
  const services = new Map([["shop", { last: 7 }]]);
  for (const text of ["shop.last;", "shop.last ;\r\n", "shop.last // so far"])
    assert.equal(evaluate(text, services), 7);
  assert.throws(() => evaluate("const { last } = shop; last", services), /a query is one expression/);
  for (const text of ["shop.last +", "[shop.last", "{ a: shop.last, b: "])
    assert.throws(() => evaluate(text, services), { code: "MK_QUERY_FAILED", message: /^[^)]+$/ }, text);
});

test("--at takes times as commands and the dashboard print them, and says how it reads doubtful ones", (t) => {
  const { TZ = "UTC" } = process.env;
  process.env["TZ"] = "America/New_York";
  t.after(() => void (process.env["TZ"] = TZ));
  let said = "";
  t.mock.method(process.stderr, "write", (text: string) => (said += text));
  const read = (...words: string[]): unknown => {
    said = "";
    return parseMoment(query, parseCommand(query, ["data", "1", ...words]).values["at"]);
  };
  const moment = { ms: Date.UTC(2024, 1, 29, 14, 0, 1, 5) };
  for (const words of [
    ["--at", "2024-02-29T14:00:01.005Z"],
    ["--at", "2024-02-29 14:00:01.005Z"],
    ["--at", "2024-02-29", "14:00:01.005Z"],
    ["--at=2024-02-29", "14:00:01.005Z"],
    ["--at", "2024-02-29 19:30:01.005 GMT+5:30"],
    ["--at", "2024-02-29 06:00:01.005 GMT-8"],
    ["--at", "2024-02-29 14:00:01.005 GMT"],
  ])
    assert.deepEqual([read(...words), said], [moment, ""], words.join(" "));
  assert.deepEqual(read("--at", "2024-02-29 09:00:01.005"), moment);
  assert.match(said, /has no zone, .* 2024-02-29T14:00:01\.005Z\n$/);
  read("--at", "2999-01-01T00:00Z");
  assert.match(said, /is in the future/);
  for (const at of [
    "2023-02-29",
    "2024-02-30 14:00",
    "2024-04-31T14:00Z",
    "2024-13-01 14:00",
    "2024-01-01 25:00",
    "14:00",
  ])
    assert.throws(() => read("--at", at), { code: "MK_USAGE" }, at);
});

test("a file of headers may be saved in UTF-16", () => {
  const text = "\ufeffauthorization: Bearer abc\r\nx-team: a\r\n";
  for (const bytes of [Buffer.from(text), Buffer.from(text, "utf16le"), Buffer.from(text, "utf16le").swap16()]) {
    writeFileSync(join(folder, "headers"), bytes);
    const headers = importHeaders([`@${join(folder, "headers")}`], new URL("http://127.0.0.1"));
    assert.deepEqual(headers.slice(-4), ["authorization", "Bearer abc", "x-team", "a"]);
  }
});
