/**
 * Goal: calls that releases have suspended in and before `catch` and `finally` blocks resume rightly. Method: the kept data of 0.8.0,
 * and a node of the last release, with a call of each form.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { olderData } from "../fixtures/older-data.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { eventually, Installation } from "../lib/installation.ts";
import { ask } from "../fixtures/library-at-work.ts";

const program = `import { app, ref, Rejection, Service } from "maceken";
export class Desk extends Service {
  static messages = { start: true, go: true, note: true, look: true };
  gates = new Map();
  notes = {};
  cents = 100;
  start(form) { void this.run(form); }
  go(form) { this.gates.get(form).resolve("r1"); }
  note(form, what) { (this.notes[form] ??= []).push(what); }
  look() { return { notes: this.notes, cents: this.cents }; }
  gate(form) {
    this.gates.set(form, this.turn.event());
    return this.gates.get(form);
  }
  send(form, what) { ref("desk/desk").note(form, what); }
  async run(form) {
    await this.turn.sleep(0);
    await this[form](form);
  }
  async beforeBlock(form) {
    let receipt;
    try {
      receipt = await this.gate(form);
      throw new Rejection("sold out");
    } catch (error) {
      if (receipt) this.send(form, "refund " + receipt);
      throw error;
    }
  }
  async inCatch(form) {
    try {
      throw new Rejection("sold out");
    } catch (error) {
      this.send(form, "first");
      this.send(form, await this.gate(form));
      throw error;
    } finally {
      this.send(form, "finally");
    }
  }
  async inNestedBlocks(form) {
    try {
      return;
    } finally {
      for (const item of ["a", "b"])
        try {
          if (item === "a") await this.gate(form);
          throw new Error(item);
        } catch (error) {
          this.send(form, error.message);
          continue;
        }
      throw new Rejection("late");
    }
  }
  async jumps(form) {
    for (const _ of [1])
      try {
        await this.gate(form);
        throw new Error("skipped");
      } catch {
        continue;
      }
    this.cents -= 500;
    throw new Rejection("too little money");
  }
}
export default app({ version: 1, failure: "answer" }).service("desk", () => new Desk());
`;

test("calls that 0.8.0 has suspended resume in and before their blocks", async () => {
  const newest = new Installation("newest", "0.6.0");
  writeFileSync(join(newest.directory, "desk.ts"), program);
  const node = await newest.node("desk.ts", "desk", olderData("compensations", "0.8.0"));
  for (const form of ["beforeBlock", "jumps", "inNestedBlocks", "inCatch"]) await ask(node, "desk/go", [form]);
  await eventually("the last call ends", async () => (await ask(node, "desk/look")).notes.inCatch.length === 3);
  const notes = { beforeBlock: ["refund r1"], inNestedBlocks: ["a", "b"], inCatch: ["first", "r1", "finally"] };
  assert.deepEqual(await ask(node, "desk/look"), { notes, cents: 100 });
  await node.kill();
});

const transfers = `import { app, ref, Rejection, Service } from "maceken";
export class Till extends Service {
  static messages = { start: true, go: true, refund: true, look: true };
  gates = new Map();
  refunds = [];
  receipt = "";
  cents = 100;
  start(form) { void this[form](form); }
  go(form) { this.gates.get(form).resolve(form); }
  refund(receipt) { this.refunds.push(receipt); }
  look() { return { refunds: this.refunds, cents: this.cents }; }
  gate(form) {
    this.gates.set(form, this.turn.event());
    return this.gates.get(form);
  }
  spend() {
    this.cents -= 500;
    throw new Rejection("too little money");
  }
  async sends(form) {
    let receipt;
    try {
      receipt = await this.gate(form);
      this.spend();
    } catch (error) {
      if (receipt) ref("till/till").refund(receipt);
      throw error;
    }
  }
  async awaits(form) {
    try {
      this.receipt = await this.gate(form);
      this.spend();
    } finally {
      await ref("till/till").refund(this.receipt);
    }
  }
}
export default app({ version: 1, defaults: "0.9" }).service("till", () => new Till());
`;

test("a call that the last release has suspended inside a try is undone, and refunds once", async () => {
  const [released, newest] = [new Installation(lastRelease(), "0.6.0"), new Installation("newest", "0.6.0")];
  for (const { directory } of [released, newest]) writeFileSync(join(directory, "till.ts"), transfers);
  const data = join(newest.directory, "data");
  const forms = ["sends", "awaits"];
  const old = await released.node("till.ts", "till", data);
  for (const form of forms) await ask(old, "till/start", [form]);
  await old.kill();
  const node = await newest.node("till.ts", "till", data);
  for (const form of forms) await ask(node, "till/go", [form]);
  await eventually("both calls refund", async () => (await ask(node, "till/look")).refunds.length >= 2);
  assert.deepEqual(await ask(node, "till/look"), { refunds: forms, cents: 100 });
  await node.kill();
});
