/**
 * Warns of an error that reaches no caller: that of a one-way message, of a timer's method, or of a method that was passed to `when`. It makes no
 * dead letter. For a Rejection, this note is the only sign that the work has stopped.
 */
import { formatHandler, splitHandler } from "../../base/service-key.ts";
import type { TurnOutputs } from "../contract/turn-outputs.ts";

export function noteUnheard(outputs: TurnOutputs, handler: string, error: Error): void {
  outputs.addNote({
    level: "warn",
    message: `${formatHandler(handler)} failed, and no caller waits for the answer: ${error.message}`,
    fields: undefined,
    mistake: `unheard ${splitHandler(handler).method}`,
  });
}
