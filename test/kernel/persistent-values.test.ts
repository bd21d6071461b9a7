/**
 * Goal: values of classes that were declared with `persistent` can be wherever plain values can: in fields, arguments, answers, timers, effects, and keyed
 * requests. Method: two simulated nodes that hand such values to each other, crash and start again. What an older node sees is compared byte for byte.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Reader } from "#maceken/codec/reader.js";
import { readMessageValue } from "#maceken/codec/message-reader.js";
import { writeMessageValue } from "#maceken/codec/message-writer.js";
import { Writer } from "#maceken/codec/writer.js";
import { persistent } from "#maceken/index.js";
import { findLoss } from "#maceken/node/http/http-answer.js";
import { codeOf, TestWorld } from "../lib/test-world.ts";
import { appOf, Relay, script, Scripted } from "../lib/services.ts";

/** Not compiled, and without anything that the heap could see. */
const Cents = new Function(`
  const values = new WeakMap();
  return class Cents {
    constructor(count) { values.set(this, count); }
    get count() { return values.get(this); }
    plus(other) { return new Cents(this.count + other.count); }
  };`)() as { new (count: number): Cents; prototype: Cents };
interface Cents {
  readonly count: number;
  plus(other: Cents): Cents;
}
persistent(Cents, {
  encode: ({ count }) => count,
  decode: (count) => {
    if (typeof count !== "number") throw new Error("no number");
    return new Cents(count);
  },
});

const effects = { round: ([amount]: [Cents]): Cents => amount.plus(new Cents(1)) };
const addTip = script((_, amount: Cents, tips: Cents[]) => {
  assert.equal(tips[0], tips[1]);
  return amount.plus(tips[0]!);
});
const add: number = script((self, amount: Cents) => (self.kept = self.kept.plus(amount)));
const addLater = script(({ turn, run }, amount: Cents) => void turn.schedule(run, 1_000, add, amount));
const round = script(({ turn, kept }) => turn.outside("round", kept));
const total = script(({ kept }) => kept);

function world() {
  const test = new TestWorld();
  const b = test.node("b", appOf({ bank: Scripted }));
  const tills = appOf({ relay: Relay }).service("till", () => new Scripted(new Cents(0)));
  const a = test.node("a", tills.outside(effects), ["b"]);
  test.pass(100);
  return { test, a, b };
}

test("they are stored, sent, answered, kept by timers and given to effects, over crashes", () => {
  const { test, a, b } = world();
  const count = (value: unknown): number => (value as Cents).count;
  const tip = new Cents(2);
  const sum = a.value("relay.call", "b/bank.run", addTip, new Cents(10), [tip, tip]);
  assert.equal(count(a.value("till.run", add, sum)), 12);
  a.value("till.run", addLater, new Cents(100));
  a.restart();
  b.restart();
  assert.equal(count(a.value("till.run", total)), 12);
  test.pass(2_000);
  assert.equal(count(a.value("till.run", total)), 112);
  a.value("till.run", round);
  assert.equal(count(a.node.outside[0]!.args[0]), 112);
  const keyed = a.call("till.run", [total], { key: "k" });
  test.world.takeSnapshot(a.node);
  a.restart();
  assert.ok(keyed.ok);
  const again = a.call("till.run", [total], { key: "k" });
  assert.equal(again.ok && count(again.value), 112);
});

function bytesOf(value: unknown): Uint8Array {
  const writer = new Writer();
  writeMessageValue(writer, value, "value");
  return writer.copy();
}
const contentOf = (name: string, encoded: unknown): object => Object.assign(Object.create(null), { [name]: encoded });

test("a node of the first release reads an object with the content", () => {
  assert.deepEqual(bytesOf([new Cents(5)]), bytesOf([contentOf("persistent(Cents)", 5)]));
});

test("a node that has the class from another place finds it by its name", () => {
  const read = readMessageValue(new Reader(bytesOf(contentOf("persistent(other/place#Cents)", 5)))) as Cents;
  assert.ok(read instanceof Cents && read.count === 5);
});

test("a value that the receiver does not know, or cannot decode, is refused by its name, and the handler does not run", () => {
  const { a } = world();
  for (const [given, message] of [
    [
      contentOf("persistent(shop/x#Euros)", 5),
      /a Euros \(shop\/x#Euros\), for which this program does not call persistent\(Euros, …\)/,
    ],
    [contentOf("persistent(Cents)", "5"), /`decode` of persistent\(Cents, …\) threw Error: no number/],
  ] as const) {
    assert.throws(() => readMessageValue(new Reader(bytesOf({ given }))), message);
    const outcome = a.call("relay.forward", ["b/bank.run", addTip, given, [given, given]]);
    assert.equal(codeOf(outcome), "MK_ARGUMENTS_INVALID");
    assert.match(outcome.ok ? "" : outcome.error.message, message);
  }
  const seven = new Cents(7);
  assert.equal((a.value("relay.forward", "b/bank.run", addTip, seven, [seven, seven]) as Cents).count, 14);
});

test("in JSON they are what their `toJSON` returns, and cannot be there without one", () => {
  class Price extends Cents {
    toJSON(): string {
      return `${this.count / 100} €`;
    }
  }
  persistent(Price, { encode: ({ count }) => count, decode: (count) => new Price(count) });
  assert.equal(findLoss({ price: new Price(150) }, 10), undefined);
  assert.equal(findLoss({ price: new Cents(150) }, 10), "answer.price is a Cents, which has no method toJSON");
});
