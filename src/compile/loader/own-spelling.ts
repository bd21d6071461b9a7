/**
 * Keeps one installation of maceken from being loaded twice. Node tells modules apart by the text of their paths, but
 * on Windows and macOS `c:\shop` and `C:\Shop` are one folder, and command line and current folder may differ in that way.
 */
import { realpathSync } from "node:fs";
import { join, sep } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { isOwnFile, ownBuild } from "./runtime-files.ts";

export function namesMaceken(specifier: string): boolean {
  return /^maceken(?:\/|$)/.test(specifier);
}

/** If the path leads into this copy's build, returns it as this copy spells it. Any other path is returned unchanged. */
export function inOwnSpelling(path: string): string {
  if (isOwnFile(path)) return path;
  try {
    // Unlike Node's resolution, the native function returns the spelling that the file system has stored.
    const build = join(realpathSync.native(ownBuild), sep);
    const real = realpathSync.native(path);
    return real.startsWith(build) ? join(ownBuild, real.slice(build.length)) : path;
  } catch {
    // The file is missing, or lies in an archive.
    return path;
  }
}

/** The same for the result of a `resolve` hook. */
export function resolvedInOwnSpelling<T extends { url: string }>(specifier: string, resolved: T): T {
  if (!namesMaceken(specifier) || !resolved.url.startsWith("file:")) return resolved;
  const path = fileURLToPath(resolved.url);
  const own = inOwnSpelling(path);
  return own === path ? resolved : { ...resolved, url: pathToFileURL(own).href };
}
