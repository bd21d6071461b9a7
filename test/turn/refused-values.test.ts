/**
 * Goal: who hands over a value that cannot be sent or kept is told which, by the name that it has for the program. Method: a service that
 * does it in each place there is; the words of the error are compared.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError, ref, Rejection, type Service } from "#maceken/index.js";
import { TestWorld } from "../lib/test-world.ts";
import { appOf, script, Scripted, type Self } from "../lib/services.ts";

class Item {
  n = 1;
}
const item = (): Record<string, unknown> => ({ list: [0, new Item()] });
const call = (): number => 1;
const idle = script(() => {});

const places: Record<string, [(shop: Self) => unknown, string]> = {
  answer: [() => new Item(), "shop.run: answer is an instance of Item"],
  inAnswer: [item, "shop.run: answer.list[1] is an instance of Item"],
  itself: [(shop) => shop, "shop.run: answer is a service; send ref(this) instead"],
  timer: [(shop) => shop.turn.schedule(shop.run, 1, idle), "shop.run: answer is a timer"],
  reply: [
    (shop) => [shop.turn.send(shop.run, idle)],
    "shop.run: answer[0] is a reply, which has a value where it is awaited",
  ],
  details: [
    () => {
      throw new Rejection("no", item());
    },
    "shop.run: error.details.list[1] is an instance of Item",
  ],
  message: [
    () => (ref<Service>("b/shop") as any).put(1, item()),
    "b/shop.put: arguments[1].list[1] is an instance of Item",
  ],
  toItself: [(shop) => void shop.turn.send(shop.runAfter, 1, idle, call), "shop.runAfter: arguments[2] is a function"],
  effect: [(shop) => void shop.turn.outside("mail", call), "outside mail: arguments[0] is a function"],
  timerArgument: [
    (shop) => void shop.turn.schedule(shop.runAfter, 1, 1, idle, [call]),
    "timer runAfter (1).args[2][0] is a function",
  ],
  field: [(shop) => void (shop.kept = { call }), "shop.kept.call is a function"],
  link: [
    (shop) => void (shop.kept = new URL("file:///")),
    "shop.kept is an instance of URL, a class the heap does not know (not compiled, or of the engine)",
  ],
};

test("a value that cannot be sent or kept is named as the program knows it", () => {
  const world = new TestWorld();
  const a = world.node("a", appOf({ shop: Scripted }).outside({ mail: () => 1 }));
  world.pass(10);
  for (const [name, [does, expected]] of Object.entries(places)) {
    const outcome = a.call("shop.run", [script(does)]);
    assert.ok(!outcome.ok, name);
    assert.equal(outcome.error.message.replace(/ \(\d+\)/, " (1)"), expected);
  }
});

test("who asks is told the call that makes the value storable, and so is the node's operator", () => {
  const world = new TestWorld();
  const a = world.node("a", appOf({ shop: Scripted }));
  const outcome = a.call("shop.run", [script(places["link"]![0])]);
  const remedy = /persistent\(URL, \{ encode/;
  assert.ok(!outcome.ok && outcome.error instanceof MaceKenError);
  assert.match(outcome.error.remedy, remedy);
  assert.ok(a.node.notes.some(({ fields }) => remedy.test(String((fields as { remedy?: string })?.remedy))));
});
