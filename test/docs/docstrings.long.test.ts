/**
 * Goal: whatever a program can import is explained where it is used, in the editor: by a docstring and an example that compiles and runs. Method: read
 * the published declarations of every entry of the package. Each `@example` in the files that declare them, and each fragment on a page
 * of an error code, becomes a module (lib/docstring-examples.ts), which compiles against the packed package, and runs in this process, in simulated
 * nodes where it can (lib/run-example.ts).
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { startNode } from "maceken";
import { publicEntries, type PublicName } from "../../scripts/reference/public-names.ts";
import {
  installedProject,
  packInto,
  removeDirectory,
  temporaryDirectory,
  typeCheck,
  writeFiles,
} from "../lib/consumer-project.ts";
import {
  asModule,
  docstringExamples,
  errorPageExamples,
  needsDatabase,
  writeExamples,
} from "../lib/docstring-examples.ts";
import { freePorts } from "../lib/free-ports.ts";
import { runExample, surroundingsIn } from "../lib/run-example.ts";

const entries = publicEntries();
const names = entries.flatMap((entry) => entry.names);

/** What is missing at a name. A type that programs need not name has no example: it is marked with `@group`. */
function missing({ name, text, examples, group, members }: PublicName): string[] {
  return [
    ...(text === "" ? [`${name} has no docstring`] : []),
    ...(examples.length === 0 && group === undefined ? [`${name} has no example`] : []),
    ...members.filter((member) => member.text === "").map((member) => `${name}.${member.name} has no docstring`),
  ];
}

test("every public name has a docstring and an example, and every member a docstring", () => {
  assert.ok(names.length > 150);
  assert.deepEqual([...new Set(names.flatMap(missing))], []);
  const planted = { name: "a", kind: "type", text: "", examples: [], group: undefined, file: "" } as const;
  assert.deepEqual(missing({ ...planted, members: [{ name: "b", text: "" }] }), [
    "a has no docstring",
    "a has no example",
    "a.b has no docstring",
  ]);
});

test("only types can do without an example", () => {
  const marked = names.filter(({ group }) => group !== undefined);
  assert.deepEqual([...new Set(marked.map(({ group }) => group))], ["Supporting types"]);
  assert.deepEqual(
    marked.filter(({ kind, name }) => kind === "function" || (kind === "class" && name !== "WorldDefinition")),
    [],
  );
});

const onPages = errorPageExamples();
const examples = [...docstringExamples(entries), ...onPages];
const project = temporaryDirectory("docstrings");

describe("the examples in docstrings and on the pages of error codes", () => {
  let node: AsyncDisposable | undefined;
  before(async () => {
    const packages = [
      "better-auth",
      "@types/node",
      "undici-types",
      "pg",
      "@types/pg",
      "esbuild",
      "vite",
      "vitest",
      "zod",
      "react",
      "decimal.js",
    ];
    installedProject(project, packInto(project), packages);
    const [port] = await freePorts(1);
    writeExamples(project, examples, entries, `127.0.0.1:${port}`);
    // What they find in their folder and around them.
    writeFiles(project, { "shop.ts": "export {};" });
    process.env["ADMIN_TOKEN"] = "a-token-for-this-test";
    const { server, mailer } = await surroundingsIn(project);
    const onNote = (): void => {};
    await (await startNode({ app: mailer, name: "mailer", data: join(project, "backups/monday"), onNote })).stop();
    node = await startNode({
      app: server,
      name: "bank",
      data: join(project, "bank"),
      http: `127.0.0.1:${port}`,
      onNote,
    });
  });
  after(async () => {
    await node?.[Symbol.asyncDispose]();
    removeDirectory(project);
  });

  test("compile", () => {
    assert.ok(examples.length - onPages.length > 150 && onPages.length > 20);
    writeFiles(project, { "wrong.ts": asModule("const balance: string = await this.bank.balance(3);", entries) });
    const files = [...examples.map(({ module }) => module), "wrong.ts"];
    const { output } = typeCheck(project, files, { types: ["node"], allowImportingTsExtensions: true });
    // Only that one, which is wrong.
    assert.match(output, /^(?:wrong\.ts\(.*: error .*\n(?: .*\n)*)+$/);
    assert.match(output, /TS2345/);
  });

  test("run, and the values in their comments are right", async (t) => {
    t.mock.method(globalThis, "fetch", async () => new Response("an answer"));
    const said = t.mock.method(console, "log", () => {});
    const folder = process.cwd();
    t.after(() => process.chdir(folder));
    process.chdir(project);
    const failures: string[] = [];
    const here = examples.filter((example) => !needsDatabase(example));
    for (const { module, text } of here)
      await runExample(join(project, module)).catch((error: unknown) =>
        failures.push(`${module}: ${(error as Error).stack}\n${text}`),
      );
    said.mock.restore();
    assert.deepEqual(failures, []);
    // test/postgres/postgres.long.test.ts runs the others.
    assert.equal(examples.length - here.length, 7);
  });

  test("are found if they are wrong", async () => {
    const wrong = {
      value: 'const called = serviceOf("bank/accounts"); // "bank"',
      handler: 'this.bank.balance("ann");\nthis.turn.schedule(this.remind, "-1 h", "ann");',
      property: 'always("nobody has money", (view) => view.services<Bank>("bank").length === 0);',
      method: "class Till extends Service {\n  add(by: number) { throw new Error(String(by)); }\n}",
    };
    for (const [name, text] of Object.entries(wrong)) {
      writeFiles(project, { [`${name}.ts`]: asModule(text, entries) });
      await assert.rejects(runExample(join(project, `${name}.ts`)), name);
    }
  });
});
