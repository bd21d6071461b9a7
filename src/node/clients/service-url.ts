/**
 * The URL of a service or a key, for `client` in Node and in a page. URLs resolve `.` and `..`, and clients ignore a slash at the
 * end, so a parameter with such a value would vanish, and the rest of the path would name another key.
 */
import { MaceKenError } from "../../base/error.ts";
import { segmentsInUrl } from "../../base/service-key.ts";
import { noKeyParameter } from "../http/http-protocol.ts";

/**
 * The URL of a key, for `client` or `fetch`. `base` is the URL of the node, with its base path if it has one, and `path` has the segments
 * of the key's path. Unlike `encodeURIComponent`, it works for every parameter, including `.` and `..`.
 * Throws MK_ADDRESS_INVALID if a parameter is empty, too long or not a string.
 * @example
 * const url = keyUrl("http://127.0.0.1:8080", "carts", "ann@shop.test");
 * const cart = client<Cart>(url);
 */
export function keyUrl(base: string, ...path: [kind: string, param: string, ...below: string[]]): string {
  if (path.length < 2)
    throw new MaceKenError("MK_ADDRESS_INVALID", "keyUrl was given no kind, or no parameter", {
      remedy: 'Write keyUrl(base, "orgs", org, "tickets", id).',
    });
  return [base.trim().replace(/\/+$/, ""), ...segmentsInUrl(path).map(encodeURIComponent)].join("/");
}

const dotSegment = /^(?:\.|%2e){1,2}$/i;

/**
 * The query for the requests to the service at `url`. It names each segment after which a parameter may have vanished, and is empty
 * if there is none. Errors: MK_ADDRESS_INVALID if the URL ends in `.` or `..`.
 */
export function queryForLostSegments(url: string): string {
  const segments = writtenSegments(url);
  const isLost = (segment: string | undefined): boolean => segment === "" || dotSegment.test(segment ?? "");
  const last = segments.findLast((segment) => segment !== "") ?? "";
  // A page may name a service relative to itself, as "." or "..".
  if (dotSegment.test(last) && !segments.every(isLost)) {
    // Frameworks show the message to the program's own callers, so it does not have the node's address.
    const message = `the URL of a service ends in "${last}", which means a folder, so it would reach another service`;
    throw new MaceKenError("MK_ADDRESS_INVALID", message, {
      remedy: 'Build the URL of a key with keyUrl(base, "orgs", org, "docs", id).',
    });
  }
  const names = segments.filter((segment, i) => /^[A-Za-z][\w-]*$/.test(segment) && isLost(segments[i + 1]));
  return names.length === 0 ? "" : `?${names.map((name) => `${noKeyParameter}=${name}`).join("&")}`;
}

/** The segments of the path, split as the parser of URLs does it, but with its dot segments. The URL may be relative. */
function writtenSegments(url: string): string[] {
  const text = url.trim().replace(/[\t\n\r]/g, "");
  const [withoutQuery = ""] = text.replaceAll("\\", "/").split(/[?#]/, 1);
  return withoutQuery.replace(/^(?:https?:)?\/\/[^/]*/i, "").split("/");
}
