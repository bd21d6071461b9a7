/**
 * Goal: code in the documentation compiles as a reader would compile it, and runs. Method: every TypeScript block of README.md and
 * docs/ becomes a module in a project that uses the packed package; blocks of one document may import each other by the name
 * in their first line. Left out are the fragments on pages of error codes, which docstrings.long.test.ts checks, and the tutorial and the page on Next.js, whose
 * code comes from examples/, and the pages about the product template, which product.long.test.ts and test/template/ check.
 * Then each module is loaded here, and the app or the world that it exports is started in memory. Tests of single pages, such as recipes.test.ts, look at what their code does.
 */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import { join } from "node:path";
import { errorsIn, linkedProject, packInto, typeCheck, writeFiles } from "../lib/consumer-project.ts";
import { documents, modules, readDocument } from "../lib/markdown.ts";
import { runModule } from "../lib/run-example.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const project = scratchDirectory("snippets");
const ofOthers = /from "(?:@temporalio|@restatedev|@dbos-inc|cloudflare:)/;
const written = documents()
  .filter((name) => !/^docs\/(?:errors\/|learn\/|guide\/nextjs|product\.md|recipes\/product-login)/.test(name))
  .map((name) => ({ name, blocks: modules(readDocument(name)) }))
  // Packages of other systems are not installed. bench/peers/page-code.ts checks what needs them.
  .map(({ name, blocks }) => ({ name, blocks: new Map([...blocks].filter(([, { text }]) => !ofOthers.test(text))) }))
  .filter(({ blocks }) => blocks.size > 0);

const folderOf = (name: string): string => name.replaceAll(/[/.]/g, "-");
let output = "";

// One program for all documents: what their modules import is the same.
before(() => {
  linkedProject(project, packInto(project), [
    "@aws-sdk/client-s3",
    "@aws-sdk/s3-request-presigner",
    "@standard-schema/spec",
    "@types/node",
    "undici-types",
    "better-auth",
    "zod",
    "pg",
    "@types/pg",
    "decimal.js",
    "esbuild",
    "vite",
    "vitest",
    "react",
    "@types/react",
  ]);
  // The README shows one file of a new project, which imports these.
  for (const file of ["order.ts", "stock.ts"])
    writeFiles(project, { [join(folderOf("README.md"), file)]: readDocument(`create-maceken/template/${file}`) });
  const wrong = modules(
    'text\n```ts\n// wrong.ts\nimport { Service } from "maceken";\nexport const n: number = Service.name;\n```\n',
  );
  const files = [...written, { name: "wrong", blocks: wrong }].flatMap(({ name, blocks }) =>
    [...blocks].map(([file, { text }]) => [join(folderOf(name), file), text] as const),
  );
  writeFiles(project, Object.fromEntries(files));
  const names = files.map(([file]) => file);
  ({ output } = typeCheck(project, names, { types: ["node"], allowImportingTsExtensions: true, jsx: "react-jsx" }));
});

test("there are blocks to check", () => {
  assert.ok(written.some(({ name }) => name === "README.md"));
  assert.ok(written.some(({ name }) => name === "docs/guide/http.md"));
});

for (const { name } of written) {
  test(`the code of ${name} compiles`, () => {
    assert.deepEqual(errorsIn(output, `${folderOf(name)}/`), []);
  });
}

test("a block that is wrong is found, and nothing else is wrong", () => {
  assert.match(output, /^wrong\/wrong\.ts\(3,14\): error TS2322.*\n$/);
});

/** Code that does not run here, by what it needs. Tests of its own run it. */
const elsewhere = [
  /from "(?:esbuild|vite|vitest\/config|jest)"/, // test/builds/
  /from "maceken\/react"/, // test/browser/react.test.ts
  /from "pg"/, // test/postgres/
  /:8080|\.listen\(/, // a port: test/pack/, recipes.test.ts
  /from "node:test"/, // test/pack/, testing.test.ts, test/cli/simulate.long.test.ts
];

test("it runs", async () => {
  // test/runner/first-change.test.ts runs the block of CONTRIBUTING.md.
  const all = written
    .filter(({ name }) => name !== "CONTRIBUTING.md")
    .flatMap(({ name, blocks }) => [...blocks].map(([file, { text }]) => ({ name, file, text })));
  const here = all.filter(({ text }) => !elsewhere.some((needed) => needed.test(text)));
  assert.ok(all.length - here.length <= 14, "more and more code does not run here");
  const failures: string[] = [];
  for (const { name, file } of here)
    await runModule(join(project, folderOf(name), file)).catch((error: unknown) =>
      failures.push(`${name}, ${file}: ${(error as Error).stack}`),
    );
  assert.deepEqual(failures, []);
});
