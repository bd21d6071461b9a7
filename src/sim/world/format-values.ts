/**
 * Formats values and outcomes for people, in the lines of a simulation or a trace. Long values are cut. Not an
 * encoding.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { readPayload } from "../../turn/state/payload.ts";

const maxCharacters = 60;

/** `errorLabel` stands in front of the message of an error that has no code. */
export function formatOutcome(outcome: Outcome<unknown>, errorLabel = "an error"): string {
  return outcome.ok
    ? formatValues([outcome.value])
    : `${outcome.error instanceof MaceKenError ? outcome.error.code : errorLabel}: ${outcome.error.message}`;
}

/** The turn that consumes a message, such as `bank.transfer("ann", 5) from shop`. */
export function formatReceived(handler: string, message: Uint8Array, from: string): string {
  const payload = readPayload(message);
  if (payload.kind === "request") return `${handler}(${formatValues(payload.args)}) from ${from}`;
  if (payload.kind === "failure") return `${from}: ${payload.what} failed`;
  return `${handler} gets ${formatOutcome(payload.outcome)} from ${from}`;
}

/** The message for a violated `everyStep` property that has returned no text. */
export function wrongStep(before: unknown, after: unknown): string {
  return `it does not hold: ${formatValues([before])} -> ${formatValues([after])}`;
}

export function formatValues(values: readonly unknown[]): string {
  const text = values
    .map((value) => (typeof value === "bigint" ? `${value}n` : (JSON.stringify(value, plain) ?? String(value))))
    .join(", ");
  return text.length > maxCharacters ? `${text.slice(0, maxCharacters)}…` : text;
}

function plain(_key: string, value: unknown): unknown {
  if (typeof value === "bigint") return `${value}n`;
  return value instanceof Map || value instanceof Set ? [...value] : value;
}
