/**
 * A defence against prototype injection. Remembers objects that got another prototype because a property of data was
 * called `__proto__`: `Object.assign(target, data)` and `target[name] = value` change the prototype then. Data may come
 * from a caller, who must not decide what an object inherits, so such a *turned* object is neither stored nor sent. A
 * prototype that the program sets itself, with `target.__proto__ = …` or Object.setPrototypeOf, is accepted. The heap
 * notices the writes.
 */

/** The prototype that an object had before a write with a computed name that may have been `__proto__`. */
const before = new WeakMap<object, object | null>();
let isUsed = false;

/** Call it before a write with a computed name that may be `__proto__`. The object must not be a proxy. */
export function noteComputedName(object: object): void {
  if (before.has(object)) return;
  before.set(object, Object.getPrototypeOf(object) as object | null);
  isUsed = true;
}

/** Notes that the program itself sets the object's prototype, so any earlier change no longer matters. */
export function noteIntendedPrototype(object: object): void {
  if (isUsed) before.delete(object);
}

/** Whether a property that was called `__proto__` has changed the object's prototype. */
export function wasTurnedByName(object: object): boolean {
  if (!isUsed) return false;
  const prototype = before.get(object);
  return prototype !== undefined && prototype !== Object.getPrototypeOf(object);
}

/** Whether this is the prototype that the object had before such a property may have changed it. */
export function hadPrototype(object: object, prototype: unknown): boolean {
  return isUsed && before.has(object) && before.get(object) === prototype;
}

export const turnedByName = "an object whose prototype a property called `__proto__` has changed";

export const checkNames =
  "Names in data from callers may be `__proto__` or `constructor`. Copy such data with `{ ...data }`, keep it in a Map, or refuse these names.";
