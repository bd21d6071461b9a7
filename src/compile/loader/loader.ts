/**
 * Installs the compiler between Node and the program's modules: ES modules and CommonJS, the program's own and its
 * dependencies', TypeScript and JavaScript. The runtime of the barrier must be in place first (barrier-contract.ts).
 * Compiles nothing itself.
 */
import { dirname, isAbsolute } from "node:path";
import { cacheDirectory, CompileCache } from "./cache.ts";
import { compilerVersion, isRuntimeFile, isOwnFile } from "./runtime-files.ts";
import { SourceCompiler, type SourceCompilerOptions } from "./source-compiler.ts";
import { readFileSync } from "node:fs";
import Module from "node:module";
import { fileURLToPath } from "node:url";
import { declaredFormat, isCompilable, isRetired, retiredFiles } from "../text/module-format.ts";
import { resolveOrOther } from "./other-specifiers.ts";
import { resolvedInOwnSpelling, inOwnSpelling, namesMaceken } from "./own-spelling.ts";

export type LoaderOptions = Pick<SourceCompilerOptions, "keptSources">;

const installed = Symbol.for("maceken.loader");

/** Installs the loader once per process; further calls do nothing. Modules that were loaded before are not compiled. */
export function installLoader(options: LoaderOptions = {}): void {
  const marks = globalThis as { [installed]?: boolean };
  if (marks[installed] === true) return;
  marks[installed] = true;

  const directory = cacheDirectory(process.cwd(), dirname(process.argv[1] ?? ""));
  const settings = {
    version: compilerVersion(),
    // True if Node was started with --enable-source-maps.
    earlierMaps: process.sourceMapsEnabled,
    keptSources: options.keptSources,
  };
  const compiler = new SourceCompiler(new CompileCache(directory), settings);
  process.setSourceMapsEnabled(true);
  installHooks(compiler);
  installCommonJs(compiler);
}

// The ES module half of the loader. Node also calls these hooks for `require`. In that case they return the text
// unchanged, because the CommonJS half compiles it.

function installHooks(compiler: SourceCompiler): void {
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

// The CommonJS half of the loader. Compiles everything that `require` loads, including ES modules. It hooks into the
// same two functions as other tools: Module._extensions and Module.prototype._compile.

interface ModuleInternals {
  prototype: { _compile(this: Module, content: string, filename: string, format?: string): unknown };
  _extensions: Record<
    string,
    (module: Module & { _compile: ModuleInternals["prototype"]["_compile"] }, filename: string) => unknown
  >;
  _resolveFilename(this: unknown, request: string, ...rest: unknown[]): string;
}

function installCommonJs(compiler: SourceCompiler): void {
  const internals = Module as unknown as ModuleInternals;
  const compile = internals.prototype._compile;
  internals.prototype._compile = function (content, filename, format) {
    // tsx turns the ES modules that are required into CommonJS. Ours would then be a second copy of maceken.
    if (format !== "module" && isOwnFile(filename) && filename.endsWith(".js"))
      return compile.call(this, readFileSync(filename, "utf8"), filename, "module");
    if (!isAbsolute(filename) || !isCompilable(filename) || isRuntimeFile(filename))
      return compile.call(this, content, filename, format);
    if (filename.endsWith("[turbopack]_runtime.js")) refuseUpdatesByEval();
    // Without a format the text decides, whatever the file's name says: tools such as Next.js compile their own text so.
    const known = format === "module" || format === "commonjs" ? format : undefined;
    const compiled = compiler.compile(filename, content, known, retiredFiles.has(filename));
    return compile.call(this, compiled.code, filename, compiled.format);
  };

  for (const extension of [".ts", ".tsx", ".mts", ".cts"]) {
    const earlier = internals._extensions[extension];
    internals._extensions[extension] = (module, filename) => {
      const format = declaredFormat(filename);
      // Unlike this loader, tsx and ts-node turn `import` and `export` into CommonJS. Their output passes through
      // `_compile`.
      if (format === "commonjs" && earlier !== undefined) return earlier(module, filename);
      return module._compile(readFileSync(filename, "utf8"), filename, format);
    };
  }

  const resolveFilename = internals._resolveFilename;
  internals._resolveFilename = function (request, ...rest) {
    return resolveOrOther(request, (each) => {
      const filename = resolveFilename.call(this, each, ...rest);
      return namesMaceken(each) ? inOwnSpelling(filename) : filename;
    });
  };
}

/**
 * `next dev` passes edited modules to a global function of Turbopack, which runs them with `eval`, where no loader sees
 * them. If there is no such function, it loads their files again.
 */
function refuseUpdatesByEval(): void {
  Object.defineProperty(globalThis, "__turbopack_server_hmr_apply__", { configurable: true, get() {}, set() {} });
}
