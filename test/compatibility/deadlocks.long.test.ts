/**
 * Goal: a deadlock of an `exclusive` group that 0.4.0 has stored ends when the newest build starts.
 * Method: real processes; the release, which does not detect deadlocks, runs into one and is killed.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { releases } from "../fixtures/releases.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { Installation } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";

const program = `
import { app, ref, Service } from "maceken";

export class Desk extends Service {
  static readonly messages = { outer: true, inner: true };
  static readonly exclusive = ["outer", "inner"];
  runs = 0;
  async outer() {
    try {
      return await ref("office/desk").inner();
    } catch (error) {
      return error.code;
    }
  }
  inner() { return ++this.runs; }
}

export default app({ version: 1 }).service("desk", () => new Desk());
`;

test("a deadlock that 0.4.0 has stored fails at the start, and its group goes on", async () => {
  const release = releases().find(({ version }) => version === "0.4.0")!;
  const data = scratchDirectory("deadlocks");
  const start = (installation: Installation) => {
    writeFiles(installation.directory, { "desk.ts": program });
    return installation.node("desk.ts", "office", data);
  };
  const headers = { "idempotency-key": "outer" };

  const old = await start(new Installation(release, release.version));
  const unanswered = assert.rejects(old.post("desk/outer", [], headers));
  await until("the inner message waits", () => readDirectory(data).kernel.view.state.deferred.size === 1);
  await old.kill();
  await unanswered;

  const node = await start(new Installation("newest", release.version));
  assert.deepEqual(await node.post("desk/outer", [], headers), { status: 200, body: "MK_DEADLOCK" });
  assert.deepEqual(await node.post("desk/inner", []), { status: 200, body: 1 });
});
