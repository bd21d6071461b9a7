/**
 * Explains why an import in the app fails, and names the file that contains the import. Node's own error comes from the
 * loader and only has a text. Reads that file to find the line, and the project's aliases; decides nothing.
 */
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { attempt } from "../../base/error.ts";
import { type CompilerOptions, optionsOf } from "../../compile/text/tsconfig.ts";
import { textIfReadable } from "../../system/files.ts";

export interface MissingModule {
  readonly message: string;
  readonly remedy: string;
}

const packageName = /^(?:@[a-z\d-][\w.~-]*\/)?[a-z\d-][\w.~-]*$/i;
/** File extensions that people leave out, in the order in which TypeScript would look for them. */
const endings = [".ts", ".tsx", ".mts", ".cts", ".js", ".mjs", ".cjs", ".json", "/index.ts", "/index.js"];

/** Returns undefined for other errors. */
export function missingModule(error: {
  readonly code?: unknown;
  readonly message?: unknown;
}): MissingModule | undefined {
  if (error.code !== "ERR_MODULE_NOT_FOUND" && error.code !== "MODULE_NOT_FOUND") return undefined;
  const found = /^Cannot find (?:package|module) '(.+?)'(?: imported from (.+)|\nRequire stack:\n- (.+))/.exec(
    String(error.message),
  );
  if (found === null) return undefined;
  const [, wanted = "", imported, required] = found;
  const from = (imported ?? required ?? "").split("\n", 1)[0]!;
  if (/^[./]|^[A-Za-z]:/.test(wanted)) return missingFile(wanted, from);
  const name = wanted
    .split("/")
    .slice(0, wanted.startsWith("@") ? 2 : 1)
    .join("/");
  if (!packageName.test(name) || configsAbove(from).some((options) => isAlias(name, options))) {
    return {
      message: `${locate(from, wanted)}: there is no package ${wanted}`,
      remedy:
        'Import files by relative paths with their endings ("./bank.ts"), or set NODE_OPTIONS="--import tsx": aliases of tsconfig.json are unknown at run time.',
    };
  }
  return { message: `${locate(from, name)}: the package ${name} is not installed`, remedy: `npm install ${name}` };
}

/** A project may have several configurations, such as tsconfig.app.json, and a monorepo one at its top. */
function configsAbove(path: string): CompilerOptions[] {
  const folder = dirname(path);
  if (folder === path || basename(folder) === "node_modules") return [];
  const names = (attempt(() => readdirSync(folder)) ?? []).filter((name) => /^[tj]sconfig\b.*\.json$/.test(name));
  return [...names.flatMap((name) => optionsOf(join(folder, name)) ?? []), ...configsAbove(folder)];
}

/** Node names only the package of an import, such as `src` for `src/money`, so only that part is compared. */
function isAlias(name: string, { baseUrl, baseUrlFolder = "", paths, pathsFolder = "" }: CompilerOptions): boolean {
  const base = typeof baseUrl === "string" ? resolve(baseUrlFolder, baseUrl) : undefined;
  const exists = (path: string): boolean => ["", ...endings].some((ending) => existsSync(path + ending));
  if (base !== undefined && exists(join(base, name))) return true;
  return Object.entries(paths ?? {}).some(([pattern, targets]) => {
    const [start = "", end] = pattern.split("*");
    // A pattern that fits every name makes an alias only of those that have a file.
    if (start === "")
      return [targets].flat().some((to) => exists(resolve(base ?? pathsFolder, `${to}`.replace("*", name))));
    return `${start}/`.startsWith(`${name}/`) || (end !== undefined && name.startsWith(start));
  });
}

function missingFile(wanted: string, from: string): MissingModule {
  const ending = endings.find((each) => existsSync(wanted + each));
  const remedy =
    ending === undefined
      ? "Check the path in that import."
      : `Write the file's whole name in the import: it is called ${relative(process.cwd(), wanted + ending)}.`;
  return {
    message: `${locate(from, basename(wanted))}: there is no file ${relative(process.cwd(), wanted)}`,
    remedy,
  };
}

/**
 * The location of the import, such as `bank.ts:3`. The line is the first one with the name in a string, and is left out if
 * there is none.
 */
function locate(from: string, name: string): string {
  const shown = relative(process.cwd(), from) || from;
  const quoted = new RegExp(`["'](?:[^"']*/)?${RegExp.escape(name)}["'/]`);
  const line = (textIfReadable(from) ?? "").split("\n").findIndex((text) => quoted.test(text));
  return line < 0 ? shown : `${shown}:${line + 1}`;
}
