/**
 * In production, an outside caller gets a bug's code and an ID, and the log and the dead letter have the text under that ID.
 * Every way to a caller is tried with a bug whose text has a secret.
 */
// @ts-nocheck
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, client, effect, errorResponse, ref, Rejection, Service } from "maceken";
import { anyPort, started } from "../lib/started-node.ts";

const secret = "made-up-key-4711";
const fail = () => {
  throw new TypeError(`cannot parse /rates?key=${secret}`);
};

class Prices extends Service {
  static readonly messages = {
    first: { readOnly: true },
    later: true,
    rate: true,
    answered: { failure: "answer" },
    parked: { failure: "answer" },
    callee: { failure: "answer" },
    refused: true,
  };
  first() {
    fail();
  }
  async later() {
    await this.turn.sleep(1);
    fail();
  }
  async rate() {
    await this.turn.outside("rate");
  }
  async answered() {
    await this.turn.outside("rate");
  }
  async parked() {
    await ref<Prices>("a/prices").callee();
  }
  callee() {
    fail();
  }
  refused() {
    throw new Rejection("sold out", { left: 0 });
  }
}

const prices = app({ version: 1 })
  .service("prices", () => new Prices())
  .outside({ rate: effect(fail, { tries: 1 }) });

/** A node reads the variable when it starts. */
function startInProduction() {
  const { env } = process;
  process.env = { ...env, NODE_ENV: "production" };
  return started(prices, { http: anyPort }).finally(() => {
    process.env = env;
  });
}

const node = await startInProduction();

function assertLogged(id) {
  assert.match(id, /^[\da-f]{12}$/);
  assert.ok(node.notes.some(({ message }) => message.includes(id) && message.includes(secret)));
}

const rows = [
  ["first", undefined, 500, "MK_HANDLER_FAILED", false],
  ["later", undefined, 500, "MK_HANDLER_FAILED", true],
  ["later", "key-1", 503, "MK_HELD_BACK", true],
  ["rate", "key-2", 503, "MK_HELD_BACK", true],
  ["answered", "key-3", 500, "MK_OUTSIDE_FAILED", false],
  ["parked", undefined, 500, "MK_PARKED", true],
];

test("no answer has the text of a bug", { concurrency: true }, (t) =>
  Promise.all(
    rows.map(([method, key, status, code, hasLetter]) =>
      t.test(`${method} gets ${status} ${code}`, async () => {
        const ask = () => node.post(`/prices/${method}`, [], key && { "idempotency-key": key });
        const answer = await ask();
        assert.deepEqual([answer.status, answer.body.code], [status, code]);
        assert.doesNotMatch(JSON.stringify(answer.body), /made-up|rates/);
        const { id } = answer.body.details;
        assert.ok(answer.body.message.includes(id));
        assertLogged(id);
        const { letters } = await node.command({ command: "dead ls" });
        assert.equal(
          letters.some(({ errorId, error }) => errorId === id && error.includes(secret)),
          hasLetter,
        );
        if (key !== undefined) assert.deepEqual((await ask()).body, answer.body);
      }),
    ),
  ).then(() => {}),
);

test("client(), a live query and a mounted node hide it too", async () => {
  const error = await client<Prices>(`${node.url}/prices`)
    .first()
    .catch((thrown) => thrown);
  assert.ok(!error.message.includes(secret));
  assertLogged(error.details.id);
  const live = await fetch(`${node.url}/prices/first`, { headers: { accept: "text/event-stream" } });
  const reader = live.body.pipeThrough(new TextDecoderStream()).getReader();
  let events = "";
  while (!events.includes("MK_HANDLER_FAILED")) events += (await reader.read()).value ?? assert.fail(events);
  await reader.cancel();
  assert.ok(events.includes(error.details.id) && !events.includes(secret), events);
  const mounted = await node.node.fetch(new Request("http://shop.example/prices/first"));
  assert.equal((await mounted.json()).details.id, error.details.id);
});

test("the program reads the text, and does not pass it to a framework", async () => {
  const failed = await node.node
    .client("prices")
    .first()
    .catch((thrown) => thrown);
  assert.ok(failed.message.includes(secret));
  assert.throws(() => errorResponse(failed, {}, { hijack() {} }), { message: "Internal Server Error", cause: failed });
  const held = await node.node
    .client("prices", { idempotencyKey: "key-4" })
    .later()
    .catch((thrown) => thrown);
  assert.ok(!held.message.includes(secret) && held.cause.message.includes(secret));
  assertLogged((await errorResponse(held).json()).details.id);
});

test("a Rejection and a refusal are shown", async () => {
  const { body } = await node.post("/prices/refused");
  assert.deepEqual([body.message, body.details], ["sold out", { left: 0 }]);
  assert.match((await node.post("/prices/missing")).body.message, /has no message missing/);
});

test("a node in a test shows the text", async () => {
  const inTest = await started(prices, { http: anyPort });
  assert.ok((await inTest.post("/prices/first")).body.message.includes(secret));
});
