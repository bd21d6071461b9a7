/** Goal: a dial finds a peer at any of its addresses, and ends with exactly one event. Method: a wire whose connections the test decides. */
import assert from "node:assert/strict";
import { Socket } from "node:net";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Dial } from "#maceken/transport/dial.js";
import type { DialTarget } from "#maceken/transport/transport.js";
import { plainWire, type Wire } from "#maceken/transport/wire.js";
import { until } from "../lib/until.ts";

function dialling(more: Partial<DialTarget> = {}) {
  const tries = new Map<string, { readonly socket: Socket; answer(key: string): void }>();
  const events: string[] = [];
  const wire: Wire = {
    server: plainWire.server,
    connect({ host }, connected) {
      const socket = new Socket();
      tries.set(host, { socket, answer: (key) => connected(socket, key) });
      return socket;
    },
  };
  const target: DialTarget = { host: "a", port: 1, fallback: { hosts: ["b", "c"], key: "right" }, ...more };
  const dial = new Dial(wire, () => {}, target, {
    connected: (_, key) => events.push(`connected to ${key}`),
    failed: (reason) => events.push(reason),
  });
  const refuse = (host: string): Promise<void> => {
    tries.get(host)!.socket.destroy(new Error(`${host} refuses`));
    return setImmediate();
  };
  return { dial, tries, events, refuse };
}

test("an address that stays silent is not given up, but the next one is tried beside it", async () => {
  const { tries, events } = dialling();
  assert.deepEqual([...tries.keys()], ["a"]);
  await until("b is tried", () => tries.has("b"));
  assert.equal(tries.get("a")!.socket.destroyed, false);
  tries.get("b")!.answer("right");
  await setImmediate();
  assert.deepEqual(events, ["connected to right"]);
  assert.deepEqual([tries.get("a")!.socket.destroyed, tries.get("b")!.socket.destroyed], [true, false]);
});

test("a dial fails once, with the reason for each address; another node at a further address does not count", async () => {
  const { tries, events, refuse } = dialling({ obstacle: "it is far away" });
  await refuse("a");
  tries.get("b")!.answer("wrong");
  await setImmediate();
  assert.deepEqual(events, []);
  await refuse("c");
  assert.deepEqual(events, ["it is far away: a refuses, another node answers at b, c refuses"]);
});

test("the key at the first address is left to the kernel to judge", () => {
  const { tries, events } = dialling();
  tries.get("a")!.answer("unexpected");
  assert.deepEqual(events, ["connected to unexpected"]);
});

test("an aborted dial tries nothing more, and fails only if it is given a reason", async () => {
  for (const reason of ["it has moved", undefined]) {
    const { dial, tries, events } = dialling();
    dial.abort(reason === undefined ? undefined : new Error(reason));
    await setImmediate();
    assert.deepEqual([[...tries.keys()], events], [["a"], reason === undefined ? [] : [reason]]);
  }
});
