/**
 * Makes small values of a shape. They are meant to collide and to get past the first checks of a handler, so they come
 * from the state of the nodes, from earlier calls and answers, and from the handler's literals, before they are made up.
 */
import { isKnown, type ValueShape } from "./shapes.ts";

/** A text or a number, with the name of the parameter or the path of the field where it was seen. */
export interface SeenValue {
  readonly where: string;
  readonly value: unknown;
}

export interface Hints {
  /** Keys in the state, and the arguments and answers of earlier calls. */
  readonly keys: readonly SeenValue[];
  /** The numbers in the state. */
  readonly amounts: readonly number[];
  readonly literals: readonly unknown[];
}

export const noHints: Hints = { keys: [], amounts: [], literals: [] };

const mostTexts = 5;
/** Of one array, object or union. */
const mostValues = 12;
/** Larger numbers are times, or would keep a loop busy. */
const largestAmount = 1_000_000;
/** Pays for anything in a small world. */
const plenty = 100;

const person =
  /who|user|customer|account|owner|buyer|seller|bidder|guest|member|player|voter|mail|^(?:name|from|to|by)$/i;
const identifier = /^id$|Id$|ID$|_id$|^(?:index|number|ticket|token|handle)$/;

/** The most promising values first. `name`: that of the parameter or property. */
export function valuesOfShape(shape: ValueShape, name: string, hints: Hints): unknown[] {
  switch (shape.kind) {
    case "string":
      return texts(name, hints);
    case "number":
      return numbers(name, shape.limits ?? [], hints);
    case "one of":
      return [...shape.values];
    case "array":
      return isKnown(shape.item) ? valuesOfShape(shape.item, name, hints).map((item) => [item]) : [[]];
    case "tuple":
      return combinations(
        shape.items.map((item) => valuesOfShape(item, name, hints)),
        mostValues,
      );
    case "object": {
      const fields = Object.entries(shape.fields);
      return combinations(
        fields.map(([key, field]) => valuesOfShape(field, key, hints)),
        mostValues,
      ).map((values) => Object.fromEntries(fields.map(([key], at) => [key, values[at]])));
    }
    case "union": {
      const lists = shape.options.map((option) => valuesOfShape(option, name, hints));
      // Each branch gets at least one value.
      return Array.from({ length: mostValues }, (_, at) => lists.flatMap((list) => list.slice(at, at + 1)))
        .flat()
        .slice(0, Math.max(mostValues, lists.length));
    }
    case "unknown":
      return [];
  }
}

function texts(name: string, { keys, literals }: Hints): unknown[] {
  const [first, second] = person.test(name) ? ["ann", "ben"] : ["a", "b"];
  const seen = keys.filter(({ value }) => typeof value === "string" && value.length <= 40);
  const stem = name.toLowerCase().replace(/_?id$/, "") || "answer";
  const near = seen.filter(({ where }) => where.toLowerCase().includes(stem)).map(({ value }) => value);
  const other = [...new Set([...literals, ...seen.map(({ value }) => value)])].filter(
    (each) => typeof each === "string" && each !== "",
  );
  // What was made up for another kind of parameter, such as a person for a seat, comes later.
  const fitting = other.filter((each) => !/^(?:ann|ben|a|b)$/.test(each as string)).slice(0, 1);
  const best = [...new Set([...[...new Set(near)].slice(0, 2), ...fitting, first, ...other])];
  return [...new Set([...best.slice(0, mostTexts - 1), second, ...best])].slice(0, mostTexts);
}

function numbers(name: string, limits: readonly number[], { keys, amounts, literals }: Hints): number[] {
  const useful = (values: readonly unknown[]): number[] =>
    [...new Set(values)].filter(
      (each): each is number => typeof each === "number" && each >= 1 && each <= largestAmount,
    );
  const ids = useful(keys.map(({ value }) => value)).slice(0, 2);
  if (identifier.test(name)) return [...new Set([...ids, 1, 2, 0])];
  const reached = useful([...amounts, ...literals, ...limits]).sort((a, b) => b - a);
  const ample = reached[0] !== undefined && reached[0] >= plenty ? [] : [plenty];
  return [...new Set([1, ...reached.slice(0, 2), ...ample, ...reached.slice(-2), ...ids])].slice(0, 6);
}

/** One value of each list. Combinations of early values come first. */
export function combinations(lists: readonly (readonly unknown[])[], most: number): unknown[][] {
  if (lists.some((list) => list.length === 0)) return [];
  const found: number[][] = [lists.map(() => 0)];
  const seen = new Set<string>();
  for (const places of found)
    for (let at = 0; at < lists.length && found.length < most; at++) {
      const next = places.with(at, places[at]! + 1);
      if (next[at]! >= lists[at]!.length || seen.has(next.join())) continue;
      seen.add(next.join());
      found.push(next);
    }
  return found.map((places) => places.map((place, at) => lists[at]![place]));
}
