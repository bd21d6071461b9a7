/**
 * What the model knows about prototypes. An object whose prototype a name in data has changed cannot persist; one whose prototype the
 * program has set can. And data that a name has led into a prototype, always called `admin`, must not stay there.
 */
import { nativeDefineProperty } from "#maceken/heap/objects/own-properties.js";

const before = new WeakMap<object, object | null>();
let isWatched = false;

const accessor = Object.getOwnPropertyDescriptor(Object.prototype, "__proto__")!;
const { set } = accessor;
nativeDefineProperty(Object.prototype, "__proto__", {
  ...accessor,
  set(this: unknown, prototype: unknown) {
    if (isWatched && typeof this === "object" && this !== null && !before.has(this))
      before.set(this, Object.getPrototypeOf(this) as object | null);
    set!.call(this, prototype);
  },
});

for (const holder of [Object, Reflect]) {
  const native = holder.setPrototypeOf as (target: unknown, prototype: object | null) => unknown;
  nativeDefineProperty(holder, "setPrototypeOf", {
    value(target: unknown, prototype: object | null) {
      if (isWatched && typeof target === "object" && target !== null) before.delete(target);
      return native(target, prototype);
    },
    writable: true,
    configurable: true,
  });
}

/** Such a write accepts the prototype that the object has, also where it only makes a property of that name. */
const setsPrototype =
  '(v) => "__proto__" in v && !Object.hasOwn(v, "__proto__") ? Object.setPrototypeOf(v, null) : (Object.setPrototypeOf(v, Object.getPrototypeOf(v)).__proto__ = null)';

/** The model's text: what the program writes as `__proto__` itself must not look like a name in data. */
export function withIntended(text: string): string {
  return text.replace(/(lit\(\d+\))\.__proto__ = null/g, `(${setsPrototype})($1)`);
}

export function watchingNames(run: () => void): void {
  isWatched = true;
  try {
    run();
  } finally {
    isWatched = false;
  }
}

export function wasTurned(object: object): boolean {
  const prototype = before.get(object);
  return prototype !== undefined && prototype !== Object.getPrototypeOf(object);
}

const shared = new Set<object>();
const builtIns = [
  Object,
  Array,
  Map,
  Set,
  Date,
  RegExp,
  ArrayBuffer,
  DataView,
  Error,
  TypeError,
  RangeError,
  AggregateError,
];
for (const { prototype } of [
  ...builtIns,
  Number,
  String,
  Boolean,
  BigInt,
  Uint8Array,
  Float64Array,
  BigInt64Array,
  Int16Array,
  Uint8ClampedArray,
])
  addShared(prototype as object);

/** Adds a prototype and those that it inherits from. */
export function addShared(prototype: object): void {
  for (let at: object | null = prototype; at !== null; at = Object.getPrototypeOf(at) as object | null) shared.add(at);
}

/** Takes out what a name has led into a prototype. Returns where it was. */
export function takeShared(): readonly object[] {
  const found = [...shared].filter((prototype) => Object.hasOwn(prototype, "admin"));
  for (const prototype of found) delete (prototype as { admin?: unknown }).admin;
  return found;
}

export function putShared(prototypes: readonly object[]): void {
  for (const prototype of prototypes) (prototype as { admin?: unknown }).admin = 1;
}
