/**
 * Knows every compiled class by its persistent name, and gives access to its private fields. Compiled code registers
 * each class from a static block; library classes that persist are registered by hand. `makeBare` makes instances
 * without running constructor code of the program.
 */
import { compileRemedy } from "../../base/compile-remedy.ts";
import { MaceKenError } from "../../base/error.ts";
import { partsOfClassName } from "../../base/frame-class.ts";
import { Rejection } from "../../base/rejection.ts";
import { builtInOfPrototype } from "../../codec/built-in.ts";
import { isContentName, shortTypeName, type ValueCodec } from "../../codec/value-codec.ts";

type Class = (abstract new (
  ...args: never[]
) => object) & { readonly prototype: object; readonly persistentName?: string };

/** A WeakMap or WeakSet with state of a class: compile/writes/barrier-contract.ts. */
export type TableEntry = readonly [name: string, table: unknown, how?: 1 | 2 | (() => object)];

/** The compiler's information about the members of a class. */
interface ClassInfo {
  readonly privates?:
    | {
        readonly names: readonly string[];
        /** What paths to a value show, if not the names. */
        readonly labels?: readonly string[];
        has(object: object): boolean;
        get(object: object): unknown[];
        set(object: object, values: readonly unknown[]): void;
      }
    | undefined;
  readonly methods?: Readonly<Record<string, (object: object) => (...args: never[]) => unknown>>;
  readonly volatiles?: Readonly<Record<string, (this: object) => unknown>>;
  /** Declared instance fields that persist, in order, private ones with "#". */
  readonly fields?: readonly string[] | undefined;
  /** Some fields have computed names, which may be symbols. */
  readonly computed?: true;
  /** For a class that declares no fields: texts that the log keeps with it, for programs that no longer have it. */
  readonly notes?: () => readonly string[];
  /** Names that a minifier has chosen (lasting-names.ts). */
  readonly minified?: readonly string[];
  /** What earlier versions of MaceKen called the class and its private fields. */
  readonly former?: { readonly names: readonly string[]; readonly privates: Readonly<Record<string, string>> };
  /** The initialisers of the fields that have one. */
  readonly initialisers?: () => Readonly<Record<string, (this: object) => unknown>>;
  /** The fields whose initialisers give every object the same value, or an empty collection of its own. */
  readonly uniform?: readonly string[];
  /** A function makes the class. */
  readonly local?: true;
  /** The instances hold the contents of values that this codec has encoded (encoded-values.ts). */
  readonly codec?: ValueCodec;
  /** Public fields that the constructor makes by statements, in order. */
  readonly assigned?: readonly string[];
  /** Fields that the constructor sets, without an initialiser in the class (constructed-fields.ts). */
  readonly constructed?: readonly string[];
  /** The methods that the constructor calls on the object. */
  readonly calls?: readonly string[];
  /** Further fields that methods set, by the method's name. */
  readonly sets?: Readonly<Record<string, readonly string[]>>;
  readonly tables?: () => readonly TableEntry[];
  /** Adds the private members that are in tables and hold no state (side-tables.ts). */
  readonly revive?: (object: object) => void;
  /** Names of hidden properties that hold private fields. */
  readonly hidden?: readonly string[];
  /** Whether the constructor heeds `reviving`. Only given if `privates` does not show it. */
  readonly isGuarded?: boolean;
}

/** While `on`, constructors of classes with private members install them and return (compile/class-registration). */
export const reviving = { on: false };

export class ClassRecord {
  readonly type: Class;
  readonly compiledName: string;
  readonly info: ClassInfo | undefined;
  /** How many classes were defined before. */
  readonly number = classes;
  /** Whether a heap of this process has had instances of the class. */
  isStored = false;

  constructor(type: Class, compiledName: string, info: ClassInfo | undefined) {
    this.type = type;
    this.compiledName = compiledName;
    this.info = info;
  }

  #isPlain: boolean | undefined;

  /**
   * Whether the class extends no built-in and has no private or volatile members. An empty object with its prototype is
   * then an instance.
   */
  get isPlain(): boolean {
    this.#isPlain ??=
      this.base.kind === "object" &&
      this.volatiles.size === 0 &&
      this.chain.every(({ info }) => info?.privates === undefined && info?.methods === undefined);
    return this.#isPlain;
  }

  /**
   * `persistentName` if the class itself has one, otherwise the compiler's name. Read late, because static fields are
   * set after the static block.
   */
  get name(): string {
    return Object.hasOwn(this.type, "persistentName") ? String(this.type.persistentName) : this.compiledName;
  }

  /** This record and those of its compiled ancestors, the oldest first. */
  get chain(): readonly ClassRecord[] {
    const chain: ClassRecord[] = [];
    for (
      let prototype: object | null = this.type.prototype;
      prototype !== null;
      prototype = Object.getPrototypeOf(prototype) as object | null
    ) {
      const record = recordOfPrototype.get(prototype);
      if (record !== undefined) chain.unshift(record);
    }
    return chain;
  }

  #volatiles: ReadonlyMap<string, (this: object) => unknown> | undefined;

  /** Fields that do not persist, with the functions that make them again. */
  get volatiles(): ReadonlyMap<string, (this: object) => unknown> {
    if (this.#volatiles === undefined) {
      const all = new Map<string, (this: object) => unknown>();
      for (const { info } of this.chain)
        for (const [name, make] of Object.entries(info?.volatiles ?? {})) all.set(name, make);
      this.#volatiles = all;
    }
    return this.#volatiles;
  }

  #omitted: ReadonlySet<string> | undefined;

  /** Names of properties that are not part of an object's image: volatile fields, and hidden ones with private fields. */
  get omitted(): ReadonlySet<string> {
    return (this.#omitted ??= new Set([
      ...this.volatiles.keys(),
      ...this.chain.flatMap(({ info }) => info?.hidden ?? []),
    ]));
  }

  #initialisers: Readonly<Record<string, (this: object) => unknown>> | undefined;

  /** The initialisers by name of the field; private ones with "#". */
  get initialisers(): Readonly<Record<string, (this: object) => unknown>> {
    this.#initialisers ??= this.info?.initialisers?.() ?? {};
    return this.#initialisers;
  }

  #withPrivates: readonly ClassRecord[] | undefined;

  /** The records of the chain that have private fields to persist. */
  get withPrivates(): readonly ClassRecord[] {
    this.#withPrivates ??= this.chain.filter((record) => (record.info?.privates?.names.length ?? 0) > 0);
    return this.#withPrivates;
  }

  #assignsFields: boolean | undefined;

  /** Whether a constructor of the chain makes public fields that its class does not declare. */
  get assignsFields(): boolean {
    return (this.#assignsFields ??= this.chain.some(({ info }) => info?.assigned !== undefined));
  }

  #base: Base | undefined;

  /** The built-in that the class extends, directly or through its ancestors. */
  get base(): Base {
    this.#base ??= baseOf(this.type.prototype);
    return this.#base;
  }
}

/**
 * Stands for a class in the log that the program does not have, so that its objects can be read, shown, and left
 * behind. It has no methods, and keeps private fields outside of the objects. Their names come from the log, shape by
 * shape.
 */
export class StandInRecord extends ClassRecord {
  readonly candidates: readonly string[];
  /** Whether the name is that of a static constant: an instance that its class holds in a static field. */
  readonly isConstant: boolean;
  /** What the log kept of the class for this case. */
  notes: readonly string[] = [];
  /** Nobody has loaded the program, which probably has the class. */
  isUnloaded = false;
  readonly #privates = new Map<string, ClassRecord>();

  /** `kind`: the kind of its instances, such as "map" if the class extends Map. */
  constructor(name: string, candidates: readonly string[], kind: string, isConstant = false) {
    const short = isContentName(name) ? shortTypeName(name) : name.slice(name.lastIndexOf("#") + 1);
    const builtIn = standInBases[kind];
    super(
      (builtIn === undefined ? { [short]: class {} } : { [short]: class extends builtIn {} })[short]!,
      name,
      undefined,
    );
    this.candidates = candidates;
    this.isConstant = isConstant;
    recordOfPrototype.set(this.type.prototype, this);
  }

  addPrivates(className: string, names: readonly string[]): void {
    if (names.length === 0) return;
    const known = this.#privates.get(className)?.info?.privates?.names ?? [];
    if (names.every((name) => known.includes(name))) return;
    const all = [...new Set([...known, ...names])];
    const kept = new WeakMap<object, readonly unknown[]>();
    const before = this.#privates.get(className)?.info?.privates;
    this.#privates.set(
      className,
      new ClassRecord(this.type, className, {
        privates: {
          names: all,
          has: (object) => kept.has(object) || before?.has(object) === true,
          get: (object) => (kept.get(object) ?? before?.get(object) ?? []).slice(),
          set: (object, values) => void kept.set(object, values),
        },
      }),
    );
  }

  override get chain(): readonly ClassRecord[] {
    return [this];
  }

  override get withPrivates(): readonly ClassRecord[] {
    return [...this.#privates.values()];
  }
}

/** Whether the object's class has methods that are only not loaded. */
export function isOfUnloadedClass(object: object): boolean {
  const record = classOfInstance(object);
  return record instanceof StandInRecord && record.isUnloaded;
}

/**
 * The built-in that a class extends, with its constructor; "object" for most classes, "foreign" when an ancestor is a
 * class the heap does not know.
 */
export interface Base {
  readonly kind: "object" | "error" | "array" | "map" | "set" | "date" | "foreign";
  readonly type: ErrorConstructor | ArrayConstructor | MapConstructor | SetConstructor | DateConstructor | undefined;
  readonly foreign: string | undefined;
}

/** Prototypes that tracked-collections.ts puts between a class and the built-in it extends. */
export const trackingPrototypes = new Map<object, "map" | "set" | "date">();

const extensible: ReadonlySet<string | undefined> = new Set(["error", "array", "map", "set", "date"]);

function baseOf(prototype: object): Base {
  for (let at: object | null = prototype; at !== null; at = Object.getPrototypeOf(at) as object | null) {
    if (recordOfPrototype.has(at) || trackingPrototypes.has(at)) continue;
    // Of another copy of maceken, which the loader has not compiled.
    if (at instanceof Rejection || at instanceof MaceKenError) continue;
    const kind = builtInOfPrototype(at);
    if (kind === "object") break;
    // An object from which a library makes others, and no class.
    if (kind === undefined && !Object.hasOwn(at, "constructor")) continue;
    const type = (at as { constructor?: unknown }).constructor;
    if (extensible.has(kind)) return { kind: kind as "map", type: type as MapConstructor, foreign: undefined };
    return { kind: "foreign", type: undefined, foreign: typeof type === "function" ? type.name : "something" };
  }
  return { kind: "object", type: undefined, foreign: undefined };
}

const standInBases: Readonly<Record<string, new () => object>> = {
  map: Map,
  set: Set,
  date: Date,
  array: Array,
  denseArray: Array,
  error: Error,
};

const recordOfPrototype = new WeakMap<object, ClassRecord>();
const recordsByName = new Map<string, ClassRecord[]>();
/** Classes by the names under which earlier versions of MaceKen stored them. */
const recordsByFormerName = new Map<string, ClassRecord>();
let lateNames: ClassRecord[] = [];
let newClasses: ClassRecord[] = [];
let classes = 0;

/** How many classes were defined so far. */
export function classCount(): number {
  return classes;
}
/** Constructor functions have no names among the classes, so that they make no name of a class ambiguous. */
const functionsByName = new Map<string, ClassRecord>();

/** Called for each class as it is defined. A class defined again under the same name (a function that returns classes) makes the name ambiguous. */
export function registerClass(type: Class, name: string, info?: ClassInfo): void {
  const record = new ClassRecord(type, name, info);
  recordOfPrototype.set(type.prototype, record);
  lateNames.push(record);
  newClasses.push(record);
  classes++;
}

/**
 * Whether a function made the class when `count` classes were already defined, and no earlier one has its name. With a
 * `persistentName` of its own, the program says that it makes the class at each start.
 */
export function isMadeLate(record: ClassRecord, count: number): boolean {
  if (record.info?.local !== true || record.number < count || Object.hasOwn(record.type, "persistentName"))
    return false;
  fileNames();
  return recordsByName.get(record.name)?.some(({ number }) => number < count) !== true;
}

/** The classes that were defined since the last call. */
export function takeNewClasses(): readonly ClassRecord[] {
  const taken = newClasses;
  newClasses = [];
  return taken;
}

/** Makes a constructor function known as a class, unless there is one with this name. */
export function registerConstructor(type: Class, name: string): void {
  if (functionsByName.has(name)) return;
  const record = new ClassRecord(type, name, undefined);
  recordOfPrototype.set(type.prototype, record);
  functionsByName.set(name, record);
}

/**
 * Enters new classes by name. Done when a name is first needed, because `persistentName` is known only after the static
 * fields ran.
 */
function fileNames(): void {
  for (const record of lateNames) {
    // The content class of another copy of maceken, which the loader has compiled. This copy has its own.
    if (record.info?.codec === undefined && isContentName(record.name)) continue;
    const filed = recordsByName.get(record.name);
    if (filed === undefined) recordsByName.set(record.name, [record]);
    else filed.push(record);
    for (const name of record.info?.former?.names ?? []) recordsByFormerName.set(name, record);
  }
  lateNames = [];
}

/**
 * Forgets the names of a package's classes, for simulations that go on with another version of it in the same process.
 * Objects that exist keep their classes.
 */
export function forgetPackage(packageName: string): void {
  withdrawClasses((compiledName) => packageOf(compiledName) === packageName);
}

/**
 * Call it when a stored class is missing. If not a single class of the program is registered, the reason is that the
 * program was not compiled. MaceKen's own classes do not count, because they are always registered. Errors:
 * MK_NOT_COMPILED.
 */
export function demandProgramClasses(): void {
  fileNames();
  const isOwn = ({ compiledName }: ClassRecord): boolean => /^maceken(?:#|\/library\/)/.test(compiledName);
  if ([...recordsByName.values()].flat().every(isOwn))
    throw new MaceKenError(
      "MK_NOT_COMPILED",
      "the stored objects cannot be loaded: no class of the program was compiled",
      { remedy: compileRemedy() },
    );
}

/**
 * Removes classes, selected by their compiled names: in the log, these names mean other classes from now on. Objects
 * that exist keep their classes.
 */
export function withdrawClasses(isMeant: (compiledName: string) => boolean): readonly ClassRecord[] {
  fileNames();
  const withdrawn: ClassRecord[] = [];
  for (const [name, records] of recordsByName) {
    const kept = records.filter((record) => !isMeant(record.compiledName));
    if (kept.length === records.length) continue;
    withdrawn.push(...records.filter((record) => !kept.includes(record)));
    if (kept.length === 0) recordsByName.delete(name);
    else recordsByName.set(name, kept);
  }
  return withdrawn;
}

/** Takes back what `withdrawClasses` did for one class. */
export function restoreClass(record: ClassRecord): void {
  lateNames.push(record);
}

export function recordOf(prototype: object): ClassRecord | undefined {
  return recordOfPrototype.get(prototype);
}

export function classOfInstance(object: object): ClassRecord | undefined {
  const prototype = Object.getPrototypeOf(object) as object | null;
  return prototype === null ? undefined : recordOfPrototype.get(prototype);
}

export function classOf(type: { readonly prototype: object }): ClassRecord | undefined {
  return recordOfPrototype.get(type.prototype);
}

/**
 * Finds the class for a name in the log. A class that moved is found by the last part of its name, if that is unique in
 * its package. A class whose package has got a name since is found by the rest of its name. Otherwise it returns the
 * names of possible classes. Errors: MK_CLASS_AMBIGUOUS if several classes have exactly this name.
 */
export function resolveClass(name: string): ClassRecord | { readonly candidates: readonly string[] } {
  fileNames();
  const exact = recordsByName.get(name);
  if (exact !== undefined) {
    if (exact.length > 1) throw new MaceKenError("MK_CLASS_AMBIGUOUS", `${exact.length} classes are called ${name}`);
    return exact[0]!;
  }
  const former = recordsByFormerName.get(name);
  if (former !== undefined) return former;
  const constructor = functionsByName.get(name);
  if (constructor !== undefined) return constructor;
  const found = firstFound(
    () => (isContentName(name) ? contentCandidates(name) : movedCandidates(name, recordsByName)),
    () => packagedCandidates(name),
    () => movedCandidates(name, new Map([...functionsByName].map(([each, record]) => [each, [record]]))),
    () => underlinedCandidates(name),
  );
  return found.length === 1 ? found[0]! : { candidates: found.map((record) => record.name) };
}

/** All classes of the program and its libraries. */
export function* allClasses(): Iterable<ClassRecord> {
  fileNames();
  for (const records of recordsByName.values()) yield* records;
}

/** Whether a class has exactly this name today. */
export function isClassName(name: string): boolean {
  fileNames();
  return recordsByName.has(name);
}

/**
 * The classes that a name in the log may mean if only its ending has changed, by the same rules: those with the same
 * rest, or else those that moved.
 */
export function classesWithoutEnding(name: string, ending: RegExp): readonly ClassRecord[] {
  fileNames();
  const all = [...recordsByName.values()].flat().map((record) => ({ record, rest: record.name.replace(ending, "") }));
  const rest = name.replace(ending, "");
  const [, last] = partsOfClassName(rest);
  const hasMoved = (each: (typeof all)[number]): boolean =>
    partsOfClassName(each.rest)[1] === last && packageOf(each.record.compiledName) === packageOf(name);
  return firstFound(
    () => all.filter((each) => each.rest === rest),
    () => all.filter(hasMoved),
    () => all.filter((each) => each.rest.endsWith(`/${rest}`)),
  ).map(({ record }) => record);
}

/** What the first of the rules finds that finds anything. */
function firstFound<T>(...rules: readonly (() => readonly T[])[]): readonly T[] {
  for (const rule of rules) {
    const found = rule();
    if (found.length > 0) return found;
  }
  return [];
}

/** Today's names of private fields in the log, which differ if the class was stored under names of a minifier. */
export function currentPrivates(className: string, privates: readonly string[]): readonly string[] {
  fileNames();
  const former = recordsByFormerName.get(className)?.info?.former;
  return former === undefined ? privates : privates.map((name) => former.privates[name] ?? name);
}

/** Classes whose package has got a name since: `app#Shop` is `shop/app#Shop` then. */
function packagedCandidates(name: string): ClassRecord[] {
  return [...recordsByName.values()].flat().filter(({ compiledName }) => compiledName.endsWith(`/${name}`));
}

/**
 * Classes of encoded values with the same last part. Their packages do not count: two nodes may have the same class from
 * different places.
 */
function contentCandidates(name: string): ClassRecord[] {
  const short = shortTypeName(name);
  return [...recordsByName]
    .filter(([other]) => isContentName(other) && shortTypeName(other) === short)
    .flatMap(([, records]) => records);
}

/** For older targets, esbuild calls a class `_Shop` that is `Shop` otherwise. */
function underlinedCandidates(name: string): ClassRecord[] {
  const at = name.lastIndexOf("#") + 1;
  const last = name.slice(at);
  return movedCandidates(name.slice(0, at) + (last.startsWith("_") ? last.slice(1) : `_${last}`), recordsByName);
}

/** Classes of the same package whose own name, or `persistentName`, has the same last part. */
function movedCandidates(name: string, among: ReadonlyMap<string, readonly ClassRecord[]>): ClassRecord[] {
  const last = name.slice(name.lastIndexOf("#") + 1);
  if (last === name) return [];
  const packageName = packageOf(name);
  const found: ClassRecord[] = [];
  for (const [other, records] of among) {
    if (other.slice(other.lastIndexOf("#") + 1) !== last) continue;
    for (const record of records) if (packageOf(record.compiledName) === packageName) found.push(record);
  }
  return found;
}

/** Other classes of the same package and with the same own name, such as those in a copy of the module. */
export function namesakesOf(record: ClassRecord): readonly ClassRecord[] {
  fileNames();
  return movedCandidates(record.name, recordsByName).filter((each) => each !== record);
}

function packageOf(name: string): string {
  const parts = name.split("/");
  return name.startsWith("@") ? parts.slice(0, 2).join("/") : parts[0]!;
}

/**
 * Makes an instance that has only its private members, without running code of the program. If it has own properties,
 * the caller must replace them.
 */
export function makeBare(record: ClassRecord): object {
  const { prototype } = record.type;
  const bare = (): object => {
    const { kind, type } = record.base;
    if (kind === "object") return Object.create(prototype) as object;
    const object = Reflect.construct(type as never, [], record.type as never) as object;
    if (kind === "error")
      for (const name of Object.getOwnPropertyNames(object)) delete (object as Record<string, unknown>)[name];
    return object;
  };
  const stampers = record.chain.filter(
    ({ info }) => info?.isGuarded ?? (info?.privates ?? info?.methods) !== undefined,
  );
  let object: object | undefined;
  reviving.on = true;
  try {
    for (const { type } of stampers) object = installPrivates(type, record.type, object ?? bare);
  } finally {
    reviving.on = false;
  }
  object ??= bare();
  for (const { info } of record.chain) info?.revive?.(object);
  // Volatile fields are made again at the end, behind the others.
  for (const name of record.volatiles.keys()) delete (object as Record<string, unknown>)[name];
  return object;
}

/**
 * Runs one class's constructor in reviving mode on an object that already is there: its `super()` is pointed at a function
 * that returns that object, so ancestors' constructors do not run. A base class makes the object itself.
 */
function installPrivates(type: Class, target: Class, object: object | (() => object)): object {
  const parent = Object.getPrototypeOf(type) as object;
  if (parent === Function.prototype) return Reflect.construct(type as never, [], target) as object;
  const given = typeof object === "function" ? object() : object;
  Object.setPrototypeOf(type, function returnGiven() {
    return given;
  });
  try {
    return Reflect.construct(type as never, [], target) as object;
  } finally {
    Object.setPrototypeOf(type, parent);
  }
}
