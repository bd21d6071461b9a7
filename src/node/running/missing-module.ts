/**
 * Explains why an import in the app fails, and names the file that contains the import. Node's own error comes from the
 * loader and only has a text. Reads that file to find the line; decides nothing.
 */
import { existsSync, readFileSync } from "node:fs";
import { basename, relative } from "node:path";

export interface MissingModule {
  readonly message: string;
  readonly remedy: string;
}

const packageName = /^(?:@[a-z\d~-][\w.~-]*\/)?[a-z\d~-][\w.~-]*$/i;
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
  if (!packageName.test(name)) {
    return {
      message: `${locate(from, wanted)}: there is no package ${wanted}`,
      remedy:
        'Import files by relative paths with their endings ("./bank.ts"): aliases of tsconfig.json are unknown at run time.',
    };
  }
  return { message: `${locate(from, name)}: the package ${name} is not installed`, remedy: `npm install ${name}` };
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
  try {
    const quoted = new RegExp(`["'](?:[^"']*/)?${name.replace(/[.*+?^${}()|[\]\\]/g, "\\$&")}["'/]`);
    const line = readFileSync(from, "utf8")
      .split("\n")
      .findIndex((text) => quoted.test(text));
    return line < 0 ? shown : `${shown}:${line + 1}`;
  } catch {
    return shown;
  }
}
