/**
 * Goal: `persistent(Class, { encode, decode })` makes values of any class part of the state: they come back equal, keep their identity, and whatever cannot come
 * back is refused when it is stored. Method: each value is planted, recovered from the log and from a snapshot; refusals name the place and the call to correct.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { persistent } from "#maceken/heap/classes/persistent.js";
import { HeapHarness } from "../lib/heap-harness.ts";

/** Keeps its state where the heap does not look, as polyfills do. */
const hidden = new WeakMap<object, string>();
function Amount(this: object, text: string): void {
  hidden.set(this, text);
}
Amount.prototype.toString = function (this: object) {
  return hidden.get(this);
};
const AmountClass = Amount as unknown as { new (text: string): object; readonly prototype: object };
persistent(AmountClass, { encode: String, decode: (text) => new AmountClass(text) });

class Price {
  readonly amount: object;
  readonly #currency: string;
  constructor(amount: object, currency: string) {
    this.amount = amount;
    this.#currency = currency;
  }
  get currency() {
    return this.#currency;
  }
}
persistent(Price, {
  encode: (price) => ({ amount: price.amount, currency: price.currency }),
  decode: ({ amount, currency }) => new Price(amount, currency),
});

/** A list that never changes, of objects that do. */
class Items {
  readonly items: readonly object[];
  constructor(items: readonly object[]) {
    this.items = items;
  }
}
persistent(Items, { encode: ({ items }) => items, decode: (items) => new Items(items) });

const amount = (text: string) => new AmountClass(text);

/** The heap after a restart with the log alone, and with a snapshot and the log since. */
function restarted(harness: HeapHarness): HeapHarness[] {
  return [harness.recovered(), harness.recoveredFromSnapshot(20, () => {})];
}

describe("values of classes that were declared with `persistent`", () => {
  it("come back equal, as one object wherever they were one", () => {
    const one = amount("0.1");
    const harness = HeapHarness.planted({
      one,
      list: [one, amount("2")],
      map: new Map<object | string, object>([[one, one]]),
      set: new Set([one]),
    });
    for (const { root } of [harness, ...restarted(harness), harness.recovered().recovered()]) {
      assert.equal(String(root["one"]), "0.1");
      const list = root["list"] as object[];
      assert.ok(list[0] instanceof AmountClass);
      assert.equal(list[0], root["one"]);
      assert.equal(String(list[1]), "2");
      assert.equal((root["map"] as Map<object, object>).get(list[0]), list[0]);
      assert.ok((root["set"] as Set<object>).has(list[0]));
    }
  });

  it("may be replaced, and be keys that are added and deleted, also after a restart", () => {
    let harness = HeapHarness.planted({ total: amount("0"), map: new Map<unknown, unknown>([["first", 1]]) });
    for (let i = 1; i <= 3; i++) {
      harness.turn((root) => {
        root["total"] = amount(String(i));
        const map = root["map"] as Map<unknown, unknown>;
        for (const key of map.keys()) if (typeof key === "object") map.delete(key);
        map.set(root["total"], i).set("last", i);
      });
      harness.undone((root) => {
        root["total"] = amount("undone");
        (root["map"] as Map<unknown, unknown>).clear();
      });
      harness = i === 2 ? restarted(harness)[1]! : harness.recovered();
      const { total, map } = harness.root as { total: object; map: Map<unknown, unknown> };
      assert.equal(String(total), String(i));
      assert.deepEqual([...map.keys()].map(String), i === 1 ? ["first", "1", "last"] : ["first", "last", String(i)]);
      assert.equal(map.get(total), i);
    }
  });

  it("may contain each other and objects of the state", () => {
    const item: Record<string, unknown> = { count: 1 };
    const items = new Items([item, new Items([])]);
    item["within"] = items;
    const harness = HeapHarness.planted({ price: new Price(amount("9.99"), "EUR"), items, item });
    harness.turn((root) => void ((root["item"] as { count: number }).count = 2));
    for (const { root } of restarted(harness)) {
      const { price, items, item } = root as { price: Price; items: Items; item: { count: number; within: Items } };
      assert.equal(`${price.amount} ${price.currency}`, "9.99 EUR");
      assert.ok(price instanceof Price && items instanceof Items && items.items[1] instanceof Items);
      assert.equal(items.items[0], item);
      assert.equal(item.within, items);
      assert.equal(item.count, 2);
    }
  });

  it("may be in the heaps of two nodes", () => {
    const zero = amount("0");
    const [a, b] = [HeapHarness.planted({ zero }), HeapHarness.planted({ zero })];
    for (const { root } of [...restarted(a), ...restarted(b)]) assert.equal(String(root["zero"]), "0");
  });
});

/** Makes constructors that share one prototype, and name them in each value, as decimal.js does. */
const shared = { toString: (): string => "shared" };
function clone(): { new (text: string): { text: string }; readonly prototype: object } {
  function Clone(this: object, text: string) {
    Object.assign(this, { text, constructor: Clone });
  }
  Clone.prototype = shared;
  return Clone as never;
}
const [First, Second, Third] = [clone(), clone(), clone()];
persistent(First, { encode: (value) => (value as { text: string }).text, decode: (text) => new First(text) });
persistent(Object.assign(Third, { persistentName: "Third" }), {
  encode: (value) => (value as { text: string }).text,
  decode: (text) => new Third(text),
});

class Odd {
  readonly encoded: unknown;
  readonly decoded: unknown;
  constructor(encoded: unknown, decoded?: unknown) {
    this.encoded = encoded;
    this.decoded = decoded;
  }
}
class Heir extends Price {}
let changed: Record<string, number> = {};
persistent(Odd, {
  encode: ({ encoded }) => (typeof encoded === "function" ? (encoded() as unknown) : encoded),
  decode: (encoded) => (encoded === "nothing" ? (undefined as never) : new Odd(encoded)),
});
class Twin {}
const OtherTwin = { Twin: class {} }.Twin;
for (const type of [Twin, OtherTwin])
  persistent(Object.assign(type, { persistentName: "Twin" }), { encode: () => 0, decode: () => new type() });

describe("a value that could not come back", () => {
  const cases: Record<string, [() => unknown, RegExp]> = {
    "`encode` throws": [
      () =>
        new Odd(() => {
          throw new Error("no");
        }),
      /^at\.value is a value for which `encode` of persistent\(Odd, …\) threw Error: no$/,
    ],
    "`decode` returns something else": [
      () => new Odd("nothing"),
      /`decode` of persistent\(Odd, …\) returned something else/,
    ],
    "`encode` returns what cannot be stored": [
      () => new Odd({ a: [() => 1] }),
      /^at\.value\.encoded\.a\[0\] is a function$/,
    ],
    "`encode` changes the state": [
      () => new Odd(() => changed["n"]!++),
      /whose `encode` or `decode` changed the state/,
    ],
    "it is of a subclass": [
      () => new Heir(amount("1"), "EUR"),
      /an instance of Heir, which `decode` of persistent\(Price, …\) would bring back as Price/,
    ],
    "it is of another constructor with the same prototype": [
      () => new Second("2"),
      /an instance of another class Clone/,
    ],
    "two classes have its name": [() => new Twin(), /one of several classes with the name Twin/],
  };
  for (const [what, [make, message]] of Object.entries(cases)) {
    it(`is refused, and the turn undone: ${what}`, () => {
      const harness = HeapHarness.planted({ at: { value: null }, changed: { n: 1 } });
      changed = harness.root["changed"] as Record<string, number>;
      assert.throws(
        () => harness.turn((root) => Object.assign(root["at"] as object, { value: make() })),
        (error: { code: string; message: string; remedy: string }) => {
          assert.equal(error.code, "MK_VALUE_NOT_PERSISTENT");
          assert.match(error.message, message);
          return true;
        },
      );
      assert.deepEqual(harness.root, { at: { value: null }, changed: { n: 1 } });
      assert.deepEqual(harness.recovered().root, harness.root);
    });
  }

  it("comes back if the constructor with the same prototype was declared too", () => {
    const { root } = HeapHarness.planted({ values: [new First("1"), new Third("3")] }).recovered();
    assert.deepEqual(
      (root["values"] as object[]).map((value) => value.constructor),
      [First, Third],
    );
  });
});

describe("a call of `persistent`", () => {
  const codec = { encode: () => 0, decode: () => ({}) as never };
  it("is refused where it cannot work", () => {
    class Stored {
      n = 1;
    }
    HeapHarness.planted({ stored: new Stored() });
    for (const [type, message] of [
      [Stored, /persistent\(Stored, …\) was called when instances of the class had been stored/],
      [Map, /a Map is stored as it is/],
      [new Function("return class {}")(), /a class without a name/],
      [{ x: class {} }.x, /a class called x, as a minifier names classes/],
      [() => 1, /something else than a class/],
      [undefined, /something else than a class/],
    ] as [never, RegExp][])
      assert.throws(() => persistent(type, codec), { code: "MK_CODEC_INVALID", message });
    assert.throws(() => persistent(class Right {}, {} as never), {
      code: "MK_CODEC_INVALID",
      message: /`encode` and `decode`/,
    });
  });

  it("counts once for a class", () => {
    persistent(AmountClass, codec);
    assert.equal(String(HeapHarness.planted({ one: amount("1") }).recovered().root["one"]), "1");
  });
});

it("the audit of a test finds a value that was changed after it was stored", () => {
  const price = { amount: 1 };
  const { heap } = HeapHarness.planted({ at: { odd: new Odd(price), other: new Odd(1) } });
  const audit = heap.openAudit(true);
  audit.everything();
  assert.deepEqual(audit.takeFound(), []);
  const { odd } = (heap.root as { at: { odd: Odd } }).at;
  new Function("odd", "odd.encoded = { amount: 2 }")(odd);
  audit.everything();
  const [found, ...others] = audit.takeFound();
  assert.deepEqual(others, []);
  const { message, remedy } = heap.untrackedWriteError(found!);
  assert.match(message, /^at\.odd \(Odd\) was changed/);
  assert.match(remedy, /Put a new Odd there/);
});
