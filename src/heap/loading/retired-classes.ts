/**
 * Replaces the classes of a *retired* module, an earlier version of a module. That version is loaded beside the current
 * one because some of its functions are still suspended (compile/classes/retired-module.ts). Each of its classes is
 * replaced by the current class of the same name, and the old functions reach the private members of that class through
 * accessors.
 */
import { MaceKenError } from "../../base/error.ts";
import { isFrameClass, splitClassName, retiredKey } from "../../base/frame-class.ts";
import { touch } from "../changes/barrier.ts";
import { type Class, ClassRecord, shortName } from "../classes/class-record.ts";
import { classOfInstance, resolveClass, restoreClass, withdrawClasses } from "../classes/class-registry.ts";
import { nativeDefineProperty } from "../objects/own-properties.ts";
import { matchPrivates } from "../objects/private-names.ts";

const successors = new WeakMap<object, Class>();
const retiredPaths = new Set<string>();

/** The current class that replaces a class of a retired module; the class itself if there is none. */
export function successorOf<T extends object>(type: T): T {
  return (successors.get(type) ?? type) as T;
}

export function isOfRetiredModule({ compiledName }: ClassRecord): boolean {
  return retiredPaths.has(splitClassName(compiledName)[0]);
}

/**
 * Call it after the retired module was loaded. `classPath` is the path that its classes are registered under. The
 * classes of its call frames stay.
 */
export function retireClasses(classPath: string): void {
  retiredPaths.add(classPath);
  const withdrawn = withdrawClasses((name) => name.startsWith(`${classPath}#`));
  const left = withdrawn.filter(({ compiledName }) => isFrameClass(compiledName));
  for (const record of withdrawn.filter((each) => !left.includes(each))) {
    const successor = resolveClass(record.compiledName);
    // A class that the program no longer has is not replaced, and stays as long as the module is loaded.
    const found = successor instanceof ClassRecord ? successor : record;
    if (found === record) left.push(record);
    else successors.set(record.type, found.type);
    const className = shortName(record.compiledName);
    for (const name of [...(record.info?.privates?.names ?? []), ...Object.keys(record.info?.methods ?? {})]) {
      Object.defineProperty(found.type.prototype, Symbol.for(retiredKey(className, name)), {
        configurable: true,
        ...accessorOf(found, className, name),
      });
    }
    if (found !== record) followTables(record, found);
  }
  // A test of the upgrade has also imported the module in the usual way. Only the copy that was loaded last stays.
  for (const record of new Map(left.map((each) => [each.name, each])).values()) restoreClass(record);
}

/**
 * Compilers for older targets keep private members in WeakMaps and WeakSets of the module. Those of the retired module
 * show from now on what the current class has.
 */
function followTables(old: ClassRecord, current: ClassRecord): void {
  const tables = old.info?.tables?.() ?? [];
  const privates = current.info?.privates;
  if (tables.length === 0 || privates === undefined) return;
  const oldNames = matchPrivates(
    current.name,
    tables.map(([name]) => name),
    privates.names,
  );
  for (const [name, table, how] of tables) {
    if (!(table instanceof WeakMap) && !(table instanceof WeakSet)) continue;
    const at = privates.names.findIndex((each) => oldNames.get(each) === name);
    const read = (object: object): unknown => privates.get(object)[at];
    const write = (object: object, value: unknown): void => current.setPrivate(touch(object), at, value);
    const cellOf = (object: object): object => ({
      writable: true,
      get value() {
        return read(object);
      },
      set value(value) {
        write(object, value);
      },
    });
    // `how` is 1 if the table holds its values in cells, and a function if that makes an entry which is no state.
    const methods: Record<string, (object: object, value: unknown) => unknown> = {
      has: (object) =>
        classOfInstance(object)?.chain.includes(current) === true &&
        (at >= 0 || how !== undefined || table instanceof WeakSet),
      get: (object) => (typeof how === "function" ? how() : how === 1 ? cellOf(object) : read(object)),
      set(object, value) {
        write(object, value);
        return table;
      },
    };
    for (const [method, value] of Object.entries(methods))
      nativeDefineProperty(table, method, { value, configurable: true });
  }
}

function accessorOf(
  record: ClassRecord,
  className: string,
  name: string,
): { get(this: object): unknown; set(this: object, value: unknown): void } {
  const { privates, methods } = record.info ?? {};
  const at = privates?.names.indexOf(name) ?? -1;
  const missing = (): never => {
    throw new MaceKenError("MK_FRAMES_OUTDATED", `a retired function uses ${name}, which ${className} no longer has`);
  };
  return {
    get() {
      return at >= 0 ? privates!.get(this)[at] : (methods?.[name] ?? missing)(this);
    },
    set(value) {
      if (at < 0) missing();
      record.setPrivate(touch(this), at, value);
    },
  };
}
