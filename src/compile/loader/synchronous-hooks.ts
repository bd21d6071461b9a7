/**
 * ES module hooks for versions of Node with `module.registerHooks`. They run on the main thread, so that no second
 * thread has to start. Node also calls them for `require`. In that case they return the text unchanged, because
 * commonjs.ts compiles it.
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { declaredFormat, isCompilable, isRetired } from "../text/module-format.ts";
import { isNotFound, otherSpecifiers } from "./other-specifiers.ts";
import { resolvedInOwnSpelling } from "./own-spelling.ts";
import { isRuntimeFile } from "./runtime-files.ts";
import type { SourceCompiler } from "./source-compiler.ts";

interface Resolved {
  url: string;
}

interface Loaded {
  format: string | null | undefined;
  source?: string | ArrayBuffer | NodeJS.TypedArray | null | undefined;
  shortCircuit?: boolean;
}

interface LoadContext {
  readonly conditions: readonly string[];
  readonly importAttributes?: Readonly<Record<string, string>>;
}

/** The subset of the function's type that we use. The types for Node 20 do not contain it. */
export type RegisterHooks = (hooks: {
  resolve(specifier: string, context: object, next: (specifier: string, context?: object) => Resolved): Resolved;
  load(url: string, context: LoadContext, next: (url: string, context?: object) => Loaded): Loaded;
}) => unknown;

export function installSynchronousHooks(registerHooks: RegisterHooks, compiler: SourceCompiler): void {
  registerHooks({
    resolve(specifier, context, next) {
      try {
        return resolvedInOwnSpelling(specifier, next(specifier, context));
      } catch (error) {
        if (!isNotFound(error)) throw error;
        for (const other of otherSpecifiers(specifier)) {
          try {
            return next(other, context);
          } catch {
            // If every attempt fails, report the error for the specifier that the program contains.
          }
        }
        throw error;
      }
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
