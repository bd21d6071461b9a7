/** Goal: direct calls fit in with timers, queues, suspended calls, erasures and dead letters. Method: boxes.ts, with keys awake and asleep. */
import assert from "node:assert/strict";
import { after, before, describe, mock, test } from "node:test";
import { app, direct, type Messages, ref, Rejection, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { letBusyKeysSleep } from "../sleep/watched-kernels.ts";
import { type Box, codeOf, Item, item, numberOf, owner, startBoxes } from "./boxes.ts";

const nothing = numberOf(() => {});
const addOne = numberOf((box) => box.count++);
const addToTwo = numberOf(() => direct(Item, "a", "2").add(1));
const fail = (box: Box) => {
  box.count++;
  throw new Rejection("no", { code: "NO" });
};

for (const sleep of [false, true])
  describe(sleep ? "with sleeping keys" : "with awake keys", () => {
    before(() => letBusyKeysSleep(mock));
    after(() => mock.restoreAll());

    test("timers, messages and the callbacks of `when` may call, and go on after a call that fails", async () => {
      await using boxes = await startBoxes({ sleep });
      const failAndAdd = numberOf((box) => {
        box.count++;
        codeOf(() => item("3").run(fail));
        direct(Item, "a", "2").add(1);
      });
      const onOutcome = numberOf(() => direct(Item, "a", "2").add(10));
      await boxes.items("1").run((box) => {
        box.now.schedule(box.run, 100, failAndAdd);
        void ref(Item, "a", "1").run(failAndAdd);
        box.now.when(ref(Item, "a", "3").run(numberOf(() => onOutcome)), box.runOutcome);
      });
      await boxes.system.advance(1_000);
      assert.deepEqual(await boxes.counts(), [0, 2, 12, 0]);
    });

    test("a call overtakes the messages that its turn has sent, which keep their order", async () => {
      await using boxes = await startBoxes({ sleep });
      await boxes.org.run(() => {
        void ref(Item, "a", "1").echo("first");
        item("2").run(() => void ref(Item, "a", "1").echo("second"));
        void ref(Item, "a", "1").echo("third");
        direct(Item, "a", "1").echo("direct");
      });
      assert.deepEqual(await boxes.items("1").read((box) => box.seen), ["direct", "first", "second", "third"]);
    });

    test("a callee's suspended function continues as the callee after a crash, and is erased only with it", async () => {
      await using boxes = await startBoxes({ sleep });
      const startLater = (box: Box) => void box.later(nothing, addOne);
      await boxes.items("1").run((box) => [item("2").run(startLater), item("3").run(startLater), box.now.erase()]);
      await boxes.items("3").run((box) => box.now.erase());
      await boxes.org.run(() => [item("1").make(), item("3").make()]);
      boxes.system.crash("n", { downMs: 0 });
      await boxes.system.advance(1_000);
      assert.deepEqual(await boxes.counts(), [0, 0, 1, 0]);
    });

    test("an `await` ends the transaction, and there is no call outside of a turn", async () => {
      await using boxes = await startBoxes({ sleep });
      const failing = boxes.org.later(
        () => direct(Item, "a", "1").add(1),
        (org) => [direct(Item, "a", "2").add(1), fail(org)],
      );
      const rejected = assert.rejects(failing, { code: "NO" });
      await boxes.system.advance(100);
      await rejected;
      assert.deepEqual(await boxes.counts(), [0, 1, 0, 0]);
      assert.throws(() => direct(Item, "a", "1").add(1), { code: "MK_NO_TURN" });
    });

    test("a creating call waits until the erasure of its owner is over, and finds none of the old keys", async () => {
      await using boxes = await startBoxes({ sleep, isUndivided: true });
      for (const batch of "xy")
        await boxes.org.run(() => void Array.from({ length: 70 }, (_, at) => item(batch + at).make()));
      const erased = boxes.org.run((org) => org.now.erase());
      const refused = boxes.desk.run(() => codeOf(() => direct(Item, "a", "y69").add(1)));
      const again = boxes.desk.run(() => owner().make(() => Item.lists.byCount().count()));
      assert.deepEqual(await Promise.all([erased, refused, again]), [undefined, "MK_NO_SUCH_KEY", 0]);
    });

    test("the turn's own key shows its new rows when a call back to it has returned", async () => {
      await using boxes = await startBoxes({ sleep });
      const rows = await boxes.items("1").run(() => {
        item("2").run((box) => [(box.count = 5), direct(Item, "a", "1").add(9)]);
        return Item.lists.byCount().page().rows;
      });
      assert.deepEqual(rows, ["3", "2", "1"]);
      assert.deepEqual(await boxes.org.read(() => Item.lists.byCount().page().rows), ["3", "2", "1"]);
    });

    test("a callee's bug makes a dead letter of the outer message, and nothing of its tries stays", async () => {
      await using boxes = await startBoxes({ sleep });
      const withBug = numberOf(() => [direct(Item, "a", "1").add(1), item("2").run(() => JSON.parse("{"))]);
      await boxes.org.run(() => void ref(Item, "a", "3").run(withBug));
      await boxes.system.advance(10_000);
      const letters = boxes.system.deadLetters("n");
      assert.deepEqual([letters.length, await boxes.counts()], [1, [0, 0, 0, 0]]);
      assert.match(JSON.stringify(letters), /items\W+3.*items\/2\.run threw SyntaxError/);
    });

    test("the answer to a message goes to the callee that has sent it", async () => {
      await using boxes = await startBoxes({ sleep });
      const send = (box: Box) => box.now.when(ref(Item, "a", "3").run(numberOf(() => addOne)), box.runOutcome);
      await boxes.org.run(() => [item("1").run(send), item("2").run(send), item("1").run((box) => box.run(addToTwo))]);
      await boxes.system.advance(100);
      assert.deepEqual(await boxes.counts(), [0, 1, 2, 0]);
    });
  });

test("a wrong class or parameter fails the call, and changes nothing", async () => {
  await using boxes = await startBoxes();
  class Stranger extends Item {}
  const calls = [
    () => direct(Stranger, "a", "1").add(1),
    ...["", "x".repeat(513), 1, undefined].map((id) => () => direct(Item, "a", id as string).make()),
  ];
  const codes = await boxes.org.run(() => calls.map(codeOf));
  assert.deepEqual(codes, Array(5).fill("MK_ADDRESS_INVALID"));
  assert.deepEqual(await boxes.counts(), [0, 0, 0, 0]);
});

describe("named services and upgrades", () => {
  const refusals: string[] = [];
  const tryToCall = () => void refusals.push(codeOf(() => direct(Gate, "1").peek()));
  class Gate extends Service {
    static readonly messages: Messages<Gate> = {
      make: { creates: true },
      peek: { readOnly: true },
      pass: { guard: () => false },
    };
    constructor(_id: string) {
      super();
    }
    upgraded() {
      tryToCall();
    }
    make() {}
    peek() {}
    pass() {}
  }
  class Hall extends Service {
    static readonly messages: Messages<Hall> = { enter: true };
    born() {
      tryToCall();
    }
    restarted() {
      tryToCall();
    }
    upgraded() {
      tryToCall();
    }
    enter(id: string) {
      direct(Gate, id).pass();
    }
  }
  const hallOf = (version: number) =>
    app({ version, parts: false })
      .keyed("gates/:id", Gate)
      .service("hall", () => new Hall())
      .http({ status: ({ code }) => (code === "MK_GUARDED" ? 403 : 404) });

  test("their hooks cannot call", async () => {
    await using before = await startSystem({ n: hallOf(1) });
    await before.client("n/gates")("1").make();
    const system = await before.upgrade("n", hallOf(2));
    await system.client("n/gates")("1").make();
    assert.ok(refusals.length >= 4);
    assert.deepEqual(new Set(refusals), new Set(["MK_DIRECT_REFUSED"]));
  });

  test("the app's `status` applies to the refusals of a callee", async () => {
    await using system = await startSystem({ n: hallOf(1) });
    await system.client("n/gates")("1").make();
    const enter = async (id: string) => {
      const request = { method: "POST", headers: { "content-type": "application/json" }, body: `["${id}"]` };
      return (await system.fetch("n", new Request("http://n/hall/enter", request))).status;
    };
    assert.deepEqual([await enter("1"), await enter("2")], [403, 404]);
  });
});
