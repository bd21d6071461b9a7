/**
 * Goal: calls that 0.8.0 has suspended in and before `catch` and `finally` blocks resume rightly, also with the newest `defaults`,
 * and 0.8.0 finishes those of today. Method: one directory that the versions take in turn.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releasesSince } from "../fixtures/releases.ts";
import { newestDefaults } from "../lib/defaults.ts";
import { eventually, Installation } from "../lib/installation.ts";

const program = (defaults: string): string => `import { app, ref, Rejection, Service } from "maceken";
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
export default app({ version: 1, defaults: "${defaults}" }).service("desk", () => new Desk());
`;

const released = new Installation(releasesSince("0.8.0").find(({ version }) => version === "0.8.0")!, "0.6.0");
const newest = new Installation("newest", "0.6.0");

async function run(installation: Installation, defaults: string, data: string) {
  writeFileSync(join(installation.directory, "desk.ts"), program(defaults));
  const node = await installation.node("desk.ts", "desk", data);
  const call = async (method: string, ...args: unknown[]): Promise<any> => {
    const { status, body } = await node.post(`desk/${method}`, args);
    assert.equal(status, 200, JSON.stringify(body));
    return body;
  };
  return { call, node };
}

const forms = ["beforeBlock", "jumps", "inNestedBlocks", "inCatch"];
const notes = { inNestedBlocks: ["a", "b"], inCatch: ["first", "r1", "finally"] };

for (const [title, from, to, defaults, expected] of [
  [
    "with the newest defaults",
    released,
    newest,
    newestDefaults,
    { notes: { ...notes, beforeBlock: ["refund r1"] }, cents: 100 },
  ],
  ['with "0.8"', released, newest, "0.8", { notes, cents: 100 }],
  ["after a rollback", newest, released, "0.8", { notes: { ...notes, inNestedBlocks: ["b", "b"] }, cents: -400 }],
] as const)
  test(`calls resume in and before their blocks ${title}`, async () => {
    const data = join(released.directory, title.replace(/\W/g, ""));
    const before = await run(from, "0.8", data);
    for (const form of forms) await before.call("start", form);
    await eventually("the last call waits", async () => (await before.call("look")).notes.inCatch !== undefined);
    await before.node.kill();
    const { call, node } = await run(to, defaults, data);
    for (const form of forms) await call("go", form);
    await eventually("the last call ends", async () => (await call("look")).notes.inCatch.length === 3);
    assert.deepEqual(await call("look"), expected);
    await node.kill();
    const isWarned = /Desk\.beforeBlock, which has not sent it again/.test(node.process.stdout + node.process.stderr);
    assert.equal(isWarned, to === newest && defaults === "0.8");
  });
