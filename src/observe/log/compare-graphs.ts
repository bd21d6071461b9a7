/**
 * Compares two object graphs that have no object in common: a breadth-first walk pairs the objects of the same class at the same
 * path. The log (describe-visits.ts) and the model checker (check/node/state-difference.ts) put the pairs into their own words.
 */
import { fieldsOf, isArrayKey } from "../format/view.ts";
import { type GraphStep, stepText } from "../state/graph-paths.ts";
import { canHaveChildren } from "../../heap/classes/children.ts";

export interface PairingRules {
  /**
   * If true, a pair stands for one object at two times. An object then has only one partner, and array items that may have moved
   * have none. Otherwise any two objects at the same path are a pair.
   */
  readonly tracksIdentity: boolean;
  /** Objects are a pair only if this is the same for both. Default: their prototype. */
  classOf?(object: object): unknown;
  /** Whether the walk stays out of an object. */
  isOpaque(object: object): boolean;
  /** Array items that have moved, and objects that are keys of a Map or Set, are recognised by this text. */
  textOf(value: unknown): string;
}

export interface ChildValue {
  readonly step: GraphStep;
  readonly value: unknown;
}

/** A field, item or entry. One side is undefined if it was added or removed. */
export interface ChildMatch {
  readonly before: ChildValue | undefined;
  readonly after: ChildValue | undefined;
  /** The pair of the earlier value. With `tracksIdentity`, it may have been made at another path, and with another partner. */
  readonly pair?: ObjectPair | undefined;
}

export interface ObjectPair {
  readonly path: string;
  readonly earlier: object;
  readonly later: object;
  readonly children: ChildMatch[];
}

/** Returns the pairs, beginning with that of the roots, whose path is `name`. */
export function compareGraphs(name: string, root: object, laterRoot: object, rules: PairingRules): ObjectPair[] {
  const pairs: ObjectPair[] = [{ path: name, earlier: root, later: laterRoot, children: [] }];
  const pairsByEarlier = new Map<object, readonly ObjectPair[]>([[root, [...pairs]]]);
  const { classOf = Object.getPrototypeOf } = rules;

  function pairOf(
    path: string,
    { value: earlier }: ChildValue,
    { step, value: later }: ChildValue,
  ): ObjectPair | undefined {
    if (!canHaveChildren(earlier) || !canHaveChildren(later)) return undefined;
    const others = pairsByEarlier.get(earlier) ?? [];
    const known = others.find((pair) => rules.tracksIdentity || pair.later === later);
    if (known !== undefined || classOf(earlier) !== classOf(later)) return known;
    const pair: ObjectPair = { path: path + stepText(step), earlier, later, children: [] };
    pairsByEarlier.set(earlier, [...others, pair]);
    pairs.push(pair);
    return pair;
  }

  // The loop also visits the pairs that it adds.
  for (const { path, earlier, later, children } of pairs) {
    if (rules.isOpaque(later)) continue;
    const laterIndexOf = Array.isArray(earlier) ? alignItems(earlier, later as unknown[], rules) : undefined;
    const unmatched = childrenById(later, rules);
    for (const [id, before] of childrenById(earlier, rules)) {
      const laterId = typeof id === "number" ? laterIndexOf!(id) : id;
      const after = unmatched.get(laterId);
      unmatched.delete(laterId);
      children.push({ before, after, pair: after && pairOf(path, before, after) });
    }
    for (const after of unmatched.values()) children.push({ before: undefined, after });
  }
  return pairs;
}

/** The id of an array's item is its index. All other ids are texts. */
function childrenById(object: object, { textOf }: PairingRules): Map<string | number, ChildValue> {
  const children = new Map<string | number, ChildValue>();
  if (object instanceof Map || object instanceof Set) {
    // Keys that look alike are matched in their order.
    const counts = new Map<string, number>();
    for (const [key, value] of object.entries()) {
      const text = typeof key === "object" ? textOf(key) : `${typeof key} ${String(key)}`;
      const count = counts.get(text) ?? 0;
      counts.set(text, count + 1);
      children.set(`${count} ${text}`, { step: { kind: object instanceof Map ? "key" : "item", key }, value });
    }
  }
  for (const [key, value] of ArrayBuffer.isView(object) ? [["buffer", object.buffer] as const] : fieldsOf(object)) {
    if (Array.isArray(object) && isArrayKey(key)) children.set(Number(key), { step: { kind: "index", key }, value });
    else children.set(`.${key}`, { step: { kind: "field", key }, value });
  }
  return children;
}

/** Returns a function from an item's earlier index to its later one, or to -1. Items behind an insertion or removal have moved. */
function alignItems(
  earlier: readonly unknown[],
  later: readonly unknown[],
  rules: PairingRules,
): (at: number) => number {
  const shift = later.length - earlier.length;
  if (shift === 0) return (at) => at;
  const areAlike = (at: number, laterAt: number): boolean =>
    at in earlier && laterAt in later && rules.textOf(earlier[at]) === rules.textOf(later[laterAt]);
  let firstDifference = 0;
  while (areAlike(firstDifference, firstDifference)) firstDifference++;
  const firstMoved = firstDifference + Math.max(0, -shift);
  const hasMoved = (at: number): boolean => at >= firstMoved && areAlike(at, at + shift);
  if (!rules.tracksIdentity && earlier.some((_, at) => at >= firstMoved && !hasMoved(at))) return (at) => at;
  return (at) => (at < firstDifference ? at : hasMoved(at) ? at + shift : -1);
}
