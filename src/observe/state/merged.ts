/** Merges the answers that the parts of a node give to the same request. */

/** For the fields that need more than the usual rule. Each gets the values of the parts that have one. */
export type MergeRules<T> = { readonly [K in keyof T]?: (values: NonNullable<T[K]>[]) => T[K] };

/**
 * Numbers are added, lists are joined without repeating a text, true wins over false, and objects are merged field by
 * field. For strings, the first value is taken.
 */
export function merged<T extends object>(answers: readonly T[], rules: MergeRules<T> = {}): T {
  const whole: Partial<T> = {};
  for (const field of new Set(answers.flatMap((answer) => Object.keys(answer) as (keyof T)[]))) {
    const all = answers.map((answer) => answer[field]);
    const values = all.filter((value) => value !== undefined && value !== null) as NonNullable<T[keyof T]>[];
    whole[field] = values.length === 0 ? all.find((value) => value === null) : (rules[field] ?? usual)(values);
  }
  return whole as T;
}

function usual<V>(values: V[]): V {
  const [first] = values;
  if (typeof first === "number") return (values as number[]).reduce((sum, value) => sum + value) as V;
  if (typeof first === "boolean") return values.includes(true as V) as V;
  if (Array.isArray(first)) return [...new Set(values.flat())] as V;
  return typeof first === "object" ? (merged(values as object[]) as V) : first!;
}

export function firstValue<V>(values: V[]): V {
  return values[0]!;
}

export function maxOf(values: number[]): number {
  return Math.max(...values);
}

export function minOf(values: number[]): number {
  return Math.min(...values);
}

/** A rule for lists: entries with the same key are merged. */
export function joinedBy<T extends object>(
  keyOf: (entry: T) => string,
  rules?: MergeRules<T>,
): (lists: (readonly T[])[]) => T[] {
  return (lists) => Array.from(Map.groupBy(lists.flat(), keyOf).values(), (entries) => merged(entries, rules));
}
