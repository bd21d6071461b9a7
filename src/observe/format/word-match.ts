/** Decides whether a value is what an operator searches for. Tests one value, and not the values that it contains. */
import { MaceKenError } from "../../base/error.ts";
import { refAddress } from "../../codec/ref-value.ts";
import type { Kinds } from "../../service/kinds.ts";
import { formatNames } from "./format-names.ts";
import { storedNamesOf } from "./typed-keys.ts";

export type Matches = (value: unknown) => boolean;

const maxWordLength = 200;

/** Errors: `code`. */
export function validateWord(word: unknown, code: "MK_USAGE" | "MK_HTTP_BAD_REQUEST"): string {
  if (typeof word === "string" && word.trim() !== "" && word.length <= maxWordLength) return word;
  throw new MaceKenError(code, `the word to find must have 1 to ${maxWordLength} characters (UTF-16 code units)`, {
    remedy: "Give a key or a value, such as the number of an order.",
  });
}

/** Matches strings and refs that contain the text in any case, and numbers and booleans that are written exactly like it. */
export function matchingText(text: string, kinds?: Kinds): Matches {
  const needle = text.toLowerCase();
  return matching(text, kinds, (each) => each.toLowerCase().includes(needle));
}

/** Like `matchingText`, but a number is not found within a longer one: 4005 is in `order-4005`, and not in `order-14005`. */
export function matchingWord(word: string, kinds?: Kinds): Matches {
  const before = /^\d/.test(word) ? "(?<!\\d)" : "";
  const after = /\d$/.test(word) ? "(?!\\d)" : "";
  const pattern = new RegExp(before + RegExp.escape(word) + after, "iu");
  return matching(word, kinds, (each) => pattern.test(each));
}

function matching(typed: string, kinds: Kinds | undefined, isIn: (text: string) => boolean): Matches {
  const whole = typed.toLowerCase();
  // The path of a key may share nothing with its stored name, as after its kind was renamed.
  const [key] = kinds === undefined || !typed.includes("/") ? [] : storedNamesOf(typed, kinds);
  // The text may contain the stored name of a key, which an operator types as its caller wrote it.
  const isInName = (text: string): boolean =>
    text === key || isIn(text) || (text.includes(".-") && isIn(formatNames(text)));
  return (value) => {
    switch (typeof value) {
      case "string":
        return isInName(value);
      case "number":
      case "bigint":
      case "boolean":
        return String(value) === whole;
      default: {
        const address = typeof value === "object" && value !== null ? refAddress(value) : undefined;
        return address !== undefined && isInName(address);
      }
    }
  };
}
