/** Formats numbers, times and untrusted text for the page. */
import { timeUnits } from "../base/span.ts";
import { formatNames, formatPaths } from "../observe/format/format-names.ts";

/** `3 h`, `12 s`. */
export function spanText(ms: number): string {
  for (const [unit, size] of timeUnits) if (ms >= size) return `${Math.floor(ms / size)} ${unit}`;
  return `${Math.max(0, Math.round(ms))} ms`;
}

export function figure(value: number): string {
  if (value === 0) return "0";
  if (value < 10) return value.toLocaleString("en", { maximumSignificantDigits: 2 });
  return Math.round(value).toLocaleString("en");
}

export function secondsText(seconds: number): string {
  return seconds >= 1 ? `${figure(seconds)} s` : `${figure(seconds * 1_000)} ms`;
}

export function bytesText(bytes: number): string {
  if (bytes < 1024) return `${bytes} B`;
  const power = Math.min(3, Math.floor(Math.log2(bytes) / 10));
  return `${figure(bytes / 1024 ** power)} ${["", "KiB", "MiB", "GiB"][power]}`;
}

/** The browser's zone at this time, such as `GMT+1`. */
export function zoneText(date: Date): string {
  return date.toLocaleTimeString("en-GB", { timeZoneName: "shortOffset" }).split(" ").at(-1)!;
}

/** The local time and its zone, with the date if it is not today. An exact time can be pasted into `--at`. */
export function timeText(time: string | number, isExact = false): string {
  const date = new Date(time);
  const fraction = isExact ? `.${String(date.getMilliseconds()).padStart(3, "0")}` : "";
  const clock = `${date.toLocaleTimeString("en-GB")}${fraction} ${zoneText(date)}`;
  const isToday = date.toDateString() === new Date().toDateString();
  // Swedish writes dates as in ISO 8601.
  return isToday && !isExact ? clock : `${date.toLocaleDateString("sv")} ${clock}`;
}

export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count.toLocaleString("en")} ${count === 1 ? one : many}`;
}

/** The stored name with which a text such as `orders.--7.pay(3)` begins. Undefined for any other text. */
export function serviceIn(text: string): string | undefined {
  return /^([\w.-]+)\.[^.( ]+(?:\(|$)/.exec(text)?.[1];
}

/** Like `shown`, for a text of the node that may name keys. */
export function shownWithKeys(text: string): string {
  return shown(formatNames(text));
}

/** Like `shownWithKeys`, for a text with paths into the state. `services` has the stored names that are known to be in it. */
export function shownWithPaths(text: string, services: readonly unknown[] = []): string {
  return shown(formatPaths(text, (name) => services.includes(name)));
}

/** Escapes control and format characters, with which a user's text could hide or reverse the text beside it. */
export function shown(text: string): string {
  return text.replace(
    /[\p{Cc}\p{Cf}\u2028\u2029]/gu,
    (character) => `\\u${character.codePointAt(0)!.toString(16).padStart(4, "0")}`,
  );
}
