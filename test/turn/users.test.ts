/**
 * Goal: what a request brings beside its arguments holds over crashes: its user, the answers that its caller can take, and that it may only
 * read. Method: services on simulated nodes that are killed in between.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { app, Service, type Messages } from "#maceken/index.js";
import { callerOf } from "#maceken/node/http/user.js";
import { codeOf, TestWorld } from "../lib/test-world.ts";

interface User {
  readonly id: string;
  readonly role: string;
}

class Desk extends Service<{}, User> {
  static readonly messages: Messages<Desk> = {
    wait: true,
    open: true,
    enter: { guard: (desk) => desk.isOpen, otherwise: "defer" },
    add: true,
    addLater: true,
    read: { readOnly: true },
    write: { readOnly: true },
    await: { readOnly: true },
    callWrite: true,
  };
  isOpen = false;
  readonly seen: unknown[] = [];

  async wait(): Promise<string> {
    await this.turn.sleep(1_000);
    const first = this.turn.sender.user!;
    await this.turn.sleep(1_000);
    return `${first.role} ${this.turn.sender.user!.id}`;
  }
  open() {
    this.isOpen = true;
  }
  enter(): string {
    return this.turn.sender.user!.id;
  }
  add(value: unknown): unknown {
    this.seen.push(value);
    return value;
  }
  async addLater(value: unknown): Promise<unknown> {
    this.seen.push(value);
    await this.turn.sleep(1);
    return value;
  }
  read(): number {
    return this.seen.length;
  }
  write(): number {
    this.seen.push(0);
    return this.seen.length;
  }
  async await(): Promise<number> {
    await this.turn.sleep(1);
    return 1;
  }
  callWrite(): number {
    return this.write();
  }
}

const desk = app({ version: 1 }).service("desk", () => new Desk());
const ann = callerOf({ id: "ann", role: "clerk" } satisfies User);

test("a handler knows its user behind each await, also after a crash, and a message that had to wait does too", () => {
  const node = new TestWorld().node("a", desk);
  const waiting = node.ask("desk.wait", [], { caller: ann, key: "1" });
  const entering = node.ask("desk.enter", [], { caller: ann, key: "2" });
  node.test.pass(50);
  node.restart();
  node.value("desk.open");
  node.test.pass(1_500);
  node.restart();
  node.test.pass(3_000);
  assert.deepEqual(node.answerOf(waiting), { ok: true, value: "clerk ann" });
  assert.deepEqual(node.answerOf(entering), { ok: true, value: "ann" });
});

test("keys and the answers of sessions belong to their user, after a crash too", () => {
  const node = new TestWorld().node("a", desk);
  const add = (value: number, user?: string): unknown =>
    node.call("desk.add", [value], { key: "1", caller: user === undefined ? undefined : callerOf(user) });
  for (const [value, user] of [
    [1, undefined],
    [2, "ann"],
    [3, "bob"],
    [4, 'ann" 1'],
    [5, `${"a token ".repeat(100)}1`],
    [6, `${"a token ".repeat(100)}2`],
  ] as const) {
    assert.deepEqual(add(value, user), { ok: true, value });
    node.restart();
    assert.deepEqual(add(value, user), { ok: true, value });
  }
  const again = { key: "1", caller: ann };
  assert.deepEqual(node.call("desk.add", [2], again), { ok: true, value: 2 }, "a text is the `id` of an object");
  assert.equal(codeOf(node.call("desk.add", [7], again)), "MK_KEY_REUSED");
  for (const key of node.kernel.state.keys.keys()) assert.ok(key.length < 100, key);
  const session = { id: "s", number: 1, acknowledged: 0 };
  assert.equal(codeOf(node.call("desk.add", [6], { session, caller: ann })), "ok");
  assert.equal(codeOf(node.call("desk.add", [6], { session, caller: callerOf("bob") })), "MK_KEY_REUSED");
});

test("an answer that its caller cannot take undoes the request's first turn, and frees the key", () => {
  const node = new TestWorld().node("a", desk);
  const accepts = (value: unknown): MaceKenError | undefined =>
    value === "no" ? new MaceKenError("MK_HTTP_NOT_ACCEPTABLE", "not this") : undefined;
  const before = node.value("desk.read");
  assert.equal(codeOf(node.call("desk.add", ["no"], { accepts, key: "k" })), "MK_HTTP_NOT_ACCEPTABLE");
  assert.equal(node.value("desk.read"), before);
  assert.deepEqual(node.call("desk.add", ["yes"], { accepts, key: "k" }), { ok: true, value: "yes" });
  assert.deepEqual(node.call("desk.addLater", ["no"], { accepts }), { ok: true, value: "no" }, "it is too late");
});

test("a message that is declared readOnly changes nothing and waits for nothing; called as a method, it may write", () => {
  const node = new TestWorld().node("a", desk);
  const { executed } = node.kernel;
  assert.equal(node.value("desk.read"), 0);
  for (const method of ["write", "await"]) assert.equal(codeOf(node.call(`desk.${method}`)), "MK_READ_ONLY");
  assert.equal(node.value("desk.read"), 0);
  assert.equal(node.kernel.executed, executed);
  assert.equal(node.value("desk.callWrite"), 1);
});

test("a service for a key that a read-only message asks first leaves no trace, and may not write either", () => {
  const node = new TestWorld().node(
    "a",
    app({ version: 1 })
      .keyed("desks/:key", Desk as new (key: string) => Desk, { wasUnnamed: true })
      .http({ exactPaths: false }),
  );
  const { executed } = node.kernel;
  assert.equal(node.value("ann.read"), 0);
  assert.equal(codeOf(node.call("ann.write")), "MK_READ_ONLY");
  assert.equal(codeOf(node.call("ann.add", [1], { mustRead: true })), "MK_HTTP_METHOD");
  assert.equal(node.kernel.executed, executed);
  assert.equal(node.value("ann.add", 1), 1);
  assert.equal(node.call("ann.read", [], { mustRead: true }).value, 1);
});
