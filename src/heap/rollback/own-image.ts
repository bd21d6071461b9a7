/**
 * Keeps an object's own properties, private fields and prototype, and the value of a Date or RegExp, for a savepoint.
 * Unlike a before-image (changes/before-image.ts), it cannot rely on a shape: in the middle of a turn, an object may have
 * other keys than the log knows, and even properties that cannot be stored. Volatile fields are left out. K1.
 */
import { viewLength } from "../../codec/built-in.ts";
import { wasTurnedByName } from "../../codec/turned-objects.ts";
import { recompile } from "../changes/before-image.ts";
import type { ClassMembers, ClassRecord } from "../classes/class-record.ts";
import { classOfInstance } from "../classes/class-registry.ts";
import { isGenuine } from "../classes/genuine.ts";
import { isRedefined, noteGenuine, unusualness } from "../classes/unusual-objects.ts";
import { shapeIn, stateOf } from "../objects/mark.ts";
import { restoreUsual } from "../objects/own-before.ts";
import { nativeDefineProperty, nativeSetPrototypeOf, stackGetter } from "../objects/own-properties.ts";
import { hasKeys, type Shape } from "../objects/shapes.ts";

type Key = string | symbol;
type Fields = Record<Key, unknown>;
type Privates = NonNullable<ClassMembers["privates"]>;

/** The properties of a longer typed array are not stored (images/storable-shape.ts), so they are not kept either. */
const maxListedElements = 10_000;

export interface OwnImage {
  /** Returns false if a change cannot be reverted, such as freezing. The barrier allows those only for new objects. */
  restore(): boolean;
  /** Whether the heap has forgotten since that it must refuse the object's prototype. */
  readonly hasLostRefusal: boolean;
  readonly keyCount: number;
}

/** An object that still has its usual shape needs only its values. Full images took 3 % of a transaction in `bench tpcc`. */
export function takeImage(object: object): OwnImage {
  const shape = shapeIn(object);
  if (shape === undefined || !hasUsualShape(object, shape)) return new FullImage(object);
  const values = Object.values(object);
  const restore = (): boolean => {
    restoreUsual(object, values, shape);
    return true;
  };
  return { restore, hasLostRefusal: false, keyCount: values.length };
}

function hasUsualShape(object: object, { isUsual, hasPrivates, prototype, keys }: Shape): boolean {
  if (!isUsual || hasPrivates || isRedefined(object) || Object.getPrototypeOf(object) !== prototype) return false;
  const isDirty = stateOf(object) < 0;
  return hasKeys(object, keys) && !(isDirty && Object.getOwnPropertySymbols(object).length > 0);
}

class FullImage implements OwnImage {
  readonly #object: object;
  readonly #record: ClassRecord | undefined;
  readonly #prototype: object | null;
  readonly #wasExtensible: boolean;
  /** Whether the commit would have refused the object because its prototype was changed. */
  readonly #wasDisguised: boolean;
  readonly #keys: readonly Key[];
  readonly #properties: readonly PropertyDescriptor[];
  readonly #privates: readonly (readonly [Privates, unknown[]])[];
  readonly #restoreInternals: (() => void) | undefined;

  constructor(object: object) {
    const record = recordOf(object);
    this.#object = object;
    this.#record = record;
    this.#prototype = Object.getPrototypeOf(object) as object | null;
    this.#wasExtensible = Object.isExtensible(object);
    this.#wasDisguised = isDisguised(object);
    this.#keys = keysOf(object, record);
    this.#properties = this.#keys.map((key) => Object.getOwnPropertyDescriptor(object, key)!);
    this.#privates = privatesOf(object, record).map((privates) => [privates, privates.get(object)]);
    this.#restoreInternals = keepInternals(object);
  }

  restore(): boolean {
    const object = this.#object;
    if (Object.isExtensible(object) !== this.#wasExtensible) return false;
    if (Object.getPrototypeOf(object) !== this.#prototype) {
      nativeSetPrototypeOf(object, this.#prototype);
      noteGenuine(object);
    }
    try {
      this.#restoreProperties();
    } catch (error) {
      // The engine refuses to delete or redefine a property that is not configurable.
      if (error instanceof TypeError) return false;
      throw error;
    }
    this.#restoreInternals?.();
    for (const [privates, values] of this.#privates) privates.set(object, values);
    return true;
  }

  get keyCount(): number {
    return this.#keys.length;
  }

  get hasLostRefusal(): boolean {
    return this.#wasDisguised && !isDisguised(this.#object);
  }

  #restoreProperties(): void {
    const object = this.#object;
    const keys = this.#keys;
    const now = keysOf(object, this.#record);
    let inOrder = 0;
    while (inOrder < now.length && now[inOrder] === keys[inOrder]) inOrder++;
    const builtInKey = Array.isArray(object) ? "length" : object instanceof RegExp ? "lastIndex" : undefined;
    // Delete the last one first: the engine then keeps the object in its fast form.
    for (let i = now.length - 1; i >= inOrder; i--) if (now[i] !== builtInKey) delete (object as Fields)[now[i]!];
    for (let i = 0; i < keys.length; i++) nativeDefineProperty(object, keys[i]!, this.#properties[i]!);
  }
}

/** Calls `visit` with the values of the object's properties, elements and private fields. No getter runs. */
export function visitOwnValues(object: object, visit: (value: unknown) => void): void {
  const prototype: unknown = isRedefined(object) ? undefined : Object.getPrototypeOf(object);
  if (prototype === Object.prototype) {
    for (const key in object) visit((object as Fields)[key]);
    return;
  }
  if (prototype === Array.prototype) return Object.values(object).forEach(visit);
  const record = recordOf(object);
  if (prototype !== undefined && record?.base.kind === "object") {
    for (const key of Object.keys(object)) if (!record.omitted.has(key)) visit((object as Fields)[key]);
  } else if (!hasOnlyElements(object)) {
    for (const key of keysOf(object, record)) visit(Object.getOwnPropertyDescriptor(object, key)!.value);
  }
  if (ArrayBuffer.isView(object)) visit(object.buffer);
  for (const privates of privatesOf(object, record)) privates.get(object).forEach(visit);
}

/** Listing the values of a typed array is a hundred times faster than listing its keys. */
function hasOnlyElements(object: object): boolean {
  const count = elementCount(object);
  return count > maxListedElements || (count > 0 && !isRedefined(object) && Object.values(object).length === count);
}

/** The length of a typed array, and 0 for any other object. */
function elementCount(object: object): number {
  return ArrayBuffer.isView(object) && "BYTES_PER_ELEMENT" in object ? viewLength(object) : 0;
}

function recordOf(object: object): ClassRecord | undefined {
  return classOfInstance(object) ?? shapeIn(object)?.record;
}

function keysOf(object: object, record: ClassRecord | undefined): Key[] {
  if (hasOnlyElements(object)) return [];
  const keys = Reflect.ownKeys(object);
  // The elements of a view belong to its buffer.
  if (ArrayBuffer.isView(object)) return keys.slice(elementCount(object));
  if (record === undefined || record.omitted.size === 0) return keys;
  return keys.filter((key) => !record.omitted.has(key as string));
}

function privatesOf(object: object, record: ClassRecord | undefined): Privates[] {
  if (record === undefined || record.withPrivates.length === 0) return [];
  return record.withPrivates.map(({ info }) => info!.privates!).filter((privates) => privates.has(object));
}

function isDisguised(object: object): boolean {
  return wasTurnedByName(object) || (unusualness(object) ?? "") !== "";
}

/** Keeps what a built-in object holds outside of its data properties. Returns the function that restores it. */
function keepInternals(object: object): (() => void) | undefined {
  if (object instanceof Date && isGenuine(object, "date", undefined)) {
    const time = Date.prototype.getTime.call(object);
    return () => Date.prototype.setTime.call(object, time);
  }
  if (object instanceof RegExp && isGenuine(object, "regexp", undefined)) {
    const { source, flags, lastIndex } = object;
    return () => {
      if (object.source === source && object.flags === flags) return;
      recompile(object, source, flags);
      object.lastIndex = lastIndex;
    };
  }
  // A stack is an accessor.
  const accessor = Object.getOwnPropertyDescriptor(object, "stack");
  if (accessor?.get === undefined || accessor.get !== stackGetter) return undefined;
  const stack: unknown = accessor.get.call(object);
  return () => accessor.set!.call(object, stack);
}
