/**
 * Goal: sagas work between the newest build and each release, and no version retries a step that was settled for good.
 * Method: real processes with a bank whose steps fail before or after a change, and that counts its refunds.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { runnableReleases } from "../fixtures/releases.ts";
import { Installation, type RunningNode } from "../lib/installation.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const program = `
import { app, Service } from "maceken";
import { Sagas } from "maceken/services";
export class Bank extends Service {
  static readonly messages = { works: true, throws: true, changesAndThrows: true, refund: true, takeRefunds: true };
  charged = 0;
  refunds = 0;
  works() {}
  throws() {
    throw new Error("a bug");
  }
  async changesAndThrows() {
    this.charged++;
    await this.turn.sleep(1);
    this.throws();
  }
  refund() {
    this.refunds++;
  }
  takeRefunds() {
    const { refunds } = this;
    this.refunds = 0;
    return refunds;
  }
}
export class Shop extends Service {
  static readonly messages = { buy: true };
  constructor(sagas) {
    super();
    this.sagas = sagas;
  }
  async buy(to, method) {
    try {
      await this.sagas.run([{ run: { to, method, args: [] }, undo: { to, method: "refund", args: [] } }]);
      return "bought";
    } catch (error) {
      return error.code;
    }
  }
}
export default app({ version: 1, defaults: "0.9" })
  .service("bank", () => new Bank())
  .service("sagas", () => new Sagas())
  .service("shop", ({ sagas }) => new Shop(sagas));
`;

const newest = new Installation("newest", "0.1.0");
const data = scratchDirectory("sagas");

/** The saga's outcome, and the number of refunds that it has caused. */
async function buy(shop: RunningNode, bank: RunningNode, bankName: string, method: string): Promise<unknown[]> {
  const { body } = await shop.post("shop/buy", [`${bankName}/bank`, method]);
  return [body, (await bank.post("bank/takeRefunds", [])).body];
}

for (const release of runnableReleases()) {
  const installed = new Installation(release, "0.1.0");

  test(`sagas between ${release.version} and the newest build`, async () => {
    const [port] = (await freePorts(1)) as [number];
    for (const { directory } of [installed, newest]) writeFileSync(join(directory, "shop.ts"), program);
    const [oldData, newData] = [join(data, `old-${release.version}`), join(data, `new-${release.version}`)];
    const listens = ["--listen", `127.0.0.1:${port}`, "--peer", "new", "--accept", "any"];
    const old = await installed.node("shop.ts", "old", oldData, ...listens);
    const young = await newest.node("shop.ts", "new", newData, "--peer", `old=127.0.0.1:${port}`);
    assert.deepEqual(await buy(young, old, "old", "works"), ["bought", 0]);
    assert.deepEqual(await buy(old, young, "new", "works"), ["bought", 0]);
    assert.deepEqual(await buy(young, old, "old", "throws"), ["MK_PARKED", 0]);
    assert.deepEqual(await buy(young, old, "old", "changesAndThrows"), ["MK_HANDLER_FAILED", 1]);

    assert.deepEqual(await buy(young, young, "new", "throws"), ["MK_PARKED", 0]);
    await Promise.all([old.kill(), young.kill()]);
    for (const build of [newest, installed]) {
      const node = await build.node("shop.ts", "new", newData);
      const [answer] = await build.start("dead", "retry", newData, "--all", "--json").until(/\{[^]*\}/);
      const { done, cannotRun } = JSON.parse(answer);
      assert.deepEqual({ done, cannotRun }, { done: 0, cannotRun: 1 });
      await node.kill();
    }
  });
}
