/**
 * Goal: a function that changed while a call waited in it ends as it was, beside the new code, on the same objects. Method: two versions of a program with
 * private members and classes of its own, a real node, killed in between; the old module is listed as retired.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../lib/until.ts";
import { call, Folder } from "../lib/harness.ts";

const shop = (take: string, options: string): string => `import { app, Service, type Messages } from "maceken";
export class Sale {
  #amount: number;
  readonly who: string;
  constructor(who: string, amount: number) { this.who = who; this.#amount = amount; }
  text() { return this.who + this.#amount; }
  static isSale(value: unknown) { return value instanceof Sale; }
}
export class Shop extends Service {
  static readonly messages: Messages<Shop> = { take: true, tell: true, ready: { guard: (shop) => shop.isOpen, otherwise: "defer" }, open: true };
  isOpen = false;
  #sales: Sale[] = [];
  #count = 0;
  ready() {}
  open() { this.isOpen = true; }
  ${take}
  #note(sale: Sale) { this.#sales.push(sale); return this.#sales.length; }
  tell() { return [this.#count, this.#sales.map((sale) => sale.text() + (sale instanceof Sale) + Sale.isSale(sale))]; }
}
export default app({ ...${options} }).service("shop", () => new Shop());
`;
const v1 = `async take(who: string, amount: number) {
    const first = new Sale(who, amount);
    await this.turn.send(this.ready);
    this.#count += 10;
    this.#count++;
    const isOurs = first instanceof Sale && #count in this && Sale.isSale(first);
    const next = new Sale("old" + isOurs + this.#note(first), this.#count);
    this.#sales?.push(next);
  }`;
const v2 = `async take(who: string, amount: number) {
    await this.turn.sleep(1);
    this.#note(new Sale("new" + who, amount));
  }`;
const run = ["run", "shop.ts", "--name", "shop", "--data", "data", "--http", "0"];

test("a call that waits in a function that changes", async (t) => {
  const folder = new Folder();
  folder.write("package.json", JSON.stringify({ name: "shop", type: "module" }));
  folder.write("shop.ts", shop(v1, "{ version: 1 }"));
  let node = folder.start(run);
  void call(await node.url(), "/shop/take", "ann", 5).catch(() => {});
  await until("the call waits", async () => (await folder.run("calls", "ls", "data")).stdout.includes("shop.take"));
  await node.kill("SIGKILL");
  const fates = async (file: string): Promise<unknown> => {
    const tried = await folder.run("upgrade", "--dry-run", "data", file, "--json");
    return (JSON.parse(tried.stdout) as { suspended: unknown }).suspended;
  };
  const waits = { function: "Shop.take", await: 1, count: 1 };
  const why = "`await this.turn.send(this.ready)` is gone";

  await t.test("keeps the node from starting if its await is gone, and a dry run says why", async () => {
    folder.write("shop.ts", shop(v2, "{ version: 2 }"));
    const refused = await folder.run(...run);
    assert.match(
      refused.stderr,
      /MK_FRAMES_OUTDATED: 1 suspended call waits in code that has changed: Shop\.take, waiting at its await 1/,
    );
    assert.deepEqual(await fates("shop.ts"), [{ ...waits, becomes: "refused", where: null, why }]);
  });

  await t.test("moves to the new text if its await is still there", async () => {
    folder.write(
      "log.ts",
      shop(v1.replace("this.#count++", "this.#count++; this.turn.log.info(first.who)"), "{ version: 2 }"),
    );
    const [moved] = (await fates("log.ts")) as [{ where: string }];
    assert.deepEqual(moved, { ...waits, becomes: "moved", where: moved.where, why: null });
    assert.match(moved.where, /log\.ts:18$/);
  });

  await t.test("goes on in a module that is listed as retired, as a dry run says", async () => {
    folder.write("shop.v1.ts", shop(v1, "{ version: 1 }"));
    folder.write("shop.ts", shop(v2, '{ version: 2, retired: ["./shop.v1.ts"] }'));
    const told = await folder.run("upgrade", "--dry-run", "data", "shop.ts");
    assert.match(
      told.stdout,
      /suspended +Shop\.take, waiting at its await 1: goes on in retired code, .*shop\.v1\.ts:18\n/,
    );
  });

  let sold: unknown[] = [];

  await t.test("ends there, on today's objects and beside the new code", async () => {
    node = folder.start(run);
    const url = await node.url();
    await call(url, "/shop/take", "bob", 1);
    await call(url, "/shop/open");
    const tell = async (): Promise<unknown[]> => (await call(url, "/shop/tell")).body as unknown[];
    await until("the old function goes on", async () => (sold = await tell())[0] !== 0);
    const [count, sales] = sold as [number, string[]];
    assert.equal(count, 11);
    assert.deepEqual(
      sales.toSorted(),
      ["ann5truetrue", `newbob1truetrue`, `oldtrue${sales.indexOf("ann5truetrue") + 1}11truetrue`].toSorted(),
    );
  });

  await t.test("leaves objects that do not need the retired module", async () => {
    await node.kill("SIGKILL");
    folder.write("shop.ts", shop(v2, "{ version: 2 }"));
    node = folder.start(run);
    assert.deepEqual((await call(await node.url(), "/shop/tell")).body, sold);
  });
});
