/** The table in the README of examples/mistakes, and its worlds. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { WorldDefinition } from "#maceken/check/check.js";
import { repository } from "../lib/consumer-project.ts";

export const folder = join(repository, "examples/mistakes");

export interface Row {
  readonly file: string;
  readonly checked: string;
  readonly simulated: string;
}

export const rows: readonly Row[] = Array.from(
  readFileSync(join(folder, "README.md"), "utf8").matchAll(/^\| \[.+\]\((.+)\) +\| (.+?) +\| (.+?) +\|$/gm),
  ([, file, checked, simulated]) => ({ file: file!, checked: checked!, simulated: simulated! }),
);

/** The files of the apps without mistakes. */
export const correctApps: readonly string[] = [...new Set(rows.map(({ file }) => `${file.split("/")[0]}.ts`))];

export async function worldOf(file: string): Promise<WorldDefinition> {
  return (await import(pathToFileURL(join(folder, file)).href)).default;
}
