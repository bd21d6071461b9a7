/**
 * The tokenizer. It turns a text into the *words* that a row stores and a search compares: without case and accents, with one space
 * between them, and in UTF-8 with a character for each byte. Stored rows depend on these rules, so they use no dictionary and no locale.
 */
import { putNarrow, readNarrow } from "../../codec/narrow-text.ts";

declare class TextEncoder {
  encode(text: string): Uint8Array;
}

const encoder = new TextEncoder();
const beyondAscii = /[\x80-\uffff]/;
const space = 32;
/** For each ASCII character, its lower case if it is a letter or digit, and otherwise a space. */
const foldedAscii = Uint8Array.from({ length: 128 }, (_, code) =>
  String.fromCharCode(code)
    .toLowerCase()
    .replace(/[^a-z0-9]/, " ")
    .charCodeAt(0),
);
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

export function foldedWords(text: string): string {
  if (text.length <= asciiBytes.length && !beyondAscii.test(text)) return foldedAsciiWords(text);
  // Symbols are removed before the decomposition, which would turn "™" into letters.
  const unaccented = text.replace(separators, " ").normalize("NFKD").replace(ignoredMarks, "");
  // The way through upper case turns "ß" into "ss".
  const lowerCase = unaccented.toLowerCase().toUpperCase().toLowerCase().normalize("NFC");
  const respelled = lowerCase.replace(respelledLetters, (letter) => plainSpellings[letter]!);
  const words = respelled.replace(singleCharacterWords, " $& ").replace(separators, " ").trim();
  return readNarrow(encoder.encode(words));
}

/** The same result for ASCII. A regular expression took a tenth of the time of creating a key in `bench select`. */
function foldedAsciiWords(text: string): string {
  putNarrow(asciiBytes, 0, text);
  let length = 0;
  let previous = space;
  for (let at = 0; at < text.length; at++) {
    const code = foldedAscii[asciiBytes[at]!]!;
    if (code !== space || previous !== space) asciiBytes[length++] = code;
    previous = code;
  }
  return readNarrow(asciiBytes, 0, length).trimEnd();
}
