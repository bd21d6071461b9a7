/**
 * Finds the modules that a program can load, to compile them before its first start. Scans the text of each module for
 * imports, and follows imports into packages. It may find more than is ever loaded, such as both formats of a package,
 * and misses what is named at run time only: those modules are compiled when they are first loaded.
 */
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { createRequire, isBuiltin } from "node:module";
import { dirname, extname, join, resolve } from "node:path";
import { isCompilable, isDependency } from "../text/module-format.ts";
import { otherSpecifiers } from "./other-specifiers.ts";
import { isRuntimeFile } from "./runtime-files.ts";

export interface FoundModule {
  readonly filename: string;
  readonly source: string;
}

/** `starts` are absolute paths of files and folders. Packages count only where something imports them. */
export function* reachableModules(starts: readonly string[]): Iterable<FoundModule> {
  const next = starts.flatMap((start) => (statSync(start).isDirectory() ? modulesIn(start) : [start]));
  const seen = new Set<string>();
  for (let found = next.pop(); found !== undefined; found = next.pop()) {
    const filename = realpathSync(found);
    if (seen.has(filename) || !isCompilable(filename)) continue;
    seen.add(filename);
    const source = readFileSync(filename, "utf8");
    // The loader leaves maceken alone, but not the packages that it uses.
    if (!isRuntimeFile(filename)) yield { filename, source };
    for (const [, specifier = ""] of source.matchAll(imported)) next.push(...filesOf(specifier, filename));
  }
}

/**
 * The files that a program consists of, without packages: those that have to be watched for changes. Includes files
 * that are not compiled, such as JSON, and imports that do not exist yet. Without `withTypes`, `import type` is not followed.
 */
export function programFiles(start: string, withTypes = true): ReadonlySet<string> {
  const files = new Set<string>();
  const next = [start];
  for (let file = next.pop(); file !== undefined; file = next.pop()) {
    if (files.has(file) || isDependency(file) || isRuntimeFile(file)) continue;
    files.add(file);
    if (!isCompilable(file) || !existsSync(file)) continue;
    const source = readFileSync(file, "utf8");
    for (const [, specifier = ""] of (withTypes ? source : source.replaceAll(importedTypes, "")).matchAll(imported)) {
      const found = filesOf(specifier, file).map((each) => realpathSync(each));
      next.push(...found);
      if (found.length === 0 && specifier.startsWith(".")) next.push(resolve(dirname(file), specifier));
    }
  }
  return files;
}

/** Also finds imports in comments, which does no harm. */
const imported = /(?:\bfrom|\bimport|\brequire)\s*\(?\s*["']([^"'\n]+)["']/g;
const importedTypes = /^(?:import|export)\s+type\s+(?:\{[^}]*\}|\w+|\*\s*as\s+\w+)\s*from\s*["'][^"'\n]+["']/gm;

function modulesIn(folder: string): string[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.name.startsWith(".") || entry.name === "node_modules") return [];
    if (entry.isDirectory()) return modulesIn(path);
    return entry.isFile() && extname(path) !== "" && isCompilable(path) && !/\.d\.[cm]?ts$/.test(path) ? [path] : [];
  });
}

function filesOf(specifier: string, from: string): string[] {
  if (isBuiltin(specifier)) return [];
  const require = createRequire(from);
  const found: string[] = [];
  for (const each of [specifier, ...otherSpecifiers(specifier)]) {
    try {
      found.push(require.resolve(each));
      break;
    } catch {
      // The package is not installed, or offers this file only to `import`.
    }
  }
  if (!specifier.startsWith(".") && !specifier.startsWith("/")) found.push(...exportedFiles(specifier, from));
  return found;
}

type Target = string | null | readonly Target[] | { readonly [condition: string]: Target };

/** What a package offers under this specifier on any condition that Node may set. */
function exportedFiles(specifier: string, from: string): string[] {
  const [, name = "", path = ""] = /^((?:@[^/]+\/)?[^/]+)(.*)$/.exec(specifier) ?? [];
  const isInternal = specifier.startsWith("#");
  for (let folder = dirname(from); ; folder = dirname(folder)) {
    const home = isInternal ? folder : join(folder, "node_modules", name);
    const file = join(home, "package.json");
    if (existsSync(file)) {
      const { exports, imports } = JSON.parse(readFileSync(file, "utf8")) as { exports?: Target; imports?: Target };
      const targets = isInternal ? targetsOf(imports, specifier) : targetsOf(exports, `.${path}`);
      return targets.map((target) => join(home, target)).filter((target) => existsSync(target));
    }
    if (dirname(folder) === folder) return [];
  }
}

const nonNodeConditions = new Set([
  "types",
  "browser",
  "react-native",
  "deno",
  "bun",
  "worker",
  "workerd",
  "edge-light",
]);

function targetsOf(offered: Target | undefined, wanted: string): string[] {
  if (typeof offered !== "object" || offered === null || Array.isArray(offered))
    return wanted === "." ? leaves(offered) : [];
  const entries = Object.entries(offered);
  if (!entries.some(([key]) => /^[.#]/.test(key))) return wanted === "." ? leaves(offered) : [];
  return entries.flatMap(([key, target]) => {
    if (key === wanted) return leaves(target);
    const [before = "", after] = key.split("*");
    if (after === undefined || !wanted.startsWith(before) || !wanted.endsWith(after)) return [];
    const star = wanted.slice(before.length, wanted.length - after.length);
    return leaves(target).map((leaf) => leaf.replaceAll("*", star));
  });
}

function leaves(target: Target | undefined): string[] {
  if (typeof target === "string") return [target];
  if (typeof target !== "object" || target === null) return [];
  return Object.entries(target).flatMap(([key, each]) => (nonNodeConditions.has(key) ? [] : leaves(each as Target)));
}
