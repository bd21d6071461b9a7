/** The option --at, which names a moment in a node's past. */
import { wallMs } from "../../base/timers-node.ts";
import type { CommandSpec } from "./command.ts";
import { printWarning } from "./output.ts";
import { usage, wholeNumber } from "./parse.ts";

/** `ms`: since 1970, in node time. */
export type TurnOrTime = { readonly turn: number } | { readonly ms: number };

/** A time without a zone is local. Errors: MK_USAGE. */
export function parseMoment(command: CommandSpec, given: string | undefined): TurnOrTime | undefined {
  if (given === undefined) return undefined;
  const at = given.trim();
  if (/^[\d_]+$/.test(at)) return { turn: wholeNumber(command, "--at", at) };
  const option = `--at ${JSON.stringify(at)}`;
  const [day] = /^\d{4}-\d\d-\d\d/.exec(at) ?? [];
  // JavaScript parses a date without a time as UTC, and one with a time as local.
  const ms = Date.parse(at === day ? `${at}T00:00` : at);
  if (day === undefined || Number.isNaN(ms))
    throw usage(command, `${option} is neither a turn nor a time such as 2026-12-01T14:00Z`);
  // JavaScript takes February 30 for a day in March.
  if (!new Date(`${day}T00:00Z`).toJSON()?.startsWith(day)) throw usage(command, `${option}: there is no day ${day}`);
  const time = new Date(ms);
  if (/^[\d-]{10}[\dT :.]*$/i.test(at) && time.getTimezoneOffset() !== 0)
    printWarning(`${option} has no zone, so it is read as local time, which is ${time.toISOString()}`);
  if (ms > wallMs()) printWarning(`${option} is in the future, so it means the latest state`);
  return { ms };
}
