/** Goal: a message with `from: "program"` admits the node's own program, and nobody else. Method: each way in which a call can arrive. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, client, direct, type Messages, ref, Service } from "maceken";
import { always, call, check, world } from "maceken/check";
import { simulate } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { anyPort, started } from "../lib/started-node.ts";

class Safe extends Service {
  static readonly messages: Messages<Safe> = {
    fill: { from: "program" },
    peek: { from: "program", readOnly: true },
    whenFilled: { from: "program", guard: (safe) => safe.fills > 0, otherwise: "defer" },
    byRef: true,
    byDirect: true,
  };
  readonly id: string;
  fills = 0;

  constructor(id: string) {
    super();
    this.id = id;
  }
  fill(): number {
    return ++this.fills;
  }
  peek(): number {
    return this.fills;
  }
  whenFilled(): string {
    return this.turn.sender.kind;
  }
  byRef(): PromiseLike<number> {
    return ref(Safe, this.id).fill();
  }
  byDirect(): number {
    return direct(Safe, this.id).fill();
  }
}

const vault = app({ version: 1 }).keyed("safes/:id", Safe).http({ openapi: true });

for (const parts of [undefined, 2])
  test(`no request over HTTP reaches it or its kept answer, in ${parts ?? "no"} parts`, async () => {
    const { node, url: base } = await started(vault, { name: "vault", parts, http: anyPort });
    for (const id of ["a", "b", "c", "d"]) {
      assert.equal(await node.client("safes", { idempotencyKey: id })(id).fill(), 1);
      const variants: Record<string, string>[] = [
        {},
        { "idempotency-key": id },
        { "maceken-session": "c1 1 0", accept: "application/json; maceken-at=p.1.0" },
      ];
      for (const variant of variants) {
        const headers = { "content-type": "application/json", ...variant };
        const written = await fetch(`${base}/safes/${id}/fill`, { method: "POST", body: "[]", headers });
        const read = await fetch(`${base}/safes/${id}/peek`, { headers });
        for (const response of [written, read])
          assert.match(await response.text(), /MK_ORIGIN_REFUSED/, JSON.stringify(variant));
      }
      await assert.rejects(client<Safe>(`${base}/safes/${id}`).peek(), { code: "MK_ORIGIN_REFUSED" });
      const headers = { "content-type": "application/json", "maceken-session": "\x011 1 0" };
      const asSimulated = await node.fetch(
        new Request(`${base}/safes/${id}/fill`, { method: "POST", body: "[]", headers }),
      );
      assert.equal(asSimulated.status, 400);
      assert.equal(await node.client("safes", { idempotencyKey: id })(id).fill(), 1);
      assert.equal(await node.client("safes")(id).peek(), 1);
    }
    const document = await (await fetch(`${base}/openapi.json`)).text();
    assert.match(document, /\/byRef/);
    assert.doesNotMatch(document, /\/(?:fill|peek)/);
  });

test("`system.client` is admitted, also after a wait, and services are not", async () => {
  await using system = await startSystem({ vault }, { parts: { vault: 2 } });
  const safe = system.client("vault/safes")("a");
  assert.deepEqual(await Promise.all([safe.whenFilled(), safe.fill()]), ["client", 1]);
  await assert.rejects(safe.byRef(), /only the node's own program/);
  await assert.rejects(safe.byDirect(), /from: "program"/);
});

test("the clients of a world count as the program", async () => {
  const filled = world({
    nodes: { vault: app({ version: 1 }).service("safe", () => new Safe("")) },
    clients: { ann: [call<Safe>("vault/safe").fill()] },
    properties: [always("empty", (view) => view.services<Safe>("safe").every(({ fills }) => fills === 0))],
  });
  assert.equal((await check(filled)).violation?.property, "empty");
  assert.equal((await simulate(filled, { seeds: 1, faults: [] })).violation?.property, "empty");
});
