/** The option --at, which names a moment in a node's past. */
import type { CommandSpec } from "./command.ts";
import { usage, wholeNumber } from "./parse.ts";

/** `ms`: since 1970, in node time. */
export type TurnOrTime = { readonly turn: number } | { readonly ms: number };

/** A time without a zone is local. Errors: MK_USAGE. */
export function parseMoment(command: CommandSpec, given: string | undefined): TurnOrTime | undefined {
  if (given === undefined) return undefined;
  const at = given.trim();
  if (/^[\d_]+$/.test(at)) return { turn: wholeNumber(command, "--at", at) };
  // JavaScript parses a date without a time as UTC, and one with a time as local.
  const ms = Date.parse(/^\d{4}-\d\d-\d\d$/.test(at) ? `${at}T00:00` : at);
  if (!/^\d{4}-\d\d-\d\d/.test(at) || Number.isNaN(ms))
    throw usage(command, `--at ${JSON.stringify(at)} is neither a turn nor a time such as "2026-12-01 14:00"`);
  return { ms };
}
