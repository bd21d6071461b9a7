/**
 * `maceken/jest`: adds the write barrier to the modules that Jest runs, after the transformer that removes their types.
 * Jest gives each test file globals of its own and cannot `require` an ES module, so CommonJS tests get MaceKen from
 * `maceken/commonjs`. Declares the few types of Jest that it uses, so that maceken does not depend on Jest.
 */
import { createHash } from "node:crypto";
import { createRequire } from "node:module";
import { join } from "node:path";
import remapping, { type SourceMapInput } from "@jridgewell/remapping";
import { validateOptions } from "../base/options.ts";
import { runtimeModule } from "./compile-for-bundler.ts";
import { compilerVersion, isRuntimeFile } from "./loader/runtime-files.ts";
import { compileModule } from "./module/compile-module.ts";
import { detectFormat } from "./module/detect-format.ts";
import { classPathOf } from "./text/class-path.ts";
import { earlierMapOf } from "./text/earlier-map.ts";
import { withoutGaps } from "./text/map-gaps.ts";
import { isCompilable, isTypeScript } from "./text/module-format.ts";
import { mayHaveServices, readParameterTypes } from "./types/parameter-types.ts";
import { textOfFile } from "./types/type-files.ts";
import { parseTyped } from "./types/type-scopes.ts";

interface TransformOptions {
  readonly config: { readonly rootDir: string };
  readonly supportsStaticESM: boolean;
  readonly transformerConfig?: unknown;
}

interface TransformedSource {
  code: string;
  map?: unknown;
}

interface Transformer {
  process?(source: string, path: string, options: TransformOptions): TransformedSource;
  processAsync?(source: string, path: string, options: TransformOptions): Promise<TransformedSource>;
  getCacheKey?(source: string, path: string, options: TransformOptions): string;
  createTransformer?(options?: unknown): Transformer;
}

/**
 * What stands behind `maceken/jest` in Jest's configuration.
 *
 * CommonJS tests and ES modules (`--experimental-vm-modules`) both work. Packages in `node_modules` are compiled only if Jest transforms them
 * (`transformIgnorePatterns`).
 * @example
 * import type { JestOptions } from "maceken/jest";
 * const options: JestOptions = {
 *   after: ["@swc/jest", { jsc: { target: "es2022" } }],
 * };
 */
export interface JestOptions {
  /**
   * The transformer that makes JavaScript from the sources, as it would stand in Jest's configuration: its name, or name
   * and options.
   */
  readonly after: string | readonly [name: string, options: object];
}

/**
 * Jest calls this for the entry `["maceken/jest", { after: "ts-jest" }]` of `transform` in its configuration. The other
 * transformer's target must be ES2022 or later.
 * @example
 * import type { JestOptions } from "maceken/jest";
 * const options: JestOptions = { after: "ts-jest" };
 * export default { transform: { "\\.ts$": ["maceken/jest", options] } }; // jest.config.ts
 */
export function createTransformer(given: JestOptions): Required<Omit<Transformer, "createTransformer">> {
  validateOptions("maceken/jest", given, { after: ["a string", "a list"] });
  const { after } = given;
  const version = compilerVersion();
  let earlier: Transformer | undefined;
  const [name, settings] = typeof after === "string" ? [after, {}] : after;
  const load = (rootDir: string): Transformer => {
    if (earlier === undefined) {
      const loaded = createRequire(join(rootDir, "_"))(name) as Transformer & { default?: Transformer };
      const found = loaded.createTransformer === undefined && loaded.process === undefined ? loaded.default : loaded;
      earlier = found?.createTransformer?.(settings) ?? found ?? {};
    }
    return earlier;
  };
  const inner = (options: TransformOptions): TransformOptions => ({ ...options, transformerConfig: settings });
  return {
    process(source, path, options) {
      const transformed = load(options.config.rootDir).process!(source, path, inner(options));
      return compile(transformed, source, path, options);
    },
    async processAsync(source, path, options) {
      const transformer = load(options.config.rootDir);
      const transformed =
        transformer.processAsync === undefined
          ? transformer.process!(source, path, inner(options))
          : await transformer.processAsync(source, path, inner(options));
      return compile(transformed, source, path, options);
    },
    getCacheKey(source, path, options) {
      const key = load(options.config.rootDir).getCacheKey?.(source, path, inner(options)) ?? source;
      // They may come from other files.
      const types = isTypeScript(path) &&
        mayHaveServices(source) && [...readParameterTypes(parseTyped(path, source), textOfFile)];
      return createHash("sha1")
        .update(JSON.stringify([version, after, key, types, path, options.supportsStaticESM]))
        .digest("hex");
    },
  };
}

function compile(
  { code, map }: TransformedSource,
  typedSource: string,
  filename: string,
  { supportsStaticESM }: TransformOptions,
): TransformedSource {
  // ts-jest puts its map into the code.
  const earlier = map ?? earlierMapOf(filename, code)?.text;
  const before = typeof earlier === "string" ? (JSON.parse(earlier) as unknown) : earlier;
  if (!isCompilable(filename) || isRuntimeFile(filename)) return { code, map };
  const format = supportsStaticESM ? detectFormat("module.js", code) : "commonjs";
  const compiled = compileModule({
    code:
      format === "module"
        ? code
        : code.replace(/(\brequire\(\s*["'])maceken(?:\/(?:check|sim|testing))?(?=["'])/g, `$1${commonJs}`),
    filename,
    format,
    classPath: classPathOf(filename),
    typesGone: true,
    typedSource,
    runtimeModule: format === "module" ? runtimeModule : commonJs,
    requiresRuntime: true,
  });
  if (compiled.map === null) return { code: compiled.code, map };
  const maps = [compiled.map, ...(before === undefined || before === null ? [] : [before])];
  const whole = remapping(maps as SourceMapInput[], () => null);
  return { code: compiled.code, map: JSON.stringify(withoutGaps(whole, compiled.code)) };
}

const commonJs = "maceken/commonjs";
