/**
 * Goal: messages for one method stay in order while a deferred one waits for a list (K4). Method: one kernel, whose upgrade opens a guard
 * and adds a list that takes several turns to build.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, list, type Messages, ref, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

class Item extends Service {
  static readonly messages: Messages<Item> = { make: { creates: true } };
  static lists: Partial<typeof lists> = {};
  constructor(_id: string) {
    super();
  }
  make() {}
}

const lists = { all: list((_: object) => ({ group: [], order: 0, row: 0 })) };

/** What the desk sends itself when the upgrade opens it. */
let sendAtUpgrade: (desk: ReturnType<typeof ref<Desk>>) => void;

class Desk extends Service {
  static readonly messages: Messages<Desk> = {
    note: { guard: (desk) => desk.isOpen, otherwise: "defer" },
    setOpen: true,
    read: { readOnly: true },
  };
  isOpen = false;
  notes: string[] = [];
  upgraded() {
    this.isOpen = true;
    sendAtUpgrade(ref<Desk>("node/desk"));
  }
  note(text: string) {
    this.notes.push(text === "count" ? `${lists.all().count()} items` : text);
  }
  setOpen(isOpen: boolean) {
    this.isOpen = isOpen;
  }
  read() {
    return this.notes.join(", ");
  }
}

function appOf(version: number) {
  Item.lists = version === 1 ? {} : lists;
  return app({ version })
    .service("desk", () => new Desk())
    .keyed("items/:id", Item);
}

function upgradedNode(limits = {}): KernelOnFiles {
  const node = new KernelOnFiles(appOf(1), { audit: "off", limits: { turnsPerStep: 1, ...limits } });
  for (let id = 0; id < 1_500; id++) node.ask(`${nameOfPath(["items", String(id)])}.make`);
  for (const text of ["count", "deferred"]) node.ask("desk.note", [text]);
  node.settle();
  node.restart(appOf(2), { settles: false });
  return node;
}

test("deferred messages, new messages and requests stay behind a deferred one that waits for a list", () => {
  sendAtUpgrade = (desk) => void desk.note("new");
  const node = upgradedNode();
  node.call("desk.note", ["request"]);
  assert.match(node.call("desk.read") as string, /^1500 items, deferred, (new, request|request, new)$/);
});

test("if the guard closes meanwhile, the new messages are deferred, and do not hold up the one that opens it", () => {
  sendAtUpgrade = (desk) => {
    void desk.setOpen(false);
    void desk.note("new");
    void desk.setOpen(true);
    void desk.note("last");
  };
  const node = upgradedNode();
  node.settle();
  assert.equal(node.call("desk.read"), "1500 items, deferred, new, last");
});

test("a request that has waited too long is refused, and does not overtake", () => {
  sendAtUpgrade = () => {};
  const node = upgradedNode();
  const outcome = node.ask("desk.note", ["request"]);
  node.settleUntil(() => node.kernel.queue.requests.postponedCount > 0);
  node.step(11_000);
  node.settle();
  assert.match(JSON.stringify(outcome(), ["error", "message"]), /an earlier message for desk\.note still waits/);
  assert.equal(node.call("desk.read"), "1500 items, deferred");
});

test("messages that run while memory is short do not overtake", () => {
  sendAtUpgrade = (desk) => {
    for (let count = 0; count < 300; count++) void desk.setOpen(true);
    void desk.note("new");
  };
  const node = upgradedNode({ backlogBytes: 1_000 });
  node.setMemory({ shortage: "the heap is full", isPaused: true, mayFinish: true });
  assert.ok(node.kernel.state.local.size <= 1, "the backlog has drained during the pause");
  node.setMemory({ shortage: undefined, isPaused: false });
  assert.equal(node.call("desk.read"), "1500 items, deferred, new");
});
