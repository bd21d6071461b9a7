/**
 * Finds stored fields that new code may misread: one that hides a method or accessor, one that seems to be renamed, a
 * private one that is dropped, a new one that only a constructor sets, and one that holds another kind of collection than
 * its initialiser makes. The *shapes*, which describe the classes as they were stored, say which objects to examine, so
 * objects of unchanged classes cost nothing. The caller asks again at the end of the first turn, which may have repaired them.
 */
import type { ClassRecord } from "../classes/class-record.ts";
import { StandInRecord } from "../classes/class-registry.ts";
import { type ConstructedFields, isLeftSince, wasConstructed } from "../classes/constructed-fields.ts";
import type { Properties } from "../objects/own-properties.ts";
import type { Shape } from "../objects/shapes.ts";
import {
  type FieldSlot,
  findField,
  hasField,
  hasProperty,
  isDeclaredIn,
  movesOf,
  readField,
  todaysNameOf,
} from "./field-moves.ts";
import type { LoadedObjects } from "./loaded-objects.ts";
import type { ClassChange } from "./outdated-objects.ts";
import type { ValueKind } from "../../base/compiler-contract.ts";

export type FieldRisk = { readonly className: string } & (
  | {
      readonly kind: "hiding";
      readonly field: string;
      readonly member: "method" | "getter" | "setter";
      /** Whether the field hid nothing in the code that ran last. */
      readonly isNew: boolean;
    }
  | { readonly kind: "replaced"; readonly gone: readonly string[]; readonly added: readonly string[] }
  /** `added`: the new fields, one of which may be its successor. */
  | { readonly kind: "dropped"; readonly field: string; readonly added: readonly string[] }
  | { readonly kind: "unset"; readonly added: readonly string[] }
  | { readonly kind: "blocked"; readonly field: string; readonly to: string }
  | {
      readonly kind: "retyped";
      readonly field: string;
      readonly stored: string;
      readonly declared: ValueKind;
      /** Whether the code that ran last expected the stored kind. */
      readonly isNew: boolean;
    }
);

/** A risk, and the objects that have it. Some of them may be unreachable by now. */
export interface FoundRisk {
  readonly risk: FieldRisk;
  readonly objects: readonly object[];
}

/** What the state says about the code that ran last. */
export interface LastCode {
  readonly constructed: ConstructedFields | undefined;
  /** Whether it was a higher version. The operator has then agreed to lose the private fields that only it has. */
  readonly isTakenBack: boolean;
  /** False if `kindOf` knows nothing. */
  readonly hasOutline: boolean;
  /** What the initialiser of a field made; undefined if that is not known. */
  kindOf(className: string, field: string): ValueKind | undefined;
}

/** One check of the objects of one shape. */
interface FieldCheck {
  readonly objects: object[];
  /** False for a loaded object that need not be examined later. */
  concerns?(object: object): boolean;
  /** Called when the objects have their new fields. */
  watch?(): void;
  find(): FoundRisk[];
}

export class FieldRisks {
  /** Fields that stored objects may still have, though their class has neither a field nor another member of that name. */
  readonly left = new Map<string, string[]>();
  readonly #checks = new Map<Shape, FieldCheck[]>();
  readonly #last: LastCode;

  /** After `find`: the new fields that the upgrade has set in some object, each as `CLASS FIELD`. */
  readonly setFields: Set<string>;

  /** `shapes`: those of the objects that will be collected. */
  constructor(
    shapes: readonly Shape[],
    last: LastCode,
    changeOf: (shape: Shape) => ClassChange,
    setFields = new Set<string>(),
  ) {
    this.#last = last;
    this.setFields = setFields;
    for (const shape of shapes) {
      if (!hasNamedFields(shape)) continue;
      const record = shape.record!;
      const gone = this.#goneFields(shape, record);
      const change = gone.length > 0 || !shape.isCurrent ? changeOf(shape) : undefined;
      const checks = [
        ...hidingRisks(shape, last).map(whileStored),
        ...(change ? replacedChecks(record, gone, change, setFields) : []),
        ...(change && !last.isTakenBack ? droppedChecks(record, change) : []),
        ...movesOf(shape).blocked.map(({ from, to }) =>
          whileStored({ className: record.name, kind: "blocked", field: from, to }),
        ),
        ...this.#retypedChecks(shape, record),
      ];
      if (checks.length > 0) this.#checks.set(shape, checks);
    }
  }

  /** Call it while the objects still have the shapes with which they were stored. */
  collect(loaded: LoadedObjects): void {
    if (this.#checks.size === 0) return;
    loaded.eachOf(this.#checks, (index) => this.see(loaded.objects.at(index), loaded.shapes.at(index)));
  }

  /** The same as `collect`, for one object. */
  see(object: object, shape: Shape): void {
    for (const check of this.#checks.get(shape) ?? [])
      if (check.concerns?.(object) !== false) check.objects.push(object);
  }

  /** False if no object of these shapes can have a risk. */
  get hasChecks(): boolean {
    return this.#checks.size > 0;
  }

  /** The objects that `collect` has found. */
  *objects(): Iterable<object> {
    for (const check of [...this.#checks.values()].flat()) yield* check.objects;
  }

  /** Forgets the objects that no code will read, and that the first turn therefore does not repair. */
  keepOnly(isLive: (object: object) => boolean): void {
    for (const { objects } of [...this.#checks.values()].flat()) {
      const live = objects.filter(isLive);
      objects.length = 0;
      for (const object of live) objects.push(object);
    }
  }

  /** Call it between the initialisers of new fields and `upgraded`. */
  watch(): void {
    for (const check of [...this.#checks.values()].flat()) check.watch?.();
  }

  /** Returns the risks that remain. Call it once, because it releases the objects. */
  find(): FoundRisk[] {
    const found = [...this.#checks.values()].flat().flatMap((check) => check.find());
    this.#checks.clear();
    return found.filter(({ objects }) => objects.length > 0);
  }

  /** Returns the public fields that have gone since the last start, and adds to `left`. */
  #goneFields(shape: Shape, record: ClassRecord): string[] {
    const gone: string[] = [];
    const { moved, deleted, blocked } = movesOf(shape);
    const renamed = [...deleted, ...[...moved, ...blocked].map(({ from }) => from)];
    for (const name of propertiesOf(shape)) {
      const hadField = wasField(shape, name, this.#last);
      if (!hadField && !isLeftSince(this.#last.constructed, shape.storedName!, name)) continue;
      if (name in record.type.prototype || record.volatiles.has(name) || findField(record, name) !== undefined)
        continue;
      const left = this.left.get(record.name) ?? [];
      if (!left.includes(name)) this.left.set(record.name, [...left, name]);
      if (hadField && !renamed.includes(name)) gone.push(name);
    }
    return gone;
  }

  #retypedChecks(shape: Shape, type: ClassRecord): FieldCheck[] {
    const checks: FieldCheck[] = [];
    for (const record of type.chain)
      for (const [name, declared] of Object.entries(record.info?.kinds ?? {})) {
        if (this.#last.kindOf(record.name, name) === declared) continue;
        const field = findField(name.startsWith("#") ? record : type, name);
        // A subclass may declare the field again.
        if (field?.record !== record) continue;
        const move = movesOf(shape).moved.find(({ to }) => to.name === field.name);
        const last = this.#last.kindOf(record.name, move?.from ?? name);
        // The outline does not know a class under a new name.
        const isKnown = this.#last.hasOutline && shape.classes.some(({ className }) => className === record.name);
        const wasExpected = (stored: string): boolean => isKnown && (last ?? stored) === stored;
        if (move || hasField(shape, field))
          checks.push(retypedCheck(type, field, declared, move !== undefined, wasExpected));
      }
    return checks;
  }
}

/** Whether the code that ran last had this public field. */
function wasField(shape: Shape, name: string, { constructed }: LastCode): boolean {
  return isDeclaredIn(shape, name) || wasConstructed(constructed, shape.storedName!, name);
}

function hidingRisks(shape: Shape, last: LastCode): (FieldRisk & { readonly kind: "hiding" })[] {
  const record = shape.record!;
  return propertiesOf(shape).flatMap((field, index) => {
    const member = hiddenMember(record, field);
    if (member === undefined) return [];
    const isNew = wasField(shape, field, last) || isLeftSince(last.constructed, shape.storedName!, field);
    // A getter that keeps its result with `Object.defineProperty` hides itself on purpose.
    if (!isNew && (shape.attributes[index] ?? "0") !== "0") return [];
    return [{ className: record.name, kind: "hiding", field, member, isNew }];
  });
}

/** The stored fields of the shape that hide a member, and did not in the code that ran last. */
export function newlyHidingFields(shape: Shape, last: LastCode): string[] {
  return hasNamedFields(shape) ? hidingRisks(shape, last).flatMap(({ field, isNew }) => (isNew ? [field] : [])) : [];
}

/** Call frames and encoded values have no fields that a programmer has named. */
function hasNamedFields({ record, constant }: Shape): boolean {
  if (record === undefined || record instanceof StandInRecord || constant !== undefined) return false;
  return record.info?.notes === undefined && record.info?.codec === undefined;
}

function propertiesOf(shape: Shape): readonly string[] {
  if (shape.kind !== "array") return shape.keys;
  return shape.classes.flatMap(({ fields }) => fields).filter((name) => hasProperty(shape, name));
}

/** What an own property of this name hides, unless new objects have such a property too. */
function hiddenMember(record: ClassRecord, name: string): "method" | "getter" | "setter" | undefined {
  if (!(name in record.type.prototype) || name === "constructor" || record.volatiles.has(name)) return undefined;
  const infos = record.chain.map(({ info }) => info ?? {});
  if (infos.some(({ fields }) => fields?.includes(name))) return undefined;
  let owner: object = record.type.prototype;
  while (!Object.hasOwn(owner, name)) owner = Object.getPrototypeOf(owner) as object;
  if (owner === Object.prototype) return undefined;
  const { get, set, value } = Object.getOwnPropertyDescriptor(owner, name)!;
  if (get !== undefined) return "getter";
  if (set !== undefined) return "setter";
  // An assignment in a constructor calls a setter, but hides a method.
  const isAssigned = infos.some(({ constructed }) => constructed?.includes(name));
  return typeof value === "function" && !isAssigned ? "method" : undefined;
}

/** Makes a check whose risk lasts as long as an object has the property. */
function whileStored(risk: FieldRisk & { readonly field: string }): FieldCheck {
  const objects: object[] = [];
  return { objects, find: () => [{ risk, objects: objects.filter((object) => Object.hasOwn(object, risk.field)) }] };
}

function droppedChecks(type: ClassRecord, { dropped, added }: ClassChange): FieldCheck[] {
  // `renamedFields` may name a field that sleeping keys have yet to get.
  const undeclared = dropped.filter((field) => todaysNameOf(type, field) === field);
  return undeclared.map((field) => {
    const objects: object[] = [];
    return { objects, find: () => [{ risk: { className: type.name, kind: "dropped", field, added }, objects }] };
  });
}

/** `left`: the public fields that are gone. */
function replacedChecks(
  type: ClassRecord,
  left: readonly string[],
  change: ClassChange,
  setFields: Set<string>,
): FieldCheck[] {
  let gone = left;
  const added: FieldSlot[] = [];
  for (const name of new Set([...change.added, ...change.unset])) {
    const field = findField(type, name);
    if (field === undefined) continue;
    // An initialiser that reads a former field takes its value over.
    const words = new Set(String(field.record.initialisers[name] ?? "").match(/(?<=[.["'])[\w$]+/g));
    if (gone.some((each) => words.has(each))) gone = gone.filter((each) => !words.has(each));
    else added.push(field);
  }
  // The compiler may disagree with an earlier release about undeclared fields, so those only get a note.
  const unset = change.unset.filter((name) => change.added.includes(name));
  const mayLose = (gone.length > 0 && added.length > 0) || unset.length > 0;
  return mayLose ? [replacedCheck(type.name, { gone, added, unset }, setFields)] : [];
}

/**
 * Detects an undeclared rename: some fields are gone and others are new. The risk is resolved if the first turn deletes
 * the old fields or sets the new ones. Also reports the new fields without an initialiser that it has not set.
 */
function replacedCheck(
  className: string,
  fields: { readonly gone: readonly string[]; readonly added: readonly FieldSlot[]; readonly unset: readonly string[] },
  setFields: Set<string>,
): FieldCheck {
  const objects: object[] = [];
  /** For each new field, what each object got from the initialiser. */
  let initial: readonly { readonly values: readonly unknown[]; readonly sizes: readonly number[] }[] = [];
  const watch = (): void => {
    initial = fields.added.map((field) => {
      const values = objects.map((object) => readField(object, field));
      return { values, sizes: values.map(sizeOf) };
    });
  };
  const wasSet = (field: FieldSlot, index: number): boolean => {
    const { values, sizes } = initial[index]!;
    return objects.some((object, i) => {
      const value = readField(object, field);
      return !Object.is(value, values[i]) || sizeOf(value) !== sizes[i];
    });
  };
  const loses = (object: object, name: string): boolean =>
    Object.hasOwn(object, name) && (object as Properties)[name] !== undefined;
  const find = (): FoundRisk[] => {
    const added = fields.added.filter((field, i) => !wasSet(field, i)).map(({ name }) => name);
    for (const { name } of fields.added) if (!added.includes(name)) setFields.add(`${className} ${name}`);
    const gone = fields.gone.filter((name) => objects.some((object) => loses(object, name)));
    const unset = added.filter((name) => fields.unset.includes(name));
    const losing = objects.filter((object) => gone.some((name) => loses(object, name)));
    return [
      { risk: { className, kind: "replaced", gone, added }, objects: added.length > 0 ? losing : [] },
      { risk: { className, kind: "unset", added: unset }, objects: unset.length > 0 ? objects : [] },
    ];
  };
  return { objects, watch, find };
}

function sizeOf(value: unknown): number {
  if (value instanceof Map || value instanceof Set) return value.size;
  if (Array.isArray(value)) return value.length;
  return typeof value === "object" && value !== null ? Object.keys(value).length : 0;
}

/** `isMoved`: the loaded objects have the value under another name. */
function retypedCheck(
  { name: className }: ClassRecord,
  field: FieldSlot,
  declared: ValueKind,
  isMoved: boolean,
  wasExpected: (stored: string) => boolean,
): FieldCheck {
  const objects: object[] = [];
  const otherKind = (object: object): string | undefined => {
    const kind = kindOf(readField(object, field));
    return kind === declared ? undefined : kind;
  };
  return {
    objects,
    concerns: (object) => isMoved || otherKind(object) !== undefined,
    find: () =>
      [...new Set(objects.map(otherKind))]
        .filter((stored) => stored !== undefined)
        .map((stored) => ({
          risk: { className, kind: "retyped", field: field.name, stored, declared, isNew: wasExpected(stored) },
          objects: objects.filter((object) => otherKind(object) === stored),
        })),
  };
}

/** A `ValueKind`, or the type of a primitive. Undefined for a missing value and for instances of other classes. */
function kindOf(value: unknown): string | undefined {
  if (value === undefined || value === null) return undefined;
  if (typeof value !== "object") return typeof value;
  if (Array.isArray(value)) return "array";
  if (value instanceof Map) return "Map";
  if (value instanceof Set) return "Set";
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || prototype === Object.prototype ? "record" : undefined;
}
