/** Goal: a failed call is rolled back in place, and its caller runs once. Method: boxes.ts, with keys awake and asleep. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { direct, ref, Rejection } from "#maceken/index.js";
import { type Box, codeOf, hooks, Item, item, numberOf, owner, startBoxes } from "./boxes.ts";

const no = (message = "no"): never => {
  throw new Rejection(message, { code: "NO" });
};
const range = (count: number) => Array.from({ length: count }, (_, at) => at);
const nothing = numberOf(() => {});
const addTen = numberOf((box) => (box.count += 10));
/** Runs the code in a call of the item that then fails. */
const failing = (id: string, code: (box: Box) => unknown) =>
  assert.equal(
    codeOf(() => item(id).run((box) => (code(box), no()))),
    "NO",
  );

for (const sleep of [false, true])
  describe(sleep ? "with sleeping keys" : "with awake keys", () => {
    test("a handler goes on after any number of failures, and sees neither their fields nor their rows", async () => {
      await using boxes = await startBoxes({ sleep });
      let runs = 0;
      const seen = await boxes.org.run(() => {
        runs++;
        direct(Item, "a", "1").add(1);
        for (const _ of range(150)) failing("2", () => failing("3", () => direct(Item, "a", "1").add(-9)));
        return [item("1").read((box) => box.count), Item.lists.byCount().page().rows.join()];
      });
      assert.deepEqual([runs, seen], [1, [1, "2,3,1"]]);
    });

    test("a birth, an end and an erasure are taken back, and can be repeated", async () => {
      await using boxes = await startBoxes({ sleep });
      await boxes.org.run(() => {
        item("3").run((box) => box.now.erase());
        failing("1", () => item("new").make((box) => (box.count = 5)));
        failing("1", () => item("2").run((box) => box.now.end()));
        failing("2", () => [item("1").run((box) => box.now.erase()), owner().run((org) => org.now.erase())]);
        item("new").make((box) => box.count--);
      });
      boxes.system.crash("n", { downMs: 0 });
      assert.deepEqual(await boxes.org.read(() => Item.lists.byCount().page().rows), ["new", "1", "2"]);
    });

    test("suspended calls and timers survive a cancellation that is taken back", async () => {
      await using boxes = await startBoxes({ sleep });
      await boxes.org.run(() => {
        for (const id of "123")
          item(id).run((box) => void (box.seen = [box.later(nothing, addTen), box.now.schedule(box.add, 50, 1)]));
      });
      const cancel = ({ now, seen }: Box) => [now.cancel(seen[0] as any), (seen[1] as any).cancel()];
      let runs = 0;
      await boxes.org.run(() => {
        runs++;
        failing("1", cancel);
        failing("1", () => [item("2").run(cancel), item("3").run(cancel)]);
        item("3").run(cancel);
      });
      boxes.system.crash("n", { downMs: 0 });
      await boxes.system.advance(1_000);
      assert.deepEqual([runs, await boxes.counts()], [1, [0, 11, 11, 0]]);
    });

    test("a deferred reply gets only the answer of the call that has succeeded", async () => {
      await using boxes = await startBoxes({ sleep });
      const defer = numberOf((box) => (box.seen[0] = box.now.event()));
      await boxes.items("2").run((box) => box.now.when(ref(Item, "a", "1").run(defer), box.runOutcome));
      await boxes.system.advance(100);
      await boxes.org.run(() => {
        direct(Item, "a", "2").add(1);
        failing("1", (box) => (box.seen[0] as any).resolve(nothing));
        item("1").run((box) => (box.seen[0] as any).resolve(addTen));
      });
      await boxes.system.advance(100);
      assert.deepEqual(await boxes.counts(), [0, 0, 11, 0]);
    });

    test("a timer with a name is found after its replacement was taken back", async () => {
      await using boxes = await startBoxes({ sleep });
      const tick = (amount: number) => (box: Box) =>
        void box.now.every(box.add, { periodMs: 60_000, name: "tick" }, amount);
      await boxes.items("1").run(tick(1));
      await boxes.org.run(() => [failing("1", tick(10)), item("1").run(tick(100)), failing("1", tick(1_000))]);
      await boxes.system.advance(90_000);
      assert.deepEqual(await boxes.counts(), [0, 100, 0, 0]);
    });

    test("the jobs and rejections of a failed call back to a running key are dropped, and the others keep their order", async () => {
      await using boxes = await startBoxes({ sleep });
      const note = (text: string) => (box: Box) => void box.background(() => box.seen.push(text));
      await boxes.org.run((org) => {
        note("first")(org);
        failing("1", () => owner().run(note("lost")));
        failing(
          "1",
          (box) =>
            void box.later(
              numberOf(() => no()),
              nothing,
            ),
        );
        codeOf(() =>
          item("1").read((box) =>
            box.later(
              numberOf(() => no()),
              nothing,
            ),
          ),
        );
        item("1").run(() => owner().run((again) => [note("second")(again), owner().run(note("third"))]));
        note("last")(org);
      });
      assert.deepEqual(await boxes.org.read((org) => org.seen), ["first", "second", "third", "last"]);
    });

    test("an aspect reacts again to a change that was taken back and is repeated", async () => {
      await using boxes = await startBoxes({ sleep });
      hooks.reaction = (box) => box.count++;
      const raise = () => item("2").run((box) => box.watched++);
      await boxes.org.run(() => [raise(), failing("1", raise), raise()]);
      assert.deepEqual(await boxes.counts(), [0, 0, 2, 0]);
    });

    test("a loop over a Set meets each member once, although a failed call back has deleted it", async () => {
      await using boxes = await startBoxes({ sleep });
      const remove = (id: string) => owner().run((org) => (org.seen[0] as Set<string>).delete(id));
      const loops = [
        (ids: Set<string>, visit: (id: string) => void) => ids.forEach(visit),
        (ids: Set<string>, visit: (id: string) => void) => {
          for (const id of ids) visit(id);
        },
      ];
      for (const loop of loops) {
        await boxes.org.run((org) => void (org.seen[0] = new Set("123")));
        const seen = await boxes.org.run((org) => {
          let met = "";
          loop(org.seen[0] as Set<string>, (id) => {
            met += id;
            if (met.length < 9) codeOf(() => item(id).run(() => (remove(id), id === "2" || no())));
          });
          return [met, ...(org.seen[0] as Set<string>)];
        });
        assert.deepEqual(seen, ["123", "1", "3"]);
      }
    });
  });

describe("a failed call that cannot be rolled back in place", () => {
  const store = numberOf((box) => void (box.seen[0] = { count: 0 }));
  const freezeAndFail = numberOf((box) => (Object.freeze(box.seen[0]), no()));
  const failInexactly = (id: string) => {
    direct(Item, "a", id).make(store);
    return codeOf(() => direct(Item, "a", id).run(freezeAndFail));
  };

  test("unwinds the turn at once, which runs again with the same random numbers", async () => {
    await using boxes = await startBoxes();
    const steps: unknown[] = [];
    await boxes.org.run((org) => {
      steps.push(`${org.now.random()} ${org.now.choose(range(100))}`);
      steps.push(failInexactly("1"));
      steps.push(item("1").run((box) => ++(box.seen[0] as any).count));
    });
    assert.deepEqual(steps, [steps[0], steps[0], "NO", 1]);
  });

  test("gives its error to no other key, and to no call with other arguments", async () => {
    await using boxes = await startBoxes();
    let runs = 0;
    const ofOtherKey = await boxes.org.run(() => {
      if (runs++ === 0) failInexactly("1");
      direct(Item, "a", "1").make(store);
      return codeOf(() => direct(Item, "a", "2").run(nothing));
    });
    runs = 0;
    const ofOtherArguments = await boxes.org.run(() => {
      direct(Item, "a", "1").make(store);
      return codeOf(() => direct(Item, "a", "1").run(runs++ === 0 ? freezeAndFail : nothing));
    });
    assert.deepEqual([ofOtherKey, ofOtherArguments], ["ok", "ok"]);
  });

  test("comes to an end although each run makes a key of another name", async () => {
    await using boxes = await startBoxes();
    let runs = 0;
    assert.equal(await boxes.org.run(() => failInexactly(`new ${runs++}`)), "NO");
    assert.equal(await boxes.org.read(() => Item.lists.byCount().count()), 4);
  });

  test("may happen a hundred times in a turn, and fails a turn that calls other keys in each run", async () => {
    await using boxes = await startBoxes({ sleep: false });
    const codes = await boxes.org.run(() => {
      direct(Item, "a", "1").make(store);
      return range(102).map(() => codeOf(() => direct(Item, "a", "1").run(freezeAndFail)));
    });
    assert.deepEqual(codes.slice(99), ["NO", "MK_DIRECT_REFUSED", "MK_DIRECT_REFUSED"]);
    let runs = 0;
    const turn = boxes.org.run((org) => (org.count++, codeOf(() => failInexactly(`${1 + (runs++ % 3)}`))));
    await assert.rejects(turn, { code: "MK_DIRECT_REFUSED", message: /Math\.random/ });
    assert.deepEqual(await boxes.counts(), [0, 0, 0, 0]);
  });
});
