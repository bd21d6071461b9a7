/** Reads a key as an operator types it, or copies it from the output of a command: `ann@example.org`, `orgs/acme/tickets/17`, `pages/"a/b"`. */
import { partOfName } from "../../base/part.ts";
import { maxKeyLength, nameOfKey, nameOfPath } from "../../base/service-key.ts";
import type { Kinds } from "../../service/kinds.ts";

const quoted = /"(?:[^"\\]|\\.)*"/sy;
/** This is enough for two parameters whose characters are all escaped, and for the names of their kinds. */
const maxTypedLength = 16 * maxKeyLength;

/** Splits a path at its slashes, and removes the quotes of `formatName`. */
export function typedSegments(typed: string): string[] {
  const segments: string[] = [];
  for (let at = 0; at <= typed.length;) {
    quoted.lastIndex = at;
    const head = quoted.exec(typed)?.[0] ?? "";
    const slash = typed.indexOf("/", at + head.length);
    const end = slash < 0 ? typed.length : slash;
    segments.push(unquote(head) + typed.slice(at + head.length, end));
    at = end + 1;
  }
  return segments;
}

/** Like `typedSegments`, but a path may end with a slash, as in `orgs/acme/`. Behind a single word, the slash is part of a key. */
function segmentsOfPath(typed: string): string[] {
  const segments = typedSegments(typed);
  return segments.length > 2 && typed.endsWith("/") ? segments.slice(0, -1) : segments;
}

/** Returns the text unchanged if it is not a valid string. */
function unquote(text: string): string {
  // Besides the escapes of JSON, `formatName` writes `\u{202e}`.
  const json = text.replace(/\\(?:u\{(10[0-9a-f]{4}|[0-9a-f]{1,5})\}|.)/gs, (written, code?: string) =>
    code === undefined ? written : JSON.stringify(String.fromCodePoint(Number.parseInt(code, 16))).slice(1, -1),
  );
  try {
    return JSON.parse(json) as string;
  } catch {
    return text;
  }
}

/**
 * The stored names that a typed name may mean, the likeliest first. A stored name also means itself. Without the node's `kinds`, any
 * kind may be the one with `wasUnnamed`, whose keys are stored without the kind's name.
 */
export function storedNamesOf(typed: string, kinds?: Kinds): string[] {
  if (typed.length > maxTypedLength) return [];
  const segments = segmentsOfPath(typed);
  const names: (string | undefined)[] = [/^[\w.-]+$/.test(typed) ? typed : undefined];
  if (segments.length === 1) names.push(nameOfKey(segments[0]!));
  else if (segments.every((segment) => segment !== "" && segment.length <= maxKeyLength)) {
    const path = nameOfPath(segments);
    if (kinds === undefined) names.push(path, segments.length === 2 ? nameOfKey(segments[1]!) : undefined);
    else if (kinds.keyOf(path) !== undefined) names.push(kinds.storedName(path));
  }
  names.push(nameOfKey(typed));
  return [...new Set(names.filter((name) => name !== undefined))];
}

/** The index of the part that has a key. All names that it may mean begin with the same parameter. */
export function partOfTypedKey(typed: string, count: number): number {
  return partOfName(storedNamesOf(typed)[0] ?? "", count);
}

/**
 * The stored names of an owner, such as `orgs/acme` or a named service; none if no such owner can exist. The key of a kind with
 * `wasUnnamed` is stored without the kind's name, and the keys below it with that name.
 */
export function storedOwnersOf(typed: string, kinds: Kinds): string[] {
  const segments = segmentsOfPath(typed);
  const [name] = segments.length > 2 ? [] : storedNamesOf(typed, kinds);
  if (name === undefined || segments.length === 1) return name === undefined ? [] : [name];
  const key = kinds.keyOf(name);
  // The whole text may also spell a key of a kind with `wasUnnamed`, but an owner with a slash is written in quotes.
  if (key === undefined || key.params[0] !== segments[1]) return [];
  return [...new Set([name, nameOfPath([key.kind.storedAs, segments[1]])])];
}

/**
 * The beginnings of a path into the state that may be the name of its service, in the order in which to try them: the longest first, but
 * those with a bracket last, because a bracket usually begins an index.
 */
export function serviceTextsIn(path: string): string[] {
  const plain: string[] = [];
  const withBracket: string[] = [];
  let texts = plain;
  for (const { 0: found, index } of path.slice(0, maxTypedLength).matchAll(/"(?:[^"\\]|\\.)*"|\.(?!-)|\[/gs)) {
    if (found.startsWith('"')) continue;
    texts.unshift(path.slice(0, index));
    if (found === "[") texts = withBracket;
  }
  texts.unshift(path);
  return [...plain, ...withBracket];
}
