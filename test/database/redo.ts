/**
 * Goal: `calls redo` works on a log in PostgreSQL, and the redo outlasts its machine. Method: a call is held at an effect on one machine, redone
 * with a fix on a second, whose provider never answers, and finished on a third.
 */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { call, Folder, type Started } from "../lib/harness.ts";
import type { PostgresPair } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";

const tillWith = (card: string): string => `import { app, effect, Service } from "maceken";
const effects = {
  charge: effect(async ({ idempotencyKey }, card: string) => {
    if (card === "") throw new Error("no card");
    console.log("charging " + idempotencyKey);
    if (process.env.TMPDIR!.endsWith("/b")) await new Promise(() => {});
    return card;
  }, { tries: 2 }),
};
export class Till extends Service<typeof effects> {
  static readonly messages = { start: true, look: { readOnly: true } } as const;
  receipts: string[] = [];
  start() { void this.pay(); }
  look() { return this.receipts; }
  async pay() {
    const receipt = await this.turn.outside("charge", "${card}");
    this.receipts.push(receipt);
  }
}
export default app({ version: 1 }).service("till", () => new Till()).outside(effects);
`;

export function testRedo(servers: () => PostgresPair): void {
  test("a redone effect keeps its new arguments and its key on the next machine", async () => {
    const folder = new Folder();
    const on = (machine: string, ...args: string[]): Started => {
      const TMPDIR = join(folder.path, machine);
      mkdirSync(TMPDIR, { recursive: true });
      return folder.start([...args, "--log", servers().url], { TMPDIR });
    };
    const run = (machine: string, card: string): Started => {
      folder.write("till.ts", tillWith(card));
      return on(machine, "run", "till.ts", "--name", "till", "--http", "0");
    };
    const keyOf = (node: Started): string | undefined => /^charging (.+)$/m.exec(node.stdout)?.[1];

    const first = run("a", "");
    await call(await first.url(), "/till/start");
    await until("the call is held", async () => /no card/.test((await on("a", "dead", "ls", "till").ended).stdout));
    await first.kill("SIGKILL");

    const second = run("b", "visa");
    await second.url();
    const redo = on.bind(undefined, "b", "calls", "redo", "till", "--method", "pay", "--force");
    await until("the call is redone", async () => /redid 1 call/.test((await redo().ended).stdout));
    await until("the provider is asked", () => keyOf(second) !== undefined);
    await second.kill("SIGKILL");

    const third = run("c", "visa");
    const url = await third.url();
    await until("it is paid", async () => (await call(url, "/till/look")).body.length > 0);
    assert.deepEqual([(await call(url, "/till/look")).body, keyOf(third)], [["visa"], keyOf(second)]);
    await third.kill("SIGKILL");
  });
}
