/**
 * Compiles the text of one module: removes types, adds the write barrier, registers every class, and makes a source map
 * back to the text that the user wrote. It caches nothing, and reads no files but source maps and those that
 * declare the types of parameters. Loaders and bundler plugins build on it.
 */
import MagicString from "magic-string";
import { parseSync } from "oxc-parser";
import { makeDurable } from "../awaits/async-functions.ts";
import { restoreNames } from "../classes/restore-names.ts";
import { retireModule } from "../classes/retired-module.ts";
import { stampCallbacks } from "../lists/callback-stamps.ts";
import { stampInsertionsOf } from "../lists/list-stamps.ts";
import type { Node, TextRange } from "../text/ast.ts";
import { type CompileErrorCode, compileError, Refusal } from "../text/compile-error.ts";
import type { Decorators } from "../text/decorators.ts";
import { Edits } from "../text/edits.ts";
import { Lines } from "../text/lines.ts";
import { isDependency, isTypeScript, type ModuleFormat } from "../text/module-format.ts";
import { notUtf8, replacement } from "../text/source-encoding.ts";
import { type SourceMapV3, type StrippedModule, stripTypes } from "../text/strip-types.ts";
import { warningText } from "../text/warnings.ts";
import { mayHaveServices, readParameterTypes, typedModuleOf, typesByClass } from "../types/parameter-types.ts";
import { type ReadFile, textOfFile } from "../types/type-files.ts";
import { parseTyped, type TypedModule } from "../types/type-scopes.ts";
import { barrierName } from "../writes/barrier-contract.ts";
import { writeBarrier } from "./barrier.ts";
import { markOptionalParameters } from "./optional-parameters.ts";
import { composed, fromFirstColumn, segmentsOf } from "../text/map-gaps.ts";
import { contentHash } from "../../base/hash.ts";

export interface CompileInput {
  readonly code: string;
  /** Its extension decides whether types are removed. Appears in errors and as the map's only source. */
  readonly filename: string;
  readonly format: "module" | "commonjs";
  /** Classes of this module are registered as `classPath#ClassName` (class-path.ts). */
  readonly classPath: string;
  /** False saves the work of making the map. Default true. */
  readonly sourceMap?: boolean;
  /**
   * The text is JavaScript, whatever the file's name says, because an earlier step has removed the types. Default
   * false.
   */
  readonly typesGone?: boolean;
  /** The text with its types, if `typesGone`. Default: the file's text. */
  readonly typedSource?: string;
  /** Reads the files that declare the types of parameters. The result depends on them. Default: from the disk. */
  readonly readFile?: ReadFile;
  /**
   * The module belongs to an earlier version of the app and is loaded for its suspended functions (retired-module.ts).
   * Default false.
   */
  readonly isRetired?: boolean;
  /** How the file's decorators are meant, if they are legacy ones (decorators.ts). Default: they are refused. */
  readonly decorators?: Decorators | undefined;
  /** Characters were lost when the file was read (source-encoding.ts). Default false. */
  readonly isMisread?: boolean;
  /**
   * If an ES module uses the barrier, its compiled text imports this module first, so that the runtime is in place.
   * Default none.
   */
  readonly runtimeModule?: string;
  /** A CommonJS module loads `runtimeModule` as well. Default false: the bundle's first module has loaded it. */
  readonly requiresRuntime?: boolean;
  /**
   * An expression for a text that identifies the file. With it, a module of the program tells the runtime each time it
   * begins, so that it can be loaded again (heap/classes/module-instances.ts). Default none.
   */
  readonly file?: string;
  /** For a bundler: the name of the file, which locations of suspended calls show in place of the bundle's name. */
  readonly sourceName?: string;
  /** A development server runs the module, and loads it again only after an edit. Default false. */
  readonly isServed?: boolean;
  /**
   * For a bundler that makes several instances of each module: a CommonJS module that it bundles with each set of them.
   * It loads the runtime, and exports an object. Default none.
   */
  readonly layerModule?: string;
}

export interface CompiledModule {
  readonly code: string;
  /** Maps the compiled text to the input. Null if nothing was changed or no map was requested. */
  readonly map: SourceMapV3 | null;
  /** The names of classes come from the map that a bundler has made, or would if it were there. */
  readonly usesMap?: true;
}

/**
 * Recognises the prelude in any formatting by a bundler. A text that has it is not compiled again: with a second
 * barrier, its classes would be registered twice.
 */
const compiledBefore = new RegExp(`\\}\\s*=\\s*${barrierName}\\b`);

/**
 * Throws MK_COMPILE_FAILED, with the position, for text that is not a valid module of its format, and
 * MK_AWAIT_UNSUPPORTED for an async function of a service that cannot be durable. Text that was compiled before, such
 * as a bundle, is returned unchanged.
 */
export function compileModule({
  code,
  filename,
  format,
  classPath,
  sourceMap = true,
  typesGone = false,
  typedSource,
  readFile = textOfFile,
  isRetired = false,
  isMisread = false,
  decorators,
  runtimeModule,
  requiresRuntime = false,
  file,
  sourceName,
  isServed = false,
  layerModule,
}: CompileInput): CompiledModule {
  const text = code.charCodeAt(0) === 0xfeff ? code.slice(1) : code;
  if (isMisread && looksBinary(text, filename)) throw notUtf8(filename);
  const lineAt = (offset: number): number => text.slice(0, offset).split("\n").length;
  /** Turns a Refusal that `work` throws into an error with its position in the original file. */
  const refusing = <T>(errorCode: CompileErrorCode, position: (offset: number) => number, work: () => T): T => {
    try {
      return work();
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      const problem = error.describe((offset) => lineAt(position(offset)));
      // The syntax is right here, so the usual remedy of MK_COMPILE_FAILED (fix the syntax error) would mislead.
      const usual = errorCode === "MK_COMPILE_FAILED" ? "Write what the message names in another way." : undefined;
      throw compileError(filename, text, position(error.offset), problem, errorCode, error.remedy ?? usual);
    }
  };
  const isSource = isTypeScript(filename) && !typesGone;
  if (!isSource && text.includes(barrierName) && compiledBefore.test(text)) return { code: text, map: null };
  const given = isSource ? undefined : parse(text, filename, format);
  const stripped =
    given === undefined ? stripTypes(text, filename, format, decorators) : restored(text, given, filename, classPath);
  const typeless = stripped?.code ?? text;
  const written = given === undefined || stripped !== undefined ? parse(typeless, filename, format) : given;
  // What is at module scope in a bundle has names of the bundler or minifier, so nothing can be stored under them.
  const isRestored = given !== undefined && stripped !== undefined;
  const position = (offset: number): number =>
    stripped?.map === undefined ? offset : originalOffset(text, typeless, offset, stripped.map);
  const lost = isMisread ? lostCharacter(typeless, written.comments()) : undefined;
  if (lost !== undefined) throw notUtf8(filename, lineAt(position(lost)));
  const durable = refusing("MK_AWAIT_UNSUPPORTED", position, () => {
    if (!typeless.includes("async") || !isOwnModule(filename, typeless)) return undefined;
    return makeDurable({
      code: typeless,
      program: written.program,
      classPath,
      lineOf: lineFinder(typeless, stripped?.map),
      sourceName,
    });
  });
  const durableMap = durable && {
    version: 3 as const,
    sources: [filename],
    names: [],
    mappings: durable.mappings as never,
  };

  const current = durable?.code ?? typeless;
  const script = isRetired ? retireModule(current, parse(current, filename, format).program) : current;
  const parsed = script === typeless ? written : parse(script, filename, format);
  const edits = new Edits(script);
  const offsetInScript = (offset: number): number =>
    position(durableMap === undefined ? offset : originalOffset(typeless, script, offset, durableMap));
  const owner = isRetired || isRestored ? "unknown" : isOwnModule(filename, typeless) ? "program" : "library";
  const isHelper = isRestored || !importsMaceken(text);
  const load =
    file !== undefined && (owner === "program" || isRestored)
      ? moduleLoad(text, format, isServed, isHelper)
      : undefined;
  const announced = { load: load?.value, file: load && `{file:${file},load:${load.value}}` };
  for (const insertion of stampInsertionsOf(parsed.program, script, owner === "program")) edits.close(...insertion);
  stampCallbacks(parsed.program, edits);
  const stepError = durable?.stepError;
  let typed: TypedModule | undefined;
  if (owner === "program" && mayHaveServices(text))
    typed = typedModuleOf(filename, text, isSource ? text : typedSource, readFile);
  const types = typed && typesByClass(readParameterTypes(typed, readFile), parsed.program);
  const barrier = refusing("MK_COMPILE_FAILED", offsetInScript, () =>
    writeBarrier(
      {
        code: script,
        writtenCode: typeless,
        format,
        classPath,
        owner,
        ...announced,
        layerModule,
        stepError,
        types,
        ...parsed,
      },
      edits,
    ),
  );
  if (isSource && owner === "program")
    markOptionalParameters(text, () => (typed ?? parseTyped(filename, text)).program, parsed.program, edits);
  const needsRuntime =
    barrier.prelude !== "" && runtimeModule !== undefined && (format === "module" || requiresRuntime);
  const specifier = JSON.stringify(runtimeModule);
  const loadRuntime = !needsRuntime ? "" : format === "module" ? `import ${specifier};` : `require(${specifier});`;
  const warningAt = (offset: number, message: string): string => `${filename}:${lineAt(offset)}: ${message}`;
  const warnings = new Map<string, string | undefined>();
  for (const { offset, message, condition } of isRetired ? [] : (durable?.warnings ?? []))
    warnings.set(warningAt(position(offset), message), condition);
  for (const { offset, message } of barrier.warnings)
    warnings.set(warningAt(offsetInScript(offset), message), undefined);
  const prelude = loadRuntime + (stripped?.helper ?? "") + barrier.prelude + warningText(warnings);
  if (edits.empty && prelude === "") {
    return { code: script, map: stripped?.map === undefined ? null : { ...stripped.map, sources: [filename] } };
  }
  const output = new MagicString(script);
  edits.applyTo(output);
  if (prelude !== "") output.prependRight(barrier.preludeAt, prelude);
  if (load !== undefined) output.appendRight(endOfStatements(parsed.program, barrier.preludeAt), load.end);
  // The steps of async functions are added at the end of their class and move the lines below, so they always need a
  // map.
  if (!sourceMap && durable === undefined) return { code: output.toString(), map: null };
  const { names, mappings } = output.generateMap({ source: filename, hires: "boundary" });
  let map: SourceMapV3 = { version: 3, sources: [filename], names, mappings };
  for (const inner of [durableMap, stripped?.map]) if (inner !== undefined) map = composed(map, fromFirstColumn(inner));
  return { code: output.toString(), map, ...(isRestored ? { usesMap: true } : {}) };
}

/** Comments may follow, such as the one that names a source map. */
function endOfStatements(program: Node, preludeAt: number): number {
  const body: readonly Node[] = program["body"];
  return Math.max(body.at(-1)?.end ?? 0, preludeAt);
}

/** Whether the parser calls the text binary. It does so if characters were lost at points where it cannot continue. */
function looksBinary(text: string, filename: string): boolean {
  const { errors } = parseSync(filename, text);
  return errors.some(({ message }) => message.includes("binary"));
}

/** Returns the offset of the first lost character. Comments are ignored: there it does not matter. */
function lostCharacter(code: string, comments: readonly TextRange[]): number | undefined {
  for (let at = code.indexOf(replacement); at >= 0; at = code.indexOf(replacement, at + 1))
    if (!comments.some(({ start, end }) => start <= at && at < end)) return at;
  return undefined;
}

interface Parsed {
  readonly program: Node;
  /** A function, because the parser makes the list only if it is asked for. */
  readonly comments: () => readonly TextRange[];
}

function parse(script: string, filename: string, format: ModuleFormat): Parsed {
  const parsed = parseSync("script.js", script, { lang: "js", sourceType: format });
  const failure = parsed.errors.find(({ severity }) => severity === "Error");
  if (failure !== undefined) throw compileError(filename, script, failure.labels[0]?.start ?? 0, failure.message);
  return { program: parsed.program as unknown as Node, comments: () => parsed.comments };
}

/**
 * The text with the original names, if it is a minified bundle. Packages are left alone: their text, and with it a
 * minifier's names, only changes with their version.
 */
function restored(code: string, parsed: Parsed, filename: string, classPath: string): StrippedModule | undefined {
  return code.includes("class") && !isDependency(filename)
    ? restoreNames({ code, filename, classPath, ...parsed })
    : undefined;
}

/**
 * Whether the module belongs to the program. Packages in node_modules do if they are written for maceken and import it.
 * Others keep their async functions, and their writes at module scope are not reported.
 */
function isOwnModule(filename: string, code: string): boolean {
  return !isDependency(filename) || importsMaceken(code);
}

function importsMaceken(code: string): boolean {
  return /["']maceken["'/]/.test(code);
}

/**
 * Returns a function that finds the line of an offset in `code`. The line is counted from one, in the text that `map`
 * leads to.
 */
function lineFinder(code: string, map: SourceMapV3 | undefined): (at: number) => number {
  const own = new Lines(code);
  let decoded: ReturnType<typeof segmentsOf> | undefined;
  return (at) => {
    const line = own.lineOf(at);
    if (map === undefined) return line + 1;
    decoded ??= segmentsOf(map);
    return (decoded[line]?.[0]?.[2] ?? line) + 1;
  };
}

/**
 * Returns the offset in `original` that corresponds to an offset in the text without types. For this, it composes a map
 * of that single position with the map from removing the types.
 */
function originalOffset(original: string, script: string, offset: number, map: SourceMapV3): number {
  const [ownLine, ownColumn] = new Lines(script).positionOf(offset);
  const position = { version: 3, sources: ["stripped"], names: [], mappings: [[[0, 0, ownLine, ownColumn]]] };
  const [, , line = 0, column = 0] = segmentsOf([position, map])[0]?.[0] ?? [];
  return new Lines(original).offsetOf(line, column);
}

// The text with which a module describes one load of itself to the runtime, so that a node can tell an edit from a second
// import of the same code (`ModuleLoad` in heap/classes/module-instances.ts).

interface ModuleLoadText {
  /** An expression for the description. It is the same object wherever the module evaluates it. */
  readonly value: string;
  /** Belongs behind the module's last statement. */
  readonly end: string;
}

/** All uses of `import.meta` through which a module can learn the query that it was imported with. */
const readsUrl = /\bimport\.meta\b(?!\.(?:dirname|filename|resolve|env|hot|main)\b)/;

function moduleLoad(text: string, format: ModuleFormat, isServed: boolean, isHelper: boolean): ModuleLoadText {
  const hash = contentHash(text).slice(0, 12);
  const variable = `__load_${hash}`;
  const fields = [`hash:"${hash}"`];
  if (isHelper) fields.push("isHelper:true");
  if (isServed) fields.push("isServed:true");
  else if (format === "module" && readsUrl.test(text)) fields.push("url:import.meta.url");
  const value = `(${variable}??={${fields.join(",")}})`;
  return { value, end: `;var ${variable};${value}.hasEnded=true;` };
}
