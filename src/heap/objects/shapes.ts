/**
 * A shape is the log's counterpart of a hidden class. An *image*, the serialised content of an object, has only values,
 * and its shape holds everything else: kind, class, property names in order, private names, and whether it is frozen,
 * sealed or not extensible. Shapes are numbered as they are first written to the log. Numbers below
 * `firstPropertyShape` are fixed kinds that need no definition; they are part of the log's format.
 *
 * A *dictionary* is a plain object whose keys are in its image instead of its shape. A *planned* shape is one that
 * objects already have, but that the log does not define yet. The *notes* of a class are descriptions that the log
 * keeps in place of its fields (classes/class-record.ts).
 */
import { assert } from "../../base/assert.ts";
import { isEncoded } from "../../codec/value-codec.ts";
import type { ClassRecord } from "../classes/class-record.ts";
import { StandInRecord } from "../classes/class-registry.ts";
import { hasConstantInstances } from "../classes/constants.ts";
import { requireLastingNames, hasLastingNames, noteOfTwin } from "../classes/lasting-names.ts";
import { classEntryOf, keysOf } from "./constant-definition.ts";
import { UnusedNames } from "./unused-names.ts";

export type Kind = (typeof fixedKinds)[number] | "object" | "nullObject" | "instance";

const fixedKinds = [
  "denseArray",
  "array",
  "map",
  "set",
  "date",
  "regexp",
  "arrayBuffer",
  "typedArray",
  "error",
  "dictionary",
  "nullDictionary",
  // In patches only: the changes that a turn made in an object. No object itself has such a kind.
  "arrayChanges",
  "dictionaryChanges",
  "byteChanges",
] as const;
export type DefinedKind = Exclude<Kind, "arrayChanges" | "dictionaryChanges" | "byteChanges">;
export const firstPropertyShape = 16;

const keyedKinds: ReadonlySet<Kind> = new Set([
  "denseArray",
  "map",
  "set",
  "dictionary",
  "nullDictionary",
  "arrayBuffer",
  "typedArray",
]);

/** 0 extensible, 1 not extensible, 2 sealed, 3 frozen. */
export type Integrity = 0 | 1 | 2 | 3;

export interface HeapNote {
  readonly code?: "MK_HELD_BACK";
  readonly message: string;
  readonly fields?: Readonly<Record<string, unknown>>;
}

/** Sees the inserts and deletes of one turn in one collection. Both methods may throw, to refuse the turn. */
export interface GrowthWatch {
  beforeInsert(key: unknown): void;
  beforeDelete(): void;
}

/** A heap as the barrier knows it. The barrier gets from an object to its shape, and from there to the heap. */
export interface ShapeOwner {
  /** The objects that the open turn has touched (dirty-list.ts). */
  readonly dirty: { readonly befores: readonly object[]; add(object: object, before: object, shape: Shape): number };
  /** Whether the order of this Map or Set does not matter. */
  isUnordered(collection: object): boolean;
  /** Watches the turn's changes of a large collection (changes/growth-guard.ts). */
  readonly growth: {
    watchTable(collection: Map<unknown, unknown> | Set<unknown>, kind: "Map" | "Set"): GrowthWatch | undefined;
    watchDictionary(dictionary: object): GrowthWatch | undefined;
  };
  /** Notifies the operator of something that the program may not expect. */
  note(note: HeapNote): void;
}

/** A class as it was when a shape of it was defined. */
export interface StoredClass {
  readonly className: string;
  readonly privates: readonly string[];
  /**
   * The public fields it declared; an object may have lost some and have others. For a class that has notes, this list
   * holds the notes instead.
   */
  readonly fields: readonly string[];
}

/** A constant of the program (constants.ts), as a shape names it (constant-definition.ts). */
export interface Constant {
  readonly name: string;
  readonly fingerprint: string;
  readonly isStatic: boolean;
  /** Undefined if the program has no such constant, or has other content there and the constant is not static. */
  readonly object: object | undefined;
  /** Whether the program has other content under this name than when the constant was first stored. */
  readonly hasChanged: boolean;
}

/** What a shape is made from. `Shape` explains the fields. */
export type ShapeDefinition = Pick<Shape, "kind"> &
  Partial<Pick<Shape, "record" | "keys" | "integrity" | "classes" | "storedName" | "attributes" | "constant">>;

const none: readonly string[] = [];

export class Shape {
  /** The one heap whose objects have this shape. */
  readonly heap: ShapeOwner;
  /** Set later for a planned shape. */
  number: number;
  readonly kind: Kind;
  readonly record: ClassRecord | undefined;
  readonly keys: readonly string[];
  readonly integrity: Integrity;
  /** A digit for the attributes of each key (own-properties.ts); "" if all are as an assignment makes them. */
  readonly attributes: string;
  /** Whether the barrier announces each change of such an object by its key, element or bytes. */
  readonly isKeyed: boolean;
  /** The class and its ancestors as they were when the shape was defined, the oldest first; an image holds their private fields in this order. */
  readonly classes: readonly StoredClass[];
  /** Whether images of this shape have private fields. */
  readonly hasPrivates: boolean;
  /** The name of the class when the shape was defined. */
  readonly storedName: string | undefined;
  /** The prototype of objects of this shape. Not meaningful for built-ins without a class. */
  readonly prototype: object | null;
  /**
   * Whether the class still has this name and these fields, and they still persist. False for a shape of earlier code:
   * its objects get another one in the first turn of the new code.
   */
  readonly isCurrent: boolean;
  /**
   * Whether objects of this shape have only private fields and properties as assignments make them. A for-in loop then
   * lists all properties in order, many times faster than the engine's functions that return lists of names
   * (`hasKeys`). Such a loop would also list methods that were assigned to the prototype. False for a planned shape,
   * until the log defines it.
   */
  isUsual: boolean;
  /**
   * Whether a new object of this shape may be a static constant, or have a symbol that was not noted
   * (unusual-objects.ts). Any code can make plain objects, but only compiled constructors make instances, which have
   * symbols only if a field has a computed name. Looking for symbols costs half as much as writing a new object.
   */
  readonly mayBeOdd: boolean;
  /** Set if the one object of this shape is a constant of the program (referenced-constants.ts). */
  readonly constant: Constant | undefined;
  /** How much memory a loader needs for an object of this shape. Computed when it is first needed (images/load-size.ts). */
  loadBytes: number | undefined;
  /** Whether a loader can fill an object by assignments. Computed when it is first needed (loading/empty-objects.ts). */
  fillsPlainly: boolean | undefined;
  /** Whether an image has used the shape since the marks were cleared (unused-names.ts). */
  isMarked = false;
  /** Whether no image may use the shape any more. */
  isRetired = false;

  constructor(heap: ShapeOwner, number: number, definition: ShapeDefinition) {
    const {
      kind,
      record,
      keys = none,
      integrity = 0,
      classes = [],
      storedName,
      attributes = "",
      constant,
    } = definition;
    this.heap = heap;
    this.constant = constant;
    this.number = number;
    this.attributes = attributes;
    this.isKeyed = keyedKinds.has(kind);
    this.classes = classes;
    this.hasPrivates = classes.some(({ privates }) => privates.length > 0);
    this.storedName = storedName;
    this.kind = kind;
    this.record = record;
    this.keys = keys;
    this.integrity = integrity;
    const isBare = kind === "nullObject" || kind === "nullDictionary";
    this.prototype = record?.type.prototype ?? (isBare ? null : Object.prototype);
    this.isCurrent =
      record === undefined ||
      record instanceof StandInRecord ||
      (storedName === record.name &&
        (record.info?.notes !== undefined || sameClasses(classes, classesOf(record))) &&
        !keys.some((key) => record.volatiles.has(key)));
    const isPlain =
      kind === "object" ||
      kind === "nullObject" ||
      (kind === "instance" &&
        record!.base.kind === "object" &&
        record!.volatiles.size === 0 &&
        !(record instanceof StandInRecord));
    // New objects with the prototype of encoded values are not written with this shape, so they must not be found by it.
    this.isUsual =
      isPlain &&
      integrity === 0 &&
      attributes === "" &&
      this.isCurrent &&
      // An object whose class has other notes now gets the new ones when it is written again.
      hasCurrentNotes(record, classes) &&
      hasKeys(Object.create(this.prototype) as object, []) &&
      // After a delete, reading such a key would find the inherited member.
      !keys.some((key) => this.prototype !== null && key in this.prototype) &&
      !isEncoded(this.prototype);
    if (record !== undefined) record.isStored = true;
    this.mayBeOdd =
      record === undefined || hasConstantInstances(record) || record.chain.some(({ info }) => info?.computed === true);
  }
}

/**
 * Whether these are the names of the object's own properties, in this order. Only for objects that inherit no
 * enumerable properties.
 */
export function hasKeys(object: object, keys: readonly string[]): boolean {
  let i = 0;
  for (const key in object) {
    if (i === keys.length || key !== keys[i]) return false;
    i++;
  }
  return i === keys.length;
}

/**
 * Plain objects with more keys than this, or that would need more than `maxShapes` shapes, have their keys in each
 * image.
 */
const maxKeys = 40;
const maxShapes = 20_000;

/**
 * Whether the shape is one of the fixed kinds, which need no definition: its images hold only elements, entries or
 * bytes, and no named properties of the shape.
 */
export function isFixed(shape: Shape): boolean {
  return shape.number < firstPropertyShape;
}

interface Slot {
  last: Shape | undefined;
  readonly byKeys: Map<string, Shape>;
  /** Shapes that objects have, and the log does not define yet. */
  planned?: Map<string, Shape>;
}

/** Up to this many recent shapes of a class are tried before an object's keys are listed. */
const maxRecent = 8;

/** Finds or makes the shape for an object's keys, and numbers it for the log. Each heap has one table. */
export class ShapeTable {
  readonly #heap: ShapeOwner;
  readonly #shapes: Shape[] = [];
  readonly #slots = new Map<object | string, Slot>();
  /** The usual shapes that were found last, by prototype, the latest first. */
  readonly #recent = new Map<object | null, Shape[]>();
  /**
   * Whether the log calls classes as a minified bundle did, though their real names are known by now. Only this bundle
   * can read it, so a snapshot is due.
   */
  hasFormerNames = false;
  /**
   * Whether the log already holds minified names, from before they were refused. Such a program may go on using them.
   */
  #hasMinifiedNames = false;
  readonly unused: UnusedNames = new UnusedNames(this);
  /** The shapes of the fixed kinds, which need no definition. */
  readonly fixed: Readonly<Record<string, Shape>>;
  readonly #fixedByNumber: readonly Shape[];

  constructor(heap: ShapeOwner) {
    this.#heap = heap;
    this.#fixedByNumber = fixedKinds.map((kind, number) => new Shape(heap, number, { kind }));
    this.fixed = Object.fromEntries(this.#fixedByNumber.map((shape) => [shape.kind, shape]));
  }

  /**
   * How many shapes are defined in the log or in the record being written. The number of the next one is this plus
   * `firstPropertyShape`.
   */
  get size(): number {
    return this.#shapes.length;
  }

  /** Whether the log has a shape for objects of the class with this name. If not, it has no such object. */
  hasClass(name: string): boolean {
    return this.#shapes.some((shape) => shape.record?.name === name);
  }

  /**
   * Returns the shape for an object with these keys, and makes it if it is new. Undefined if the object should be a
   * dictionary.
   */
  find(
    kind: DefinedKind,
    record: ClassRecord | undefined,
    keys: readonly string[],
    integrity: Integrity,
    attributes = "",
  ): Shape | undefined {
    const slot = this.#slotOf(kind, record);
    const last = slot.last;
    if (
      last !== undefined &&
      last.integrity === integrity &&
      last.attributes === attributes &&
      last.kind === kind &&
      sameKeys(last.keys, keys)
    )
      return last;
    const mayBeDictionary = kind === "object" || kind === "nullObject";
    if (mayBeDictionary && keys.length > maxKeys && attributes === "") return undefined;
    const text = slotText(kind, keys, integrity, attributes);
    let shape = slot.byKeys.get(text);
    if (shape === undefined) {
      if (mayBeDictionary && this.#shapes.length >= maxShapes) return undefined;
      if (record !== undefined && !this.#hasMinifiedNames) requireLastingNames(record);
      const twin = record === undefined || record.isStored ? undefined : noteOfTwin(record);
      if (twin !== undefined) this.#heap.note({ message: twin });
      const made = this.#next({ kind, keys: keys.slice(), integrity, attributes, ...classDescriptionOf(record) });
      shape = asPlanned(made, slot.planned?.get(text));
      this.#shapes.push(shape);
      slot.byKeys.set(text, shape);
    }
    slot.last = shape;
    if (shape.isUsual) this.#noteRecent(shape);
    return shape;
  }

  /**
   * The shape for objects that already have these keys, though the log will show it only later. The patch that first
   * writes one of them defines it.
   */
  plan(kind: "object" | "instance", record: ClassRecord | undefined, keys: readonly string[]): Shape {
    const slot = this.#slotOf(kind, record);
    const text = slotText(kind, keys, 0, "");
    const known = slot.byKeys.get(text) ?? slot.planned?.get(text);
    if (known !== undefined) return known;
    const shape = new Shape(this.#heap, Infinity, { kind, keys, ...classDescriptionOf(record) });
    markPlanned(shape);
    slot.planned ??= new Map();
    slot.planned.set(text, shape);
    return shape;
  }

  /** All shapes that the log has defined. */
  get all(): readonly Shape[] {
    return this.#shapes;
  }

  /** The shapes of classes that the program has changed since. */
  get outdated(): readonly Shape[] {
    return this.#shapes.filter((shape) => !shape.isCurrent);
  }

  /** Makes the shape of a constant of the program: an instance, or frozen data, whose keys belong to the content. */
  addConstant(constant: Constant, kind: DefinedKind, record: ClassRecord | undefined, keys: readonly string[]): Shape {
    const shape = this.#next({
      kind,
      record,
      constant,
      keys: record === undefined ? keysOf(constant) : keys,
      integrity: constant.isStatic || Object.isExtensible(constant.object) ? 0 : 3,
      classes: record === undefined ? [] : [classEntryOf(constant), ...classesOf(record)],
      storedName: record?.name,
    });
    this.#shapes.push(shape);
    return shape;
  }

  /** A shape with the next number. The caller adds it. */
  #next(definition: ShapeDefinition): Shape {
    return new Shape(this.#heap, firstPropertyShape + this.#shapes.length, definition);
  }

  /** Returns the object's shape if it is one of the usual shapes that were found last. */
  findUsual(object: object): Shape | undefined {
    const recent = this.#recent.get(Object.getPrototypeOf(object) as object | null);
    if (recent === undefined) return undefined;
    for (let i = 0; i < recent.length; i++) {
      const shape = recent[i]!;
      if (hasKeys(object, shape.keys)) return shape;
    }
    return undefined;
  }

  #noteRecent(shape: Shape): void {
    const { prototype } = shape;
    const recent = this.#recent.get(prototype);
    if (recent === undefined) this.#recent.set(prototype, [shape]);
    else if (!recent.includes(shape)) {
      recent.unshift(shape);
      if (recent.length > maxRecent) recent.pop();
    }
  }

  /** The names of all properties that stored objects of the class have ever had, according to the first `count` shapes. */
  keysOf(record: ClassRecord, count = Infinity): ReadonlySet<string> {
    return new Set(this.#shapes.slice(0, count).flatMap((shape) => (shape.record === record ? shape.keys : none)));
  }

  at(number: number): Shape | undefined {
    return number < firstPropertyShape ? this.#fixedByNumber[number] : this.#shapes[number - firstPropertyShape];
  }

  /** Forgets shapes made since the table had `size` entries: the record that defined them was thrown away. */
  truncate(size: number): void {
    if (this.#shapes.length === size) return;
    for (const shape of this.#shapes.splice(size)) this.#forget(shape);
  }

  /** No object gets this shape again. */
  retire(shape: Shape): void {
    const { kind, record, keys, integrity, attributes } = shape;
    const { planned } = this.#slotOf(kind, record);
    const text = slotText(kind, keys, integrity, attributes);
    if (planned?.get(text) === shape) planned.delete(text);
    this.#forget(shape);
    shape.isRetired = true;
  }

  /**
   * Returns the shape's *blank*, which has the same number and only the names in `kept`. No writer of any release may use
   * a blank, because a reader that began with an older snapshot has the full shape under that number. So a blank has the
   * empty name twice, which fits no object.
   */
  blankOf(shape: Shape, kept: readonly string[]): Shape {
    const names = kept.filter((name) => name !== "");
    return new Shape(this.#heap, shape.number, {
      ...shape,
      keys: [...names, "", ""],
      attributes: "",
    });
  }

  /** Puts a blank in the place of the retired shape. */
  replace(blank: Shape): void {
    this.#shapes[blank.number - firstPropertyShape] = blank;
  }

  /** From now on, no search finds the shape. */
  #forget(shape: Shape): void {
    const { kind, record, keys, integrity, attributes, prototype } = shape;
    const slot = this.#slotOf(kind, record);
    const text = slotText(kind, keys, integrity, attributes);
    if (slot.last === shape) slot.last = undefined;
    if (slot.byKeys.get(text) === shape) slot.byKeys.delete(text);
    if (slot.planned?.get(text) === shape) markPlanned(shape);
    if (this.#recent.get(prototype)?.includes(shape) === true) this.#recent.delete(prototype);
  }

  /** Adds a definition from the log. If the number is already known, both definitions must agree. */
  define(number: number, definition: Required<ShapeDefinition>): Shape {
    const { kind, record, keys, integrity, classes, storedName, attributes } = definition;
    const known = this.at(number);
    if (known !== undefined) {
      assert(known.kind === kind && sameKeys(known.keys, keys), "a shape number has one meaning");
      return known;
    }
    // A snapshot may define a shape that a later record defines again; between them numbers can be missing for a while.
    let shape = new Shape(this.#heap, number, definition);
    // A class that changed since gets a new shape when its objects are written again, and so do new objects if the
    // class has other notes.
    if (shape.isCurrent && hasCurrentNotes(record, classes)) {
      const slot = this.#slotOf(kind, record);
      const text = slotText(kind, keys, integrity, attributes);
      shape = asPlanned(shape, slot.planned?.get(text));
      slot.byKeys.set(text, shape);
    }
    this.#shapes[number - firstPropertyShape] = shape;
    if (record !== undefined && !hasLastingNames(record)) this.#hasMinifiedNames = true;
    if (storedName !== undefined && record?.info?.former?.names.includes(storedName) === true)
      this.hasFormerNames = true;
    return shape;
  }

  #slotOf(kind: Kind, record: ClassRecord | undefined): Slot {
    const owner: object | string = record ?? kind;
    let slot = this.#slots.get(owner);
    if (slot === undefined) {
      slot = { last: undefined, byKeys: new Map() };
      this.#slots.set(owner, slot);
    }
    return slot;
  }
}

/** Marks a shape that the log does not define yet. Its objects are written in full, which defines it. */
function markPlanned(shape: Shape): void {
  shape.number = Infinity;
  shape.isUsual = false;
}

/** Objects may have the planned shape already, so it stays, and gets the number of the one made now. */
function asPlanned(made: Shape, planned: Shape | undefined): Shape {
  if (planned === undefined) return made;
  planned.number = made.number;
  planned.isUsual = made.isUsual;
  return planned;
}

/** What a new shape says about the class of its objects. */
function classDescriptionOf(record: ClassRecord | undefined): Pick<Shape, "record" | "classes" | "storedName"> {
  return { record, classes: classesOf(record), storedName: record?.name };
}

/** The class and its ancestors, those that declare fields or have notes. */
function classesOf(record: ClassRecord | undefined): StoredClass[] {
  const stored: StoredClass[] = [];
  for (const { name, info } of record?.chain ?? []) {
    const privates = info?.privates?.names ?? none;
    const fields = info?.notes?.() ?? info?.fields?.filter((field) => !field.startsWith("#")) ?? none;
    if (privates.length + fields.length > 0) stored.push({ className: name, privates, fields });
  }
  return stored;
}

function hasCurrentNotes(record: ClassRecord | undefined, classes: readonly StoredClass[]): boolean {
  return record?.info?.notes === undefined || sameClasses(classes, classesOf(record));
}

function sameClasses(a: readonly StoredClass[], b: readonly StoredClass[]): boolean {
  return (
    a.length === b.length &&
    a.every(
      (each, i) =>
        each.className === b[i]!.className &&
        sameKeys(each.privates, b[i]!.privates) &&
        sameKeys(each.fields, b[i]!.fields),
    )
  );
}

export function areSame(a: readonly unknown[], b: readonly unknown[]): boolean {
  return a.length === b.length && a.every((value, at) => Object.is(value, b[at]));
}

function slotText(kind: Kind, keys: readonly string[], integrity: Integrity, attributes: string): string {
  return `${kind}${integrity}${attributes}${JSON.stringify(keys)}`;
}

export function sameKeys(a: readonly string[], b: readonly string[]): boolean {
  const count = a.length;
  if (count !== b.length) return false;
  for (let i = 0; i < count; i++) if (a[i] !== b[i]) return false;
  return true;
}
