// Loaded before each kept test file, in the folder of its SourceTree. It registers the loader of the package there, and lets a test go on after an
// assertion that is known to fail. $MACEKEN_KEPT_TEST has `places`, each "FILE:LINE", and `log`, the file that gets the places which have failed.
import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { registerHooks } from "node:module";
import { pathToFileURL } from "node:url";

const { places, log } = JSON.parse(process.env.MACEKEN_KEPT_TEST);
const tree = pathToFileURL(`${process.cwd()}/`).href;

await import(`${tree}scripts/register.mjs`);
// Tests watch their turns through variables of their modules.
globalThis[Symbol.for("maceken.testModules")] = "maceken/test/";
// Some tests load modules of a project that has a copy of the package. As in the release's repository, a process has only one.
registerHooks({
  resolve: (specifier, context, next) =>
    next(specifier, /^maceken(?:\/|$)/.test(specifier) ? { ...context, parentURL: tree } : context),
});

function tolerate(error, stack) {
  const place = places.find((each) => stack.includes(`/${each}:`));
  if (place === undefined) throw error;
  appendFileSync(log, `${place}\n`);
}

if (places.length > 0)
  for (const name of ["ok", "equal", "notEqual", "deepEqual", "match", "doesNotMatch", "throws", "rejects"]) {
    const original = assert[name];
    assert[name] = (...args) => {
      const { stack } = new Error();
      try {
        return original(...args)?.catch((error) => tolerate(error, stack));
      } catch (error) {
        tolerate(error, stack);
      }
    };
  }
