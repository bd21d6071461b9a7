/**
 * Fields that only constructors make. No constructor runs for stored objects, so a field that a new version sets in a
 * constructor would be missing from them. Stored objects get the value if it is the same in every object; otherwise a
 * note names the class and the field. The node's state keeps what constructors made at the last start: nothing else
 * shows that a field is new, and not one that the program has deleted.
 */
import type { ClassRecord } from "./class-record.ts";
import { allClasses } from "./class-registry.ts";

/** The names of the fields, by class. */
export type ConstructedFields = ReadonlyMap<string, readonly string[]>;

export interface Constructed {
  /** The class whose constructor makes the field. */
  readonly record: ClassRecord;
  /** Whether the initialiser gives the field the same value in every object. */
  readonly isSure: boolean;
}

const known = new WeakMap<ClassRecord, ReadonlyMap<string, Constructed>>();

/** The fields that the constructors of a class and its ancestors make, without those that have an initialiser in the class. */
export function constructedBy(type: ClassRecord): ReadonlyMap<string, Constructed> {
  return known.getOrInsertComputed(type, findConstructed);
}

function findConstructed({ chain }: ClassRecord): ReadonlyMap<string, Constructed> {
  const found = new Map<string, Constructed>();
  const add = (name: string, record: ClassRecord, isSure: boolean): void => {
    // An accessor is not a field.
    if (name.startsWith("#") || !chain.some(({ type }) => name in type.prototype)) found.set(name, { record, isSure });
  };
  // The last constructor that sets a field decides.
  for (const record of chain)
    for (const name of record.info?.constructed ?? []) add(name, record, record.initialisers[name] !== undefined);
  for (const { info } of chain)
    for (const method of info?.calls ?? []) {
      const owner = chain.findLast(({ type }) => Object.hasOwn(type.prototype, method));
      const sets = owner?.info?.sets;
      if (sets !== undefined && Object.hasOwn(sets, method)) for (const name of sets[method]!) add(name, owner!, false);
    }
  return found;
}

/**
 * Returns the constructed fields that no class of the chain declares. For declared fields, the log's description of the
 * class says whether they are new.
 */
function undeclaredBy(type: ClassRecord): string[] {
  const declared = new Set(type.chain.flatMap(({ info }) => info?.fields ?? []));
  return [...constructedBy(type).keys()].filter((name) => !declared.has(name));
}

/**
 * Like `undeclaredBy`, without the fields that a compiler may have generated from declarations (outdated-objects.ts).
 */
export function undeclaredOf(type: ClassRecord): string[] {
  const assigned = new Set(type.chain.flatMap(({ info }) => info?.assigned ?? []));
  return undeclaredBy(type).filter((name) => !assigned.has(name));
}

/** The suffix for the name of a field that was new, and that stored objects did not get. */
const missingMark = "?";

/**
 * The suffix for the name of a field that its class has lost, and that hid no other member at the last start. Older
 * versions of MaceKen remove these entries when they start, so they always describe the code that ran last.
 */
const leftOver = "~";

/**
 * Returns, for the node's state, the fields that constructors make today. `unset`: the fields that are missing from
 * stored objects since this start, by class. `left`: the fields that stored objects keep although their class has lost
 * them. Returns `before` if nothing has changed.
 */
export function constructedFields(
  before: ConstructedFields | undefined,
  unset: ConstructedFields,
  left: ConstructedFields,
): ConstructedFields {
  const all = new Map<string, readonly string[]>();
  for (const record of allClasses()) {
    if (constructedBy(record).size === 0) continue;
    const { name } = record;
    const names = undeclaredBy(record).map((field) =>
      !constructedBy(record).get(field)!.isSure &&
      (unset.get(name)?.includes(field) || isMissingSince(before, name, field))
        ? field + missingMark
        : field,
    );
    if (names.length > 0) all.set(name, names);
  }
  for (const [name, fields] of left)
    all.set(name, [...(all.get(name) ?? []), ...fields.map((field) => field + leftOver)]);
  const isSame =
    before?.size === all.size && [...all].every(([name, fields]) => before.get(name)?.join("\n") === fields.join("\n"));
  return isSame ? before : all;
}

/** Whether a constructor of the code that ran last made the field without declaring it. */
export function wasConstructed(before: ConstructedFields | undefined, className: string, field: string): boolean {
  return before?.get(className)?.includes(field) === true || isMissingSince(before, className, field);
}

/** Whether the class had already lost the field at the last start, and had no other member of that name. */
export function isLeftSince(before: ConstructedFields | undefined, className: string, field: string): boolean {
  return before?.get(className)?.includes(field + leftOver) === true;
}

/** Whether the field is still missing from objects that were stored before it was added. */
export function isMissingSince(before: ConstructedFields | undefined, className: string, field: string): boolean {
  return before?.get(className)?.includes(field + missingMark) === true;
}
