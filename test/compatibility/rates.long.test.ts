/**
 * Goal: a rate with fewer starts than parts holds while the parts of the last release are replaced one by one, and lone calls are prompt afterwards.
 * Method: real processes, which print the time of each start.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { assertRate } from "../effects/rate-judge.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { Installation } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("rates");

const office = `
import { app, effect, Service } from "maceken";
const print = effect(async () => console.log("start " + Date.now()), { rate: { count: 3, per: 600 } });
const order = effect(async () => {}, { rate: { count: 3, per: "24 h" } });
export class Desk extends Service {
  static readonly messages = { queue: true, order: true };
  queue() { for (let page = 0; page < 500; page++) void this.turn.outside("print"); }
  async order() { await this.turn.outside("order"); }
}
export default app({ version: 1, defaults: "0.9" }).keyed("desks/:id", Desk).outside({ print, order });
`;

const part = `
import { partOf, startNode } from "maceken";
import app from "./office.ts";
const [index, data, orders] = process.argv.slice(2);
const node = await startNode({ app, name: "office", part: index + "/4", data });
const keys = Array.from({ length: 99 }, (_, id) => "d" + id);
const deskIn = (part) => node.client("desks")(keys.find((key) => partOf(key, 4) === part));
await deskIn(Number(index)).queue();
if (orders !== undefined) {
  for (const part of [0, 1, 1]) await deskIn(part).order();
  console.log("ordered");
}
`;

test("a rate holds through a rolling deployment from the last release, and a kill of the granting part", async () => {
  const old = new Installation(lastRelease(), "0.5.0");
  const newest = new Installation("newest", "0.5.0");
  for (const { directory } of [old, newest]) writeFiles(directory, { "office.ts": office, "part.mjs": part });
  const start = (build: Installation, index: number, ...rest: string[]) =>
    build.start("--import", "maceken/register", "part.mjs", `${index}`, join(root, "data"), ...rest);
  const twoStarts = /start \d+[\s\S]*start \d+/;
  const parts = [0, 1, 2, 3].map((index) => start(old, index));
  const all = [...parts];
  for (const each of parts) await each.until(twoStarts);
  for (const [step, index] of [1, 0, 2, 3, 0].entries()) {
    await parts[index]!.kill("SIGKILL");
    const next = step === 4 ? start(newest, index, "orders") : start(newest, index);
    parts[index] = next;
    all.push(next);
    await next.until(twoStarts);
  }
  await parts[0]!.until(/ordered/);
  await Promise.all(parts.map((each) => each.kill("SIGKILL")));
  const starts = all.flatMap(({ stdout }) => stdout.match(/(?<=start )\d+/g)!.map(Number));
  // A busy machine can suspend a process between the node's reading of the clock and the effect's.
  assertRate(starts, 3, 600 - 50);
  assert.doesNotMatch(all.map(({ stderr }) => stderr).join(""), /MK_(?!TURN_SLOW)/);
});
