/**
 * Binary values between real nodes, and between a node and its clients over HTTP: bytes come in Buffers that hold others' too, and nothing
 * of those must get into a value.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { client } from "#maceken/index.js";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { appOf, Recorder, Relay } from "../lib/services.ts";

const values = [
  Int32Array.of(1, -2, 3),
  Float64Array.from({ length: 3_000 }, (_, i) => i / 7),
  new Uint8Array(70_000).fill(9),
  new ArrayBuffer(5),
  new DataView(Uint8Array.of(1, 2, 3, 4).buffer, 1, 2),
  new Uint8Array(0),
];

test("typed arrays arrive as they were sent, at a peer, with its answer, and over HTTP", async () => {
  const app = appOf({ store: Recorder, relay: Relay });
  const b = await started(app, { name: "b", listen: anyPort, accept: "any", http: anyPort });
  const a = await started(app, { peers: { b: `127.0.0.1:${b.node.address.listen!.port}` }, http: anyPort });
  const storeA = client<Recorder>(`${a.url}/store`);
  const storeB = client<Recorder>(`${b.url}/store`);
  const relay = client<Relay>(`${a.url}/relay`);
  for (const value of values) assert.deepEqual(await storeA.echo(value), value);
  await Promise.all(values.map((value) => relay.ask("b/store.echo", value)));
  await until("all are answered", async () => (await relay.answers()).length >= values.length);
  assert.deepEqual(await storeA.all(), values);
  assert.deepEqual(await storeB.all(), values);
  assert.deepEqual(await relay.answers(), values);
});
