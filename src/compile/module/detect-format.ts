/**
 * Finds out the format of a file if neither its extension nor a package.json states it. If compiling fails, checks
 * whether the file was compiled in the wrong format.
 */
import { basename, dirname, extname, join } from "node:path";
import { parseSync } from "oxc-parser";
import { MaceKenError } from "../../base/error.ts";
import { nearestPackage } from "../text/class-path.ts";
import { withoutStack } from "../text/compile-error.ts";
import { isTypeScript, type ModuleFormat } from "../text/module-format.ts";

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
  const { message, details } = error as MaceKenError;
  const directory = nearestPackage(dirname(filename))?.directory;
  const { problem } = details as { readonly problem: string };
  const extension = extname(filename);
  const isNamed = extension.startsWith(".c");
  const why = isNamed
    ? `a file named *${extension} is CommonJS`
    : `${join(directory ?? "", "package.json")} says "type": "commonjs"`;
  const other = `${basename(filename, extension)}${extension.endsWith("ts") || extension === ".tsx" ? ".mts" : ".mjs"}`;
  return withoutStack(
    new MaceKenError(
      "MK_COMPILE_FAILED",
      message.replace(problem, () => `${problem}: ${why}`),
      {
        details,
        remedy: isNamed
          ? `Name the file ${other}.`
          : `Run \`npm pkg set type=module\` in that folder, or name the file ${other}.`,
      },
    ),
  );
}
