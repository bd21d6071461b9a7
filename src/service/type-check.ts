/**
 * Checks a value against a declared type (argument-types.ts), in time that is linear in the value. A number must be finite,
 * and an object may have further properties. The value is only read.
 */
import type { Keyword, TypeEntry } from "../base/declared-types.ts";
import type { ArgumentType } from "./argument-types.ts";

/** It never quotes the value, which may be a secret. */
export interface TypeIssue {
  readonly path: readonly string[];
  readonly message: string;
}

/** A value that fits none of the `expected` types, or the way to one. */
type Misfit = WrongValue | Step;

interface WrongValue {
  readonly depth: 0;
  readonly expected: readonly ArgumentType[];
  readonly value: unknown;
}

interface Step {
  readonly depth: number;
  readonly key: string | number;
  readonly inner: Misfit;
}

export function findTypeIssue(type: ArgumentType, value: unknown): TypeIssue | undefined {
  if (typeof type === "string" && fitsKeyword(type, value)) return undefined;
  let misfit: Misfit | undefined;
  try {
    misfit = new TypeCheck().find(type, value, 0);
  } catch (error) {
    // Objects that refer to each other can form a longer chain than any limit on nesting lets through.
    if (error instanceof RangeError) return { path: [], message: "it is nested too deep" };
    throw error;
  }
  if (misfit === undefined) return undefined;
  const path: string[] = [];
  for (; "inner" in misfit; misfit = misfit.inner) path.push(String(misfit.key));
  const names = [...new Set(misfit.expected.flatMap(namesOf))];
  const shown = names.length > maxShownNames ? [...names.slice(0, maxShownNames), "…"] : names;
  return { path, message: `expected ${shown.join(" or ") || "nothing"}, got ${kindOf(misfit.value)}` };
}

const maxShownNames = 10;
/** Results are remembered from this cost or depth on. That bounds the work for unions, shared objects and cycles. */
const rememberedFrom = 32;

class TypeCheck {
  #steps = 0;
  readonly #known = new Map<ArgumentType, Map<object, Misfit | undefined>>();

  find(type: ArgumentType, value: unknown, depth: number): Misfit | undefined {
    const before = this.#steps++;
    if (typeof type === "string") return fitsKeyword(type, value) ? undefined : wrong(type, value);
    const { entry } = type;
    if (entry.kind === "literal") return value === entry.value ? undefined : wrong(type, value);
    if (entry.kind === "unread") return entry.rest === undefined ? undefined : this.find(entry.rest, value, depth);
    if (entry.kind === "union") {
      let best: Misfit | undefined;
      for (const member of entry.members) {
        const misfit = this.find(member, value, depth);
        if (misfit === undefined) return undefined;
        if (misfit.depth > 0) best = best === undefined ? misfit : moreTelling(best, misfit);
      }
      return best ?? wrong(type, value);
    }
    if (!fitsKind(entry, value)) return wrong(type, value);
    if (typeof value !== "object") return undefined;
    const known = this.#known.get(type);
    if (known?.has(value!)) return known.get(value!);
    // An object that contains itself fits unless another part of it does not.
    if (depth >= rememberedFrom) this.#remember(type, value!, undefined);
    const misfit = this.#findInside(entry, value!, depth + 1);
    if (depth >= rememberedFrom || this.#steps - before >= rememberedFrom) this.#remember(type, value!, misfit);
    return misfit;
  }

  #remember(type: ArgumentType, value: object, misfit: Misfit | undefined): void {
    this.#known.getOrInsertComputed(type, () => new Map()).set(value, misfit);
  }

  #findInside(entry: Container, value: object, depth: number): Misfit | undefined {
    if (entry.kind === "record") {
      const { names, items, rest } = entry;
      let found: Misfit | undefined;
      for (let at = 0; at < names.length; at++) {
        const misfit = below(names[at]!, this.find(items[at]!, propertyOf(value, names[at]!), depth));
        // A wrong tag shows best that another member of a union is meant.
        if (misfit !== undefined && isTag(misfit)) return misfit;
        found ??= misfit;
      }
      if (found !== undefined || rest === undefined) return found;
      for (const key of Object.keys(value)) {
        const misfit = names.includes(key) ? undefined : this.find(rest, propertyOf(value, key), depth);
        if (misfit !== undefined) return below(key, misfit);
      }
      return undefined;
    }
    const items = entry.kind === "array" ? entry.items : [];
    const elements = Array.isArray(value) ? value : [...(value as Iterable<unknown>)];
    for (let at = 0; at < Math.max(items.length, elements.length); at++) {
      const misfit = this.find(items[at] ?? entry.rest ?? never, elements[at], depth);
      if (misfit !== undefined) return below(at, misfit);
      // A few bytes can describe an array with billions of holes, so only its present elements are checked from here on.
      if (at >= items.length && !(at in elements))
        return this.#findInside(
          { kind: "record", names: items.map((_, i) => String(i)), items, rest: entry.rest },
          elements,
          depth,
        );
    }
    return undefined;
  }
}

type Container = Exclude<TypeEntry<ArgumentType>, { kind: "literal" | "union" | "unread" }>;

const never: ArgumentType = { entry: { kind: "union", members: [] } };

function wrong(type: ArgumentType, value: unknown): Misfit {
  return { depth: 0, expected: [type], value };
}

function below(key: string | number, inner: Misfit | undefined): Misfit | undefined {
  return inner && { depth: inner.depth + 1, key, inner };
}

/** What every object inherits, such as `toString`, does not count as its property. */
function propertyOf(object: object, name: string): unknown {
  return name in Object.prototype && !Object.hasOwn(object, name)
    ? undefined
    : (object as Record<string, unknown>)[name];
}

function fitsKeyword(type: Keyword, value: unknown): boolean {
  switch (type) {
    case "number":
      return Number.isFinite(value);
    case "null":
      return value === null;
    case "object":
      return typeof value === "object" && value !== null;
    case "Date":
      return value instanceof Date;
    case "Uint8Array":
      return value instanceof Uint8Array;
    default:
      return typeof value === type;
  }
}

function fitsKind(entry: Container, value: unknown): boolean {
  if (entry.kind !== "record")
    return entry.kind === "array" ? Array.isArray(value) : value instanceof (entry.kind === "Map" ? Map : Set);
  // In TypeScript, `{}` takes every value but null and undefined.
  if (entry.names.length === 0 && entry.rest === undefined) return value !== null && value !== undefined;
  return fitsKeyword("object", value) && !Array.isArray(value);
}

/** Whether an object has a wrong value where its type has one literal. */
function isTag(misfit: Misfit): misfit is Step & { readonly inner: WrongValue } {
  if (!("inner" in misfit && "expected" in misfit.inner)) return false;
  const [type] = misfit.inner.expected;
  return typeof type === "object" && type.entry.kind === "literal";
}

/** Of the reasons why two members of a union do not fit, the one that the caller has more likely meant. */
function moreTelling(first: Misfit, second: Misfit): Misfit {
  if (isTag(first) && isTag(second) && first.key === second.key) {
    const expected = [...new Set([...first.inner.expected, ...second.inner.expected])];
    return below(first.key, { depth: 0, expected, value: first.inner.value })!;
  }
  const rankOf = (misfit: Misfit): number => (isTag(misfit) ? 0 : misfit.depth);
  return rankOf(second) > rankOf(first) ? second : first;
}

function namesOf(type: ArgumentType): string[] {
  if (typeof type === "string") return [type];
  const { entry } = type;
  if (entry.kind === "literal") return [JSON.stringify(entry.value)];
  if (entry.kind === "union") return entry.members.flatMap(namesOf);
  if (entry.kind === "unread") return entry.rest === undefined ? [] : namesOf(entry.rest);
  return [entry.kind === "record" ? "object" : entry.kind];
}

function kindOf(value: unknown): string {
  if (value === undefined) return "nothing";
  if (value === null || (typeof value === "number" && !Number.isFinite(value))) return String(value);
  return Array.isArray(value) ? "an array" : typeof value === "object" ? "an object" : `a ${typeof value}`;
}
