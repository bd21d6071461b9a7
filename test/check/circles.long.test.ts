/** Where the graph of all states is too large to look for waits that cannot end, the verdict says so. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { check } from "#maceken/check/check.js";
import { script, Scripted } from "../lib/services.ts";
import { at, worldOf } from "./one-service.ts";

const step = script((self) => (self.kept = (self.kept + 1) % 50));
const spin = script(({ turn, run }) => turn.every(run, "1 s", step));
const nothing = script(() => {});

test("circles beyond the nearest states are a gap", async () => {
  const { verdict, gaps } = await check(
    worldOf(() => new Scripted(0, spin), { clients: { ann: [at["runAfter"]!("1 ms", nothing)] } }, ["a", "b", "c"]),
  );
  assert.deepEqual([verdict, gaps.map(({ kind }) => kind)], ["holds with gaps", ["circles"]]);
});
