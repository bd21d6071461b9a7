// `node entry.mjs FILE` runs a kept test file. As with scripts/test.mjs, no test begins or ends the run before the file has been loaded.
import { test } from "node:test";
import { pathToFileURL } from "node:url";

let onLoaded;
const loaded = new Promise((resolve) => (onLoaded = resolve));
test("loads", () => loaded);
const file = pathToFileURL(process.argv[2]);
// A new project finds its page relative to its own folder.
process.chdir(/^projects\/\w+/.exec(process.argv[2])?.[0] ?? ".");
await import(file.href);
onLoaded();
