/**
 * Answers from where in the sources a place in a bundle comes, with the source map that the bundler or minifier made.
 */
import { SourceMap, type SourceMapPayload } from "node:module";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { nearestPackage } from "./class-path.ts";
import { Lines } from "./lines.ts";

/** A place in a source. Line and column count from zero. */
export interface OriginalPlace {
  readonly source: string;
  readonly line: number;
  readonly column: number;
}

interface Section extends Omit<SourceMapPayload, "sections"> {
  readonly sourceRoot: string;
}

export class BundleMap {
  readonly #map: SourceMap;
  readonly #contents = new Map<string, string>();
  readonly #filename: string;
  readonly #lines: Lines;

  /** Throws if `text` is not a source map. */
  constructor(text: string, filename: string, code: string) {
    const payload = JSON.parse(text) as SourceMapPayload;
    this.#map = new SourceMap(payload);
    this.#filename = filename;
    this.#lines = new Lines(code);
    const sections = (payload as { sections?: { map: Section }[] }).sections?.map(({ map }) => map) ?? [payload];
    for (const { sources, sourcesContent } of sections)
      sources.forEach((source, i) => {
        const content: unknown = sourcesContent?.[i];
        if (typeof content === "string") this.#contents.set(source, content);
      });
  }

  get sourceCount(): number {
    return this.#contents.size;
  }

  /** Undefined if the map has no entry for exactly this place. */
  placeOf(offset: number): OriginalPlace | undefined {
    const [line, column] = this.#lines.placeOf(offset);
    const entry = this.#map.findEntry(line, column);
    if (!("originalSource" in entry) || entry.generatedLine !== line || entry.generatedColumn !== column)
      return undefined;
    const { originalSource: source, originalLine, originalColumn } = entry;
    return typeof source === "string" ? { source, line: originalLine, column: originalColumn } : undefined;
  }

  /** The text of a source, if the map contains it. */
  contentOf(source: string): string | undefined {
    return this.#contents.get(source);
  }

  /**
   * Where the source was, as seen from the bundle. Bundlers write `webpack://name/./src/a.ts` and
   * `turbopack:///[project]/src/a.ts` for files of the project.
   */
  fileOf(source: string): string {
    const path = source.replace(/\?\w*$/, "");
    if (path.startsWith("file:")) return fileURLToPath(path);
    const own = dirname(this.#filename);
    const inProject = /^(?:webpack:\/\/[^/]*|turbopack:\/\/\/?\[project\])\/(.*)$/.exec(path);
    return inProject === null ? resolve(own, path) : join(projectOf(own), inProject[1]!);
  }
}

/** The nearest folder whose package.json has a name: bundlers put one without into folders of their own. */
function projectOf(folder: string): string {
  for (let at = nearestPackage(folder); at !== undefined; at = nearestPackage(dirname(at.directory)))
    if (at.name !== undefined || dirname(at.directory) === at.directory) return at.directory;
  return folder;
}
