/**
 * ES modules on Node 20 without its thread for hooks, whose start takes longer than many programs. Node 20 has no
 * synchronous hooks, but its loader reads every ES module with `fs.promises.readFile`, which yarn's Plug'n'Play also
 * relies on. So that function gives the loader the compiled text, and everybody else the file.
 *
 * This cannot change how names are resolved. `startHooks` is called, and the thread takes over, as soon as that is
 * needed: for TypeScript behind a name in ".js", for programs that have not installed maceken or spell its path
 * differently, and when other loaders are registered.
 */
import { existsSync, promises, readFileSync, realpathSync } from "node:fs";
import Module, { syncBuiltinESMExports } from "node:module";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { nearestPackage } from "../text/class-path.ts";
import { declaredFormat, isCompilable, isDependency, isRetired } from "../text/module-format.ts";
import { inOwnSpelling } from "./own-spelling.ts";
import { isRuntimeFile } from "./runtime-files.ts";
import type { SourceCompiler } from "./source-compiler.ts";

/** Whether this process can do without the thread, as far as its start shows. */
export function canLoadOnMainThread(): boolean {
  if (!process.version.startsWith("v20.")) return false;
  const options = [...process.execArgv, ...(process.env["NODE_OPTIONS"] ?? "").split(/\s+/)];
  return !mayBringLoaders(options);
}

/** Whether a module other than MaceKen's own is preloaded before the program. */
function mayBringLoaders(options: readonly string[]): boolean {
  return options.some((option, i) => {
    const [, name, value = options[i + 1] ?? ""] =
      /^(-r|--(?:import|require|loader|experimental-loader))(?:=(.*))?$/.exec(option) ?? [];
    return name !== undefined && !/^maceken\/register$|[\\/]dist[\\/]bundle[\\/]register\.js$/.test(value);
  });
}

export function installMainThreadLoads(compiler: SourceCompiler, startHooks: () => void): void {
  const { readFile } = promises;
  const internals = Module as unknown as { register: (...list: unknown[]) => unknown };
  const { register } = internals;
  let isInstalled = true;
  const handOver = (): void => {
    if (!isInstalled) return;
    isInstalled = false;
    promises.readFile = readFile;
    internals.register = register;
    syncBuiltinESMExports();
    startHooks();
  };
  internals.register = (...list) => {
    handOver();
    return register(...list);
  };
  syncBuiltinESMExports();

  promises.readFile = function (this: unknown, ...list: [unknown]) {
    const [url] = list;
    if (list.length !== 1 || !(url instanceof URL) || !isAskedByLoader())
      return Reflect.apply(readFile, this, list) as Promise<never>;
    return load(url) as Promise<never>;
  } as typeof readFile;

  async function load(url: URL): Promise<string | Buffer> {
    const filename = fileURLToPath(url);
    if (!isCompilable(filename) || isRuntimeFile(filename)) return readFileSync(url);
    const source = compiler.sourceOf(filename, readFileSync(filename, "utf8"));
    const { format, code } = compiler.compile(filename, source, declaredFormat(filename), isRetired(url.href));
    // Node asks this object for the extension, if it does not know the format yet.
    Object.defineProperty(url, "pathname", { value: `${url.pathname}.${format === "module" ? "mjs" : "cjs"}` });
    if (!isDependency(filename) && mayNeedHooks(source, dirname(filename))) handOver();
    return code;
  }
}

/** Whether a module imports a file that does not exist under that name, or one whose name is only known at run time. */
function mayNeedHooks(source: string, folder: string): boolean {
  if (/\bimport\s*\((?!\s*(?:"[^"\n]*"|'[^'\n]*')\s*[,)])/.test(source)) return true;
  for (const [, specifier = ""] of source.matchAll(/(?:\bfrom|\bimport)\s*\(?\s*["'](\.{1,2}\/[^"'\n?#]*)/g))
    if (!existsSync(join(folder, decodeURIComponent(specifier)))) return true;
  return /["']maceken["'/]/.test(source) && !findsMaceken(folder);
}

const foldersWithMaceken = new Set<string>();

/**
 * Whether Node finds the right package by itself. A program without it gets this copy (other-specifiers.ts), and so does
 * one that would load this copy again (own-spelling.ts).
 */
function findsMaceken(folder: string): boolean {
  if (foldersWithMaceken.has(folder)) return true;
  let at = folder;
  while (!existsSync(join(at, "node_modules/maceken")) && dirname(at) !== at) at = dirname(at);
  // Modules of the package itself import it by its name, too.
  const isFound = dirname(at) !== at ? !isRespelled(at) : nearestPackage(folder)?.name === "maceken";
  if (isFound) foldersWithMaceken.add(folder);
  return isFound;
}

/** Whether the maceken in the project's node_modules is this copy under another spelling. */
function isRespelled(project: string): boolean {
  const bundle = join(project, "node_modules/maceken/dist/bundle");
  if (!existsSync(bundle)) return false;
  const found = realpathSync(bundle);
  return inOwnSpelling(found) !== found;
}

/** Whether the function that called our caller is Node's loader. */
function isAskedByLoader(): boolean {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const captured: { stack?: readonly NodeJS.CallSite[] } = {};
  try {
    Error.stackTraceLimit = 2;
    Error.prepareStackTrace = (_, sites) => sites;
    Error.captureStackTrace(captured, isAskedByLoader);
    return captured.stack?.[1]?.getFileName() === "node:internal/modules/esm/load";
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
    Error.prepareStackTrace = prepareStackTrace;
  }
}
