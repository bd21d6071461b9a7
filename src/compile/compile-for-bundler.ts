/**
 * Compiles one file for a bundler, with the same function and the same class names as the loader. So a bundle and its
 * sources give classes the same names and can open each other's data. The plugins contain everything that is specific
 * to a bundler.
 */
import { relative } from "node:path";
import { isRuntimeFile } from "./loader/runtime-files.ts";
import { type CompiledModule, type CompileInput, compileModule } from "./module/compile-module.ts";
import { detectFormat } from "./module/detect-format.ts";
import { classPathOf } from "./text/class-path.ts";
import { decoratorsOf } from "./text/decorators.ts";
import { declaredFormat, isCompilable } from "./text/module-format.ts";
import { isMisread } from "./text/source-encoding.ts";

/** The module that a bundle must load before its first compiled statement. */
export const runtimeModule = "maceken/runtime";

/**
 * Matches imports that stay outside of a bundle. maceken finds its own files by their location, and two copies of
 * maceken would be two heaps.
 */
export const ownPackage = /^maceken(?:\/|$)/;

export type BundlerOptions = Pick<CompileInput, "typesGone" | "readFile" | "runtimeModule" | "layerModule"> & {
  /**
   * The module runs in a development server. Nodes then follow its edits, and check whether its file still exists. Otherwise the
   * output does not say where it was built.
   */
  readonly isServed?: boolean;
};

/** Undefined for files that are not compiled. Throws MK_COMPILE_FAILED. */
export function compileForBundler(
  filename: string,
  source: string,
  options: BundlerOptions = {},
): CompiledModule | undefined {
  if (!isCompilable(filename) || isRuntimeFile(filename)) return undefined;
  // Bundlers decide by the syntax, whereas Node decides by the file's name: TypeScript sources for CommonJS are full of
  // imports.
  const format = declaredFormat(filename) === "module" ? "module" : detectFormat(filename, source);
  const sourceName = options.isServed === true ? filename : relative(process.cwd(), filename);
  return compileModule({
    ...options,
    code: source,
    filename,
    format,
    classPath: classPathOf(filename),
    file: JSON.stringify(sourceName),
    sourceName,
    isMisread: isMisread(filename, source),
    decorators: decoratorsOf(filename, source),
  });
}
