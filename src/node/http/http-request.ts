/**
 * Reads the head of an HTTP request for a service: service and method, host, format, and idempotency key. Throws a
 * MaceKenError to refuse the request. Does not read the body. This runs for every request, so the usual cases need no
 * regular expression.
 */
import { isUtf8 } from "node:buffer";
import { MaceKenError } from "../../base/error.ts";
import type { MessageHeaders } from "./http-exchange.ts";
import { parseArguments } from "./json-arguments.ts";
import { parseSession, sessionHeader, skippedParameter, valueMediaType, type ClientSession } from "./http-protocol.ts";
import { idempotencyKeyOf } from "./idempotency-key.ts";

/** The path without the query, and without the origin if a proxy has sent the absolute form. */
export function pathOf(url: string): string {
  const path = url.charCodeAt(0) === 0x2f ? url : withoutOrigin(url);
  const query = path.indexOf("?");
  return query < 0 ? path : path.slice(0, query);
}

/** `/path?query` of `http://host/path?query`. Another text stays as it is. */
export function withoutOrigin(url: string): string {
  const [origin] = /^[a-z][a-z\d+.-]*:\/\/[^/?]*/i.exec(url) ?? [];
  if (origin === undefined) return url;
  const rest = url.slice(origin.length);
  return rest.startsWith("/") ? rest : `/${rest}`;
}

const authority = /^(?:[\w.~!$&'()*+,;=-]+|\[[\da-f:.]+\])(?::\d*)?$/i;

let lastHost: string | undefined;

/** Whether the text is a host, with a port or without. Most requests have the same one as the request before. */
export function isHost(text: string): boolean {
  if (text === lastHost) return true;
  if (!authority.test(text) || !URL.canParse(`http://${text}`)) return false;
  lastHost = text;
  return true;
}

export interface Target {
  readonly service: string;
  readonly method: string;
}

/** What follows `base` in the path; undefined if the path does not begin with it. */
export function withoutBase(path: string, base: string): string | undefined {
  return path.startsWith(base) && path[base.length] === "/" ? path.slice(base.length) : undefined;
}

/**
 * The arguments of a GET: a JSON array in `?args=`, or none. Errors: those of `parseArguments`.
 */
export function queriedArguments(url: string, maxDepth: number): readonly unknown[] {
  const query = url.indexOf("?");
  const args = query < 0 ? null : new URLSearchParams(url.slice(query)).get("args");
  if (args === null) return [];
  // URLSearchParams puts this character in place of bytes that are not UTF-8.
  if (args.includes("\ufffd") && !hasUtf8Escapes(url.slice(query)))
    throw new MaceKenError("MK_HTTP_BAD_REQUEST", "`args` is not UTF-8", {
      remedy: "Percent-encode the bytes of UTF-8, as encodeURIComponent does: ü is %C3%BC, not %FC.",
    });
  return parseArguments(Buffer.from(args), maxDepth, "`args`");
}

const skippedPattern = new RegExp(`; *${skippedParameter}=(\\d+(?:\\.\\d+)*)`);

/** Undefined unless a page says that it has skipped arguments. */
export function skippedPositions({ accept }: MessageHeaders): number[] | undefined {
  return accept?.includes(";") === true ? skippedPattern.exec(accept)?.[1]?.split(".").map(Number) : undefined;
}

function hasUtf8Escapes(query: string): boolean {
  const runs = query.match(/(?:%[\da-f]{2})+/gi) ?? [];
  return runs.every((run) => isUtf8(Buffer.from(run.replaceAll("%", ""), "hex")));
}

/**
 * Reads `/SERVICE/METHOD`; undefined for any other path. The names `.` and `..` are steps between folders to proxies and
 * browsers, however they are written.
 */
export function targetOf(path: string): Target | undefined {
  const slash = path.indexOf("/", 1);
  if (path.charCodeAt(0) !== 0x2f || slash < 2 || slash === path.length - 1 || path.indexOf("/", slash + 1) >= 0)
    return undefined;
  if (path.includes("%")) {
    const segments = decodedSegments(path, 2);
    return segments && { service: segments[0]!, method: segments[1]! };
  }
  const target = { service: path.slice(1, slash), method: path.slice(slash + 1) };
  return isDotSegment(target.service) || isDotSegment(target.method) ? undefined : target;
}

/** The decoded segments of a path. Undefined if there are more than `max`, or if one is empty, `.`, `..` or not UTF-8. */
export function decodedSegments(path: string, max: number): string[] | undefined {
  const [beforeSlash, ...encoded] = path.split("/", max + 2);
  if (beforeSlash !== "" || encoded.length > max) return undefined;
  try {
    const segments = encoded.map(decodeURIComponent);
    return segments.some((segment) => segment === "" || isDotSegment(segment)) ? undefined : segments;
  } catch {
    return undefined;
  }
}

export function isDotSegment(name: string): boolean {
  return name === "." || name === "..";
}

export type BodyFormat = "json" | "value";

/**
 * The format of the body. The request must name it, as a protection: a web page of another origin can post any body
 * without a type or as text, but for a type like ours its browser has to ask the server first.
 */
export function bodyFormat(headers: MessageHeaders): BodyFormat {
  const type = headers["content-type"];
  const encoding = headers["content-encoding"];
  if (encoding !== undefined && encoding.toLowerCase() !== "identity")
    throw new MaceKenError("MK_HTTP_MEDIA_TYPE", `content-encoding ${encoding} is not supported`, {
      remedy: "Send the body as it is, without compression.",
      details: { acceptEncoding: "identity" },
    });
  if (type === "application/json") return "json";
  if (type === valueMediaType) return "value";
  const [name = "", ...parameters] = type?.split(";").map((piece) => piece.trim().toLowerCase()) ?? [];
  const named = parameters.find((parameter) => parameter.startsWith("charset="));
  const charset = named?.slice("charset=".length).replaceAll('"', "") ?? "utf-8";
  if (name === "application/json" && (charset === "utf-8" || charset === "utf8")) return "json";
  if (name === valueMediaType) return "value";
  if (name === "application/json")
    throw new MaceKenError("MK_HTTP_MEDIA_TYPE", `a body of type ${type} is not supported: JSON must be UTF-8`, {
      remedy: "Encode the body as UTF-8, and send content-type: application/json without another charset.",
    });
  throw new MaceKenError(
    "MK_HTTP_MEDIA_TYPE",
    type === undefined ? "the request has no content-type" : `a body of type ${type} is not supported`,
  );
}

/**
 * The format of the answer: plain JSON unless the caller accepts MaceKen's own media type. Other types in `accept` are
 * ignored.
 */
export function answerFormat(headers: MessageHeaders): BodyFormat {
  return headers.accept?.includes(valueMediaType) === true ? "value" : "json";
}

export interface RequestKey {
  readonly key?: string;
  readonly session?: ClientSession;
}

export const noKey: RequestKey = {};

/** Whether the request may be the repetition of one that has run. */
export function mayRepeat(headers: MessageHeaders): boolean {
  return headers["idempotency-key"] !== undefined || headers[sessionHeader] !== undefined;
}

/** The key or the session of a request. `isKnown` says whether a key is already stored in a given spelling (idempotency-key.ts). */
export function requestKeyOf(headers: MessageHeaders, isKnown?: (key: string) => boolean): RequestKey {
  const key = headers["idempotency-key"];
  const session = headers[sessionHeader] as string | undefined;
  if (key === undefined && session === undefined) return noKey;
  if (key !== undefined && session !== undefined)
    throw new MaceKenError("MK_HTTP_BAD_REQUEST", `a request has an Idempotency-Key or a ${sessionHeader}, not both`);
  if (session !== undefined) return { session: parseSession(session) };
  return { key: idempotencyKeyOf(key as string, isKnown) };
}
