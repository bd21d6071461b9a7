/** What the last release offered, and this version has removed on purpose. The changelog's upgrade steps name the successors. */

/** Each pattern matches lines of the release's list (surface.ts). Empty it when a release is kept. */
export const removedOnPurpose: readonly RegExp[] = [
  /^maceken frames\b(?!.*--json: )/,
  /^maceken \w+ --(?:cores|drain-frames|take-back|without-ken)$/,
  /^maceken openapi --key$/,
  /^MK_(?:CORE_FAILED|PEER_TOO_OLD)$/,
  /: (?:AndErased|LaterNodeOption|OptionsParameter|OrEarlier|OrErased|Widened)$/,
  /: (?:AppOptions\.fair|Deferred|EarlierHttpOptions|OpenApiOptions\.exampleKey)\b/,
  /\.(?:cores|deferReply|drainFrames|spacingMs|takeBack)$/,
];

/** The lines of the release's list that must still hold, in this version's words. */
export function promisedOf(surface: readonly string[]): string[] {
  return surface
    .filter((line) => !removedOnPurpose.some((pattern) => pattern.test(line)))
    .map((line) => line.replace(/^maceken frames /, "maceken calls "));
}
