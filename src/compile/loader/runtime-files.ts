/**
 * The files that the loader does not compile: this package's own build, which implements the barrier and must not
 * run through it, and the packages that the compiler uses. The service library is part of the build, which has already
 * compiled it.
 */
import { fileURLToPath } from "node:url";
import { buildUrl } from "../../base/package-place-node.ts";

const ownBuild = fileURLToPath(buildUrl);
const compilerPackages =
  /[\\/]node_modules[\\/](?:oxc-parser|oxc-transform|@oxc-(?:parser|transform|project)|magic-string|@jridgewell)[\\/]/;

export function isRuntimeFile(filename: string): boolean {
  return filename.startsWith(ownBuild) || compilerPackages.test(filename);
}
