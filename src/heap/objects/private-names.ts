/**
 * Finds a class's private fields among those that were stored. The names are the same, unless a compiler keeps the
 * fields in variables: `_value2` may stand for `#value2`, or for a `#value` of the module's second class that has one.
 * Such a name is stored as `#value~2` (compile/classes/side-tables.ts). That name matches any field whose name differs
 * only in digits at the end. `#~2` stands for a minified variable: then only the order of the fields is known.
 */
import { MaceKenError } from "../../base/error.ts";
import { sameKeys } from "./shapes.ts";

/**
 * For each name that the class has now, the stored one with its value. Fields that are new or gone are left out. Errors:
 * MK_CLASS_AMBIGUOUS if several fields differ only in digits and their number has changed.
 */
export function matchPrivates(
  className: string,
  stored: readonly string[],
  now: readonly string[],
): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  if (sameKeys(stored, now) || !(stored.some(isUncertain) || now.some(isUncertain))) {
    for (const name of now) if (stored.includes(name)) found.set(name, name);
    return found;
  }
  const isUnnamed = [...stored, ...now].some((name) => name.startsWith("#~"));
  const before = byCertainPrefix(stored, isUnnamed);
  for (const [piece, names] of byCertainPrefix(now, isUnnamed)) {
    const old = before.get(piece) ?? [];
    if (!names.some(isUncertain) && !old.some(isUncertain)) {
      for (const name of names) if (old.includes(name)) found.set(name, name);
    } else if (old.length === names.length) names.forEach((name, i) => found.set(name, old[i]!));
    else if (old.length > 0) throw ambiguous(className, piece);
  }
  return found;
}

function isUncertain(name: string): boolean {
  return name.includes("~");
}

function byCertainPrefix(names: readonly string[], isUnnamed: boolean): ReadonlyMap<string, string[]> {
  if (isUnnamed) return Map.groupBy(names, (name) => (name.endsWith("?") ? "?" : ""));
  return Map.groupBy(names, (name) => name.replace(/~?_?\d*(\??)$/, "$1"));
}

function ambiguous(className: string, piece: string): MaceKenError {
  return new MaceKenError(
    "MK_CLASS_AMBIGUOUS",
    `the number of ${className}'s private fields${piece.length > 1 ? ` called ${piece}, with or without digits,` : ""} has changed, and the build of the program does not tell them apart`,
    {
      remedy:
        "Build the version that stored the data for target ES2022 or later and without minifying, and start it once. Then start this version, built in the same way.",
      details: { class: className, field: piece },
    },
  );
}
