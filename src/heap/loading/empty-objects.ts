/**
 * Makes the objects whose content is read later. For a constant, the program already has the object. Instances of plain
 * classes get room for their properties and for the heap's hidden fields (objects/mark.ts). An object from
 * `Object.create` has room for only four; the others go into separate memory, which is allocated twice before all fit.
 * At 10^6 objects, that is 64 MB used for nothing. Therefore the instances are made by a function: the engine gives
 * them as much room as its first few instances used.
 */
import { makeBare } from "../classes/bare-instances.ts";
import { mark } from "../objects/mark.ts";
import { setOwn } from "../objects/own-properties.ts";
import type { Shape } from "../objects/shapes.ts";

type Instances = new (isFull: boolean) => object;

/** After this many objects of one shape, it is worth making a function for them. */
const worthwhile = 256;
/** How many filled instances are made to train the engine's slack tracking, which examines the first eight. */
const shownToEngine = 16;
/**
 * A `{}` that gets more properties becomes a hash table, so such plain objects are made like instances. With 40 properties
 * they take 400 bytes instead of 1,650.
 */
const maxLiteralKeys = 12;

export class EmptyObjects {
  /** How many objects were made, by number of the shape. */
  readonly #made: number[] = [];
  readonly #instances: (Instances | undefined)[] = [];

  make(shape: Shape): object {
    const { kind, record, constant } = shape;
    if (constant?.object !== undefined) return constant.object;
    if (record !== undefined) return record.isPlain ? this.#instance(shape, record.type.prototype) : makeBare(record);
    switch (kind) {
      case "denseArray":
      case "array":
        return [];
      case "map":
        return new Map();
      case "set":
        return new Set();
      case "date":
        return new Date(0);
      case "regexp":
        return new RegExp("");
      case "nullObject":
      case "nullDictionary":
        return Object.create(null) as object;
      default:
        return shape.keys.length > maxLiteralKeys ? this.#instance(shape, Object.prototype) : {};
    }
  }

  #instance(shape: Shape, prototype: object): object {
    const Instance = this.#instances[shape.number];
    if (Instance !== undefined) return new Instance(false);
    const made = (this.#made[shape.number] ?? 0) + 1;
    this.#made[shape.number] = made;
    if (made === worthwhile) this.#instances[shape.number] = instancesFor(shape, prototype);
    return Object.create(prototype) as object;
  }
}

function instancesFor(shape: Shape, prototype: object): Instances {
  // The engine counts the properties that a constructor could set, and begins with room for so many and eight more.
  const Instance = function (this: Record<string, number>, isFull: boolean) {
    if (!isFull) return;
    this["a"] = this["b"] = this["c"] = this["d"] = this["e"] = this["f"] = this["g"] = this["h"] = 0;
    this["i"] = this["j"] = this["k"] = this["l"] = this["m"] = this["n"] = this["o"] = this["p"] = 0;
  } as unknown as Instances;
  Instance.prototype = prototype;
  for (let i = 0; i < shownToEngine; i++) {
    const shown = new Instance(false);
    for (const key of shape.keys) setOwn(shown, key, 0);
    mark(shown, 0, shape);
  }
  return Instance;
}

/**
 * Whether assignments alone can fill an empty object of this shape, because no inherited, hidden or private member is
 * in the way.
 */
export function fillsPlainly(shape: Shape): boolean {
  shape.fillsPlainly ??= hasOnlyPlainFields(shape);
  return shape.fillsPlainly;
}

function hasOnlyPlainFields({ kind, record, keys, attributes, prototype, hasPrivates }: Shape): boolean {
  const isBare = record === undefined ? kind === "object" || kind === "nullObject" : record.isPlain;
  return isBare && attributes === "" && !hasPrivates && keys.every((key) => prototype === null || !(key in prototype));
}
