// Finds the test files, and applies the tables of tiers.mjs to them.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { quick, tiers } from "../tiers.mjs";
import { root } from "./repository.mjs";

export const isLong = (file) => file.endsWith(".long.test.ts");

/** Returns sorted paths that begin with `test/`. */
export function findTestFiles() {
  return readdirSync(join(root, "test"), { recursive: true })
    .filter((name) => name.endsWith(".test.ts"))
    .map((name) => `test/${name.replaceAll("\\", "/")}`)
    .sort();
}

/** Returns those of `all` that are in the tier. Throws if there is no such tier, or if a table names something that does not exist. */
export function filesOfTier(name, all) {
  if (name === quick.name) return quickFiles(all);
  const last = tiers.findIndex((tier) => tier.name === name);
  if (last < 0)
    throw new Error(`there is no tier ${name}; the tiers are ${[quick, ...tiers].map((tier) => tier.name).join(", ")}`);
  const tierOf = tiersOf(all);
  return all.filter((file) => tierOf.get(file) <= last);
}

/** The processes of the tier quick. */
export const quickGroups = Object.entries(quick.files).map(([title, names]) => ({
  title,
  files: names.map((name) => `test/${name}.test.ts`),
}));

function quickFiles(all) {
  const named = quickGroups.flatMap(({ files }) => files);
  const missing = named.find((file) => !all.includes(file));
  if (missing !== undefined)
    throw new Error(`scripts/tiers.mjs: the tier quick names ${missing}, which does not exist`);
  return all.filter((file) => named.includes(file));
}

/** Returns the index of each file's first tier in `tiers`. Throws if an entry decides the tier of no file. */
export function tiersOf(files) {
  const entries = tiers
    .flatMap((tier, index) => ["short", "long"].flatMap((kind) => tier[kind].map((start) => ({ index, kind, start }))))
    .sort((a, b) => b.start.length - a.start.length);
  const entryOf = (file) =>
    entries.find(({ kind, start }) => (kind === "long") === isLong(file) && file.startsWith(`test/${start}`));
  const used = new Set(files.map(entryOf));
  const unused = entries.find((entry) => !used.has(entry));
  if (unused !== undefined) {
    const { index, kind, start } = unused;
    throw new Error(
      `scripts/tiers.mjs: the entry "${start}" of the tier ${tiers[index].name} matches no ${kind} test file`,
    );
  }
  return new Map(files.map((file) => [file, entryOf(file).index]));
}
