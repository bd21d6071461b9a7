/**
 * Goal: TypeScript sources with legacy decorators (Nest, TypeORM, class-validator) do the same as their tsc output, with the settings of tsconfig.json,
 * and give classes the same names. Method: a module that notes all that its decorators see, compiled in both ways.
 */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import typescript from "typescript-javascript";
import { compileModule } from "#maceken/compile/module/compile-module.js";
import { decoratorsOf, type Decorators } from "#maceken/compile/text/decorators.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { mockRuntime } from "./barrier-harness.ts";

const folder = scratchDirectory("decorators");

const source = `
const seen: unknown[] = [];
const note = (name: string) => (...list: any[]) => { seen.push([name, ...list.map((each) => typeof each === "function" ? each.name : each?.constructor?.name === "Object" ? Object.keys(each) : each?.constructor?.name ?? each)]); };
const metadata = (key: string, value: any) => (target: any, name?: any) => { seen.push([key, name, [value].flat().map((each: any) => each?.name)]); };
(Reflect as any).metadata = metadata;
class Bank {}
@note("class") @note("class 2")
class Account {
  @note("field") owner: string = "ann";
  @note("nullable") limit: number | null = null;
  @note("list") entries: Map<string, Bank> = new Map();
  @note("static") static count = 1;
  constructor(@note("parameter") readonly bank: Bank) {}
  @note("method") transfer(@note("argument") to: Account, amount: number): boolean { return amount > 0; }
  @note("getter") get total(): number { return 1; }
}
const replace = (type: any) => { const { name } = type; return { [name]: class extends type { isReplaced = true } }[name] as any; };
@replace class Shop { open(): string { return "open"; } }
const twice = (_: object, _2: string, descriptor: PropertyDescriptor) => ({ ...descriptor, value() { return descriptor.value!.call(this) * 2; } });
class Sum { @twice get2(): number { return 21; } }
seen.push((new Shop() as any).isReplaced, new Shop().open(), new Sum().get2(), new Account(new Bank()).owner);
return seen;
`;

/**
 * The module as a function body, with a runtime that notes names of classes. The notes are sorted: tsc takes members of the class itself after
 * all others, and oxc takes them in the order of the text.
 */
function run(code: string): { seen: string[]; names: string[] } {
  const runtime = mockRuntime();
  const metadata = Object.getOwnPropertyDescriptor(Reflect, "metadata");
  try {
    return {
      seen: (new Function("__macekenBarrier", code)(runtime) as unknown[]).map((each) => JSON.stringify(each)).sort(),
      names: runtime.registrations.map(({ name }) => name),
    };
  } finally {
    if (metadata === undefined) delete (Reflect as { metadata?: unknown }).metadata;
  }
}

for (const metadata of [false, true]) {
  for (const strict of [false, true]) {
    test(`as tsc does it: metadata ${metadata}, strict ${strict}`, () => {
      const compilerOptions = {
        target: typescript.ScriptTarget.ES2022,
        module: typescript.ModuleKind.CommonJS,
        experimentalDecorators: true,
        emitDecoratorMetadata: metadata,
        strict,
      };
      const { outputText } = typescript.transpileModule(source, { compilerOptions });
      const settings = { classPath: "bank/account", format: "commonjs" } as const;
      const theirs = compileModule({ ...settings, code: outputText, filename: "account.cjs" }).code;
      const decorators: Decorators = { metadata, strictNulls: strict };
      const ours = compileModule({ ...settings, code: source, filename: "account.cts", decorators }).code;
      assert.deepEqual(run(ours), run(theirs));
      assert.ok(run(ours).names.includes("bank/account#Account"));
    });
  }
}

test("the nearest tsconfig.json decides, with comments and with what it extends", () => {
  const files: Readonly<Record<string, string>> = {
    "tsconfig.json": '{ "compilerOptions": { "strict": true } }',
    "api/base.json": '{ "compilerOptions": { "experimentalDecorators": true, "strict": true } }',
    "api/tsconfig.json": `{
      // of Nest: "https://example.org/*"
      "extends": ["./base", "shared"],
      "compilerOptions": { "emitDecoratorMetadata": true, /* all of it */ "paths": { "@/*": ["./*"], }, },
    }`,
    "api/node_modules/shared/tsconfig.json": '{ "compilerOptions": { "strictNullChecks": false } }',
    "broken/tsconfig.json": "{",
  };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(join(folder, name, ".."), { recursive: true });
    writeFileSync(join(folder, name), text);
  }
  const found = (file: string, code = "@a class A {}"): unknown => decoratorsOf(join(folder, file), code);
  assert.equal(found("src/a.ts"), undefined);
  assert.equal(found("broken/a.ts"), undefined);
  assert.deepEqual(found("api/src/deep/a.ts"), { metadata: true, strictNulls: false });
  assert.equal(found("api/src/a.js"), undefined);
  assert.equal(found("api/src/a.ts", "class A {}"), undefined);
});
