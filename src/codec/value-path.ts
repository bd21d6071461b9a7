/**
 * Finds where a refused value is in a graph of values, and names the place as a person would write it: `pending[3].cb`.
 * Runs only after a refusal, so it may be slow. It does not decide what is refused.
 */
import { bigintText } from "../base/visible-text.ts";

export interface NamedPath {
  readonly path: string;
  /** What to do about any value that cannot be stored in this place. */
  readonly remedy?: string;
}

export interface RefusedPath extends NamedPath {
  readonly what: string;
}

const identifier = /^[A-Za-z_$][\w$]*$/;

interface Step {
  readonly value: unknown;
  readonly label: string;
  readonly parent: Step | undefined;
}

/**
 * The shortest path from `root`, called `name`, to `target`. `childrenOf` can add further places to search, such as
 * private fields.
 */
export function describePath(root: unknown, target: unknown, name: string, childrenOf = childrenOfValue): RefusedPath {
  for (const { value, ...named } of findPaths([[name, root]], (each) => Object.is(each, target), childrenOf))
    return { ...named, what: describeValue(value) };
  return { path: name, what: `or holds ${describeValue(target)}` };
}

/** Finds every reachable value that `isWanted`, each once, with a shortest path to it. */
export function* findPaths(
  roots: Iterable<readonly [label: string, value: unknown]>,
  isWanted: (value: unknown) => boolean,
  childrenOf = childrenOfValue,
): Iterable<NamedPath & { readonly value: unknown }> {
  const seen = new Set<unknown>();
  const queue: Step[] = [];
  for (const [label, value] of roots) queue.push({ value, label, parent: undefined });
  for (let at = 0; at < queue.length; at++) {
    const step = queue[at]!;
    const { value } = step;
    const inside = (typeof value === "object" && value !== null) || typeof value === "function";
    if (inside && seen.has(value)) continue;
    if (isWanted(value)) yield { ...pathOf(step), value };
    if (!inside) continue;
    seen.add(value);
    for (const [label, child] of childrenOf(value)) queue.push({ value: child, label, parent: step });
  }
}

/**
 * A class can define this method if people know its objects better by a name than by their path. The method gets the
 * steps from the object to the value, and names the whole path.
 */
export const namePath: unique symbol = Symbol("maceken.namePath");

/** A longer path is shortened to this many steps at either end. */
const shownSteps = 12;

function pathOf(step: Step): NamedPath {
  const labels: string[] = [];
  for (let at: Step | undefined = step; at !== undefined; at = at.parent) {
    const owner = (at === step ? null : at.value) as { [namePath]?: unknown } | null;
    const name = typeof owner === "object" ? owner?.[namePath] : undefined;
    if (typeof name === "function") return name.call(owner, shortened(labels.reverse())) as NamedPath;
    labels.push(at.label);
  }
  return { path: shortened(labels.reverse()).join("") };
}

function shortened(labels: readonly string[]): readonly string[] {
  return labels.length > 2 * shownSteps ? labels.toSpliced(shownSteps, labels.length - 2 * shownSteps, "…") : labels;
}

export function propertyLabel(key: string): string {
  if (identifier.test(key)) return `.${key}`;
  return /^\d+$/.test(key) ? `[${key}]` : `[${JSON.stringify(key)}]`;
}

/** False for an object that only has a Map or Set as its prototype. */
function hasSize(prototype: object, object: object): boolean {
  try {
    return Reflect.get(prototype, "size", object) !== undefined;
  } catch {
    return false;
  }
}

export function* childrenOfValue(object: object): Iterable<[label: string, value: unknown]> {
  if (object instanceof Map && hasSize(Map.prototype, object)) {
    for (const [key, value] of Map.prototype.entries.call(object)) {
      yield [`.keys(${shortLabel(key)})`, key];
      yield [`.get(${shortLabel(key)})`, value];
    }
  } else if (object instanceof Set && hasSize(Set.prototype, object)) {
    for (const value of Set.prototype.values.call(object)) yield [`.has(${shortLabel(value)})`, value];
  }
  if (ArrayBuffer.isView(object)) {
    yield [".buffer", object.buffer];
    return;
  }
  for (const key of Reflect.ownKeys(object)) {
    if (typeof key === "symbol") {
      yield [`[${String(key)}]`, key];
      continue;
    }
    const descriptor = Object.getOwnPropertyDescriptor(object, key)!;
    yield [propertyLabel(key), "value" in descriptor ? descriptor.value : (descriptor.get ?? descriptor.set)];
  }
}

export function shortLabel(key: unknown): string {
  if (typeof key === "string") return JSON.stringify(key.length > 40 ? `${key.slice(0, 40)}…` : key);
  if (typeof key === "object" && key !== null) return "…";
  if (typeof key === "bigint") return bigintText(key);
  return String(key);
}

const descriptions = new Map<object, string>();

/** Sets how error messages call instances of a class that users never named, and of its subclasses: `a timer`. */
export function describeAs(type: { readonly prototype: object }, text: string): void {
  descriptions.set(type.prototype, text);
}

function describeValue(value: unknown): string {
  switch (typeof value) {
    case "function":
      return /^class\b/.test(Function.prototype.toString.call(value)) ? `the class ${value.name}` : "a function";
    case "symbol":
      return "a symbol";
    case "object":
      if (value === null) return "null";
      if (value instanceof Promise) return "a promise";
      for (let at: unknown = value; typeof at === "object" && at !== null; at = Object.getPrototypeOf(at))
        if (descriptions.has(at)) return descriptions.get(at)!;
      return `an instance of ${nameOfClass(value) ?? "an unknown class"}`;
    default:
      return `a ${typeof value}`;
  }
}

/** Undefined for a class without a name. Some libraries keep the class in each value, not in the prototype. */
export function nameOfClass(value: object): string | undefined {
  const { constructor } = value as { constructor?: unknown };
  return typeof constructor === "function" && constructor.name !== "" ? constructor.name : undefined;
}
