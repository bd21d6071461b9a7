/** Finds out who sends a request: calls the app's `authenticate`, and checks what it returns. */
import { MaceKenError, nameAndMessageOf, stackOf } from "../../base/error.ts";
import { asksToRepeat } from "../../codec/outcome-bytes.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { Caller } from "../../kernel/contract/kernel-input.ts";
import type { AskedMessage, HttpOptions } from "../../service/http-options.ts";
import { headersOf, type HttpAnswer, type RequestHead } from "./http-exchange.ts";
import { callerOf } from "./user.ts";
import { pathOf, withoutOrigin } from "./http-request.ts";
import { challenge } from "./http-answer.ts";

export type Identified =
  | { readonly caller: Caller }
  /** A refusal is either the app's own Response, or an error. */
  | { readonly refusal: HttpAnswer }
  | { readonly refusal: undefined; readonly error: MaceKenError };

/** Never rejects. `asked`: the message that runs for this caller. */
export async function identify(
  makeRequest: () => Request,
  asked: AskedMessage,
  authenticate: NonNullable<HttpOptions<unknown>["authenticate"]>,
  onNote: (note: Note) => void,
): Promise<Identified> {
  try {
    const found: unknown = await authenticate(makeRequest(), asked);
    if (isResponse(found)) return { refusal: await answerOf(found) };
    if (found !== undefined && found !== null) return { caller: callerOf(found) };
    return refused("MK_UNAUTHENTICATED", "the request has no user who may call");
  } catch (error) {
    // `authenticate` has called a node that is moving, stopping or overloaded, so the client should try again.
    if (error instanceof MaceKenError && asksToRepeat(error))
      return refused("MK_HELD_BACK", "the node cannot find out at the moment who sent the request");
    // The reason is for the operator: it may say more than a stranger should know.
    const code = error instanceof MaceKenError ? { code: error.code } : {};
    const message = `\`authenticate\` failed, and the request got 500: ${nameAndMessageOf(error)}`;
    onNote({ level: "error", ...code, message, fields: { stack: stackOf(error) } });
    return refused("MK_HANDLER_FAILED", "the node could not find out who sent the request");
  }
}

/** Also true for the Response of another library or realm. Response.error() has no status, so it cannot be sent. */
export function isResponse(found: unknown): found is Response {
  return Object.prototype.toString.call(found) === "[object Response]" && (found as Response).status > 0;
}

function refused(code: "MK_UNAUTHENTICATED" | "MK_HANDLER_FAILED" | "MK_HELD_BACK", message: string): Identified {
  return { refusal: undefined, error: new MaceKenError(code, message) };
}

/** A Response that the program made, or got from another server. */
async function answerOf(response: Response): Promise<HttpAnswer> {
  const body = Buffer.from(await response.arrayBuffer());
  const headers = headersOf(response).filter(([name]) => name !== "content-length");
  if (response.status === 401 && !response.headers.has("www-authenticate")) headers.push(challenge);
  return { status: response.status, headers: headers.flat(), body };
}

/**
 * The Request that `authenticate` gets. Its URL names the message that will run, whatever the caller has sent: the last
 * `depth` segments are replaced by the message's canonical path, and the rest of the head was checked before
 * (server/http-head.ts). `basePath` is the app's option.
 */
export function webRequest(head: RequestHead, canonicalPath: string, depth = 2, basePath = ""): Request {
  const { origin, isCut = false, headers } = head;
  const url = withoutOrigin(head.url);
  const path = pathOf(url);
  const sent = path.split("/").slice(0, -depth).join("/");
  // The node also takes messages without the base, and frameworks do not distinguish capital letters in theirs.
  const isBase = (sent === "" && !isCut) || sent.toLowerCase() === basePath.toLowerCase();
  const query = url.slice(path.length);
  return new Request(`${origin}${isBase ? basePath : sent}${canonicalPath}${query}`, { method: head.method, headers });
}
