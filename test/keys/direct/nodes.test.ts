/** Goal: direct calls work with live queries, traces and peers. Method: real nodes in this process, and the simulator. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { context, SpanStatusCode, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { TracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from "@opentelemetry/sdk-trace";
import { app, direct, type Messages, ref, Rejection, Service } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { startSystem } from "#maceken/testing/testing.js";
import { LiveRead } from "#maceken/turn/state/live-reads.js";
import { started } from "../../lib/started-node.ts";
import { type Box, boxes, codeOf, Item, item, numberOf, owner } from "./boxes.ts";

async function startReal() {
  const { node } = await started(boxes({ parts: false }), { name: "n" });
  const run = (code: () => unknown) => node.client("desk").run(numberOf(code));
  await run(() => [owner().make(), ...["1", "2", "3"].map((id) => item(id).make())]);
  return { node, run };
}

const fail = (box: Box) => {
  box.count++;
  throw new Rejection("no");
};

test("a live join runs again when a key changes that it has called, and for no other", async () => {
  const { node, run } = await startReal();
  await run(() => owner("b").make());
  const join = numberOf(() => [item("1").read((box) => box.count), codeOf(() => item("missing").read(() => 0))]);
  const notifies = async (change: () => unknown) => {
    const mustRead = new LiveRead(() => {});
    const request = { service: "orgs.--b", method: "read", args: [join], via: "http", mustRead } as const;
    await new Promise((resolve) => nodeInternals(node).driver.submit(request, resolve));
    await run(change);
    return !mustRead.isWatching;
  };
  assert.equal(await notifies(() => [item("1").read(() => 0), direct(Item, "a", "2").add(1)]), false);
  assert.equal(await notifies(() => direct(Item, "a", "1").add(1)), true);
  assert.equal(await notifies(() => item("missing").make()), true);
  assert.equal(await notifies(() => owner().run((org) => org.now.erase())), true);
});

test("a trace has one span for each writing call, however often the turn has run, and counts the reads", async (t) => {
  const exporter = new InMemorySpanExporter();
  trace.setGlobalTracerProvider(new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }));
  context.setGlobalContextManager(new AsyncLocalStorageContextManager());
  t.after(() => [trace.disable(), context.disable()]);
  const { run } = await startReal();
  exporter.reset();
  await run(() => {
    item("1").run(() => [direct(Item, "a", "2").add(1), item("3").read(() => 0)]);
    codeOf(() => item("3").run(fail));
  });
  const spans = exporter.getFinishedSpans();
  const nameOf = (id: string | undefined) => spans.find((span) => span.spanContext().spanId === id)?.name;
  const shown = spans.map(({ name, parentSpanContext, status, attributes }) => [
    name,
    nameOf(parentSpanContext?.spanId),
    status.code === SpanStatusCode.ERROR,
    attributes["maceken.params"] ?? attributes["maceken.direct.reads"],
  ]);
  assert.deepEqual(shown, [
    ["items.run", "desk.run", false, ["a", "1"]],
    ["items.add", "items.run", false, ["a", "2"]],
    ["items.run", "desk.run", true, ["a", "3"]],
    ["desk.run", undefined, false, 1],
  ]);
});

test("a turn that runs again gets a peer's arguments and answers as they were sent", async () => {
  class Cell extends Service {
    static readonly messages: Messages<Cell> = { take: true, fail: true };
    tries = 0;
    constructor(_id: string) {
      super();
    }
    async take(values: number[]) {
      const first = [values.pop(), codeOf(() => direct(Cell, "1").fail())];
      const answer = await ref<Source>("source/source").values();
      return [first[0], answer.pop(), codeOf(() => direct(Cell, "1").fail())];
    }
    fail() {
      this.tries++;
      throw new Rejection("no", { code: "NO" });
    }
  }
  class Source extends Service {
    static readonly messages: Messages<Source> = { begin: true, values: true };
    begin() {
      return ref<Cell>("cells/cells.--1").take([1, 2]);
    }
    values() {
      return [3, 4];
    }
  }
  await using system = await startSystem({
    cells: app({ version: 1 }).keyed("cells/:id", Cell),
    source: app({ version: 1 }).service("source", () => new Source()),
  });
  assert.deepEqual(await system.client("source/source").begin(), [2, 4, "NO"]);
});
