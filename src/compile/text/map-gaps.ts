/**
 * Closes the gaps of source maps. Compilers leave the lines that they add unmapped, such as the end of a block with
 * `await using`, and Vitest and Jest then show the number of the compiled line as if it were one of the source.
 */
import remapping, { type SourceMapInput } from "@jridgewell/remapping";
import type { SourceMapV3 } from "./strip-types.ts";

/** Column, source, and line and column in the source; only the column if there is no source. */
type Segment = readonly number[];

/** The segments of each line. */
export function segmentsOf(map: object): readonly (readonly Segment[])[] {
  return remapping(map as SourceMapInput, () => null, { decodedMappings: true }).mappings as number[][][];
}

/** Follows `outer` and then `inner`. The result has the sources of `outer`. */
export function composed(outer: SourceMapV3, inner: object): SourceMapV3 {
  const { names, mappings } = remapping([outer, inner] as SourceMapInput[], () => null);
  return { ...outer, names, mappings: mappings as string };
}

/** Maps each unmapped line of `code` to the position where the last mapped one has ended. */
export function withoutGaps(map: object, code: string): SourceMapV3 {
  const mappings = filled(segmentsOf(map), code);
  return { ...remapping({ ...map, mappings } as SourceMapInput, () => null) } as SourceMapV3;
}

/**
 * Prepares a map that another tool will compose with `earlier`, the map of `input`. The result leads only to positions
 * that `earlier` maps.
 */
export function avoidingGaps(map: SourceMapV3, code: string, earlier: object, input: string): SourceMapV3 {
  const known = segmentsOf(earlier).map((segments, line) =>
    segments.flatMap(([column, source]) => (source === undefined ? [] : [[column!, 0, line, column!]])),
  );
  const toKnown = { ...map, names: [], mappings: filled(known, input) };
  return withoutGaps(
    remapping([map, toKnown] as SourceMapInput[], () => null),
    code,
  );
}

/** Maps the indentation of each line too: text that is put before a statement would count as part of the line above. */
export function fromFirstColumn(map: SourceMapV3): object {
  const mappings = segmentsOf(map).map((segments) =>
    (segments[0]?.[0] ?? 0) === 0 ? segments : [[0, ...segments[0]!.slice(1, 4)], ...segments],
  );
  return { ...map, mappings };
}

function filled(lines: readonly (readonly Segment[])[], code: string): Segment[][] {
  const mapped = lines.map((segments) => segments.filter(({ length }) => length > 1));
  let last = mapped.find(({ length }) => length > 0)?.[0];
  return code.split("\n").map((_, line) => {
    const segments = mapped[line] ?? [];
    const first = segments[0] ?? last;
    last = segments.at(-1) ?? last;
    return first === undefined || segments[0]?.[0] === 0 ? segments : [[0, ...first.slice(1, 4)], ...segments];
  });
}
