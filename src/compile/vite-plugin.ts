/**
 * `maceken/vite`: adds the write barrier to what Vite, Rollup, Rolldown and tsdown build for the server, and to the
 * modules that Vitest runs. Declares the few types of Vite that it uses, so that maceken does not depend on Vite.
 */
import { parseSync } from "oxc-parser";
import { compileForBundler, ownPackage, runtimeModule } from "./compile-for-bundler.ts";
import type { CompiledModule } from "./module/compile-module.ts";
import { installedVersion } from "./text/class-path.ts";
import { avoidingGaps } from "./text/map-gaps.ts";
import { isTypeScript } from "./text/module-format.ts";
import { validateOptions } from "../base/options.ts";
import { watchedFiles } from "./types/type-files.ts";

interface ProcessSettings {
  execArgv: string[];
}

interface Settings {
  ssr: { external: string[] };
  test: ProcessSettings & { poolOptions?: Record<"forks" | "threads", ProcessSettings> };
}

/**
 * A plugin as Vite, Rollup and Rolldown take it.
 * @group Supporting types
 */
export interface VitePlugin {
  /** The plugin's name in their messages. */
  readonly name: string;
  /** Called by Vite and Vitest. */
  config(project: { readonly root?: string | undefined }, run?: { readonly command: string }): Settings;
  /** Called for each import. */
  resolveId(id: string): { id: string; external: true } | undefined;
  /** Called for each module. */
  transform(
    code: string,
    id: string,
    options?: { readonly ssr?: boolean | undefined },
  ): (CompiledModule & { readonly moduleType: "js" }) | undefined;
}

/**
 * A plugin for the configurations of Vite, Vitest, Rollup, Rolldown and tsdown. Vite compiles with it the modules that it
 * transforms for the server, Vitest all modules that it runs, and the others everything. Code for browsers stays
 * unchanged. Behind another plugin that removes types, that plugin's settings apply, as in Vite. Vitest's processes also
 * start with `maceken/register`, so packages that Vitest leaves to Node are compiled, too, and the audit is that of tests. Where a
 * build leaves packages outside, start it with `node --import maceken/register`. Files that do not compile fail the
 * build (MK_COMPILE_FAILED).
 * @example
 * import { defineConfig } from "vitest/config";
 * import { maceken } from "maceken/vite";
 * export default defineConfig({ plugins: [maceken()] });
 */
export function maceken(options?: Readonly<Record<string, undefined>>): VitePlugin {
  validateOptions("maceken/vite", options, {});
  // Only Vite asks for settings.
  let isInVite = false;
  let isServed = false;
  return {
    name: "maceken",
    config({ root = "." }, run) {
      isInVite = true;
      isServed = run?.command === "serve";
      return { ssr: { external: ["maceken"] }, test: processSettings(root) };
    },
    resolveId: (id) => (!isInVite && ownPackage.test(id) ? { id, external: true } : undefined),
    transform(code, id, options) {
      const [filename = "", query = ""] = id.split("?");
      // Vitest runs its browser-like environments in Node as well, so their modules are compiled, too.
      const onServer = !isInVite || options?.ssr === true || process.env["VITEST"] !== undefined;
      // An import with a query requests something other than the module (its URL, its text), unless the query only
      // bypasses a cache.
      if (!onServer || filename.startsWith("\0") || !/^(?:(?:t|v)=[\w.]*&?)*$/.test(query)) return undefined;
      if (/\.d\.[cm]?ts$/.test(filename)) return undefined;
      const typesGone = isInVite || !isTypeScript(filename) || isJavaScript(code);
      const context = this as { addWatchFile?(path: string): void } | undefined;
      const readFile = watchedFiles((file) => file !== filename && context?.addWatchFile?.(file));
      const compiled = compileForBundler(filename, code, { typesGone, readFile, runtimeModule, isServed });
      if (compiled === undefined) return undefined;
      const earlier = process.env["VITEST"] !== undefined && usingHelper.test(code) ? earlierMapIn(this) : undefined;
      const map = compiled.map && earlier ? avoidingGaps(compiled.map, compiled.code, earlier, code) : compiled.map;
      return { ...compiled, map, moduleType: "js" };
    },
  };
}

/** What Oxc and esbuild make of `using`. */
const usingHelper = /_usingCtx|__using/;

/** The map of the plugins before this one. `context`: what Vite passes to a hook as `this`. */
function earlierMapIn(context: unknown): object | undefined {
  const map = (context as { getCombinedSourcemap?(): { mappings: string } | null }).getCombinedSourcemap?.();
  return map?.mappings ? map : undefined;
}

/** Whether an earlier plugin has removed the types from a file that had some. */
function isJavaScript(code: string): boolean {
  return parseSync("script.js", code, { lang: "jsx", sourceType: "module" }).errors.length === 0;
}

/**
 * Settings for the start of Vitest's processes. Vitest 4 reads `execArgv`. Older versions ignore that and read
 * `poolOptions`, for which Vitest 4 prints a warning.
 */
function processSettings(root: string): Settings["test"] {
  const each = { execArgv: ["--import", import.meta.resolve("maceken/register")] };
  // A project that only builds has no Vitest.
  const version = installedVersion("vitest", root);
  if (version === undefined || Number.parseInt(version, 10) >= 4) return each;
  return { ...each, poolOptions: { forks: each, threads: each } };
}

export default maceken;
