/**
 * Names the constants of the program, so that the heap can store them by name and find the same object after a restart
 * (referenced-constants.ts). There are three kinds:
 * - *static*: an instance that its own class, or an ancestor of that, holds in a static field, such as `Status.Open`.
 *   The program owns it: a later version may give it other content.
 * - *single*: an instance that a variable of a module holds which is never assigned again, such as the `none` behind
 *   effect's `Option.none()`. A start only takes it for the same object as long as it has the same content
 *   (`fingerprint`).
 * - *frozen*: data that cannot change, in such a variable, in a static field, or in other frozen data. Its content is
 *   compared in the same way.
 *
 * Compiled modules register their variables; the statics of classes are read when a heap is made. Only objects that
 * exist when a node starts count, because only these exist again when its data are loaded.
 */
import { hash53 } from "../../base/hash.ts";
import { builtInOf, isDense } from "../../codec/built-in.ts";
import { writePrimitive } from "../../codec/primitive.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { Writer } from "../../codec/writer.ts";
import { ClassRecord } from "./class-record.ts";
import { classOfInstance, isInUse, resolveClass } from "./class-registry.ts";
import { isGenuine } from "./genuine.ts";
import {
  beginInstance,
  changesOfUse,
  type ModuleSource,
  type ModuleVariables,
  usedVariables,
} from "./module-instances.ts";
import { unusualness } from "./unusual-objects.ts";

type Properties = Record<string, unknown>;

interface StaticField {
  readonly record: ClassRecord;
  readonly key: string;
}

/** A constant whose fields can change. */
interface Instance {
  /** For a single instance, its name. */
  readonly location: StaticField | string;
  readonly fingerprint: string;
}

const modules = new Map<string, ModuleVariables>();
let newModules: string[] = [];
let changesSeen = 0;
/** Static fields that hold objects, by file and name. */
const statics = new Map<string, StaticField & { readonly value: object }>();
const instances = new WeakMap<object, Instance>();
const classesWithInstances = new WeakSet<ClassRecord>();

/** Called by compiled modules as they begin. `source` is only the file in libraries. */
export function registerModule(
  path: string,
  variables: ModuleVariables,
  source?: string | ModuleSource,
  layer?: object,
): void {
  if (source !== undefined)
    beginInstance(path, variables, typeof source === "string" ? { file: source } : source, layer);
  modules.set(path, variables);
  newModules.push(path);
  frozen = undefined;
}

export function moduleCount(): number {
  return modules.size;
}

/** Finds the static and single instances of these classes, and of modules that are new since the last call. */
export function* noteInstances(classes: readonly ClassRecord[]): Iterable<object> {
  for (const record of classes) {
    const { type } = record;
    for (const key in type) {
      const value = Object.getOwnPropertyDescriptor(type, key)?.value as unknown;
      if (typeof value !== "object" || value === null) continue;
      frozen = undefined;
      statics.set(`${record.instance?.file} ${record.compiledName}.${key}`, { record, key, value });
      // Inspecting a proxy would run code of the program.
      if (unusualness(value) === undefined && value instanceof type && noteInstance(value, { record, key }))
        yield value;
    }
  }
  const hasOthers = changesSeen !== changesOfUse();
  changesSeen = changesOfUse();
  const paths = new Set(hasOthers ? modules.keys() : newModules);
  newModules = [];
  for (const path of paths)
    for (const [name, value] of objectsOfModule(path))
      if (
        unusualness(value) === undefined &&
        !Object.isFrozen(value) &&
        !hasFunctions(value) &&
        noteInstance(value, name)
      )
        yield value;
}

function noteInstance(value: object, location: StaticField | string): boolean {
  if (instances.has(value)) return false;
  const own = classOfInstance(value);
  if (own === undefined || own.base.kind !== "object" || own.volatiles.size > 0) return false;
  if (!isGenuine(value, "instance", own)) return false;
  instances.set(value, { location, fingerprint: hashOfFields(value) });
  classesWithInstances.add(own);
  return true;
}

/** Whether some instances of the class are static or single. */
export function hasConstantInstances(record: ClassRecord): boolean {
  return classesWithInstances.has(record);
}

/** Called when a turn has changed the object, so that it differs from the one that the program creates. */
export function forgetInstance(object: object): void {
  instances.delete(object);
}

/** Returns a function that reverts `forgetInstance`, for the model checker, which rolls back committed turns. */
export function keepInstance(object: object): () => void {
  const known = instances.get(object);
  return () => {
    if (known !== undefined) instances.set(object, known);
  };
}

export interface NamedInstance {
  readonly name: string;
  readonly isStatic: boolean;
  /** A hash of the instance's content when the node started. */
  readonly fingerprint: string;
}

/** Undefined if the object is no static or single instance. */
export function instanceOf(object: object): NamedInstance | undefined {
  const known = instances.get(object);
  if (known === undefined) return undefined;
  const { location, fingerprint } = known;
  const isStatic = typeof location !== "string";
  return { name: isStatic ? nameOfStatic(location) : location, isStatic, fingerprint };
}

/**
 * Whether nothing but the object's own fields can change. If it holds a list, for example, a change of that could not
 * be seen.
 */
export function isShallow(object: object): boolean {
  return fieldValues(object).every(
    (value) =>
      typeof value !== "object" ||
      value === null ||
      instances.has(value) ||
      frozenNameOf(value) !== undefined ||
      refAddress(value) !== undefined,
  );
}

/** Returns the values of all fields, private ones included. */
export function fieldValues(object: object): unknown[] {
  const privates = classOfInstance(object)?.withPrivates ?? [];
  return [...Object.values(object), ...privates.flatMap(({ info }) => info!.privates!.get(object))];
}

function hasFunctions(object: object): boolean {
  return fieldValues(object).some((value) => typeof value === "function");
}

/** The static constant with this name. A class that moved is found as the classes of other objects are. */
export function staticNamed(name: string): object | undefined {
  const dot = name.lastIndexOf(".");
  const owner = resolveClass(name.slice(0, dot));
  if (!(owner instanceof ClassRecord)) return undefined;
  const value = Object.getOwnPropertyDescriptor(owner.type, name.slice(dot + 1))?.value as unknown;
  return typeof value === "object" && value !== null && value instanceof owner.type ? value : undefined;
}

/** The names of the other static constants of its class, for a static constant that the program does not have. */
export function staticsBeside(name: string): readonly string[] {
  const owner = resolveClass(name.slice(0, name.lastIndexOf(".")));
  return owner instanceof ClassRecord
    ? [...statics.values()]
        .filter(({ record, value }) => record === owner && value instanceof owner.type)
        .map(nameOfStatic)
    : [];
}

function nameOfStatic({ record, key }: StaticField): string {
  return `${record.name}.${key}`;
}

// ------------------------------------------------------------------------------------------------------------- frozen

interface FrozenData {
  readonly names: WeakMap<object, string>;
  readonly objects: Map<string, object>;
  /** The value of `changesOfUse` for which they were found. */
  readonly changes: number;
}

/** Made when the first frozen object is stored or loaded. */
let frozen: FrozenData | undefined;

/** The name of frozen data that the program holds. */
export function frozenNameOf(object: object): string | undefined {
  return frozenData().names.get(object);
}

function frozenData(): FrozenData {
  if (frozen?.changes !== changesOfUse()) frozen = findFrozen();
  return frozen;
}

/**
 * The single instance or frozen data with this name, if they have this content. If their module has moved, the rest of
 * the name must be unique.
 */
export function constantNamed(name: string, fingerprint: string): object | undefined {
  const { objects } = frozenData();
  const last = name.slice(name.lastIndexOf("#"));
  const found = objects.get(name);
  const candidates =
    found === undefined ? [...objects].filter(([other]) => other.endsWith(last)).map(([, object]) => object) : [found];
  if (candidates.length !== 1) return undefined;
  const [object] = candidates as [object];
  const now = isSingle(object) ? instances.get(object)!.fingerprint : hashOfFrozen(object);
  return now === fingerprint ? object : undefined;
}

function isSingle(object: object): boolean {
  return typeof instances.get(object)?.location === "string";
}

/** Everything that the program holds by name: the variables of modules, and the static fields of classes. */
export function* namedObjects(): Iterable<readonly [name: string, object: object]> {
  for (const location of statics.values()) if (isInUse(location.record)) yield [nameOfStatic(location), location.value];
  for (const path of modules.keys()) yield* objectsOfModule(path);
}

function* objectsOfModule(path: string): Iterable<readonly [name: string, object: object]> {
  const variables = usedVariables(path) ?? modules.get(path)!;
  for (const [name, read] of Object.entries(variables())) {
    let value: unknown;
    try {
      value = read();
    } catch {
      continue; // The module has not reached the variable yet.
    }
    if (typeof value === "object" && value !== null) yield [`${path}#${name}`, value];
  }
}

function findFrozen(): FrozenData {
  const found: FrozenData = { names: new WeakMap(), objects: new Map(), changes: changesOfUse() };
  for (const [name, object] of namedObjects())
    if (isSingle(object)) found.objects.set(name, object);
    else addFrozen(name, object, found);
  return found;
}

/** Larger tables are stored like other data. */
const maxComponents = 10_000;

interface Component {
  readonly name: string;
  readonly children: object[];
  isFixed: boolean;
}

/** Adds the object and its parts, except those that can change or hold something that can. */
function addFrozen(root: string, value: object, { names, objects }: FrozenData): void {
  const components = new Map<object, Component>();
  const queue: [string, object][] = [[root, value]];
  for (let i = 0; i < queue.length && components.size < maxComponents; i++) {
    const [name, object] = queue[i]!;
    if (components.has(object)) continue;
    const component: Component = { name, children: [], isFixed: isFrozenData(object) };
    components.set(object, component);
    if (!component.isFixed) continue;
    for (const key of Object.keys(object)) {
      const child = (object as Properties)[key];
      if (typeof child === "function" || typeof child === "symbol") component.isFixed = false;
      else if (
        typeof child === "object" &&
        child !== null &&
        !instances.has(child) &&
        refAddress(child) === undefined
      ) {
        component.children.push(child);
        queue.push([`${name}.${key}`, child]);
      }
    }
  }
  for (let changed = true; changed;) {
    changed = false;
    for (const component of components.values()) {
      if (!component.isFixed || component.children.every((child) => components.get(child)?.isFixed === true)) continue;
      component.isFixed = false;
      changed = true;
    }
  }
  for (const [object, { name, isFixed }] of components) {
    if (!isFixed || names.has(object)) continue;
    names.set(object, name);
    objects.set(name, object);
  }
}

/** Private fields can change although the object is frozen, and so can a Map. */
function isFrozenData(object: object): boolean {
  if (unusualness(object) !== undefined || !Object.isFrozen(object) || Object.getOwnPropertySymbols(object).length > 0)
    return false;
  const record = classOfInstance(object);
  if (record !== undefined) return record.isPlain;
  const kind = builtInOf(object);
  if (kind === "array") return isDense(object as unknown[], Object.getOwnPropertyNames(object));
  return kind === "object" || kind === "nullObject";
}

// ------------------------------------------------------------------------------------------------------------- content

/** Distinguishes different content of an instance, as far as its own fields show it. */
function hashOfFields(object: object): string {
  const writer = new Writer(64);
  for (const value of fieldValues(object)) writePrimitive(writer, value);
  return hash53(writer.view()).toString(36);
}

export function hashOfFrozen(constant: object): string {
  const writer = new Writer(256);
  const numbers = new Map([[constant, 0]]);
  // The loop also visits the objects that it adds.
  for (const object of numbers.keys()) {
    writer.string(classOfInstance(object)?.name ?? builtInOf(object) ?? "");
    writer.string(Object.keys(object).join("\n"));
    for (const value of fieldValues(object)) {
      if (writePrimitive(writer, value)) continue;
      const component = value as object;
      const name = refAddress(component) ?? instanceOf(component)?.name;
      if (name !== undefined) writer.string(name);
      else writer.uint(numbers.getOrInsert(component, numbers.size));
    }
  }
  return hash53(writer.view()).toString(36);
}
