/**
 * Stage 1 of a generated model: small values for a type. The inputs are the type as a shape (shapes.ts), the name of the
 * parameter, and hints.
 *
 * The values should collide with each other and pass the first checks of a handler. So, like the dictionary of a fuzzer,
 * the hints supply values from the state, from earlier calls and answers, and from the handler's literals.
 */
import { isKnown, type ValueShape } from "./shapes.ts";

/** A string or a number, with the name of the parameter or the path of the field where it was seen. */
export interface SeenValue {
  readonly where: string;
  readonly value: unknown;
}

export interface Hints {
  /** Keys in the state, and the arguments and answers of earlier calls. */
  readonly keys: readonly SeenValue[];
  /** The numbers in the state. */
  readonly amounts: readonly number[];
  /** The literals in the handler. */
  readonly literals: readonly unknown[];
}

export const noHints: Hints = { keys: [], amounts: [], literals: [] };

/** `SeenValue.where` begins with this name for the values in an answer. */
export const answerRoot = "answer";

/** The strings that are invented when the hints have none. Two of a kind are enough for both equal and unequal arguments. */
export const inventedPeople: readonly string[] = ["ann", "ben"];
export const inventedThings: readonly string[] = ["a", "b"];

const maxStrings = 5;
const maxNumbers = 6;
/** The limit for the values of one tuple, object or union. */
const maxCompounds = 12;
/** How many values are taken from one source of hints, so that no source crowds out the others. */
const maxPerSource = 2;
/** Longer strings are prose, not keys. */
const maxKeyLength = 40;
/** Larger numbers are timestamps, or would keep a loop busy. */
export const maxAmount = 1_000_000;
/** An amount that is enough to pay for anything in a small model. */
const ampleAmount = 100;

const personName =
  /who|user|customer|account|owner|buyer|seller|bidder|guest|member|player|voter|mail|^(?:name|from|to|by)$/i;
const identifierName = /^id$|Id$|ID$|_id$|^(?:index|number|ticket|token|handle)$/;

/** Returns the most promising values first. `name` is the name of the parameter or property. */
export function valuesOfShape(shape: ValueShape, name: string, hints: Hints): unknown[] {
  const valuesOf = (inner: ValueShape): unknown[] => valuesOfShape(inner, name, hints);
  switch (shape.kind) {
    case "string":
      return stringsFor(name, hints);
    case "number":
      return numbersFor(name, shape.limits ?? [], hints);
    case "one of":
      return [...shape.values];
    case "array":
      return isKnown(shape.item) ? valuesOf(shape.item).map((item) => [item]) : [[]];
    case "tuple":
      return combinations(shape.items.map(valuesOf), maxCompounds);
    case "object": {
      const fields = Object.entries(shape.fields);
      const lists = fields.map(([key, field]) => valuesOfShape(field, key, hints));
      return combinations(lists, maxCompounds).map((values) =>
        Object.fromEntries(fields.map(([key], at) => [key, values[at]])),
      );
    }
    case "union":
      return roundRobin(shape.options.map(valuesOf));
    case "unknown":
      return [];
  }
}

/** Takes values from the lists in turn. Each list gives at least one, so that every branch of a union is tried. */
function roundRobin(lists: readonly (readonly unknown[])[]): unknown[] {
  const rounds = Array.from({ length: maxCompounds }, (_, at) => lists.flatMap((list) => list.slice(at, at + 1)));
  return rounds.flat().slice(0, Math.max(maxCompounds, lists.length));
}

export function stringsFor(name: string, { keys, literals }: Hints): string[] {
  const [firstInvented, secondInvented] = personName.test(name) ? inventedPeople : inventedThings;
  const seen = keys.flatMap(({ where, value }) =>
    typeof value === "string" && value.length <= maxKeyLength ? [{ where, value }] : [],
  );
  // `orderId` probably names a key of `orders`, and a bare `id` something that an earlier call has returned.
  const stem = name.toLowerCase().replace(/_?id$/, "") || answerRoot;
  const related = distinct(seen.filter(({ where }) => where.toLowerCase().includes(stem)).map(({ value }) => value));
  const others = distinct([...literals, ...seen.map(({ value }) => value)]).filter(
    (each): each is string => typeof each === "string" && each !== "",
  );
  // A string of the program is more likely to fit than one that was invented for another parameter.
  const ofProgram = others.filter((each) => !inventedPeople.includes(each) && !inventedThings.includes(each));
  const ranked = distinct([...related.slice(0, maxPerSource), ...ofProgram.slice(0, 1), firstInvented!, ...others]);
  // The last position is reserved for a string that is probably not in the state yet.
  return distinct([...ranked.slice(0, maxStrings - 1), secondInvented!, ...ranked]).slice(0, maxStrings);
}

function numbersFor(name: string, limits: readonly number[], { keys, amounts, literals }: Hints): number[] {
  const ids = usableNumbers(keys.map(({ value }) => value)).slice(0, maxPerSource);
  // Counters of ids begin at 1 or at 0.
  if (identifierName.test(name)) return distinct([...ids, 1, 2, 0]);
  // These are boundary values: an amount that equals a balance or a limit can be taken once, but not twice.
  const boundaries = usableNumbers([...amounts, ...literals, ...limits]).sort((a, b) => b - a);
  const largest = boundaries.slice(0, maxPerSource);
  const smallest = boundaries.slice(-maxPerSource);
  const ample = boundaries.some((each) => each >= ampleAmount) ? [] : [ampleAmount];
  return distinct([1, ...largest, ...ample, ...smallest, ...ids]).slice(0, maxNumbers);
}

function usableNumbers(values: readonly unknown[]): number[] {
  return distinct(values).filter((each): each is number => typeof each === "number" && each >= 1 && each <= maxAmount);
}

function distinct<T>(values: readonly T[]): T[] {
  return [...new Set(values)];
}

/** The first `max` elements of the Cartesian product in breadth-first order, so combinations of early values come first. */
export function combinations(lists: readonly (readonly unknown[])[], max: number): unknown[][] {
  if (lists.some((list) => list.length === 0)) return [];
  const found: number[][] = [lists.map(() => 0)];
  const seen = new Set<string>();
  for (const indexes of found)
    for (let at = 0; at < lists.length && found.length < max; at++) {
      const next = indexes.with(at, indexes[at]! + 1);
      if (next[at]! >= lists[at]!.length || seen.has(next.join())) continue;
      seen.add(next.join());
      found.push(next);
    }
  return found.map((indexes) => indexes.map((index, at) => lists[at]![index]));
}
