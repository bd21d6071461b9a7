/**
 * Joins the barrier's source map with the one of an earlier build step, so that the result leads to the sources.
 */
import remapping, { type SourceMapInput } from "@jridgewell/remapping";
import type { EarlierMap } from "./earlier-map.ts";
import type { SourceMapV3 } from "./strip-types.ts";

/** Undefined if the earlier map is damaged. The sources are URLs relative to the compiled file. */
export function joinMaps(map: SourceMapV3, earlier: EarlierMap): SourceMapV3 | undefined {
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
