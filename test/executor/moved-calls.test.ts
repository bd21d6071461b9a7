/**
 * Goal: a call that waits goes on in the new text of its function where that is certainly right, with its variables, and nowhere else. Method: one workflow and
 * ten everyday edits of it. For each edit, and for each await, a node dies while a call waits there and starts with the new text.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { canRetry } from "#maceken/turn/work/letter-view.js";
import { codeOf, type TestNode, TestWorld } from "../lib/test-world.ts";
import { type Modules, programVersion } from "../lib/program-version.ts";

/** Each step takes a second of the node's time. */
const program = (order: string, more = ""): string => `
  class Shop extends Service {
    static messages = { order: true, told: true };
    log = [];
    told() { return this.log; }
    async step(name, ...values) { await this.turn.sleep(1000); this.log.push([name, ...values].join(" ")); return values.length; }
    async reserve(item) { await this.step("reserve", item); return { fee: 3, parts: ["lid", "pot"] }; }
    async charge(who, sum) { await this.step("charge", who, sum); if (who === "eve") throw new Rejection("no money"); return "paid"; }
    ${more}
    async order(item, price, who) {${order}}
  }
  exports.default = app({ version: 1 }).service("shop", () => new Shop());`;

const workflow = `
  const { fee, parts } = await this.reserve(item);
  const total = price + fee;
  for (const part of parts) {
    await this.step("pack", part);
  }
  try {
    await this.charge(who, total);
  } catch (error) {
    await this.step("release", item);
    return "released " + item;
  }
  await this.step("ship", item);
  return item + " for " + total;`;

/** The second in which a call waits at each await, and for whom. */
const places = {
  reserve: [0, "ann"],
  "pack lid": [1, "ann"],
  "pack pot": [2, "ann"],
  charge: [3, "ann"],
  release: [4, "eve"],
  ship: [4, "ann"],
} as const;
type Place = keyof typeof places;

const asBefore = { ann: "pan for 13", eve: "released pan" };

/** Starts a call, kills the node while it waits at the place, starts it with the new text, and returns the answer or why it does not start. */
function answerOver(
  before: string,
  place: Place,
  after: string | Modules,
): { readonly answer: unknown; readonly log: readonly string[] } {
  const [second, who] = places[place];
  const test = new TestWorld();
  const a = test.node("a", programVersion(before));
  test.pass(10);
  const ask = (): number => a.ask("shop.order", ["pan", 10, who], { key: "k" });
  ask();
  test.pass(100 + second * 1000);
  try {
    a.restart({ app: programVersion(after) });
  } catch (error) {
    assert.equal((error as { code: string }).code, "MK_FRAMES_OUTDATED", String(error));
    return { answer: /waiting at its await \d+: (.*)$/.exec((error as Error).message)![1], log: [] };
  }
  // What was moved is durable, and needs the old text no longer.
  a.restart();
  const again = ask();
  test.pass(20_000);
  const outcome = a.answerOf(again)!;
  return { answer: outcome.ok ? outcome.value : codeOf(outcome), log: a.value("shop.told") as string[] };
}

interface Edit {
  readonly what: string;
  readonly from: string | RegExp;
  readonly to: string;
  /** The answers that differ from those of the old text, or why the node does not start. */
  readonly except: Partial<Record<Place, string>>;
}

const lacks = (what: string): string => `the new code needs ${what} after it, which the call did not keep`;

const edits: readonly Edit[] = [
  {
    what: "a log line",
    from: "const total",
    to: 'this.turn.log.info("reserved " + parts.length); const total',
    except: {},
  },
  {
    what: "another condition",
    from: 'await this.step("pack"',
    to: 'if (part !== "ribbon" || total > 100) await this.step("pack"',
    except: {},
  },
  {
    what: "a new step before the others",
    from: "const { fee",
    to: 'await this.step("check", item); const { fee',
    except: {},
  },
  {
    what: "a new step at the end",
    from: "return item +",
    to: 'await this.step("thank", total); return item +',
    except: {},
  },
  {
    what: "a renamed variable that is not needed later",
    from: "fee, parts } = await this.reserve(item);\n  const total = price + fee",
    to: "parts, fee: shipping } = await this.reserve(item);\n  const total = price + shipping",
    except: {},
  },
  {
    what: "another answer",
    from: 'item + " for " + total',
    to: '"done: " + total',
    except: {
      reserve: "done: 13",
      "pack lid": "done: 13",
      "pack pot": "done: 13",
      charge: "done: 13",
      ship: "done: 13",
    },
  },
  {
    what: "a variable that was not needed so late",
    from: "return item +",
    to: "return who + item +",
    except: {
      reserve: "annpan for 13",
      "pack lid": "annpan for 13",
      "pack pot": "annpan for 13",
      charge: "annpan for 13",
      ship: "annpan for 13",
    },
  },
  {
    what: "a renamed variable that is still needed",
    from: /total/g,
    to: "sum",
    except: {},
  },
  {
    what: "another step in place of one",
    from: 'step("release", item)',
    to: "reserve(item)",
    except: { release: '`await this.step("release", item)` is gone' },
  },
  { what: "other arguments", from: /item\)/g, to: "item, price)", except: {} },
  {
    what: "a step that may fail now",
    from: /(await this.step."ship", item.;)/,
    to: 'try { $1 } catch (error) { return "late" }',
    except: {},
  },
];

describe("a call goes on in the new text of its function", () => {
  for (const { what, from, to, except } of edits)
    it(what, () => {
      const after = workflow.replace(from, to);
      assert.notEqual(after, workflow);
      const answers = Object.keys(places).map((place) => [
        place,
        answerOver(program(workflow), place as Place, program(after)).answer,
      ]);
      const expected = Object.entries(places).map(([place, [, who]]) => [
        place,
        except[place as Place] ?? asBefore[who],
      ]);
      assert.deepEqual(Object.fromEntries(answers), Object.fromEntries(expected));
    });
});

/** Where each of these waits for its second step, the function is replaced. */
const structures: readonly (readonly [what: string, before: string, after: string, expected: string])[] = [
  [
    "functions inside it, which share variables, also if others come before them",
    `let packed = 0; const all = await Promise.all(["a", "b"].map(async (part) => { await this.step("open"); await this.step("pack", part); packed++; return part + item; }));
     return all.join() + packed;`,
    `let packed = 0; const first = async () => { await this.step("first"); }; const all = await Promise.all(["a", "b"].map(async (part) => { await this.step("open"); await this.step("pack", part); packed += 10; return part + item; }));
     await first(); return all.join() + packed + "new";`,
    "apan,bpan20new",
  ],
  [
    "a function that uses a variable which none used before",
    `const seen = []; for (const part of ["a", "b"]) { await this.step("pack", part); seen.push(part); } return seen.join();`,
    `const seen = []; for (const part of ["a", "b"]) { await this.step("pack", part); seen.push(...["b", "c"].filter((each) => each >= part)); } return seen.join();`,
    "a,b,c",
  ],
  [
    "a variable that no function uses any more",
    `let sum = 1; const add = (by) => { sum += by; }; await this.step("one"); add(1); await this.step("two"); add(5); return sum;`,
    `let sum = 1; await this.step("one"); sum += 1; await this.step("two"); sum += 10; return sum;`,
    "12",
  ],
  [
    "an inner function that no longer shares a variable of the outer one",
    `let sum = 1; const add = async () => { await this.step("one"); await this.step("two"); sum += 1; return sum; }; const got = await add(); return got + sum;`,
    `const sum = 1; const add = async () => { await this.step("one"); await this.step("two"); return sum + 5; }; const got = await add(); return got + sum;`,
    "7",
  ],
  [
    "an inner function that shares one more",
    `let sum = 1; let more = 2; const add = async () => { await this.step("one"); await this.step("two"); sum += 1; }; await add(); more++; return sum + more;`,
    `let sum = 1; let more = 2; const add = async () => { await this.step("one"); await this.step("two"); sum += 1; more += 10; }; await add(); more++; return sum + more;`,
    lacks("`more`"),
  ],
  [
    "the iterator of a loop",
    `let text = ""; for (const [index, part] of ["a", "b", "c"].entries()) { await this.step("pack"); text += index + part; } return text;`,
    `let text = ""; for (const [at, part] of ["a", "b", "c"].entries()) { await this.step("pack"); text += part; } return text + "!";`,
    "0abc!",
  ],
  [
    "a loop over something else",
    `let text = ""; for (const part of ["a", "b", "c"]) { await this.step("pack"); text += part; } return text;`,
    `let text = ""; for (const part of ["a", "b", "d"]) { await this.step("pack"); text += part; } return text;`,
    '`await this.step("pack")` is inside other loops, functions, `catch` or `finally` blocks now, or its loop goes over something else',
  ],
  [
    "a loop that is repeated more often",
    `let n = 0; while (n < 2) { await this.step("try"); n++; } return n;`,
    `let n = 0; while (n < 4) { await this.step("try"); n++; } return n;`,
    "4",
  ],
  [
    "`for await`",
    `let text = ""; for await (const part of [this.step("a"), this.step("b", 1), this.step("c", 1, 2)]) { await this.step("pack"); text += part; } return text;`,
    `let text = ""; for await (const part of [this.step("a"), this.step("b", 1), this.step("c", 1, 2)]) { await this.step("pack"); text += part; } return "got " + text;`,
    "got 012",
  ],
  [
    "a `finally` block that has begun, and what it goes back to",
    `try { await this.step("one"); return "done"; } finally { await this.step("two"); }`,
    `try { await this.step("one"); return "other"; } finally { await this.step("two"); this.log.push("end"); }`,
    "done",
  ],
  [
    "a `finally` block on the way to the next turn of a loop",
    `let n = 0; for (;;) { try { await this.step("one"); if (n++ < 2) continue; break; } finally { await this.step("two"); } } return n;`,
    `let n = 0; for (;;) { try { await this.step("one"); if (n++ < 2) continue; break; } finally { await this.step("two"); } } return n + "!";`,
    "3!",
  ],
  [
    "a `finally` block with other ways to it",
    `let n = 0; for (;;) { try { await this.step("one"); if (n++ < 2) continue; break; } finally { await this.step("two"); } } return n;`,
    `let n = 0; for (;;) { try { await this.step("one"); if (n++ > 2) break; continue; } finally { await this.step("two"); } } return n;`,
    '`await this.step("two")` is inside other loops, functions, `catch` or `finally` blocks now, or its loop goes over something else',
  ],
  [
    "an expression of which a part is known",
    `await this.step("one"); return this.log.length + "," + (await this.step("two", 1)) + item;`,
    `await this.step("one"); return "so far " + (this.log.length + "," + (await this.step("two", 1))) + price;`,
    "so far 1,110",
  ],
  [
    "an expression in another one",
    `await this.step("one"); return [this.log.length, await this.step("two", 1)].join();`,
    `await this.step("one"); return ["so far", ...[this.log.length, await this.step("two", 1)]].join(" ");`,
    "so far 1 1",
  ],
  [
    "an expression with another part before the await",
    `await this.step("one"); return [this.log.length, await this.step("two", 1)].join();`,
    `await this.step("one"); return [this.log.join(), await this.step("two", 1)].join();`,
    "the new code needs a value of an unfinished expression after it, which the call did not keep",
  ],
  [
    "variables of the same name",
    `const name = "outer"; await this.step("one"); { const name = "inner"; await this.step("two"); this.log.push(name); } return name;`,
    `const name = "outer"; await this.step("one"); { const name = "inner"; await this.step("two"); this.log.push(name); } return name + "!";`,
    "outer!",
  ],
  [
    "a variable that has hidden another one",
    `const name = "outer"; await this.step("one"); { const name = "inner"; await this.step("two"); this.log.push(name); } return name;`,
    `const name = "outer"; await this.step("one"); { const other = "inner"; await this.step("two"); this.log.push(other); } return name;`,
    "outer",
  ],
  [
    "equal awaits, as many as before",
    `await this.step("same"); await this.step("same"); await this.step("same"); return this.log.length;`,
    `await this.step("same"); await this.step("same"); this.log.push("between"); await this.step("same"); return this.log.length;`,
    "4",
  ],
  [
    "what a formatter changes",
    `await this.step("one"); return [{ "a": 1, 'item': item, "1": \`t\` }, this["log"].length, await this.step({ "late": true })].length;`,
    `await this.step("one"); return [{ a: 1, item, 1: "t" }, this.log.length, await this.step({ late: true })].length + "!";`,
    "3!",
  ],
  [
    "another delay, which does not apply to the timer that is set",
    `await this.turn.sleep(1000); await this.turn.sleep(2000); await this.turn.sleep(3000); return "old";`,
    `await this.turn.sleep(1000); await this.turn.sleep("5 d"); await this.turn.sleep(4000); return "new";`,
    "new",
  ],
  [
    "another delay, and one more wait",
    `await this.turn.sleep(1000); await this.turn.sleep(2000);`,
    `await this.turn.sleep(1000); await this.turn.sleep(500); await this.turn.sleep(4000);`,
    "`await this.turn.sleep(2000)` is gone or has changed, and such a call is there 3 times now instead of 2 times, so it is not certain which it was",
  ],
  [
    "a step that is removed, and another one added at the end",
    `await this.step("one"); await this.step("two"); await this.step("three");`,
    `await this.step("one"); await this.step("three"); await this.step("four");`,
    '`await this.step("two")` has changed, and another such call is in its place now',
  ],
  [
    "other arguments inside a time limit and a join",
    `await this.step("one"); return await this.turn.within(5000, Promise.all([this.step("a", 1), ...[1].map((n) => this.step("b", n))]));`,
    `await this.step("one"); return await this.turn.within(9000, Promise.all([this.step("a"), ...[1].map((n) => this.step("b", n, 2))]));`,
    "1,1",
  ],
  [
    "other arguments in the expression that is called",
    `await this.step("one"); return await Promise.all([1, 2, 3].slice(0, 2).map((n) => this.step(n)));`,
    `await this.step("one"); return await Promise.all([1, 2, 3].slice(0, 3).map((n) => this.step(n)));`,
    "0,0",
  ],
  [
    "a join of more calls",
    `await this.step("one"); return await Promise.all([this.step("a")]);`,
    `await this.step("one"); return await Promise.all([this.step("a"), this.step("b")]);`,
    '`await Promise.all([this.step("a")])` is gone',
  ],
  [
    "other arguments in a long expression, which is in a `catch` block now",
    `await this.step("one"); await this.step("a text that is longer than what a message shows of it", 1);`,
    `await this.step("one"); try { throw 1; } catch { await this.step("a text that is longer than what a message shows of it", 2); }`,
    '`await this.step("a text that is longer than what a message shows …` is inside other loops, functions, `catch` or `finally` blocks now, or its loop goes over something else',
  ],
  [
    "equal awaits, one more than before",
    `await this.step("same"); await this.step("same"); return this.log.length;`,
    `await this.step("same"); await this.step("same"); await this.step("same"); return this.log.length;`,
    '`await this.step("same")` is there 3 times now, so it is not certain which it was',
  ],
];

describe("a call goes on, or the node does not start, with", () => {
  for (const [what, before, after, expected] of structures)
    it(what, () => {
      assert.equal(String(answerOver(program(before), "pack lid", program(after)).answer), expected);
    });
});

describe("a call keeps variables that it does not need", () => {
  const made = `const list = [1, 2], none = undefined, old = this.log, home = ref("a/shop"), whole = this, run = () => 1, made = { run };`;
  const steps = `${made} await this.step("one", made.run(), list.length); await this.step("two");`;

  /** The call has `args`, and waits for its second step when it comes to need `variables` at the end. */
  function needing(variables: string, args: readonly unknown[], stored?: (code: string) => string): unknown {
    const version = (end: string): string =>
      program("", `async keep(text, long, order, many, ring) { ${steps} ${end} }`).replace("order: true", "keep: true");
    const test = new TestWorld();
    const a = test.node("a", programVersion(version(""), stored));
    test.pass(10);
    a.ask("shop.keep", [...args], { key: "k" });
    test.pass(500);
    a.restart({ app: programVersion(version("")) });
    test.pass(1000);
    a.restart({ app: programVersion(version(`return [${variables}];`)) });
    const again = a.ask("shop.keep", [...args], { key: "k" });
    test.pass(2000);
    const outcome = a.answerOf(again)!;
    return outcome.ok ? outcome.value : outcome.error.message;
  }
  const order = { id: 7, lines: [{ item: "pan" }, { item: "pot" }] };
  const ring: Record<string, unknown> = {};
  ring["itself"] = ring;
  const args = ["a".repeat(100), "a".repeat(101), order, Array.from({ length: 30 }, (_, i) => i), ring];

  it("if their values are small and persist", () => {
    const found = needing('text, order, none, old.length, home === ref("a/shop")', args);
    assert.deepEqual(found, [args[0], order, undefined, 2, true]);
  });

  it("and no others", () => {
    assert.throws(
      () => needing("text, long, many, ring, list, whole, made", args),
      ({ message }: Error) => message.endsWith(lacks("`long`, `many`, `ring`, `list`, `whole` and `made`")),
    );
  });

  it("unless an earlier release has stored it, which did not keep them", () => {
    const asBefore = (code: string): string =>
      code
        .replace(/[\w$]+\(this,"~"\)\["~"\]=1;/g, "")
        .replace(/[\w.]+\.k\(\$f,\w+\)/g, "void 0")
        .replace(/,"~[^"]*"/g, "");
    assert.throws(
      () => needing("text", args, asBefore),
      ({ message }: Error) => message.endsWith(lacks("`text`")),
    );
  });
});

describe("when the text of a function changes", () => {
  const before = `const first = await this.step("one"); await this.step("two"); return "old" + item;`;
  const after = `const first = await this.step("one"); await this.step("two"); return "new" + item;`;

  it("a method that the class names for the await goes first", () => {
    const resume =
      'static resume = { "order@2": "goOn" }; async goOn({ item }, step) { await step; return "resumed " + item; }';
    assert.equal(answerOver(program(before), "pack lid", program(after, resume)).answer, "resumed pan");
  });

  const goOn = (entry: string): string =>
    `static resume = { "${entry}": "goOn" }; async goOn(_, step) { await step; return "resumed"; }`;
  const inBlocks = `try { for (const n of [1]) await this.step("one"); } finally {} await this.step(await this.step("two"));`;

  it("an entry with # counts the awaits as they are written", () => {
    assert.equal(answerOver(program(inBlocks), "reserve", program("", goOn("order#1"))).answer, "resumed");
    assert.equal(answerOver(program(inBlocks), "pack lid", program("", goOn("order#3"))).answer, "resumed");
    assert.equal(answerOver(program(inBlocks), "pack pot", program("", goOn("order#2"))).answer, "resumed");
  });

  it("an entry that does not match is named, with the one that would", () => {
    const { answer } = answerOver(program(inBlocks), "pack lid", program("await this.other();", goOn("order@3")));
    assert.match(String(answer), /`resume` has "order@3", but this call matches only "order#3"$/);
  });

  it("a function may have moved to another module, where another class has one like it", () => {
    const hidden = (text: string): string => program("return await this.#wait(item);", `async #wait(item) { ${text} }`);
    const other = `class Other extends Service { async #wait(item) { ${before.replace("old", "wrong")} } } exports.Other = Other;`;
    const moved = { "shop/other": other, "shop/desk": hidden(after) };
    assert.equal(answerOver(hidden(before), "pack lid", moved).answer, "newpan");
  });

  it("a private function can be continued by a method", () => {
    const hidden = (text: string, more = ""): string =>
      program("return await this.#wait(item);", `async #wait(item) { ${text} } ${more}`);
    const resume =
      'static resume = { "#wait@2": "goOn" }; async goOn({ item }, step) { await step; return "resumed " + item; }';
    assert.equal(answerOver(hidden(before), "pack lid", hidden("return 1;", resume)).answer, "resumed pan");
  });

  it("it may change again before the call ends, and calls that have moved are as good as new ones", () => {
    const test = new TestWorld();
    const a = test.node("a", programVersion(program(before)));
    test.pass(10);
    const ask = (): number => a.ask("shop.order", ["pan", 10, "ann"], { key: "k" });
    ask();
    test.pass(500);
    for (const name of ["second", "third", "fourth"])
      a.restart({ app: programVersion(program(after.replace("new", name))) });
    const again = ask();
    test.pass(5000);
    assert.deepEqual(a.answerOf(again), { ok: true, value: "fourthpan" });
    assert.deepEqual(a.value("shop.told"), ["one", "two"]);
  });

  it("a caller goes on although what it called cannot, and gets the error", () => {
    const outer = (body: string, inner: string, options = "{ version: 1 }"): string =>
      program(body, `async inner(item) { ${inner} }`).replace("version: 1", `...${options}`);
    const caller = 'try { return await this.inner(item); } catch (error) { return "old"; }';
    const changed = 'try { return await this.inner(item); } catch (error) { return "new " + error.code; }';
    const { answer } = answerOver(
      outer(caller, 'await this.step("one"); await this.step("two");'),
      "pack lid",
      outer(changed, 'await this.step("three");', '{ version: 2, missingMethods: "dead-letters" }'),
    );
    assert.equal(answer, "new MK_PARKED");
  });
});

describe("a held call", () => {
  const failing = `const steps = await this.step("one"); this.log.push("tried"); return steps.missing.length + item;`;
  const holding = (text: string): string => program(text).replace("version: 1", 'version: 1, failure: "hold"');

  /** The call has failed in the old text, and the node runs the new one. */
  function repaired(text: string): {
    readonly a: TestNode;
    operate(kind: "retryDeadLetter" | "dropDeadLetter"): unknown;
  } {
    const test = new TestWorld();
    const a = test.node("a", programVersion(holding(failing)));
    test.pass(10);
    const ask = (): number => a.ask("shop.order", ["pan", 10, "ann"], { key: "k" });
    ask();
    test.pass(10_000);
    a.restart({ app: programVersion(holding(text)) });
    a.restart();
    return {
      a,
      operate(kind) {
        for (const id of a.kernel.state.dead.keys()) test.world.operate(a.node, { kind, id });
        test.pass(10_000);
        const again = ask();
        test.pass(10_000);
        const outcome = a.answerOf(again)!;
        return outcome.ok ? outcome.value : codeOf(outcome);
      },
    };
  }

  it("goes on in the repaired code, from where it waited, and its caller gets the answer", () => {
    const { a, operate } = repaired(failing.replace("steps.missing.length", "steps"));
    assert.equal(a.kernel.state.dead.size, 1);
    assert.equal(operate("retryDeadLetter"), "0pan");
    assert.deepEqual(a.value("shop.told"), ["one", "tried"]);
    assert.equal(a.kernel.state.dead.size, 0);
  });

  it("does not keep the node from starting where its await is gone; it can only be dropped", () => {
    const { a, operate } = repaired('const steps = await this.reserve("two"); return steps + item;');
    const [letter] = a.kernel.state.dead.values();
    assert.equal(canRetry(a.kernel.state, letter!), false);
    assert.equal(operate("retryDeadLetter"), "MK_HELD_BACK");
    assert.equal(operate("dropDeadLetter"), "MK_PARKED");
    assert.equal(a.kernel.state.dead.size, 0);
  });
});
