/**
 * Goal: `check` on apps without a world finds ordinary races, raises no alarm on correct programs, and says what it has
 * tried. Method: the real command on racy apps and their corrected twins, the template, the tutorial and the recipes.
 */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { moduleOf, twins } from "../check/racy-apps.ts";
import { type Ended, Folder } from "../lib/harness.ts";
import { moduleText } from "../lib/module-text.ts";

const inProject = (path: string): string => fileURLToPath(new URL(`../../${path}`, import.meta.url));
const folder = new Folder();
for (const name of ["zod", "valibot"])
  symlinkSync(inProject(`node_modules/${name}`), join(folder.path, "node_modules", name));

const check = (...args: string[]): Promise<Ended> => folder.run("check", ...args, "--max-seconds", "600");
let folders = 0;

/** Returns the paths. */
function write(texts: Readonly<Record<string, string>>): string[] {
  const place = `apps-${++folders}`;
  mkdirSync(join(folder.path, place));
  return Object.entries(texts).map(([name, text]) => {
    folder.write(`${place}/${name}.ts`, text);
    return `${place}/${name}.ts`;
  });
}
const twin = (modules: Readonly<Record<string, string>>, which: "racy" | "corrected"): string[] =>
  write(Object.fromEntries(Object.entries(modules).map(([node, text]) => [node, moduleOf(node, text, which)])));
const copies = (place: string, ...names: string[]): string[] =>
  write(Object.fromEntries(names.map((name) => [name, moduleText(inProject(`${place}/${name}.ts`))])));
/** The two apps of a new project. The third file is a module that one of them imports. */
const template = (): string[] => copies("create-maceken/template", "orders", "stock", "order").slice(0, 2);

function assertEnds({ code, stdout, stderr }: Ended, expected: number, text: RegExp): void {
  assert.equal(code, expected, stdout + stderr);
  assert.match(stdout + stderr, text);
}

for (const [title, { modules, found }] of Object.entries(twins))
  test(`${title}: ${found ? "is found and replayed, and the twin passes" : "no alarm"}`, async () => {
    assertEnds(await check(...twin(modules, "corrected")), exitCode.ok, /no violation found/);
    if (found === undefined) return;
    assertEnds(await check(...twin(modules, "racy"), "--trace", "race.json"), exitCode.violated, found);
    assertEnds(await folder.run("replay", "race.json"), exitCode.ok, /every step did what was recorded/);
  });

test("a call that its schema accepts and that throws by itself is a violation", async () => {
  const apps = write({
    desk: `import { app, Service } from "maceken";
import { z } from "zod";
class Desk extends Service {
  static readonly messages = { total: { args: [z.string()] } };
  readonly bills = new Map<string, { cents: number }>();
  total(who: string) { return this.bills.get(who)!.cents; }
}
export default app({ version: 1 }).service("desk", () => new Desk());`,
  });
  assertEnds(await check(...apps, "--trace", "throws.json"), exitCode.violated, /no handler throws[^]*TypeError/);
  assertEnds(await folder.run("replay", "throws.json"), exitCode.ok, /every step did what was recorded/);
});

test("the template passes with the values of its state, and so does the world that is printed", async () => {
  const apps = template();
  const ended = await check(...apps);
  assertEnds(ended, exitCode.ok, /customers\/\*\.place\("apples" \| "pears", 1 \| 100/);
  assert.doesNotMatch(ended.stdout, /holds/);
  folder.write("kept.ts", (await check(...apps, "--print-world")).stdout);
  assertEnds(await check("kept.ts"), exitCode.ok, /write what must hold here/);
});

test("in a cinema, only the timer during a payment is a race", async () => {
  for (const [name, code] of [
    ["paid-at-once", exitCode.ok],
    ["racy", exitCode.violated],
    ["corrected", exitCode.ok],
  ] as const) {
    const [hall, cards] = copies("test/fixtures/cinema", name, "cards") as [string, string];
    const ended = await check(`hall=${hall}`, cards, "--json");
    assertEnds(ended, code, /"madeWorld"/);
    assert.equal(JSON.parse(ended.stdout).violation === null, code === exitCode.ok);
  }
});

test("recipes in which calls wait for each other, or have users, pass", async () => {
  for (const page of ["recipes/cancel", "guide/await", "recipes/gateway"]) {
    const [, text = ""] = /```ts\n([^]*?)```/.exec(readFileSync(inProject(`docs/${page}.md`), "utf8"))!;
    assertEnds(await check(...write({ recipe: text })), exitCode.ok, /no violation found: in every order/);
  }
});

test("what cannot be called is named, and a search of nothing or of a part is no success", async () => {
  const odd = `class S extends Service {
    static messages = { untyped: true, inner: { from: "peers" }, parse: true, far: true };
    untyped(what) {}
    inner() {}
    parse(text: string) { return JSON.parse(text); }
    async far() { await ref("stock/stock").left(); }
  }`;
  const ended = await check(...twin({ odd }, "racy"));
  for (const why of [
    /untyped: argument 1 has no schema/,
    /inner: it is for peers only/,
    /parse\("a"\) throws by itself: SyntaxError/,
    /waits for the node stock/,
  ])
    assertEnds(ended, exitCode.incomplete, why);
  assertEnds(
    await check(...template(), "--max-states", "5"),
    exitCode.incomplete,
    /a world of orders[^]*stopped before its end/,
  );
  const idle = 'class S extends Service { static messages = { inner: { from: "peers" } }; inner() {} }';
  const nothing = await check(...twin({ idle }, "racy"));
  assertEnds(nothing, exitCode.incomplete, /no calls\n[^]*^inconclusive: no calls could be made/m);
  assert.doesNotMatch(nothing.stdout, /no violation found/);
  assertEnds(await check("shop=bank.ts"), exitCode.violated, /a world of shop/);
  assertEnds(await check("bank.ts", "--walk", "5"), exitCode.usage, /--walk needs a world/);
});
