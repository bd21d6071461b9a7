/**
 * Formats values and outcomes for people, in the lines of a simulation or a trace. Long values are cut. Not an
 * encoding.
 */
import { formatHandler, formatName, upkeepService } from "../../base/service-key.ts";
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

/** A handler, with or without its node in front, with its key as the caller wrote it: `desk/orgs/acme/tickets/17.close`. */
export function formatTarget(handler: string): string {
  if (handler === `${upkeepService}.erase`) return "a batch of an erasure";
  if (handler === `${upkeepService}.rebuild`) return "a batch of a rebuild";
  if (handler === `${upkeepService}.compare`) return "a batch of a comparison";
  const start = handler.indexOf("/") + 1;
  return handler.slice(0, start) + formatHandler(handler.slice(start));
}

/** A request, such as `orgs/acme.open("printer")`. The rows that parts send each other are described, because their bytes are unreadable. */
export function formatInvocation(handler: string, args: readonly unknown[]): string {
  if (!handler.startsWith(`${upkeepService}.`)) return `${formatTarget(handler)}(${formatValues(args)})`;
  if (!/\.(rows|resend|begin|end)$/.test(handler)) return formatTarget(handler);
  const [list, , name] = args;
  if (handler.endsWith(".rows")) return `the rows of ${formatName(String(name))} in ${String(list)}`;
  if (handler.endsWith(".resend")) return `a request for all rows of ${String(list)}`;
  return `the ${handler.endsWith(".begin") ? "start" : "end"} of all rows of ${String(list)}`;
}

/** The turn that consumes a message, such as `bank.transfer("ann", 5) from shop`. */
export function formatReceived(handler: string, message: Uint8Array, from: string): string {
  const payload = readPayload(message);
  if (payload.kind === "request") return `${formatInvocation(handler, payload.args)} from ${from}`;
  if (payload.kind === "failure") return `${from}: ${formatTarget(payload.what)} failed`;
  return `${formatTarget(handler)} gets ${formatOutcome(payload.outcome)} from ${from}`;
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
