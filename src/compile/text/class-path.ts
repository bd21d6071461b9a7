/**
 * Determines package name and module path, which are the stable prefix of a persistent class's name. Also finds the
 * facts about packages that the loader needs.
 *
 * The result is `NAME/PATH`. PATH is relative to the folder of the nearest package.json that has a name, without
 * extension and without a leading src/ or dist/, so that a program can move from its sources to its build. A
 * package.json without a name (dual packages put them next to their builds) does not end the search. If none has a
 * name, PATH is relative to the nearest one and stands alone. Without any package.json, it is the file's own name. The
 * search never leaves a package in node_modules.
 */
import { existsSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join, relative, resolve, sep } from "node:path";

interface PackageFacts {
  readonly directory: string;
  readonly name: string | undefined;
  readonly version: string | undefined;
  readonly type: "module" | "commonjs" | undefined;
}

const nearest = new Map<string, PackageFacts | undefined>();

/**
 * The nearest package.json at or above a directory. Results are remembered by directory, because every module needs
 * one.
 */
export function nearestPackage(directory: string): PackageFacts | undefined {
  return nearest.getOrInsertComputed(directory, () => readPackage(directory) ?? packageAbove(directory));
}

function packageAbove(directory: string): PackageFacts | undefined {
  const parent = dirname(directory);
  return parent === directory || basename(parent) === "node_modules" ? undefined : nearestPackage(parent);
}

function readPackage(directory: string): PackageFacts | undefined {
  const path = join(directory, "package.json");
  // Most folders have none, and an exception costs more than asking.
  if (!existsSync(path)) return undefined;
  try {
    // Tools on Windows write a byte-order mark. Node and npm accept such a file, too.
    const text = readFileSync(path, "utf8").replace(/^\ufeff/, "");
    const { name, version, type } = JSON.parse(text) as { name?: unknown; version?: unknown; type?: unknown };
    return {
      directory,
      name: typeof name === "string" && name !== "" ? name : undefined,
      version: typeof version === "string" ? version : undefined,
      type: type === "module" || type === "commonjs" ? type : undefined,
    };
  } catch {
    return undefined;
  }
}

/** The package that a module belongs to. */
export function packageOfModule(filename: string): PackageFacts | undefined {
  const first = nearestPackage(dirname(filename));
  let named = first;
  while (named !== undefined && named.name === undefined) named = packageAbove(named.directory);
  return named ?? first;
}

export function classPathOf(filename: string): string {
  const facts = packageOfModule(filename);
  const path = facts === undefined ? basename(filename) : relative(facts.directory, filename).split(sep).join("/");
  const short = path.replace(/\.[cm]?[jt]sx?$/, "").replace(/^(?:src|dist)\//, "");
  return facts?.name === undefined ? short : `${facts.name}/${short}`;
}

/** The version of a package as a project in this folder finds it; undefined if it is not installed. */
export function installedVersion(name: string, folder: string): string | undefined {
  try {
    return JSON.parse(readFileSync(createRequire(resolve(folder, "_")).resolve(`${name}/package.json`), "utf8"))
      .version;
  } catch {
    return undefined;
  }
}
