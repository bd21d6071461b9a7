/**
 * The loader that next-config.ts gives to Turbopack and webpack. It runs before Next.js' own compiler, so classes and
 * suspended calls get the same names as under `maceken run`. It decides which modules stay as they are.
 */
import { readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { type ParseResult, parseSync } from "oxc-parser";
import { MaceKenError } from "../base/error.ts";
import { buildUrl } from "../base/package-location-node.ts";
import { compileForBundler } from "./compile-for-bundler.ts";
import { afterDirectives, type Node } from "./text/ast.ts";
import { packageOfModule } from "./text/class-path.ts";
import { isDependency } from "./text/module-format.ts";
import { withAnsweredErrors } from "./next-routes.ts";
import { watchedFiles } from "./types/type-files.ts";

interface LoaderContext {
  readonly resourcePath: string;
  addDependency(path: string): void;
  callback(error: unknown, code?: string, map?: unknown): void;
}

/**
 * The *layer* module loads the runtime and exports an empty object, which identifies one of the sets of module
 * instances that Next.js makes. scripts/build.mjs writes it. Because it is imported by its path, it is bundled,
 * although the rest of maceken is not.
 */
const layerFile = fileURLToPath(new URL("bundle/next-layer.cjs", buildUrl));

/**
 * `maceken/react` is imported by its path too. Outside of the bundle it would load the project's React, while Next.js
 * renders with a copy of its own.
 */
const hookFile = fileURLToPath(new URL("bundle/react.js", buildUrl));

const importsMaceken = /\b(?:from|import)\s*["']maceken(?!\/browser)["'/]/;
const declaresState =
  /\bimport\s*\{[^}]*\b(?:Service|app|durable|persistent|volatile)\b[^}]*\}\s*from\s*["']maceken["']/;

const linkedMessage =
  "maceken is linked from a folder outside of node_modules, so Next.js would bundle several copies of it. Install the tarball that `npm pack` makes there, or use `npm install --install-links`.";

/** An error without a stack. The bundlers print the stack, which would show only MaceKen's own lines. */
function errorWithoutStack(message: string): Error {
  return Object.assign(new Error(message), { stack: "" });
}

/** Called for each module of the server. */
export default function load(this: LoaderContext, given: string, map?: unknown): void {
  if (!isDependency(layerFile)) return this.callback(errorWithoutStack(linkedMessage));
  const filename = this.resourcePath;
  const source = withBundledHook(filename, given);
  const layerModule = specifierOf(layerFile, filename);
  const isForMaceken = declaresState.test(source);
  try {
    // Files with JSX are left to Next.js, whose transforms would no longer see it after this compiler.
    const isLeftOut = !isForMaceken && (filename.endsWith("x") || isForReact(filename));
    const isServed = process.env["NODE_ENV"] !== "production";
    const readFile = watchedFiles((file) => this.addDependency(file));
    const compiled = isLeftOut ? undefined : compileForBundler(filename, source, { readFile, layerModule, isServed });
    if (compiled !== undefined)
      return this.callback(
        null,
        withAnsweredErrors(filename, compiled.code),
        compiled.map ? { ...compiled.map, sourcesContent: [source] } : map,
      );
  } catch (error) {
    if (!(error instanceof MaceKenError)) return this.callback(error);
    // Next.js accepts more, such as JSX in a .js file, and reports what it does not accept.
    if (isForMaceken || error.code !== "MK_COMPILE_FAILED")
      return this.callback(errorWithoutStack(`${error.code}: ${error.message}\n${error.remedy}`));
  }
  const code = importsMaceken.test(source) ? withFirstImport(filename, source, layerModule) : source;
  this.callback(null, withAnsweredErrors(filename, code), map);
}

/**
 * Imports the layer before all other imports. The layer loads maceken with `require`, which Node refuses while an
 * `import` of it is under way.
 */
function withFirstImport(filename: string, source: string, module: string): string {
  const { body } = parse(filename, source).program;
  const at = afterDirectives(body as unknown as Node[], 0);
  return `${source.slice(0, at)};import ${JSON.stringify(module)};${source.slice(at)}`;
}

/** Replaces `maceken/react` by the path of its file, in `import` and `export … from`. */
function withBundledHook(filename: string, source: string): string {
  if (!source.includes("maceken/react")) return source;
  const path = JSON.stringify(specifierOf(hookFile, filename));
  let code = source;
  for (const statement of parse(filename, source).program.body.toReversed()) {
    const from = "source" in statement ? statement.source : undefined;
    if (from?.value === "maceken/react") code = code.slice(0, from.start) + path + code.slice(from.end);
  }
  return code;
}

function specifierOf(file: string, importer: string): string {
  return `./${relative(dirname(importer), file).replaceAll("\\", "/")}`;
}

function parse(filename: string, source: string): ParseResult {
  return parseSync(filename, source, /\.[cm]?ts$/.test(filename) ? {} : { lang: "tsx" });
}

const forReact = new Map<string, boolean>();

/** Whether the file belongs to a library of components, which are often large. */
function isForReact(filename: string): boolean {
  if (!isDependency(filename)) return false;
  const found = packageOfModule(filename);
  if (found?.name === undefined) return false;
  return forReact.getOrInsertComputed(found.directory, (directory) => {
    const { peerDependencies: peers = {}, peerDependenciesMeta: meta = {} } = JSON.parse(
      readFileSync(join(directory, "package.json"), "utf8").trimStart(),
    ) as Partial<Record<"peerDependencies" | "peerDependenciesMeta", Record<string, { optional?: boolean }>>>;
    return ["react", "next"].some((name) => name in peers && meta[name]?.optional !== true);
  });
}
