/**
 * Goal: a call that the last release has suspended is redone, or else refused with the name of the variable that it lacks, and then stays
 * as it is. Method: its node holds two calls at an effect that refuses an empty card, and this version takes the data with a fix.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ask, eventuallyAnswers } from "../fixtures/library-at-work.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { eventually, Installation } from "../lib/installation.ts";

const programWith = (card: string): string => `import { app, effect, Service } from "maceken";
const effects = {
  charge: effect(async (_, card, order) => {
    if (card === "") throw new Error("no card");
    return card + " " + order.cents;
  }, { tries: 1 }),
};
export class Till extends Service {
  static messages = { start: true, look: true };
  card = "visa";
  mandate = "";
  receipts = [];
  start() { void this.kept(500); void this.lacking(700); }
  look() { return this.receipts; }
  async kept(cents) {
    const receipt = await this.turn.outside("charge", ${card}, { cents });
    this.receipts.push(receipt);
  }
  async lacking(cents) {
    const order = { cents };
    const receipt = await this.turn.outside("charge", ${card}, order);
    this.receipts.push(receipt);
  }
}
export default app({ version: 1, defaults: "0.9", failure: "hold" }).service("till", () => new Till()).outside(effects);
`;

test("a call of the last release is redone if it has kept the variables of its expression", async () => {
  const [released, newest] = [new Installation(lastRelease(), "0.6.0"), new Installation("newest", "0.6.0")];
  writeFileSync(join(released.directory, "till.ts"), programWith("this.mandate"));
  writeFileSync(join(newest.directory, "till.ts"), programWith("this.card"));
  const data = join(newest.directory, "data");
  const listOf = async (build: Installation, command: string): Promise<unknown[]> =>
    JSON.parse((await build.start(command, "ls", data, "--json").ended).stdout);
  const old = await released.node("till.ts", "till", data);
  await ask(old, "till/start");
  await eventually("both calls are held", async () => (await listOf(released, "dead")).length === 2);
  await old.kill();

  const node = await newest.node("till.ts", "till", data);
  const { code, stdout } = await newest.start("calls", "redo", data, "--service", "till", "--force").ended;
  assert.equal(code, 2, stdout);
  assert.match(stdout, /refused: its expression needs `order`, which the call has not kept/);
  await eventuallyAnswers(node, "till/look", ["visa 500"]);
  assert.deepEqual([(await listOf(newest, "dead")).length, (await listOf(newest, "calls")).length], [1, 1]);
  await node.kill();
});
