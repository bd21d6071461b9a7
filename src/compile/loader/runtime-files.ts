/**
 * The files that the loader does not compile: this package's own build, which implements the barrier and must not run
 * through it, and the packages that the compiler uses. The service library is part of the build, which has already
 * compiled it. Next.js is left out too: its many megabytes would dominate the start, and it never sees a node's state.
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { buildUrl } from "../../base/package-location-node.ts";

export const ownBuild: string = fileURLToPath(buildUrl);
const leftOut =
  /[\\/]node_modules[\\/](?:oxc-parser|oxc-transform|@oxc-(?:parser|transform|project)|magic-string|@jridgewell|next[\\/]dist)[\\/]/;

export function isOwnFile(filename: string): boolean {
  return filename.startsWith(ownBuild);
}

export function isRuntimeFile(filename: string): boolean {
  return isOwnFile(filename) || leftOut.test(filename);
}

/**
 * Identifies the compiler, so that a new one does not use what an old one put into a cache. The build has written it
 * (scripts/build.mjs), so that it stays the same wherever the package is copied to.
 */
export function compilerVersion(): string {
  return readFileSync(new URL("compiler-version", buildUrl), "utf8");
}
