// The three tiers of tests. Each tier also runs those before it. An entry is the beginning of a path below test/, and stands under
// `short` or `long` for the files that are called *.test.ts or *.long.test.ts. The longest entry that matches a file decides its tier.
// The empty entries match all other files, so a new file needs no entry.
export const tiers = [
  {
    name: "core",
    command: "npm test",
    about: "the runtime's core; it needs nothing but `npm ci`",
    short: [
      "architecture.",
      "async/",
      "base/",
      "codec/",
      "compatibility/surface.",
      "direct/",
      "driver/",
      "effects/",
      "heap/",
      "kernel/",
      "keys/",
      "log/",
      "node/format-fixtures.",
      "programs/",
      "protocol/",
      "runner/",
      "scheduling/",
      "sleep/",
    ],
    long: [],
  },
  {
    name: "ci",
    command: "npm test -- --tier ci",
    about: "the other short tests, the kept releases, PostgreSQL and the crash points",
    short: [""],
    long: ["compatibility/", "database/", "kernel-checking/", "postgres/"],
  },
  {
    name: "long",
    command: "npm test -- --tier long",
    about: "all other long tests; they take hours",
    short: [],
    // With the four named entries, CI would take far more than its 35 minutes.
    long: [
      "",
      "compatibility/sources/",
      "compatibility/parts-deployments.",
      "database/postgres.",
      "database/sorted-files.",
    ],
  },
];

export const isLong = (file) => file.endsWith(".long.test.ts");

/** Returns the index of each file's tier. The paths begin with `test/`. Throws if an entry decides the tier of no file. */
export function tiersOf(files, table = tiers) {
  const entries = table
    .flatMap((tier, index) => ["short", "long"].flatMap((kind) => tier[kind].map((start) => ({ index, kind, start }))))
    .sort((a, b) => b.start.length - a.start.length);
  const entryOf = (file) =>
    entries.find(({ kind, start }) => (kind === "long") === isLong(file) && file.startsWith(`test/${start}`));
  const used = new Set(files.map(entryOf));
  const unused = entries.find((entry) => !used.has(entry));
  if (unused !== undefined) {
    const { index, kind, start } = unused;
    throw new Error(
      `scripts/tiers.mjs: the entry "${start}" of the tier ${table[index].name} matches no ${kind} test file`,
    );
  }
  return new Map(files.map((file) => [file, entryOf(file).index]));
}
