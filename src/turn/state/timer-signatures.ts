/** Tells whether two timers make the same call. Their arguments are compared by value, because a start makes them anew. */
import { refAddress } from "../../codec/ref-value.ts";
import { canHaveChildren, visitChildren } from "../../heap/classes/children.ts";
import type { TimerState } from "./node-state.ts";

const maxDepth = 20;
const objectNumbers = new WeakMap<object, number>();
let lastObjectNumber = 0;

/** Equal for timers with the same method and arguments. An argument of more than `maxValues` values is compared by identity. */
export function signatureOf({ method, args }: TimerState, maxValues: number): string {
  let left = 0;
  const textOf = (value: unknown, depth: number): string => {
    left--;
    if (typeof value !== "object" || value === null) return `${typeof value} ${JSON.stringify(String(value))}`;
    if (value instanceof Date) return `date ${value.getTime()}`;
    if (value instanceof RegExp) return `pattern ${JSON.stringify([value.source, value.flags])}`;
    if (!canHaveChildren(value)) return refAddress(value)!;
    if (left < 0 || depth === 0 || value instanceof ArrayBuffer) return `object ${numberOf(value)}`;
    const prototype: object | null = Object.getPrototypeOf(value);
    const parts: string[] = [];
    const add = (child: unknown): void => void (left >= 0 && parts.push(textOf(child, depth - 1)));
    if (prototype === Object.prototype)
      for (const key of Object.keys(value).sort()) add([key, Reflect.get(value, key)]);
    else if (value instanceof Map || value instanceof Set || Array.isArray(value))
      for (const entry of value as Iterable<unknown>) add(entry);
    else visitChildren(value, add);
    return `${prototype && numberOf(prototype)}{${parts}}`;
  };
  const texts = args.map((arg) => {
    left = maxValues;
    const text = textOf(arg, maxDepth);
    return left < 0 ? `object ${numberOf(arg as object)}` : text;
  });
  return `${method} ${texts}`;
}

function numberOf(object: object): number {
  return objectNumbers.getOrInsertComputed(object, () => ++lastObjectNumber);
}
