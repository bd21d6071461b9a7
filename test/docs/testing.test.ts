/** Goal: the tests on the guide's pages on testing and on teams pass, and so do those of a new project. Method: they run here as they stand there. */
import { mkdirSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const folder = scratchDirectory("testing-page");
const blocks = modules(readDocument("docs/guide/testing.md"));
const template = join(repository, "create-maceken/template");
writeFiles(folder, {
  "package.json": '{ "type": "module" }',
  // One module loads all, so that the folder is not removed in between.
  "all.ts": ["page", "teams", "project"].map((name) => `import "./${name}/shop.test.ts";\n`).join(""),
  "teams/package.json": '{ "name": "teams", "type": "module" }',
  ...Object.fromEntries(
    [...modules(readDocument("docs/guide/teams.md"))].map(([name, { text }]) => [`teams/${name}`, text]),
  ),
  ...Object.fromEntries([...blocks].map(([name, { text }]) => [`page/${name}`, text])),
  ...Object.fromEntries(
    readdirSync(template).map((name) => [`project/${name}`, readFileSync(join(template, name), "utf8")]),
  ),
});
mkdirSync(join(folder, "node_modules"));
symlinkSync(join(repository, "node_modules/zod"), join(folder, "node_modules/zod"));

await import(pathToFileURL(join(folder, "all.ts")).href);
