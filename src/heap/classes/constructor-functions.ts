/**
 * Registers classes that are written without `class`, as older libraries do. Compiled modules tell which functions and
 * prototypes may be such classes (compile/classes/constructor-functions.ts). The classes are registered when a heap is
 * made or meets an unknown object: by then their modules have loaded, and prototypes are not replaced any more.
 */
import { builtInOfPrototype } from "../../codec/built-in.ts";
import { recordOfPrototype } from "./class-record.ts";
import { registerConstructor } from "./class-registry.ts";
import { latestInstance, type ModuleInstance } from "./module-instances.ts";

type Declared = () => Readonly<Record<string, unknown>>;

let noted: (readonly [classPath: string, declared: Declared, instance: ModuleInstance | undefined])[] = [];

/** `declared` returns the functions and prototypes by name. */
export function noteConstructors(classPath: string, declared: Declared): void {
  noted.push([classPath, declared, latestInstance(classPath)]);
}

/**
 * Libraries whose collections hash objects by numbers that each process assigns. After a restart, look-ups would fail.
 */
const numbered = /^immutable\//;

/** Returns false if none were noted since the last call. */
export function registerConstructors(): boolean {
  if (noted.length === 0) return false;
  const each = noted;
  noted = [];
  for (const [classPath, declared, instance] of each) {
    if (numbered.test(classPath)) continue;
    for (const [name, value] of Object.entries(evaluated(declared))) {
      const prototype = typeof value === "function" ? (value.prototype as unknown) : value;
      if (typeof prototype !== "object" || prototype === null) continue;
      if (builtInOfPrototype(prototype) !== undefined || recordOfPrototype.get(prototype) !== undefined) continue;
      registerConstructor(
        typeof value === "function" ? (value as never) : typeWith(prototype),
        `${classPath}#${name}`,
        instance,
      );
    }
  }
  return true;
}

function evaluated(declared: Declared): Readonly<Record<string, unknown>> {
  try {
    return declared();
  } catch {
    // The module has not finished loading.
    return {};
  }
}

/** A constructor function for objects that were made from a prototype alone. */
function typeWith(prototype: object): never {
  const type = function () {};
  type.prototype = prototype;
  return type as never;
}
