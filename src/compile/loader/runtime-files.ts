/**
 * The files that the loader does not compile: this package's own build, which implements the barrier and must not run
 * through it, and the packages that the compiler uses. The service library is part of the build, which has already
 * compiled it. Next.js is left out too: its many megabytes would dominate the start, and it never sees a node's state.
 */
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
