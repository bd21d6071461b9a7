/** The path at which a page sends a message (node/http/router.ts). */
import type { KeptCall } from "./browser-types.ts";

/** A message of one service or key. `params` is empty if the name was called like a kind, but without a key. */
export type Message = Pick<KeptCall, "service" | "params" | "method"> & {
  /** The positions of the arguments that are sent as null because they were undefined. Absent if there are none. */
  readonly skipped?: readonly number[];
};

/** A URL cannot have `.` or `..` as a segment, nor half of a surrogate pair. */
const unfitForPath = /^\.\.?$|\p{Cs}/u;

/** With empty `params`, the path has a query: see `noKeyParameter` in node/http/http-protocol.ts. */
export function messagePath({ service, params, method }: Message): string {
  // A key without a kind cannot be `.` or `..` over HTTP, so it becomes an empty segment, which gets a 404.
  let segments = [service.replace(/^\.\.?$/, ""), ...(params ?? [])];
  if (params?.some((param) => unfitForPath.test(param))) segments = [segments.map(escapeText).join(".--")];
  const path = [...segments, method].map(encodeURIComponent).join("/");
  return params?.length === 0 ? `${path}?maceken-no-key=${encodeURIComponent(service)}` : path;
}

/** Must match `escapeText` of base/service-key.ts, which a page does not load. */
function escapeText(text: string): string {
  return text.replace(/\.(?=-)|[^\w.-]/g, (character) => {
    const code = character.charCodeAt(0).toString(16);
    return code.length > 2 ? `.-u${code.padStart(4, "0")}` : `.-${code.padStart(2, "0")}`;
  });
}
