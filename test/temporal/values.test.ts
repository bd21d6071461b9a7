/**
 * Goal: values of Temporal can be wherever plain values can, without a call of `persistent`, and a node that cannot read
 * them loses nothing. Method: simulated nodes that hand them to each other, crash and start again.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { check } from "#maceken/check/check.js";
import { findRaces } from "#maceken/check/generate/find-races.js";
import { readMessageValue } from "#maceken/codec/message-reader.js";
import { writeMessageValue } from "#maceken/codec/message-writer.js";
import { Reader } from "#maceken/codec/reader.js";
import { Writer } from "#maceken/codec/writer.js";
import { app, client, effect, type Messages, peer, Service } from "#maceken/index.js";
import { always, call, simulate, world } from "#maceken/sim/sim.js";
import { startSystem } from "#maceken/testing/testing.js";
import { valueInCode } from "#maceken/testing/repeating-test.js";
import type { Temporal as Types } from "temporal-polyfill";
import { HeapHarness } from "../lib/heap-harness.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf, Relay, script, Scripted } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";
import { TestWorld } from "../lib/test-world.ts";
import { watchKernels } from "../keys/sleep/watched-kernels.ts";
import { describeAll, needsTemporal, samples, Temporal } from "./samples.ts";

function sent(value: unknown): unknown {
  const writer = new Writer();
  writeMessageValue(writer, value, "value");
  return readMessageValue(new Reader(writer.copy()));
}

const contentOf = (type: string, encoded: unknown): object =>
  Object.assign(Object.create(null), { [`persistent(maceken#Temporal.${type})`]: encoded });

test("each type comes back equal from the log and from a message", needsTemporal, () => {
  const values = samples();
  const { root } = HeapHarness.planted({ values, byValue: new Map([[values[0], 1]]) }).recovered();
  assert.deepEqual(describeAll(root["values"]), describeAll(values));
  assert.equal((root["byValue"] as Map<unknown, number>).get((root["values"] as unknown[])[0]), 1);
  assert.deepEqual(describeAll(sent(values)), describeAll(values));
});

test("a ZonedDateTime keeps its instant when the rules of its time zone have changed", needsTemporal, () => {
  const read = sent(contentOf("ZonedDateTime", "2026-01-01T12:00:00+05:00[Europe/Berlin]"));
  assert.equal(String(read), "2026-01-01T08:00:00+01:00[Europe/Berlin]");
});

test("content that is not valid is refused", needsTemporal, () => {
  assert.throws(() => sent(contentOf("PlainDate", "soon")), /Temporal\.PlainDate\.from threw RangeError/);
  assert.throws(() => sent(Object.create(Temporal.PlainDate.prototype)), { code: "MK_VALUE_NOT_SENDABLE" });
});

test("a generated test writes them as code", needsTemporal, () => {
  assert.equal(valueInCode([Temporal.PlainDate.from("2026-02-28")]), '[Temporal.PlainDate.from("2026-02-28")]');
});

class Echo extends Service {
  static readonly messages: Messages<Echo> = { echo: true };

  echo(values: object[]): object[] {
    return values;
  }
}

const effects = { echo: effect(async (_, values: object[]) => values) };

class Diary extends Service<typeof effects> {
  static readonly messages: Messages<Diary> = { travel: true, read: { readOnly: true } };
  readonly entries = new Set<object>();
  readonly owner: string;

  constructor(owner: string) {
    super();
    this.owner = owner;
  }
  async travel(values: object[]): Promise<void> {
    const ofPeer = await peer<{ echo: Echo }>("b").echo.echo(values);
    const ofEffect = await this.turn.outside("echo", ofPeer);
    await this.turn.sleep(Temporal.Duration.from({ minutes: 30 }));
    this.turn.schedule(this.note, Temporal.Duration.from({ hours: 1 }), ofEffect);
  }
  read(): object[] {
    return [...this.entries];
  }
  protected note(values: object[]): void {
    for (const value of values) this.entries.add(value);
  }
}

test("they pass peers, effects, awaits, timers and sleeping keys, over crashes", needsTemporal, async (t) => {
  const kernels = watchKernels(t);
  const a = app({ version: 1 }).keyed("diaries/:owner", Diary).outside(effects);
  const fakes = { a: { echo: (values: object[]) => values } };
  await using system = await startSystem({ a, b: appOf({ echo: Echo }) }, { effects: fakes });
  const diary = system.client("a/diaries")("ann");
  const travelled = diary.travel(samples());
  await system.advance(Temporal.Duration.from({ minutes: 10 }));
  system.crash("a", { downMs: Temporal.Duration.from({ seconds: 5 }) });
  await system.advance("20 min");
  await travelled;
  system.crash("a");
  await system.advance("59 min");
  assert.deepEqual(await diary.read(), []);
  await system.advance("2 min");
  assert.ok([...kernels.values()].some((kernel) => (kernel.sleep?.wokenCount ?? 0) > 0));
  assert.deepEqual(describeAll(await diary.read()), describeAll(samples()));
  assert.match(system.inspect("a/diaries")("ann"), /PlainMonthDay.*02-29/);
});

test("the clients of a real node send and receive them", needsTemporal, async () => {
  const data = scratchDirectory("temporal");
  const minute = Temporal.Duration.from({ minutes: 1 });
  const options = { name: "b", data, http: "127.0.0.1:0", slowTurnMs: minute, keepAnswers: minute };
  const { node } = await started(appOf({ echo: Echo }), options);
  const overHttp = client<Echo>(`http://127.0.0.1:${node.address.http!.port}/echo`, { deadlineMs: minute });
  for (const echo of [node.client("echo"), overHttp])
    assert.deepEqual(describeAll(await echo.echo(samples())), describeAll(samples()));
});

const keep = script((self, values: object[]) => void (self.kept = values));
const kept = script((self) => self.kept);

test("a node without Temporal keeps a one-way message until it can read it", needsTemporal, (t) => {
  const nodes = new TestWorld();
  const a = nodes.node("a", appOf({ relay: Relay }), ["b"]);
  a.value("relay.tell", "b/vault.run", keep, samples());
  const retry = (): void => {
    const [id] = b.kernel.state.dead.keys();
    nodes.world.operate(b.node, { kind: "retryDeadLetter", id: id! });
    nodes.pass(100);
  };
  const errors = (): string[] => [...b.kernel.state.dead.values()].map(({ error }) => error);
  const withTemporal = (value: unknown): void => void Object.assign(globalThis, { Temporal: value });
  t.after(() => withTemporal(Temporal));

  withTemporal(undefined);
  const b = nodes.node("b", appOf({ vault: Scripted }));
  nodes.pass(60_000);
  assert.match(errors().join(), /contain a Temporal\.\w+, but the process that reads it has no Temporal\. Run it with/);
  retry();
  assert.match(errors().join(), /has no Temporal/);
  assert.equal(b.value("vault.run", kept), null);

  withTemporal(Temporal);
  b.restart();
  retry();
  assert.deepEqual(errors(), []);
  assert.deepEqual(describeAll(b.value("vault.run", kept)), describeAll(samples()));
});

class Calendar extends Service {
  static readonly messages: Messages<Calendar> = { move: true };
  day = Temporal.PlainDate.from("2026-01-30");

  move(by: Types.Duration): Types.PlainDate {
    this.day = this.day.add(by);
    return this.day;
  }
}

test("the checker and the simulator tell states apart that differ only in such a value", needsTemporal, async () => {
  const calendar = call<Calendar>("a/calendar");
  const clients = {
    ann: [calendar.move(Temporal.Duration.from("P1M"))],
    ben: [calendar.move(Temporal.Duration.from("P2D"))],
  };
  // The two orders end on different days.
  const without = (day: string) =>
    world({
      nodes: { a: appOf({ calendar: Calendar }) },
      clients,
      properties: [always(day, (view) => String(view.service<Calendar>("a/calendar")!.day) !== day)],
    });
  for (const day of ["2026-03-01", "2026-03-02"]) assert.equal((await check(without(day))).violation?.property, day);
  assert.equal((await check(without("2026-03-03"))).violation, undefined);
  assert.equal((await simulate(without("2026-03-03"), { seeds: 3 })).violation, undefined);
});

test("the checker makes arguments of their types", needsTemporal, async () => {
  class Moves extends Service {
    static readonly messages = { move: true } as const;
    move(..._values: unknown[]): void {}
  }
  const calendars = appOf({ calendar: Moves });
  const folder = scratchDirectory("temporal");
  const file = join(folder, "app.ts");
  const types = "Duration Instant ZonedDateTime PlainDate PlainTime PlainDateTime PlainYearMonth PlainMonthDay";
  const parameters = types.split(" ").map((type) => `a${type}: Temporal.${type}`);
  writeFileSync(file, `class Moves { move(${parameters.join(", ")}) {} }`);
  const { leftOut, missingValues } = await findRaces([{ name: "a", file, app: calendars as never }], {});
  assert.deepEqual([leftOut, missingValues], [[], []]);
});

const readClocks = script(() => {
  const { instant, zonedDateTimeISO, plainDateTimeISO, plainDateISO, plainTimeISO } = Temporal.Now;
  const zone = "Asia/Tokyo";
  const readings = [instant(), zonedDateTimeISO(zone), plainDateTimeISO(zone), plainDateISO(zone), plainTimeISO(zone)];
  return { nowMs: Date.now(), readings };
});

test("in a simulated turn, Temporal.Now has the time of the world", needsTemporal, async () => {
  await using system = await startSystem({ a: appOf({ it: Scripted }) });
  await system.advance("400 d");
  const { nowMs, readings } = await system.client("a/it").run(readClocks);
  const now = Temporal.Instant.fromEpochMilliseconds(Math.floor(nowMs)).toZonedDateTimeISO("Asia/Tokyo");
  const expected = [now.toInstant(), now, now.toPlainDateTime(), now.toPlainDate(), now.toPlainTime()];
  assert.deepEqual(describeAll(readings), describeAll(expected));
});
