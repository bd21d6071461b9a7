/**
 * A sort key for names. Stored rows depend on it, so it uses no locale and no property of Unicode, and folds only blocks that have long been
 * complete. Unicode guarantees that their decompositions and lower cases stay as they are.
 */
import { MaceKenError } from "../base/error.ts";

/** Latin, Greek, Cyrillic, kana, Hangul, Latin ligatures and wide forms. */
const foldedBlocks = /[A-Z\u00c0-\u052f\u1e00-\u1ffe\u3041-\u30ff\uac00-\ud7a3\ufb00-\ufb06\uff01-\uff9f]+/g;
/** Accents, the soft hyphen, and invisible characters. */
const ignored = /[\u0300-\u036f]|[\u00ad\u200b-\u200f\u2060\ufeff]/g;
/** Controls, spaces and punctuation. */
const separators = /[^0-9a-z\u00c0-\u1fff\u2070-\u2fff\u3004-\uffff]+/g;
/** The letters that Unicode does not decompose, and the short i, which has a place of its own in Cyrillic alphabets. */
const respellings: Readonly<Record<string, string>> = {
  ß: "ss",
  æ: "ae",
  œ: "oe",
  ø: "o",
  ł: "l",
  đ: "d",
  ð: "d",
  þ: "th",
  ħ: "h",
  ı: "i",
  ς: "σ",
  "и\u0306": "й",
};
const respelled = new RegExp(Object.keys(respellings).join("|"), "g");
/** Well below the limit for an order, so that no name fails its list. */
const maxLength = 1_000;

/**
 * A value for the `order` of a list that sorts names as people expect. Case and accents do not count, punctuation counts as a space, and
 * numbers sort by their value. The result is the same in every locale and every version of Node.js, and is not meant to be shown.
 * @example
 * naturalOrder("Äxte") < naturalOrder("Zange"); // true
 * naturalOrder("Laptop 2") < naturalOrder("laptop 10"); // true
 */
export function naturalOrder(text: string): string {
  if (typeof text !== "string")
    throw new MaceKenError("MK_USAGE", "naturalOrder was given no string", { remedy: "Pass one text." });
  const folded = text
    .replace(foldedBlocks, (run) => run.normalize("NFKD").toLowerCase())
    .replace(respelled, (letter) => respellings[letter]!);
  const words = folded.replace(ignored, "").replace(separators, " ").trim();
  return words.replace(/\d+/g, sortableNumber).slice(0, maxLength);
}

/** The number of digits comes first, behind a character that sorts after the space and before the letters. */
function sortableNumber(digits: string): string {
  const significant = digits.replace(/^0+(?=\d)/, "");
  return `0${String.fromCharCode(0x30 + Math.min(significant.length, maxLength))}${significant}`;
}
