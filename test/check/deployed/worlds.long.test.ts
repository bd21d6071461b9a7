/** Goal: a world is checked under a deployment by the rules of the guide. Method: small commits, each with what must be found. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { type CheckResult, violationInWords } from "#maceken/check/check.js";
import { bank, Commit, day, edit, plain, shop, world } from "./commit.ts";

const gapsOf = ({ gaps }: CheckResult): string[] => gaps.map(({ kind }) => kind);
const wordsOf = ({ violation }: CheckResult): string => (violation === undefined ? "" : violationInWords(violation));

function assertHolds(result: CheckResult, gaps: readonly string[] = []): void {
  assert.equal(wordsOf(result), "");
  assert.deepEqual([result.end, gapsOf(result)], ["complete", gaps]);
}

const euros = `price = 0; async place() { this.status = "open"; this.price = 5; ${day} await bank().charge(this.price * 100); this.status = "paid"; }`;
const cents = `price = 0; async place() { this.status = "open"; this.price = 500; ${day} await bank().charge(this.price); this.status = "paid"; }`;
const reserving = plain.replace("await", "await bank().reserve(); await");
const twoOrders = `ann: [order("1").place()], ben: [order("2").place()], cem: [order("3").place()]`;

describe("the start", () => {
  test("a violation says where the call waited, which value differs, and what to do", async () => {
    const result = await edit(shop(euros), shop(cents)).withWorld();
    assert.deepEqual(result.deployment, {
      release: result.deployment!.release,
      nodes: ["shop"],
      refusals: [],
      cause: "deployment",
    });
    assert.match(wordsOf(result), /Order\.place, waiting at its await 1: goes on in the new text, shop\.ts:\d+/);
    assert.match(wordsOf(result), /shop is deployed, with this under way: orders\/1\.place waits for a timer/);
    assert.match(wordsOf(result), /bank: bank\.cents: 500 -> 5\n[^]*change a copy of the method[^]*`upgraded`/);
  });

  test("`upgraded` converts, and a rollback does not undo that", async () => {
    const commit = edit(shop(euros), shop(`upgraded() { this.price *= 100; } ${cents}`, { version: 2 }));
    assertHolds(await commit.withWorld());
    const result = await commit.withWorld({ rollback: true });
    assert.match(
      wordsOf(result),
      /^each order is paid once, or cancelled \(after the rollback\)[^]*price: 5 -> 500[^]*is rolled back/,
    );
  });

  test("a harmless commit holds, also with a rollback and in random walks", async () => {
    const commit = edit(shop(plain), shop(reserving));
    assertHolds(await commit.withWorld());
    const result = await commit.withWorld({ rollback: true });
    assertHolds(result);
    assert.match(result.deployment!.refusals.join(), /the rollback of shop is refused: MK_FRAMES_OUTDATED/);
    assert.equal((await commit.withWorld({}, { walk: { steps: 500, seed: 1 } })).end, "walked");
    assert.equal(
      (await edit(shop(euros), shop(cents)).withWorld({}, { walk: { steps: 500, seed: 1 } })).verdict,
      "violated",
    );
  });

  test("a call keeps the small variables that only the new code needs", async () => {
    const place = (amount: string) =>
      `async place() { const due = this.due(); this.status = "open" + due; ${day} await bank().charge(${amount}); this.status = "paid"; } due() { return 500; }`;
    const result = await edit(shop(place("500")), shop(place("due"))).withWorld();
    assertHolds(result);
    assert.deepEqual(result.deployment!.refusals, []);
  });

  test("a renamed field, `static resume` and `retired` work as in production", async () => {
    const renamed = shop(
      `static renamedFields = { status: "phase" }; phase = "new"; ${plain.replaceAll("status", "phase")}`,
    );
    assertHolds(
      await new Commit(
        { "shop.ts": shop(plain) },
        { "shop.ts": renamed, "world.ts": world({ field: "phase" }) },
      ).withWorld(),
    );
    const quick = plain.replace(day, "");
    const resumed = (amount: number) =>
      shop(
        `static resume = { "place#1": "rest" }; ${quick} async rest(_: unknown, slept: any) { await slept; await bank().charge(${amount}); this.status = "paid"; }`,
      );
    assertHolds(await edit(shop(plain), resumed(500)).withWorld());
    assert.match(wordsOf(await edit(shop(plain), resumed(5)).withWorld()), /goes on in the method rest/);
    const retiring = { "shop.ts": shop(cents, { options: `retired: ["./shop.v1.ts"]` }), "shop.v1.ts": shop(euros) };
    assertHolds(await new Commit({ "shop.ts": shop(euros) }, retiring).withWorld());
  });

  test("constants keep their identity, and the classes in messages are those of the receiver", async () => {
    const top = `class Kind { static readonly usual = new Kind(); } const rule = Object.freeze({ cents: 500 }); const shared = { a: 1 };`;
    const place = `kind: unknown; rule: unknown; shared: unknown; async place() { this.kind = Kind.usual; this.rule = rule; this.shared = shared; ${day}
      await bank().take(new Money(this.kind === Kind.usual && this.rule === rule ? 500 : 1)); this.status = "paid"; }`;
    const money = (field: string) => `import { persistent } from "maceken";
      export class Money { ${field}: number; constructor(cents: number) { this.${field} = cents; } }
      persistent(Money, { encode: (money) => money.${field}, decode: (cents) => new Money(cents) });`;
    const files = (field: string) => ({
      "money.ts": money(field),
      "shop.ts": shop(place, { top: `import { Money } from "./money.ts"; ${top}` }),
      "bank.ts": `import { Money } from "./money.ts"; ${bank(`take(money: Money) { this.cents += money instanceof Money ? money.${field} : 1; }`, "take: true")}`,
    });
    assertHolds(await new Commit(files("cents"), files("amount")).withWorld({ rollback: true }), ["mixed"]);
  });

  test("a class may move to another file, and a node whose code is the same is not deployed", async () => {
    const order = shop(plain).replace(/export default.*/, "");
    const moved = {
      "lib/order.ts": order,
      "shop.ts": `import { app } from "maceken"; import { Order } from "./lib/order.ts"; ${/export default.*/.exec(shop(""))}`,
    };
    const typed = `import type { Order } from "./shop.ts";\n${bank()}`;
    const result = await new Commit({ "shop.ts": shop(plain), "bank.ts": typed }, moved).withWorld({ rollback: true });
    assertHolds(result);
    assert.deepEqual(result.deployment!.nodes, ["shop"]);
  });

  test("all parts start in one step, and a changed list is rebuilt", async () => {
    const listed = (members: string, group: string) =>
      shop(`static lists = { by: list((order: Order) => ({ group: [${group}], order: 0, row: null })) }; ${members}`);
    const inParts = world({
      node: "{ app: shop, parts: 2 }",
      clients: `ann: [order("1").place()], ben: [order("2").place()]`,
    });
    const harmless = new Commit(
      { "shop.ts": listed(plain, "order.status"), "world.ts": inParts },
      { "shop.ts": listed(plain, "order.status.length") },
    );
    const result = await harmless.withWorld();
    assert.equal(wordsOf(result), "");
    assert.deepEqual([result.end, gapsOf(result).includes("parts")], ["complete", false]);
    const harmful = await new Commit(
      { "shop.ts": shop(euros), "world.ts": inParts },
      { "shop.ts": shop(cents) },
    ).withWorld();
    assert.deepEqual(
      harmful.violation!.trace.filter(({ isStart }) => isStart).map(({ what }) => what),
      ["is deployed in all its parts"],
    );
  });

  test("a key that is upgraded with the help of others is a gap, because it may sleep", async () => {
    const upgraded = (code: string) =>
      edit(shop(plain), shop(`upgraded() { ${code} } ${plain}`, { version: 2 })).withWorld();
    assertHolds(await upgraded("void bank().reserve();"), ["sleeping"]);
    assertHolds(await upgraded("this.status += '';"));
  });
});

describe("other features", () => {
  test("a node that only one release has is there all the time", async () => {
    const audit = bank().replaceAll("Bank", "Audit");
    const withAudit = world()
      .replace("bank },", "bank, audit },")
      .replace("const order", 'import audit from "./audit.ts"; const order');
    const auditing = shop(plain.replace(day, `await ref<any>("audit/bank").reserve(); ${day}`));
    const [without, added] = [
      { "shop.ts": shop(plain), "audit.ts": null, "world.ts": world() },
      { "shop.ts": auditing, "audit.ts": audit, "world.ts": withAudit },
    ];
    for (const commit of [new Commit(without, added), new Commit(added, without)]) {
      const result = await commit.withWorld({ rollback: true });
      assertHolds(result);
      assert.deepEqual(result.deployment!.nodes, ["shop"]);
    }
  });

  test("direct calls, locks, private and volatile fields, `restarted` and chance go through a start", async () => {
    const options = (version: number) => ({
      version,
      options: "parts: false",
      top: `class Till extends Service { static messages = { add: { creates: true } }; #sum = 0; seen = volatile(() => new Map()); starts = 0;
        constructor(_id: string) { super(); } restarted() { this.starts = 1; } add(cents: number) { this.#sum += cents; return this.#sum; } }`,
      chain: `.keyed("tills/:id", Till)`,
    });
    const place = (cents: string) =>
      `static exclusive = true; async place() { direct(Till, "a").add(200); ${day} await bank().charge(direct(Till, "a").add(${cents})); this.status = "paid"; }`;
    const commit = (extras: string) =>
      edit(
        shop(place("300"), options(1)),
        shop(
          `extra = 0; upgraded() { this.extra = this.turn.choose([${extras}]); } ${place("300 + this.extra")}`,
          options(2),
        ),
      );
    assert.equal(wordsOf(await commit("0").withWorld({ rollback: true })), "");
    assert.match(wordsOf(await commit("0, 1").withWorld()), /is deployed, [^]*bank\.charge\(501\)/);
  });

  test("an effect ends as the world of the code that runs it says", async () => {
    const files = (field: string) => ({
      "shop.ts": shop(
        `async place() { const { ${field}: due } = await this.turn.outside("quote") as any; await bank().charge(due); this.status = "paid"; }`,
        { chain: ".outside({ quote: effect(async () => ({}), { tries: Infinity }) })" },
      ),
      "world.ts": world({ options: `effects: { quote: () => [{ ok: true, value: { ${field}: 500 } }] },` }),
    });
    assertHolds(await new Commit(files("cents"), files("amount")).withWorld());
  });
});

describe("a refused start", () => {
  test("is tried again later, and is named", async () => {
    const result = await edit(shop(reserving), shop(plain)).withWorld();
    assertHolds(result);
    assert.match(
      result.deployment!.refusals.join(),
      /the deployment of shop is refused: MK_FRAMES_OUTDATED: .*Order\.place/s,
    );
  });

  const job = (loop: string) =>
    `place() { this.status = "cancelled"; void this.watch(); } async watch() { for (;;) { ${loop} } }`;
  const ticking = (name: string) =>
    `place() { this.status = "cancelled"; this.turn.every(this.${name}, "1 h"); } ${name}() {}`;
  for (const [title, before, after, code] of [
    [
      "`upgraded` throws",
      shop(plain),
      shop(`upgraded() { throw new Error("no"); } ${plain}`, { version: 2 }),
      "MK_UPGRADE_FAILED",
    ],
    ["the version is lower", shop(plain, { version: 2 }), shop(plain), "MK_VERSION_LOWER"],
    ["a periodic timer has lost its method", shop(ticking("tick")), shop(ticking("tock")), "MK_METHOD_MISSING"],
    [
      "a job never leaves a loop that is gone",
      shop(job(day)),
      shop(`place() { this.status = "cancelled"; }`),
      "MK_FRAMES_OUTDATED",
    ],
  ] as const)
    test(`is a violation if ${title}`, async () => {
      const commit = edit(before, after);
      const refusal = `.*the deployment of shop is refused: ${code}`;
      assert.match(
        wordsOf(await commit.withWorld()),
        new RegExp(`^a refused start is accepted in the end: ${refusal}`),
      );
      const { finding } = await commit.withoutWorld();
      assert.match(
        `${finding?.property}: ${finding?.what}`,
        new RegExp(`^the start is accepted at every wait: ${refusal}`),
      );
    });

  test("is not blamed on the old code", async () => {
    const result = await edit(shop(plain), shop(plain).replaceAll("Order", "Purchase")).withWorld();
    assert.match(wordsOf(result), /MK_CLASS_MISSING/);
    assert.equal(result.deployment!.cause, "deployment");
  });

  test("is a violation if it is a rollback that can never happen", async () => {
    const commit = edit(shop(`place() { this.status = "cancelled"; }`), shop(ticking("tick")));
    assertHolds(await commit.withWorld(), ["idle"]);
    assert.match(
      wordsOf(await commit.withWorld({ rollback: true })),
      /the rollback of shop is refused: MK_METHOD_MISSING/,
    );
  });
});

describe("a mismatch", () => {
  const withPay = bank("pay(cents: number) { this.cents += cents; }", "pay: true");
  const work = (name: string, message: string) => plain.replace("place", name).replace("charge", message);
  const paying = (place: string, options = "", other: Record<string, string> = { "bank.ts": withPay }) =>
    new Commit(
      { "shop.ts": shop(`${work("work", "charge")} ${place}`, { options }) },
      {
        "shop.ts": shop(`${work("work", "charge")} ${work("work2", "pay")} ${place.replace("work", "work2")}`, {
          options,
        }),
        ...other,
      },
    );
  const hold = `failure: "hold"`;

  test("fails the caller, and the report names the order that avoids it", async () => {
    const commit = paying("place() { void this.work(); }", `failure: "answer"`);
    assert.match(
      wordsOf(await commit.withWorld()),
      /MK_METHOD_UNKNOWN[^]*Deploying bank, then shop avoids this: --deploy-order bank,shop/,
    );
    assertHolds(await commit.withWorld({ order: ["bank", "shop"] }), ["mixed"]);
    assert.equal((await commit.withWorld({ order: ["shop", "bank"] })).verdict, "violated");
    await assert.rejects(commit.withWorld({ order: ["bnak"] }), { code: "MK_USAGE", message: /"bnak"/ });
    const { finding } = await commit.withoutWorld();
    assert.match(
      `${finding?.what} ${finding?.advice}`,
      /^a call ends with a mismatch.*MK_METHOD_UNKNOWN[^]*--deploy-order bank,shop$/,
    );
    assert.equal((await commit.withoutWorld({ order: ["bank", "shop"] })).end, "complete");
  });

  for (const place of ["place() { void this.work(); }", "async place() { await this.work(); }"])
    test(`is held until the callee is deployed: ${place}`, async () => {
      const commit = paying(place, hold);
      assertHolds(await commit.withWorld(), ["mixed"]);
      // The start is refused while `place` awaits the old method, which only a world tolerates.
      const expected = place.startsWith("async") ? "the start is accepted at every wait" : undefined;
      assert.equal((await commit.withoutWorld()).finding?.property, expected);
    });

  test("that is held for ever is a violation", async () => {
    const commit = paying("place() { void this.work(); }", hold);
    assert.match(
      wordsOf(await commit.withWorld({ rollback: true })),
      /the rollback of shop is refused: MK_FRAMES_OUTDATED/,
    );
    assert.match((await commit.withoutWorld({ rollback: true })).finding!.what, /the rollback of shop is refused/);
    // An app that accepts the loss is rolled back, which leaves a call that cannot go on.
    const accepting = paying("place() { void this.work(); }", `${hold}, missingMethods: "dead-letters"`);
    assert.match(wordsOf(await accepting.withWorld({ rollback: true })), /is rolled back[^]*is left as a dead letter/);
    const { finding } = await accepting.withoutWorld({ rollback: true });
    assert.match(finding!.what, /deployed meanwhile:\n.*status: "open"\n {2}dead letters in shop: 1/);
  });

  test("that is held is not sent again after its time limit", async () => {
    const limited = (message: string) =>
      shop(
        `place() { void this.${message}(); } async charge() { await bank().reserve(); this.status = "cancelled"; }
        async pay() { try { await this.turn.within("1 h", bank().pay(0)); } catch (error: any) { if (error.code !== "MK_TIMED_OUT") throw error; } this.status = "cancelled"; }`,
        { options: hold },
      );
    const commit = new Commit({ "shop.ts": limited("charge") }, { "shop.ts": limited("pay"), "bank.ts": withPay });
    assertHolds(await commit.withWorld({ rollback: true }), ["mixed"]);
  });

  test("of a one-way message is a violation", async () => {
    const sending = (message: string) =>
      shop(`place() { this.status = "paid"; void bank().${message}(500); }`, { options: hold });
    const commit = new Commit({ "shop.ts": sending("charge") }, { "shop.ts": sending("pay"), "bank.ts": withPay });
    assert.match(
      wordsOf(await commit.withWorld()),
      /a one-way message is refused: .*bank has no message pay[^]*--deploy-order bank,shop/,
    );
  });
});

describe("clients", () => {
  test("wait for the deployment with a call that only the old release refuses", async () => {
    const after = shop(`${plain} ping() { return 1; }`, { messages: "ping: true" });
    const properties = `always("ping is answered", (view) => view.answers("ann").every(({ ok }) => ok)),`;
    const files = {
      "shop.ts": after,
      "world.ts": world({ clients: `ann: [order("1").place(), order("1").ping()]`, properties }),
    };
    assertHolds(await new Commit({ "shop.ts": shop(plain) }, files).withWorld());
  });

  test("also make the calls of the old world, before the deployment", async () => {
    const files = (members: string, name: string, more = "") => ({
      "shop.ts": shop(
        `${members.replace("place", "work")} ${name}() { void this.work(); } ${name === "place" ? "" : "place() {}"}`,
        { messages: name === "place" ? "" : `${name}: { creates: true }` },
      ),
      "world.ts": world({ clients: `ann: [${more} order("1").${name}()]` }),
    });
    for (const more of ["", `order("2").cancel(),`]) {
      assert.match(
        wordsOf(await new Commit(files(euros, "place"), files(cents, "begin", more)).withWorld()),
        /orders\/1\.place\(\) from client ann/,
      );
      assertHolds(await new Commit(files(cents, "place"), files(cents, "begin", more)).withWorld());
    }
  });

  test("of a world that the old release lacks may call what is new", async () => {
    const more = {
      version: 2,
      top: "class Desk extends Service { static messages = { ask: true }; ask() {} }",
      chain: `.service("desk", () => new Desk())`,
    };
    const present = world({ clients: `ann: [order("1").place()], ben: [call<any>("shop/desk").ask()]` });
    const commit = (members: string) =>
      new Commit({ "shop.ts": shop(euros), "world.ts": null }, { "shop.ts": shop(members, more), "world.ts": present });
    assertHolds(await commit(euros).withWorld());
    assert.equal((await commit(cents).withWorld()).verdict, "violated");
  });
});

describe("the verdict", () => {
  test("blames code that is wrong by itself, and not the deployment", async () => {
    const wrong = shop(plain.replace("500", "400"));
    for (const [commit, cause] of [
      [edit(shop(plain), wrong), "new code"],
      [edit(wrong, shop(plain)), "old code"],
    ] as const) {
      const result = await commit.withWorld();
      assert.equal(result.deployment!.cause, cause);
      assert.match(result.violation!.advice!.join("\n"), new RegExp(`^The ${cause}.* by itself[^\n]*$`));
    }
  });

  test("judges properties about steps and runs in the new code, and names that as a gap", async () => {
    const properties = `eventually("it is paid", (view) => view.services<any>("orders")[0]?.status === "paid"),
      everyStep("money only comes in", (view) => view.service<any>("bank/bank").cents, (before, after) => after >= before),
      sometimes("it is open", (view) => view.services<any>("orders")[0]?.status === "open"),`;
    const commit = new Commit(
      { "shop.ts": shop(reserving), "world.ts": world({ properties }) },
      { "shop.ts": shop(plain) },
    );
    assertHolds(await commit.withWorld({ rollback: true }), ["runs"]);
  });

  test("names it if nothing has changed, or the lock file has", async () => {
    const files = { "shop.ts": shop(plain), "world.ts": world({ clients: twoOrders }), "package-lock.json": "1" };
    assertHolds(await new Commit(files, { "package-lock.json": "2" }).withWorld(), ["unchanged", "packages"]);
  });

  test("names it if the old code reads files", async () => {
    const reading = shop(plain, { top: `import { readFileSync } from "node:fs"; readFileSync("package.json");` });
    assertHolds(await edit(reading, `${reading} void 0;`).withWorld(), ["files"]);
  });

  test("is an error if the check cannot be made", async () => {
    const commit = edit(`import "absent"; ${shop(plain)}`, shop(plain));
    await assert.rejects(commit.withWorld(), { code: "MK_FILE_FAILED", message: /cannot be loaded: .*absent/ });
    await assert.rejects(edit(shop(plain), shop(reserving)).withWorld({}, { faults: ["lost disk"] }), {
      code: "MK_USAGE",
    });
  });
});
