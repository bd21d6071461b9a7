#!/usr/bin/env node
/**
 * The file that the name `maceken` starts. It loads main.ts if this version of Node can run it. It imports little
 * else, because an older Node fails as soon as it links a module that imports something it lacks, and its message then
 * names one of our files instead of the cause.
 */
import { loadWithCodeCache } from "../compile/loader/code-cache.ts";
import { whyNodeIsTooOld } from "../compile/loader/node-version.ts";

const refusal = whyNodeIsTooOld();
if (refusal === undefined) {
  // Other commands write no cache, and should not create its folder.
  if (["run", "compile"].includes(process.argv[2] ?? "")) loadWithCodeCache();
  await import("./main.ts");
} else {
  console.error(refusal);
  process.exitCode = 1;
}
