/**
 * The tokenizer. It turns a text into the *words* that a row stores and a search compares: without case and accents, with one space
 * between them, and in UTF-8 with a character for each byte. Stored rows depend on these rules, so they use no dictionary and no locale.
 *
 * A *joint* is kept where people may type either one word or two: an apostrophe or a zero-width separator within a word is stored as "'".
 */
import { putNarrow, readNarrow } from "../codec/narrow-text.ts";
import { MaceKenError } from "../base/error.ts";

/** Raise it with any change of these rules: a start rebuilds the lists whose words were folded by another version. */
export const searchVersion = 2;

declare class TextEncoder {
  encode(text: string): Uint8Array;
}

const encoder = new TextEncoder();
const beyondAscii = /[\x80-\uffff]/;
const space = 32;
const joint = 39;
const asciiBytes = new Uint8Array(65_536);
/** Matches each run of separators, unless it is a single space already. */
const separators = /[^\p{L}\p{N}\p{M}\u00ad]{2,}|[^\p{L}\p{N}\p{M}\u00ad ]/gu;
/** Accents, Hebrew and Arabic vowel signs, the tatweel, variation selectors and the soft hyphen. */
const ignoredMarks =
  /[\u0300-\u036f]|[\u0591-\u05bd]|\u05bf|\u05c1|\u05c2|\u05c7|\u0640|[\u064b-\u065f]|\u0670|[\ufe00-\ufe0f]|\u00ad/g;
/** The letters that Unicode does not decompose, with what people type for them. */
const plainSpellings: Readonly<Record<string, string>> = { ς: "σ", ø: "o", ł: "l", đ: "d", æ: "ae", œ: "oe" };
const respelledLetters = new RegExp(`[${Object.keys(plainSpellings).join("")}]`, "g");
/** Thai, Lao, Burmese, Khmer, kana, Han and Hangul, in which each character counts as a word. */
const singleCharacterWords =
  /[\u0e00-\u0eff\u1000-\u109f\u1780-\u17ff\u3040-\u30ff\u3400-\u9fff\uac00-\ud7af\u{20000}-\u{3ffff}]/gu;

/** Apostrophes, the letters and accents that are typed for them, and the zero-width space and non-joiner. */
const joints = /['`\u00b4\u02b9\u02bb-\u02bf\u055a\u05f3\u05f4\u200b\u200c\u2018\u2019\u201b\u2032\ua78b\ua78c\uff07]/g;
/** For each ASCII character, its lower case if it is a letter or digit, and otherwise a joint or a space. */
const foldedAscii = Uint8Array.from({ length: 128 }, (_, code) =>
  String.fromCharCode(code)
    .toLowerCase()
    .replace(joints, "'")
    .replace(/[^a-z0-9']/, " ")
    .charCodeAt(0),
);
/** Invisible characters, and the rarer accents and signs for recitation. */
const furtherIgnored = /\p{DI}|[\u05c4-\u05c5]|[\u0610-\u061a]|[\u06d6-\u06ed]|[\u1ab0-\u1aff]|[\u1dc0-\u1dff]/gu;
/** Unicode counts the frame of a keycap as a mark, and the emoji for information as a letter. */
const emojiParts = /\p{Me}|\u2139/gu;
/** Arabic, Persian and Urdu keyboards have their own forms of yeh, kaf, heh and alef. */
const variantsOfLetters: readonly (readonly [variants: string, plain: string])[] = [
  ["\u0649\u06cc\u06d2", "\u064a"],
  ["\u06a9\u06aa", "\u0643"],
  ["\u0629\u06be\u06c1\u06c3\u06d5", "\u0647"],
  ["\u0671", "\u0627"],
  ["ð", "d"],
  ["þ", "th"],
  ["ħ", "h"],
];
const variantLetters = new RegExp(`[${variantsOfLetters.map(([variants]) => variants).join("")}]`, "g");
const digit = /\p{Nd}/u;
const otherDigits = /[^\P{Nd}0-9]/gu;
/** `searchWords` joins at most this many pieces of a word, which keeps its result linear in the text. */
const maxJoinedPieces = 8;

export function foldedWords(text: string): string {
  if (text.length <= asciiBytes.length && !beyondAscii.test(text)) return foldedAsciiWords(text);
  return readNarrow(encoder.encode(foldWithJoints(text)));
}

/**
 * The different words of a text, folded as `select` folds them. Use them for an index with
 * a row for each word. A word with an apostrophe also yields its rest, and a number loses its leading zeros.
 * @example
 * searchWords("O’Brien, Łódź, INV0042"); // ["obrien", "brien", "lodz", "inv", "42"]
 */
export function searchWords(text: string): string[] {
  if (typeof text !== "string")
    throw new MaceKenError("MK_USAGE", "searchWords was given no string", { remedy: "Pass one text." });
  const words = new Set<string>();
  for (const [word] of foldWithJoints(text).matchAll(/\d[\d']*|[^\d ]+/g)) {
    const pieces = word.split("'").filter((piece) => piece !== "");
    for (const at of pieces.keys()) {
      const joined = pieces.slice(at, at + maxJoinedPieces).join("");
      words.add(joined.replace(/^0+(?=\d)/, ""));
    }
  }
  return [...words];
}

/** The result may begin and end with a space. */
function fold(text: string): string {
  // Symbols are removed before the decomposition, which would turn "™" into letters.
  const unaccented = text.replace(separators, " ").normalize("NFKD").replace(ignoredMarks, "");
  // The way through upper case turns "ß" into "ss".
  const lowerCase = unaccented.toLowerCase().toUpperCase().toLowerCase().normalize("NFC");
  const respelled = lowerCase.replace(respelledLetters, (letter) => plainSpellings[letter]!);
  return respelled.replace(singleCharacterWords, " $& ").replace(separators, " ");
}

function foldWithJoints(text: string): string {
  // U+02BC is a letter, so it passes through `fold`.
  const visible = text.replace(joints, "\u02bc").replace(emojiParts, " ").replace(furtherIgnored, "");
  const folded = fold(visible.replace(otherDigits, asciiDigit)).replace(variantLetters, plainLetter);
  const padded = ` ${folded.replace(joints, "'")} `;
  return padded.replace(/[ ']{2,}/g, (run) => (run.includes(" ") ? " " : "'")).trim();
}

function plainLetter(letter: string): string {
  return variantsOfLetters.find(([variants]) => variants.includes(letter))![1];
}

/** Unicode encodes all decimal digits in runs from 0 to 9. */
function asciiDigit(character: string): string {
  const code = character.codePointAt(0)!;
  let first = code;
  while (digit.test(String.fromCodePoint(first - 1))) first--;
  return String((code - first) % 10);
}

/** The same result for ASCII. A regular expression took a tenth of the time of creating a key in `bench select`. */
function foldedAsciiWords(text: string): string {
  putNarrow(asciiBytes, 0, text);
  let length = 0;
  let previous = space;
  for (let at = 0; at < text.length; at++) {
    const code = foldedAscii[asciiBytes[at]!]!;
    // Letters and digits have higher codes than both separators.
    if (code > joint || previous > joint) asciiBytes[length++] = code;
    else if (code === space && length > 0) asciiBytes[length - 1] = space;
    previous = code;
  }
  return readNarrow(asciiBytes, 0, previous > joint ? length : Math.max(0, length - 1));
}
