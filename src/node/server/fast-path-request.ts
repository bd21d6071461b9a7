/**
 * The parser of the fast path. It reads a request that arrives whole and has nothing unusual in its head, as nearly all
 * do. It accepts only what Node's parser would understand in the same way, and leaves everything else to that parser.
 */
import { effectsHeader } from "../effects/effect-context.ts";
import type { MessageHeaders } from "../http/http-exchange.ts";
import { isHost } from "../http/http-request.ts";

export interface FastPathRequest {
  readonly url: string;
  readonly headers: MessageHeaders;
  /** The head as it was sent. */
  readonly head: string;
  /** The body is a string if it is ASCII. */
  readonly body: Buffer | string;
}

/**
 * Each part ends at a character that it cannot contain, so matching takes one pass. A target with a fragment, a
 * backslash, or a segment that begins with a dot is left to http-head.ts.
 */
const fastPathHead =
  /^POST (?:\/(?!\.|%2[Ee])[!"$-.0-[\]-~]*)+ HTTP\/1\.1\r\n(?:[-!#$%&'*+.^_`|~0-9A-Za-z]+:[\t -~]*\r\n)+\r\n/;
const urlStart = "POST ".length;
const afterUrl = " HTTP/1.1".length;
const ascii = /^[\0-\x7f]*$/;

const readHeaders = [
  "host",
  "content-length",
  "content-type",
  "content-encoding",
  "authorization",
  "accept",
  "idempotency-key",
  "maceken-session",
  "traceparent",
  "tracestate",
  "connection",
] as const;
const noValues = readHeaders.map((): undefined => undefined);
/** These headers rule out the fast path, because they change how the request or its connection is handled. */
const unusual = ["transfer-encoding", "expect", "upgrade", "proxy-connection", "trailer", "te", effectsHeader];
const names = [...readHeaders, ...unusual];
/** For each length, the indexes in `names` of the names with that length. */
const ofLength = Array.from({ length: 18 }, (_, length) =>
  names.flatMap((name, position) => (name.length === length ? [position] : [])),
);

/** Returns undefined unless the data are exactly one request that the fast path can handle. */
export function readFastPathRequest(data: Buffer, maxHeadBytes: number): FastPathRequest | undefined {
  const text = data.toString("latin1", 0, maxHeadBytes);
  if (!fastPathHead.test(text)) return undefined;
  const headEnd = text.indexOf("\r\n\r\n") + 4;
  const urlEnd = text.indexOf("\r\n") - afterUrl;
  const values: (string | undefined)[] = [...noValues];
  for (let at = urlEnd + afterUrl + 2; at < headEnd - 2;) {
    const colon = text.indexOf(":", at);
    const end = text.indexOf("\r\n", colon);
    const position = indexOfHeader(text, at, colon - at);
    if (position >= 0) {
      if (position >= readHeaders.length || values[position] !== undefined) return undefined;
      values[position] = text.slice(colon + 1, end).trim();
    }
    at = end + 2;
  }
  const [host, length, type, encoding, , accept, key, session, traceparent, tracestate, connection = "keep-alive"] =
    values;
  if (host === undefined || !isHost(host) || length !== String(data.length - headEnd)) return undefined;
  if (connection !== "keep-alive" && connection.toLowerCase() !== "keep-alive") return undefined;
  const body = text.slice(headEnd);
  return {
    url: data.toString("latin1", urlStart, urlEnd),
    headers: {
      host,
      "content-length": length,
      "content-type": type,
      "content-encoding": encoding,
      accept,
      "idempotency-key": key,
      "maceken-session": session,
      traceparent,
      tracestate,
    },
    head: text.slice(0, headEnd),
    body: text.length === data.length && ascii.test(body) ? body : data.subarray(headEnd),
  };
}

/** Returns the index in `names` of the header name that begins at `at`, or -1 if it is not among them. */
function indexOfHeader(text: string, at: number, length: number): number {
  if (length < ofLength.length)
    for (const position of ofLength[length]!) {
      const name = names[position]!;
      let i = 0;
      // In a header name, this bit only distinguishes upper case from lower case.
      while (i < length && (text.charCodeAt(at + i) | 0x20) === name.charCodeAt(i)) i++;
      if (i === length) return position;
    }
  return -1;
}
