/**
 * Volatile fields are never stored, but made again at every start. The compiler finds them (compile/classes/volatile-fields.ts)
 * and passes them to the class registry. This file only has the function that runs when a field is made.
 */

/**
 * Marks a field as volatile, for a cache or anything else that can be created again. The function runs when the object is constructed and again at
 * each start and after each sleep of its key, with `this` bound to the object. It cannot use `this.turn` then. Changes of the field are neither stored nor undone.
 * A key that may sleep also gets new values before the node repeats one of its handlers.
 *
 * Use it where the class declares the field, or in a statement of the constructor that uses no parameters or local variables. In any other function
 * the value is stored like any other, and the compiler prints a warning.
 *
 * It also declares that a variable of a module, or a static field, may be lost: `const prices = volatile(() => new Map())`. A turn that changes
 * any other gets MK_MODULE_WRITE.
 * @example
 * class Search extends Service {
 *   words = ["a", "b"];
 *   index = volatile(() => new Set(this.words));
 *   has(word: string) { return this.index.has(word); }
 * }
 */
export function volatile<T>(make: () => T): T {
  listener?.();
  const value = make();
  if (typeof value === "object" && value !== null) seeObject?.(value);
  return value;
}

let seeObject: ((object: object) => void) | undefined;

/** `see` gets each object that `volatile` makes from now on. */
export function watchVolatileObjects(see: (object: object) => void): void {
  seeObject = see;
}

let listener: (() => void) | undefined;

/** For the model checker, which names the lines of fields: `see` is called for each one that `run` makes. */
export function whileMakingVolatiles(see: () => void, run: () => void): void {
  listener = see;
  try {
    run();
  } finally {
    listener = undefined;
  }
}
