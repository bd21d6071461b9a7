/**
 * Goal: a change costs only the runs of its own queries, and a page only the bytes that differ. Other clients get whole answers.
 * Method: real nodes in this process, whose runs and bytes are counted; random texts for the deltas.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { browserClient } from "#maceken/browser/browser.js";
import { questionOf } from "#maceken/browser/question.js";
import { app, type Messages, Service } from "#maceken/index.js";
import { deltaOf } from "#maceken/node/live/text-delta.js";
import fc from "../lib/fast-check.ts";
import { until } from "../lib/until.ts";
import { events, hears, listened, run, serve, shows } from "./live-harness.ts";

const outside = { runs: new Map<string, number>(), banner: "old" };

class Chat extends Service {
  static readonly messages: Messages<Chat> = {
    add: true,
    view: { readOnly: true },
    banner: { readOnly: true },
    time: { readOnly: true },
  };
  readonly history = Array.from({ length: 20 }, (_, i) => `message ${i}`.padEnd(400, "."));
  readonly key: string;
  draft = "";

  constructor(key: string) {
    super();
    this.key = key;
  }
  add(token: string): void {
    this.draft += token;
  }
  view(): { history: string[]; draft: string } {
    outside.runs.set(this.key, (outside.runs.get(this.key) ?? 0) + 1);
    return { history: this.history, draft: this.draft };
  }
  banner(): string {
    return outside.banner;
  }
  time(): number {
    return this.turn.now();
  }
}

const chats = app({ version: 1 }).keyed("chats/:key", Chat);

test("changes of one key do not run the queries of others", async (t) => {
  const { node, url } = await run(chats);
  const beginMs = performance.now();
  await node.client("chats")("idle").add("hello");
  await hears(await events(t, `${url}/chats/idle/view`), "hello");
  const busy = await events(t, `${url}/chats/busy/view`);
  for (let count = 1; count <= 20; count++) {
    await node.client("chats")("busy").add("a");
    await hears(busy, `"draft":"${"a".repeat(count)}"`);
  }
  const refreshes = Math.floor((performance.now() - beginMs) / 10_000);
  assert.ok(outside.runs.get("idle")! <= 1 + refreshes, `${outside.runs.get("idle")} runs`);
});

test("a token costs a page at most 100 bytes, also after a new request; curl gets whole answers", async (t) => {
  const { node, url } = await run(chats);
  let sent = "";
  const counted = await serve(t, (request, response) => {
    const write = response.write.bind(response) as (text: string) => boolean;
    response.write = ((text: string) => {
      sent += text;
      return write(text);
    }) as never;
    node.middleware(request, response);
  });
  const api = browserClient<typeof chats>(counted);
  const page = listened(t, api.chats("ann").view.live());
  const curl = await events(t, `${url}/chats/ann/view`);
  await shows(page, await node.client("chats")("ann").view());
  for (const [index, token] of ["tea ", '"\\\n', "\ud83c", "\udf75", "jäm ", "egg "].entries()) {
    if (index === 4) await shows(listened(t, api.chats("ann").banner.live()), outside.banner);
    // The program may change the value that it got.
    page.now().value!.history.pop();
    sent = "";
    await node.client("chats")("ann").add(token);
    const whole = await node.client("chats")("ann").view();
    await shows(page, whole);
    await hears(curl, `data: ${JSON.stringify(whole)}\n\n`);
    const event = sent.match(/^data: .*,200,.*\n\n/m)![0];
    assert.ok(Buffer.byteLength(event) <= 90, event);
  }
});

test("answers that read the clock or a module's variable are refreshed although their key does not change", async (t) => {
  const { node, url } = await run(chats);
  await node.client("chats")("cy").add("tea");
  const api = browserClient<typeof chats>(url).chats("cy");
  const [banner, time] = [listened(t, api.banner.live()), listened(t, api.time.live())];
  await shows(banner, outside.banner);
  await until("the time", () => time.now().isFresh);
  const first = time.now().value!;
  outside.banner = "new";
  const realNow = performance.now.bind(performance);
  t.mock.method(performance, "now", () => realNow() + 10_000);
  await shows(banner, "new");
  await until("another time", () => time.now().value! > first);
});

test("the pieces of a delta make the new answer, whatever has changed", async () => {
  const rows = fc.array(
    fc.oneof(fc.string({ unit: "binary", maxLength: 40 }), fc.constant("the same long row ".repeat(40))),
  );
  const edits = fc.array(fc.tuple(fc.nat(12), fc.nat(3), rows), { maxLength: 4 });
  await fc.assert(
    fc.property(rows, edits, (before, splices) => {
      const after = [...before];
      for (const [at, count, added] of splices) after.splice(at, count, ...added);
      const question = questionOf([{ service: "a", method: "b" }, []], () => {});
      question.hear("1", 200, 0, [JSON.stringify(before)]);
      const pieces = deltaOf(JSON.stringify(before), JSON.stringify(after));
      question.hear("2", 200, 0, JSON.parse(Buffer.from(JSON.stringify(pieces)).toString()));
      assert.deepEqual(question.now().value, after);
    }),
  );
});

test("a window that slides, and two distant changes, send only what is new", () => {
  const rows = Array.from({ length: 21 }, (_, id) => ({ id, text: `${(id + 1) * 7919} `.repeat(50) }));
  const before = { count: 20, rows: rows.slice(0, 20), draft: "a" };
  const bytesFor = (after: object): number =>
    JSON.stringify(deltaOf(JSON.stringify(before), JSON.stringify(after))).length;
  assert.ok(bytesFor({ ...before, count: 21, draft: "ab" }) < 80);
  assert.ok(bytesFor({ ...before, rows: rows.slice(1) }) < JSON.stringify(rows[20]).length + 120);
});
