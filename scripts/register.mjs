// `node --import ./scripts/register.mjs FILE`: compiles TypeScript and services as `maceken/register` does for users, and lets `maceken` and
// `#maceken/…` mean the same files. Without it `maceken` is the published bundle, a second copy that knows nothing of the classes of the first.
import Module from "node:module";

const entries = {
  maceken: "../dist/index.js",
  "maceken/better-auth": "../dist/better-auth/better-auth.js",
  "maceken/browser": "../dist/browser/browser.js",
  "maceken/check": "../dist/check/check.js",
  "maceken/postgres": "../dist/postgres/postgres.js",
  "maceken/react": "../dist/browser/react.js",
  "maceken/runtime": "../dist/node/runtime.js",
  "maceken/services": "../dist/library/services.js",
  "maceken/sim": "../dist/sim/sim.js",
  "maceken/testing": "../dist/testing/testing.js",
};
const urls = Object.fromEntries(
  Object.entries(entries).map(([name, path]) => [name, new URL(path, import.meta.url).href]),
);
// Node asks each hook about each module that is loaded later, so the library comes first.
await import("../dist/node/register.js");
// The hook also sees `require`, which takes no URL.
const resolve = (specifier, context, next) =>
  next(Object.hasOwn(urls, specifier) && context.conditions.includes("import") ? urls[specifier] : specifier, context);
Module.registerHooks({ resolve });
// Tests watch their turns through variables of their modules.
globalThis[Symbol.for("maceken.testModules")] = "maceken/test/";
