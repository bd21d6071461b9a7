/** Goal: a patch has only what was appended to a long string, wherever it is, and every recovery has the whole string. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { HeapHarness } from "../lib/heap-harness.ts";
import { Random } from "../lib/random.ts";

const long = (letter: string): string => letter.repeat(2_000);

class Chat {
  #secret = long("s");
  text = long("t");
  count = 0;

  get secret(): string {
    return this.#secret;
  }

  set secret(text: string) {
    this.#secret = text;
  }
}

function planted(size = 50): HeapHarness {
  const keys = Array.from({ length: size }, (_, i) => `k${i}`);
  const harness = HeapHarness.planted({
    chat: new Chat(),
    plain: { text: long("p") },
    error: new Error(long("e")),
    map: new Map(keys.map((key) => [key, long("m")])),
    record: Object.fromEntries(keys.slice(0, 50).map((key) => [key, long("r")])),
    list: keys.map(() => long("l")),
  });
  return harness;
}

const contentOf = ({ root }: any): unknown => ({ ...root, secret: root.chat.secret, error: root.error.message });

const appends: Record<string, (root: any) => void> = {
  "a field": (root) => (root.chat.text += "word"),
  "a private field": (root) => (root.chat.secret += "\ud83d"),
  "another field of the object": (root) => root.chat.count++,
  "a property": (root) => (root.plain.text += "wörd"),
  "a value of a Map": (root) => root.map.set("k1", `${root.map.get("k1")}word`),
  "a value of a large object": (root) => (root.record["k1"] += "word"),
  "an element": (root) => (root.list[7] += "word"),
};

for (const [what, append] of Object.entries(appends))
  test(`after the first change of ${what}, a patch has only what was added`, () => {
    const harness = planted();
    harness.turn(append);
    for (let i = 0; i < 3; i++) assert.ok(harness.turn(append) < 40);
    assert.deepEqual(contentOf(harness.recovered()), contentOf(harness));
  });

test("a write that the barrier has missed is not taken for the log's string", () => {
  const harness = planted();
  const untracked = new Function("object", 'object.text = "x" + object.text');
  harness.turn(appends["a property"]!);
  untracked(harness.root["plain"]);
  harness.turn(appends["a property"]!);
  assert.deepEqual(contentOf(harness.recovered()), contentOf(harness));
});

test("random changes, failed turns and snapshots in slices leave the same strings in a recovery", () => {
  for (let seed = 1; seed <= 12; seed++) {
    const random = new Random(seed);
    const harness = planted(seed % 2 === 0 ? 50 : 1_100);
    const next = (text: string | undefined = ""): string =>
      random.chance(80)
        ? `${text}${random.below(99)}`
        : random.from(["short", long("l"), long("m"), text.slice(0, -1)]);
    const key = (): string => random.from(["k0", "k1", "k49", "k1099"]);
    const changes: ((root: any) => unknown)[] = [
      ({ chat }) => (chat.text = next(chat.text)),
      ({ chat }) => (chat.secret = next(chat.secret)),
      ({ plain }) => (plain.text = next(plain.text)),
      ({ plain }) => (random.chance(50) ? delete plain.text : (plain.other = next(plain.other))),
      ({ error }) => (error.message = next(error.message)),
      ({ map }, k = key()) => map.set(k, next(map.get(k))),
      ({ map }, k = key()) => (random.chance(70) ? map.set(k, long("m") + random.below(9)) : map.delete(k)),
      ({ record }, k = key()) => (random.chance(90) ? (record[k] = next(record[k])) : delete record[k]),
      ({ list }, at = random.below(3)) => (list[at] = next(list[at])),
      ({ list }) => (list[list.length - 1] = next(list.at(-1))),
      ({ list }) =>
        random.from([() => list.shift(), () => list.pop(), () => list.reverse(), () => list.unshift(long("l"))])(),
      ({ list }) => list.push(next(long("l"))),
    ];
    const change = (root: any): void => {
      for (let count = 1 + random.below(6); count > 0; count--) random.from(changes)(root);
    };
    const follower = harness.follower();
    for (let turn = 0; turn < 150; turn++) {
      if (turn % 7 === 0) follower.catchUp();
      if (random.chance(90)) harness.turn(change);
      else assert.throws(() => harness.turn((root) => (change(root), (root["bad"] = { run() {} }))), /a function/);
    }
    assert.deepEqual(contentOf(follower.finish()), contentOf(harness), `seed ${seed}`);
    assert.deepEqual(contentOf(harness.recovered()), contentOf(harness), `seed ${seed}`);
    assert.deepEqual(contentOf(harness.recoveredFromSnapshot(30_000, change)), contentOf(harness), `seed ${seed}`);
  }
});

test("a field whose large collection is replaced by copies is named once, and one that is computed anew is not", () => {
  const notes: string[] = [];
  const numbers = (from: number): number[] => Array.from({ length: 300 }, (_, i) => from + i);
  const chat = Object.assign(new Chat(), {
    items: numbers(0),
    report: numbers(0),
    state: { byId: new Set(numbers(0)) },
  });
  const harness = HeapHarness.planted({ chat });
  Object.assign(harness.heap, { note: ({ message }: { message: string }) => notes.push(message) });
  harness.heap.watchReplacedCollections();
  for (let i = 1; i <= 12; i++)
    harness.turn(() => {
      chat.items = [...chat.items, -i];
      chat.report = numbers(1_000 * i);
      chat.state = { ...chat.state, byId: new Set([...chat.state.byId, -i]) };
    });
  assert.deepEqual(
    notes.map((note) => note.split(" ")[0]),
    ["Chat.items", "Chat.state.byId"],
  );
});
