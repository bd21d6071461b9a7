/**
 * Keeps the text of a bug from outside callers, because it may quote a secret or another user's data. They get its code and an
 * ID, under which the log has the text. A Rejection and the node's own refusals pass unchanged.
 */
import type { ErrorCode } from "../../base/error-codes.ts";
import { MaceKenError } from "../../base/error.ts";
import { contentHash } from "../../base/hash.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { errorIdIn, errorIdLength } from "../../turn/state/dead-letters.ts";
import { statusOf } from "./http-errors.ts";

/** Returns the error as a caller may see it. */
export type HideBug = (error: MaceKenError) => MaceKenError;

/** These have the status 500 too, but only say why a call has stopped waiting. */
const noBugs: ReadonlySet<string> = new Set<ErrorCode>(["MK_CANCELLED", "MK_TIMED_OUT"]);

/** All releases begin the answers of held calls with these words, and then quote the bug. */
const ofHeldCall = "the handler failed, and ";

/** Clients repeat a held call every second, so an ID is logged at most once in this time. */
const noteIntervalMs = 60_000;

export function bugHider(onNote: (note: Note) => void): HideBug {
  const noted = new Set<string>();
  let notedSince = 0;
  let salt: string | undefined;
  return (error) => {
    const { code, message, certainlyDidNotRun } = error;
    const isHeld = message.startsWith(ofHeldCall);
    if (!isHeld && (statusOf(error) !== 500 || noBugs.has(code))) return error;
    // Equal errors get one ID, so a repeated request and a live query keep their answer. The salt keeps callers from testing guesses.
    salt ??= crypto.randomUUID();
    const id = errorIdIn(error) ?? contentHash(`${salt} ${error} ${salt}`).slice(0, errorIdLength);
    if (performance.now() - notedSince > noteIntervalMs) {
      noted.clear();
      notedSince = performance.now();
    }
    if (!noted.has(id)) onNote({ level: "error", code, message: `a caller got the error ID ${id} for: ${message}` });
    noted.add(id);
    const what = isHeld ? "the call has failed, and waits for an operator" : "the call has failed";
    return new MaceKenError(code as ErrorCode, `${what} (error ID ${id})`, {
      details: { id },
      remedy: isHeld ? error.remedy : "Give the ID to the operator: the node's log has the cause under it.",
      certainlyDidNotRun,
    });
  };
}
