/**
 * Goal: the public types hold for a consumer of the published package: what must compile does, what must not does not.
 * Method: pack, unpack into a project of its own, compile uses.ts with and without Node's types, each time together with what breaks it on purpose,
 * so that a check that checks nothing is found out.
 */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import {
  errorsIn,
  linkedProject,
  packInto,
  removeDirectory,
  repository,
  temporaryDirectory,
  typeCheck,
  writeFiles,
} from "../lib/consumer-project.ts";

const project = temporaryDirectory("types");
const uses = readFileSync(join(repository, "test/types/uses.ts"), "utf8");
const kindClients = readFileSync(join(repository, "test/types/kind-clients.ts"), "utf8");
/** What the compiler says without any types of the platform, and with those of Node. */
let [bare, withNode] = ["", ""];

before(() => {
  linkedProject(project, packInto(project), [
    "@standard-schema/spec",
    "@types/node",
    "arktype",
    "temporal-polyfill",
    "undici-types",
    "valibot",
    "zod",
  ]);
  cpSync(join(repository, "test/types/uses.ts"), join(project, "uses.ts"));
  cpSync(join(repository, "test/types/system-uses.ts"), join(project, "system-uses.ts"));
  cpSync(join(repository, "test/types/generic-uses.ts"), join(project, "generic-uses.ts"));
  cpSync(join(repository, "test/types/temporal-uses.ts"), join(project, "temporal-uses.ts"));
  cpSync(join(repository, "test/types/direct-uses.ts"), join(project, "direct-uses.ts"));
  cpSync(join(repository, "test/types/select-uses.ts"), join(project, "select-uses.ts"));
  writeFiles(project, {
    "unmarked.ts": uses.replaceAll("@ts-expect-error", "refused:"),
    "kind-clients.ts": kindClients,
    "kind-mistakes.ts": kindClients.replaceAll("@ts-expect-error", "refused:"),
    "wrong.ts":
      'import { Service, type Messages } from "maceken";\nexport class Open extends Service { static readonly messages: Messages<Open> = {}; open() {} }\n',
    "wrong-fake.ts": `import { app, effect, Service } from "maceken";
      import { startSystem } from "maceken/testing";
      const effects = { pay: effect(async () => "receipt") };
      class Till extends Service<typeof effects> {}
      const shop = app({ version: 1 }).service("till", () => new Till()).outside(effects);
      await startSystem({ shop }, { effects: { shop: { pay: () => 1 } } });`,
    "signal.ts":
      'import type { EffectContext } from "maceken";\nexport const read = async ({ signal }: EffectContext) => fetch("http://localhost", { signal });\n',
  });
  ({ output: bare } = typeCheck(project, ["uses.ts", "unmarked.ts", "kind-mistakes.ts", "wrong.ts", "wrong-fake.ts"]));
  ({ output: withNode } = typeCheck(
    project,
    [
      "uses.ts",
      "kind-clients.ts",
      "system-uses.ts",
      "generic-uses.ts",
      "temporal-uses.ts",
      "direct-uses.ts",
      "select-uses.ts",
      "signal.ts",
    ],
    {
      types: ["node"],
    },
  ));
});
after(() => removeDirectory(project));

test("the uses compile without the types of Node or a browser", () => {
  assert.deepEqual(errorsIn(bare, "uses.ts"), []);
});

test("the uses compile with the types of Node, and an effect's signal is the platform's AbortSignal", () => {
  assert.equal(withNode, "");
});

test("a Duration of TypeScript's own types of Temporal is a length of time", () => {
  const source = readFileSync(join(project, "temporal-uses.ts"), "utf8");
  writeFiles(project, { "engine-temporal.ts": source.replace(/^import .*"temporal-polyfill";$/m, "") });
  const { ok, output } = typeCheck(project, ["engine-temporal.ts"], { lib: ["esnext"] });
  assert.ok(ok, output);
});

test("the package's own declarations are whole", () => {
  writeFiles(project, { "alone.ts": 'export * from "maceken";\n' });
  const { ok, output } = typeCheck(project, ["alone.ts"], { skipLibCheck: false, types: ["node"] });
  assert.ok(ok, output);
});

test("an app's own declarations can be emitted", () => {
  const { ok, output } = typeCheck(
    project,
    ["uses.ts", "kind-clients.ts", "generic-uses.ts", "direct-uses.ts", "select-uses.ts"],
    {
      noEmit: false,
      declaration: true,
      emitDeclarationOnly: true,
      outDir: "declarations",
    },
  );
  assert.ok(ok, output);
  writeFiles(project, {
    "peer.ts": [
      'import { peer, type Reply } from "maceken";',
      'import type { complete, Forwarder } from "./declarations/uses.js";',
      'export const moved: Reply<number> = peer<typeof complete>("north").depot.move("a", "b", 1);',
      'export const asked: Reply<string> = peer<{ forwarder: Forwarder }>("north").forwarder.ask();',
    ].join("\n"),
  });
  const again = typeCheck(project, ["peer.ts"], { module: "esnext", moduleResolution: "bundler" });
  assert.ok(again.ok, again.output);
});

test("every refusal that is expected is a refusal", () => {
  const lines = uses.split("\n");
  const marked = lines.flatMap((line, i) => (line.trim().startsWith("// @ts-expect-error") ? [i + 1] : []));
  assert.equal(
    marked.length,
    41,
    "those of the contract, one for services that are known by an interface, three around async handlers, four for users, one for an answer, four for keyed services, and six for tests of parts",
  );
  for (const number of marked) assert.match(lines[number - 1]!, /@ts-expect-error \S/, "each says why");
  // Without the marks, the lines below them are errors, and no others are.
  const errors = errorsIn(bare, "unmarked.ts");
  const found = new Set(errors.map((error) => Number(/^unmarked\.ts\((\d+),/.exec(error)![1])));
  assert.deepEqual(
    [...found].sort((a, b) => a - b),
    marked.map((number) => number + 1),
    bare,
  );
});

test("each wrong use of a client of kinds gets a message that says what is wrong", () => {
  const messages = bare.split(/^(?=\S)/m);
  for (const [index, line] of kindClients.split("\n").entries()) {
    const [, expected] = line.split("// @ts-expect-error ");
    if (expected === undefined) continue;
    const message = messages.find((each) => each.startsWith(`kind-mistakes.ts(${index + 2},`));
    assert.ok(message?.includes(expected), `${expected}\n${message}`);
  }
});

test("the message about a fake effect with a wrong result names that result", () => {
  assert.match(errorsIn(bare, "wrong-fake.ts").join(), /Type 'number' is not assignable to type 'string/);
});

test("the check can fail", () => {
  assert.match(errorsIn(bare, "wrong.ts").join("\n"), /Property 'open' is missing/);
});
