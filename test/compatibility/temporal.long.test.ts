/**
 * Goal: each release refuses messages and data with values of Temporal clearly, and data that a release has stored through
 * `persistent` stay readable. Method: real processes, on an engine with Temporal.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releasesBefore } from "../fixtures/releases.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { needsTemporal } from "../temporal/samples.ts";
import { Installation, type RunningNode } from "../lib/installation.ts";

const data = scratchDirectory("temporal");

const program = `
import * as maceken from "maceken";
const { app, ref, Service } = maceken;
if (process.env.OWN_CODEC === "yes")
  maceken.persistent(Temporal.PlainDate, { encode: ({ year }) => year, decode: (year) => new Temporal.PlainDate(year, 1, 1) });
const day = () => Temporal.PlainDate.from("2026-01-01");
class Diary extends Service {
  static readonly messages = { put: true, keep: true, give: true, all: true, ask: true };
  days = [];
  put(value) { return this.days.push(value); }
  keep() { return this.put(day()); }
  give() { return day(); }
  all() { return this.days.map(String); }
  async ask(node, method) {
    try {
      return await (method === "put" ? ref(node + "/diary").put(day()) : ref(node + "/diary").give());
    } catch (error) {
      return String(error.code) + " " + error.message;
    }
  }
}
export default app({ version: 1 }).service("diary", () => new Diary());
`;

function install(build: ConstructorParameters<typeof Installation>[0], hasOwnCodec = false): Installation {
  const installed = new Installation(build, "0.1.0");
  writeFileSync(join(installed.directory, "diary.ts"), program);
  installed.env["OWN_CODEC"] = hasOwnCodec ? "yes" : "no";
  return installed;
}

const call = async (node: RunningNode, method: string, ...args: unknown[]): Promise<any> =>
  (await node.post(`diary/${method}`, args)).body;

for (const release of releasesBefore("0.4.0")) {
  const { version } = release;

  test(`${version} refuses messages and data with values of Temporal`, needsTemporal, async () => {
    const newest = install("newest");
    const older = install(release);
    const [port] = (await freePorts(1)) as [number];
    const listens = ["--listen", `127.0.0.1:${port}`, "--peer", "young", "--accept", "any"];
    const old = await older.node("diary.ts", "old", join(data, `old ${version}`), ...listens);
    const young = await newest.node("diary.ts", "young", join(data, version), "--peer", `old=127.0.0.1:${port}`);
    const refusal = /MK_PEER_TOO_OLD.*a value of Temporal.*upgrade the receiver/;
    assert.match(await call(young, "ask", "old", "put"), refusal);
    assert.match(await call(old, "ask", "young", "give"), refusal);
    assert.deepEqual(await call(old, "all"), []);
    await Promise.all([old.kill(), young.kill()]);

    const start = (build: Installation) => build.node("diary.ts", "diary", join(data, `stored ${version}`));
    await (await start(older)).kill();
    const storing = await start(newest);
    await call(storing, "keep");
    await storing.kill();
    await assert.rejects(start(older), /MK_CLASS_MISSING.*Temporal\.PlainDate/);
    const again = await start(newest);
    assert.deepEqual(await call(again, "all"), ["2026-01-01"]);
    await again.kill();
  });

  if (version !== "0.1.0")
    test(`a program with its own codec goes from ${version} to this version, and back`, needsTemporal, async () => {
      const older = install(release, true);
      for (const [count, build] of [older, install("newest", true), older].entries()) {
        const node = await build.node("diary.ts", "diary", join(data, `own ${version}`));
        await call(node, "keep");
        assert.deepEqual(await call(node, "all"), new Array(count + 1).fill("2026-01-01"));
        await node.kill();
      }
    });
}
