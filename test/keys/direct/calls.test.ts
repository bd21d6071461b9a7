/** Goal: direct calls are one transaction with their turn, and a failed call leaves no trace. Method: boxes.ts, with keys awake and asleep. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { direct, isRejection, ref, Rejection } from "#maceken/index.js";
import { type Box, codeOf, hooks, Item, item, Org, owner, startBoxes } from "./boxes.ts";

const no = (): never => {
  throw new Rejection("no", { code: "NO" });
};
const addAndFail = (box: Box) => {
  box.count++;
  no();
};
class SoldOut extends Rejection {
  readonly missing: string[];
  readonly #free: number;
  constructor(missing: string[], free: number) {
    super("sold out", { code: "SOLD_OUT", missing });
    this.missing = missing;
    this.#free = free;
  }
  get free() {
    return this.#free;
  }
  override get name() {
    return "SoldOut";
  }
}
const range = (count: number) => Array.from({ length: count }, (_, at) => `k${at}`);

for (const sleep of [false, true])
  describe(sleep ? "with sleeping keys" : "with awake keys", () => {
    test("a turn changes all its keys or none, and a crash keeps that", async () => {
      await using boxes = await startBoxes({ sleep });
      const move = (last: (box: Box) => unknown) => (org: Box) => {
        org.count++;
        direct(Item, "a", "1").add(-5);
        return item("2").run(last);
      };
      assert.equal(await boxes.org.run(move((box) => (box.count += 5))), 5);
      await assert.rejects(boxes.org.run(move(addAndFail)), { code: "NO", name: "Rejection" });
      boxes.system.crash("n", { downMs: 0 });
      assert.deepEqual(await boxes.counts(), [1, -5, 5, 0]);
    });

    test("a caught failure takes back the callee's fields, keys, rows, timers, messages, effects and calls", async () => {
      await using boxes = await startBoxes({ sleep });
      const doAll = (box: Box) => {
        box.count = 7;
        box.now.schedule(box.add, 10, 100);
        void box.now.outside("mail", "lost");
        void ref(Item, "a", "3").add(100);
        item("new").make();
        owner().run((org) => org.count++);
        item("2").run((other) => other.now.erase());
      };
      const seen = await boxes.org.run((org) => {
        org.count += 10;
        const rejected = codeOf(() => item("1").run((box) => (doAll(box), no())));
        const failed = codeOf(() => item("1").run((box) => (doAll(box), JSON.parse("{"))));
        direct(Item, "a", "3").add(1);
        void org.now.outside("mail", "kept");
        return [rejected, failed, org.count, Item.lists.byCount().page().rows.join()];
      });
      await boxes.system.advance(1_000);
      assert.deepEqual(seen, ["NO", "MK_HANDLER_FAILED", 10, "1,2,3"]);
      assert.deepEqual([await boxes.counts(), boxes.mails], [[10, 0, 0, 1], ["kept"]]);
    });

    test("a callee that catches the failure of its own callee keeps its changes, also after an await", async () => {
      await using boxes = await startBoxes({ sleep });
      const nested = () => item("1").run((box) => [++box.count, codeOf(() => item("2").run(addAndFail))]);
      const answer = boxes.org.later(nested, nested);
      await boxes.system.advance(100);
      assert.deepEqual(await answer, [2, "NO"]);
      assert.deepEqual(await boxes.counts(), [0, 2, 0, 0]);
    });

    test("a subclass of Rejection keeps its class, and all that the callee has put into it", async () => {
      await using boxes = await startBoxes({ sleep });
      const refuse = (box: Box) => {
        const missing: string[] = [];
        missing.push("tea");
        throw new SoldOut(missing, ++box.count);
      };
      const seen = await boxes.org.run(() => {
        try {
          return item("1").run(() => item("2").run(refuse));
        } catch (error) {
          return error instanceof SoldOut && [error.name, error.code, error.details, error.missing, error.free];
        }
      });
      assert.deepEqual(seen, ["Rejection", "SOLD_OUT", { code: "SOLD_OUT", missing: ["tea"] }, ["tea"], 1]);
      assert.deepEqual(await boxes.counts(), [0, 0, 0, 0]);
    });

    test("a bug names its callee", async () => {
      await using boxes = await startBoxes({ sleep });
      await assert.rejects(
        boxes.org.run(() => item("1").run(() => JSON.parse("{"))),
        /orgs\/a\/items\/1\.run threw SyntaxError/,
      );
    });

    test("a loop that swallows every error ends", async () => {
      await using boxes = await startBoxes({ sleep });
      const tries = await boxes.org.run(() => {
        let count = 1;
        while (codeOf(() => item("1").run((box) => (count < 3 ? addAndFail(box) : box.count++))) !== "ok") count++;
        return count;
      });
      assert.deepEqual([tries, await boxes.counts()], [3, [0, 1, 0, 0]]);
    });

    test("values are copies, the sender is the node, and the handle cannot be kept", async () => {
      await using boxes = await startBoxes({ sleep });
      const seen = await boxes.org.run((org) => {
        const value = { n: 1 };
        direct(Item, "a", "1").echo(value).length = 0;
        value.n++;
        return [item("1").read((box) => [box.seen, box.now.sender]), org.now.sender.kind];
      });
      assert.deepEqual(seen, [[[{ n: 1 }], { kind: "self" }], "client"]);
      const keep = boxes.org.run((org) => void org.seen.push(direct(Item, "a", "1")));
      await assert.rejects(keep, { code: "MK_VALUE_NOT_PERSISTENT" });
      await assert.rejects(
        boxes.org.run(() => direct(Item, "a", "1")),
        { code: "MK_VALUE_NOT_SENDABLE", message: /direct/ },
      );
    });

    test("schemas, guards and missing keys reject, and messages that can wait are refused", async () => {
      await using boxes = await startBoxes({ sleep });
      const codes = await boxes.org.run(() => {
        const one: any = direct(Item, "a", "1");
        const rejectionOf = (run: () => unknown) => {
          try {
            return run();
          } catch (error) {
            return isRejection(error) && error.code;
          }
        };
        const rejected = [() => one.add("1"), () => one.whenOpen(), () => item("9").run(() => {})];
        const refused = [
          ...["fromHttp", "deferred", "alone", "unlisted", "born"].map((method) => () => one[method]()),
          () => item("1").run((box) => box.background(() => box.count++)),
          () => item("1").read((box) => box.background(() => {})),
          () => item("1").run(() => ref(Item, "a", "2").add(1)),
          () => item("1").run((box) => box.now.event()),
          () => item("1", "b").make(),
        ];
        return [rejected.map(rejectionOf), new Set(refused.map(codeOf))];
      });
      assert.deepEqual(codes, [
        ["MK_ARGUMENTS_INVALID", "MK_GUARDED", "MK_NO_SUCH_KEY"],
        new Set(["MK_DIRECT_REFUSED"]),
      ]);
      assert.deepEqual(await boxes.counts(), [0, 0, 0, 0]);
    });

    test("constructors, hooks, guards, selectors and list functions cannot call", async () => {
      await using boxes = await startBoxes({ sleep });
      for (const name of ["made", "born", "restarted", "guard", "row", "selector"] as const) {
        const codes = new Set();
        hooks[name] = () => void codes.add(codeOf(() => item("3").read(() => 0)));
        if (name === "restarted") boxes.system.crash("n", { downMs: 0 });
        await boxes.org.run(() => [item(name).make(), codeOf(() => direct(Item, "a", "1").whenOpen())]);
        delete hooks[name];
        assert.deepEqual(codes, new Set(["MK_DIRECT_REFUSED"]), name);
      }
    });

    test("re-entrance sees the present fields, and jobs and aspects run as their key when its outermost call returns", async () => {
      await using boxes = await startBoxes({ sleep });
      hooks.reaction = (box) => {
        box.seen.push("reaction");
        if (box.id === "1") direct(Org, "a").add(100);
      };
      const seen = await boxes.org.run((org) => {
        org.count = 1;
        void org.background(() => org.seen.push("own job"));
        const inner = item("1").run((box) => {
          item("2").run(() =>
            item("1").run((again) => {
              again.watched++;
              void again.background(() => again.seen.push(again.now.self.params));
            }),
          );
          return [[...box.seen], owner().read(({ count }) => count)];
        });
        return [inner, item("1").read((box) => box.seen), [...org.seen], org.count];
      });
      assert.deepEqual(seen, [[[], 1], [{ org: "a", id: "1" }, "reaction"], [], 101]);
      assert.deepEqual(await boxes.org.read((org) => org.seen), ["own job"]);
    });

    test("the errors of a callee's jobs, aspects and rows are errors of the call", async () => {
      await using boxes = await startBoxes({ sleep });
      hooks.reaction = no;
      hooks.row = (box) => box.count === 13 && no();
      const codes = await boxes.org.run(() => [
        codeOf(() => item("1").run((box) => void box.background(addAndFail))),
        codeOf(() => item("2").run((box) => (box.count++, box.watched++))),
        codeOf(() => direct(Item, "a", "3").add(13)),
      ]);
      assert.deepEqual(
        [codes, await boxes.counts()],
        [
          ["NO", "NO", "MK_LIST_FAILED"],
          [0, 0, 0, 0],
        ],
      );
    });

    test("a callee's work is its own: it goes with the callee, and not with the caller", async () => {
      await using boxes = await startBoxes({ sleep });
      const startTimer = (box: Box) => void box.now.schedule(box.add, 1_000, 1);
      await boxes.items("1").run(() => [item("2").run(startTimer), item("3").run(startTimer)]);
      await boxes.org.run(() => ["1", "3"].map((id) => item(id).run((box) => box.now.erase())));
      await boxes.org.run(() => [item("1").make(), item("3").make()]);
      await boxes.system.advance(2_000);
      assert.deepEqual(await boxes.counts(), [0, 0, 1, 0]);
    });

    test("a key that ends or is erased loses its rows at once, and later calls find no key", async () => {
      await using boxes = await startBoxes({ sleep });
      const seen = await boxes.org.run(() => {
        item("1").run((box) => box.now.end());
        item("2").run((box) => box.now.erase());
        return [Item.lists.byCount().page().rows, codeOf(() => item("1").make()), codeOf(() => item("2").make())];
      });
      assert.deepEqual(seen, [["3"], "MK_NO_SUCH_KEY", "MK_NO_SUCH_KEY"]);
      assert.deepEqual(await boxes.org.read(() => Item.lists.byCount().page().rows), ["3"]);
    });

    test("an owner's erasure also takes the keys that its turn has made, and lets their last effects leave", async () => {
      await using boxes = await startBoxes({ sleep });
      const late = await boxes.items("own").make(() => {
        item("made").make((box) => void box.now.outside("mail", "last"));
        owner().run((org) => org.now.erase());
        return codeOf(() => item("late").make());
      });
      await boxes.system.advance(1_000);
      assert.deepEqual([late, boxes.mails], ["MK_NO_SUCH_KEY", ["last"]]);
      assert.equal(await boxes.org.make(() => Item.lists.byCount().count()), 0);
      for (const id of ["own", "made"])
        await assert.rejects(
          boxes.items(id).run(() => {}),
          { code: "MK_NO_SUCH_KEY" },
        );
    });

    test("the deferred messages of a callee run when the turn has opened their guard", async () => {
      await using boxes = await startBoxes({ sleep });
      await boxes.org.run(() => void ref(Item, "a", "1").deferred());
      await boxes.system.advance(100);
      await boxes.org.run(() => item("1").run((box) => (box.isOpen = true)));
      await boxes.system.advance(100);
      assert.deepEqual(await boxes.items("1").read((box) => box.seen), ["deferred"]);
    });

    test("a join may only read, and `restarted()` runs before a callee's first use", async () => {
      await using boxes = await startBoxes({ sleep });
      const codes = await boxes.org.read(() => [
        codeOf(() => item("1").run(() => {})),
        codeOf(() => item("1").read((box) => box.count++)),
        codeOf(() => item("1").read((box) => box.now.end())),
      ]);
      assert.deepEqual(codes, ["MK_READ_ONLY", "MK_READ_ONLY", "MK_READ_ONLY"]);
      hooks.restarted = (box) => (box.count = box.id === "2" ? 9 : box.count);
      boxes.system.crash("n", { downMs: 0 });
      assert.deepEqual(await boxes.counts(), [0, 0, 9, 0]);
      assert.deepEqual(await boxes.org.read(() => Item.lists.byCount().page().rows), ["1", "3", "2"]);
    });

    test("the limits of a turn refuse the call, and name themselves", async () => {
      await using boxes = await startBoxes({ sleep });
      const refuses = (message: RegExp, code: () => unknown) =>
        assert.rejects(boxes.org.run(code), { code: "MK_DIRECT_REFUSED", message });
      const makeAll = (count: number) => () => void range(count).map((id) => item(id).make());
      const nest = (depth: number): unknown => depth > 0 && item("1").run(() => nest(depth - 1));
      const askAll = (count: number) => () =>
        range(count).map((id) => codeOf(() => direct(Item, "a", `x${id}`).add(1)));
      await refuses(/at most 32 deep/, () => nest(33));
      assert.equal(await boxes.org.read(() => Item.lists.byCount().count()), 3);
      await boxes.org.run(makeAll(101));
      await boxes.org.run(() => nest(32));
      assert.deepEqual((await boxes.org.run(askAll(2_001))).slice(1_999), ["MK_NO_SUCH_KEY", "MK_DIRECT_REFUSED"]);
      assert.deepEqual(await boxes.counts(), [0, 0, 0, 0]);
    });

    test("a failed call gives back the keys that it has called, up to a limit", async () => {
      await using boxes = await startBoxes({ sleep });
      /** Returns after how many keys the call was refused. */
      const overflow = (prefix: string): string =>
        codeOf(() =>
          item("1").run(() => {
            const refused = range(2_001).findIndex(
              (id) => codeOf(() => direct(Item, "a", prefix + id).add(1)) !== "MK_NO_SUCH_KEY",
            );
            throw new Rejection("too many", { code: `${refused}` });
          }),
        );
      const outcomes = await boxes.org.run(() => [
        overflow("a"),
        codeOf(() => direct(Item, "a", "2").add(1)),
        ...[..."abcdef"].map(overflow),
      ]);
      assert.deepEqual(outcomes, ["1999", "ok", "1998", "1998", "1998", "1998", "1998", "7"]);
    });
  });

describe("who may call whom", () => {
  const reach = () => [codeOf(() => owner("b").make()), codeOf(() => Item.lists.everywhere().count())];

  test("by default, only keys of one owner", async () => {
    await using boxes = await startBoxes();
    assert.deepEqual(await boxes.org.run(reach), ["MK_DIRECT_REFUSED", "MK_LIST_REFUSED"]);
    assert.deepEqual(await boxes.desk.run(reach), ["MK_DIRECT_REFUSED", "ok"]);
  });

  test("with `parts: false` everybody, but `needsOwner` still holds", async () => {
    await using boxes = await startBoxes({ isUndivided: true });
    assert.deepEqual(
      [await boxes.org.run(reach), await boxes.desk.run(reach)],
      [
        ["ok", "ok"],
        ["ok", "ok"],
      ],
    );
    assert.equal(await boxes.desk.run(() => codeOf(() => item("1", "c").make())), "MK_NO_SUCH_KEY");
  });

  test("an app with `parts: false` does not start in parts", () =>
    assert.rejects(startBoxes({ isUndivided: true, parts: 2 }), { code: "MK_APP_INVALID" }));
});
