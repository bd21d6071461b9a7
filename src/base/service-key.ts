/**
 * Keys of services as parts of addresses. Any text is a key, but addresses have few characters, and at most 128 of
 * them. A key that is a name is used unchanged. In other keys, a character that a name cannot have is written as `.-`
 * and its number, in two hexadecimal digits or as `u` and four, so `ann@example.org` is `ann.-40example.org`. Names
 * that would begin with anything but a letter or digit get `0.--` in front.
 */
import { isName } from "./address.ts";

const front = "0.--";
/** Matches the characters that a name cannot contain, and a dot that could be mistaken for an escape. */
const toEscape = /\.(?=-)|[^A-Za-z0-9._-]/g;
const escapes = /\.-(?:u([0-9a-f]{4})|([0-9a-f]{2}))/g;

/** Escapes a key. Returns undefined if the result is too long for a name. */
export function nameOfKey(key: string): string | undefined {
  if (isName(key) && !key.includes(".-")) return key;
  const escaped = key.replace(toEscape, (character) => {
    const code = character.charCodeAt(0).toString(16);
    return code.length <= 2 ? `.-${code.padStart(2, "0")}` : `.-u${code.padStart(4, "0")}`;
  });
  const name = /^[A-Za-z0-9]/.test(escaped) ? escaped : front + escaped;
  return isName(name) ? name : undefined;
}

/**
 * Unescapes a name. Returns undefined unless `nameOfKey` would write exactly this name, so that each key has one
 * address.
 */
export function keyOfName(name: string): string | undefined {
  if (!name.includes(".-")) return name;
  const escaped = name.startsWith(front) ? name.slice(front.length) : name;
  const key = escaped.replace(escapes, (_, long?: string, short?: string) =>
    String.fromCharCode(Number.parseInt(long ?? short!, 16)),
  );
  return nameOfKey(key) === name ? key : undefined;
}
