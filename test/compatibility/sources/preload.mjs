// Loaded before each kept test file, in the folder of its SourceTree. It registers the loader of the package there, and lets a test go on after an
// assertion that is known to fail. $MACEKEN_KEPT_TEST has `places`, each "FILE:LINE", and `log`, the file that gets the places which have failed.
// Its `seed` is for fast-check, which would otherwise draw its own in the tests of releases before 0.5.0.
import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { register } from "node:module";
import { pathToFileURL } from "node:url";

const { places, log, seed } = JSON.parse(process.env.MACEKEN_KEPT_TEST);
const tree = pathToFileURL(`${process.cwd()}/`).href;

await import(`${tree}scripts/register.mjs`);
// Tests watch their turns through variables of their modules.
globalThis[Symbol.for("maceken.testModules")] = "maceken/test/";
// Some tests load modules of a project that has a copy of the package. As in the release's repository, a process has only one.
const hooks = `export const resolve = (specifier, context, next) =>
  next(specifier, /^maceken(?:\\/|$)/.test(specifier) ? { ...context, parentURL: ${JSON.stringify(tree)} } : context);`;
register(`data:text/javascript,${encodeURIComponent(hooks)}`);
if (readFileSync(process.argv[2], "utf8").includes('from "fast-check"'))
  (await import("fast-check")).configureGlobal({ seed });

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
