/** Makes instances of compiled classes without running code of the program: to load them from the log, or to copy them. */
import type { Class, ClassRecord } from "./class-record.ts";

/** While `on`, constructors of classes with private members install them and return (compile/classes/class-revival.ts). */
export const reviving = { on: false };

const emptyBases = new Set<object>();

/**
 * Declares that a base class has neither a constructor nor fields, so that its subclasses may call it while they are revived.
 * Pointing their `super()` elsewhere takes 12 µs for each object, and discards optimised code.
 */
export function declareEmptyBase(type: Class): void {
  emptyBases.add(type);
}

/** The instance has only its private members. If it has own properties, the caller must replace them. */
export function makeBare(record: ClassRecord): object {
  const { prototype } = record.type;
  const bare = (): object => {
    const { kind, type } = record.base;
    if (kind === "object") return Object.create(prototype) as object;
    const object = Reflect.construct(type as never, [], record.type as never) as object;
    if (kind === "error")
      for (const name of Object.getOwnPropertyNames(object)) delete (object as Record<string, unknown>)[name];
    return object;
  };
  const withPrivateMembers = record.chain.filter(
    ({ info }) => info?.heedsReviving ?? (info?.privates ?? info?.methods) !== undefined,
  );
  let object: object | undefined;
  reviving.on = true;
  try {
    for (const { type } of withPrivateMembers) object = installPrivates(type, record.type, object ?? bare);
  } finally {
    reviving.on = false;
  }
  object ??= bare();
  for (const { info } of record.chain) info?.revive?.(object);
  // Volatile fields are made again at the end, behind the others.
  for (const name of record.volatiles.keys()) delete (object as Record<string, unknown>)[name];
  return object;
}

/**
 * Runs one class's constructor in reviving mode on an object that already is there: its `super()` is pointed at a function
 * that returns that object, so ancestors' constructors do not run. A base class makes the object itself.
 */
function installPrivates(type: Class, target: Class, object: object | (() => object)): object {
  const parent = Object.getPrototypeOf(type) as object;
  if (parent === Function.prototype || emptyBases.has(parent))
    return Reflect.construct(type as never, [], target) as object;
  const given = typeof object === "function" ? object() : object;
  Object.setPrototypeOf(type, function returnGiven() {
    return given;
  });
  try {
    return Reflect.construct(type as never, [], target) as object;
  } finally {
    Object.setPrototypeOf(type, parent);
  }
}
