/**
 * Goal: what a later version adds to the protocol reaches only peers that have said they skip what they do not know, and costs those nothing. Method: a
 * frame that no version knows, planted into the sender. Against a node of the first release: test/compatibility/nodes.long.test.ts.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref, Service, type Messages, type Ref } from "#maceken/index.js";
import { plantAddition } from "../lib/addition.ts";
import { TestWorld } from "../lib/test-world.ts";

class Counter extends Service {
  static readonly messages: Messages<Counter> = { pass: true, add: true };
  readonly other: Ref<Counter>;
  n = 0;
  constructor(other: string) {
    super();
    this.other = ref<Counter>(`${other}/counter` as never);
  }
  pass() {
    for (let i = 0; i < 3; i++) this.other.add(1);
  }
  add(by: number) {
    this.n += by;
  }
}

test("a frame that the peer does not know is sent to who skips it, and changes nothing there", (t) => {
  const addition = plantAddition();
  t.after(addition.remove);
  const test = new TestWorld();
  const [a, b] = ["ab", "ba"].map(([name, other]) =>
    test.node(
      name!,
      app({ version: 1 }).service("counter", () => new Counter(other!)),
      [other!],
    ),
  ) as [ReturnType<TestWorld["node"]>, ReturnType<TestWorld["node"]>];
  test.pass(500);
  for (const node of [a, b]) node.call("counter.pass");
  test.pass(500);
  assert.deepEqual([...addition.sentTo].sort(), ["a", "b"]);
  assert.deepEqual([a.service<Counter>("counter").n, b.service<Counter>("counter").n], [3, 3]);
  assert.deepEqual(
    [a, b].flatMap(({ node }) => node.notes.filter(({ level }) => level !== "info").map(({ message }) => message)),
    [],
  );
});
