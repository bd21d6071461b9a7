/**
 * Finds the classes that a name in the log may mean if no class has exactly that name: a class may have moved to another
 * module, its package may have got a name, or another compiler may spell it differently. Rules are tried in order, and the
 * first one that finds anything counts.
 *
 * A name has the form `package/module#Class`. The class that holds an encoded value (encoded-values.ts) is called
 * `persistent(NAME)`.
 */
import { splitClassName } from "../../base/frame-class.ts";
import { isContentName, shortTypeName } from "../../codec/value-codec.ts";
import { type ClassRecord, shortName } from "./class-record.ts";

export type ClassesByName = ReadonlyMap<string, readonly ClassRecord[]>;

/** `functions`: the constructor functions. */
export function candidatesFor(name: string, classes: ClassesByName, functions: ClassesByName): readonly ClassRecord[] {
  return firstFound(
    () => (isContentName(name) ? sameContent(name, classes) : moved(name, classes)),
    // The package has got a name since: `app#Shop` is `shop/app#Shop` then.
    () => [...classes.values()].flat().filter(({ compiledName }) => compiledName.endsWith(`/${name}`)),
    () => moved(name, functions),
    () => moved(withOtherUnderline(name), classes),
  );
}

/** The same for a name whose ending may have changed, such as the hash in the name of a class of call frames. */
export function candidatesWithoutEnding(
  name: string,
  ending: RegExp,
  classes: readonly ClassRecord[],
): readonly ClassRecord[] {
  const stem = name.replace(ending, "");
  const stemOf = (record: ClassRecord): string => record.name.replace(ending, "");
  const [, last] = splitClassName(stem);
  return firstFound(
    () => classes.filter((each) => stemOf(each) === stem),
    () =>
      classes.filter(
        (each) => splitClassName(stemOf(each))[1] === last && packageOf(each.compiledName) === packageOf(name),
      ),
    () => classes.filter((each) => stemOf(each).endsWith(`/${stem}`)),
  );
}

function firstFound(...rules: readonly (() => readonly ClassRecord[])[]): readonly ClassRecord[] {
  for (const rule of rules) {
    const found = rule();
    if (found.length > 0) return found;
  }
  return [];
}

/** Classes of the same package whose own name, or `persistentName`, has the same last part. */
export function moved(name: string, classes: ClassesByName): readonly ClassRecord[] {
  const last = shortName(name);
  if (last === name) return [];
  const namesakes = [...classes].flatMap(([other, records]) => (shortName(other) === last ? records : []));
  return namesakes.filter(({ compiledName }) => packageOf(compiledName) === packageOf(name));
}

/**
 * Classes of encoded values with the same last part. Their packages do not count: two nodes may have the same class from
 * different places.
 */
function sameContent(name: string, classes: ClassesByName): readonly ClassRecord[] {
  const short = shortTypeName(name);
  return [...classes].flatMap(([other, records]) =>
    isContentName(other) && shortTypeName(other) === short ? records : [],
  );
}

/** For older targets, esbuild calls a class `_Shop` that is `Shop` otherwise. */
function withOtherUnderline(name: string): string {
  const last = shortName(name);
  return name.slice(0, name.length - last.length) + (last.startsWith("_") ? last.slice(1) : `_${last}`);
}

export function packageOf(name: string): string {
  const pieces = name.split("/");
  return name.startsWith("@") ? pieces.slice(0, 2).join("/") : pieces[0]!;
}
