/**
 * `maceken/next`: adds the compiler to the configuration of Next.js, for Turbopack and for webpack. It runs as a loader
 * (next-loader.ts) for the modules of the Node.js server, so Next.js starts as usual, and its own code is not compiled.
 * Declares the few types of Next.js that it uses, so that maceken does not depend on it.
 */
import { relative } from "node:path";
import { fileURLToPath } from "node:url";
import { MaceKenError } from "../base/error.ts";
import { buildUrl } from "../base/package-location-node.ts";

import { compilerVersion, ownBuild } from "./loader/runtime-files.ts";
import { installedVersion } from "./text/class-path.ts";

interface WebpackConfig {
  readonly module: { readonly rules: object[] };
}

/** The subset of NextConfig that we change. */
interface Settings {
  readonly serverExternalPackages?: readonly string[];
  readonly outputFileTracingIncludes?: Readonly<Record<string, readonly string[]>>;
  readonly turbopack?: { readonly rules?: Readonly<Record<string, unknown>> };
  readonly webpack?: ((config: WebpackConfig, context: { readonly nextRuntime?: string }) => WebpackConfig) | null;
}

const scripts = /\.[cm]?[jt]s$/;
/** Compiled only if they import maceken: see next-loader.ts. */
const components = /\.[jt]sx$/;
/** Packages that never get to see a node's state. */
const leftOut =
  /(?:^|[\\/])node_modules[\\/](?:maceken|next|@next|react|react-dom|scheduler|styled-jsx|@swc|client-only|server-only)[\\/]/;

/**
 * Wraps the configuration of Next.js 16, or a function that returns it, so that `next dev` and `next build` compile your server's modules for
 * MaceKen, with Turbopack and with webpack. Code for browsers and for the edge runtime stays unchanged, and so do components and the packages that
 * Next.js does not bundle. `output: "standalone"` gets all files that a node needs.
 *
 * Code that is not compiled must not change a service's objects, and its classes cannot be stored. That includes files with JSX, packages that
 * need Next.js or React, and external packages such as `pg`, Prisma and those in `serverExternalPackages`: use these in effects.
 *
 * Pages and routes each have their own instance of every module, so `instanceof` may be false for a value of your own class that `node.client`
 * returns. MaceKen's errors are not affected. `retired` modules do not work in Next.js.
 * @example
 * import { withMaceKen } from "maceken/next";
 * export default withMaceKen({ output: "standalone" }); // next.config.ts
 */
export function withMaceKen<T extends object>(config: T = {} as T): T {
  if (typeof config === "function")
    return (async (...given: unknown[]) => withMaceKen(await Reflect.apply(config, undefined, given))) as T;
  if (config instanceof Promise) return config.then(withMaceKen) as T;
  const { serverExternalPackages = [], outputFileTracingIncludes: traced, turbopack, webpack } = config as Settings;
  // The bundlers keep what the loader has made for as long as its options are the same.
  const options = { version: compilerVersion() };
  const use = [{ loader: fileURLToPath(new URL("bundle/next-loader.js", buildUrl)), options }];
  const files = { any: [{ path: scripts }, { path: components, content: /["']maceken["'/]/ }] };
  const rule = { condition: { all: ["node", { not: { path: leftOut } }, files] }, loaders: use };
  const rules = { ...turbopack?.rules, "*": [turbopack?.rules?.["*"] ?? [], rule].flat() };
  // A node loads some of its own files by their paths, which tracing does not follow.
  const own = `${relative(process.cwd(), ownBuild).replaceAll("\\", "/")}/bundle/**`;
  const settings: Settings = {
    serverExternalPackages: [...new Set([...serverExternalPackages, "maceken"])],
    outputFileTracingIncludes: { ...traced, "/**": [...(traced?.["/**"] ?? []), own] },
    ...(takesRules() && { turbopack: { ...turbopack, rules } }),
    webpack(given, context) {
      if (context.nextRuntime === "nodejs")
        given.module.rules.push({ test: [scripts, components], exclude: leftOut, enforce: "pre", use });
      return webpack?.(given, context) ?? given;
    },
  };
  return { ...config, ...settings };
}

const minNextMajor = 16;

/**
 * Whether the project's Next.js understands our rule for Turbopack. An older one still works with webpack, and gets a
 * warning. Errors: MK_USAGE if an older one runs with Turbopack.
 */
function takesRules(): boolean {
  const version = installedVersion("next", ".");
  if (version === undefined || !(Number.parseInt(version, 10) < minNextMajor)) return true;
  const message = `MaceKen needs Next.js ${minNextMajor} or later, and this is ${version}`;
  const remedy = "Run `npm install next@latest`. Until then, use webpack: leave out --turbopack.";
  if (process.env["TURBOPACK"]) throw new MaceKenError("MK_USAGE", `${message}. ${remedy}`, { remedy });
  process.emitWarning(`${message}. ${remedy}`, "MaceKenWarning");
  return false;
}

export default withMaceKen;
