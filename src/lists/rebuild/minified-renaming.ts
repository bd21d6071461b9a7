/**
 * Recognises a minified function of which a release before 0.6.0 has stored only a hash. A minifier chooses its names by the frequency of
 * letters in the whole bundle, so a new version of our compiler can change them in a function that nobody has edited. This file searches
 * for the former names, the likeliest first. It runs at most once for each list, because the start then stores a stamp.
 */
import { hash53 } from "../../base/hash.ts";

/** Roughly in the order in which minifiers use them. */
const letters = "etrnsiaocludhpmfgybvwkxSETACIRPMNODLjBF$_qUzHVWGKJYXQZ";
/** Limits the time of a search that finds nothing. */
const maxHashedBytes = 100_000_000;
/** One or two characters that are neither a public property nor a string. */
const shortName = /(?:(?<=\.)#|(?<![\w$#"'`\\]|[^.]\.\s*))(?!(?:do|if|in|of)\b)[A-Za-z_$][\w$]?(?![\w$])(?<!\$(?=\{))/g;

/** One letter of a name. */
interface Letter {
  /** Its places in the hashed bytes. */
  readonly offsets: readonly number[];
  /** Character codes, the likeliest first. */
  readonly candidates: readonly number[];
}

/** `kept`: the short words that the program's author has written. `encode` returns the bytes that are hashed for a text. */
export function hasRenamingWithHash(
  text: string,
  kept: readonly string[],
  encode: (text: string) => Uint8Array,
  hash: number,
): boolean {
  const bytes = encode(text);
  const names = [...new Set(text.match(shortName))].filter((name) => !kept.includes(name));
  const lettersOfNames = names.map((name) => lettersOf(name, text, encode));
  const open = lettersOfNames.flat();
  let triesLeft = maxHashedBytes / bytes.length;

  const hasDistinctNames = (): boolean => {
    const chosen = lettersOfNames.map((each) => String.fromCharCode(...each.map(({ offsets }) => bytes[offsets[0]!]!)));
    return new Set(chosen.map((name, at) => (names[at]!.startsWith("#") ? `#${name}` : name))).size === names.length;
  };
  // Tries the choices for which the product of the candidates' ranks, counted from 1, lies above `limit / 2`, and not above `limit`.
  const search = (at: number, limit: number): boolean => {
    if (at === open.length) {
      triesLeft--;
      return limit < 2 && hash53(bytes) === hash && hasDistinctNames();
    }
    const { offsets, candidates } = open[at]!;
    for (let rank = 1; rank <= Math.min(limit, candidates.length) && triesLeft > 0; rank++) {
      for (const offset of offsets) bytes[offset] = candidates[rank - 1]!;
      if (search(at + 1, limit / rank)) return true;
    }
    return false;
  };
  for (let limit = 1; limit < 2 * letters.length ** open.length && triesLeft > 0; limit *= 2)
    if (search(0, limit)) return true;
  return false;
}

function lettersOf(name: string, text: string, encode: (text: string) => Uint8Array): Letter[] {
  const bytes = encode(text);
  return [...name].flatMap((letter, at) => {
    if (letter === "#") return [];
    const marked = `${name.slice(0, at)}?${name.slice(at + 1)}`;
    const markedBytes = encode(text.replace(shortName, (each) => (each === name ? marked : each)));
    const offsets = [...bytes.keys()].filter((offset) => bytes[offset] !== markedBytes[offset]);
    const distance = (other: string): number => Math.abs(letters.indexOf(other) - letters.indexOf(letter));
    const nearest = [...new Set(letter + letters)].sort((a, b) => distance(a) - distance(b));
    return { offsets, candidates: nearest.map((each) => each.charCodeAt(0)) };
  });
}
