/**
 * Helps the loader on a cache miss. Finds out the format of a file if neither its extension nor a package.json states
 * it, and puts the source map where Node looks for it. If compiling fails, checks whether the file was compiled in the
 * wrong format.
 */
import { basename, dirname } from "node:path";
import { parseSync } from "oxc-parser";
import type { MaceKenError } from "../../base/error.ts";
import { nearestPackage } from "../text/class-path.ts";
import { asFormatError } from "../text/compile-error.ts";
import type { EarlierMap } from "../text/earlier-map.ts";
import { joinMaps } from "../text/join-maps.ts";
import { isTypeScript, type ModuleFormat } from "../text/module-format.ts";
import type { SourceMapV3 } from "../text/strip-types.ts";

/** Decides like Node: CommonJS, unless the text is only valid as an ES module. */
export function detectFormat(filename: string, source: string): ModuleFormat {
  const lang = filename.endsWith(".tsx") ? "tsx" : isTypeScript(filename) ? "ts" : "js";
  const parsed = parseSync(filename, source, { lang, sourceType: "commonjs" });
  if (parsed.module.hasModuleSyntax) return "module";
  if (!parsed.errors.some(({ severity }) => severity === "Error")) return "commonjs";
  const asModule = parseSync(filename, source, { lang, sourceType: "module" });
  return asModule.errors.some(({ severity }) => severity === "Error") ? "commonjs" : "module";
}

/**
 * Explains why a file could not be compiled as CommonJS, if the reason is that its text is an ES module. Otherwise
 * returns `error`.
 */
export function explainFormat(error: unknown, filename: string, source: string): unknown {
  if (
    !(error instanceof Error && "code" in error && error.code === "MK_COMPILE_FAILED") ||
    detectFormat(filename, source) !== "module"
  )
    return error;
  return asFormatError(error as MaceKenError, filename, nearestPackage(dirname(filename))?.directory);
}

/**
 * Appends the map as a data URL, with the file's own name as source, or with the sources of `earlier`. Links to maps of
 * earlier build steps are disabled, so that Node does not use those instead.
 */
export function inlineMap(code: string, map: SourceMapV3 | null, filename: string, earlier?: EarlierMap): string {
  const text = code.replace(/^([ \t]*\/\/[#@]) sourceMappingURL=/gm, "$1 earlierSourceMappingURL=");
  if (map === null) return text;
  const own = { ...map, sources: [encodeURIComponent(basename(filename))] };
  const { sources, names, mappings } = (earlier && joinMaps(map, earlier)) ?? own;
  const data = JSON.stringify({ version: 3, sources, names, mappings });
  return `${text}\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(data, "utf8").toString("base64")}`;
}
