/**
 * Goal: values of Temporal that a release has stored through `persistent` stay readable. Method: the kept data of 0.3.0, on an engine
 * with Temporal.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { olderData } from "../fixtures/older-data.ts";
import { whenReady } from "../lib/installation.ts";
import { Installation } from "../lib/installation.ts";

/** Older engines have Temporal behind a flag. */
const flags = "Temporal" in globalThis ? ["--no-warnings"] : ["--harmony-temporal"];
const skip =
  spawnSync(process.execPath, [...flags, "-e", "Temporal.PlainDate"]).status !== 0 && "this engine has no Temporal";

const program = `
import { app, persistent, Service } from "maceken";
persistent(Temporal.PlainDate, { encode: ({ year }) => year, decode: (year) => new Temporal.PlainDate(year, 1, 1) });
class Diary extends Service {
  static readonly messages = { keep: true, all: true };
  days = [];
  keep() { this.days.push(Temporal.PlainDate.from("2026-01-01")); }
  all() { return this.days.map(String); }
}
export default app({ version: 1 }).service("diary", () => new Diary());
`;

test("a program with its own codec reads what it has stored with 0.3.0, and what it adds", { skip }, async () => {
  const newest = new Installation("newest", "0.1.0");
  writeFileSync(join(newest.directory, "diary.ts"), program);
  const data = olderData("own-temporal-codec", "0.3.0");
  const command = [
    "node_modules/maceken/dist/bundle/main.js",
    "run",
    "diary.ts",
    "--name",
    "diary",
    "--data",
    data,
    "--http",
    "0",
    "--json",
  ];
  for (const count of [2, 3]) {
    const node = await whenReady(newest.start(...flags, ...command));
    await node.post("diary/keep", []);
    assert.deepEqual((await node.post("diary/all", [])).body, new Array(count).fill("2026-01-01"));
    await node.kill();
  }
});
