/**
 * Finds modules that Node does not find under the name that a program imports: "./x.ts" for "./x.js", as is usual in
 * TypeScript, and this copy of maceken for programs that have none installed. Used only after Node's own resolution has
 * failed.
 */
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";
import { namesMaceken } from "./own-spelling.ts";

const sources: Readonly<Record<string, readonly string[]>> = {
  ".js": [".ts", ".tsx"],
  ".mjs": [".mts"],
  ".cjs": [".cts"],
  ".jsx": [".tsx"],
};

/** The specifiers to try instead, best first. */
export function otherSpecifiers(specifier: string): string[] {
  if (namesMaceken(specifier)) return ownSpecifiers(specifier);
  const match = /^((?:\.{0,2}\/|file:).*?)(\.[cm]?jsx?)([?#].*)?$/.exec(specifier);
  if (match === null) return [];
  const [, stem = "", extension = "", rest = ""] = match;
  return (sources[extension] ?? []).map((source) => stem + source + rest);
}

function ownSpecifiers(specifier: string): string[] {
  try {
    const path = createRequire(import.meta.url).resolve(specifier);
    // `import` takes the URL, and `require` the path. `import` would take a drive letter for a scheme, so the URL is first.
    return [pathToFileURL(path).href, path];
  } catch {
    // There is no such export.
    return [];
  }
}

/** Resolves a specifier, or else the first of its alternatives that is found. */
export function resolveOrOther<T>(specifier: string, resolve: (specifier: string) => T): T {
  try {
    return resolve(specifier);
  } catch (error) {
    for (const other of isNotFound(error) ? otherSpecifiers(specifier) : []) {
      try {
        return resolve(other);
      } catch {
        // If every attempt fails, report the error for the specifier that the program contains.
      }
    }
    throw error;
  }
}

function isNotFound(error: unknown): boolean {
  const code = (error as { code?: unknown } | null)?.code;
  return code === "ERR_MODULE_NOT_FOUND" || code === "MODULE_NOT_FOUND";
}
