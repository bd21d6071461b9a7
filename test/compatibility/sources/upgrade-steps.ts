/**
 * The upgrade steps of CHANGELOG.md, as replacements in the kept sources. Every line keeps its number.
 * Empty the list when a release is kept.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export type Step =
  | "1. defaults"
  | "2. keyed(make)"
  | "3. deferReply"
  | "4. options and spellings"
  | "5. builds"
  | "7. output"
  | "8. held calls"
  | "9. schedules"
  | "11. ranges"
  | "12. errors"
  | "13. arguments"
  | "16. dashboards"
  | "18. owners"
  | "23. dropped effects"
  | "24. paths in JSON";

interface Replacement {
  /** "libraries": the tests run with this tree's versions of fast-check and TypeScript. */
  readonly step: Step | "libraries";
  /** The paths to which it applies. Without it, all modules of examples, projects and tests. */
  readonly in?: RegExp;
  readonly from: RegExp | string;
  readonly to: string | ((match: string, ...groups: string[]) => string);
}

/** The constructor of these classes has no parameter for the key. */
const asKind = (_match: string, name: string, options = ""): string =>
  `.keyed("${name.replace(/^kinds\./, "").replace(/^./, (first) => first.toLowerCase())}s/:key", ` +
  `${name} as new (key: string) => ${name.replace(/^kinds\./, "")}, { wasUnnamed: true${options && `, ${options}`} })`;

const kindClient = (file: string, from: string, to: string): Replacement => ({
  step: "2. keyed(make)",
  in: new RegExp(`^test/${file}\\.ts$`),
  from,
  to,
});

const replacements: readonly Replacement[] = [
  {
    step: "1. defaults",
    in: /^test\/(?:faults\/kept-calls\/trade|keys\/direct\/worlds|node\/token-variables|programs\/twin\/services)/,
    from: /(?<=app\(\{ version(?:: 1)?, )defaults(?:: defaults as "0\.8")?(?=,| \})/g,
    to: 'defaults: "0.9"',
  },

  { step: "2. keyed(make)", from: /\.keyed\(\(\) => new ([\w.]+)\(\)(?:, \{ (.*?) \})?\)/g, to: asKind },
  {
    step: "2. keyed(make)",
    in: /^test\/(?:cli\/|node\/handler-metrics)/,
    from: /\{ wasUnnamed: true.*?\}\)/g,
    to: "$&.http({ exactPaths: false })",
  },
  {
    step: "2. keyed(make)",
    in: /^test\/cluster\/soak\/app/,
    from: /\.keyed\(\(key\) => new Books\((.*)\)\)/g,
    to: '.keyed("books/:key", class extends Books { constructor(key: string) { super($1); } } as new (key: string) => Books, { wasUnnamed: true })',
  },
  {
    step: "2. keyed(make)",
    in: /^test\/lib\/example-surroundings/,
    from: /\.keyed\(\(customer\) => new Cart\(customer\)\)/g,
    to: '.keyed("carts/:customer", Cart, { wasUnnamed: true })',
  },
  kindClient("keys/life.test", "client(`shop/${key}`)", 'client("shop/carts")(key)'),
  kindClient("types/uses", "client(`ann ${count}`)", 'client("sellers")(`ann ${count}`)'),
  kindClient("types/uses", 'client("depots/north")', 'client("depots/depots")("north")'),
  kindClient("types/kind-clients", '["ann"]!', '.counters("ann")'),
  kindClient("types/kind-clients", 'client("ann")', 'client("counters")("ann")'),
  kindClient("types/kind-clients", 'read("mixed/ann")', 'read("mixed/counters")("ann")!'),
  kindClient("types/system-uses", "read(`carts/${key}`)", 'read("carts/counters")(key)!'),
  kindClient("types/uses", "{ described, ann } =", "{ described } ="),
  kindClient("types/uses", "void ann!.", 'void (await import("maceken")).peerKeys<typeof first>("a").sellers("ann").'),
  { step: "2. keyed(make)", in: /^test\/node\/handler-metrics/, from: /"\*\./g, to: '"faultyCounters.' },

  { step: "2. keyed(make)", in: /^test\/cli\/sql-export/, from: /"keys 1:/g, to: '"plains 1:' },
  { step: "2. keyed(make)", in: /^test\/cli\/sql-export/, from: "all/keys.jsonl", to: "all/plains.jsonl" },
  {
    step: "2. keyed(make)",
    in: /^test\/cli\/sql-export/,
    from: '"keys.jsonl", "kinds.jsonl", "orgs.jsonl",',
    to: '"kinds.jsonl", "orgs.jsonl", "plains.jsonl",',
  },

  { step: "3. deferReply", from: /\.deferReply\b/g, to: ".event" },
  { step: "3. deferReply", from: /(?<=type )Deferred\b|\bDeferred(?=<)/g, to: "DurableEvent" },

  // Each part had its own `spacingMs`, whereas the parts share a rate.
  { step: "4. options and spellings", in: /^test\/effects\/rates-in-parts/, from: ', { spacingMs: "1 h" }]', to: "]" },
  { step: "4. options and spellings", from: /spacingMs: ("1 h"|hour)/g, to: "rate: { count: 1, per: $1 }" },
  {
    step: "4. options and spellings",
    in: /^(?:examples|test\/programs\/twin)\//,
    from: /, fair(?:: false)?(?=,| \}\))/g,
    to: "",
  },
  { step: "4. options and spellings", in: /^test\/(?:cli\/|lib\/harness)/, from: /"frames"/g, to: '"calls"' },
  { step: "4. options and spellings", from: /--drain-frames/g, to: "--drain-calls" },
  { step: "4. options and spellings", in: /^projects\/product\/server/, from: /^.*"take-back".*$/gm, to: "" },

  { step: "8. held calls", in: /^examples\/helpdesk\//, from: "=> !org.isLeaving", to: '$&, failure: "answer"' },
  {
    step: "8. held calls",
    in: /^test\/(?:testing\/fakes|observe\/key-log|library\/transaction\/failed-steps)\./,
    from: "app({ version: 1",
    to: '$&, failure: "answer"',
  },

  { step: "12. errors", in: /\/module-variable\.ts$/, from: "import {", to: 'import { volatile } from "maceken"; $&' },
  { step: "12. errors", in: /\/module-variable\.ts$/, from: "let issued = 0", to: "let issued = volatile(() => 0)" },

  { step: "13. arguments", in: /^test\/effects\/loops/, from: "how, Infinity)", to: "how, Number.MAX_SAFE_INTEGER)" },

  {
    step: "18. owners",
    in: /^test\/keys\/desk/,
    from: /(?<=close\(\) \{\s+this\.turn\.end\()/g,
    to: "{ keepKeysBelow: true }",
  },

  {
    step: "libraries",
    in: /^test\/pack\/types/,
    from: 'moduleResolution: "node"',
    to: '$&, ignoreDeprecations: "6.0"',
  },
  { step: "libraries", in: /^test\/lib\/fast-check/, from: "import fc from", to: "import * as fc from" },
  { step: "libraries", in: /^test\/lib\/fast-check/, from: /export \{ default \}.*/g, to: "export default fc;" },
  { step: "libraries", from: /^ {2}fc\.assert\(/gm, to: "  return fc.assert(" },
  { step: "libraries", from: "of fc.sample(", to: "of await fc.sample(" },
  { step: "libraries", from: "fc.asyncProperty", to: "fc.property" },
];

/** Changes the sources in `directory`. Throws if a replacement finds nothing. */
export function applyUpgradeSteps(directory: string): void {
  const unused = new Set(replacements);
  for (const folder of ["examples", "projects", "test"])
    for (const name of readdirSync(join(directory, folder), { recursive: true, encoding: "utf8" })) {
      if (!name.endsWith(".ts")) continue;
      const file = `${folder}/${name}`;
      const kept = readFileSync(join(directory, file), "utf8");
      let text = kept;
      for (const replacement of replacements) {
        if (replacement.in?.test(file) === false) continue;
        const before = text;
        text = text.replaceAll(replacement.from, replacement.to as string);
        if (text !== before) unused.delete(replacement);
      }
      if (text !== kept) writeFileSync(join(directory, file), text);
    }
  if (unused.size > 0) throw new Error(`the kept sources have no ${[...unused].map(({ from }) => from).join(", ")}`);
}
