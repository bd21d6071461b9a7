// `node entry.mjs FILE` runs a kept test file. As with scripts/test.mjs, no test begins or ends the run before the file has been loaded.
import { test } from "node:test";
import { pathToFileURL } from "node:url";

let onLoaded;
const loaded = new Promise((resolve) => (onLoaded = resolve));
test("loads", () => loaded);
await import(pathToFileURL(process.argv[2]).href);
onLoaded();
