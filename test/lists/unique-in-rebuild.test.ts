/**
 * Goal: no turn enters an occupied group of a unique list whose new function has not reached its key yet. Method: a deployment changes the
 * list from names to handles, and a request overtakes the rebuild.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, direct, list, type Messages, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

const byName = list(({ id, name }: User) => ({ group: [name], row: id }), { unique: true });
const byHandle = list(({ id, handle }: User) => ({ group: [handle], row: id }), { unique: true });

class User extends Service {
  static readonly messages: Messages<User> = { set: { creates: true }, read: { readOnly: true } };
  static lists = { login: byName };
  readonly id: string;
  name = "";
  handle = "";
  constructor(_org: string, id: string) {
    super();
    this.id = id;
  }
  read() {
    return "read";
  }
  set(name: string, handle: string) {
    this.name = name;
    this.handle = handle;
    return "set";
  }
}

class Org extends Service {
  static readonly messages: Messages<Org> = { set: true, who: { readOnly: true } };
  constructor(_name: string) {
    super();
  }
  set(name: string, handle: string) {
    return direct(User, "z", "1").set(name, handle);
  }
  who(login: string) {
    return User.lists.login(login).page().rows;
  }
}

function users(version: number, hasUpgrade = false) {
  User.lists = { login: version === 1 ? byName : byHandle };
  Reflect.deleteProperty(User.prototype, "upgraded");
  if (hasUpgrade) Object.defineProperty(User.prototype, "upgraded", { value() {}, configurable: true });
  return app({ version }).keyed("orgs/:org", Org).keyed("orgs/:org/users/:id", User, { needsOwner: false });
}

const org = nameOfPath(["orgs", "z"]);
const user = (owner: string, id: number): string => nameOfPath(["orgs", owner, "users", `${id}`]);

/** User 1 has the name "bob". The rebuild has many other keys to do first. */
function deployed(state: string, handles: readonly [string, string]): KernelOnFiles {
  let sleeps = false;
  const node = new KernelOnFiles(users(1), { sleepsNow: () => sleeps, audit: "off", limits: { turnsPerStep: 1 } });
  for (let id = 0; id < 400; id++) node.ask(`${user("a", id)}.set`, [`${id}`, `${id}`]);
  node.call(`${user("z", 1)}.set`, ["bob", handles[0]]);
  sleeps = state !== "awake";
  node.call(`${user("z", 2)}.set`, ["robert", handles[1]]);
  node.pass(1_000);
  assert.equal(node.kernel.state.keyed!.has(user("z", 1)), !sleeps);
  sleeps = false;
  node.restart(users(2, state === "due for an upgrade"), { settles: false });
  return node;
}

for (const state of ["awake", "asleep", "due for an upgrade"])
  for (const [role, target] of [
    ["the turn's own key", user("z", 1)],
    ["a callee", org],
  ])
    test(`${role}, ${state}, gets the group of its outdated row only if that is free`, () => {
      for (const [other, answer, holder] of [
        ["bob", "another key already has this value in the list users.login", "2"],
        ["rob", "set", "1"],
      ] as const) {
        const node = deployed(state, ["bobby", other]);
        assert.equal(node.call(`${target}.set`, ["bob", "bob"]), answer);
        assert.deepEqual(node.call(`${org}.who`, ["bob"]), [holder]);
      }
    });

test("a key may stay in a group in which the deployment has made a duplicate", () => {
  const node = deployed("awake", ["bob", "bob"]);
  assert.equal(node.call(`${user("z", 1)}.set`, ["bert", "bob"]), "set");
  assert.deepEqual(node.call(`${org}.who`, ["bob"]), ["1", "2"]);
});

for (const state of ["awake", "asleep"])
  test(`the restarted() of a read does not take the group of an outdated row, ${state}`, (t) => {
    const node = deployed(state, ["bobby", "bob"]);
    function restarted(this: User): void {
      if (this.name === "bob") this.handle = "bob";
    }
    Object.defineProperty(User.prototype, "restarted", { value: restarted, configurable: true });
    t.after(() => Reflect.deleteProperty(User.prototype, "restarted"));
    assert.equal(node.call(`${user("z", 1)}.read`), "read");
    assert.deepEqual(node.call(`${org}.who`, ["bob"]), ["2"]);
  });
