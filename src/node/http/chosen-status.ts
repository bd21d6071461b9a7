/** Calls the app's `status`, and checks what it returns. The turn is over, so whatever it does, the caller gets the Rejection. */
import { Rejection } from "../../base/rejection.ts";
import { asText } from "../../base/visible-text.ts";
import { isStored } from "../../heap/objects/mark.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { programStack } from "../../observe/format/program-frames.ts";
import { rareNotes } from "../../observe/format/rare-notes.ts";
import type { HttpOptions } from "../../service/http-options.ts";
import { isInvalidCursor } from "./http-errors.ts";

/** Undefined if the app chooses none for this error. */
export type StatusChooser = (error: unknown) => number | undefined;

export function statusChooser(http: HttpOptions<unknown> | undefined, onNote: (note: Note) => void): StatusChooser {
  // The notes are rate-limited, because any client can cause these failures.
  const note = rareNotes(onNote);
  return (error) => {
    if (http?.status === undefined || !(error instanceof Rejection) || isInvalidCursor(error)) return undefined;
    let status: unknown;
    let stack: string | undefined;
    try {
      // Pass a copy if the Rejection is the stored answer to an idempotency key.
      status = http.status(isStored(error) ? ownCopy(error) : error);
    } catch (thrown) {
      status = thrown;
      stack = programStack(thrown);
    }
    if (Number.isInteger(status) && (status as number) >= 400 && (status as number) <= 599) return status as number;
    note({
      level: "error",
      message: `\`status\` of app(…).http must return a number from 400 to 599 for a Rejection, not ${asText(status)}; 409 was sent`,
      ...(stack === undefined ? {} : { fields: { stack } }),
    });
    return undefined;
  };
}
