/** Goal: a client that closes its sending side gets its answer, and text that is not UTF-8 is refused with the cause. Method: raw connections to an edge. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { client } from "#maceken/index.js";
import { queriedArguments } from "#maceken/node/http/http-request.js";
import { post, Raw, startEdge } from "./http-harness.ts";

const head = "POST /a/b HTTP/1.1\r\nhost: x\r\ncontent-type: application/json\r\n";
const plain = `${head}content-length: 3\r\n\r\n[7]`;
const chunked = `${head}transfer-encoding: chunked\r\n\r\n3\r\n[7]\r\n0\r\n\r\n`;

test("a client that closes its sending side after whole requests gets their answers, and then the end", async () => {
  for (const value of ["short", "long".repeat(50_000)]) {
    const edge = await startEdge(() => delay(30, { ok: true as const, value }));
    for (const requests of [[plain], [chunked], [plain, plain]]) {
      const raw = new Raw(edge.port).send(requests.join(""));
      raw.socket.end();
      await raw.closed;
      assert.equal(raw.received.split(`"${value}"`).length - 1, requests.length);
    }
  }
});

test("such a client may be gone, so its connection does not wait for ever", async () => {
  const edge = await startEdge(() => new Promise(() => {}), { limits: { requestTimeoutMs: 200 } });
  for (const request of [plain, chunked]) {
    const raw = new Raw(edge.port).send(request);
    raw.socket.end();
    await raw.closed;
    assert.equal(raw.received, "");
  }
});

test("arguments in Latin-1 are refused with the remedy, in a body and in a query", async () => {
  const edge = await startEdge();
  const { status, body } = await post(edge, "/a/b", "[]", { "content-type": "application/json; charset=iso-8859-1" });
  assert.equal(status, 415);
  assert.match(body.remedy, /UTF-8/);
  assert.throws(() => queriedArguments('/a/b?args=["M%FCller"]', 9), /`args` is not UTF-8/);
  assert.deepEqual(queriedArguments('/a/b?args=["M%C3%BCller%EF%BF%BD"]', 9), ["Müller\ufffd"]);
});

test("a head that is too long is not reported as a node that cannot be reached", async () => {
  const edge = await startEdge();
  const asking = client<any>(`${edge.url}/a//`, { headers: { cookie: "x".repeat(17_000) } }) as any;
  await assert.rejects(asking.b(), { code: "MK_TOO_LARGE" });
});
