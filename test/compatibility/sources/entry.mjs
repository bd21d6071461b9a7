// `node entry.mjs FILE` runs a kept test file. As with scripts/test.mjs, no test begins or ends the run before the file has been loaded.
import { test } from "node:test";
import { pathToFileURL } from "node:url";

const loaded = Promise.withResolvers();
test("loads", () => loaded.promise);
// The product's server parses the arguments of the process, and refuses those that it does not know.
const path = process.argv.pop();
const file = pathToFileURL(path);
// A new project finds its page relative to its own folder.
process.chdir(/^projects\/\w+/.exec(path)?.[0] ?? ".");
await import(file.href).then(loaded.resolve, loaded.reject);
