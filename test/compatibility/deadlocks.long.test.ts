/**
 * Goal: a deadlock of an `exclusive` group that 0.4.0 has stored ends when the newest build starts.
 * Method: the kept data of that release, which did not detect deadlocks, and was killed in one.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clockOfOlderData, olderData } from "../fixtures/older-data.ts";
import { Installation } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";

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
  const newest = new Installation("newest", "0.4.0");
  Object.assign(newest.env, clockOfOlderData());
  writeFiles(newest.directory, { "desk.ts": program });
  const node = await newest.node("desk.ts", "office", olderData("deadlock", "0.4.0"));
  const headers = { "idempotency-key": "outer" };
  assert.deepEqual(await node.post("desk/outer", [], headers), { status: 200, body: "MK_DEADLOCK" });
  assert.deepEqual(await node.post("desk/inner", []), { status: 200, body: 1 });
});
