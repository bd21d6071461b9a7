/** Puts the source map of a compiled module where Node looks for it, and joins it with the map of an earlier build step. */
import { basename } from "node:path";
import remapping, { type SourceMapInput } from "@jridgewell/remapping";
import type { EarlierMap } from "./earlier-map.ts";
import type { SourceMapV3 } from "./strip-types.ts";

/**
 * Appends the map as a data URL, with the file's own name as source, or with the sources of `earlier`. Links to maps of
 * earlier build steps are disabled, so that Node does not use those instead.
 */
export function inlineMap(code: string, map: SourceMapV3 | null, filename: string, earlier?: EarlierMap): string {
  const text = code.replace(/^([ \t]*\/\/[#@]) sourceMappingURL=/gm, "$1 earlierSourceMappingURL=");
  if (map === null) return text;
  const own = { ...map, sources: [encodeURIComponent(basename(filename))] };
  const { sources, names, mappings } = (earlier && joinMaps(map, earlier)) ?? own;
  const data = JSON.stringify({ version: 3, sources, names, mappings });
  return `${text}\n//# sourceMappingURL=data:application/json;base64,${Buffer.from(data, "utf8").toString("base64")}`;
}

/**
 * Composes the two maps. Returns undefined if the earlier one is damaged. The sources are URLs relative to the compiled
 * file.
 */
function joinMaps(map: SourceMapV3, earlier: EarlierMap): SourceMapV3 | undefined {
  try {
    const joined = remapping([map as SourceMapInput, JSON.parse(earlier.text) as SourceMapInput], () => null);
    const sources = joined.sources.map((source) =>
      source === null || /^(?:[\w+.-]+:|\/)/.test(source) ? (source ?? "") : earlier.folder + source,
    );
    return { version: 3, sources, names: joined.names, mappings: joined.mappings as string };
  } catch {
    return undefined;
  }
}
