/**
 * Applies `static renamedFields` to stored objects: works out for a *shape*, the class and fields with which objects
 * were stored, which values move to another field and which are deleted. outdated-objects.ts does this in the first
 * turn, so the log has the new names from then on.
 */
import { MaceKenError } from "../../base/error.ts";
import { type ClassRecord, shortName } from "../classes/class-record.ts";
import { constructedBy } from "../classes/constructed-fields.ts";
import { type Properties, setOwn } from "../objects/own-properties.ts";
import type { Shape } from "../objects/shapes.ts";
import { droppedPrivates, droppedValues, storedPrivates } from "./class-resolver.ts";

/** A field that a class has now. */
export interface FieldSlot {
  readonly name: string;
  readonly record: ClassRecord;
  /** The position among the private fields of its class; -1 for a public field. */
  readonly position: number;
}

interface FieldMove {
  readonly from: string;
  readonly isPrivate: boolean;
  readonly to: FieldSlot;
}

export interface FieldMoves {
  readonly moved: readonly FieldMove[];
  readonly deleted: readonly string[];
  /** Public fields that stay, because the objects have the new field too. */
  readonly blocked: readonly { readonly from: string; readonly to: string }[];
  /** Why an entry cannot be applied. The first turn throws this error. */
  readonly error?: MaceKenError | undefined;
}

const noMoves: FieldMoves = { moved: [], deleted: [], blocked: [] };
const known = new WeakMap<Shape, FieldMoves>();

export function movesOf(shape: Shape): FieldMoves {
  if (shape.record === undefined || shape.record.renamedFields.length === 0) return noMoves;
  return known.getOrInsertComputed(shape, findMoves);
}

/** Whether the first turn has to apply `renamedFields` to objects of the shape. */
export function hasMoves(shape: Shape): boolean {
  const { moved, deleted, error } = movesOf(shape);
  return moved.length + deleted.length > 0 || error !== undefined;
}

function findMoves(shape: Shape): FieldMoves {
  const type = shape.record!;
  const moved: FieldMove[] = [];
  const deleted: string[] = [];
  const blocked: { from: string; to: string }[] = [];
  let error: MaceKenError | undefined;
  const dropped = droppedPrivates(shape);
  // If several former names of one field are stored, the one that was still declared has the latest value.
  const wasDeclared = (name: string): number => Number(name.startsWith("#") || isDeclaredIn(shape, name));
  const entries = type.renamedFields.toSorted((a, b) => wasDeclared(b.from) - wasDeclared(a.from));
  for (const entry of entries) {
    const stored = dropped.find(({ name }) => isSameField(name, entry.from));
    if (stored === undefined && !hasProperty(shape, entry.from)) continue;
    const from = stored?.name ?? entry.from;
    const isReused = stored === undefined && findField(type, from) !== undefined;
    const name = lastName(type, entry.to);
    if (name === null) {
      if (!isReused) deleted.push(from);
      continue;
    }
    const to = findField(entry.record, name) ?? findField(type, name);
    if (to === undefined) {
      if (!isReused) error ??= invalidRenaming(entry.record, from, name, "unknown");
    } else if (hasField(shape, to) || moved.some((move) => move.to.name === to.name)) {
      if (stored === undefined && !isReused) blocked.push({ from, to: name });
    } else if (isReused) error ??= invalidRenaming(entry.record, from, name, "reused");
    else moved.push({ from, isPrivate: stored !== undefined, to });
  }
  return { moved, deleted, blocked, error };
}

/** The name that `renamedFields` gives to a stored field, which may be the same one; null if the field is deleted. */
export function todaysNameOf(type: ClassRecord, stored: string): string | null {
  const name = lastName(type, stored);
  return name === null || name === stored ? name : (findField(type, name)?.name ?? stored);
}

/** Follows a field that was renamed several times. */
export function lastName(type: ClassRecord, first: string | null): string | null {
  let name = first;
  for (let steps = 0; steps < type.renamedFields.length; steps++) {
    const next = type.renamedFields.find(({ from }) => from === name);
    if (next === undefined || findField(type, next.from) !== undefined) break;
    name = next.to;
  }
  return name;
}

/**
 * Builds that keep private fields in variables store their names with extra characters such as `~` (private-names.ts).
 */
function isSameField(stored: string, written: string): boolean {
  const name = stored.replace(/[?*]+$/, "");
  return name.replace("~", "") === written || name.replace(/~.*/, "") === written;
}

/** A stored field that the class or an ancestor declares, or sets in its constructor. */
export function findField(type: ClassRecord, name: string): FieldSlot | undefined {
  for (const record of type.chain.toReversed()) {
    const { privates, fields, assigned } = record.info ?? {};
    const position = privates?.names.findIndex((each) => each === name || isSameField(each, name)) ?? -1;
    if (position >= 0) return { name: privates!.names[position]!, record, position };
    if (fields?.includes(name) === true || assigned?.includes(name) === true) return { name, record, position };
  }
  const record = constructedBy(type).get(name)?.record;
  return record && { name, record, position: -1 };
}

/** Whether the class declared the public field when the shape was defined. */
export function isDeclaredIn({ classes }: Shape, name: string): boolean {
  return classes.some(({ fields }) => fields.includes(name));
}

/** Shapes of arrays do not name properties, so for arrays the class's declaration decides. */
export function hasProperty(shape: Shape, name: string): boolean {
  return shape.kind === "array" ? isDeclaredIn(shape, name) : shape.keys.includes(name);
}

/** Whether images of the shape hold the field. */
export function hasField(shape: Shape, { name, record, position }: FieldSlot): boolean {
  return position < 0 ? hasProperty(shape, name) : storedPrivates(shape, record).names.has(name);
}

/** Reads the field without running a getter. */
export function readField(object: object, { name, record, position }: FieldSlot): unknown {
  if (position >= 0) return record.info!.privates!.get(object)[position];
  return Object.hasOwn(object, name) ? (object as Properties)[name] : undefined;
}

/** Writes the field without the barrier. */
export function writeField(object: object, { name, record, position }: FieldSlot, value: unknown): void {
  if (position < 0) setOwn(object, name, value);
  else record.setPrivate(object, position, value);
}

/** Sets the new fields and keeps the old ones, which is all that a standby needs to answer. */
export function copyMoved(object: object, shape: Shape): void {
  for (const { from, isPrivate, to } of movesOf(shape).moved) {
    if (isPrivate) writeField(object, to, droppedValues.get(object)?.[from]);
    else if (Object.hasOwn(object, from)) writeField(object, to, (object as Properties)[from]);
  }
}

/** Call it in a turn, after touching the object. Errors: MK_UPGRADE_FAILED if an entry cannot be applied. */
export function moveFields(object: object, shape: Shape): void {
  const { moved, error } = movesOf(shape);
  if (error !== undefined) throw error;
  if (moved.length === 0) return;
  copyMoved(object, shape);
  droppedValues.delete(object);
  for (const { from } of moved) Reflect.deleteProperty(object, from);
}

function invalidRenaming({ name }: ClassRecord, from: string, to: string, why: "unknown" | "reused"): MaceKenError {
  const [field, fault, remedy] =
    why === "unknown"
      ? [to, "has no stored field", 'Write each entry as formerName: "nameToday".']
      : [from, "still has a field", `Remove the field ${from}. A later version can use the name again.`];
  const message = `${shortName(name)}.renamedFields renames ${from} to ${to}, but the class ${fault} ${field}`;
  const details = { class: name, field };
  return new MaceKenError("MK_UPGRADE_FAILED", message, { remedy: `${remedy} The data are unchanged.`, details });
}
