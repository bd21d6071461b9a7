/**
 * A growth is a bulk migration: it adds new fields to many objects at once. If every stored object of a class gets the
 * same value, or (in a public field) an empty collection of its own, the first turn of the new code does not write
 * these objects. Its patch has one example for each shape (class and field names, objects/shapes.ts), and a reader of
 * the log gives the fields to all objects that had this shape then (K1). So the turn is as short as with unchanged
 * classes. The result is the same as if each object had been written.
 *
 * Which objects are meant is decided by loaded-growths.ts; unwritten-collections.ts holds the collections, which the
 * log does not have.
 */
import { track } from "../changes/tracked-collections.ts";
import { makeBare } from "../classes/bare-instances.ts";
import type { ClassRecord } from "../classes/class-record.ts";
import { StandInRecord } from "../classes/class-registry.ts";
import { undeclaredOf } from "../classes/constructed-fields.ts";
import { mark, unnumbered } from "../objects/mark.ts";
import { type Properties, setOwn } from "../objects/own-properties.ts";
import type { Shape, ShapeTable } from "../objects/shapes.ts";
import { droppedValues, storedPrivates } from "./class-resolver.ts";
import { hasMoves } from "./field-moves.ts";
import { newFields } from "./outdated-objects.ts";
import { type CollectionKind, collectionKind, emptyOf, uniformValueOf } from "./uniform-fields.ts";

/** What the state says about the last start that gave fields to many objects. */
export interface StoredGrowth {
  /** The number of the shape that the objects had. */
  readonly from: number;
  /** An example object, with the shape and the new fields that the objects have had since. */
  readonly like: object;
}

/** The private fields that a class has gained: where they are among its private fields, and what they hold. */
interface NewPrivates {
  readonly record: ClassRecord;
  readonly positions: readonly number[];
  readonly values: readonly unknown[];
}

export class Growth {
  readonly from: Shape;
  readonly to: Shape;
  readonly #shapes: ShapeTable;
  readonly #keys: readonly string[];
  readonly #values: readonly unknown[];
  readonly #kinds: readonly (CollectionKind | undefined)[];
  readonly #privates: readonly NewPrivates[];
  /** New private fields that the class has lost again since the turn of the log, and may have renamed. */
  readonly #dropped: Readonly<Record<string, unknown>> | undefined;
  /** The new fields that hold a collection. */
  readonly parts: readonly string[];
  /** How many objects get the fields. */
  objects = 0;

  /** `source`: an object that has the new fields. */
  constructor(from: Shape, to: Shape, source: object, shapes: ShapeTable) {
    this.#shapes = shapes;
    this.from = from;
    this.to = to;
    this.#keys = to.keys.slice(from.keys.length);
    this.#values = this.#keys.map((key) => (source as Properties)[key]);
    this.#kinds = this.#values.map(collectionKind);
    this.parts = this.#keys.filter((_, i) => this.#kinds[i] !== undefined);
    this.#privates = newPrivates(from, to, source);
    this.#dropped = droppedValues.get(source);
  }

  give(object: object): void {
    for (let i = 0; i < this.#keys.length; i++) {
      const kind = this.#kinds[i];
      setOwn(object, this.#keys[i]!, kind === undefined ? this.#values[i] : makeCollection(kind, this.#shapes));
    }
    for (const privates of this.#privates) setPrivates(object, privates);
    if (this.#dropped !== undefined) droppedValues.set(object, { ...this.#dropped, ...droppedValues.get(object) });
  }

  /** Undoes `give`. Private fields stay: the object has them in any case, and whatever gives it another shape sets them. */
  take(object: object): void {
    for (let i = this.#keys.length - 1; i >= 0; i--) delete (object as Properties)[this.#keys[i]!];
  }

  /** Call it in the turn whose patch says what the objects got. */
  get stored(): StoredGrowth {
    const like = makeBare(this.to.record!) as Properties;
    for (const privates of this.#privates) setPrivates(like, privates);
    for (const key of this.from.keys) setOwn(like, key, null);
    for (let i = 0; i < this.#keys.length; i++) {
      const kind = this.#kinds[i];
      setOwn(like, this.#keys[i]!, kind === undefined ? this.#values[i] : emptyOf(kind));
    }
    return { from: this.from.number, like };
  }
}

function setPrivates(object: object, { record: { info }, positions, values }: NewPrivates): void {
  const all = info!.privates!.get(object);
  for (let i = 0; i < positions.length; i++) all[positions[i]!] = values[i];
  info!.privates!.set(object, all);
}

/** Returns the private fields of today's class that are in images of `to`, but not of `from`. */
function newPrivates(from: Shape, to: Shape, source: object): NewPrivates[] {
  return to.record!.withPrivates.flatMap((record) => {
    const before = storedPrivates(from, record).names;
    const after = storedPrivates(to, record).names;
    const { names, get } = record.info!.privates!;
    const positions = [...names.keys()].filter((i) => after.has(names[i]!) && !before.has(names[i]!));
    const all = positions.length === 0 ? [] : get(source);
    return positions.length === 0 ? [] : [{ record, positions, values: positions.map((position) => all[position]) }];
  });
}

function makeCollection(kind: CollectionKind, shapes: ShapeTable): object {
  const collection = emptyOf(kind);
  if (kind === "map" || kind === "set") track(collection, kind);
  mark(collection, unnumbered, kind === "object" ? shapes.plan("object", undefined, []) : shapes.fixed[kind]!);
  return collection;
}

/** Undefined if the objects of the shape need more than uniform new fields, or nothing. */
export function growthOf(from: Shape, shapes: ShapeTable): Growth | undefined {
  const { record, keys } = from;
  if (from.isCurrent || record === undefined || from.kind !== "instance" || !isOrdinary(from, record)) return undefined;
  if (hasMoves(from)) return undefined;
  const source = makeBare(record) as Properties;
  const added: string[] = [];
  for (const field of newFields(from, new Set())) {
    const { name, record: owner, position } = field;
    const uniform = name in record.type.prototype ? undefined : uniformValueOf(field);
    if (uniform === undefined || (position >= 0 && collectionKind(uniform.value) !== undefined)) return undefined;
    if (position >= 0) owner.setPrivate(source, position, uniform.value);
    else {
      source[name] = uniform.value;
      added.push(name);
    }
  }
  const to = shapes.plan("instance", record, [...keys, ...added]);
  return keepsPrivates(from, to) ? new Growth(from, to, source, shapes) : undefined;
}

/** Whether images of the shape have only properties and private fields, and nothing must be made again at a start. */
function isOrdinary(shape: Shape, record: ClassRecord): boolean {
  const { integrity, attributes, constant, storedName } = shape;
  return (
    integrity === 0 &&
    attributes === "" &&
    constant === undefined &&
    (storedName === record.name || mayMove(shape, record)) &&
    !(record instanceof StandInRecord) &&
    record.base.kind === "object" &&
    record.volatiles.size === 0 &&
    !record.assignsFields &&
    // New fields that only a constructor makes are given to each object.
    undeclaredOf(record).every((name) => shape.keys.includes(name)) &&
    record.chain.every(({ info }) => info?.notes === undefined && info?.codec === undefined && info?.computed !== true)
  );
}

/**
 * Whether a growth can also give the objects another class name. A later program may have another class under the old name, which would read them first:
 * it keeps their properties, but not their private fields.
 */
function mayMove({ hasPrivates }: Shape, { info }: ClassRecord): boolean {
  return !hasPrivates && info?.former === undefined;
}

/** Whether the classes still have all private fields that images of `from` hold, and the names say which is which. */
function keepsPrivates(from: Shape, to: Shape): boolean {
  const now = new Map(to.classes.map(({ className, privates }) => [className, privates]));
  return (
    from.classes.every(({ className, privates }) => privates.every((name) => now.get(className)?.includes(name))) &&
    !to.classes.some(({ privates }) => privates.some((name) => name.includes("~")))
  );
}
