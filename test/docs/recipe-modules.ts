/** The TypeScript blocks of the recipes as modules, in a folder for each page. */
import { mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { App } from "maceken";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";

export const folder = scratchDirectory("recipes");
const pages = readdirSync(join(repository, "docs/recipes")).map((page) => `recipes/${page}`);
writeFiles(folder, {
  "package.json": '{ "type": "module" }',
  ...Object.fromEntries(
    pages.flatMap((page) =>
      [...modules(readDocument(`docs/${page}`))].map(([name, block]) => [
        join(basename(page, ".md"), name),
        // Pages name usual ports.
        block.text.replace("listen(8443)", 'listen(0, "127.0.0.1")'),
      ]),
    ),
  ),
});
mkdirSync(join(folder, "node_modules"));
for (const name of ["pg", "zod"])
  symlinkSync(join(repository, "node_modules", name), join(folder, "node_modules", name));

/** Its types are in the page's text. */
export type Anything = any;

export async function moduleOf(path: string): Promise<Record<string, Anything>> {
  return (await import(pathToFileURL(join(folder, `${path}.ts`)).href)) as Record<string, Anything>;
}
export async function appOf(path: string): Promise<App<any, any, any, any>> {
  return (await moduleOf(path))["default"] as App<any, any, any, any>;
}
