/**
 * Goal: a suspended function is an object of the heap like any other: it can be told, cancelled, undone, refused for what it holds, and found again by
 * a later version of the program. Method: a small class with async methods on a heap with its log in memory.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";
import { awaited, type Awaitable, DurablePromise, settle, subscribe } from "#maceken/async/durable-promise.js";
import { durable } from "#maceken/async/durable.js";
import { stackWithWaits } from "#maceken/async/passages.js";
import { runJobs, type Waiter } from "#maceken/async/ready-jobs.js";
import { unhandledRejections } from "#maceken/async/rejections.js";
import { isFrameClass } from "#maceken/base/frame-class.js";
import { cancelCall } from "#maceken/async/cancel-call.js";
import { describeFrame, framesBelow } from "#maceken/async/suspended-calls.js";
import { Reader } from "#maceken/codec/reader.js";
import { Heap } from "#maceken/heap/heap.js";
import { HeapLoader } from "#maceken/heap/heap-loader.js";
import { HeapHarness } from "../lib/heap-harness.ts";
import { compileModule } from "#maceken/compile/module/compile-module.js";

const source = readFileSync(new URL(import.meta.url), "utf8");

class Reply implements Awaitable {
  readonly promise = new DurablePromise(this);

  [awaited](): DurablePromise {
    return this.promise;
  }
}

class End implements Waiter {
  value: unknown = undefined;
  ok: boolean | undefined = undefined;

  settled(ok: boolean, value: unknown): void {
    this.ok = ok;
    this.value = value;
  }
}

const double = durable(async (bank: Bank, n: number) => {
  const got = (await bank.ask()) as number;
  return got * n;
});

class Bank {
  readonly asked: Reply[] = [];
  readonly notes: string[] = [];

  // Types say promise; in a turn it is what can be awaited there.
  ask(): Promise<unknown> {
    const reply = new Reply();
    this.asked.push(reply);
    return reply as unknown as Promise<unknown>;
  }

  async buy(who: string, amount: number): Promise<unknown> {
    let total = 0;
    const add = (n: number): void => void (total += n);
    add(amount);
    try {
      const hold = await this.hold(who);
      add(1);
      return { hold, total };
    } finally {
      this.notes.push("finally");
    }
  }

  async hold(who: string): Promise<unknown> {
    const parts = await Promise.all([this.ask(), this.one(who)]);
    return parts;
  }

  async one(who: string): Promise<unknown> {
    const answer = await this.ask();
    if (answer === "bad") throw new RangeError(`no ${who}`);
    return answer;
  }

  async keeps(callback: () => void): Promise<void> {
    await this.ask();
    callback();
  }

  async foreign(): Promise<string> {
    try {
      await new globalThis.Promise<void>((resolve) => resolve());
    } catch (error) {
      return (error as { code: string }).code;
    }
    return "waited";
  }

  async outside(): Promise<string> {
    try {
      await native();
    } catch (error) {
      return (error as { code: string }).code;
    }
    return "waited";
  }

  async viaModule(): Promise<number> {
    return (await double(this, 2)) + 1;
  }
}

async function native(): Promise<void> {
  throw new Error("nobody hears this");
}

function begin(): { readonly harness: HeapHarness; readonly bank: () => Bank; readonly end: () => End } {
  const harness = HeapHarness.planted({ bank: new Bank(), end: new End() });
  return { harness, bank: () => harness.root["bank"] as Bank, end: () => harness.root["end"] as End };
}

/** Starts a call in a turn. */
function start({ harness }: ReturnType<typeof begin>, call: (bank: Bank) => Promise<unknown>): void {
  harness.turn((root) => {
    const promise = call(root["bank"] as Bank) as unknown as DurablePromise;
    root["call"] = promise;
    subscribe(promise, root["end"] as End);
    runJobs(1000);
  });
}

function answer({ harness }: { readonly harness: HeapHarness }, value: unknown): void {
  harness.turn((root) => {
    settle((root["bank"] as Bank).asked.shift()!.promise, true, value);
    runJobs(1000);
  });
}

describe("suspended functions", () => {
  test("tell function, file, line and variables, callers first", () => {
    const bank = begin();
    start(bank, (each) => each.buy("alice", 5));
    const frames = [...framesBelow(bank.harness.root["call"] as DurablePromise)].map(describeFrame);
    const lines = frames.map(({ line }) => line);
    assert.deepEqual(
      frames.map(({ title, locals }) => [title, locals]),
      [
        ["Bank.buy", { who: "alice", amount: 5, total: 5 }],
        ["Bank.hold", { who: "alice" }],
        ["Bank.one", { who: "alice" }],
      ],
    );
    assert.ok(
      frames.every(({ file }) => file.endsWith("frames.test.ts")),
      frames[0]?.file,
    );
    const written = ["await this.hold(who)", "await Promise.all([", "await this.ask();\n    if (answer"].map(
      (text) => source.slice(0, source.indexOf(text)).split("\n").length,
    );
    assert.deepEqual(lines, written);
  });

  test("an undone turn leaves them as they were", () => {
    const bank = begin();
    start(bank, (each) => each.buy("alice", 5));
    for (let i = 0; i < 2; i++) {
      bank.harness.undone((root) => {
        for (const { promise } of (root["bank"] as Bank).asked.splice(0)) settle(promise, true, "undone");
        runJobs(1000);
      });
      assert.equal(bank.end().ok, undefined);
    }
    answer(bank, 1);
    answer(bank, 2);
    assert.deepEqual(bank.end().value, { hold: [1, 2], total: 6 });
    assert.deepEqual(bank.bank().notes, ["finally"]);
  });

  test("a cancelled call runs its finally blocks and ends with the error", () => {
    const bank = begin();
    start(bank, (each) => each.buy("alice", 5));
    bank.harness.turn((root) => {
      cancelCall(root["call"] as DurablePromise, new Error("cancelled"));
      runJobs(1000);
    });
    assert.deepEqual(
      [bank.end().ok, (bank.end().value as Error).message, bank.bank().notes],
      [false, "cancelled", ["finally"]],
    );
    // What it waited for comes too late.
    answer(bank, 1);
    answer(bank, 2);
    assert.deepEqual(bank.bank().notes, ["finally"]);
  });

  test("an error tells which functions waited", () => {
    const bank = begin();
    start(bank, (each) => each.buy("alice", 5));
    answer(bank, 1);
    answer(bank, "bad");
    const stack = stackWithWaits(bank.end().value as Error)
      .split("\n")
      .map((line) => line.trim().replace(/\(.*[/\\]/, "("));
    const thrown = source.slice(0, source.indexOf("throw new RangeError")).split("\n").length;
    assert.equal(stack[0], "RangeError: no alice");
    assert.match(stack[1]!, new RegExp(`^at Bank\\.one \\(frames\\.test\\.ts:${thrown}:`));
    assert.match(
      stack.slice(2).join("\n"),
      /^at async Bank\.hold \(frames\.test\.ts:\d+\)\nat async Bank\.buy \(frames\.test\.ts:\d+\)$/,
    );
  });

  test("an error that nobody waits for is noticed", () => {
    const bank = begin();
    bank.harness.turn((root) => {
      const promise = (root["bank"] as Bank).one("bob") as unknown as DurablePromise;
      settle((root["bank"] as Bank).asked[0]!.promise, true, "bad");
      assert.deepEqual(unhandledRejections(), []);
      runJobs(1000);
      assert.deepEqual(unhandledRejections(), [promise]);
    });
    bank.harness.turn(() => assert.deepEqual(unhandledRejections(), []));
  });
});

describe("what cannot be", () => {
  test("a function that is needed after an await is refused by name and line", () => {
    const bank = begin();
    const line = source.slice(0, source.indexOf("await this.ask();\n    callback")).split("\n").length;
    assert.throws(() => start(bank, (each) => each.keeps(() => {})), {
      code: "MK_VALUE_NOT_PERSISTENT",
      message: `Bank.keeps (waiting in line ${line}).callback is a function`,
    });
  });

  test("a native promise cannot be awaited in a turn", () => {
    for (const call of ["foreign", "outside"] as const) {
      const bank = begin();
      start(bank, (each) => each[call]());
      assert.equal(bank.end().value, "MK_AWAIT_FOREIGN", call);
    }
  });

  test("callbacks are refused", () => {
    begin().harness.turn((root) => {
      const promise = (root["bank"] as Bank).one("x");
      for (const use of [
        () => promise.then(() => {}),
        () => promise.then(String),
        () => promise.then((() => {}).bind(null)),
        () => promise.catch(() => {}),
        () => promise.finally(() => {}),
      ])
        assert.throws(use, { code: "MK_AWAIT_CALLBACK" });
    });
  });

  test("code that is not compiled is told so when it awaits", async () => {
    let outcome: Promise<unknown> | undefined;
    begin().harness.turn((root) => {
      const promise = (root["bank"] as Bank).one("x");
      outcome = new Function("promise", "return (async () => { await promise; })()")(promise) as Promise<unknown>;
    });
    await assert.rejects(outcome!, { code: "MK_AWAIT_UNCOMPILED" });
  });
});

test("a function of the module waits like a method", () => {
  const bank = begin();
  start(bank, (each) => each.viaModule());
  answer(bank, 4);
  assert.equal(bank.end().value, 9);
});

test("durable(…) without the compiler is refused", () => {
  const plain = durable;
  assert.throws(() => plain(async () => 1), { code: "MK_NOT_COMPILED" });
});

describe("another version of the program", () => {
  const version = (path: string, body: string): (new () => object) => {
    const module: { exports: unknown } = { exports: undefined };
    new Function(
      "module",
      compileModule({
        code: `module.exports = class Shop { async go(wait) { ${body} } }`,
        filename: "shop.cjs",
        format: "commonjs",
        classPath: path,
      }).code,
    )(module);
    return module.exports as new () => object;
  };

  /** A heap with a call that waits, written by one version and read by whatever is loaded. */
  const stored = (path: string, body: string): readonly Uint8Array[] => {
    const Shop = version(path, body);
    const harness = HeapHarness.planted({ shop: new Shop(), reply: new Reply(), end: new End() });
    harness.turn((root) =>
      subscribe((root["shop"] as { go(reply: unknown): DurablePromise }).go(root["reply"]), root["end"] as End),
    );
    return harness.patches;
  };

  const missing = (patches: readonly Uint8Array[]): string[] => {
    const loader = new HeapLoader(new Heap((root) => Object.entries(root)));
    patches.forEach((patch, turn) => loader.patch(new Reader(patch), turn + 1));
    return loader.classes.missing.map(({ name }) => name);
  };

  test("blanks, comments and quotes do not matter, everything else does", () => {
    const nameOf = (body: string): string =>
      /"([0-9a-f]{12})"/.exec(
        compileModule({
          code: `class Shop { async go() { ${body} } }`,
          filename: "s.cjs",
          format: "commonjs",
          classPath: "s",
        }).code,
      )![1]!;
    const name = nameOf('const a = await "x"; return a;');
    assert.equal(nameOf("const a = /* why */\n  (await 'x')\n\n  return a"), name);
    assert.notEqual(nameOf('const a = await "y"; return a;'), name);
    assert.notEqual(nameOf('const b = await "x"; return b;'), name);
  });

  test("a function that the program has no more is told from its frames", () => {
    const patches = stored("gone-app/shop", "const n = 5; await wait; return n;");
    assert.deepEqual(missing(patches), []);
    // Only the names in the log are another app's now.
    const renamed = patches.map((patch) => replaceBytes(patch, "gone-app", "lost-app"));
    const names = missing(renamed);
    assert.equal(names.filter(isFrameClass).length, 1);
    assert.match(names.find(isFrameClass)!, /^lost-app\/shop#Shop\.go@/);
    const heap = new Heap((root) => Object.entries(root));
    const loader = new HeapLoader(heap);
    renamed.forEach((patch, turn) => loader.patch(new Reader(patch), turn + 1));
    const found: unknown[] = [];
    loader.finish((object) => {
      if (Object.hasOwn(object, "$at")) found.push(describeFrame(object));
    });
    assert.deepEqual(found, [{ title: "Shop.go", file: "", line: 0, locals: { n: 5 } }]);
  });

  test("an old module beside the new one serves its frames", () => {
    const patches = stored("beside-app/old-place", "const n = 5; await wait; return n + 1;");
    version("beside-pkg/shop.v1", "const n = 5; await wait; return n + 1;");
    // The same package, another module.
    const moved = patches.map((patch) =>
      replaceBytes(replaceBytes(patch, "beside-app", "beside-pkg"), "old-place", "new-place"),
    );
    assert.deepEqual(missing(moved), []);
  });
});

function replaceBytes(bytes: Uint8Array, from: string, to: string): Uint8Array {
  assert.equal(from.length, to.length);
  return Uint8Array.from(Buffer.from(Buffer.from(bytes).toString("latin1").replaceAll(from, to), "latin1"));
}
