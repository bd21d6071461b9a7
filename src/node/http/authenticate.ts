/** Finds out who sends a request: calls the app's `authenticate`, and checks what it returns. */
import { MaceKenError, nameAndMessageOf, stackOf } from "../../base/error.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { Caller } from "../../kernel/contract/kernel-input.ts";
import type { AskedMessage, HttpOptions } from "../../service/http-options.ts";
import { answerOf } from "./http-answer.ts";
import type { HttpAnswer } from "./http-exchange.ts";
import { callerOf } from "./user.ts";

type Identified =
  | { readonly caller: Caller }
  /** With the answer that the app has made, or else with this error. */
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
    // Earlier versions gave the request alone: a function whose second parameter has a default goes on to get that.
    const given = authenticate.length === 1 ? [makeRequest()] : [makeRequest(), asked];
    const found: unknown = await authenticate(...(given as [Request, AskedMessage]));
    if (isResponse(found)) return { refusal: await answerOf(found) };
    if (found !== undefined && found !== null) return { caller: callerOf(found) };
    return refused("MK_UNAUTHENTICATED", "the request has no user who may call");
  } catch (error) {
    // The reason is for the operator: it may say more than a stranger should know.
    const code = error instanceof MaceKenError ? { code: error.code } : {};
    const message = `\`authenticate\` failed, and the request got 500: ${nameAndMessageOf(error)}`;
    onNote({ level: "error", ...code, message, fields: { stack: stackOf(error) } });
    return refused("MK_HANDLER_FAILED", "the node could not find out who sent the request");
  }
}

/** Also true for the Response of another library or realm. Response.error() has no status, so it cannot be sent. */
function isResponse(found: unknown): found is Response {
  return Object.prototype.toString.call(found) === "[object Response]" && (found as Response).status > 0;
}

function refused(code: "MK_UNAUTHENTICATED" | "MK_HANDLER_FAILED", message: string): Identified {
  return { refusal: undefined, error: new MaceKenError(code, message) };
}
