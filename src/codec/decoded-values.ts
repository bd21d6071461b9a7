/**
 * Puts decoded values where a graph of objects holds their encoded content. A message or a log is read completely
 * first, because contents may refer to each other. Then the contents are decoded, each after those that it refers to,
 * and every reference to one of them is replaced.
 */

type Replace = (value: unknown) => unknown;
/** Calls `replace` with each value that an object holds, and puts the result in its place. */
export type ReplaceIn = (object: object, replace: Replace) => void;
/** Maps each object that must be replaced to its replacement. */
export type ReplacedBy = Pick<ReadonlyMap<object, object>, "get" | "has">;

/**
 * Decodes the objects of `encoded` that can be reached from `starts`, and replaces every reference to them that can be
 * reached. `values` maps the contents that are already decoded to their values, and receives the new ones.
 */
export function decodeReachable(
  starts: Iterable<object>,
  encoded: ReadonlySet<object>,
  decode: (encoded: object) => object,
  replaceIn: ReplaceIn,
  values: ReplacedBy & { set(encoded: object, value: object): unknown },
): void {
  const seen = new Set<object>();
  const stack: object[] = [];
  const visit = (value: unknown): unknown => {
    if (typeof value === "object" && value !== null && !seen.has(value)) stack.push(value);
    return value;
  };
  const replace = replaceBy(values);
  for (const start of starts) {
    visit(start);
    for (let object = stack.at(-1); object !== undefined; object = stack.at(-1)) {
      const { length } = stack;
      if (!seen.has(object)) {
        seen.add(object);
        replaceIn(object, visit);
      }
      // Post-order: an object is decoded after everything that it refers to.
      if (stack.length > length) continue;
      stack.pop();
      if (values.has(object)) continue;
      replaceIn(object, replace);
      if (encoded.has(object)) values.set(object, decode(object));
    }
  }
  // A content that is part of a cycle was decoded before its own value existed, so replace the references again.
  for (const object of seen) replaceIn(object, replace);
}

/** Returns a function that maps a decoded content to its value, and returns anything else unchanged. */
export function replaceBy(values: ReplacedBy): Replace {
  return (value) => (typeof value === "object" && value !== null ? (values.get(value) ?? value) : value);
}

const { defineProperty } = Object;

/** Replaces the values of the named properties (array elements included), and the entries of a Map or Set. */
export function replaceInside(object: object, names: readonly string[], replace: Replace): void {
  if (object instanceof Map) replaceEntries(object, replace);
  else if (object instanceof Set) replaceMembers(object, replace);
  for (const name of names) {
    const before = (object as Record<string, unknown>)[name];
    const value = replace(before);
    if (!Object.is(value, before)) defineProperty(object, name, { value });
  }
}

function replaceEntries(map: Map<unknown, unknown>, replace: Replace): void {
  let hasNewKey = false;
  for (const [key, value] of Map.prototype.entries.call(map)) {
    hasNewKey ||= !Object.is(replace(key), key);
    const newValue = replace(value);
    if (!Object.is(newValue, value)) Map.prototype.set.call(map, key, newValue);
  }
  if (!hasNewKey) return;
  // All entries are inserted again, so that they keep their order.
  const entries = [...Map.prototype.entries.call(map)];
  Map.prototype.clear.call(map);
  for (const [key, value] of entries) Map.prototype.set.call(map, replace(key), value);
}

function replaceMembers(set: Set<unknown>, replace: Replace): void {
  const before = [...Set.prototype.values.call(set)];
  const members = before.map(replace);
  if (members.every((member, i) => Object.is(member, before[i]))) return;
  Set.prototype.clear.call(set);
  for (const member of members) Set.prototype.add.call(set, member);
}
