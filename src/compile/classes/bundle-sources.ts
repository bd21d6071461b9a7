/**
 * What the classes and private members of a bundle are called in its sources. Reads the source map that the bundler or
 * minifier made, and the texts of the sources in it.
 */
import { SourceMap, type SourceMapPayload } from "node:module";
import { dirname, extname, join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { parseSync } from "oxc-parser";
import { forEachChild, isFunction, type Node } from "../text/ast.ts";
import { classPathOf, nearestPackage } from "../text/class-path.ts";
import { earlierMapOf } from "../text/earlier-map.ts";
import { Lines } from "../text/lines.ts";
import { type ClassName, classNamesOf } from "./class-names.ts";
import { MaceKenError } from "../../base/error.ts";
import { isTypeScript } from "../text/module-format.ts";
import { stripTypes } from "../text/strip-types.ts";
import { findListCalls, stampsOf, textOfStamp } from "../lists/list-stamps.ts";

/** A position in a source. Line and column count from zero. */
interface OriginalPosition {
  readonly source: string;
  readonly line: number;
  readonly column: number;
}

export interface OriginalName {
  readonly name: string;
  readonly former?: string;
  /**
   * The class's file, relative to the project. Undefined if a function creates the class, because such a class does not
   * mark the start of a module.
   */
  readonly source?: string;
}

export class BundleSources {
  readonly #map: SourceMap;
  readonly #folder: string;
  readonly #lines: Lines;
  /** The texts that the map contains, by source. */
  readonly #contents = new Map<string, string>();
  readonly #classes = new Map<string, OriginalClasses>();
  readonly #stamps = new Map<string, SourceStamps>();

  /**
   * Returns undefined if there is no valid map, or if the file was compiled from a single source and so has that
   * source's names anyway.
   */
  static of(filename: string, code: string, isMinified: boolean): BundleSources | undefined {
    const text = earlierMapOf(filename, code)?.text;
    if (text === undefined) return undefined;
    try {
      const sources = new BundleSources(JSON.parse(text) as SourceMapPayload, filename, code);
      return isMinified || sources.#contents.size > 1 ? sources : undefined;
    } catch {
      return undefined;
    }
  }

  private constructor(payload: SourceMapPayload, filename: string, code: string) {
    this.#map = new SourceMap(payload);
    this.#folder = dirname(filename);
    this.#lines = new Lines(code);
    const { sections = [{ map: payload }] } = payload as { sections?: { map: SourceMapPayload }[] };
    for (const { sources, sourcesContent } of sections.map(({ map }) => map))
      sources.forEach((source, i) => {
        const content: unknown = sourcesContent?.[i];
        if (source !== null && typeof content === "string") this.#contents.set(source, content);
      });
  }

  /** The name under which the class would be registered if its source were compiled. */
  nameOf(definition: Node): OriginalName | undefined {
    // Terser maps an anonymous class only by its members.
    const keys = (definition["body"].body as Node[]).map(({ key }) => key);
    let position: OriginalPosition | undefined;
    for (const child of [definition, definition["id"], definition["superClass"], ...keys])
      if (child) position ??= this.#positionOf(child.start);
    const found = position && this.#classesOf(position.source)?.classAt(position.line, position.column);
    if (position === undefined || found === undefined) return undefined;
    const { name, former } = found.name;
    const file = this.#fileOf(position.source);
    const path = classPathOf(file);
    return {
      name: `${path}#${name}`,
      ...(former === name ? {} : { former: `${path}#${former}` }),
      ...(found.isLocal ? {} : { source: relative(projectOf(this.#folder), file) }),
    };
  }

  /** The private name of the class member of which the node was made. */
  privateAt(node: Node): string | undefined {
    // SWC maps what follows the "#", Terser what stands before the name.
    const { start }: Node = node["key"] ?? node;
    // Turbopack may map the "#" of a class's first member to the class.
    const inName = node["key"]?.type === "PrivateIdentifier" ? this.#positionOf(start + 1) : undefined;
    const first = this.#positionOf(start) ?? this.#positionOf(start + 1) ?? this.#positionOf(node.start);
    for (const position of [first, inName]) {
      const name = position && this.#classesOf(position.source)?.privateAt(position.line, position.column);
      if (name !== undefined) return name;
    }
    return undefined;
  }

  /** The stamp that a call of `list` would get if its source were compiled. */
  stampOf(call: Node): string | undefined {
    const position = this.#positionOf(call.start) ?? this.#positionOf(call["arguments"][0].start);
    if (position === undefined || !this.#contents.has(position.source)) return undefined;
    const { source, line, column } = position;
    const read = (): SourceStamps => sourceStamps(this.#fileOf(source), this.#contents.get(source)!);
    return this.#stamps.getOrInsertComputed(source, read)(line, column);
  }

  #classesOf(source: string): OriginalClasses | undefined {
    const content = this.#contents.get(source);
    if (content === undefined) return undefined;
    return this.#classes.getOrInsertComputed(source, () => new OriginalClasses(this.#fileOf(source), content));
  }

  /** Undefined if the map has no entry for exactly this offset. */
  #positionOf(offset: number): OriginalPosition | undefined {
    const [line, column] = this.#lines.positionOf(offset);
    const entry = this.#map.findEntry(line, column);
    if (!("originalSource" in entry) || entry.generatedLine !== line || entry.generatedColumn !== column)
      return undefined;
    const { originalSource: source, originalLine, originalColumn } = entry;
    return typeof source === "string" ? { source, line: originalLine, column: originalColumn } : undefined;
  }

  /**
   * Where the source was, as seen from the bundle. Bundlers write `webpack://name/./src/a.ts` and
   * `turbopack:///[project]/src/a.ts` for files of the project.
   */
  #fileOf(source: string): string {
    const path = source.replace(/\?\w*$/, "");
    if (path.startsWith("file:")) return fileURLToPath(path);
    const inProject = /^(?:webpack:\/\/[^/]*|turbopack:\/\/\/?\[project\])\/(.*)$/.exec(path);
    return inProject === null ? resolve(this.#folder, path) : join(projectOf(this.#folder), inProject[1]!);
  }
}

/** The nearest folder whose package.json has a name. Bundlers put one without a name into their output folders. */
function projectOf(folder: string): string {
  for (let at = nearestPackage(folder); at !== undefined; at = nearestPackage(dirname(at.directory)))
    if (at.name !== undefined || dirname(at.directory) === at.directory) return at.directory;
  return folder;
}

interface OriginalClass {
  /** Where its declaration begins, with `export` and decorators. */
  readonly start: number;
  readonly end: number;
  readonly name: ClassName;
  /** The class is inside a function or another class. */
  readonly isLocal: boolean;
}

/** The classes of one source, with the names that the compiler would give them. */
class OriginalClasses {
  readonly #text: string;
  readonly #lines: Lines;
  readonly #classes: OriginalClass[] = [];

  constructor(filename: string, text: string) {
    this.#text = text;
    this.#lines = new Lines(text);
    const lang = /^\.[cm]?ts$/.test(extname(filename)) ? "ts" : filename.endsWith(".jsx") ? "jsx" : "tsx";
    const program = parseSync(filename, text, { lang }).program as unknown as Node;
    const names = classNamesOf(program, text, "");
    const visit = (node: Node, start: number, isLocal: boolean): void => {
      const name = names.get(node);
      if (name !== undefined)
        this.#classes.push({
          start: Math.min(start, ...(node["decorators"] as Node[]).map((each) => each.start)),
          end: node.end,
          name,
          isLocal,
        });
      const isExport = node.type === "ExportNamedDeclaration" || node.type === "ExportDefaultDeclaration";
      const isInside = isLocal || name !== undefined || isFunction(node);
      forEachChild(node, (child) => visit(child, isExport ? node.start : child.start, isInside));
    };
    if (names.size > 0) visit(program, 0, false);
  }

  /** The innermost class around a position. */
  classAt(line: number, column: number): OriginalClass | undefined {
    const at = this.#lines.offsetOf(line, column);
    // Outer classes come first.
    return this.#classes.findLast(({ start, end }) => start <= at && at < end);
  }

  /** The private name, without "#", of the class member that begins at a position. */
  privateAt(line: number, column: number): string | undefined {
    const text = this.#text.slice(this.#lines.offsetOf(line, column));
    return /^(?:(?:static|async|get|set|\*)\s*)*#([\p{ID_Continue}$]+)/u.exec(text)?.[1];
  }
}

/** Returns the stamp of the call around a position. */
type SourceStamps = (line: number, column: number) => string | undefined;

/**
 * The stamps of the lists in one source of a bundle that was built without our plugin. A minifier has rewritten their functions, so they
 * are stamped from the text in the source map.
 */
function sourceStamps(filename: string, text: string): SourceStamps {
  const lines = new Lines(text);
  const calls = findListCalls(parse(filename, text));
  const stamps = [...stampsOf(parse("script.jsx", withoutTypes(filename, text))).values()];
  const texts = stamps.length === calls.length ? stamps.map((stamp) => stamp && textOfStamp(stamp, false)) : [];
  return (line, column) => {
    const offset = lines.offsetOf(line, column);
    return texts[calls.findLastIndex(({ call }) => call.start <= offset && offset < call.end)];
  };
}

function parse(filename: string, text: string): Node {
  return parseSync(filename, text).program as unknown as Node;
}

/** Empty if the source has syntax that only its bundler knows. */
function withoutTypes(filename: string, text: string): string {
  try {
    return isTypeScript(filename) ? stripTypes(text, filename, "module").code : text;
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return "";
  }
}
