/**
 * Finds out whether a start changes what a list reads. Properties are told apart by their names alone, at any depth, so it does not matter
 * by which path the code reaches an object.
 */
import { classOf } from "../../heap/classes/class-registry.ts";
import { findField } from "../../heap/loading/field-moves.ts";
import type { DeclaredList } from "../../service/kinds.ts";
import { type Slice, slices, type SliceStamp } from "../../service/list.ts";
import type { Shape } from "../../heap/objects/shapes.ts";
import { Service } from "../../service/service.ts";
import { isOfFrame, isShapeOfProgram } from "../../turn/sorted/code-tags.ts";
import type { HookAccess } from "../../base/compiler-contract.ts";

export type ChangedNames = readonly string[] | "all";

/** What a start does to the keys of one kind, at once or when they wake. */
export interface KeyChanges {
  /** The fields that are added, renamed or deleted. */
  readonly byClasses: readonly string[];
  /** The new names of the fields that all keys have renamed. */
  readonly renames: ReadonlyMap<string, string>;
  /** What `upgraded` may change. Undefined if no key has to run it. */
  readonly byUpgraded: ChangedNames | undefined;
  /** Those among them that its code names. */
  readonly namedByUpgraded: readonly string[];
  /** The fields whose objects it may change in place. */
  readonly mutated: readonly string[];
  /** Whether the app's version rises. If not, only keys that have slept through an earlier start run `upgraded`. */
  readonly isNewVersion: boolean;
  /** Whether the app's version falls. */
  readonly isTakeBack: boolean;
  /** False if `upgraded` neither reads nor changes its key, for example because all its steps are for earlier versions. */
  readonly usesKey: boolean;
}

export const noKeyChanges: KeyChanges = {
  byClasses: [],
  renames: new Map(),
  byUpgraded: undefined,
  namedByUpgraded: [],
  mutated: [],
  isNewVersion: false,
  isTakeBack: false,
  usesKey: false,
};

interface WithPrototype {
  readonly prototype: object;
}

/** What `upgraded(from)` does in objects with this prototype. `holder`: the prototype at which the search for the method begins. */
export function accessesOfUpgraded(prototype: object, from: number, holder: object | null = prototype): HookAccess[] {
  if (holder === null) return [];
  const inherited = (): HookAccess[] =>
    accessesOfUpgraded(prototype, from, Object.getPrototypeOf(holder) as object | null);
  if (!Object.hasOwn(holder, "upgraded")) return inherited();
  const compiled = classOf({ prototype: holder })?.info?.upgraded;
  // A decorator or a mixin may have replaced a method, and a subclass may override one.
  if (compiled === undefined || compiled.method !== Reflect.get(holder, "upgraded")) return [{ kind: "any" }];
  if (Object.entries(compiled.callees).some(([name, method]) => Reflect.get(prototype, name) !== method))
    return [{ kind: "any" }];
  const accesses = compiled.accesses.filter(({ upTo = Infinity }) => from <= upTo);
  return accesses.flatMap((access) => (access.kind === "super" ? inherited() : access));
}

export function changedByUpgraded(type: WithPrototype, from: number): ChangedNames {
  const accesses = accessesOfUpgraded(type.prototype, from);
  if (accesses.some(({ kind, name }) => kind === "any" || (kind !== "nested" && isComputed(type, name!)))) return "all";
  return writtenNames(accesses);
}

export function writtenNames(accesses: readonly HookAccess[]): string[] {
  return accesses.flatMap(({ kind, name }) => (kind === "read" ? [] : (name ?? [])));
}

/** The first slice of the list's function that may read one of these. */
export function firstSliceReading({ definition, kind }: DeclaredList, changed: ChangedNames): Slice | undefined {
  if (changed !== "all" && changed.length === 0) return undefined;
  const { stamp } = definition;
  // Unknown code may also end the key, which takes it out of a list that reads no field.
  if (stamp === undefined || changed === "all") return "group";
  return slices.find((slice) => {
    const { fields, readsAll } = stamp[slice];
    return readsAll || fields.some((field) => isComputed(kind.type, field)) || namesAny(stamp[slice], changed);
  });
}

/** The first slice of the list's function that names one of these. */
export function firstSliceNaming(
  { definition: { stamp } }: DeclaredList,
  changed: readonly string[],
): Slice | undefined {
  return stamp && slices.find((slice) => namesAny(stamp[slice], changed));
}

function namesAny({ fields, properties }: SliceStamp, names: readonly string[]): boolean {
  return names.some((name) => fields.includes(name) || properties.includes(name));
}

/** Whether the list's function can run code that its stamp lacks: an import, or a method or accessor of its key or of a stored class. */
export function runsOtherCode(list: DeclaredList, stored: readonly Shape[]): boolean {
  if (namesOtherCode(list)) return true;
  const names = [...membersOf(list), "toString", "valueOf", "toJSON", Symbol.toPrimitive, Symbol.iterator];
  const prototypes = stored.flatMap((shape) => (isShapeOfValue(shape) && shape.record && shape.prototype) || []);
  return [list.kind.type.prototype as object, ...prototypes].some((prototype) =>
    names.some((name) => name in prototype && Reflect.get(Object.prototype, name) !== findValue(prototype, name)),
  );
}

/** Runs no getter, but returns it. */
function findValue(object: object, name: string | symbol): unknown {
  const own = Object.getOwnPropertyDescriptor(object, name);
  return own === undefined ? findValue(Object.getPrototypeOf(object) as object, name) : (own.get ?? own.value);
}

/** That is no proof, because a conversion or a loop can call a method without naming it. */
export function seemsSelfContained(list: DeclaredList, stored: readonly Shape[]): boolean {
  return !namesOtherCode(list) && !stored.some(isShapeOfValue);
}

function namesOtherCode(list: DeclaredList): boolean {
  return (
    list.definition.stamp?.isSelfContained !== true || membersOf(list).some((name) => isComputed(list.kind.type, name))
  );
}

function membersOf({ definition: { stamp } }: DeclaredList): string[] {
  return slices.flatMap((slice) => [...stamp![slice].fields, ...stamp![slice].properties]);
}

function isShapeOfValue(shape: Shape): boolean {
  return isShapeOfProgram(shape) && !isOfFrame(shape) && !(shape.prototype instanceof Service);
}

/** Whether the member is a method, an accessor or a volatile field, whose code may use any other. */
function isComputed(type: WithPrototype, name: string): boolean {
  const record = classOf(type);
  if (record === undefined || record.volatiles.has(name)) return true;
  return name.startsWith("#") ? findField(record, name) === undefined : name in type.prototype;
}
