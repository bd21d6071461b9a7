/**
 * Makes the Web's Request that `authenticate` gets. Its URL names the message that will run, whatever the caller has sent:
 * service and method are written again from what was found, and the rest of the head was checked before (http-head.ts).
 */
import { pathOf, withoutOrigin, type Target } from "./http-request.ts";

/** The head of a request without faults. */
export interface RequestHead {
  readonly method: string;
  /** Such as `https://shop.example:8443`. */
  readonly origin: string;
  /** The target as it was sent, with what a framework has removed from it. */
  readonly url: string;
  /** A framework may have removed the beginning of `url` as well. */
  readonly isCut?: boolean;
  readonly headers: [string, string][] | Headers;
}

/** `basePath`: that of the app. */
export function webRequest(head: RequestHead, { service, method }: Target, basePath = ""): Request {
  const { origin, isCut = false, headers } = head;
  const url = withoutOrigin(head.url);
  const path = pathOf(url);
  const sent = path.slice(0, path.lastIndexOf("/", path.lastIndexOf("/") - 1));
  // The node also takes messages without the base, and frameworks do not distinguish capital letters in theirs.
  const isBase = (sent === "" && !isCut) || sent.toLowerCase() === basePath.toLowerCase();
  const name = `${encodeURIComponent(service)}/${encodeURIComponent(method)}`;
  const query = url.slice(path.length);
  return new Request(`${origin}${isBase ? basePath : sent}/${name}${query}`, { method: head.method, headers });
}
