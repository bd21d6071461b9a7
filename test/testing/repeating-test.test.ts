/**
 * Goal: a failed simulation prints a test that fails for the same reason. Method: worlds with a mistake; the text becomes a module,
 * and what it tests runs here.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { simulate, type WorldDefinition } from "maceken/sim";
import { repeatingTest, valueInCode } from "#maceken/testing/repeating-test.js";
import { writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const folder = scratchDirectory("repeating");

const accounts = `
import { app, ref, Rejection, Service, type Messages, type Outcome, type Ref } from "maceken";
import { always, call, eventually, world } from "maceken/sim";

class Account extends Service {
  static readonly messages: Messages<Account> = { send: true, receive: true };
  balance = 100;
  readonly other: Ref<Account>;
  constructor(other: Ref<Account>) { super(); this.other = other; }
  send(amount: number) {
    if (this.balance < amount) throw new Rejection("insufficient funds");
    this.turn.when(this.other.receive(amount), this.sent, amount);
  }
  receive(amount: number) { this.balance += amount; }
  private sent(outcome: Outcome<void>, amount: number) { if (outcome.ok) this.balance -= amount; } // too late
}
const at = (other: string) => app({ version: 1 }).service("account", () => new Account(ref(other) as Ref<Account>));
const anna = call<Account>("anna/account");
const nodes = { anna: at("ben/account"), ben: at("anna/account") };
export const hasty = world({
  nodes,
  clients: { phone: [anna.send(70)], laptop: [anna.receive(1), anna.send(70)] },
  properties: [always("nobody owes", (view) => view.services<Account>("account").every(({ balance }) => balance >= 0))],
});
export const rich = world({
  nodes,
  clients: { phone: [anna.send(70)] },
  properties: [eventually("anna is rich", (view) => (view.service<Account>("anna/account")?.balance ?? 0) > 1_000)],
});`;

/** What the printed test of a world runs. */
async function printed(name: string): Promise<{ readonly text: string; readonly run: () => Promise<void> }> {
  writeFiles(folder, { "accounts.ts": accounts });
  const worlds = (await import(pathToFileURL(join(folder, "accounts.ts")).href)) as Record<string, WorldDefinition>;
  const options = { faults: [] };
  const { violation } = await simulate(worlds[name]!, { ...options, seeds: 200 });
  const text = await repeatingTest(worlds[name]!, violation!, `worlds/${name}.ts`, options);
  const collects = text.replace(
    'import { test } from "node:test";',
    "export const tests = [];\nconst test = (_, run) => tests.push(run);",
  );
  writeFiles(folder, {
    [`${name}.ts`]: `export { ${name} as default } from "./accounts.ts";`,
    [`${name}.test.ts`]: collects,
  });
  const module = (await import(pathToFileURL(join(folder, `${name}.test.ts`)).href)) as {
    tests: (() => Promise<void>)[];
  };
  return { text, run: module.tests[0]! };
}

test("calls in a system of nodes, if that is enough", async () => {
  const { text, run } = await printed("hasty");
  assert.match(text, /startSystem\(world, \{ seed: \d+ \}\)/);
  assert.match(
    text,
    /await system\.client\("anna\/account"\)\.receive\(1\)\.catch\(\(\) => \{\}\); \/\/ laptop\n {2}void system\.client\("anna\/account"\)\.send\(70\)\.catch\(\(\) => \{\}\); \/\/ phone\n/,
  );
  await assert.rejects(run, { message: "nobody owes: it does not hold" });
});

test("otherwise the simulation with its seed", async () => {
  const { text, run } = await printed("rich");
  assert.match(text, /simulate\(world, \{ seed: 1, seeds: 1, faults: \[\] \}\)/);
  await assert.rejects(run, /anna is rich: it has never held/);
});

test("values are written as code that makes them again", () => {
  const values = [
    "a\n",
    -0,
    5n,
    null,
    undefined,
    { "a b": [1, { c: true }] },
    new Map([["x", new Set([1])]]),
    new Date(5),
  ];
  assert.deepEqual(new Function(`return ${valueInCode(values)}`)(), values);
  assert.equal(valueInCode([new (class A {})()]), undefined);
});
