/**
 * GET /openapi.json, for an app that asks for it. No message has this path, because it has only one segment. The document itself
 * is made in node/openapi/.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { openApiOptionsOf, type HttpOptions } from "../../service/http-options.ts";
import { identify } from "./authenticate.ts";
import { errorAnswer, refusalAnswer, uncachedJsonHeaders } from "./http-answer.ts";
import type { HttpAnswer, HttpExchange } from "./http-exchange.ts";
import { pathOf } from "./http-request.ts";

const documentName = "openapi.json";
export const documentPath = `/${documentName}`;

/** `isShared`: a framework has routes of its own beside those of the node, and may have its own document. */
export function isForDocument(
  { method, url, originalUrl = url }: HttpExchange,
  basePath = "",
  isShared = false,
): boolean {
  if (method !== "GET" && method !== "HEAD") return false;
  const path = pathOf(url);
  return path === basePath + documentPath || (path === documentPath && (!isShared || originalUrl !== url));
}

/** `text`: returns the document, or throws a MaceKenError. */
export async function documentAnswer(
  exchange: HttpExchange,
  http: HttpOptions<unknown>,
  text: (server: string) => string,
  onNote: (note: Note) => void,
): Promise<HttpAnswer> {
  if (exchange.fault !== undefined) return refusalAnswer(exchange.fault, exchange.headers);
  const { head, native } = exchange;
  if (http.authenticate !== undefined && openApiOptionsOf(http)?.public !== true) {
    const url = `${head.origin}${http.basePath ?? ""}${documentPath}`;
    const makeRequest = (): Request => new Request(url, { method: head.method, headers: head.headers });
    const asked = Object.defineProperty({ service: "", message: documentName }, "native", { value: native });
    const found = await identify(makeRequest, asked, http.authenticate, onNote);
    if (!("caller" in found)) return found.refusal ?? errorAnswer(found.error);
  }
  // A framework or a proxy may have removed the path of the mount. The server URL "." is relative to the document, so
  // it is right in any case.
  const prefix = pathOf(head.url).slice(0, -documentPath.length);
  try {
    return { status: 200, headers: uncachedJsonHeaders, body: text(/^(?:\/[\w.~%-]+)+$/.test(prefix) ? prefix : ".") };
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return errorAnswer(error);
  }
}
