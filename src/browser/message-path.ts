/** The path at which a page sends a message (node/http/router.ts). */
import type { KeptCall } from "./browser-types.ts";

/** A message of one service or key. */
export type Message = Pick<KeptCall, "service" | "params" | "method">;

/** A URL cannot have `.` or `..` as a segment, nor half of a surrogate pair. */
const unfitForPath = /^\.\.?$|\p{Cs}/u;

export function messagePath({ service, params, method }: Message): string {
  // `params` is only set for a key of a kind. Any other key cannot be `.` or `..` over HTTP, so it becomes an empty
  // segment, which gets a 404.
  let segments = params ? [service, ...params] : [service.replace(/^\.\.?$/, "")];
  if (params?.some((param) => unfitForPath.test(param))) segments = [segments.map(escapeText).join(".--")];
  return [...segments, method].map(encodeURIComponent).join("/");
}

/** Must match `escapeText` of base/service-key.ts, which a page does not load. */
function escapeText(text: string): string {
  return text.replace(/\.(?=-)|[^\w.-]/g, (character) => {
    const code = character.charCodeAt(0).toString(16);
    return code.length > 2 ? `.-u${code.padStart(4, "0")}` : `.-${code.padStart(2, "0")}`;
  });
}
