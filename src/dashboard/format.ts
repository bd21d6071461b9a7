/** Formats numbers, times and untrusted text for the page. */
import { timeUnits } from "../base/span.ts";
import { formatName } from "../base/service-key.ts";
import type { Overview } from "../node/operators/dashboard-data.ts";
import { formatNames, formatPaths, programTexts } from "../observe/format/format-names.ts";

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

/** What the latest overview says about the names in the node. */
export const naming: { node: Pick<Overview, "name" | "services" | "kindNames"> } = {
  node: { name: "", services: [], kindNames: {} },
};

const parameter = /(?:"(?:[^"\\]|\\.)*"|[^\s"/]+)/.source;
const oneParameter = new RegExp(`^(?!#keys$)${parameter}$`);

/**
 * Gives the keys in a formatted text the paths that their kinds have now. Stored names keep the first name of a renamed kind, and have none
 * with `wasUnnamed`. Such a key looks like any word, so it must be one of `services`, and stand where texts have keys.
 */
function respell(text: string, services: readonly (string | null | undefined)[]): string {
  const names = new Map(Object.entries(naming.node.kindNames));
  const anyOf = (words: string[]): string => words.map((word) => word.replace(/\W/g, "\\$&")).join("|") || "(?!)";
  const others = services.filter((name) => names.has("") && name && !naming.node.services.includes(name));
  const bare = anyOf(others.map((name) => formatName(name!)).filter((key) => oneParameter.test(key)));
  const kind = anyOf([...names.keys()].filter(Boolean));
  const bareKey = `(?<=^|(?:of|in|as|service) )(?:${bare})(?=[ :,@]|$)|(?<!/)(?:${bare})(?=\\.[#$A-Z_a-z])`;
  const path = `(${kind})/(${parameter})(?:/(${kind})(?=/))?`;
  const pattern = new RegExp(`(?<![\\w.-])(?:(${bareKey})|${path})|${programTexts}`, "g");
  return text.replace(pattern, (whole, key?: string, top = "", owner = key, below?: string) =>
    owner === undefined ? whole : [names.get(top), owner, ...(below ? [names.get(below)] : [])].join("/"),
  );
}

/** The path of a key, or the name of a service. */
export function keyPath(name: string): string {
  return respell(formatName(name), [name]);
}

/** An address, such as `shop/orders/7`. The page knows only the kinds of its own node. */
export function refText(address: string): string {
  return address.replace(/(?<=\/).*/, address.startsWith(`${naming.node.name}/`) ? keyPath : formatName);
}

/** Like `shown`, for a text of the node that may name keys. `services` has the stored names that are known to be in it. */
export function shownWithKeys(text: string, ...services: (string | null | undefined)[]): string {
  return shown(respell(formatNames(text), services));
}

/** Like `shownWithKeys`, for a text with paths into the state. */
export function shownWithPaths(text: string, services: readonly (string | undefined)[] = []): string {
  return shown(
    respell(
      formatPaths(text, (name) => services.includes(name)),
      services,
    ),
  );
}

/** Escapes control and format characters, with which a user's text could hide or reverse the text beside it. */
export function shown(text: string): string {
  return text.replace(
    /[\p{Cc}\p{Cf}\u2028\u2029]/gu,
    (character) => `\\u${character.codePointAt(0)!.toString(16).padStart(4, "0")}`,
  );
}
