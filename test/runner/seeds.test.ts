/**
 * Goal: one commit always runs the same tests, and MACEKEN_SEED alone changes them. Method: the sources of the tests are searched for
 * other sources of chance, and the search is tried on planted lines.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseSync, Visitor } from "oxc-parser";
import { repository } from "../lib/consumer-project.ts";
import fc from "../lib/fast-check.ts";
import { readDocument } from "../lib/markdown.ts";
import { parseSeed, seed } from "../lib/seed.ts";

/** Each pattern, with the files that may match it. */
const rules: readonly { readonly pattern: RegExp; readonly except: readonly string[] }[] = [
  {
    pattern: /\bMath\.random\b|\brandomInt\(/,
    except: [
      // It draws the seeds of campaigns.
      "test/lib/campaign-command.ts",
      // Ports must differ between processes.
      "test/lib/free-ports.ts",
      // The simulator seeds it inside a turn.
      "test/programs/twin/services.ts",
      // These are programs under test, which use chance as any program may.
      "test/async/failed-try.test.ts",
      "test/browser/react.test.ts",
      "test/lists/select/callback-keys.test.ts",
      "test/check/apps.test.ts",
      "test/check/gaps.test.ts",
      "test/crash/node.ts",
      "test/testing/crypto.test.ts",
      "test/effects/counting-app.ts",
      "test/json-values/program-uses.ts",
      "test/sim/simulate.long.test.ts",
      "test/sim/worlds.ts",
    ],
  },
  // The clock as a seed, as an index, or as the number of the day.
  { pattern: /seed\w* *[=:].*(?:\bDate\b|performance\.now|hrtime|process\.pid)/i, except: [] },
  { pattern: /(?:Date\.now\(\)|getTime\(\)) *(?:%|\/ *\(?(?:86_?400|864e5|24 \*|day))/, except: [] },
  { pattern: /new Date\(\)\.get(?:UTC)?(?:Date|Day|Month|FullYear)\(/, except: [] },
  { pattern: /\benv(?:\.|\[")\w*SEED/, except: ["test/lib/seed.ts"] },
  { pattern: /^import .* from "fast-check"/, except: ["test/lib/fast-check.ts"] },
];

const sources = new Map(
  ["test", "scripts"]
    .flatMap((folder) =>
      readdirSync(join(repository, folder), { recursive: true, encoding: "utf8" }).map((name) => `${folder}/${name}`),
    )
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => /\.(?:tsx?|mjs)$/.test(path) && !/^test\/(?:fixtures\/|runner\/seeds\.)|node_modules/.test(path))
    .map((path) => [path, readDocument(path)]),
);

/** The lines of a file that match, without comments and without programs that are quoted as text. */
function matchingLines(text: string, pattern: RegExp): string[] {
  // Most files need not be parsed.
  if (!new RegExp(pattern, `${pattern.flags}m`).test(text)) return [];
  const { program, comments } = parseSync("file.ts", text);
  const skipped: { start: number; end: number }[] = [...comments];
  new Visitor({
    TemplateElement: (node) => void skipped.push(node),
    Literal(node) {
      if (typeof node.value === "string" && !/^[\w-]*$/.test(node.value)) skipped.push(node);
    },
  }).visit(program);
  const letters = text.split("");
  for (const { start, end } of skipped) letters.fill(" ", start, end);
  const lines = letters.join("").split("\n");
  return lines.filter((line) => pattern.test(line));
}

test("no date, clock or unseeded generator chooses a test or a seed", () => {
  for (const { pattern, except } of rules) {
    const matching = [...sources].filter(([, text]) => matchingLines(text, pattern).length > 0).map(([path]) => path);
    assert.deepEqual(matching.sort(), except.toSorted(), `${pattern}: use test/lib/seed.ts or test/lib/fast-check.ts`);
  }
});

test("planted lines are found", () => {
  const isFound = (line: string): boolean => rules.some(({ pattern }) => matchingLines(line, pattern).length > 0);
  for (const line of [
    "const first = Math.floor(Math.random() * 4);",
    "simulate(world, { seed: Date.now() });",
    "const half = Date.now() % 2;",
    "const today = Math.floor(Date.now() / 86_400_000);",
    "if (new Date().getUTCDay() === 0) run();",
    'const first = process.env["OTHER_SEED"];',
    'import fc from "fast-check";',
  ])
    assert.ok(isFound(line), line);
  assert.ok(!isFound('program("token = Math.random();"); // Math.random()'));
});

test("only campaigns draw seeds", () => {
  const drawing = [...sources].filter(([, text]) => /import \{[^}]*\brandomSeed\b/.test(text));
  assert.ok(drawing.length > 10);
  for (const [path, text] of drawing) assert.match(text, /\bcampaignOptions\(/, path);
});

test("each test that takes a sample is also run with all its cases", () => {
  const unsampled = [...sources].filter(([path]) => path.startsWith("test/unsampled/")).map(([, text]) => text);
  const sampling = [...sources].filter(([, text]) => /import \{ sample \} from ".*lib\/sample\.ts"/.test(text));
  assert.ok(sampling.length > 0);
  for (const [path] of sampling)
    assert.ok(
      unsampled.some((text) => text.includes(`import("${path.replace("test", "..")}")`)),
      `${path} needs a file in test/unsampled/`,
    );
});

test("fast-check has the seed of all tests", async () => {
  const draw = (options: { seed?: number }) => fc.sample(fc.integer(), { ...options, numRuns: 20 });
  assert.deepEqual(await draw({}), await draw({ seed }));
});

test("a seed that is not a positive whole number is refused", () => {
  assert.deepEqual([undefined, "", "7"].map(parseSeed), [undefined, undefined, 7]);
  for (const text of ["0", "-1", "1.5", "today", "2147483648"]) assert.throws(() => parseSeed(text), /MACEKEN_SEED/);
});
