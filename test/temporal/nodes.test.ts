/**
 * Goal: a real node keeps values of a global Temporal over kills and shows them, refuses its data without Temporal, and
 * still uses the program's own codecs. Method: processes, with the engine's Temporal and with a polyfill.
 */
import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { call, Folder, type Started } from "../lib/harness.ts";
import { repository } from "../lib/consumer-project.ts";
import { needsTemporal } from "./samples.ts";

const folder = new Folder();
symlinkSync(join(repository, "node_modules/temporal-polyfill"), join(folder.path, "node_modules/temporal-polyfill"));
folder.write("no-temporal.ts", "delete globalThis.Temporal;");

const engines = {
  engine: "",
  polyfill: 'import "./no-temporal.ts";\nimport "temporal-polyfill/global";',
  none: 'import "./no-temporal.ts";',
};

const ownCodec = `persistent(Temporal.Instant, {
  encode: (instant) => instant.epochMilliseconds,
  decode: (ms) => Temporal.Instant.fromEpochMilliseconds(ms),
});`;

interface Program {
  readonly engine: keyof typeof engines;
  readonly hasOwnCodec?: boolean;
  /** The text of a constant of the module, which the service stores. */
  readonly hold?: string;
}

function start(data: string, { engine, hasOwnCodec = false, hold = "PT1H" }: Program): Started {
  folder.write(
    "diary.ts",
    `import { app, persistent, Service } from "maceken";
${engines[engine]}
${hasOwnCodec ? ownCodec : ""}
const hold = globalThis.Temporal?.Duration.from("${hold}");
class Diary extends Service {
  static readonly messages = { add: true, all: { readOnly: true } };
  hold = hold;
  times = [];
  add(text) { this.times.push(Temporal.Instant.from(text)); }
  all() { return { hold: this.hold, times: this.times, areInstants: this.times.every((time) => time instanceof Temporal.Instant) }; }
}
export default app({ version: 1 }).service("diary", () => new Diary());`,
  );
  return folder.start(["run", "diary.ts", "--name", "diary", "--data", data, "--http", "127.0.0.1:0"]);
}

/** Runs the program, adds a time, and returns all that it has. The node is killed afterwards. */
async function add(data: string, program: Program, time: string): Promise<unknown> {
  const node = start(data, program);
  const url = await node.url();
  assert.equal((await call(url, "/diary/add", time)).status, 200);
  const { body } = await call(url, "/diary/all");
  await node.kill("SIGKILL");
  return body;
}

const times = ["2026-01-01T00:00:00Z", "2026-02-02T00:00:00Z", "2026-03-03T00:00:00Z"] as const;
const withTimes = (count: number): object => ({ hold: "PT1H", times: times.slice(0, count), areInstants: true });

test("the values of a global polyfill are kept, and a process without Temporal leaves them alone", async () => {
  assert.deepEqual(await add("polyfill", { engine: "polyfill" }, times[0]), withTimes(1));
  const { code, stderr } = await start("polyfill", { engine: "none" }).ended;
  assert.notEqual(code, 0);
  assert.match(stderr, /MK_CLASS_MISSING.*Temporal\.Instant.*diary\.times\[0\][^]*a build of Node that has Temporal/);
  assert.match((await folder.run("inspect", "polyfill", "diary")).stdout, /Instant.*2026-01-01T00:00:00Z/);
  assert.deepEqual(await add("polyfill", { engine: "polyfill", hold: "PT2H" }, times[1]), withTimes(2));
});

test("the engine reads what a polyfill has stored, and gives it to queries and pages", needsTemporal, async () => {
  await add("engine", { engine: "polyfill" }, times[0]);
  const node = start("engine", { engine: "engine" });
  const live = await fetch(`${await node.url()}/diary/all`, { headers: { accept: "text/event-stream" } });
  let events = "";
  for await (const piece of live.body!.pipeThrough(new TextDecoderStream())) {
    events += piece;
    if (events.includes("areInstants")) break;
  }
  assert.ok(events.includes(JSON.stringify(withTimes(1))), events);
  await node.kill("SIGKILL");
  const { stdout } = await folder.run("query", "engine", "diary.times[0].add(diary.hold).toString()");
  assert.match(stdout, /2026-01-01T01:00:00Z/);
});

test("a codec of the program is used beside the built-in one, and must stay", needsTemporal, async () => {
  await add("own", { engine: "engine" }, times[0]);
  await add("own", { engine: "engine", hasOwnCodec: true }, times[1]);
  const { stderr } = await start("own", { engine: "engine" }).ended;
  assert.match(stderr, /MK_CLASS_MISSING[^]*Call persistent\(Temporal\.Instant, …\)/);
  assert.deepEqual(await add("own", { engine: "engine", hasOwnCodec: true }, times[2]), withTimes(3));
});
