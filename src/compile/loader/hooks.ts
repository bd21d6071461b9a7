/**
 * The ES module half of the loader. Node also calls these hooks for `require`. In that case they return the text
 * unchanged, because commonjs.ts compiles it.
 */
import { readFileSync } from "node:fs";
import Module from "node:module";
import { fileURLToPath } from "node:url";
import { declaredFormat, isCompilable, isRetired } from "../text/module-format.ts";
import { resolveOrOther } from "./other-specifiers.ts";
import { resolvedInOwnSpelling } from "./own-spelling.ts";
import { isRuntimeFile } from "./runtime-files.ts";
import type { SourceCompiler } from "./source-compiler.ts";

export function installHooks(compiler: SourceCompiler): void {
  Module.registerHooks({
    resolve(specifier, context, next) {
      return resolveOrOther(specifier, (each) => resolvedInOwnSpelling(each, next(each, context)));
    },
    load(url, context, next) {
      if (!url.startsWith("file:") || context.importAttributes?.["type"] !== undefined) return next(url, context);
      const filename = fileURLToPath(url);
      if (!isCompilable(filename) || isRuntimeFile(filename)) return next(url, context);
      const format = declaredFormat(filename);
      const viaRequire = context.conditions.includes("require");
      if (format !== "commonjs") {
        const source = readFileSync(filename, "utf8");
        const compiled = compiler.compile(filename, source, format, isRetired(url));
        if (compiled.format === "module")
          return { format: "module", source: viaRequire ? source : compiled.code, shortCircuit: true };
        if (viaRequire) return { format: "commonjs", source, shortCircuit: true };
      } else if (viaRequire) {
        return { format, source: readFileSync(filename, "utf8"), shortCircuit: true };
      }
      // If there is no source, Node loads the CommonJS module with its own loader.
      return { format: "commonjs", source: undefined, shortCircuit: true };
    },
  });
}
