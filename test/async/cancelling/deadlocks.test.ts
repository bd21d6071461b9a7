/**
 * Goal: a cancelled join does not keep its `exclusive` group locked for ever, if the clean-up of an operand needs a message of that group.
 * Method: one key, whose call is cancelled while it has the lock.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type MaceKenError, type Messages, Service } from "#maceken/index.js";
import { callsOfKey } from "#maceken/keys/sleep/sleeper-operations.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";
import { joinKinds } from "./plan.ts";

type Kind = (typeof joinKinds)[number];
type CleanUp =
  "at once" | "later" | "sent before" | "in a nested join" | "with a time limit" | "beside a slow one" | "goes on";

const key = "carts.--1";
const hour = 3_600_000;

class Cart extends Service {
  static readonly messages = { checkOut: true, note: true, stop: true, read: true } as Messages<Cart>;
  static readonly exclusive = ["checkOut", "note"];
  readonly journal: string[] = [];
  job: Promise<unknown> | undefined;

  constructor(_id: string) {
    super();
  }
  async checkOut(kind: Kind, cleanUp: CleanUp): Promise<void> {
    this.job = this.prepare(kind, cleanUp);
    await this.job;
  }
  note(text: string): void {
    this.journal.push(text);
  }
  stop(): void {
    this.turn.cancel(this.job!);
  }
  read(): string[] {
    return this.journal;
  }

  private async prepare(kind: Kind, cleanUp: CleanUp): Promise<void> {
    const reserved = cleanUp === "in a nested join" ? this.prepare("race", "at once") : this.reserve(cleanUp);
    await Promise[kind as "all"]([this.pay(cleanUp === "beside a slow one" ? hour : 0), reserved]);
  }
  private async pay(cleanUpMs: number): Promise<void> {
    try {
      await this.turn.sleep(hour);
    } finally {
      if (cleanUpMs > 0) await this.turn.sleep(cleanUpMs);
    }
  }
  private async reserve(cleanUp: CleanUp): Promise<void> {
    const early = cleanUp === "sent before" ? this.turn.send(this.note, "released") : undefined;
    try {
      await this.turn.sleep(hour);
    } catch (error) {
      if (cleanUp !== "goes on") await this.release(cleanUp, early);
      if (cleanUp !== "goes on") throw error;
    }
    await this.release(cleanUp, early);
  }
  private async release(cleanUp: CleanUp, early: PromiseLike<void> | undefined): Promise<void> {
    if (cleanUp === "later") await this.turn.sleep(1_000);
    const reply = early ?? this.turn.send(this.note, "released");
    try {
      await (cleanUp === "with a time limit" ? this.turn.within(1_000, reply as Promise<void>) : reply);
    } catch (error) {
      this.journal.push((error as MaceKenError).code);
    }
  }
}

/** Returns the error of the cancelled call after a minute, and then the journal. */
function cancelled(kind: Kind, cleanUp: CleanUp, byOperator = false): unknown[] {
  const node = new KernelOnFiles(app({ version: 1 }).keyed("carts/:id", Cart));
  const answer = node.ask(`${key}.checkOut`, [kind, cleanUp]);
  node.pass(10);
  const [{ token }] = callsOfKey(node.kernel.state, key) as [never];
  if (byOperator) node.operate({ kind: "cancelCallOfKey", name: key, token });
  else node.call(`${key}.stop`);
  node.pass(60_000);
  return [(answer()?.error as MaceKenError | undefined)?.code, ...(node.call(`${key}.read`) as string[])];
}

for (const cleanUp of ["at once", "later", "sent before", "in a nested join"] as const)
  test(`the message of the clean-up fails with MK_DEADLOCK, and the call ends: ${cleanUp}`, () => {
    for (const kind of joinKinds)
      for (const byOperator of [false, true])
        assert.deepEqual(cancelled(kind, cleanUp, byOperator), ["MK_CANCELLED", "MK_DEADLOCK"], kind);
  });

test("the message fails without waiting for the clean-up of other operands", () => {
  assert.deepEqual(cancelled("all", "beside a slow one"), [undefined, "MK_DEADLOCK"]);
});

test("a message is not refused if the call can end without it", () => {
  assert.deepEqual(cancelled("all", "with a time limit"), ["MK_CANCELLED", "MK_TIMED_OUT", "released"]);
  assert.deepEqual(cancelled("all", "goes on"), ["MK_CANCELLED", "released"]);
});
