/**
 * Goal: a turn that has to wait runs its clean-up and nothing else, whatever it catches, and the guard is invisible otherwise. Method:
 * handlers read a list during its rebuild and write down what they reach; compiled texts are compared with their sources.
 */
// biome-ignore-all lint/correctness/noUnsafeFinally: the guard has to stop these jumps.
import assert from "node:assert/strict";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { transformSync } from "esbuild";
import { rolldown } from "rolldown";
import { nameOfPath } from "#maceken/base/service-key.js";
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { app, list, type Messages, ref, Service } from "#maceken/index.js";
import { hashOfFunction } from "#maceken/lists/rebuild/list-identity.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

const reachedCache: string[] = [];
const reach = (what: string): void => void reachedCache.push(what);
/** Ends the loops of a failing test. */
const mayRetry = (): boolean => reachedCache.length < 20;

class Row extends Service {
  static readonly messages: Messages<Row> = { make: { creates: true } };
  static lists = { all: list((_: Row) => ({ row: 1 })) };
  constructor(_id: string) {
    super();
  }
  make() {}
}

function count(): void {
  reach("read");
  Row.lists.all().count();
}

function catchOwnError(): void {
  try {
    JSON.parse("{");
  } catch {}
}

const lock = {
  [Symbol.dispose]() {
    catchOwnError();
    reach("clean");
  },
};

function* counts() {
  yield count();
}

/** Each method reads the list once, and reaches "clean" once if that throws. */
class Forms {
  end() {
    try {
      count();
    } catch {
      reach("clean");
    }
  }
  retry() {
    while (mayRetry())
      try {
        count();
        break;
      } catch {
        reach("clean");
      }
  }
  returns() {
    try {
      return count();
    } catch {
      return reach("clean");
    }
  }
  breaks() {
    while (mayRetry())
      try {
        return count();
      } catch {
        reach("clean");
        break;
      }
  }
  throwsAnother() {
    try {
      try {
        count();
      } catch {
        throw new Error("other");
      }
    } catch {
      reach("clean");
    }
  }
  finallyContinues() {
    while (mayRetry())
      try {
        count();
        break;
      } finally {
        if (reachedCache.length === 1) {
          reach("clean");
        }
      }
  }
  catchesInCleanUp() {
    try {
      count();
    } catch {
      catchOwnError();
      reach("clean");
    }
  }
  retriesInCleanUp() {
    try {
      count();
    } catch {
      while (mayRetry())
        try {
          Row.lists.all().count();
        } catch {
          reach("clean");
        }
    }
  }
  generator() {
    function* values() {
      try {
        yield count();
      } catch {
        reach("clean");
      }
    }
    return [...values()];
  }
  using() {
    using _ = reachedCache.length === 0 ? lock : null;
    count();
  }
  async withoutAwait() {
    try {
      count();
    } catch {
      reach("clean");
    }
  }
  async asyncRetry() {
    while (mayRetry())
      try {
        await count();
        break;
      } catch {
        reach("clean");
      }
  }
  async asyncContinues() {
    while (mayRetry()) {
      try {
        await count();
      } catch {
        reach("clean");
        continue;
      }
      break;
    }
  }
  async asyncReturns() {
    try {
      await null;
      count();
    } catch {
      return reach("clean");
    }
  }
  async asyncFinallyContinues() {
    while (mayRetry())
      try {
        await count();
        break;
      } finally {
        if (reachedCache.length === 1) {
          reach("clean");
        }
      }
  }
  async loopsInCleanUp() {
    try {
      await count();
    } catch {
      while (mayRetry()) {
        await helpers.catchOwnError();
        if (mayRetry()) break;
      }
      reach("clean");
    }
  }
  async awaitsCallee() {
    try {
      await helpers.countLater();
    } catch {
      reach("clean");
    }
  }
  async allSettled() {
    try {
      await Promise.allSettled([helpers.countLater()]);
    } catch {
      reach("clean");
    }
  }
  async joinsGenerator() {
    try {
      void Promise.allSettled(counts());
    } catch {
      reach("clean");
    }
  }
  async sibling() {
    await Promise.all([helpers.cleanAfterAwait(), helpers.count()]);
  }
  async asyncUsing() {
    await using _ = reachedCache.length === 0 ? lock : null;
    await count();
  }
  unawaited() {
    try {
      void helpers.count();
    } catch {
      reach("clean");
    }
  }
  nativePromise() {
    void new Promise(() => {
      try {
        count();
      } catch {
        reach("clean");
      }
    });
    Row.lists.all().count();
  }
}

class Helpers {
  async count() {
    count();
  }
  async countLater() {
    await null;
    count();
  }
  async catchOwnError() {
    try {
      await Promise.reject(new Error("own"));
    } catch {}
  }
  async cleanAfterAwait() {
    try {
      await null;
    } catch {
      reach("clean");
    }
  }
}
const helpers = new Helpers();

class Reader extends Service {
  static readonly messages: Messages<Reader> = { run: true, runLater: true, ping: true };
  ping() {}
  async run(form: keyof Forms) {
    const result = new Forms()[form]();
    if (result instanceof Promise) await result;
    reach("went on");
    return "answer";
  }
  async runLater(form: keyof Forms) {
    await ref<Reader>("node/reader").ping();
    return await this.run(form);
  }
}

/** The versions give a key different numbers of rows, so a count has to wait for the rebuild. */
function rows(version: number) {
  Row.lists = { all: version % 2 === 1 ? list((_: Row) => ({ row: 1 })) : list((_: Row) => [{ row: 1 }, { row: 2 }]) };
  return app({ version })
    .service("reader", () => new Reader())
    .keyed("rows/:id", Row, { sleep: false });
}

for (const method of ["run", "runLater"])
  test(`a turn that has to wait only cleans up, and runs again (${method})`, async (t) => {
    const node = new KernelOnFiles(rows(1), { audit: "off", limits: { turnsPerStep: 1 } });
    // The rebuild needs several batches.
    for (let id = 0; id < 600; id++) node.ask(`${nameOfPath(["rows", `${id}`])}.make`);
    node.settle();
    let version = 1;
    for (const form of Object.getOwnPropertyNames(Forms.prototype).slice(1))
      await t.test(form, () => {
        reachedCache.length = 0;
        node.restart(rows(++version), { settles: false });
        const outcome = node.ask(`reader.${method}`, [form]);
        node.pass(1_000);
        assert.deepEqual(reachedCache, ["read", "clean", "read", "went on"]);
        assert.equal(outcome()?.value, "answer");
      });
    assert.deepEqual(
      node.notes.filter(({ level }) => level === "error"),
      [],
    );
  });

const entry = `(key) => {
  for (const text of key.texts) try {
    return { row: JSON.parse(text) }
  } catch {
    try { return { row: BigInt(text) } } finally { console.log(text) }
  }
}`;

const compile = (code: string): string =>
  compileModule({ code, filename: "/node_modules/piece/piece.cjs", format: "commonjs", classPath: "piece" }).code;

function evaluate(code: string): (key: object) => { row: unknown } {
  const context = { console: { log() {} }, entry: undefined as never };
  runInNewContext(code, context);
  return context.entry;
}

async function withRolldown(code: string): Promise<string> {
  const plugins = [{ name: "piece", resolveId: (id: string) => id, load: () => code }];
  await using bundle = await rolldown({ input: "piece.js", plugins });
  return (await bundle.generate({ format: "iife" })).output[0].code;
}

test("a guarded function keeps its lines, and runs without the runtime", () => {
  const compiled = compile(`globalThis.entry = ${entry}`);
  assert.match(compiled, /__macekenTry/);
  assert.equal(compiled.split("\n").length, entry.split("\n").length);
  assert.equal(evaluate(compile(`entry = ${entry}`))({ texts: ["0x10"] }).row, 16n);
});

test("the guard does not change the hash of a list's function, also in a bundle", async () => {
  const source = `entry = ${entry}`;
  const hash = (code: string): string => hashOfFunction({ entry: evaluate(code), isUnique: false } as never);
  assert.match(compile(source), /__macekenTry/);
  for (const bundle of [
    (code: string) => code,
    (code: string) => transformSync(code, { format: "iife" }).code,
    withRolldown,
  ])
    assert.equal(hash(await bundle(compile(source))), hash(await bundle(source)));
});

test("a minifier gets the functions that a module passes to `list` as they were written", () => {
  for (const use of [`list(${entry})`, `const rowOf = ${entry}; list(rowOf)`])
    assert.ok(compile(`const { list } = require("maceken"); ${use}`).includes(entry));
});

test("hints for the barrier do not change the hash of a list's function either", () => {
  const hash = (code: string): string => {
    const text = code.slice(code.indexOf("entry"));
    return hashOfFunction({ entry: evaluate(text), isUnique: false } as never);
  };
  const compiled = compile("entry = (row) => { row.größe = 1; delete row.b; row.tags?.sort() }");
  const earlier = "entry = (row) => { $w(row).größe = 1; delete $w(row).b; $a(row.tags)?.sort() }";
  assert.match(compiled, /"~-b"/);
  assert.equal(hash(compiled), hash(earlier));
  assert.equal(hash(transformSync(compiled).code), hash(transformSync(earlier).code));
});
