/** Enumerates what an object holds. Searches through many objects use `visitChildren`, because labels cost most of the time of `childrenOfObject`. */
import { refAddress } from "../../codec/ref-value.ts";
import { shownAs } from "../../codec/value-codec.ts";
import { classOfInstance } from "./class-registry.ts";
import { asRecovered } from "./encoded-values.ts";
import { childrenOfValue } from "../../codec/value-path.ts";

/** Whether the value is an object that can hold others. A ref stands for its address. */
export function canHaveChildren(value: unknown): value is object {
  return typeof value === "object" && value !== null && refAddress(value) === undefined;
}

/** An object's children with their labels, private fields included; of a value that is encoded, what it is stored as. */
export function* childrenOfObject(given: object): Iterable<[string, unknown]> {
  const object = asRecovered(given);
  const shown = shownAs(object);
  if (shown !== undefined) return yield [".encoded", shown.encoded];
  yield* childrenOfValue(object);
  for (const { info } of classOfInstance(object)?.withPrivates ?? []) {
    const { names, labels = names } = info!.privates!;
    const values = info!.privates!.get(object);
    for (let i = 0; i < values.length; i++) yield [`.${labels[i]!}`, values[i]];
  }
}

/** Calls `visit` with each name, key and value that would be stored with the object. Volatile fields are left out, and getters do not run. */
export function visitChildren(given: object, visit: (child: unknown) => void): void {
  const object = asRecovered(given);
  const shown = shownAs(object);
  if (shown !== undefined) return visit(shown.encoded);
  if (ArrayBuffer.isView(object)) return visit(object.buffer);
  if (Array.isArray(object)) {
    const elements = Object.values(object);
    // An array with holes is read like an object, with its indexes.
    if (elements.length === object.length) return elements.forEach((element) => visit(element));
  } else if (object instanceof Map) {
    for (const [key, value] of Map.prototype.entries.call(object)) {
      visit(key);
      visit(value);
    }
  } else if (object instanceof Set) for (const value of Set.prototype.values.call(object)) visit(value);
  const record = classOfInstance(object);
  for (const name of Object.getOwnPropertyNames(object)) {
    if (record?.volatiles.has(name) === true) continue;
    visit(name);
    visit(Object.getOwnPropertyDescriptor(object, name)!.value);
  }
  for (const { info } of record?.withPrivates ?? []) for (const value of info!.privates!.get(object)) visit(value);
}

/** The objects among `roots` and those that they reach, breadth first. An object is listed even if `enters` keeps the search out of it. */
export function reachedObjects(roots: Iterable<unknown>, enters: (object: object) => boolean): ReadonlySet<object> {
  const reached = new Set<object>();
  const add = (value: unknown): void => {
    if (canHaveChildren(value)) reached.add(value);
  };
  for (const root of roots) add(root);
  // The loop also visits the objects that it adds.
  for (const object of reached) if (enters(object)) visitChildren(object, add);
  return reached;
}
