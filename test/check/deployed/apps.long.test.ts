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

/** A commit from euros to cents, whose price `use` books after the wait. */
const inCents = (use: (cents: string) => string, members: string, wait = day): Commit =>
  edit(
    ...([100, 1].map((factor) =>
      shop(
        `${members} euros() { return ${500 / factor}; } cents(price: number) { return price * ${factor}; }
        async place() { const price = this.euros(); ${wait} ${use("this.cents(price)")} }`,
        effects,
      ),
    ) as [string, string]),
  );

const harmful: Record<string, readonly [commit: () => Commit, shows: RegExp]> = {
  ...Object.fromEntries(
    ["entries", "lastPrice", "cache", "orderId"].map((name) => [
      `the wrong value is in a field named ${name}`,
      [() => inCents((cents) => `this.${name} = ${cents};`, `${name} = 0;`), new RegExp(`${name}: 5\n`)] as const,
    ]),
  ),
  "the wrong value goes into a renamed property": [
    () => {
      const body = (price: number, property: string) =>
        `this.p = ${price}; ${day} this.o = { ${property} }; this.p = 0;`;
      return bodies(body(5, "sum: this.p * 100"), body(500, "total: this.p"), "p = 0; o: any;");
    },
    /o\.total: 5\n/,
  ],
  "a stored time changes its unit": [
    () =>
      bodies(
        `this.at = this.turn.now() / 1000; ${day} ${mail("new Date(this.at * 1000)")}`,
        `this.at = this.turn.now(); ${day} ${mail("new Date(this.at)")}`,
        "at = 0;",
      ),
    /mail: \(1970/,
  ],
  "a further argument turns a charge into a reservation": [
    () => bodies(`${mail("500")} ${day}`, `${mail('500, "reserve"')} ${day} ${mail("500", "post")}`),
    /mail: \(500\)/,
  ],
  "the harm comes after thirty waits": [
    () => inCents((cents) => mail(cents), "", `for (let i = 0; i < 30; i++) ${day}`),
    /mail: \(5\)/,
  ],
  "the harm comes once a deadline has passed": [
    () =>
      inCents((cents) => mail(cents), "", `const end = this.turn.now() + 1e9; while (this.turn.now() < end) ${day}`),
    /mail: \(5\)/,
  ],
  "the harm comes after three failures": [
    () =>
      inCents(
        (cents) => mail(cents),
        "",
        `for (let i = 0; i < 3; i++) try { ${mail("0", "post")} return; } catch { ${day} }`,
      ),
    /mail: \(5\)/,
  ],
  "a waiting order has a status that `cancel` no longer knows": [
    () => {
      const text = (open: string) =>
        shop(`cancel() { if (this.status === "${open}") this.status = "cancelled"; }
          async place() { this.status = "${open}"; ${day} if (this.status === "cancelled") return; ${charge} this.status = "paid"; }`);
      return edit(text("open"), text("pending"));
    },
    /status: "paid"/,
  ],
  "a schedule reads stored euros as cents": [
    () => {
      const text = (factor: number) =>
        shop(
          `price = 0; place() { if (this.price) return; this.price = ${500 / factor}; this.turn.every(this.bill, "30 d"); }
          bill() { void this.turn.outside("mail", this.price * ${factor}); }`,
          effects,
        );
      return edit(text(100), text(1));
    },
    /mail: \(5\)/,
  ],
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
    /the answer to .*place\(\): 5\n/,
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
  "a new price while an earlier order waits for an event": () => {
    const cancel = "cancel() { this.go?.resolve(); this.go = undefined; }";
    return edit(waitingForEvent(500, { cancel }), waitingForEvent(600, { cancel }));
  },
  "a race that both releases have": () => edit(shop(racy("")), shop(racy("await bank().reserve();"))),
  "a time, a random ID and a volatile field that are made on both sides of a wait": () => {
    const stamp = (n: number) => `this.all.push([this.turn.now(), this.turn.random()]); this.seen = ${n};`;
    const body = (n: number) => `${stamp(n)} ${day} ${stamp(n)} this.n = ${n};`;
    return bodies(body(1), body(2), "all: number[][] = []; n = 0; seen = volatile(() => 0);");
  },
  "an effect that is requested many times before its last line": () => {
    const body = (n: number) => `for (let i = 0; i < 60; i++) ${mail("i")}\n${mail('"last"')} this.n = ${n};`;
    return bodies(body(1), body(2), "n = 0;");
  },
  "a loop that never ends": () => {
    const job = (more: string) =>
      shop(
        `n = 0; place() { if (!this.n++) void this.work(); } async work() { for (;;) { ${day} this.n++; ${more} } }`,
      );
    return edit(job(""), job("void this.status;"));
  },
  "an async method that nothing calls is removed": () => edit(shop(`${plain} async unused() { ${day} }`), shop(plain)),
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
      const { finding, isWhole, commit: looked, scenarios } = await commit().withoutWorld();
      assert.deepEqual([finding?.what, looked!.unreached, isWhole], [undefined, [], true]);
      assert.ok(scenarios > 0);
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
  assert.deepEqual([alone.finding, alone.isWhole], [undefined, false]);
  assert.match(
    alone.commit!.unreached.map(({ why }) => why).join("\n"),
    /the new code violates "no handler throws" by itself: Error: bug/,
  );
});

test("an app that the old release lacks is a gap", async () => {
  const { finding, gaps, deployment } = await new Commit(
    { "shop.ts": null },
    { "shop.ts": shop(plain) },
  ).withoutWorld();
  assert.deepEqual([finding, gaps.map(({ kind }) => kind), deployment!.nodes], [undefined, ["added"], []]);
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
