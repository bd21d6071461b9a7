/**
 * F28 on real nodes over TLS and HTTP: the peer is away until requests get 503; then it comes, has everything in order, and requests are
 * answered again without anybody's doing. What waited is still there when the sender was started again meanwhile.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { coreOf } from "#maceken/kernel/kernel-core.js";
import type { MaceNode } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { freePorts } from "../lib/free-ports.ts";
import { post } from "../lib/post.ts";
import { appOf, Talker, upTo } from "../lib/services.ts";
import { anyPort, started, urlOf } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const talkerApp = appOf({ talker: Talker });
const heardBy = async (node: MaceNode<{ talker: Talker }>) => (await node.client("talker").look()).heard;
const quotaBytes = 4 * 1024 * 1024;

test("F28: requests that send to a peer that is away get 503, no others do, and they are taken when it has caught up", async () => {
  const [port] = await freePorts(1);
  const peers = { far: `127.0.0.1:${port}` };
  const run = await started(talkerApp, { name: "near", peers, http: anyPort, outboxQuotaBytes: quotaBytes });
  const tell = (node: MaceNode<unknown>) => post(`${urlOf(node)}/talker/tell`, ["far", 1, 4000]);
  let near = run.node;
  let taken = 0;
  let refused: Response | undefined;
  while (refused === undefined && taken < 2000) {
    const answers = await Promise.all(Array.from({ length: 16 }, () => tell(near)));
    taken += answers.filter(({ status }) => status === 200).length;
    refused = answers.find(({ status }) => status !== 200);
  }
  assert.equal(refused?.status, 503);
  assert.ok(Number(refused.headers.get("retry-after")) > 0);
  const { code, message, remedy } = (await refused.json()) as { code: string; message: string; remedy: string };
  assert.equal(code, "MK_OUTBOX_FULL");
  assert.match(message, /^far\/talker.hear: too many messages are waiting for far, which has not acknowledged them$/);
  assert.match(remedy, /peers forget/);
  const get = (path: string): Promise<Response> => fetch(`http://127.0.0.1:${near.address.http!.port}/${path}`);
  assert.equal(
    (await get("readyz")).status,
    200,
    "or Kubernetes would take the name away by which the peer finds this node",
  );
  assert.match(await (await get("metrics")).text(), /^maceken_held_back 1$/m);
  assert.equal((await near.client("talker").look()).told, taken, "who sends nothing there is answered");
  const waiting = coreOf(nodeInternals(near).kernel).channels.get("far")!.outbox.weightBytes;
  assert.ok(waiting > quotaBytes / 2 && waiting < quotaBytes, `${waiting} bytes wait`);

  near = await run.restart();
  assert.equal((await tell(near)).status, 503, "a restart lets nothing more in");
  const { node: far } = await started(talkerApp, { name: "far", listen: `127.0.0.1:${port}`, accept: "any" });
  await until("the peer has all messages", async () => (await heardBy(far)).length >= taken);
  assert.deepEqual(await heardBy(far), upTo(taken));
  let again!: Response;
  await until("a request is taken", async () => {
    again = await tell(near);
    return again.status !== 503;
  });
  assert.equal(again.status, 200);
  assert.equal(await again.json(), taken + 1);
});

test("F28: what waits costs little memory, stays over a restart, and is removed from the disk when the peer has it", async () => {
  const [port] = await freePorts(1);
  const run = await started(talkerApp, { name: "near", peers: { far: `127.0.0.1:${port}` } });
  const blocks = (): number => readdirSync(run.data).filter((name) => name.startsWith("outbox-")).length;
  let near = run.node;
  const count = 30_000;
  for (let told = 0; told < count;) told = await near.client("talker").tell("far", 250, 1000);
  const boundBytes = 8 * 1024 * 1024;
  const outboxOf = (node: object) => coreOf(nodeInternals(node).kernel).channels.get("far")!.outbox;
  assert.equal(outboxOf(near).length, count);
  assert.ok(outboxOf(near).memoryBytes < boundBytes, `${outboxOf(near).memoryBytes} bytes in memory`);
  assert.ok(blocks() >= 20, `${blocks()} blocks`);
  await nodeInternals(near).snapshot();
  assert.ok(outboxOf(near).memoryBytes < boundBytes / 4, "before a snapshot most of the rest goes out too");
  await near.client("talker").tell("far", 10, 1);
  near = await run.restart();
  assert.equal(outboxOf(near).length, count + 10);
  assert.ok(outboxOf(near).memoryBytes < boundBytes, "a start reads what is on disk only when it is to be sent");
  const { node: far } = await started(talkerApp, {
    name: "far",
    // The full audit of tests would read the whole list after each of 30,000 turns.
    audit: "rolling",
    listen: `127.0.0.1:${port}`,
    accept: "any",
  });
  await until("the outbox is empty", () => outboxOf(near).length === 0);
  assert.deepEqual(await heardBy(far), upTo(count + 10));
  // Files are removed in the background.
  await until("the blocks are removed", async () => {
    if (blocks() > 0) await nodeInternals(near).snapshot();
    return blocks() === 0;
  });
});
