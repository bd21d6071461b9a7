/** Goal: without a world, the check passes only what it has looked at, and only the program excuses a difference. Method: small commits. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import {
  asIfDeployedAtRest,
  parametersAreKept,
  startIsAcceptedAtOnce,
} from "#maceken/check/verdict/deployment-plan.js";
import type { RaceSearch } from "#maceken/check/generate/find-races.js";
import { Commit, day, edit, plain, shop, world } from "./commit.ts";

const zod = `import { z } from ${JSON.stringify(import.meta.resolve("zod"))};`;
const judged = (commit: Commit, options = {}): Promise<RaceSearch> => commit.withoutWorld({}, ["shop"], options);
const unreachedIn = ({ commit }: RaceSearch): string =>
  commit!.unreached.map(({ what, why }) => `${what}: ${why}`).join("\n");
const assertPasses = (search: RaceSearch): void =>
  assert.deepEqual([search.finding?.what, unreachedIn(search), search.isWhole], [undefined, "", true]);
const withEffect = (parameters: string, members: string, options = ""): string =>
  shop(members, {
    top: `const outside = { pay: effect(async (_: unknown, ${parameters}): Promise<void> => {}) };`,
    chain: ".outside(outside)",
    options,
  });

test("comments, layout and types need no search, also in an app that imports fs", async () => {
  const top = `import "node:fs";`;
  const edited = shop(`// Takes a day.\n${plain.replace("place()", "place(): Promise<void>\n")}`, { top });
  const search = await judged(edit(shop(plain, { top }), edited));
  assertPasses(search);
  assert.deepEqual([search.deployment!.nodes, search.states], [[], 0]);
  const withData = new Commit({ "shop.ts": shop(plain, { top }), "prices.txt": "5" }, { "prices.txt": "500" });
  assert.deepEqual((await judged(withData)).deployment!.nodes, ["shop"]);
});

test("a commit passes although the work under way at its deployment can end in 5,040 orders", async () => {
  const charging = (cents: number): string =>
    withEffect(
      "item: number",
      `price = 0; refund = 0; paid: number[] = [];
      place() { this.price = ${cents}; for (let item = 0; item < 7; item++) void this.pay(item); }
      async pay(item: number) { await this.turn.outside("pay", item); this.paid.push(item); }
      cancel() { this.refund = ${cents}; }`,
    );
  assertPasses(await judged(edit(charging(1), charging(2))));
});

describe("`mayDiffer`", () => {
  const counting = (step: number, options = ""): string =>
    withEffect(
      "cents: number, note?: string",
      `stats = { hits: 0 }; async place() { this.stats.hits += ${step}; await this.turn.outside("pay", 1, "${step}"); ${day}
        this.stats.hits += ${step}; await this.turn.outside("pay", 2, "${step}"); }`,
      options,
    );

  test("is proposed for an edit on both sides of a wait, and then lets it pass", async () => {
    const { finding } = await judged(edit(counting(1), counting(2)));
    const [line] = /mayDiffer: .*/.exec(finding!.advice!.join("\n"))!;
    assert.equal(line, `mayDiffer: ["Order.stats.hits", "pay.note"]`);
    const search = await judged(edit(counting(1), counting(2, line)));
    assertPasses(search);
    assert.deepEqual(search.commit!.mayDiffer, ["Order.stats.hits", "pay.note"]);
  });

  test("excuses nothing else", async () => {
    for (const names of ['"Order.stats"', '"pay"', '"Order.stats", "pay.cents"']) {
      const { finding } = await judged(edit(counting(1), counting(2, `mayDiffer: [${names}]`)));
      assert.equal(finding?.property, asIfDeployedAtRest, names);
    }
  });
});

describe("a message that needs a special value", () => {
  const guarded = (schema: string, check: string): Commit =>
    edit(
      ...([100, 1].map((factor) =>
        withEffect(
          "cents: number",
          `price = 0; place() {} start(iban: string) { ${check} this.price = ${500 / factor}; void this.work(); }
          async work() { ${day} await this.turn.outside("pay", this.price * ${factor}); }`,
        )
          .replace("cancel: true,", `cancel: true, start: { creates: true, args: [${schema}] },`)
          .replace(
            "const bank",
            `${zod} const isIban = (text: string) => text.length * 3 === 66 && text[1] === "E"; const bank`,
          ),
      ) as [string, string]),
    );
  const iban = "DE02120300000000202051";

  test("is inconclusive, and the report has the line to add", async () => {
    for (const commit of [
      guarded("z.string().refine(isIban)", ""),
      guarded("z.string()", 'if (!isIban(iban)) throw new Rejection("no IBAN");'),
    ]) {
      const search = await judged(commit);
      assert.deepEqual([search.finding, search.isWhole], [undefined, false]);
      assert.match(
        unreachedIn(search),
        /start: no call was accepted.*start: \{ args: \[SCHEMA\.meta\(\{ examples: \[IBAN\]/,
      );
    }
  });

  test("is inconclusive if its handler only returns early", async () => {
    const search = await judged(guarded("z.string()", "if (!isIban(iban)) return;"));
    assert.equal(search.isWhole, false);
    assert.match(unreachedIn(search), /the wait of Order\.work in .*shop\.ts:\d+: no run has come past it/);
  });

  test("gets it from the examples of its schema, or from a real call", async () => {
    const withExample = await judged(guarded(`z.string().refine(isIban).meta({ examples: ["${iban}"] })`, ""));
    assert.equal(withExample.finding?.property, asIfDeployedAtRest);
    const realCalls = [{ service: withExample.finding.scenario.calls.at(-1)!.service, method: "start", args: [iban] }];
    const withHistory = await judged(guarded("z.string().refine(isIban)", ""), { realCalls });
    assert.equal(withHistory.finding?.property, asIfDeployedAtRest);
  });
});

test("a timer that no run has set is inconclusive only if the commit can reach it", async () => {
  const text = (note: string, status: string) =>
    shop(`place() { this.status = "${status}"; } remind() { this.status = "${note}"; }
      cancel() { if (this.status.length * 2 === 198) this.turn.schedule(this.remind, "1 d"); }`);
  assert.match(unreachedIn(await judged(edit(text("a", "a"), text("b", "a")))), /the wait of Order\.cancel/);
  assertPasses(await judged(edit(text("a", "a"), text("a", "b"))));
});

test("code that crashes on the generated result of an effect is inconclusive", async () => {
  const text = (status: string) =>
    withEffect(
      "cents: number",
      `async place() { this.status = (await this.turn.outside("pay", 1)).id + "${status}"; }`,
    );
  assert.match(unreachedIn(await judged(edit(text("a"), text("b")))), /the wait of Order\.place/);
});

test("a start that is refused while a call waits is a violation", async () => {
  const { finding } = await judged(edit(shop(`async place() { ${day} }`), shop("async place() {}")));
  assert.equal(finding?.property, startIsAcceptedAtOnce);
  assert.match(finding.what, /MK_FRAMES_OUTDATED/);
});

test("a search that is stopped passes nothing, and the budget alone decides how far one goes", async () => {
  const commit = () => edit(shop(`async place() { ${day} }`), shop(`async place() { ${day} this.status = "done"; }`));
  const stopped = await judged(commit(), { maxStates: 3 });
  assert.deepEqual([stopped.end, stopped.isWhole], ["stopped", false]);
  const [one, other] = [await judged(commit(), { maxStates: 10_000 }), await judged(commit(), { maxStates: 10_000 })];
  assertPasses(one);
  assert.deepEqual([one.states, one.scenarios], [other.states, other.scenarios]);
});

describe("waiting work with other parameters", () => {
  const paying = (parameters: string, options = ""): string =>
    withEffect(parameters, `place() { void this.turn.outside("pay", "ann", 19); }`, options);
  const timed = (parameter: string, options = ""): string =>
    shop(`place() { this.turn.schedule(this.pay, "1 d", 19); } pay(${parameter}: number) {}`, { options });
  const running = paying("who: string, euros: number");

  test("is a violation, also if only a name has changed", async () => {
    const { finding } = await judged(edit(running, paying("who: string, cents: number")));
    assert.equal(finding?.property, parametersAreKept);
    assert.match(finding.what, /renamedParameters: \{ "pay": \{ euros: "cents" \} \}/);
    assert.equal((await judged(edit(timed("euros"), timed("cents")))).finding?.property, parametersAreKept);
    assert.notEqual(
      (await judged(edit(running, paying("key: string, who: string, euros: number")))).finding,
      undefined,
    );
  });

  test("is a violation in a world too", async () => {
    const files = { "shop.ts": running, "world.ts": world().replace(/always\([^]*\}\),\n/, "") };
    const { violation } = await new Commit(files, { "shop.ts": paying("who: string, cents: number") }).withWorld();
    assert.equal(violation?.property, parametersAreKept);
  });

  test("is none after a declared rename, or with a new last parameter that has a default", async () => {
    const declared = paying("who: string, sum: number", 'renamedParameters: { pay: { euros: "sum" } }');
    assertPasses(await edit(running, declared).withoutWorld({ rollback: true }, ["shop"]));
    assertPasses(
      await judged(edit(timed("euros"), timed("sum", 'renamedParameters: { "Order.pay": { euros: "sum" } }'))),
    );
    assertPasses(await judged(edit(running, paying('who: string, euros: number, note = ""'))));
  });
});
