/**
 * Updates objects whose class has changed since they were stored: new, renamed and removed fields, another name. Recovery
 * collects them, and the first turn of the new code updates them, so that all changes are in that turn's patch and
 * happen once (K1). A new field gets the value of its initialiser, which sees the object as it was stored and runs as
 * part of the turn. No constructor runs. Whether a change was intended is not decided here, but by the app's version
 * and checks.
 *
 * A *shape* is the class and the field names with which an object was stored (objects/shapes.ts).
 */
import { MaceKenError, nameAndMessageOf } from "../../base/error.ts";
import { giveCode, lacksCode, Rejection } from "../../base/rejection.ts";
import { touch } from "../changes/barrier.ts";
import { type ClassRecord, shortName } from "../classes/class-record.ts";
import {
  type Constructed,
  constructedBy,
  type ConstructedFields,
  isMissingSince,
  undeclaredOf,
} from "../classes/constructed-fields.ts";
import { setOwn } from "../objects/own-properties.ts";
import type { Shape, ShapeTable, StoredClass } from "../objects/shapes.ts";
import { currentNameOf, droppedPrivates, storedPrivates } from "./class-resolver.ts";
import { type FieldSlot, hasMoves, moveFields, movesOf, todaysNameOf, writeField } from "./field-moves.ts";
import type { Growth } from "./growth.ts";
import { copyOfUniform, uniformValueOf } from "./uniform-fields.ts";

/** How a class differs from its stored objects, for people. */
export interface ClassChange {
  readonly name: string;
  /** The name of the class when the objects were stored. */
  readonly storedName: string;
  objects: number;
  /** Fields the objects get, private ones with "#". */
  readonly added: readonly string[];
  /** The fields in `added` that have no initialiser, and so are undefined. */
  readonly uninitialised: readonly string[];
  /** Private fields that are gone from the class, and with them from the objects. */
  readonly dropped: readonly string[];
  /** Public fields that the class no longer declares; the objects still have them as properties. */
  readonly left: readonly string[];
  /** Fields that are missing or undefined: only a constructor sets them, and perhaps not always to the same value. */
  readonly unset: readonly string[];
  /** What `renamedFields` does: the new name for each former one, null if the field is deleted. Absent if it does nothing. */
  readonly renamed?: Readonly<Record<string, string | null>>;
}

/** The fields that are missing from the objects of one shape. `added` and `unset` are as in `ClassChange`. */
interface MissingFields {
  readonly added: readonly FieldSlot[];
  readonly unset: readonly string[];
}

/** What is known about the code that has last seen some objects. */
export interface PastCode {
  /** What its constructors made, if the state says it. */
  readonly constructed: ConstructedFields | undefined;
  /**
   * For the objects of a sleeping key, which later starts have not updated: how many shapes the log had before the
   * first of these.
   */
  readonly shapeCount?: number;
  /** By the number of a shape: the new fields that these starts have given to all other objects of the shape, with their values. */
  readonly missed?: ReadonlyMap<number, { readonly given: GivenFields }>;
}

type GivenFields = ReadonlyMap<string, unknown>;

const noneGiven: GivenFields = new Map();

export class OutdatedObjects {
  #objects: object[] = [];
  #shapes: Shape[] = [];
  /** The objects that the state only holds until it removes them. Their new fields are undefined. */
  #dying: ReadonlySet<object> = new Set();
  #missing = new Map<Shape, MissingFields>();
  readonly #keys = new Map<ClassRecord, ReadonlySet<string>>();
  readonly #table: ShapeTable;
  /** Rejections that were stored before they had a `code`. */
  readonly #uncoded: Rejection[] = [];
  #afterwards: () => void = () => {};
  /** New fields that many objects have already, and that are not written object by object. */
  grown: readonly Growth[] = [];
  /** By stored shape, if they were counted. A growth also counts the objects that the state has dropped. */
  reachableCounts: ReadonlyMap<Shape, number> | undefined;

  /** The empty collections that `bringUpToDate` has made for the fields in `PastCode.missed`. */
  readonly givenCollections: object[] = [];

  readonly #past: PastCode;
  /** For each shape, how many objects only miss fields that a constructor sets, and need no other change. */
  readonly #missingFields = new Map<Shape, number>();

  /** `table`: all shapes that the log has defined. */
  constructor(table: ShapeTable, past: PastCode) {
    this.#table = table;
    this.#past = past;
  }

  /**
   * Returns an empty collection for other objects with the same `PastCode`. It shares what is known about their shapes.
   */
  forOthers(): OutdatedObjects {
    const others = new OutdatedObjects(this.#table, this.#past);
    others.#missing = this.#missing;
    return others;
  }

  get count(): number {
    return this.#objects.length + this.#uncoded.length;
  }

  /** Collects the object if its class has changed since it was stored. */
  see(object: object, shape: Shape): void {
    if (isOfError(shape) && object instanceof Rejection && lacksCode(object)) this.#uncoded.push(object);
    if (shape.isCurrent && this.#missingIn(shape).added.length === 0 && !this.#movesOrGives(shape)) {
      if (this.#missingIn(shape).unset.length > 0)
        this.#missingFields.set(shape, (this.#missingFields.get(shape) ?? 0) + 1);
      return;
    }
    this.#objects.push(object);
    this.#shapes.push(shape);
  }

  /** The objects whose classes have changed. */
  get objects(): readonly object[] {
    return this.#objects;
  }

  /**
   * Keeps initialisers from running for the objects in `notLive`. Those that the state does not even reach are
   * forgotten, so that the first turn does not write their data again.
   */
  keepOnly(notLive: readonly object[], isReachable: (object: object) => boolean): void {
    this.#dying = new Set(notLive.filter(isReachable));
    this.#shapes = this.#shapes.filter((_, i) => isReachable(this.#objects[i]!));
    this.#objects = this.#objects.filter(isReachable);
  }

  /** Whether objects of the shape have to be seen although their class is the same. */
  concerns(shape: Shape): boolean {
    if (shape.record === undefined) return false;
    const { added, unset } = this.#missingIn(shape);
    return added.length + unset.length > 0 || isOfError(shape) || this.#movesOrGives(shape);
  }

  #movesOrGives(shape: Shape): boolean {
    return hasMoves(shape) || this.#givenTo(shape).size > 0;
  }

  #givenTo({ number }: Shape): GivenFields {
    return this.#past.missed?.get(number)?.given ?? noneGiven;
  }

  /** The new fields of the shape that all its objects get alike, with their values. */
  uniformValuesOf(shape: Shape): Map<string, unknown> {
    const { added } = this.#missingIn(shape);
    const values = new Map<string, unknown>();
    for (const field of added) {
      // A class and its parent may have private fields of the same name.
      if (added.some((other) => other !== field && other.name === field.name)) continue;
      const uniform = uniformValueOf(field, constructedBy(shape.record!).get(field.name)?.isSure);
      if (uniform !== undefined) values.set(field.name, uniform.value);
    }
    return values;
  }

  /** Whether objects of the shape need nothing but the fields in `given`, so that no code of the program runs, and no value is lost. */
  isUniform(shape: Shape, given: GivenFields): boolean {
    const { record, storedName, classes, keys } = shape;
    return (
      this.#missingIn(shape).added.every(({ name }) => given.has(name)) &&
      !hasMoves(shape) &&
      storedName === record!.name &&
      classes.every(({ className }) => currentNameOf(className) === className) &&
      droppedPrivates(shape).length === 0 &&
      !keys.some((key) => record!.volatiles.has(key))
    );
  }

  /** Whether the collected objects only get fields whose values are in `PastCode.missed`. */
  get areUniform(): boolean {
    return [...new Set(this.#shapes)].every((shape) => this.isUniform(shape, this.#givenTo(shape)));
  }

  /**
   * Sets an action that must wait for the new fields: volatile fields may be made from them, and objects must get them
   * before they are frozen.
   */
  afterwards(action: () => void): void {
    this.#afterwards = action;
  }

  /**
   * Call it inside a turn. Objects that were made later come first, so that parts are usually updated before the
   * objects that hold them. Errors: MK_UPGRADE_FAILED if an initialiser throws, or if `renamedFields` cannot be applied.
   */
  bringUpToDate(): void {
    for (let i = this.#objects.length - 1; i >= 0; i--) touch(this.#objects[i]!);
    for (let i = this.#objects.length - 1; i >= 0; i--) moveFields(this.#objects[i]!, this.#shapes[i]!);
    if (this.#past.missed !== undefined)
      for (let i = this.#objects.length - 1; i >= 0; i--) this.#give(this.#objects[i]!, this.#shapes[i]!);
    for (let i = this.#objects.length - 1; i >= 0; i--) this.#initialise(this.#objects[i]!, this.#shapes[i]!);
    // Initialisers may still read the fields that are deleted.
    for (let i = this.#objects.length - 1; i >= 0; i--)
      for (const name of this.#deletedIn(this.#shapes[i]!)) Reflect.deleteProperty(this.#objects[i]!, name);
    for (const rejection of this.#uncoded) giveCode(touch(rejection));
    this.#afterwards();
  }

  /** A public field that the class has lost since stays a property, as in the objects that got it in time. */
  #give(object: object, shape: Shape): void {
    const { added } = this.#missingIn(shape);
    for (const [name, value] of this.#givenTo(shape)) {
      const field = added.find((each) => each.name === name);
      const copy = copyOfUniform(value);
      if (typeof copy === "object" && copy !== null) this.givenCollections.push(copy);
      if (field !== undefined && field.position >= 0) writeField(object, field, copy);
      else if (!name.startsWith("#") && !Object.hasOwn(object, name)) setOwn(object, name, copy);
    }
  }

  #deletedIn(shape: Shape): readonly string[] {
    const { deleted } = movesOf(shape);
    const given = this.#givenTo(shape);
    if (given.size === 0) return deleted;
    return [...deleted, ...[...given.keys()].filter((name) => todaysNameOf(shape.record!, name) === null)];
  }

  #initialise(object: object, shape: Shape): void {
    for (const field of this.#missingIn(shape).added) {
      const { name, record, position } = field;
      if (position < 0 ? Object.hasOwn(object, name) : this.#givenTo(shape).has(name)) continue;
      const make = this.#dying.has(object) ? undefined : record.initialisers[name];
      let value: unknown;
      try {
        value = make?.call(object);
      } catch (error) {
        throw new MaceKenError(
          "MK_UPGRADE_FAILED",
          `the initialiser of ${shortName(record.name)}.${name}, a new field, threw ${nameAndMessageOf(error)}`,
          { cause: error, details: { class: record.name, field: name } },
        );
      }
      writeField(object, field, value);
    }
  }

  #keysOf(record: ClassRecord): ReadonlySet<string> {
    if (!record.assignsFields && constructedBy(record).size === 0) return new Set();
    return this.#keys.getOrInsertComputed(record, () => this.#table.keysOf(record, this.#past.shapeCount));
  }

  #missingIn(shape: Shape): MissingFields {
    let missing = this.#missing.get(shape);
    if (missing === undefined) {
      missing = missingFields(shape, this.#keysOf(shape.record!), this.#past.constructed);
      this.#missing.set(shape, missing);
    }
    return missing;
  }

  /** How the class differs from one object of the shape. */
  changeOf(shape: Shape): ClassChange {
    return describeChange(shape, this.#missingIn(shape), 1);
  }

  /** The changes that `bringUpToDate` makes, by class. */
  changes(): ClassChange[] {
    const counts = new Map<Shape, number>(this.#missingFields);
    for (const shape of this.#shapes) counts.set(shape, (counts.get(shape) ?? 0) + 1);
    for (const { from, objects } of this.grown)
      counts.set(from, this.reachableCounts === undefined ? objects : (this.reachableCounts.get(from) ?? 0));
    const merged = new Map<string, ClassChange>();
    for (const [shape, objects] of counts) {
      const change = describeChange(shape, this.#missingIn(shape), objects);
      const { objects: _, ...same } = change;
      const key = JSON.stringify(same);
      const known = merged.get(key);
      if (known === undefined) merged.set(key, change);
      else known.objects += objects;
    }
    return [...merged.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }
}

function isOfError({ record }: Shape): boolean {
  return record?.base.kind === "error";
}

/** `seen`: all fields that stored objects of the class ever had. */
function missingFields(
  shape: Shape,
  seen: ReadonlySet<string>,
  constructed: ConstructedFields | undefined,
): MissingFields {
  const isNew = ({ name }: { readonly name: string }): boolean =>
    !movesOf(shape).moved.some(({ to }) => to.name === name);
  const made = newlyConstructed(shape, constructed, seen).filter(isNew);
  const added = [
    ...newFields(shape, seen, constructed).filter(isNew),
    ...made.flatMap(({ name, record, isSure }) => (isSure ? [{ name, record, position: -1 }] : [])),
  ];
  // These fields are declared, but only the constructor gives them a value.
  const empty = added.filter(
    ({ name, record }) => record.initialisers[name] === undefined && record.info?.constructed?.includes(name),
  );
  return { added, unset: [...empty, ...made.filter(({ isSure }) => !isSure)].map(({ name }) => name) };
}

/**
 * Fields that the class has now and did not have when the shape was defined, in the order in which constructors would
 * make them. Shapes do not say which fields a constructor assigned. Such a field is new if it is not in `seen`: no stored
 * object of the class has ever had it.
 */
export function newFields(shape: Shape, seen: ReadonlySet<string>, constructed?: ConstructedFields): FieldSlot[] {
  const made = constructed?.get(shape.storedName!);
  const stored = new Map(shape.classes.map((each) => [currentNameOf(each.className), each]));
  const fields: FieldSlot[] = [];
  for (const record of shape.record!.chain) {
    const before: StoredClass | undefined = stored.get(record.name);
    const { names } = storedPrivates(shape, record);
    const found: FieldSlot[] = [];
    for (const name of record.info?.fields ?? []) {
      const isPrivate = name.startsWith("#");
      if (isPrivate ? names.has(name) : before?.fields.includes(name) === true || shape.keys.includes(name)) continue;
      found.push({ name, record, position: isPrivate ? record.info!.privates!.names.indexOf(name) : -1 });
    }
    // Shapes of arrays do not name properties, so nothing shows which were there.
    const { assigned = [] } = (shape.kind !== "array" && shape.kind !== "denseArray" && record.info) || {};
    for (const name of assigned)
      if (
        before?.fields.includes(name) !== true &&
        ((!seen.has(name) && made?.includes(name) !== true) || isMissingSince(constructed, shape.storedName!, name))
      )
        found.push({ name, record, position: -1 });
    if (assigned.length > 0) {
      const order = Object.keys(record.initialisers);
      found.sort((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
    }
    fields.push(...found);
  }
  return fields;
}

function describeChange(shape: Shape, { added, unset }: MissingFields, objects: number): ClassChange {
  const record = shape.record!;
  // Fields that are volatile now are neither left nor dropped: they are made again at every start.
  const declared = new Set([
    ...record.chain.flatMap(({ info }) => [...(info?.fields ?? []), ...(info?.assigned ?? [])]),
    ...record.volatiles.keys(),
  ]);
  const { moved, deleted } = movesOf(shape);
  const renamed = new Map([
    ...moved.map(({ from, to }) => [from, to.name] as const),
    ...deleted.map((field) => [field, null] as const),
  ]);
  const dropped = droppedPrivates(shape)
    .map(({ name }) => name)
    .filter((field) => !record.volatiles.has(field) && !renamed.has(field));
  const left = shape.classes.flatMap(({ fields }) =>
    fields.filter((field) => !declared.has(field) && shape.keys.includes(field) && !renamed.has(field)),
  );
  return {
    name: record.name,
    storedName: shape.storedName!,
    objects,
    added: added.map(({ name }) => name),
    uninitialised: added
      .filter(({ name, record: owner }) => owner.initialisers[name] === undefined)
      .map(({ name }) => name),
    dropped,
    left,
    unset,
    ...(renamed.size > 0 && { renamed: Object.fromEntries(renamed) }),
  };
}

/**
 * Returns the fields that constructors have gained since the objects of the shape were stored. `before`: what
 * constructors made at the last start; undefined if the state does not say. `seen`: all fields that stored objects of
 * the class ever had.
 */
function newlyConstructed(
  { record, storedName, keys, kind, classes }: Shape,
  before: ConstructedFields | undefined,
  seen: ReadonlySet<string>,
): (Constructed & { readonly name: string })[] {
  // Shapes of arrays do not name properties, so nothing shows which were there.
  if (kind === "array" || kind === "denseArray") return [];
  const made = before?.get(storedName!) ?? [];
  const found: (Constructed & { readonly name: string })[] = [];
  for (const name of undeclaredOf(record!)) {
    if (keys.includes(name) || made.includes(name)) continue;
    const { record: owner, isSure } = constructedBy(record!).get(name)!;
    if (classes.some(({ fields }) => fields.includes(name)) || (before === undefined && seen.has(name))) continue;
    const isMissing = isMissingSince(before, storedName!, name);
    if (isMissing && !isSure) continue;
    found.push({ name, record: owner, isSure: isSure && before !== undefined && (isMissing || !seen.has(name)) });
  }
  return found;
}
