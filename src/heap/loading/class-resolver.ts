/**
 * Finds the program's classes for the class names in the log, during one recovery. A class that the program does not
 * have gets a *stand-in*, a placeholder class, and is remembered. Whether that is an error is decided later, when it is
 * known what still refers to its objects.
 *
 * A *shape* describes a class as it was when objects were stored (objects/shapes.ts), and an *image* is the stored
 * content of one such object.
 */
import { ClassRecord } from "../classes/class-record.ts";
import { resolveClass, StandInRecord } from "../classes/class-registry.ts";
import { staticsBeside } from "../classes/constants.ts";
import { constantOfClasses } from "../objects/constant-definition.ts";
import { matchPrivates } from "../objects/private-names.ts";
import type { ClassResolver } from "../objects/shape-format.ts";
import { type Shape, type StoredClass, sameKeys } from "../objects/shapes.ts";

export class StoredClasses {
  readonly #standIns = new Map<string, StandInRecord>();
  /** The names of all classes in the log, in the order in which they were first stored. */
  readonly names = new Set<string>();
  /** The classes whose present notes the log has had so far. */
  readonly #withEqualNotes = new Set<ClassRecord>();
  readonly #privates = new Map<Shape, PrivatesPlan>();

  /** Stand-ins for the classes that the program does not have. */
  get missing(): readonly StandInRecord[] {
    return [...this.#standIns.values()];
  }

  /** Errors: MK_CLASS_AMBIGUOUS. */
  readonly resolve: ClassResolver = (name, classes, kind, keys) => {
    this.names.add(name);
    const resolved = resolveClass(name);
    const found =
      resolved instanceof ClassRecord && isUnrelatedNamesake(resolved, name, classes, keys) ? none : resolved;
    const successor = found instanceof ClassRecord ? found : undefined;
    if (successor !== undefined && this.#fits(successor, classes[0]?.fields ?? [])) return successor;
    let standIn = this.#standIns.get(name);
    if (standIn === undefined) {
      const isConstant = constantOfClasses(classes)?.isStatic === true;
      const { candidates } = found instanceof ClassRecord ? none : found;
      standIn = new StandInRecord(name, isConstant ? staticsBeside(name) : candidates, kind, isConstant);
      standIn.successor = successor;
      standIn.isSuccessorOlder = successor !== undefined && this.#withEqualNotes.has(successor);
      standIn.allMissing = this.#standIns;
      standIn.allNames = this.names;
      this.#standIns.set(name, standIn);
    }
    for (const { className, privates, fields } of classes) {
      standIn.addPrivates(className, privates);
      // Keep the longest notes about the class, because earlier releases may have stored less detail.
      if (className === name && fields.length > standIn.notes.length) standIn.notes = fields;
    }
    return standIn;
  };

  #fits(record: ClassRecord, notes: readonly string[]): boolean {
    if (record.info?.fitsNotes === undefined) return true;
    if (sameKeys(notes, record.info.notes!())) this.#withEqualNotes.add(record);
    return record.info.fitsNotes(notes);
  }

  privatesOf(shape: Shape): PrivatesPlan {
    let plan = this.#privates.get(shape);
    if (plan === undefined) {
      plan = new PrivatesPlan(shape);
      this.#privates.set(shape, plan);
    }
    return plan;
  }
}

const none = { candidates: [] };

/**
 * Whether the class only has the former name of the stored one. Names that a compiler or minifier had chosen belong to
 * other classes as soon as the program changes. Fields may have come or gone since, but not both.
 */
function isUnrelatedNamesake(
  { name: today, info, chain }: ClassRecord,
  name: string,
  classes: readonly StoredClass[],
  keys: readonly string[],
): boolean {
  if (today === name || info?.former?.names.includes(name) !== true) return false;
  const stored = [...keys, ...classes.flatMap(({ privates }) => privates)];
  const declared = chain.flatMap((each) => [...(each.info?.fields ?? []), ...(each.info?.assigned ?? [])]);
  const isUnnamed = [...stored, ...declared].some((field) => field.startsWith("#~"));
  const certain = (fields: readonly string[]): Set<string> =>
    new Set(
      fields
        .filter((field) => !isUnnamed || !field.startsWith("#"))
        .map((field) => (field.startsWith("#") ? field.replace(/~?_?\d*\??$/, "") : field)),
    );
  const before = certain(stored);
  const now = certain(declared);
  return !now.isSubsetOf(before) && !before.isSubsetOf(now);
}

/** The current name of a stored class; the stored name if the program does not have the class. */
export function currentNameOf(storedName: string): string {
  const found = resolveClass(storedName);
  return found instanceof ClassRecord ? found.name : storedName;
}

/** For the private fields that a class of the shape's chain has now, the class and names under which they were stored. */
export function storedPrivates(
  shape: Shape,
  record: ClassRecord,
): { readonly className: string | undefined; readonly names: ReadonlyMap<string, string> } {
  const isStandIn = shape.record instanceof StandInRecord;
  const stored = shape.classes.find(
    ({ className }) => (isStandIn ? className : currentNameOf(className)) === record.name,
  );
  const before = stored?.privates ?? [];
  return {
    className: stored?.className,
    names: isStandIn
      ? new Map(before.map((name) => [name, name]))
      : matchPrivates(record.name, before, record.info?.privates?.names ?? []),
  };
}

/**
 * The private fields in images of the shape that their class no longer has, with their positions among an image's
 * private values.
 */
export function droppedPrivates(shape: Shape): { readonly name: string; readonly position: number }[] {
  const kept = new Set(
    shape.record!.withPrivates.flatMap((each) => {
      const { className, names } = storedPrivates(shape, each);
      return [...names.values()].map((name) => `${className} ${name}`);
    }),
  );
  return shape.classes
    .flatMap(({ className, privates }) => privates.map((name) => ({ className, name })))
    .flatMap(({ className, name }, position) => (kept.has(`${className} ${name}`) ? [] : [{ name, position }]));
}

/** The values of an object's dropped private fields, by name, until `renamedFields` has moved them (field-moves.ts). */
export const droppedValues = new WeakMap<object, Readonly<Record<string, unknown>>>();

/** Assigns the private values in images of a shape to the private fields that the class has now. */
class PrivatesPlan {
  /** How many values an image holds. */
  readonly count: number;
  readonly #targets: readonly { readonly record: ClassRecord; readonly from: readonly number[] }[];
  /** The dropped fields, if the class may have renamed them. */
  readonly #dropped: ReturnType<typeof droppedPrivates>;

  constructor(shape: Shape) {
    this.#dropped = !shape.isCurrent && shape.record!.renamedFields.length > 0 ? droppedPrivates(shape) : [];
    const positions = new Map<string, number>();
    let count = 0;
    for (const { className, privates } of shape.classes)
      for (const field of privates) positions.set(`${className} ${field}`, count++);
    this.count = count;
    this.#targets = (shape.record?.withPrivates ?? []).map((record) => {
      const { className, names } = storedPrivates(shape, record);
      return {
        record,
        from: record.info!.privates!.names.map((field) => positions.get(`${className} ${names.get(field)}`) ?? -1),
      };
    });
  }

  /**
   * Returns the object's value for this position of an image; undefined if its class has dropped the field and renames
   * none.
   */
  valueAt(object: object, position: number): unknown {
    const target = this.#targets.find(({ from }) => from.includes(position));
    if (target === undefined) {
      const dropped = this.#dropped.find((each) => each.position === position);
      return dropped && droppedValues.get(object)?.[dropped.name];
    }
    return target.record.info!.privates!.get(object)[target.from.indexOf(position)];
  }

  /** A private field that the image does not have is undefined for now (outdated-objects.ts). */
  apply(object: object, values: readonly unknown[]): void {
    if (this.#dropped.length > 0)
      droppedValues.set(
        object,
        Object.fromEntries(this.#dropped.map(({ name, position }) => [name, values[position]])),
      );
    for (const { record, from } of this.#targets)
      record.info!.privates!.set(
        object,
        from.map((position) => (position < 0 ? undefined : values[position])),
      );
  }
}
