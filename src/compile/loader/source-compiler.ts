/**
 * Turns a file's text into the text that Node runs, using the cache. The compiler and its parser are only loaded at the
 * first cache miss, so a program that was compiled before starts without them. Synchronous, because CommonJS is.
 */
import { createRequire } from "node:module";
import { basename, dirname, relative, resolve } from "node:path";
import type { CompiledModule } from "../module/compile-module.ts";
import { classPathOf, packageOfModule } from "../text/class-path.ts";
import { contentHash, noteLoadedCode, noteLoadedHelper } from "../../base/hash.ts";
import { decoratorsOf } from "../text/decorators.ts";
import { earlierMapOf, mapChecksum } from "../text/earlier-map.ts";
import { isDependency, isTypeScript, type ModuleFormat } from "../text/module-format.ts";
import { isMisread } from "../text/source-encoding.ts";
import { textOfFile } from "../types/type-files.ts";
import type { CacheEntry, CompileCache } from "./cache.ts";

type Compiler = typeof import("./compiler.ts");

export interface SourceCompilerOptions {
  /** See `compilerVersion`. */
  readonly version: string;
  /** Whether stack traces lead through the maps of earlier build steps to the sources, as with --enable-source-maps. */
  readonly earlierMaps: boolean;
  /** By path, text that is compiled in place of what the file has now. */
  readonly keptSources?: Readonly<Record<string, string>> | undefined;
}

export class SourceCompiler {
  readonly #cache: CompileCache;
  readonly #options: SourceCompilerOptions;
  #compiler: Compiler | undefined;

  constructor(cache: CompileCache, options: SourceCompilerOptions) {
    this.#cache = cache;
    this.#options = options;
  }

  /**
   * If `format` is undefined, the syntax decides. `isRetired`: the module belongs to an earlier version of the app
   * (classes/retired-module.ts). Throws MK_COMPILE_FAILED.
   */
  compile(filename: string, found: string, format: ModuleFormat | undefined, isRetired = false): CacheEntry {
    const { version, earlierMaps, keptSources } = this.#options;
    const source = keptSources?.[filename] ?? found;
    const hash = noteLoadedCode(source);
    const classPath = classPathOf(filename);
    const isOwn = !isDependency(filename);
    // The version stands for the files of a package that no loader sees, such as data and native code.
    if (!isOwn) noteLoadedHelper(`${hash} ${packageOfModule(filename)?.version}`);
    // The JavaScript of packages gets no map, because Node parses every map at every start, which would double the start time of a
    // large program. Its stack traces still show the right lines, since the barrier moves none.
    const sourceMap = isTypeScript(filename) || isOwn;
    const followsMap = earlierMaps && isOwn && !isTypeScript(filename);
    const decorators = decoratorsOf(filename, source);
    const settings = JSON.stringify([sourceMap, isRetired, decorators]);
    // A module that is declared as CommonJS and one that is detected as such share their key.
    const facts = [classPath, basename(filename), format === "module", settings, sampleOf(source)];
    const keyWith = (map: string): string => `${version}-${contentHash([...facts, map].join("\n"))}`;
    // Few modules depend on their source map, and reading it is the slowest step, so first try the key without it.
    const plainKey = keyWith("");
    let mapKey = plainKey;
    let known = followsMap ? undefined : this.#cached(plainKey, filename, source);
    if (known === undefined && isOwn) {
      mapKey = keyWith(`${followsMap} ${mapChecksum(filename, source)}`);
      known = this.#cached(mapKey, filename, source);
    }
    if (known !== undefined && (format === undefined || format === known.format)) return known;
    this.#compiler ??= createRequire(import.meta.url)("./compiler.js") as Compiler;
    const { compileModule, detectFormat, explainFormat, inlineMap, withCallsInPlace } = this.#compiler;
    const decided = format ?? detectFormat(filename, source);
    let typeFiles: Record<string, string> | undefined;
    const readFile = (path: string): string | undefined => {
      const text = this.#textOf(path);
      typeFiles ??= {};
      typeFiles[relative(dirname(filename), path)] = hashOf(text);
      return text;
    };
    let compiled: CompiledModule;
    try {
      compiled = compileModule({
        code: source,
        filename,
        format: decided,
        classPath,
        sourceMap,
        isRetired,
        decorators,
        readFile,
        // Not the path itself: the cache does not depend on where the program is.
        file: decided === "module" ? "import.meta.url" : "__filename",
        isMisread: isOwn && isMisread(filename, source),
      });
    } catch (error) {
      throw decided === "commonjs" && isOwn ? explainFormat(error, filename, source) : error;
    }
    if (isOwn && /["']node:test["']/.test(source)) compiled = withCallsInPlace(compiled, decided);
    const { code, map } = compiled;
    const earlier = followsMap ? earlierMapOf(filename, source) : undefined;
    // Without a change, the link to the earlier map still fits.
    const isSame = code === source && earlier !== undefined;
    const entry = { format: decided, code: isSame ? code : inlineMap(code, map, filename, earlier) };
    this.#cache.write(followsMap || compiled.usesMap === true ? mapKey : plainKey, source, { ...entry, typeFiles });
    return entry;
  }

  #cached(key: string, filename: string, source: string): CacheEntry | undefined {
    const entry = this.#cache.read(key, source);
    const isCurrent = ([path, hash]: [string, string]): boolean =>
      hashOf(this.#textOf(resolve(dirname(filename), path))) === hash;
    return Object.entries(entry?.typeFiles ?? {}).every(isCurrent) ? entry : undefined;
  }

  #textOf(path: string): string | undefined {
    return this.#options.keptSources?.[path] ?? textOfFile(path);
  }
}

function hashOf(text: string | undefined): string {
  return text === undefined ? "" : contentHash(text);
}

/** Distinguishes most versions of a file, so that they do not evict each other from the cache. */
function sampleOf(source: string): string {
  const middle = source.length >> 1;
  return `${source.length} ${source.slice(middle, middle + 20)} ${source.slice(-20)}`;
}
