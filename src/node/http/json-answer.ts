/**
 * Answers as JSON: what JSON.stringify makes of them, so a Date becomes its ISO text, and a property that is undefined is
 * left out. Finds what JSON would lose (a Map, NaN) or cannot express (a bigint, a cycle), because such an answer must
 * not be sent as if nothing were missing.
 */
import { nameAndMessageOf } from "../../base/error.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { codecOf, shownAs } from "../../codec/value-codec.ts";
import { fieldText } from "../../observe/words/field-text.ts";

/**
 * How many steps it may take to look at an answer. An object that occurs in several places is written out in each, so a
 * few objects can be an endless text.
 */
const stepsMax = 50_000_000;
/** JSON writes `null` for each empty place of an array, and a few bytes can describe billions of them. */
const emptyPlacesMax = 10_000;

/** Of the value that is looked at: the objects that contain it, from the root on. Empty between calls. */
const ancestors: object[] = [];
let stepsLeft = 0;

/** What JSON would lose of the value, in words that begin with its path; undefined if nothing. */
export function findLoss(value: unknown, maxDepth: number): string | undefined {
  stepsLeft = stepsMax;
  const loss = typeof value === "object" && value !== null ? lossOfObject(value, maxDepth) : lossOfPrimitive(value);
  ancestors.length = 0;
  return loss === undefined ? undefined : `answer${loss}`;
}

function lossOfPrimitive(value: unknown): string | undefined {
  if (typeof value === "number") return Number.isFinite(value) ? undefined : ` is ${value}`;
  if (typeof value === "bigint") return " is a bigint";
  return typeof value === "function" || typeof value === "symbol" ? ` is a ${typeof value}` : undefined;
}

function lossOfObject(value: object, maxDepth: number): string | undefined {
  if (ancestors.length >= maxDepth) return ` is nested deeper than ${maxDepth}`;
  if (ancestors.includes(value)) return " contains itself";
  if (codecOf(value) !== undefined || value instanceof Date) return lossOfConverted(value, maxDepth);
  const prototype: unknown = Object.getPrototypeOf(value);
  const isArray = Array.isArray(value);
  if (!isArray && prototype !== Object.prototype && prototype !== null)
    return refAddress(value) === undefined ? ` is ${nameOf(value)}` : undefined;
  const keys = Object.keys(value);
  if (isArray && keys.length !== value.length) {
    if (keys.length > value.length || !isIndex(keys.at(-1))) return ` has the property ${JSON.stringify(keys.at(-1))}`;
    if (value.length - keys.length > emptyPlacesMax) return ` has ${value.length - keys.length} empty places`;
  }
  if ((stepsLeft -= keys.length + ancestors.length) < 0) return " has too many parts";
  ancestors.push(value);
  for (const key of keys) {
    const part = (value as Record<string, unknown>)[key];
    const loss = typeof part === "object" && part !== null ? lossOfObject(part, maxDepth) : lossOfPrimitive(part);
    if (loss !== undefined) return `${isArray ? `[${key}]` : fieldText(key)}${loss}`;
  }
  ancestors.pop();
  return undefined;
}

/** Of a value that says itself what it is in JSON. */
function lossOfConverted(value: object, maxDepth: number): string | undefined {
  const { toJSON } = value as { toJSON?: unknown };
  if (typeof toJSON !== "function") return ` is ${nameOf(value)}, which has no method toJSON`;
  let converted: unknown;
  try {
    converted = toJSON.call(value);
  } catch (error) {
    return ` is ${nameOf(value)}, whose method toJSON threw ${nameAndMessageOf(error)}`;
  }
  if (value instanceof Date) return converted === null ? " is an invalid Date" : undefined;
  return typeof converted === "object" && converted !== null
    ? lossOfObject(converted, maxDepth)
    : lossOfPrimitive(converted);
}

/** The own keys of an array begin with its indexes. */
function isIndex(key: string | undefined): boolean {
  return key === undefined || /^\d+$/.test(key);
}

function nameOf(value: object): string {
  const { constructor } = Object.getPrototypeOf(value) as { readonly constructor?: { readonly name?: string } };
  const name = shownAs(value)?.name ?? constructor?.name ?? "object";
  return `${/^[AEIOU]/.test(name) ? "an" : "a"} ${name}`;
}
