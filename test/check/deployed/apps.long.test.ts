/**
 * Goal: without a world, the harmful commits are reported and the harmless ones are not. Method: small commits, among them
 * each edit that the page of MK_FRAMES_OUTDATED lists as invisible to the node.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { asIfDeployedAtRest } from "#maceken/check/verdict/deployment-plan.js";
import { Commit, day, edit, plain, shop } from "./commit.ts";

const effects = {
  top: `const outside = { mail: effect(async (_: unknown): Promise<void> => {}), post: effect(async (_: unknown): Promise<void> => {}) };`,
  chain: ".outside(outside)",
};
const mail = (text: string, name = "mail") => `await this.turn.outside("${name}", ${text});`;
/** The commit from one body of `place` to another. Both classes have the further members. */
const bodies = (before: string, after: string, members = "", options = {}): Commit =>
  edit(
    ...([before, after].map((body) => shop(`${members} async place() { ${body} }`, { ...effects, ...options })) as [
      string,
      string,
    ]),
  );
const withHelper = (
  before: string,
  after: string,
  helper: (text: string) => string,
  [old, now]: readonly [string, string],
): Commit => {
  const file = (body: string) => shop(`async place() { ${body} }`, { top: `import * as helpers from "./helpers.ts";` });
  return new Commit(
    { "shop.ts": file(before), "helpers.ts": helper(old) },
    { "shop.ts": file(after), "helpers.ts": helper(now) },
  );
};
const charge = "await bank().charge(500);";
const sixPlaces = Array.from("abcdefg", (name) => `async ${name}() { await this.step(); }`).join(" ");

const withArguments = (first: string, second: string): string =>
  `await this.turn.outside(${first}); ${day} await this.turn.outside(${second});`;
const inThreeSteps = (price: number): string =>
  shop(
    `price = 0; go: any; place() { if (!this.price) void this.work(); } cancel() {} pay() { if (this.status === "new") this.go.resolve(); } ship() { if (this.status === "paid") this.go.resolve(); }
    async work() { this.price = ${price}; await (this.go = this.turn.event()); this.status = "paid"; await (this.go = this.turn.event()); this.status = "sent"; await bank().charge(this.price * ${500 / price}); }`,
    { messages: "pay: true, ship: true" },
  );

/** An order that is charged, and then waits for an event. */
const waitingForEvent = (cents: number, { flag = "", cancel = "cancel() {}", ...options } = {}): string =>
  shop(
    `go: any; charged = false; ${cancel} place() { if (this.status === "new") { this.status = "open"; void this.work(); } }
    async work() { this.go = this.turn.event(); void bank().charge(${cents}); ${flag} await this.go; }`,
    options,
  );
const refunding = (condition: string): string =>
  `cancel() { if (this.status === "open" && ${condition}) void bank().refund(500); this.status = "cancelled"; }`;

const harmful: Record<string, readonly [commit: () => Commit, shows: RegExp]> = {
  "the refund of an order that waits for an event depends on a new flag": [
    () =>
      edit(
        waitingForEvent(500, { cancel: refunding("true") }),
        waitingForEvent(500, { cancel: refunding("this.charged"), flag: "this.charged = true;" }),
      ),
    /charged: false/,
  ],
  "a reminder reads a new field, and goes only to an address that another service knows": [
    () => {
      const more = {
        top: `${effects.top} class Contact extends Service { static messages = { set: true, mail: { from: "peers" } }; email: string | undefined;
          set() { this.email = "ann"; } mail(text: string) { if (this.email) void this.turn.outside("mail", text); } }
          class Desk extends Service { static messages = { lend: true }; due = ""; lent = false;
            lend() { if (this.lent) return; this.lent = true; SET this.turn.schedule(this.remind, "7 d"); }
            remind() { void ref<any>("shop/contact").mail("due " + TEXT); } }`,
        chain: `.service("desk", () => new Desk()).service("contact", () => new Contact())${effects.chain}`,
      };
      const text = (set: string, due: string) => shop("place() {}", more).replace("SET", set).replace("TEXT", due);
      return edit(text("", '"Monday"'), text('this.due = "Monday";', "this.due"));
    },
    /effect mail: \("due "\)/,
  ],
  "the third call of a workflow meets the first one's euros": [
    () => edit(inThreeSteps(5), inThreeSteps(500)),
    /cents: 5\n/,
  ],
  "two effects get a key that connects them": [
    () => bodies(withArguments('"mail", 1', '"post", 1'), withArguments('"mail", 1, "key"', '"post", 1, "key"')),
    /effect mail: \(1\)/,
  ],
  "a further argument comes from a field that the old code has not set": [
    () =>
      bodies(
        withArguments('"mail", 1', '"mail", 2'),
        `this.due = 5; ${withArguments('"mail", 1, 5', '"mail", 2, this.due')} this.due = 0;`,
        "due = 0;",
      ),
    /\(2, 0\)/,
  ],
  "a step moves from a `durable` function to its caller": [
    () =>
      withHelper(
        `await helpers.work(this.turn, bank()); await this.turn.sleep("2 d");`,
        `await helpers.work(this.turn, bank()); await this.turn.sleep("2 d"); void bank().charge(500);`,
        (step) =>
          `import { durable } from "maceken"; export const work = durable(async (turn: any, bank: any) => { await turn.sleep("1 d"); ${step} });`,
        ["void bank.charge(500);", ""],
      ),
    /cents: 1000/,
  ],
  "a module changes whose name is computed": [
    () => {
      const top = 'const name = "unit"; const { factor } = await import(`./${name}.ts`);';
      const text = shop(`async place() { const price = 500 / factor; ${day} await bank().charge(price * factor); }`, {
        top,
      });
      return new Commit(
        { "shop.ts": text, "unit.ts": "export const factor = 100;" },
        { "unit.ts": "export const factor = 1;" },
      );
    },
    /cents: 5\n/,
  ],
  "a moved step calls another message": [
    () =>
      bodies(`${charge} ${day}`, `${day} await bank().debit(500);`.replace("await", "await bank().reserve(); await")),
    /cents: 1000/,
  ],
  "a moved step calls another effect": [
    () => bodies(`void this.turn.outside("mail", 1); ${day}`, `${day} void this.turn.outside("post", 1);`),
    /effect mail: \(1\)/,
  ],
  "a moved step writes another field": [
    () => bodies(`this.a++; ${day}`, `${day} this.b++;`, "a = 0; b = 0;"),
    /\.a: 1/,
  ],
  "a moved step has other strings": [
    () =>
      bodies(
        `void this.turn.outside("mail", "welcome"); ${day} ${mail('"bye"')}`,
        `${day} void this.turn.outside("mail", "hello"); ${mail('"bye"')}`,
      ),
    /"hello".*"welcome"/,
  ],
  "a step moves into another module": [
    () =>
      withHelper(`void bank().charge(500); ${day}`, `${day} helpers.charge(bank());`, (text) => text, [
        "",
        "export function charge(bank: any) { void bank.charge(500); }",
      ]),
    /cents: 1000/,
  ],
  "a step moves out of a base class": [
    () =>
      bodies(`${day} this.pay();`, `void bank().charge(500); ${day}`, "", {
        top: `${effects.top} class Base extends Service { pay() { void bank().charge(500); } }`,
        base: "Base",
      }),
    /cents: 0/,
  ],
  "a step moves into another class": [
    () =>
      bodies(`void bank().charge(500); ${day}`, `${day} new Till().pay();`, "", {
        top: `${effects.top} class Till { pay() { void bank().charge(500); } }`,
      }),
    /cents: 1000/,
  ],
  "a step moves from an inner function to its caller": [
    () =>
      bodies(
        `const inner = async () => { ${day} void bank().charge(500); }; await inner(); await this.turn.sleep("2 d");`,
        `const inner = async () => { ${day} }; await inner(); await this.turn.sleep("2 d"); void bank().charge(500);`,
      ),
    /cents: 1000/,
  ],
  "a step leaves a method that is awaited in many places": [
    () =>
      edit(
        shop(`${sixPlaces} async step() { void bank().charge(500); ${day} } async place() { await this.step(); }`),
        shop(`${sixPlaces} async step() { ${day} } async place() { await this.step(); void bank().charge(500); }`),
      ),
    /cents: 1000/,
  ],
  "a field holds cents instead of euros": [
    () =>
      bodies(
        `this.price = 5; ${day} await bank().charge(this.price * 100);`,
        `this.price = 500; ${day} await bank().charge(this.price);`,
        "price = 0;",
      ),
    /cents: 5\n/,
  ],
  "a value passes from one changed helper to another": [
    () => {
      const body = `const price = helpers.price(); ${day} await bank().charge(helpers.cents(price));`;
      return withHelper(
        body,
        body,
        (factor) =>
          `export const price = () => 500 / ${factor}; export const cents = (price: number) => price * ${factor};`,
        ["100", "1"],
      );
    },
    /cents: 5\n/,
  ],
  "only the number in an answer is wrong": [
    () =>
      bodies(
        `const a = this.rate(5); ${day} return a * 100;`
          .replace("const a = this.rate(5)", "this.p = 5")
          .replace("a * 100", "this.p * 100"),
        `this.p = 500; ${day} const { p } = this; return p;`,
        "p = 0;",
      ),
    /the answer to ann: 5\n/,
  ],
  "only the text of an effect is wrong": [
    () =>
      edit(
        shop(`async place() { ${day} ${mail('"you owe 500 cents"')} }`, effects),
        shop(`due = 0; async place() { this.due = 500; ${day} ${mail("`you owe ${this.due} cents`")} }`, effects),
      ),
    /you owe 0 cents/,
  ],
  "a renamed field is left with a mixed value": [
    () =>
      edit(
        shop(`n = 0; async place() { this.n += 1; ${day} this.n += 1; }`),
        shop(
          `static renamedFields = { n: "m" }; status = "new"; m = 0; async place() { this.m += 10; ${day} this.m += 10; }`,
        ),
      ),
    /\.m: 11/,
  ],
  "a new message needs what the old code has not stored": [
    () =>
      edit(
        shop(
          `place() { this.status = "open"; void this.work(); } async work() { await bank().charge(500); ${day} this.status = "done"; }`,
        ),
        shop(
          `due = 0; place() { this.status = "open"; this.due = 500; void this.work(); } async work() { await bank().charge(500); ${day} this.status = "done"; } undo() { if (this.status === "open") void bank().refund(this.due + 1); }`,
          { messages: "undo: true" },
        ),
      ),
    /undo/,
  ],
  "the refund after a failed effect depends on a new flag": [
    () => {
      const body = (flag: string, condition: string) =>
        `${charge} ${flag} try { ${mail("1")} this.status = "sent"; } catch { this.status = "failed"; ${condition} await bank().refund(500); }`;
      return edit(
        shop(`async place() { ${body("", "")} }`, effects),
        shop(`charged = false; async place() { ${body("this.charged = true;", "if (this.charged)")} }`, effects),
      );
    },
    /cents: 500/,
  ],
};

const racy = (more: string) => `n = 0; async place() { const { n } = this; ${day} this.n = n + 1; ${more} }`;
const harmless: Record<string, () => Commit> = {
  "a further step": () => edit(shop(plain), shop(plain.replace("await", "await bank().reserve(); await"))),
  "a further argument on both sides of a wait": () =>
    bodies(withArguments('"mail", "hi"', '"mail", "bye"'), withArguments('"mail", "hi", 1', '"mail", "bye", 1')),
  "a new price while an earlier order waits for an event": () => edit(waitingForEvent(500), waitingForEvent(600)),
  "a race that both releases have": () => edit(shop(racy("")), shop(racy("await bank().reserve();"))),
  "a new log": () =>
    edit(
      shop(plain),
      shop(`log: string[] = []; ${plain.replace(day, `this.log.push("a"); ${day} this.log.push("b");`)}`),
    ),
  "a field that is no longer used": () =>
    edit(shop(`old = 0; ${plain.replace(day, `this.old = 1; ${day} this.old = 2;`)}`), shop(plain)),
  "a new property of a plain object": () =>
    bodies(
      `this.o = { a: 1 }; ${day} this.o.a = 2;`,
      `this.o = { a: 1, fresh: 1 }; ${day} this.o.a = 3; this.o.fresh += 1;`,
      "o: any;",
    ),
  "another time, statistic and cache": () => {
    const body = (n: number) =>
      `this.due = this.turn.now() + ${n}000; this.hits += ${n}; this.cache = ${n}; this.seen = ${n}; ${day} this.n = ${n};`;
    return bodies(body(1), body(2), "due = 0; hits = 0; cache = 0; n = 0; seen = volatile(() => 0);");
  },
  "another order in a list": () =>
    bodies(
      `this.all.push("a"); ${day} this.all.push("b"); this.n = 1;`,
      `this.all.push("a"); ${day} this.all.unshift("b"); this.n = 1;`,
      "all: string[] = []; n = 0;",
    ),
  "a new price for a job that an earlier call has started": () => {
    const job = (cents: number) =>
      shop(`place() { void this.work(); } async work() { ${day} await bank().charge(${cents}); }`);
    return edit(job(500), job(600));
  },
  "a job that ends before an earlier one": () => {
    const job = (text: string) =>
      shop(`place() { void this.work(); } async work() { ${day} this.status = "${text}"; }`);
    return edit(job("done"), job("paid"));
  },
  "a job that waits for an event": () => {
    const job = (more: string) =>
      shop(
        `go: any; place() { this.go = this.turn.event(); void this.work(); } cancel() { this.go.resolve(); } async work() { ${more} await this.go; ${charge} }`,
      );
    return edit(job(""), job("await bank().reserve();"));
  },
};

describe("a harmful commit is reported", () => {
  for (const [title, [commit, shows]] of Object.entries(harmful))
    test(title, async () => {
      const { finding, deployment } = await commit().withoutWorld();
      assert.equal(finding?.property, asIfDeployedAtRest, finding?.what ?? deployment!.refusals.join("\n"));
      assert.match(`${finding.what.split(/deployed (?:earlier|later)/)[0]!.trimEnd()}\n`, shows);
    });
});

describe("a harmless commit is not", () => {
  for (const [title, commit] of Object.entries(harmless))
    test(title, async () => {
      const { finding, isWhole, gaps } = await commit().withoutWorld();
      assert.deepEqual([finding?.what, isWhole], [undefined, true]);
      assert.ok(!gaps.some(({ kind }) => kind === "idle"));
    });
});

test("new code that throws on what the old one has stored is reported, unlike code that throws by itself", async () => {
  const reading = (members: string) =>
    shop(`${members} place() {} cancel() { return this.all.length; }`).replace(
      "super();",
      "super(); this.all = [_id];",
    );
  const { finding } = await edit(shop("place() {}"), reading("declare all: string[];")).withoutWorld();
  assert.match(`${finding?.property}: ${finding?.what}`, /^no handler throws: TypeError/);
  const alone = await edit(
    shop(plain),
    shop(plain.replace('this.status = "paid"', 'throw new Error("bug")')),
  ).withoutWorld();
  assert.equal(alone.finding, undefined);
  assert.match(
    alone.leftOut.map(({ why }) => why).join("\n"),
    /the new code violates "no handler throws" by itself: Error: bug/,
  );
});

test("a job with more timers than a run may fire leaves the search incomplete", async () => {
  const job = (cents: number) =>
    shop(
      `due = 0; place() { if (!this.due) void this.work(); } async work() { this.due = ${cents}; for (let i = 0; i < 6; i++) ${day} }`,
    );
  const { finding, isWhole } = await edit(job(500), job(600)).withoutWorld({}, ["shop"]);
  assert.deepEqual([finding, isWhole], [undefined, false]);
});

test("an app that the old release lacks is a gap", async () => {
  const { finding, gaps, deployment } = await new Commit(
    { "shop.ts": null },
    { "shop.ts": shop(plain) },
  ).withoutWorld();
  assert.deepEqual([finding, gaps.map(({ kind }) => kind), deployment!.nodes], [undefined, ["unchanged", "added"], []]);
});

test("a rollback under a waiting call is reported", async () => {
  const commit = edit(
    shop(`price = 0; async place() { this.price = 5; ${day} await bank().charge(this.price * 100); }`),
    shop(
      `price = 0; upgraded() { this.price *= 100; } async place() { this.price = 500; ${day} await bank().charge(this.price); }`,
      { version: 2 },
    ),
  );
  assert.equal((await commit.withoutWorld()).finding, undefined);
  assert.match((await commit.withoutWorld({ rollback: true })).finding!.what, /cents: 50000/);
});
