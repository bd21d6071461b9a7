/** Goal: unique lists, and the ways to read a list, agree with plain arrays. Method: simulated nodes whose keys are awake or asleep. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { app, direct, list, type Messages, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import fc from "../../lib/fast-check.ts";
import { type Box, codeOf, Item, item, startBoxes } from "./boxes.ts";

const call = (name: string | undefined) => (box: Box) => void (box.name = name);
const notUnique = {
  name: "Rejection",
  code: "MK_NOT_UNIQUE",
  details: { code: "MK_NOT_UNIQUE", list: "items.byName" },
};

for (const sleep of [false, true])
  describe(`a unique list, with ${sleep ? "sleeping" : "awake"} keys`, () => {
    test("rejects the sender whose turn enters an occupied group, also after an await, and reveals no holder", async () => {
      await using boxes = await startBoxes({ sleep });
      await boxes.items("holder").make(call("ann"));
      const isSilent = ({ message }: Error) => !/holder|ann\b/.test(message);
      await assert.rejects(boxes.items("1").run(call("ann")), notUnique);
      await assert.rejects(boxes.items("new").make(call("ann")), isSilent);
      await assert.rejects(boxes.items("new").run(call("ben")), { code: "MK_NO_SUCH_KEY" });
      const later = assert.rejects(
        boxes.items("1").later((box) => box.count++, call("ann")),
        notUnique,
      );
      await boxes.system.advance(100);
      await later;
      await boxes.items("holder").run((box) => box.count++);
      await boxes.orgs("b").make(() => item("1", "b").make(call("ann")));
      assert.deepEqual(
        [await boxes.counts(), await boxes.items("1").read((box) => box.name)],
        [[0, 1, 0, 0], undefined],
      );
    });

    test("a direct caller catches the rejection, and sees what earlier calls have taken and released", async () => {
      await using boxes = await startBoxes({ sleep });
      await boxes.items("1").run(call("ann"));
      const codes = await boxes.org.run(() => {
        const steps: [string, (box: Box) => void][] = [
          ["2", call("ann")],
          ["2", call("ben")],
          ["3", call("ben")],
          ["1", call(undefined)],
          ["3", call("ann")],
          ["2", (box) => box.now.erase()],
          ["1", call("ben")],
        ];
        return steps.map(([id, code]) => codeOf(() => item(id).run(code))).join();
      });
      assert.equal(codes, "MK_NOT_UNIQUE,ok,MK_NOT_UNIQUE,ok,ok,ok,ok");
      const holders = () => ["ann", "ben"].map((name) => Item.lists.byName(name).page().rows);
      assert.deepEqual(await boxes.org.read(holders), [["3"], ["1"]]);
      await assert.rejects(
        boxes.items("1").run((box) => [call("cy")(box), item("3").run(call("cy"))]),
        notUnique,
      );
    });
  });

class Post extends Service {
  static readonly messages: Messages<Post> = { set: { creates: true } };
  static readonly lists = {
    byTag: list((post: Post) => post.tags.map((tag) => ({ group: [tag], order: [post.rank, post.at], row: post.id }))),
  };
  readonly id: string;
  tags: string[] = [];
  rank = 0;
  at = new Date(0);
  constructor(id: string) {
    super();
    this.id = id;
  }
  set({ tags, rank, ms }: Fields) {
    Object.assign(this, { tags, rank, at: new Date(ms) });
  }
}
interface Fields {
  tags: string[];
  rank: number;
  ms: number;
}

class Site extends Service {
  static readonly messages: Messages<Site> = { ask: true, setAndAsk: true };
  ask(tags: unknown, bounds?: object) {
    return (typeof tags === "string" ? Post.lists.byTag(tags) : Post.lists.byTag.anyOf(tags as never)).page(bounds);
  }
  setAndAsk(posts: [string, Fields][], tags: unknown, bounds: object) {
    for (const [id, fields] of posts) direct(Post, id).set(fields);
    return this.ask(tags, bounds);
  }
}

async function startSite(sleep = true) {
  const made = app({ version: 1, parts: false })
    .keyed("posts/:id", Post, { sleep })
    .service("site", () => new Site());
  const system = await startSystem({ n: made });
  return { site: system.client("n/site"), [Symbol.asyncDispose]: () => system.stop() };
}

test("compound orders, Dates, offsets and anyOf give the rows of a sorted array, also within the turn that changes them", async () => {
  const tag = fc.constantFrom("a", "b", "c");
  const fields = fc.record({ tags: fc.uniqueArray(tag), rank: fc.nat(2), ms: fc.nat(2) });
  const bound = fc.option(fc.oneof(fc.tuple(fc.nat(3)), fc.tuple(fc.nat(2), fc.nat(3))), { nil: undefined });
  const step = fc.record({
    posts: fc.array(fc.tuple(fc.constantFrom(..."12345678"), fields), { maxLength: 5 }),
    tags: fc.oneof(tag, fc.array(fc.tuple(tag), { maxLength: 4 })),
    from: bound,
    below: bound,
    reverse: fc.boolean(),
    offset: fc.nat(2),
    limit: fc.integer({ min: 1, max: 3 }),
  });
  const withDate = (values?: number[]) => values?.map((value, at) => (at === 1 ? new Date(value) : value));
  const run = async (sleep: boolean, steps: (typeof step extends fc.Arbitrary<infer S> ? S : never)[]) => {
    await using started = await startSite(sleep);
    const all = new Map<string, Fields>();
    for (const { posts, tags, from, below, offset, ...rest } of steps) {
      for (const [id, each] of posts) all.set(id, each);
      const wanted = [...all]
        .filter(([, post]) => post.tags.some((each) => [tags].flat(2).includes(each)))
        .map(([id, post]) => `${post.rank}${post.ms}${id}`)
        .filter((text) => text >= (from?.join("") ?? "") && text < (below?.join("") ?? "9"))
        .sort()
        .map((text) => text.at(-1));
      const bounds = { ...rest, from: withDate(from), below: withDate(below) };
      let page = await started.site.setAndAsk(posts, tags, { ...bounds, offset });
      const rows = [...page.rows];
      while (page.next !== undefined) {
        page = await started.site.ask(tags, { ...bounds, after: page.next });
        rows.push(...page.rows);
      }
      assert.deepEqual(rows, (rest.reverse ? wanted.reverse() : wanted).slice(offset));
    }
  };
  await fc.assert(fc.property(fc.boolean(), fc.array(step, { minLength: 6 }), run), { numRuns: 12 });
});

for (const reverse of [false, true])
  test(`pages from cursor to cursor have no gap and no overlap when rows change, ${reverse ? "backwards" : "forwards"}`, async () => {
    await using started = await startSite();
    const { site } = started;
    const post = (rank: number, tags = ["a"]): [string, Fields] => [
      `${rank}`,
      { tags, rank: reverse ? -rank : rank, ms: 0 },
    ];
    const { next } = await site.setAndAsk(
      [2, 4, 6, 8].map((rank) => post(rank)),
      "a",
      { limit: 2, reverse },
    );
    const both = async () => [
      (await site.ask("a", { until: next, reverse })).rows.join(),
      (await site.ask("a", { after: next, reverse })).rows.join(),
    ];
    await site.setAndAsk([post(1), post(3), post(5)], "a", {});
    assert.deepEqual(await both(), ["1,2,3,4", "5,6,8"]);
    await site.setAndAsk([post(1, []), post(4, [])], "a", {});
    assert.deepEqual(await both(), ["2,3", "5,6,8"]);
  });

test("wrong bounds and groups are refused", async () => {
  await using started = await startSite();
  const { site } = started;
  for (const offset of [-1, 0.5, 10_001, "1"]) await assert.rejects(site.ask("a", { offset }), { code: "MK_USAGE" });
  for (const groups of [["a"], {}, Array(1_001).fill(["a"]), [[{}]]])
    await assert.rejects(site.ask(groups), { code: "MK_USAGE" });
  await assert.rejects(site.ask("a", { from: [1, new Date(Number.NaN)] }), { code: "MK_USAGE" });
  await assert.rejects(site.ask("a", { until: "x" }), { code: "MK_CURSOR_INVALID", message: /`until`/ });
  assert.deepEqual(await site.ask([], { offset: 10_000 }), { rows: [] });
});

test("a global unique list needs `parts: false`", () => {
  class User extends Service {
    static readonly lists = { byName: list(() => ({ row: 0 }), { unique: true }) };
    constructor(_id: string) {
      super();
    }
  }
  assert.throws(() => app({ version: 1 }).keyed("users/:id", User), {
    code: "MK_APP_INVALID",
  });
  assert.throws(() => app({ version: 1, parts: 2 as never }), { code: "MK_APP_INVALID" });
});
