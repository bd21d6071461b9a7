/**
 * Goal: one Idempotency-Key is one key however a client spells it, also over an update from versions that kept keys as they were
 * spelled. Method: the HTTP edge over a made-up submit; and a real node, into whose directory keys are put as that version did.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeInternals } from "#maceken/node/node.js";
import { anyPort, started } from "../lib/started-node.ts";
import { json, post, Raw, startEdge } from "./http-harness.ts";
import { appOf, Recorder } from "../lib/services.ts";

test("bare and in quotes a key is one key; what is no whole string in quotes is a key as it stands", async () => {
  const edge = await startEdge();
  const keys = [
    ["order 17", "order 17"],
    ['"order 17"', "order 17"],
    ['"a \\"b\\" \\\\ c"', 'a "b" \\ c'],
    ['""', '""'],
    ['"', '"'],
    ['"a', '"a'],
    ['"a" b"', '"a" b"'],
    ['"a";v=1', '"a";v=1'],
    ["a, b", "a, b"],
    [`"${"x".repeat(255)}"`, "x".repeat(255)],
  ];
  for (const [sent] of keys)
    assert.equal((await post(edge, "/s/m", "[]", { ...json, "idempotency-key": sent! })).status, 200, sent);
  assert.deepEqual(
    edge.submitted.map(({ key }) => key),
    keys.map(([, key]) => key),
  );
});

test("two header lines with a key are a 400, and run nothing", async () => {
  const edge = await startEdge();
  for (const second of ["a", "b"]) {
    const raw = new Raw(edge.port).send(
      `POST /s/m HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nIdempotency-Key: a\r\nidempotency-key: ${second}\r\nContent-Length: 2\r\n\r\n[]`,
    );
    assert.match(await raw.until("only one Idempotency-Key"), /^HTTP\/1\.1 400/);
    raw.socket.destroy();
  }
  assert.equal(edge.submitted.length, 0);
});

test("keys that earlier versions kept with their quotes, or without, are recognised in either spelling", async () => {
  const run = await started(appOf({ orders: Recorder }), { name: "shop", http: anyPort });
  const placed: Record<string, unknown> = {};
  for (const key of ['"quoted"', "bare", '"both"', "both"]) {
    const { submit } = nodeInternals(run.node);
    placed[key] = (await submit({ service: "orders", method: "put", args: ["book"], via: "http", key })).value;
  }
  await run.restart();
  const place = async (key: string) => (await run.post("/orders/put", ["book"], { "idempotency-key": key })).body;
  assert.deepEqual([await place('"quoted"'), await place("quoted")], [placed['"quoted"'], placed['"quoted"']]);
  assert.deepEqual([await place('"bare"'), await place("bare")], [placed["bare"], placed["bare"]]);
  // It ran twice then; each spelling keeps its own answer.
  assert.deepEqual([await place('"both"'), await place("both")], [placed['"both"'], placed["both"]]);
  const together = await Promise.all([place("new"), place('"new"'), place("new")]);
  assert.deepEqual(together, [5, 5, 5]);
});
