/** Goal: lists show every call that has returned, and unique lists hold through calls back and `restarted()`. Method: boxes.ts, awake and asleep. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Rejection } from "#maceken/index.js";
import { type Box, codeOf, hooks, Item, item, owner, startBoxes } from "./boxes.ts";

const rename = (id: string, name: string | undefined) => item(id).run((box) => (box.name = name));
const named = (name: string) => Item.lists.byName(name).page().rows.join();
const no = (): never => {
  throw new Rejection("no", { code: "NO" });
};

for (const sleep of [false, true])
  describe(sleep ? "with sleeping keys" : "with awake keys", () => {
    for (const who of ["the turn's own key", "a running callee"]) {
      async function start() {
        const boxes = await startBoxes({ sleep });
        await boxes.org.run(() => [rename("1", "one"), rename("2", "two")]);
        const inOne = (code: (box: Box) => unknown) =>
          who === "a running callee" ? boxes.org.run(() => item("1").run(code)) : boxes.items("1").run(code);
        return { ...boxes, inOne, names: () => boxes.org.read(() => ["one", "two"].map(named)) };
      }

      test(`${who} can swap its unique value in calls back`, async () => {
        await using boxes = await start();
        const seen = await boxes.inOne(() => owner().run(() => [rename("1", "two"), named("one"), rename("2", "one")]));
        assert.deepEqual([seen[1], await boxes.names()], ["", ["2", "1"]]);
      });

      test(`${who} gets its duplicates and list errors at its end`, async () => {
        await using boxes = await start();
        hooks.row = (box) => box.count === 13 && no();
        const notUnique = { code: "MK_NOT_UNIQUE" };
        await assert.rejects(
          boxes.inOne(() => codeOf(() => rename("1", "two"))),
          notUnique,
        );
        await assert.rejects(
          boxes.inOne((box) => [rename("1", undefined), rename("3", "one"), (box.name = "one")]),
          notUnique,
        );
        await assert.rejects(
          boxes.inOne(() => [rename("1", undefined), rename("3", "one"), rename("1", "one")]),
          notUnique,
        );
        await assert.rejects(
          boxes.inOne(() => codeOf(() => item("1").run((box) => (box.count = 13)))),
          { code: "MK_LIST_FAILED" },
        );
        await boxes.inOne((box) => [item("1").run(() => (box.count = 13)), box.count++]);
        assert.deepEqual(await boxes.names(), ["1", "2"]);
      });

      test(`${who} loses its rows when a call back ends it, and gets them again if that is rolled back`, async () => {
        await using boxes = await start();
        const end = () => item("1").run((box) => box.now.end());
        const seen = await boxes.inOne(() => [
          codeOf(() => owner().run(() => (end(), no()))),
          named("one"),
          end(),
          named("one"),
        ]);
        assert.deepEqual(seen, ["NO", "1", undefined, ""]);
      });
    }

    test("an owner's lists are empty once the call that erases it has returned", async () => {
      await using boxes = await startBoxes({ sleep });
      const count = () => Item.lists.byCount().count();
      const erase = () => owner().run((org) => (org.now.erase(), count()));
      const seen = await boxes.items("1").run(() => {
        codeOf(() => item("2").run(() => (erase(), no())));
        return [count(), erase(), count(), Item.lists.byCount().page().rows];
      });
      assert.deepEqual(seen, [3, 3, 0, []]);
    });

    test("a read whose `restarted()` would enter a taken group answers, and stores nothing", async () => {
      await using boxes = await startBoxes({ sleep });
      await boxes.org.run(() => [rename("1", "away"), rename("2", "home")]);
      hooks.restarted = (box) => box.name === "away" && [(box.name = "home"), box.now.outside("mail", "back")];
      boxes.system.crash("n", { downMs: 0 });
      const nameOf = (box: Box) => box.name;
      const names = () => boxes.org.read(() => [named("away"), named("home")]);
      assert.equal(await boxes.items("1").read(nameOf), "home");
      assert.equal(await boxes.org.read(() => item("1").read(nameOf)), "home");
      assert.equal(await boxes.org.run((org) => (org.count++, item("1").read(nameOf))), "home");
      assert.equal(await boxes.org.run(() => codeOf(() => item("1").run(nameOf))), "MK_NOT_UNIQUE");
      await boxes.system.advance(100);
      assert.deepEqual([await names(), boxes.mails], [["1", "2"], []]);
      await boxes.org.run(() => rename("2", "moved"));
      assert.deepEqual(await boxes.org.read(() => [item("1").read(nameOf), named("home")]), ["home", "1"]);
      await boxes.system.advance(100);
      assert.deepEqual([await names(), boxes.mails], [["", "1"], ["back"]]);
    });

    test("only one of the keys in a join enters a free group in `restarted()`, and a write can move the other", async () => {
      await using boxes = await startBoxes({ sleep });
      hooks.restarted = (box) => box.id !== "" && (box.name ??= "home");
      boxes.system.crash("n", { downMs: 0 });
      await boxes.counts();
      await boxes.org.run(() => rename("2", "other"));
      assert.deepEqual(await boxes.org.read(() => [named("home"), named("other")]), ["1", "2"]);
    });
  });
