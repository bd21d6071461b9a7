/**
 * Volatile fields in a search. They are part of a node's state until it restarts. A field that holds a function, a
 * connection or anything else whose content cannot be copied is *opaque*, and is made again for each turn.
 */
import { types } from "node:util";
import { builtInOf } from "../../codec/built-in.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { codecOf } from "../../codec/value-codec.ts";
import { isTrackingMethod } from "../../heap/changes/tracked-collections.ts";
import type { ClassRecord } from "../../heap/classes/class-record.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { isPersistent } from "../../heap/objects/mark.ts";
import { setOwn } from "../../heap/objects/own-properties.ts";
import { childrenOfObject } from "../../heap/classes/children.ts";

/** A value that contains more objects than this is opaque. */
const maxObjects = 10_000;

export interface KeptVolatile {
  readonly name: string;
  /** The accessors of the field, or undefined if the compiler has provided none. */
  readonly access: { get(object: object): unknown; set(object: object, value: unknown): void } | undefined;
  make(object: object): void;
}

const fieldsOfClass = new Map<ClassRecord, readonly KeptVolatile[]>();

export function volatileFieldsOf(record: ClassRecord): readonly KeptVolatile[] {
  return fieldsOfClass.getOrInsertComputed(record, () =>
    record.chain.flatMap(({ info }) =>
      Object.entries(info?.volatiles ?? {}).map(([name, make]): KeptVolatile => {
        if (name.startsWith("#"))
          return { name, access: info!.volatilePrivates?.[name], make: (object) => make.call(object) };
        return {
          name,
          access: { get: (object) => Reflect.get(object, name), set: (object, value) => setOwn(object, name, value) },
          make: (object) => setOwn(object, name, make.call(object)),
        };
      }),
    ),
  );
}

/** Whether the content of this one value cannot be copied. */
export function isOpaque(value: unknown): boolean {
  if (typeof value === "function") return !isTrackingMethod(value);
  if (typeof value !== "object" || value === null || isPersistent(value) || refAddress(value) !== undefined)
    return false;
  if (types.isProxy(value)) return true;
  const record = classOfInstance(value);
  if (record !== undefined) return record.base.kind === "foreign";
  return builtInOf(value) === undefined && codecOf(value) === undefined;
}

/** Whether anything that can be reached from the value is opaque. */
export function holdsOpaque(value: unknown): boolean {
  const values = new Set([value]);
  for (const each of values) {
    if (isOpaque(each) || values.size > maxObjects) return true;
    if (typeof each !== "object" || each === null || isPersistent(each) || refAddress(each) !== undefined) continue;
    for (const [, child] of childrenOfObject(each)) if (Object(child) === child) values.add(child);
  }
  return false;
}
