/**
 * Goal: code around an `await` works as in any async function, or a warning names the expression before it runs. Method:
 * handlers in the styles of common back ends, each run once undisturbed and once with a restart in every wait.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Handler, runHandler } from "./harness.ts";

const zod = 'const { z, ZodError } = require("zod");';
const crypto = 'const { createHash, randomBytes } = require("node:crypto");';
const describeError = "[error.name, error.message.slice(0, 12), error.code, error.cause?.message]";
const compensating = (thrower: string, top = "", result = describeError): Handler => ({
  top,
  body: `try { ${thrower}; } catch (error) { await this.later(); await this.later(); return ${result}; }`,
});

const working: readonly (readonly [what: string, handler: Handler, answer: unknown])[] = [
  [
    "an effect with the result of another",
    { body: 'return await this.turn.outside("echo", await this.turn.outside("echo", await this.later(1)));' },
    [[1]],
  ],
  ...["settled", "passesTo", "constructor", "$facts", "sender", "what", "parts", "then"].map(
    (name): [string, Handler, unknown] => [
      `a variable called ${name}`,
      {
        body: `const ${name} = await Promise.allSettled([this.later(1)]); await this.later(); await this.turn.outside("echo", 1); return ${name}[0].value;`,
      },
      1,
    ],
  ),
  [
    "this.turn in a variable",
    { body: "const t = this.turn; await t.sleep(1000); await t.sleep(1000); return [t.self.service, t.sender.kind];" },
    ["shop", "client"],
  ],
  [
    "this.turn taken apart",
    {
      body: `const { sleep, outside: call, log: { info } } = this.turn; await sleep(1000); info("on");
        for (const n of [1, 2]) await Promise.all([n].map(async (each) => { await sleep(each * 1000); this.note(await call("echo", each)); }));
        return this.seen;`,
    },
    [[[1]], [[2]]],
  ],
  [
    "a bound method of this.turn",
    { body: "const wait = this.turn.sleep.bind(this.turn); await wait(1000); await wait(1000); return 1;" },
    1,
  ],
  [
    "methods of this.turn in a synchronous method",
    {
      members: 'ask() { const { outside } = this.turn; return outside("echo", 2); }',
      body: "return await this.ask();",
    },
    [2],
  ],
  [
    "the logger, kept and with an await in its arguments",
    {
      body: 'const { log } = this.turn; await this.later(); log.warn("a"); this.turn.log.info("b", { n: await this.later(1) }); return Object.keys({ ...log }).includes("info");',
    },
    true,
  ],
  [
    "a context object for a helper",
    {
      top: 'const step = durable(async (context, n) => { await context.turn.sleep(1000); return context.turn.outside("echo", n); });',
      body: "const context = { turn: this.turn, user: 'ann' }; return [await step(context, 1), await step(context, 2)];",
    },
    [[1], [2]],
  ],
  [
    "a repository class that holds this.turn",
    {
      top: 'class Orders { constructor(turn) { this.turn = turn; } async save(n) { await this.turn.sleep(1000); return await this.turn.outside("echo", n); } }',
      body: "this.orders = new Orders(this.turn); await this.later(); return await this.orders.save(4);",
    },
    [4],
  ],
  [
    "a timer whose delay is awaited",
    {
      body: "this.turn.schedule(this.note, await this.later(100), await this.later('x')); await this.later(); return this.seen;",
    },
    [["x"]],
  ],
  [
    "an arrow as continuation, through another name and in a loop",
    {
      body: "for (const n of [1, 2]) { const t = this.turn; await this.later(); t.schedule(() => this.note(n), await this.later(10)); [0].map(() => t.now()); } await this.later(); return this.seen;",
    },
    [[1], [2]],
  ],
  [
    "a callback with an awaited context",
    {
      body: 'this.turn.when(ref("a/shop").echo(1), this.note, await this.later("c")); await this.later(); return this.seen;',
    },
    [[{ ok: true, value: 1 }, "c"]],
  ],
  [
    "a time limit that is awaited",
    { body: "return await this.turn.within(await this.later(5000), this.later(3));" },
    3,
  ],
  [
    "a ref with awaited address and arguments",
    { body: 'return await ref(await this.later("a/shop")).echo(await this.later(7));' },
    7,
  ],
  [
    "an error of Zod",
    compensating('z.number().parse("five")', zod, "[error.name, error.issues[0].code, /number/.test(error.message)]"),
    ["ZodError", "invalid_type", true],
  ],
  [
    "an error of Valibot",
    compensating(
      "v.parse(v.pipe(v.number(), v.check(() => false)), 5)",
      'const v = require("valibot");',
      "[error.name, error.issues.length]",
    ),
    ["ValiError", 1],
  ],
  ["a DOMException", compensating('atob("*")'), ["InvalidCharacterError", "Invalid char", 5, undefined]],
  ["an error of Node", compensating('new URL("nothing")'), ["TypeError", "Invalid URL", "ERR_INVALID_URL", undefined]],
  [
    "an error of node:assert",
    compensating('require("node:assert").equal(1, 2, "different")'),
    ["AssertionError", "different", "ERR_ASSERTION", undefined],
  ],
  [
    "an error with a connection and a function, as HTTP clients throw",
    compensating(
      'throw Object.assign(new RangeError("timeout", { cause: new DOMException("aborted") }), { code: "E1", status: 504, signal: new AbortController(), retry() {} })',
      "",
      `[...${describeError}, error.status, error instanceof RangeError]`,
    ),
    ["RangeError", "timeout", "E1", "aborted", 504, true],
  ],
  [
    "an own error around a foreign one",
    compensating(
      'try { atob("*"); } catch (cause) { throw new Invalid("invalid", { cause }); }',
      "class Invalid extends Error { status = 400; }",
      "[error instanceof Invalid, error.status, error.cause.name]",
    ),
    [true, 400, "InvalidCharacterError"],
  ],
  [
    "an own error with a function, which refers to itself",
    compensating(
      'const made = new Odd("odd"); made.self = made; throw made',
      "class Odd extends Error { toJSON = () => 1; }",
      "[error instanceof Odd, error.self === error]",
    ),
    [true, true],
  ],
  [
    "a foreign error that passes a `finally` block",
    { body: 'try { try { atob("*"); } finally { await this.later(); } } catch (error) { return error.name; }' },
    "InvalidCharacterError",
  ],
  [
    "foreign errors among settled promises",
    {
      top: zod,
      body: 'const all = await Promise.allSettled([1, "a", "b"].map(async (each, at) => { await this.turn.sleep(1000 * at); return z.number().parse(each); })); await this.later(); return all.map((each) => each.value ?? each.reason.name);',
    },
    [1, "ZodError", "ZodError"],
  ],
  [
    "retries that keep the last error",
    {
      body: 'let last; for (let n = 1; n <= 3; n++) { try { return atob("*"); } catch (error) { last = error; await this.turn.sleep(2 ** n * 100); } } return last.name;',
    },
    "InvalidCharacterError",
  ],
  [
    "a list of compensations as data",
    {
      body: 'const undo = []; try { for (const step of ["a", "b"]) { undo.push(await this.later(step)); } await this.fails("no"); } catch (error) { for (const step of undo.reverse()) this.note(await this.later(step)); return [error.message, this.seen]; }',
    },
    ["no", [["b"], ["a"]]],
  ],
  [
    "pages of a cursor",
    {
      body: "const items = []; let cursor; do { const { next, page = [] } = await this.later({ next: (cursor ?? 0) < 2 ? (cursor ?? 0) + 1 : undefined, page: [cursor ?? 0] }); items.push(...page); cursor = next; } while (cursor); return items;",
    },
    [0, 1, 2],
  ],
  [
    "a response that is put together",
    {
      body: "const user = { id: 1 }; return { ...user, name: (await this.later({ name: 'ann' }))?.name ?? 'nobody', text: `${user.id}-${await this.later(2)}`, [await this.later('key')]: new Date(0).toISOString() };",
    },
    { id: 1, name: "ann", text: "1-2", key: "1970-01-01T00:00:00.000Z" },
  ],
  [
    "a schema of the module",
    {
      top: `${zod} const Order = z.object({ n: z.number() });`,
      body: "return Order.parse(await this.later({ n: 1 }));",
    },
    { n: 1 },
  ],
  [
    "a parsed input and a finished hash",
    {
      top: zod + crypto,
      body: 'const input = z.object({ n: z.number() }).parse({ n: 1 }); const hash = createHash("sha1").update("a").digest("hex"); await this.later(); return [input.n, hash.slice(0, 4)];',
    },
    [1, "86f7"],
  ],
  [
    "grouping into a Map",
    {
      body: "const groups = new Map(); for (const [at, n] of [1, 2, 3].entries()) groups.set(await this.later(n % 2), [...(groups.get(n % 2) ?? []), at]); return Object.fromEntries(groups);",
    },
    { 0: [1], 1: [0, 2] },
  ],
  [
    "batches with a local helper",
    {
      body: "const chunk = (list, size) => list.length === 0 ? [] : [list.slice(0, size), ...chunk(list.slice(size), size)]; let sum = 0; for (const batch of chunk([1, 2, 3], 2)) sum += (await Promise.all(batch.map((n) => this.later(n)))).reduce((a, b) => a + b); return [sum, chunk([1], 1)];",
    },
    [6, [[1]]],
  ],
  [
    "a sequence by reduce",
    {
      body: "return await [1, 2].reduce(async (before, n) => (await before) + (await this.later(n)), Promise.resolve(0));",
    },
    3,
  ],
  [
    "an approval with a deadline",
    {
      body: "const approval = this.turn.event(); switch (await Promise.race([approval, this.later('late')])) { case 'late': return 'rejected'; default: return 'approved'; }",
    },
    "rejected",
  ],
  [
    "a value of a package with persistent()",
    {
      top: 'const { Decimal } = require("decimal.js"); persistent(Decimal, { encode: String, decode: (text) => new Decimal(text) });',
      body: "const total = new Decimal(1); return total.plus(await this.later(2)).toNumber();",
    },
    3,
  ],
];

describe("these work, without a warning:", () => {
  for (const [what, handler, answer] of working)
    it(what, async () => {
      for (const restarts of [false, true])
        assert.deepEqual(await runHandler(handler, restarts), { answer, warnings: [] });
    });
});

const reported: readonly (readonly [handler: Handler, warning: RegExp, failure?: RegExp])[] = [
  [
    { top: crypto, body: 'return createHash("sha1").update(await this.later("a")).digest("hex");' },
    /`createHash\("sha1"\)` is evaluated before the `await`.* Await first, into a variable/,
    /Shop.run \(waiting in line \d+\): `createHash\("sha1"\)` is an instance of Hash/,
  ],
  [
    {
      top: crypto,
      body: 'const hash = createHash("sha1"); for (const n of [1]) hash.update(await this.later("a")); return 1;',
    },
    /`hash` is needed after an `await`, and an object of node:crypto/,
    /\)\.hash is an instance of Hash/,
  ],
  [
    { top: crypto, body: "const salt = randomBytes(4); await this.later(); return [0].map(() => salt.length);" },
    /`salt` is needed after an `await`, and a Buffer/,
    /\)\.salt is a Buffer/,
  ],
  [
    { top: zod, body: "return z.object({}).strict().parse(await this.later({}));" },
    /`z.object\({}\).strict\(\)` is evaluated before the `await`/,
    /`z.object\({}\).strict\(\)/,
  ],
  [
    { body: 'return new Intl.NumberFormat("en").format(await this.later(1));' },
    /an instance of Intl.NumberFormat cannot be stored/,
    /`new Intl.NumberFormat\("en"\)` is an instance of NumberFormat/,
  ],
  [
    { body: 'const url = new URL("http://a"); url.searchParams.set("n", await this.later(1)); return url.href;' },
    /`url` is needed .* or call persistent\(URL, …\)/,
    /MK_VALUE_NOT_PERSISTENT/,
  ],
  [
    {
      body: "let handlers = { a: () => 1 }; const swap = () => { handlers = {}; }; await this.later(); swap(); return handlers;",
    },
    /`handlers` is needed after an `await`, and an object with a function/,
    /\)\.handlers\.a is a function/,
  ],
  [
    {
      body: "{ const n = 1; await this.later(n); } { const n = this.note.bind(this); await this.later(); return n(); }",
    },
    /Write `const n = \(…\) => …`/,
    /\)\.n is a function/,
  ],
  [
    { body: "const undo = []; undo.push(() => this.note(1)); await this.later(); return undo.length;" },
    /`undo.push\(\(\) => this.note\(1\)\)` puts a function into `undo`/,
    /\)\.undo\[0\] is a function/,
  ],
  [
    { top: "function* ids() { yield 1; }", body: "for (const id of ids()) await this.later(id);" },
    /a loop over `ids\(\)` waits.* Spread it into an array first/,
    /the iterator of the loop over `ids\(\)`/,
  ],
  [
    { body: "try { return { run() {} }; } finally { await this.later(); }" },
    /^$/,
    /a part of what is returned or thrown while `finally` waits is a function/,
  ],
  [
    { body: "return await this.fails('no').catch(() => 0);" },
    /`\.catch\(…\)` on `this.fails\('no'\)`.*try { … } catch/,
    /MK_AWAIT_CALLBACK/,
  ],
  [{ body: "return this.later(1).then((n) => n + 1);" }, /`\.then\(…\)` on `this.later\(1\)`/, /MK_AWAIT_CALLBACK/],
  [{ body: "await new Promise((go) => setTimeout(go, 5));" }, /this.turn.sleep/, /MK_AWAIT_CALLBACK/],
  [
    { top: "async function load() {}", body: "await Promise.all([load()]);" },
    /`load\(\)` .* durable\(…\)/,
    /MK_AWAIT_FOREIGN/,
  ],
  [
    { top: 'const { setTimeout } = require("node:timers/promises");', body: "await setTimeout(1);" },
    /Await this.turn.sleep/,
    /MK_AWAIT_FOREIGN/,
  ],
  [{ body: 'if (this.seen.length > 0) await fetch("http://127.0.0.1:9");' }, /`fetch\(.*Move it into an effect/],
  [
    { body: "function count() {} count.calls = 1; await this.later(); return count.calls;" },
    /local function `count` is made again/,
  ],
  [
    { body: "const f = () => 1; const known = new Set(); await this.later(); return known.has(f);" },
    /`known.has\(f\)` sees another function/,
  ],
  [{ body: "const n = 1; await this.later(); n = 2;" }, /the constant `n` is assigned to/],
  [{ body: "await this.later(n); let n = 1;" }, /`n` is used before its declaration/],
  [{ body: "const n = 1; await this.later(); return eval('1');" }, /`eval` does not see/],
  [
    compensating('z.number().parse("a")', zod, "error instanceof ZodError"),
    /`error instanceof ZodError` is false if the node restarts/,
  ],
];

describe("these are reported, and no message names a variable of the compiler:", () => {
  for (const [handler, warning, failure] of reported)
    it(handler.body, async () => {
      const { answer, warnings } = await runHandler(handler, false);
      assert.match(warnings.join("\n"), warning);
      assert.ok(warnings.length <= 1, warnings.join("\n"));
      if (failure !== undefined) assert.match(String(answer), failure);
      assert.doesNotMatch(`${String(answer)} ${warnings.join()}`, /\$|TurnFacade/);
    });
});

describe("the engine's errors quote no variable of the compiler:", () => {
  for (const [body, message] of [
    [
      "const { a } = await this.later();",
      "Cannot destructure property 'a' of '(intermediate value)' as it is undefined.",
    ],
    ["for (const each of await this.later(1)) this.note(each);", "(intermediate value) is not iterable"],
    ["this.seen.missing(await this.later());", "this.seen.missing is not a function"],
    ["let f = 1; const g = () => { f = 2; }; await this.later(); g(); f();", "f is not a function"],
    ["{ const n = 1; await this.later(n); } { const n = await this.later(2); n(); }", "n is not a function"],
    ["this.other = {}; this.other.push(1);", "(intermediate value).push is not a function"],
    ["await Promise.none();", "Promise.none is not a function"],
    [
      "try { (await this.later({})).run(); } catch (error) { return `TypeError: ${error.message}`; }",
      "(intermediate value).run is not a function",
    ],
  ] as const)
    it(body, async () => {
      assert.equal(String((await runHandler({ body }, false)).answer).split("TypeError: ")[1], message);
    });
});
