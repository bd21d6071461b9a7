/**
 * Goal: a refused call is sent again and runs once, whichever release its callee runs, and also if its caller has run
 * 0.7.0 meanwhile. A call that has run is never sent again. Method: real processes, which list their work.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { clockOfOlderData, olderData } from "../fixtures/older-data.ts";
import { runnableReleases } from "../fixtures/releases.ts";
import { eventually, Installation, type RunningNode } from "../lib/installation.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const billingProgram = (fits: boolean): string => `
import { app, ref, Service } from "maceken";
const validate = (value) => (${fits} ? { value } : { issues: [{ message: "a currency is required" }] });
export class Till extends Service {
  static messages = {
    ${fits ? "added: true," : ""}
    strict: { args: [{ "~standard": { version: 1, vendor: "test", validate } }] },
    closed: { from: "${fits ? "peers" : "http"}" },
    rethrows: true,
    forwards: true,
    namesake: true,
    proxy: true,
    work: true,
  };
  done = [];
  added(id) { this.done.push(id); return id; }
  strict(id) { return this.added(id); }
  closed(id) { return this.added(id); }
  async rethrows(id) { this.added(id); await ref("billing/till").missing(); }
  forwards(id) { this.added(id); return ref("billing/till").missing(); }
  // The refusals of these two calls have the same text as a refusal of the shop's own message would have.
  async namesake(id) { this.added(id); await ref("shop/till").namesake(id); }
  proxy(id) { this.added(id); return ref("shop/till").proxy(id); }
  work() { return [...this.done].sort(); }
}
export class Desk extends Service {
  static messages = { pay: true };
  pay(id) { return ref("billing/till").added(id); }
}
export default app({ version: ${fits ? 2 : 1}, defaults: "0.9" })
  .service("till", () => new Till())${fits ? '.service("desk", () => new Desk())' : ""};
`;

const shopProgram = `
import { app, ref, Service } from "maceken";
export class Till extends Service {
  static messages = { note: true, work: true };
  done = [];
  note(id) { this.done.push(id); }
  work() { return [...this.done].sort(); }
}
export class Order extends Service {
  static messages = { place: true, fill: true, expectErrors: true };
  ballast = "";
  expectsErrors = false;
  constructor(id) { super(); this.id = id; }
  place() { void this.pay(); }
  fill(length) { this.ballast = "x".repeat(length); }
  expectErrors() { this.expectsErrors = true; }
  async pay() {
    const [service, method] = this.id.split("-");
    try {
      const receipt = await ref("billing/" + service)[method](this.id);
      ref("shop/till").note(receipt);
    } catch (error) {
      if (!this.expectsErrors) throw error;
      ref("shop/till").note(this.id + " " + error.code);
    }
  }
}
export default app({ version: 1, failure: "hold" })
  .service("till", () => new Till())
  .keyed("orders/:id", Order);
`;

/** The ID of an order names the service and the method that it calls. */
const refused = ["desk-pay", "till-added", "till-closed", "till-strict"];
const passedOn = ["till-forwards", "till-rethrows", "till-namesake", "till-proxy"];

const newest = new Installation("newest", "0.1.0");

/** Returns the functions that start the two nodes, each time on the same data. */
async function twoTeams(root = scratchDirectory("mismatches")) {
  const [port] = await freePorts(1);
  const shopData = join(root, "shop");
  return {
    shopData,
    startBilling(build: Installation, fits: boolean): Promise<RunningNode> {
      writeFileSync(join(build.directory, "billing.ts"), billingProgram(fits));
      const options = ["--listen", `127.0.0.1:${port}`, "--peer", "shop", "--accept", "any"];
      return build.node("billing.ts", "billing", join(root, "billing"), ...options);
    },
    startShop(build: Installation): Promise<RunningNode> {
      writeFileSync(join(build.directory, "shop.ts"), shopProgram);
      return build.node("shop.ts", "shop", shopData, "--peer", `billing=127.0.0.1:${port}`, "--awake-memory", "1MB");
    },
  };
}

async function callOrders(
  shop: RunningNode,
  ids: readonly string[],
  method: string,
  ...args: unknown[]
): Promise<void> {
  for (const id of ids) assert.equal((await shop.post(`orders/${id}/${method}`, args)).status, 200);
}

const workOf = async (node: RunningNode): Promise<string[]> => (await node.post("till/work", [])).body;

function untilDone(node: RunningNode, ids: readonly string[]): Promise<void> {
  return eventually(`${ids} are done`, async () => {
    const done = await workOf(node);
    return isDeepStrictEqual(done, ids.toSorted()) || done;
  });
}

/** The kind of each stored dead letter, which is "asleep" if its key sleeps. */
function lettersIn(data: string, tries = 5): string[] {
  try {
    return Array.from(readDirectory(data).kernel.view.state.dead.values(), ({ input }) => input.kind);
  } catch (error) {
    // A running node deletes segments while they are read.
    if ((error as { code?: string }).code !== "MK_LOG_READ_FAILED" || tries === 1) throw error;
    return lettersIn(data, tries - 1);
  }
}

function untilHeld(data: string, count: number): Promise<void> {
  return eventually(`${count} calls are held`, async () => lettersIn(data).length === count);
}

for (const release of runnableReleases())
  test(`a callee of ${release.version} gets again what it has refused, and nothing that it has run`, async () => {
    const callee = new Installation(release, "0.1.0");
    const { shopData, startBilling, startShop } = await twoTeams();
    const all = [...refused, ...passedOn].toSorted();
    const [strict, shop] = await Promise.all([startBilling(callee, false), startShop(newest)]);
    await callOrders(shop, all, "place");
    await untilHeld(shopData, all.length);
    await strict.kill();

    const billing = await startBilling(callee, true);
    await untilDone(shop, refused);
    assert.deepEqual(await workOf(billing), all);

    await callOrders(shop, passedOn, "expectErrors");
    await newest.start("dead", "retry", shopData, "--all").ended;
    await untilDone(shop, [...refused, ...passedOn.map((id) => `${id} MK_METHOD_UNKNOWN`)]);
    assert.deepEqual(await workOf(billing), all, "an operator's retry only repeats the error");
    await Promise.all([shop.kill(), billing.kill()]);
  });

for (const [name, kind] of [
  ["refused-calls", "call"],
  ["refused-calls-asleep", "asleep"],
] as const)
  test(`held calls of ${kind === "call" ? "awake" : "sleeping"} keys go on after 0.7.0 has stored half of them anew`, async () => {
    const { shopData, startBilling, startShop } = await twoTeams(olderData(name, "0.9.0-then-0.7.0"));
    assert.deepEqual(
      lettersIn(shopData),
      refused.map(() => kind),
    );
    const build = new Installation("newest", "0.1.0");
    Object.assign(build.env, clockOfOlderData());
    const [billing, shop] = await Promise.all([startBilling(build, true), startShop(build)]);
    await untilDone(shop, refused);
    assert.deepEqual(await workOf(billing), refused);
    await untilHeld(shopData, 0);
    await Promise.all([shop.kill(), billing.kill()]);
  });
