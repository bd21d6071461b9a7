/** Goal: the tests on the guide's page on testing pass, and so do those of a new project. Method: they run here as they stand there. */
import { readdirSync, readFileSync } from "node:fs";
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
  // One module loads both, so that the folder is not removed between the two.
  "both.ts": 'import "./page/shop.test.ts";\nimport "./project/shop.test.ts";\n',
  ...Object.fromEntries([...blocks].map(([name, { text }]) => [`page/${name}`, text])),
  ...Object.fromEntries(
    readdirSync(template).map((name) => [`project/${name}`, readFileSync(join(template, name), "utf8")]),
  ),
});

await import(pathToFileURL(join(folder, "both.ts")).href);
