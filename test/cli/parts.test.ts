/**
 * Goal: commands, metrics and the dashboard's answers show a node in parts as one node, and say so if a part is missing. Method: four
 * parts in two processes, of which one is killed later and the other stopped. Parts in a database are in parts-database.long.test.ts.
 */
import assert from "node:assert/strict";
import { renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { before, test } from "node:test";
import { until } from "../lib/until.ts";
import { promtool, skip } from "../observe/promtool.ts";
import type { Started } from "../lib/harness.ts";
import { Carts, keyIn, seriesOf, token } from "./parts-app.ts";

const carts = new Carts();
const { keys } = carts;
/** A name that begins with another one, and is in another part. */
const dotted = keyIn(3, 4, `${keys[1]}.items`);
let first: Started;
let second: Started;

const idsOf = (list: readonly { part: number; id: number }[]): string[] => list.map(({ part, id }) => `${part}/${id}`);
const partsOf = (list: readonly { part: number }[]): number[] => list.map(({ part }) => part).sort();
const dead = (): Promise<{ part: number; id: number }[]> => carts.json("dead", "ls", "data");
const partsUp = async (): Promise<string> =>
  Object.values(seriesOf(await carts.metrics(1), "maceken_part_up")).join("");

before(async () => {
  const where = { data: "data" };
  [first, second] = await Promise.all([
    carts.startParts([0, 1, 2], { ...where, peers: { bank: "127.0.0.1:1" } }),
    carts.startParts([3], where),
  ]);
  for (const [i, key] of keys.entries()) await carts.call(key, "add", 10 * (i + 1));
  await carts.call(dotted, "add", 5);
  await carts.call("totals", "add");
  for (const key of keys.slice(1)) await carts.call(key, "trouble", `because of ${key}`);
  await until("three dead letters", async () => (await dead()).length === 3);
  await until("all parts are connected", async () => (await carts.json("peers", "ls", "data")).length === 1);
});

test("status has the totals in the usual fields, and a line for each part", async () => {
  const { running, name, services, keyedServices, deadLetters, unreachablePeers, parts } = await carts.json(
    "status",
    "data",
  );
  assert.deepEqual(
    { running, name, services, keyedServices, deadLetters, unreachablePeers },
    {
      running: true,
      name: "carts",
      services: ["totals"],
      keyedServices: 5,
      deadLetters: 3,
      unreachablePeers: ["bank"],
    },
  );
  assert.equal(parts[3].pid, second.child.pid);
  assert.match(
    await carts.text("status", "data"),
    new RegExp(`^running +yes, all 4 parts\n.*^ +3 +runs +${second.child.pid} `, "ms"),
  );
  assert.equal((await carts.json("status", "data/part-3")).keyedServices, 2);
});

test("query sorts, limits and adds over all keys, and inspect finds the part of a path", async () => {
  const prices = "[...services.values()].flatMap((cart) => cart.items ?? [])";
  const query = `[${prices}.reduce((a, b) => a + b), totals.count, ...${prices}.sort((a, b) => b - a)]`;
  assert.deepEqual(await carts.json("query", "data", query, "--limit", "4"), [105, 1, 40, 30]);
  for (const [path, view, part] of [
    [`${keys[1]}.items[0]`, 20, 1],
    [`${dotted}.items[0]`, 5, 3],
    ["totals.count", 1, 0],
  ] as const) {
    const found = await carts.json("inspect", "data", path);
    assert.deepEqual([found.view, found.part], [view, part]);
  }
  assert.match((await carts.run("inspect", "data", `${keys[2]}.itms`)).stderr, /did you mean \.items/);
  assert.match((await carts.run("inspect", "data", "nobody.items")).stderr, /there is no service "nobody"/);
  const { view, pending } = await carts.json("inspect", "data", "--limit", "3");
  assert.deepEqual([view.size, view.fields.length, view.fields[0][0], view.more], [6, 3, "totals", 3]);
  assert.deepEqual([pending.timers.count, pending.deadLetters], [3, 3]);
});

test("lists have the entries of all parts, and the log their turns by time", async () => {
  for (const list of ["timers", "calls", "effects"])
    assert.deepEqual(partsOf(JSON.parse((await carts.ask(list, "ls", "data", "--json")).stdout)), [1, 2, 3]);
  assert.match(await carts.text("dead", "ls", "data"), /^3\/\d+ .*because of/m);
  assert.match(await carts.text("calls", "ls", "data"), /^2\/\d+ {2}\w+\.wait/m);
  const turns = (await carts.text("log", "data", "--json"))
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  const added = turns.filter(({ input }) => /\.add\b/.test(input));
  assert.deepEqual(partsOf(added), [0, 0, 1, 2, 3, 3]);
  assert.ok(added.every(({ atMs }, i) => atMs >= (added[i - 1]?.atMs ?? 0)));
  assert.match(await carts.text("log", "data", "--service", keys[2]!), /^(?:2\/\d+ .*\n(?: .*\n)*)+$/);
});

test("IDs and options that cannot mean one part are refused, and change nothing", async () => {
  const letters = await dead();
  for (const [args, message] of [
    [["dead", "drop", "data", String(letters[0]!.id)], /PART\/NUMBER/],
    [["dead", "drop", "data", "4/1"], /from 0 to 3/],
    [["dead", "drop", "data", idsOf(letters)[0]!, "0/999"], /part 0: there is no dead letter 999/],
    [["calls", "cancel", "data", "1/9998", "2/9999"], /no suspended call 1\/9998, 2\/9999\n/],
    [["effects", "pause", "data", "mial"], /no effect "mial"/],
    [["peers", "forget", "data", "carts.2"], /is a part of this node/],
    [["log", "data", "--from", "3"], /Name one part, from .*part-0 to .*part-3/],
  ] as const) {
    const { code, stderr } = await carts.ask(...args);
    assert.equal(code, 2, stderr);
    assert.match(stderr, message);
  }
  assert.equal((await carts.dashboard(1, { command: "dead drop", ids: [letters[0]!.id] })).code, "MK_USAGE");
  assert.deepEqual(await dead(), letters);
});

test("any part has the metrics of all, and those of a process once", async () => {
  const metrics = await carts.metricsOfAll(3);
  assert.deepEqual(seriesOf(metrics, "maceken_dead_letters"), { 0: 0, 1: 1, 2: 1, 3: 1 });
  assert.deepEqual(seriesOf(metrics, "carts"), { 0: 1, 1: 1, 2: 1, 3: 2 });
  assert.deepEqual(seriesOf(metrics, "notes_total"), { 0: 1 });
  assert.deepEqual(Object.keys(seriesOf(metrics, "process_cpu_seconds_total")), ["0", "3"]);
  assert.doesNotMatch(metrics, /^[^#](?!.*part=")/m);
  assert.doesNotMatch(first.stderr + second.stderr, /cannot be read/);
  // A program's metrics have no help text.
  if (skip === false) promtool(["check", "metrics"], metrics.replace(/^(# TYPE )?(notes_total|carts)\b.*\n/gm, ""));
});

test("find searches all parts through any of them", async () => {
  carts.write("nodes.txt", `carts ${carts.admin[1]} ${token}\n`);
  const { stdout } = await carts.ask("find", `because of ${keys[3]}`, "--nodes", "nodes.txt");
  assert.match(stdout, /^ {2}dead letter 3\/\d+ /m);
  assert.match(stdout, /^bank: not searched/m);
  assert.doesNotMatch(stdout, /carts\.\d/);
});

test("a part that was killed is shown as such, and commands reach it in its directory", async () => {
  await second.kill("SIGKILL");
  await until("part 3 is missed", async () => (await partsUp()) === "1110");
  await until("others miss it", async () =>
    /carts\.3 \(own part, seen from 0, 1, 2\)/.test(await carts.text("peers", "ls", "data")),
  );
  const about3 = async (): Promise<string> => {
    const { attention } = await carts.dashboard(2, { command: "overview" });
    return attention.flatMap(({ what }: { what: string }) => (/3/.test(what) ? [what] : [])).join();
  };
  assert.equal(await about3(), "Part 3 does not answer");
  assert.match(await carts.text("status", "data"), /^running +3 of 4 parts\n.*^ +3 +stopped /ms);
  const ids = idsOf((await dead()).filter(({ part }) => part > 1));
  assert.equal((await carts.json("dead", "drop", "data", ...ids)).done, 2);
  assert.deepEqual(partsOf(await dead()), [1]);
  assert.match((await carts.ask("effects", "pause", "data", "mail")).stdout, /^mail is paused\n$/);
  await carts.ask("effects", "resume", "data/part-1", "mail");
  assert.match((await carts.ask("effects", "ls", "data")).stdout, /: mail \(only in parts 0, 2, 3\)\n$/);
});

test("a result that lacks a part says so, and a query gives none", async () => {
  await first.kill("SIGTERM");
  renameSync(join(carts.path, "data/part-2"), join(carts.path, "aside"));
  const { code, stdout, stderr } = await carts.run("timers", "ls", "data", "--json");
  assert.deepEqual([code, partsOf(JSON.parse(stdout)), JSON.parse(stderr).part], [11, [1, 3], 2]);
  assert.match((await carts.run("status", "data")).stdout, /^running .* the totals are incomplete\n/);
  const dropped = await carts.run("dead", "drop", "data", "--all");
  assert.match(
    dropped.stdout + dropped.stderr,
    /^1 dead letter is dropped.*\nincomplete: this result lacks part 2 of carts\n/,
  );
  const query = await carts.run("query", "data", "services.size");
  assert.deepEqual([query.stdout, /part 2: there is no directory/.test(query.stderr)], ["", true]);
});

test("a part that has come back without its data is forgotten by those that refuse it", async () => {
  rmSync(join(carts.path, "data/places/carts.2"));
  await carts.startParts([0, 1, 2, 3], { data: "data" });
  const peers = (): Promise<string> => carts.text("peers", "ls", "data");
  await until("all refuse it", async () => /carts\.2 \(own part, seen from 0, 1, 3\) +refused/.test(await peers()));
  assert.equal(await carts.text("peers", "forget", "data", "carts.2"), "carts.2 is forgotten\n");
  await carts.metricsOfAll(0);
});
