/**
 * How the key of a service is written in an address. Any text is a key, but addresses have few characters.
 *
 * A key that is a name stands there as it is. In other keys, a character that a name cannot have is written as `.-` and its
 * number, in two hexadecimal digits or as `u` and four, so `ann@example.org` is `ann.-40example.org`. A name that would
 * begin with anything but a letter or digit, or have more than 128 characters, gets `0.--` in front.
 *
 * The key of a kind is a path, whose escaped segments are joined by `.--`: `orgs.--acme.--tickets.--17`. No escaped text
 * contains this separator, and kinds begin with a letter, so the two forms never meet. Stored data depend on both.
 */
import { isName } from "./address.ts";
import { MaceKenError } from "./error.ts";
import { formatGiven } from "./visible-text.ts";

/** The limit for a key, and for each parameter of a path, in UTF-16 code units. */
export const maxKeyLength = 512;

export const pathSeparator = ".--";
const escapedKeyPrefix = `0${pathSeparator}`;
/** What a name cannot hold, and what could be taken for an escape. */
const toEscape = /\.(?=-)|[^A-Za-z0-9._-]/g;
const mayNeedEscape = /[^\w-]/;
const escapes = /\.-(?:u([0-9a-f]{4})|([0-9a-f]{2}))/g;

/** The result has only letters, digits, `.`, `_` and `-`. */
export function escapeText(text: string): string {
  // Most texts need no escape, and testing that takes a fraction of the time of replacing nothing.
  if (!mayNeedEscape.test(text)) return text;
  return text.replace(toEscape, (character) => {
    const code = character.charCodeAt(0).toString(16);
    return code.length <= 2 ? `.-${code.padStart(2, "0")}` : `.-u${code.padStart(4, "0")}`;
  });
}

export function unescapeText(escaped: string): string {
  if (!escaped.includes(".-")) return escaped;
  return escaped.replace(escapes, (_, long?: string, short?: string) =>
    String.fromCharCode(Number.parseInt(long ?? short!, 16)),
  );
}

/** Undefined for a key that is too long. */
export function nameOfKey(key: string): string | undefined {
  if (isName(key) && !key.includes(".-")) return key;
  if (key.length > maxKeyLength) return undefined;
  const escaped = escapeText(key);
  return isName(escaped) ? escaped : escapedKeyPrefix + escaped;
}

/** Undefined for a name that `nameOfKey` would write otherwise: each key has one address. */
export function keyOfName(name: string): string | undefined {
  const key = unescapeText(name.startsWith(escapedKeyPrefix) ? name.slice(escapedKeyPrefix.length) : name);
  return nameOfKey(key) === name ? key : undefined;
}

/** A key often comes from a parsed request, whose values the compiler does not check. */
export function keyNotAString(given: unknown): MaceKenError {
  return new MaceKenError("MK_ADDRESS_INVALID", `a service or a key is a string, unlike ${formatGiven(given, 100)}`, {
    remedy: "Check the value before the call. Convert a number with String(id).",
  });
}

export function keyTooLong(): MaceKenError {
  const message = `a key has more than ${maxKeyLength} characters, counted in UTF-16 code units (most emoji take two)`;
  return new MaceKenError("MK_ADDRESS_INVALID", message, {
    remedy: "Use a hash or an ID as the key, and keep the long text in a field.",
  });
}

/** `segments`: such as `["orgs", "acme", "tickets", "17"]`. Errors: MK_ADDRESS_INVALID. */
export function nameOfPath(segments: readonly unknown[]): string {
  return segments.map((segment) => escapeSegment(segments[0], segment)).join(pathSeparator);
}

/** One segment of a path that begins with `top`, as it stands in a name. Errors: MK_ADDRESS_INVALID. */
export function escapeSegment(top: unknown, segment: unknown): string {
  if (typeof segment !== "string" || segment === "") throw invalidParameter(top, segment);
  if (segment.length > maxKeyLength) throw keyTooLong();
  return escapeText(segment);
}

/**
 * The segments that stand for the path of a key in a URL, before they are percent-encoded. A URL cannot have `.` or `..` as a
 * segment, nor half of a surrogate pair, so such a path is written as its name. Errors: MK_ADDRESS_INVALID.
 */
export function segmentsInUrl(path: readonly string[]): readonly string[] {
  const name = nameOfPath(path);
  return path.some((segment) => /^\.\.?$|\p{Surrogate}/u.test(segment)) ? [name] : path;
}

function invalidParameter(kind: unknown, value: unknown): MaceKenError {
  const given =
    value === "" ? "an empty text" : value === undefined || value === null ? String(value) : `a ${typeof value}`;
  return new MaceKenError("MK_ADDRESS_INVALID", `a parameter of a key below ${String(kind)} is ${given}`, {
    remedy: "Give a text that is not empty for each parameter of the path. Convert a number with String(id).",
  });
}

/** Whether the name has the form of a path. It may still be invalid. */
export function isPathName(name: string): boolean {
  return name.includes(pathSeparator) && !name.startsWith(escapedKeyPrefix);
}

/** The name of a key that needs no escapes. With this pattern, reading the name in a scan takes 1.3 µs instead of 4. */
const plainPath = /^([A-Za-z][\w-]*)\.--([\w-]+)(?:\.--([\w-]+)\.--([\w-]+))?$/;

/** The segments of a path. Undefined for a name that `nameOfPath` would write otherwise. */
export function pathOfName(name: string): string[] | undefined {
  const plain = name.length <= maxKeyLength ? plainPath.exec(name) : null;
  if (plain !== null) return plain.slice(1, plain[3] === undefined ? 3 : 5);
  if (!isPathName(name)) return undefined;
  const segments: string[] = [];
  for (const escaped of name.split(pathSeparator)) {
    const segment = unescapeText(escaped);
    if (segment === "" || segment.length > maxKeyLength || escapeText(segment) !== escaped) return undefined;
    segments.push(segment);
  }
  return segments;
}

/** The name that decides which part has a service. For a path, it is the name that its first parameter has as a key. */
export function shardName(name: string): string {
  if (!isPathName(name)) return name;
  const start = name.indexOf(pathSeparator) + pathSeparator.length;
  const end = name.indexOf(pathSeparator, start);
  const escaped = name.slice(start, end < 0 ? name.length : end);
  return isName(escaped) ? escaped : escapedKeyPrefix + escaped;
}

/** A service's name for people: `ann@example.org`, `orgs/acme/tickets/17`. A text that could mislead is quoted. */
export function formatName(name: string): string {
  if (!name.includes(".-")) return name;
  if (isPathName(name)) return pathOfName(name)?.map(formatSegment).join("/") ?? name;
  const key = keyOfName(name);
  return key === undefined ? name : formatSegment(key);
}

/** Like `formatName`, for the segments of a path. */
export function formatPath(segments: readonly string[]): string {
  return segments.map(formatSegment).join("/");
}

function formatSegment(text: string): string {
  // Without quotes, a text with `.-` would look like the stored name of another key.
  if (/^[^\s\p{C}"\\/]+$/u.test(text) && !text.includes(".-")) return text;
  // JSON leaves some control characters as they are, such as those that reverse the direction of text.
  return JSON.stringify(text).replace(
    /[\p{C}\u2028\u2029]/gu,
    (hidden) => `\\u{${hidden.codePointAt(0)!.toString(16)}}`,
  );
}

/**
 * Splits `bank.transfer` into its service and its method. Names of services may have dots, names of methods do not. A text without a dot,
 * such as "a timer", has the service "".
 */
export function splitHandler(handler: string): { readonly service: string; readonly method: string } {
  const dot = handler.lastIndexOf(".");
  return { service: handler.slice(0, Math.max(0, dot)), method: handler.slice(dot + 1) };
}

/** `ann.-40example.org.add` for people: `ann@example.org.add`. */
export function formatHandler(handler: string): string {
  const { service, method } = splitHandler(handler);
  return service === "" ? handler : `${formatName(service)}.${method}`;
}

/**
 * The service to which a node sends messages about its own keys and lists (keys/life/upkeep.ts). It is no valid name, so no ref
 * and no key leads to it.
 */
export const upkeepService = "#keys";

/**
 * The *owner* among whom a node shares its turns and memory: the top of a path, such as `orgs/acme` for `orgs/acme/tickets/17`.
 * Any other service is its own owner.
 */
export function topOfName(name: string): string {
  if (!isPathName(name)) return name;
  const end = name.indexOf(pathSeparator, name.indexOf(pathSeparator) + pathSeparator.length);
  return end < 0 ? name : name.slice(0, end);
}

/**
 * The owner to whom a message of a node to itself belongs. What the node sends for its own work, such as a retried letter, counts for the
 * receiver. So does upkeep: one message drives the erasures of all owners, and must not wait behind the messages of one.
 */
export function ownerOfMessage(sender: string | undefined, receiver: string | undefined): string {
  return receiver === upkeepService ? receiver : topOfName(sender ?? receiver ?? upkeepService);
}
