/**
 * Goal: calls that 0.8.0 has suspended in and before `catch` and `finally` blocks resume rightly. Method: the kept data of that
 * release, with a call of each form.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { olderData } from "../fixtures/older-data.ts";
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
