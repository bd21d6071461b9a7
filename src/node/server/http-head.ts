/**
 * Finds what RFC 9110 and RFC 9112 forbid in the head of a request, but Node's parser accepts. This prevents request
 * smuggling: a proxy in front of the node may understand such a request differently, and pass on what it should refuse.
 * No body is read here.
 */
import type { IncomingMessage } from "node:http";
import { MaceKenError } from "../../base/error.ts";
import type { HeadFault, HttpHandler } from "../http/http-exchange.ts";
import { isHost } from "../http/http-request.ts";

/** The fields of a request that are checked. `originalUrl` includes the prefix that a framework has removed. */
export type CheckedHead = Pick<IncomingMessage, "method" | "url" | "headers" | "rawHeaders" | "httpVersion"> & {
  readonly originalUrl?: string;
  readonly socket: object;
};

/**
 * These headers decide what a message is, and for whom. If one came twice, two readers could each use a different
 * value.
 */
const singletonHeaders = new Map(
  ["Host", "Content-Type", "Authorization", "Idempotency-Key", "Maceken-Session"].map((name) => [
    name.toLowerCase(),
    name,
  ]),
);
const maxSingleNameLength = Math.max(...Array.from(singletonHeaders.keys(), ({ length }) => length));

const continueExpectation = "100-continue";
const absolute = /^(https?):\/\/([^/?]*)/i;
/** Matches a fragment, a backslash (which some servers read as a slash), and the segments "." and "..". */
const unclear = /#|^[^?]*(?:\\|\/(?:\.|%2e){1,2}(?:[/?]|$))/i;

/**
 * Returns undefined if the head is unambiguous. The probes of `handler` are answered whatever their headers say about
 * the host or the user, because they do not use these, and health checkers often send no Host, or a socket's path in
 * its place.
 */
export function faultOf(request: CheckedHead, handler?: HttpHandler): HeadFault | undefined {
  const isForProbe =
    (request.method === "GET" || request.method === "HEAD") && handler?.isProbe?.(request.url!) === true;
  return (
    faultOfVersion(request) ??
    faultOfTarget(request) ??
    (isForProbe ? undefined : faultOfHeaders(request)) ??
    faultOfExpect(request) ??
    faultOfCoding(request)
  );
}

/**
 * Returns the host that the request was sent to, such as `shop.example:8443`, from an absolute target or else from the
 * header Host.
 */
export function hostOf({ originalUrl, url = "", headers }: CheckedHead): string | undefined {
  return absolute.exec(originalUrl ?? url)?.[2] ?? (headers[":authority"] as string | undefined) ?? headers.host;
}

export function originOf(request: CheckedHead): string {
  return `${schemeOf(request.socket)}://${hostOf(request) ?? "localhost"}`;
}

function schemeOf(socket: object): string {
  return "encrypted" in socket ? "https" : "http";
}

function faultOfVersion({ httpVersion, headers }: CheckedHead): HeadFault | undefined {
  const isHttp2 = headers[":method"] !== undefined;
  if (httpVersion === "1.1" || httpVersion === "1.0" || isHttp2) return undefined;
  return fault(505, `HTTP/${httpVersion} is not supported here`, "Use HTTP/1.1.");
}

function faultOfTarget({ originalUrl, url = "", method, socket }: CheckedHead): HeadFault | undefined {
  const target = originalUrl ?? url;
  if (unclear.test(target)) return fault(400, `the target ${JSON.stringify(target)} can be understood in several ways`);
  if (target.startsWith("/") || (target === "*" && method === "OPTIONS")) return undefined;
  const [, scheme, host] = absolute.exec(target) ?? [];
  if (host === undefined || !isHost(host))
    return fault(400, `${JSON.stringify(target)} is not the target of a request`);
  if (scheme!.toLowerCase() === schemeOf(socket)) return undefined;
  return fault(421, `a request for ${scheme}: came over a connection for ${schemeOf(socket)}:`);
}

function faultOfHeaders(request: CheckedHead): HeadFault | undefined {
  const { rawHeaders, headers, httpVersion } = request;
  const seen: string[] = [];
  for (let i = 0; i < rawHeaders.length; i += 2) {
    if (rawHeaders[i]!.length > maxSingleNameLength) continue;
    const name = rawHeaders[i]!.toLowerCase();
    if (!singletonHeaders.has(name)) continue;
    if (seen.includes(name)) return fault(400, `a request can have only one ${singletonHeaders.get(name)}`);
    seen.push(name);
  }
  const named = headers[":authority"];
  const host = headers.host ?? named;
  if (host === undefined) return httpVersion === "1.0" ? undefined : fault(400, "the request has no Host header");
  if (typeof host === "string" && isHost(host) && (named ?? host) === host) return undefined;
  return fault(400, `the request has no valid Host header, but ${JSON.stringify(host)}`);
}

function faultOfExpect({ headers, httpVersion }: CheckedHead): HeadFault | undefined {
  // HTTP/1.0 has no header Expect, so it must be ignored there.
  if (httpVersion !== "1.1" || (headers.expect ?? continueExpectation).toLowerCase() === continueExpectation)
    return undefined;
  return fault(
    417,
    `the node does not do what Expect: ${headers.expect} wants`,
    `Leave it out, or send ${continueExpectation}.`,
  );
}

/** An unknown coding is refused, because it hides where the body ends and the next request begins. */
function faultOfCoding({ headers, httpVersion }: CheckedHead): HeadFault | undefined {
  const coding = headers["transfer-encoding"]?.toLowerCase();
  if (coding === undefined) return undefined;
  if (httpVersion === "1.0") return fault(400, "HTTP/1.0 has no Transfer-Encoding");
  if (coding === "chunked") return undefined;
  const codings = coding.split(",").map((each) => each.trim());
  const isKnownEnd = codings.pop() === "chunked" && codings.every((each) => each !== "" && each !== "chunked");
  return fault(
    isKnownEnd ? 501 : 400,
    `the Transfer-Encoding ${JSON.stringify(coding)} is not supported`,
    "Send the body as it is, or chunked.",
  );
}

function fault(status: number, message: string, remedy = "Send what RFC 9112 describes."): HeadFault {
  return { status, error: new MaceKenError("MK_HTTP_BAD_REQUEST", message, { remedy }) };
}
