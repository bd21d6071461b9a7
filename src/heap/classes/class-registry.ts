/**
 * Finds the record of a class (class-record.ts): by the class, by an instance, or by its name in the log. Compiled code
 * registers each class from a static block; library classes that persist are registered by hand. A name that the
 * program does not have gets a *stand-in*, a placeholder class. A *module instance* is one load of a module, which a
 * process may load several times (module-instances.ts).
 */
import { compileRemedy } from "../../base/compile-remedy.ts";
import { MaceKenError } from "../../base/error.ts";
import { isFrameClass, splitClassName } from "../../base/frame-class.ts";
import { isContentName, shortTypeName } from "../../codec/value-codec.ts";
import { type Class, type ClassMembers, ClassRecord, recordOfPrototype, shortName } from "./class-record.ts";
import { changesOfUse, isUsed, latestInstance, type ModuleInstance } from "./module-instances.ts";
import { candidatesFor, candidatesWithoutEnding, moved } from "./renamed-classes.ts";

let classes = 0;
/** Classes that `takeNewClasses` has not returned yet. */
let newClasses: ClassRecord[] = [];
/** Classes that are not in `index` yet. Always read the index through `indexed`, which adds them. */
let unindexed: ClassRecord[] = [];
const index = {
  /** Several classes have one name if a function returns classes. */
  byName: new Map<string, ClassRecord[]>(),
  /** The classes by the names under which earlier versions of MaceKen stored them. */
  byFormerName: new Map<string, ClassRecord>(),
};
/** Constructor functions are indexed separately, so that they cannot make the name of a class ambiguous. */
const functionsByName = new Map<string, ClassRecord[]>();
/** Classes of module instances that are not in use (module-instances.ts). */
let unused: ClassRecord[] = [];
let changesSeen = 0;

// ---- registering

/** Called for each class as it is defined. */
export function registerClass(type: Class, name: string, info?: ClassMembers): void {
  const record = new ClassRecord(type, name, info, classes++);
  record.instance = latestInstance(splitClassName(name)[0]);
  recordOfPrototype.set(type.prototype, record);
  unindexed.push(record);
  newClasses.push(record);
}

/** Makes a constructor function known as a class, unless its module's instance has one with this name. */
export function registerConstructor(type: Class, name: string, instance?: ModuleInstance): void {
  const known = functionsByName.get(name)?.filter(isKept) ?? [];
  if (known.some((each) => each.instance === instance)) return;
  const record = new ClassRecord(type, name);
  record.instance = instance;
  recordOfPrototype.set(type.prototype, record);
  functionsByName.set(name, [...known, record]);
}

/** False for a class of a module instance that the running node's app was not made with. */
export function isInUse({ compiledName, instance }: ClassRecord): boolean {
  return instance === undefined || isUsed(splitClassName(compiledName)[0], instance);
}

function isKept({ instance }: ClassRecord): boolean {
  return instance?.isForgotten !== true;
}

/** How many classes were defined so far. */
export function classCount(): number {
  return classes;
}

/** The classes in use that no earlier call has returned. */
export function takeNewClasses(): readonly ClassRecord[] {
  const taken = newClasses.filter(isInUse);
  newClasses = newClasses.filter((record) => isKept(record) && !isInUse(record));
  return taken;
}

/**
 * Removes classes, selected by their compiled names: in the log, these names mean other classes from now on. Objects
 * that exist keep their classes.
 */
export function withdrawClasses(isMeant: (compiledName: string) => boolean): readonly ClassRecord[] {
  const { byName } = indexed();
  const withdrawn: ClassRecord[] = [];
  for (const [name, records] of byName) {
    const kept = records.filter((record) => !isMeant(record.compiledName));
    withdrawn.push(...records.filter((record) => !kept.includes(record)));
    if (kept.length === 0) byName.delete(name);
    else byName.set(name, kept);
  }
  return withdrawn;
}

/** Reverts what `withdrawClasses` did for one class. */
export function restoreClass(record: ClassRecord): void {
  unindexed.push(record);
}

// ---- by class or instance

export function classOf(type: { readonly prototype: object }): ClassRecord | undefined {
  return recordOfPrototype.get(type.prototype);
}

export function classOfInstance(object: object): ClassRecord | undefined {
  const prototype = Object.getPrototypeOf(object) as object | null;
  return prototype === null ? undefined : recordOfPrototype.get(prototype);
}

// ---- by name

/** Classes are entered when a name is first needed, because `persistentName` is known only after the static fields ran. */
function indexed(): typeof index {
  if (changesSeen !== changesOfUse()) {
    changesSeen = changesOfUse();
    unindexed = [...index.byName.values(), unused, unindexed].flat().filter(isKept);
    unindexed.sort((a, b) => a.number - b.number);
    unused = [];
    index.byName.clear();
    index.byFormerName.clear();
  }
  for (const record of unindexed) {
    if (!isInUse(record)) {
      unused.push(record);
      continue;
    }
    // Skip the class for encoded values (encoded-values.ts) of another copy of maceken, which the loader has compiled.
    // This copy has its own.
    if (record.info?.codec === undefined && isContentName(record.name)) continue;
    index.byName.getOrInsert(record.name, []).push(record);
    for (const name of record.info?.former?.names ?? []) index.byFormerName.set(name, record);
  }
  unindexed = [];
  return index;
}

/** All classes of the program and its libraries. */
export function allClasses(): readonly ClassRecord[] {
  return [...indexed().byName.values()].flat();
}

/** Whether a class has exactly this name today. */
export function isClassName(name: string): boolean {
  return indexed().byName.has(name);
}

let registerOnDemand: (name: string) => boolean = () => false;

/** `register` gets each name that no class has. It may register a class for it, and returns whether it has. */
export function installOnDemandClasses(register: (name: string) => boolean): void {
  registerOnDemand = register;
}

/**
 * Finds the class for a name in the log. If it has another name now, it must be the only candidate (renamed-classes.ts);
 * otherwise the names of the candidates are returned. Errors: MK_CLASS_AMBIGUOUS if several classes have exactly this name.
 */
export function resolveClass(name: string): ClassRecord | { readonly candidates: readonly string[] } {
  const { byName, byFormerName } = indexed();
  const exact = byName.get(name) ?? [];
  if (exact.length > 1) throw new MaceKenError("MK_CLASS_AMBIGUOUS", `${exact.length} classes are called ${name}`);
  const known = exact[0] ?? byFormerName.get(name) ?? functionsByName.get(name)?.find(isInUse);
  if (known !== undefined) return known;
  if (registerOnDemand(name)) return resolveClass(name);
  const functions = Array.from(functionsByName, ([each, all]) => [each, all.filter(isInUse).slice(0, 1)] as const);
  const found = candidatesFor(name, byName, new Map(functions));
  return found.length === 1 ? found[0]! : { candidates: found.map((record) => record.name) };
}

/** The classes that a name in the log may mean if its ending has changed. */
export function classesWithoutEnding(name: string, ending: RegExp): readonly ClassRecord[] {
  return candidatesWithoutEnding(name, ending, allClasses());
}

/** Other classes of the same package and with the same own name, such as those in a copy of the module. */
export function namesakesOf(record: ClassRecord): readonly ClassRecord[] {
  return moved(record.name, indexed().byName).filter((each) => each !== record);
}

/** Today's names of private fields in the log, which differ if the class was stored under names of a minifier. */
export function currentPrivates(className: string, privates: readonly string[]): readonly string[] {
  const former = indexed().byFormerName.get(className)?.info?.former;
  return former === undefined ? privates : privates.map((name) => former.privates[name] ?? name);
}

/**
 * Whether a function made the class when `count` classes were already defined, and no earlier one has its name. With a
 * `persistentName` of its own, the program says that it makes the class at each start.
 */
export function isMadeLate(record: ClassRecord, count: number): boolean {
  if (record.info?.local !== true || record.number < count || record.hasOwnName) return false;
  const namesakes = indexed().byName.get(record.name) ?? [];
  return namesakes.every(({ number }) => number >= count);
}

// ---- classes that the program does not have

/**
 * Call it when a stored class is missing. If not a single class of the program is registered, the reason is that the
 * program was not compiled. MaceKen's own classes do not count, because they are always registered. Errors:
 * MK_NOT_COMPILED.
 */
export function requireProgramClasses(): void {
  if (allClasses().every(({ compiledName }) => /^maceken(?:#|\/library\/)/.test(compiledName)))
    throw new MaceKenError(
      "MK_NOT_COMPILED",
      "the stored objects cannot be loaded: no class of the program was compiled",
      { remedy: compileRemedy() },
    );
}

const standInBases: Readonly<Record<string, new () => object>> = {
  map: Map,
  set: Set,
  date: Date,
  array: Array,
  denseArray: Array,
  error: Error,
};

/**
 * A placeholder for a class in the log that the program does not have, so that its objects can be read, shown, and left
 * behind. The placeholder has no methods, and keeps private fields outside of the objects. Their names come from the
 * log, shape by shape.
 */
export class StandInRecord extends ClassRecord {
  readonly candidates: readonly string[];
  /** Whether the name is that of a static constant: an instance that its class holds in a static field. */
  readonly isConstant: boolean;
  /** The notes that the log has kept about the class, for programs that no longer have it. */
  notes: readonly string[] = [];
  /** The program's class of the same name, if that does not fit the stored notes. */
  successor: ClassRecord | undefined;
  /** Whether the log has had the successor's notes first, so that the program has gone back to them. */
  isSuccessorOlder = false;
  /** Whether its objects are the frames of an async function. */
  readonly isOfFrames: boolean;
  /** The shapes of its frames that are not in the heap, and so have no mark. Each shape has its own notes. */
  readonly shapesOfCopies = new WeakMap<
    object,
    { readonly classes: readonly { readonly fields: readonly string[] }[] }
  >();
  /** All stand-ins of the same log, by name. */
  allMissing: ReadonlyMap<string, StandInRecord> = new Map();
  /** The names of all classes in the same log, in the order in which they were first stored. */
  allNames: ReadonlySet<string> = new Set();
  /** Whether the program was not loaded at all, so that it probably still has the class. */
  isUnloaded = false;
  readonly #privates = new Map<string, ClassRecord>();
  #withPrivates: readonly ClassRecord[] = [];
  readonly #kept = new Map<string, WeakMap<object, readonly unknown[]>>();

  /** `kind`: the kind of its instances, such as "map" if the class extends Map. */
  constructor(name: string, candidates: readonly string[], kind: string, isConstant = false) {
    const short = isContentName(name) ? shortTypeName(name) : shortName(name);
    const builtIn = standInBases[kind];
    super((builtIn === undefined ? { [short]: class {} } : { [short]: class extends builtIn {} })[short]!, name);
    this.candidates = candidates;
    this.isConstant = isConstant;
    this.isOfFrames = isFrameClass(name);
    recordOfPrototype.set(this.type.prototype, this);
  }

  addPrivates(className: string, names: readonly string[]): void {
    const known = this.#privates.get(className)?.info?.privates?.names ?? [];
    if (names.every((name) => known.includes(name))) return;
    const all = [...new Set([...known, ...names])];
    // New names come last, so the values that objects already have keep their positions.
    const kept = this.#kept.getOrInsert(className, new WeakMap());
    this.#privates.set(
      className,
      new ClassRecord(this.type, className, {
        privates: {
          names: all,
          has: (object) => kept.has(object),
          get: (object) => (kept.get(object) ?? []).slice(),
          set: (object, values) => void kept.set(object, values),
        },
      }),
    );
    this.#withPrivates = [...this.#privates.values()];
  }

  /** The values of these private fields. Other shapes of the class in the log may have other private fields. */
  privateValues(object: object, className: string, names: readonly string[]): unknown[] {
    const known = this.#privates.get(className)?.info?.privates;
    const values = this.#kept.get(className)?.get(object);
    return names.map((name) => values?.[known!.names.indexOf(name)]);
  }

  override get chain(): readonly ClassRecord[] {
    return [this];
  }

  override get withPrivates(): readonly ClassRecord[] {
    return this.#withPrivates;
  }
}

/** Whether the object's class is a stand-in only because the program was not loaded. */
export function isOfUnloadedClass(object: object): boolean {
  const record = classOfInstance(object);
  return record instanceof StandInRecord && record.isUnloaded;
}
