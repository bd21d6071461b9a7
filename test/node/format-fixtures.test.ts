/**
 * Goal: directories written by every released version stay readable, for ever. Method: those that are kept of the releases are unpacked and read,
 * without running them and by starting the program that wrote them; every value and all pending work must be there, and what waited goes on.
 */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { inspect, isDeepStrictEqual } from "node:util";
import { app } from "#maceken/index.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { nodeInternals } from "#maceken/node/node.js";
import { suspendedCallReports } from "#maceken/observe/state/suspended.js";
import { clubs, directoriesOf, invited, members } from "../fixtures/clubs-at-work.ts";
import everythingApp, { answer, everything, Item } from "../fixtures/everything-app.ts";
import partsApp from "../fixtures/parts-app.ts";
import { releases, releasesSince, unpackData, type Release } from "../fixtures/releases.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { Recorder } from "../lib/services.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const root = scratchDirectory("fixtures");

/** The idempotency keys of a fixture are as old as the fixture, and a node forgets keys after a day by default. */
const keepAnswers = "36500 d";

/** The timers of a fixture become due as it ages. */
const withoutTimers = (log: readonly string[]): string[] => log.filter((line) => !line.startsWith("timer "));

const copyOf = (release: Release): string =>
  unpackData(release.path("data"), mkdtempSync(join(root, `${release.version}-`)));

/** What the service's turns made of the values. */
function expected(): Record<string, unknown> {
  const values = everything() as any;
  for (let step = 1; step <= 3; step++) {
    values.map.set(`step ${step}`, step);
    values.map.delete("a");
    values.set.delete("y");
    values.set.add(`step ${step}`);
    values.large.push(step);
    values.large[7] = -step;
    values.bytes[5_000 + step] = 255;
    values.wide[`step ${step}`] = step;
    delete values.wide["key 3"];
    values.dates[0].setTime(step);
    values.numbers.length = 9 - step;
  }
  return values;
}

function compare(found: any): void {
  const values = expected() as any;
  assert.deepEqual(Object.keys(found), Object.keys(values));
  for (const key of Object.keys(values)) {
    if (key === "deep" || key === "protoKey" || key === "dates" || key === "items") continue;
    assert.ok(isDeepStrictEqual(found[key], values[key]), `${key}: ${inspect(found[key], { depth: 4 })}`);
  }
  let depth = 0;
  for (let at = found.deep; typeof at === "object"; at = at.deep) depth++;
  assert.equal(depth, 5_000);
  assert.deepEqual(Object.entries(found.protoKey), [
    ["a", 1],
    ["__proto__", { own: true }],
    ["b", 2],
  ]);
  // What structural equality does not see.
  assert.deepEqual(found.dates.map(Number), [3, 1_700_000_000_123, NaN]);
  assert.ok(!(1 in found.holes) && found.holes.length === 3);
  assert.equal(found.pattern.lastIndex, 3);
  assert.deepEqual([...found.map.keys()].map(String), [
    "b",
    "NaN",
    "3",
    "[object Object]",
    "step 1",
    "step 2",
    "step 3",
  ]);
  assert.equal(found.cycle.map.get(found.cycle), "itself");
  assert.ok(found.cycle.set.has(found.cycle));
  assert.ok(
    found.shared[0] === found.shared[1] &&
      found.map.get(found.shared[0]) === found.shared[0] &&
      found.set.has(found.shared[0]),
  );
  for (const i of [0, 1, 4]) assert.equal(found.views[i].buffer, found.buffer);
  assert.deepEqual(
    found.views.map(({ byteOffset }: { byteOffset: number }) => byteOffset),
    [4, 2, 0, 0, 0],
  );
  assert.equal(Object.getPrototypeOf(found.bare), null);
  assert.deepEqual(Object.keys(found.numericKeys), ["2", "10", "b", "a"]);
  assert.ok(Object.isFrozen(found.frozen) && Object.isSealed(found.sealed) && !Object.isFrozen(found.sealed));
  assert.ok(found.items[0] instanceof Item && found.errors[1] instanceof TypeError);
  assert.equal(found.refs[0], found.refs[1]);
}

for (const release of releases()) {
  test(`data of ${release.version}: read without running it`, () => {
    const { kernel, unknownClasses } = readDirectory(copyOf(release));
    const { state, channels } = kernel.view;
    assert.deepEqual(unknownClasses, []);
    assert.equal(state.version, 3);
    assert.deepEqual(
      { incarnation: state.incarnation, turn: kernel.view.executed },
      { incarnation: release.incarnation, turn: release.turn },
    );
    const service = state.services.get("everything") as any;
    assert.ok(isDeepStrictEqual(service.values.errors, everything()["errors"]));
    assert.deepEqual(
      [...state.timers.values()].map(({ method, args, periodMs }) => [method, args[0], periodMs]),
      [
        ["onTimer", "once", 0],
        ["onTimer", "again", 86_400_000_000],
        // Of calls that wait, which name no method.
        ["due", undefined, 0],
        ["due", undefined, 0],
      ],
    );
    assert.equal([...state.timers.values()][0], service.handles[0]);
    assert.equal([...state.timers.values()][0]!.args[1], service.values.cycle);
    const noContext = release.isBefore("0.8.0") ? [] : null;
    assert.deepEqual(
      [...state.calls.values()].map(({ method, context, what }) => [method, context, what]),
      [
        ["onPut", ["context"], "peer/shelf.put"],
        ["onEffect", [], "outside never"],
        // Awaited.
        ["", noContext, "outside never"],
        // Up to 0.9.0, `slow` has returned a deferred reply.
        ...(release.isBefore("0.10.0") ? [] : [["", null, "an event"]]),
        ["", noContext, "outside never"],
        ["", noContext, "outside never"],
        ["", noContext, "peer/shelf.put"],
        ["", noContext, "peer/shelf.put"],
      ],
    );
    assert.deepEqual(
      [...state.deferred.values()].map(({ method, args }) => [method, args]),
      [
        ["later", ["before"]],
        ["alone", ["second"]],
        ["later", ["after"]],
      ],
    );
    // Parameters that the rest of a call does not need are kept since 0.2.0, for a changed text of the function.
    const ofPlace = `item left lengths part${release.version === "0.1.0" ? "" : " parts who"}`;
    assert.deepEqual(
      suspendedCallReports(state, 10).calls.map(({ what, functions }) => [
        what,
        functions.length,
        Object.keys(functions[0]!.locals).sort().join(" "),
      ]),
      [
        ["orders.place", 3, ofPlace],
        ["orders.alone", 1, "who"],
        ["orders.place", 3, ofPlace],
        ["orders.wait", 1, ""],
      ],
    );
    assert.deepEqual(
      [...state.dead.values()].map(({ attempts, input }) => [attempts, (input as { method: string }).method]),
      [[4, "explode"]],
    );
    assert.equal(state.effects.size, 4);
    assert.equal(state.keys.size, 8);
    assert.equal(state.sessions.size, 1);
    const marksOf = (name: string): number[] => {
      const { consumed, outbox } = channels.get(name)!;
      return [consumed, outbox.length, outbox.blocks.length];
    };
    assert.deepEqual(marksOf("peer"), [3, 5, 0]);
    assert.deepEqual(marksOf("absent"), [0, 4, 4]);
  });

  test(`data of ${release.version}: started by the program that wrote it, twice, over a snapshot of its own`, async () => {
    const data = copyOf(release);
    for (const run of [1, 2]) {
      const { node } = await started(everythingApp, {
        name: "everything",
        data,
        peers: { peer: null },
        keepAnswers,
        effectGraceMs: 0,
      });
      const { submit, snapshot, kernel } = nodeInternals(node);
      const service = kernel.view.state.services.get("everything") as any;
      compare(service.values);
      assert.deepEqual(
        service.values.items.map((item: Item) => [item.label, item.base(), item.own(), item.cache]),
        [
          ["one, step 3", "base", { secret: 1 }, "cache of one, step 3"],
          ["two", "base", { secret: 1 }, "cache of two"],
        ],
      );
      const ask = (method: string, args: unknown[], key?: string) =>
        submit({ service: "everything", method, args, via: "client", ...(key === undefined ? {} : { key }) });
      assert.deepEqual(await ask("add", ["keyed"], "key before the snapshot"), { ok: true, value: 1 });
      assert.deepEqual(await ask("add", ["keyed"], "key after the snapshot"), { ok: true, value: 2 });
      if (run === 1) {
        void ask("slow", [], "key that waits");
        await ask("open", []);
        // The directory's last run was not stopped cleanly, so its deferred messages come one by one.
        await until("the deferred messages have run", () => withoutTimers(service.log).length >= 2);
        assert.deepEqual(withoutTimers(service.log), ["later before", "later after"]);
        await snapshot();
      }
      await node.stop();
    }
  });

  test(`data of ${release.version}: what waited goes on where it was`, async (t) => {
    const { of } = answer;
    t.after(() => void (answer.of = of));
    answer.of = async (what) => `${what} is there`;
    const [port] = (await freePorts(1)) as [number];
    const listen = `127.0.0.1:${port}`;
    const { node } = await started(everythingApp, {
      name: "everything",
      data: copyOf(release),
      keepAnswers,
      listen,
      peers: { peer: null, absent: null },
      insecurePlaintext: true,
    });
    const { submit, kernel } = nodeInternals(node);
    const answerOf = async (key: string, method: string, ...args: unknown[]): Promise<unknown> => {
      const outcome = await submit({ service: "orders", method, args, via: "client", key });
      return outcome.ok ? outcome.value : outcome.error;
    };
    assert.equal(await answerOf("key of ann's order", "place", "ann", ["bolt", "nut"]), "bolt,13 nut,12");
    assert.equal(await answerOf("key of bob's order", "place", "bob", ["screw"]), "screw,14");
    assert.equal(await answerOf("key of the first", "alone", "first"), "first is there");
    assert.equal(await answerOf("key of the second", "alone", "second"), "second is there");
    const { log } = kernel.view.state.services.get("orders") as unknown as { log: string[] };
    assert.deepEqual([...log].sort(), [
      "alone first",
      "alone second",
      "ann bolt, 1 left",
      "ann is done, 0 left",
      "ann nut, 0 left",
      "bob is done, 0 left",
      "bob screw, 0 left",
    ]);
    const everythingLog = (kernel.view.state.services.get("everything") as unknown as { log: string[] }).log;
    assert.deepEqual(withoutTimers(everythingLog), ["effect"]);

    const shelf = new Recorder<string>();
    const { node: absent } = await started(
      app({ version: 1 }).service("shelf", () => shelf),
      { name: "absent", peers: { everything: listen }, insecurePlaintext: true },
    );
    const { outbox } = kernel.view.channels.get("absent")!;
    await until("the outbox is empty", () => outbox.length === 0);
    assert.deepEqual(
      shelf.got.map((what) => `${what.length} of ${what[0]}`),
      ["0", "1", "2", "3"].map((digit) => `${1 << 20} of ${digit}`),
    );
    assert.equal(absent.turn > 0, true);
  });
}

for (const release of releases().filter(({ hasParts }) => hasParts))
  test(`data of ${release.version}: a node in parts opens whole, and its messages go on their way`, async () => {
    const folder = mkdtempSync(join(root, "parts-"));
    const data = unpackData(release.path("parts"), join(folder, "boxes"));
    const { node: third } = await started(partsApp, { name: "third", listen: anyPort, accept: "any" });
    const peers = { third: `127.0.0.1:${third.address.listen!.port}` };
    const { node } = await started(partsApp, { name: "boxes", parts: 2, data, peers, keepAnswers });
    assert.equal(await node.client("boxes", { idempotencyKey: "first" })("eve").put("apples"), 1);
    assert.equal(await node.client("boxes", { idempotencyKey: "waits" })("eve").ask("boxes/all", "kiwis"), "kiwis: 3");
    const lists = () =>
      Promise.all([node.client("boxes")("eve").list(), node.client("all").list(), third.client("all").list()]);
    await until("all have arrived", async () => (await lists()).flat().length === 7);
    assert.deepEqual(
      (await lists()).map((list) => list.sort()),
      [
        ["apples from client", "figs from self", "plums from other"],
        ["kiwis from self", "limes from self", "pears from client"],
        ["dates from boxes"],
      ],
    );
  });

/** The addresses in those keys of entries that are rows of the clubs' unique list. The count of a group, which follows its rows, is no row. */
const addressesIn = (keys: Iterable<string>): string[] =>
  [...keys].flatMap((key) => /^r.*?(\w+@example\.\w+).*[^\uffff]$/s.exec(key)?.[1] ?? []).sort();

// test/compatibility/program-0.5.0.long.test.ts continues these data, and relies on what this test finds in them.
for (const release of releasesSince("0.5.0"))
  for (const [name, parts] of [
    ["work", 1],
    ["work-in-parts", 2],
  ] as const)
    test(`data of ${release.version}: ${name} has a write buffer, unique rows, and keys that sleep with waiting work`, () => {
      const data = unpackData(release.path(name), mkdtempSync(join(root, `${name}-`)));
      for (const [part, directory] of directoriesOf(data, parts).entries()) {
        const own = parts === 1 ? clubs : [clubs[part]!];
        const inEachClub = <T>(...items: T[]): T[] => own.flatMap(() => items).sort();
        const { kernel, sorted } = readDirectory(directory);
        const { state, keys } = kernel.view;
        const { files, buffer, deleted } = state.sorted!;
        const inFiles = Array.from(sorted.scan(files, { from: "", below: "z" }), ([key]) => key);
        const countInFiles = (prefix: string): number => inFiles.filter((key) => key.startsWith(prefix)).length;
        assert.ok(readdirSync(directory).some((file) => file.startsWith("snapshot-")));

        // Only the member whose mail has the slot is awake.
        assert.deepEqual(keys.count(), { awake: 1, asleep: own.length * (1 + members.length) - 1 });
        assert.equal(state.effects.size, 1);
        assert.equal(countInFiles('q"mail"'), own.length * invited.length - 1);
        assert.equal(countInFiles('q"charge"'), own.length);

        const letters = Array.from(state.dead.values(), ({ input }) => input.kind);
        assert.deepEqual([letters, countInFiles("d")], [inEachClub("asleep"), own.length]);
        const deferred = Array.from(state.deferred.values(), ({ method }) => method);
        assert.deepEqual(deferred.sort(), inEachClub("book", "enter"));
        assert.equal(state.sleep!.counts.get("locked"), own.length);

        assert.equal(addressesIn(inFiles).length, own.length * members.length - 1);
        assert.deepEqual(addressesIn(buffer!.entries.keys()), inEachClub("cat@example.net", "dan@example.net"));
        assert.deepEqual(addressesIn(deleted), inEachClub("cat@example.org", "dan@example.org"));
        for (const club of own)
          for (const [id, credit] of Object.entries({ ann: 70, bob: 125, cat: 105, dan: 100 })) {
            const key = `clubs.--${club}.--members.--${id}`;
            assert.ok(buffer!.entries.has(`kmembers ${key}`), key);
            assert.equal((keys.read(key)!.service as { credit: number }).credit, credit);
          }
      }
    });
