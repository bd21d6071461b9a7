/** Goal: a line of `maceken log` says something of all that it is about, however long one part is. Method: changes of every kind, in a line of 60 columns. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { long, phrase } from "#maceken/observe/format/phrase.js";

test("what is long shares the room, what is short is whole", () => {
  const state = `TimerState { id: 1, service: Orders { customers: [Array (3)] }, method: "expire" }`;
  const lines: [string, string][] = [
    [
      phrase`orders.expiry: ${long(state)} -> ${long("undefined")}`.within(60),
      "orders.expiry: TimerState { id: 1, service: Or… -> undefined",
    ],
    [
      phrase`orders.expiry: ${long("undefined")} -> ${long(state)}`.within(60),
      "orders.expiry: undefined -> TimerState { id: 1, service: Or…",
    ],
    [
      phrase`a.b: ${long(state)} -> ${long(state)}`.within(60),
      "a.b: TimerState { id: 1, serv… -> TimerState { id: 1, serv…",
    ],
    [phrase`a.b at ${3}: ${long("x\n  y")}`.within(60), "a.b at 3: x y"],
    [phrase`${"a".repeat(70)}: ${long(state)}`.within(60), `${"a".repeat(59)}…`],
  ];
  for (const [line, expected] of lines) {
    assert.ok(line.length <= 60, line);
    assert.equal(line, expected);
  }
  assert.equal(phrase`a: ${long(state)}`.text, `a: ${state}`);
});
