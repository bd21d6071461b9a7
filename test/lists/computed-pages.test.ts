/**
 * Goal: the pages that are computed during a rebuild keep to their limits, leave no trace in the program, and serve loops and live queries.
 * Method: single cases on a node whose rebuild is paused. rebuild-model.test.ts draws the ordinary ones.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { partOf } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { ListPass } from "#maceken/keys/pass/list-pass.js";
import { LiveRead } from "#maceken/turn/state/live-reads.js";
import { card, cardsApp, deck, type Fields, outside, type Query, SlowNode } from "./slow-rebuild.ts";

const fieldsOf = (id: number, ...tags: string[]): Fields => ({ tags, rank: id, title: `${id}`, code: `${id}` });

/** One deck with the cards 1 to `count`. */
function filled(t: TestContext, sleeps: boolean, count = 4, tagsOf = (_id: number) => ["x", "still"]) {
  const slow = new SlowNode(t);
  slow.sleeps = sleeps;
  const steps = Array.from({ length: count }, (_, at) => ({
    id: `${at + 1}`,
    fields: fieldsOf(at + 1, ...tagsOf(at + 1)),
  }));
  while (steps.length > 0) slow.call(`${deck("a")}.run`, steps.splice(0, 1_000));
  slow.node.pass(1_000);
  slow.sleeps = false;
  const page = (tags: string, bounds: Query["bounds"] = { limit: 2 }) =>
    slow.call(`${deck("a")}.read`, { tags: tags.split(" "), bounds });
  const awakeCards = (): number =>
    [...slow.node.kernel.state.keyed!.keys()].filter((name) => name.includes("cards")).length;
  const loop = (tag: string, fixedEnd = false): (() => string) => {
    const ask = () => slow.ask(`${deck("a")}.loop`, [tag, fixedEnd], { key: `${tag} ${fixedEnd}` });
    ask();
    slow.node.pass(10);
    return () => {
      for (let pages = 0; pages < 3; pages++) {
        slow.node.jump(60_000);
        slow.node.pass(10);
      }
      return ask()();
    };
  };
  return { slow, page, awakeCards, loop };
}

test("a page wakes only those of its own keys that are due, and runs no restarted()", (t) => {
  const { slow, page, awakeCards } = filled(t, true);
  slow.deploy("loud");
  assert.deepEqual([page("x").rows, awakeCards()], [["1!", "2!"], 0]);
  slow.deploy("loud", true);
  assert.deepEqual([page("x", { offset: 1, limit: 2 }).rows, awakeCards(), outside.restarts], [["2'!", "3'!"], 2, 0]);
  assert.deepEqual([slow.call(`${card("a", "2")}.peek`), outside.restarts], ["2'", 1]);
});

test("readers wait beyond 1,000 keys in a group or 2,000 in a turn, and a join keeps its own limit", (t) => {
  const { slow, page } = filled(t, false, 2_002, (id) =>
    id <= 1_000 ? ["x", "x"] : id <= 2_000 ? ["y", "large"] : id === 2_001 ? ["large"] : ["z"],
  );
  slow.deploy("reversed");
  assert.deepEqual(
    [page("x").rows, page("x y").rows],
    [
      ["1000", "1000"],
      ["2000", "1999"],
    ],
  );
  const others = Array.from({ length: 2_000 }, (_, at) => `${at + 3}`);
  assert.equal(slow.call(`${deck("a")}.join`, { tags: ["x"] }, others), 2_000);
  assert.equal(slow.call(`${deck("a")}.count`, "large"), 1_001);
  const answers = [["large"], ["x", "y", "z"]].map((tags) =>
    slow.ask(`${deck("a")}.read`, [{ tags, bounds: { limit: 1 } }]),
  );
  assert.deepEqual(
    answers.map((answer) => answer()),
    ["waits", "waits"],
  );
  slow.rebuild();
  assert.deepEqual(
    answers.map((answer) => answer().rows),
    [["2001"], ["2002"]],
  );
});

for (const upgrades of [false, true])
  test(`if ${upgrades ? "the upgrade" : "the function"} fails for a key of the page, the reader waits until that key is left out`, (t) => {
    const { slow, page } = filled(t, true);
    slow.deploy("loud", upgrades);
    outside.brokenTitle = "3";
    assert.equal(page("x").rows.length, 2);
    const answer = slow.ask(`${deck("a")}.read`, [{ tags: ["x"] }]);
    assert.equal(answer(), "waits");
    slow.rebuild();
    // The reader also asks for the count, which would now be too low.
    assert.equal(answer(), "MK_LIST_FAILED");
  });

test("no reader runs the function of a rebuild that has become a dead letter", (t) => {
  const { slow, page } = filled(t, false);
  ListPass.prototype.step = () => {
    throw new Error("the rebuild fails");
  };
  slow.deploy("loud");
  slow.node.pass(600_000);
  assert.deepEqual([slow.node.kernel.state.dead.size, page("x")], [1, "waits"]);
});

test("once a helper turns out to move a row, readers wait, and the cursors from that rebuild end", (t) => {
  const { slow, page } = filled(t, false);
  slow.deploy("loud");
  outside.oddRank = 2;
  const { next } = page("x", { limit: 1 });
  assert.equal(page("x"), "waits");
  slow.rebuild(1);
  assert.equal(page("x", { limit: 1, reverse: true }), "waits");
  slow.rebuild();
  assert.deepEqual([page("x").rows, page("x", { after: next })], [["2!", "1!"], "MK_CURSOR_INVALID"]);
});

test("a new order ends older loops at once, but only in the groups whose rows it moves", (t) => {
  const { slow, loop } = filled(t, true);
  const [moved, still] = [loop("x"), loop("still")];
  slow.deploy("reversed", true);
  assert.deepEqual([moved(), still(), slow.isRebuilding], ["1,2,MK_LIST_REFUSED", "1,2,3',4'", true]);
});

for (const [what, happens, expected] of [
  ["goes on", () => {}, "4,3,2,1"],
  ["ends", (slow) => slow.rebuild(), "4,3,2,1"],
  ["crashes", (slow) => slow.node.restart(), "4,3,2,1"],
  ["begins again for new rows", (slow) => slow.deploy("reversed and loud"), "4,3,2!,1!"],
  ["is taken back before it has stored a row", (slow) => slow.deploy("plain"), "4,3,MK_LIST_REFUSED"],
] as [string, (slow: SlowNode) => void, string][])
  test(`a loop that began in a computed order, whose rebuild ${what}`, (t) => {
    const { slow, loop } = filled(t, false);
    slow.deploy("reversed");
    const loops = [loop("x"), loop("x", true)];
    happens(slow);
    for (const finish of loops) assert.equal(finish(), expected);
  });

test("a page between two cursors ends if either is outdated", (t) => {
  const { slow, page } = filled(t, false);
  const cursorAt = (limit: number): string => page("x", { limit }).next;
  const old = cursorAt(1);
  slow.deploy("reversed");
  const [after, until] = [cursorAt(1), cursorAt(3)];
  assert.deepEqual(page("x", { after, until }).rows, ["3", "2"]);
  for (const bounds of [
    { after, until: old },
    { after: old, until },
  ])
    assert.equal(page("x", bounds), "MK_CURSOR_INVALID");
  slow.rebuild();
  assert.deepEqual(page("x", { after, until: cursorAt(3) }).rows, ["3", "2"]);
});

test("a purge forgets in which groups rows have moved, and their cursors stay outdated", (t) => {
  const { slow, page } = filled(t, false);
  const { next } = page("x");
  slow.deploy("reversed");
  slow.rebuild();
  const stored = slow.node.kernel.state.lists!.get("cards.own")!;
  assert.equal(stored.movedGroups!.generations.size, 1);
  slow.node.operate({ kind: "notePurge", merged: undefined });
  assert.deepEqual([stored.movedGroups, page("x", { after: next })], [undefined, "MK_CURSOR_INVALID"]);
});

test("a live query gets a computed page, and is notified of a change that leaves the stored row as it is", (t) => {
  const { slow } = filled(t, true);
  slow.deploy("reversed");
  const listen = (mustRead: LiveRead) =>
    slow.ask(`${deck("a")}.read`, [{ tags: ["x"], bounds: { limit: 1 } }], { mustRead })();
  const read = new LiveRead(() => {});
  assert.deepEqual([listen(read).rows, read.isWatching], [["4"], true]);
  slow.call(`${card("a", "4")}.set`, { rank: -4 });
  assert.equal(read.isWatching, false);
  slow.deploy("reversed", true);
  assert.deepEqual(listen(new LiveRead()).rows, ["3'"]);
});

test("in parts, the cursors of a global list end only in the groups whose rows another part has moved", async () => {
  Object.assign(outside, { version: 1, brokenTitle: "", oddRank: 0 });
  await using system = await startSystem({ game: cardsApp("plain") }, { parts: { game: 2 } });
  const name = [..."abcde"].find((each) => partOf(each, 2) === 1)!;
  for (const id of [1, 2])
    await system
      .client("game/cards")(name, `${id}`)
      .set(fieldsOf(id, "x", "still"));
  await system.advance(100);
  const page = (tag: string, after?: string): Promise<any> =>
    system.client("game/table").read({ tags: [tag], bounds: { limit: 1, after } });
  for (const edition of ["reversed", "plain"] as const) {
    const [moved, still] = [await page("x"), await page("still")];
    await system.upgrade("game", cardsApp(edition));
    await assert.rejects(page("x", moved.next), { code: "MK_CURSOR_INVALID" });
    assert.deepEqual((await page("still", still.next)).rows, ["2"]);
  }
});
