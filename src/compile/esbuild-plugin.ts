/**
 * `maceken/esbuild`: adds the write barrier to a bundle that esbuild makes, in the program's modules and in every
 * bundled dependency. Declares the few types of esbuild that it uses, so that maceken does not depend on esbuild.
 */
import { readFile } from "node:fs/promises";
import { MaceKenError } from "../base/error.ts";
import { validateOptions } from "../base/options.ts";
import { compileForBundler, ownPackage, runtimeModule } from "./compile-for-bundler.ts";
import { inlineMap } from "./text/inline-map.ts";
import { watchedFiles } from "./types/type-files.ts";

interface BuildError {
  text: string;
  /** Lines count from one, columns from zero. */
  location: { file: string; line: number; column: number; lineText: string };
}

interface LoadResult {
  contents?: string;
  loader?: "js";
  watchFiles?: string[];
  errors?: BuildError[];
}

/** The subset of esbuild's PluginBuild that we use. */
interface Build {
  readonly initialOptions: {
    format?: string | undefined;
    bundle?: boolean | undefined;
    banner?: Record<string, string> | undefined;
  };
  onResolve(options: { filter: RegExp }, callback: (args: { path: string }) => { path: string; external: true }): void;
  onLoad(
    options: { filter: RegExp; namespace: string },
    callback: (args: { path: string }) => Promise<LoadResult | undefined>,
  ): void;
}

/**
 * A plugin as esbuild takes it.
 * @group Supporting types
 */
export interface EsbuildPlugin {
  /** The plugin's name in esbuild's messages. */
  readonly name: string;
  /** Called by esbuild. */
  setup(build: Build): void;
}

/**
 * A plugin for `esbuild.build`. The bundle itself loads the run-time half of the barrier, so you can start it with
 * plain `node`. Packages that stay external are only compiled if you start it with `node --import maceken/register` or
 * `maceken run`. `maceken` itself always stays external. Files that do not compile are build errors
 * (MK_COMPILE_FAILED).
 *
 * `format: "cjs"`, `minify` and a low `target` work too. In tsup, the option is `esbuildPlugins`. If another plugin loads `.ts` files too, put
 * this one first, because esbuild takes each file from the first plugin that loads it.
 * @example
 * import { build } from "esbuild";
 * import { maceken } from "maceken/esbuild";
 * await build({
 *   entryPoints: ["shop.ts"],
 *   outfile: "shop.js",
 *   bundle: true,
 *   platform: "node",
 *   format: "esm",
 *   plugins: [maceken()],
 * });
 */
export function maceken(options?: Readonly<Record<string, undefined>>): EsbuildPlugin {
  validateOptions("maceken/esbuild", options, {});
  return {
    name: "maceken",
    setup({ initialOptions, onLoad, onResolve }) {
      const load = loadRuntime(initialOptions);
      const { banner } = initialOptions;
      initialOptions.banner = { ...banner, js: banner?.["js"] === undefined ? load : `${load}\n${banner["js"]}` };
      if (initialOptions.bundle === true) onResolve({ filter: ownPackage }, ({ path }) => ({ path, external: true }));
      onLoad({ filter: /\.[cm]?[jt]sx?$/, namespace: "file" }, async ({ path }) => {
        const source = await readFile(path, "utf8");
        try {
          const watchFiles: string[] = [];
          const compiled = compileForBundler(path, source, { readFile: watchedFiles((file) => watchFiles.push(file)) });
          return compiled && { contents: inlineMap(compiled.code, compiled.map, path), loader: "js", watchFiles };
        } catch (error) {
          if (!(error instanceof MaceKenError) || error.code !== "MK_COMPILE_FAILED") throw error;
          return { errors: [buildError(error, source)] };
        }
      });
    },
  };
}

/**
 * The statement that loads the runtime. It must come before everything else in each output file, including imports of
 * chunks, and a statement in the sources could not come before those.
 */
function loadRuntime({ format, bundle }: Build["initialOptions"]): string {
  if (format === "esm") return `import "${runtimeModule}";`;
  if (format === "cjs" || (format === undefined && bundle === true)) return `require("${runtimeModule}");`;
  throw new Error(
    'maceken/esbuild needs `format: "esm"` or `format: "cjs"`, because the bundle has to import the barrier',
  );
}

function buildError(error: MaceKenError, source: string): BuildError {
  const { file, line, column, problem } = error.details as {
    file: string;
    line: number;
    column: number;
    problem: string;
  };
  const lineText = source.split("\n")[line - 1] ?? "";
  return { text: `${problem} [${error.code}]`, location: { file, line, column: column - 1, lineText } };
}

export default maceken;
