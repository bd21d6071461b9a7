/** Converts a value of the program to plain JSON data, for the results of `query` and the rows of lists. */
import { MaceKenError } from "../../base/error.ts";
import { builtInOf } from "../../codec/built-in.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { isContentName, shownAs } from "../../codec/value-codec.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { deepest, fieldsOf } from "./view.ts";

/**
 * What JSON shows of a value: dates, bigints and refs as texts, a Map as an object if its keys are texts and otherwise as
 * entries, a Set as a list. `unwrapsCodecs` shows a decimal as `"1.50"`, and not as `{ encoded: "1.50" }`.
 * Errors: MK_QUERY_FAILED for an object that contains itself, or is nested too deeply.
 */
export function plainOf(value: unknown, unwrapsCodecs = false, around: readonly object[] = []): unknown {
  if (typeof value === "bigint" || typeof value === "symbol" || typeof value === "function") return String(value);
  if (typeof value !== "object" || value === null) return value;
  const address = refAddress(value);
  if (address !== undefined) return address;
  const encoded = unwrapsCodecs ? encodedScalarOf(value) : undefined;
  if (encoded !== undefined) return plainOf(encoded);
  const kind = builtInOf(value);
  if (kind === "date") return Number.isNaN(Number(value)) ? null : (value as Date).toISOString();
  if (kind === "regexp") return String(value);
  if (kind === "arrayBuffer") return [...new Uint8Array(value as ArrayBuffer)];
  if (kind === "typedArray") return Array.from(value as Uint8Array, (each) => plainOf(each));
  if (around.includes(value) || around.length >= deepest)
    throw new MaceKenError(
      "MK_QUERY_FAILED",
      around.includes(value) ? "the result contains an object that contains itself" : "the result is nested too deeply",
      { remedy: "Ask for single fields: `.map(({ id, state }) => ({ id, state }))`." },
    );
  const inside = [...around, value];
  const plain = (each: unknown): unknown => plainOf(each, unwrapsCodecs, inside);
  if (Array.isArray(value)) return value.map(plain);
  if (value instanceof Set) return Array.from(value, plain);
  if (value instanceof Map) {
    const entries = Array.from(value as Map<unknown, unknown>, ([key, each]) => [key, plain(each)] as const);
    return entries.every(([key]) => typeof key === "string")
      ? Object.fromEntries(entries as [string, unknown][])
      : entries.map(([key, each]) => [plain(key), each]);
  }
  return Object.fromEntries(fieldsOf(value).map(([name, field]) => [name, plain(field)]));
}

/**
 * The text or other primitive that a value with a codec is stored as; undefined for all other objects. Without the program, a
 * stand-in has it as its only field.
 */
export function encodedScalarOf(value: object): unknown {
  const isStandIn = isContentName(classOfInstance(value)?.name ?? "");
  const encoded = (isStandIn ? (value as { readonly encoded: unknown }) : shownAs(value))?.encoded;
  return typeof encoded === "object" ? undefined : encoded;
}
