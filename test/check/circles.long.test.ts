/** Where the graph of all states is too large to look for waits that cannot end, the verdict says so. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { check } from "#maceken/check/check.js";
import { Service } from "#maceken/index.js";
import { at, worldOf } from "./one-service.ts";

class Wheel extends Service {
  static readonly messages = { wait: true as const };
  angle = 0;
  born() {
    this.turn.every(this.step, "1 s");
  }
  private step() {
    this.angle = (this.angle + 1) % 50;
  }
  async wait() {
    await this.turn.sleep("1 ms");
  }
}

test("circles beyond the nearest states are a gap", async () => {
  const { verdict, gaps } = await check(
    worldOf(() => new Wheel(), { clients: { ann: [at["wait"]!()] } }, ["a", "b", "c"]),
  );
  assert.deepEqual([verdict, gaps.map(({ kind }) => kind)], ["holds with gaps", ["circles"]]);
});
