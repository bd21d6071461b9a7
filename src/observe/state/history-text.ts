/** The words for the entries of a history, for the terminal and the dashboard. Both escape the result themselves. */
import { formatName } from "../../base/service-key.ts";
import { timeUnits } from "../../base/span.ts";
import type { HistoryEntry } from "./history.ts";

const knownTypes: Readonly<Record<HistoryEntry["type"], true>> = {
  message: true,
  answer: true,
  effect: true,
  call: true,
  wait: true,
  result: true,
  change: true,
  timer: true,
  failure: true,
  dead: true,
  operator: true,
  version: true,
  restore: true,
};

/** Whether a node of a later release has sent an entry for which this one has no words. Readers skip it. */
export function isLaterEntry(entry: unknown): boolean {
  const { type } = Object(entry) as Partial<HistoryEntry>;
  return typeof type === "string" && !Object.hasOwn(knownTypes, type);
}

/** `136 ms`, `2.5 s`, `3 h`. */
export function formatElapsed(ms: number): string {
  const [unit, size] = timeUnits.find(([, size]) => ms >= size) ?? ["ms", 1];
  const count = Math.max(0, ms) / size;
  return `${count < 10 && size > 1 ? Math.floor(count * 10) / 10 : Math.floor(count)} ${unit}`;
}

/** A ref to a key is stored as its address, such as `shop/orders.--1234`. */
const addressOfKey = /^([\w.-]+\/)([\w.-]*\.-[\w.-]*)$/;

/** As JSON, with the path of a key in the place of a ref to it. */
export function formatRecorded(value: unknown, indent?: number): string | undefined {
  const withPath = (text: string): string => text.replace(addressOfKey, (_, node, name) => node + formatName(name));
  return JSON.stringify(value, (_, each: unknown) => (typeof each === "string" ? withPath(each) : each), indent);
}

/** The text of an entry's error, with the code of a Rejection. */
export function formatEntryError({ error, code }: HistoryEntry): string | undefined {
  return code === undefined ? error : `${error} (code ${JSON.stringify(code)})`;
}

/** `("boots", 2)`. A wait has at most its length. */
export function formatEntryArguments({ type, args }: HistoryEntry): string {
  if (type === "wait") return Array.isArray(args) && typeof args[0] === "number" ? ` ${formatElapsed(args[0])}` : "";
  if (args === undefined) return "";
  return `(${(Array.isArray(args) ? args : [args]).map((value) => formatRecorded(value)).join(", ")})`;
}

/** What follows "waits for". */
export function formatAwaited(name: string): string {
  if (name === "sleep") return "the end of a sleep";
  return name === "event" || name === "operator" ? `an ${name}` : name;
}

export function formatEntry(entry: HistoryEntry): string {
  const { type, name = "", user, ms } = entry;
  const error = formatEntryError(entry);
  const value = formatRecorded(entry.value);
  const invocation = name + formatEntryArguments(entry);
  switch (type) {
    case "message":
      return `${invocation} from ${entry.from}${user === undefined ? "" : `, user ${JSON.stringify(user)}`}`;
    case "call":
      return `${entry.to}.${invocation}`;
    case "answer":
    case "result": {
      const outcome = error !== undefined ? ` failed: ${error}` : value === undefined ? "" : `: ${value}`;
      return `${name}${outcome}${ms === undefined ? "" : ` after ${formatElapsed(ms)}`}`;
    }
    case "failure":
      return `${name}, try ${entry.try}: ${error}`;
    case "change":
      return `${name} = ${value}`;
    case "dead":
      return error ?? "";
    case "version":
      return value ?? "";
    case "restore":
      return "from a backup, which may lack later turns of this key";
    case "effect":
    case "wait":
    case "timer":
    case "operator":
      return invocation;
  }
}
