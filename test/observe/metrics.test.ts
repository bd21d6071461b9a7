/**
 * Goal: the page of metrics is Prometheus' text format, bounded, and hostile names do not break it. Method: a kernel that
 * has not begun, with channels put into it; every line is held against the format's grammar.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newKernel } from "../../scripts/reference/metrics-page.ts";
import { Histograms } from "#maceken/base/histogram.js";
import { nameOfKey } from "#maceken/base/service-key.js";
import { app } from "#maceken/index.js";
import { metricsText } from "#maceken/observe/state/metrics.js";
import { programMetrics } from "#maceken/observe/state/program-metrics.js";
import type { MetricCounts } from "#maceken/service/metric-options.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { Counter, Store } from "../lib/services.ts";

const sample = /^(?:maceken|process)_[a-z_]+(\{[a-z]+="(?:[^"\\\n]|\\.)*"\})? -?[0-9.e+]+$/;

test("every line is a comment or a sample, every metric is announced once", async () => {
  const kernel = newKernel();
  kernel.channels.getOrCreate("alice");
  const body = metricsText(kernel, { unanswered: 3, hasBackpressure: false });
  assert.ok(body.endsWith("\n"));
  const types = new Map<string, number>();
  for (const line of body.trimEnd().split("\n")) {
    const type = /^# TYPE (\S+) (counter|gauge)$/.exec(line);
    if (type !== null) types.set(type[1]!, (types.get(type[1]!) ?? 0) + 1);
    else assert.ok(/^# HELP \S+ \S/.test(line) || sample.test(line), line);
  }
  assert.ok([...types.values()].every((count) => count === 1));
  assert.match(body, /^maceken_requests_unanswered 3$/m);
  assert.match(body, /^maceken_held_back 0$/m);
  assert.match(body, /^maceken_dead_letters 0$/m);
  assert.match(body, /^maceken_peer_connected\{peer="alice"\} 0$/m);
  assert.match(body, /^maceken_outbox_messages\{peer="alice"\} 0$/m);
  assert.ok([...types.keys()].filter((name) => name.endsWith("_total")).length >= 8);
});

test("the process has its usual metrics, also as a standby, unless the program has added them itself", () => {
  const figures = { unanswered: 0, hasBackpressure: false };
  for (const text of [metricsText(newKernel(), figures), metricsText(newKernel(), { ...figures, standbyAgeMs: 1 })]) {
    const valueOf = (name: string): number => Number(new RegExp(`^${name} (.*)$`, "m").exec(text)?.[1]);
    assert.ok(Math.abs(valueOf("process_start_time_seconds") - (Date.now() / 1000 - process.uptime())) < 30);
    const { user, system } = process.cpuUsage();
    assert.ok(
      valueOf("process_cpu_seconds_total") > 0 && valueOf("process_cpu_seconds_total") <= (user + system) / 1e6,
    );
  }
  const own = metricsText(newKernel(), { ...figures, program: [["process_cpu_seconds_total", 7]] });
  assert.deepEqual(own.match(/^process_cpu.*/gm), ["process_cpu_seconds_total 7"]);
});

test("times are histograms by handler and effect, and further handlers are counted together", () => {
  const turnTimes = new Histograms();
  turnTimes.of("bank.open").add(0.3);
  turnTimes.of("bank.open").add(70_000);
  for (let i = 0; i < 1_000; i++) turnTimes.of(`x${i}`).add(1);
  const ok = new Histograms();
  ok.of('send"Mail').add(2);
  const text = metricsText(newKernel(), {
    unanswered: 0,
    hasBackpressure: false,
    turnTimes,
    effectTimes: { ok, failed: new Histograms() },
  });
  const own = text.split("\n").filter((line) => line.includes('"bank.open"'));
  assert.deepEqual(
    own.map((line) => line.replace(/^.*le=("[^"]*")\}/, "$1")),
    [
      ...['"0.0001" 0', '"0.0005" 1', '"0.001" 1', '"0.005" 1', '"0.01" 1', '"0.05" 1', '"0.1" 1', '"0.5" 1'],
      ...['"1" 1', '"5" 1', '"10" 1', '"60" 1', '"+Inf" 2'],
      'maceken_turn_seconds_sum{handler="bank.open"} 70.0003',
      'maceken_turn_seconds_count{handler="bank.open"} 2',
    ],
  );
  assert.match(text, /^maceken_effect_seconds_count\{effect="send\\"Mail",outcome="ok"\} 1$/m);
  assert.match(text, /^maceken_turn_seconds_count\{handler="others"\} 801$/m);
});

test("the program's own metrics are read from the state; one that throws is left out and noted", () => {
  const definition = app({ version: 1 })
    .service("shop", () => new Store())
    .metrics({
      shop_orders: ({ shop }) => shop.values.size,
      shop_orders_total: () => ({ 'pack"ing': 2, sent: 3 }),
      shop_broken: () => {
        throw new Error("no stock");
      },
      shop_text: () => "5" as never,
    }) as unknown as AppDefinition;
  const notes: string[] = [];
  const shop = new Store();
  shop.put("a", "packing");
  const state = { services: new Map([["shop", shop]]) } as never;
  const program = programMetrics(definition, { state } as never, ({ message }) => notes.push(message));
  const text = metricsText(newKernel(), { unanswered: 0, hasBackpressure: false, program });
  assert.equal(
    text.slice(text.indexOf("# TYPE shop")).replace(/^# HELP shop_orders_total \S.*\n/m, "(help)"),
    `# TYPE shop_orders gauge\nshop_orders 1\n(help)# TYPE shop_orders_total counter\nshop_orders_total{kind="pack\\"ing"} 2\nshop_orders_total{kind="sent"} 3\n`,
  );
  assert.deepEqual(notes, [
    "the metric shop_broken cannot be read: no stock",
    "the metric shop_text cannot be read: it returned no number",
  ]);
  for (const name of ["maceken_x", "a-b", ""])
    assert.throws(() => app({ version: 1 }).metrics({ [name]: () => 1 }), {
      code: "MK_APP_INVALID",
    });
});

test("metrics of keyed services find a service by its key, and list keys", () => {
  const definition = app({ version: 1 })
    .keyed("counters/:key", Counter as new (key: string) => Counter, { wasUnnamed: true })
    .metrics({
      ann: (carts: any) => carts["ann@example.org"]!.count,
      carts: (carts) => Object.keys(carts).length,
      items: (carts) => Object.values<Counter>(carts as never).reduce((sum, { count }) => sum + count, 0),
    }) as unknown as AppDefinition;
  const keyed = new Map(
    ["ann@example.org", "bob"].map((key) => [nameOfKey(key)!, Object.assign(new Counter(), { count: 2 })]),
  );
  const keys = { cachedNames: () => [], findCached: () => undefined };
  const values = programMetrics(definition, { state: { services: new Map(), keyed }, keys } as never, ({ message }) =>
    assert.fail(message),
  );
  assert.deepEqual(Object.fromEntries(values), { ann: 2, carts: 2, items: 4 });
});

test("an optional second parameter gets the counts", () => {
  const definition = app({ version: 1 }).metrics({
    optional: (_, counts?: MetricCounts) => counts?.keys() ?? 0,
    defaulted: (_, counts = { keys: () => 0 } as MetricCounts) => counts.keys(),
  }) as unknown as AppDefinition;
  const view = { state: { services: new Map() }, keys: { count: () => ({ awake: 2, asleep: 3 }) } };
  const values = programMetrics(definition, view as never, ({ message }) => assert.fail(message));
  assert.deepEqual(Object.fromEntries(values), { optional: 5, defaulted: 5 });
});

test("names are escaped, and ten thousand peers are a bounded page", () => {
  const kernel = newKernel();
  kernel.channels.getOrCreate('ev"il\\\n');
  for (let i = 0; i < 10_000; i++) kernel.channels.getOrCreate(`peer-${i}`);
  const text = metricsText(kernel, { unanswered: 0, hasBackpressure: true });
  assert.match(text, /peer="ev\\"il\\\\\\n"/);
  assert.match(text, /peer="others"/);
  assert.ok(text.length < 50_000);
});

test("strangers do not take the places of peers that the operator has listed", () => {
  const kernel = newKernel();
  Object.assign(kernel.options, { peering: { ...kernel.options.peering, listed: new Set(["stock"]) } });
  for (let i = 0; i < 200; i++) kernel.channels.getOrCreate(`stranger-${i}`);
  kernel.channels.getOrCreate("stock");
  assert.match(
    metricsText(kernel, { unanswered: 0, hasBackpressure: false }),
    /^maceken_peer_connected\{peer="stock"\} 0$/m,
  );
});

test("a peer called others and the sum of the others are one line, however many peers there are", () => {
  for (const peers of [99, 100, 101, 300]) {
    const kernel = newKernel();
    kernel.channels.getOrCreate("others");
    for (let i = 1; i < peers; i++) kernel.channels.getOrCreate(`peer-${i}`);
    const samples = metricsText(kernel, { unanswered: 0, hasBackpressure: false })
      .split("\n")
      .filter((line) => line !== "" && !line.startsWith("#"))
      .map((line) => line.slice(0, line.lastIndexOf(" ")));
    assert.equal(new Set(samples).size, samples.length, `${peers} peers`);
    assert.ok(samples.includes('maceken_outbox_messages{peer="others"}'));
  }
});

test("without descriptors, when Node cannot read the memory of the process, the page has all the rest", () => {
  const { memoryUsage } = process;
  process.memoryUsage = (() => {
    throw Object.assign(new Error("EMFILE: too many open files, uv_resident_set_memory"), { code: "EMFILE" });
  }) as never;
  try {
    const text = metricsText(newKernel(), { unanswered: 0, hasBackpressure: false });
    assert.match(text, /^maceken_turn_durable 0$/m);
    assert.doesNotMatch(text, /resident/);
  } finally {
    process.memoryUsage = memoryUsage;
  }
});
