/**
 * Makes the entries of WeakMaps and WeakSets (*side tables*) part of the heap, where a class keeps state of its objects
 * in them (compile/classes/side-tables.ts finds these classes). For the rest of the heap each entry is a private field
 * of the object. Writes are noticed by methods on the table itself, so it does not matter which code writes. Entries of
 * objects whose class does not use the table in this way are a cache: they are neither stored nor undone. Some
 * compilers use hidden properties instead of tables.
 */
import type { ClassMembers, ClassRecord } from "../classes/class-record.ts";
import { classOfInstance } from "../classes/class-registry.ts";
import { shapeIn } from "../objects/mark.ts";
import { nativeDefineProperty } from "../objects/own-properties.ts";
import { touch, writeObserver } from "./barrier.ts";
import type { TableEntry } from "../../base/compiler-contract.ts";

type Table = WeakMap<object, unknown> | WeakSet<object>;

const map = WeakMap.prototype;
const set = WeakSet.prototype;
/** The engine's methods, for the heap's own writes. */
const native = { get: map.get, has: map.has, set: map.set, delete: map.delete };
const nativeSet = { has: set.has, add: set.add, delete: set.delete };

/**
 * A private value together with its object. It looks like the literal `{ writable: true, value }` that some compilers
 * put into their tables, and change there.
 */
class Cell {
  readonly writable = true;
  readonly #owner: object;
  #value: unknown;

  constructor(owner: object, value: unknown) {
    this.#owner = owner;
    this.#value = value;
  }

  get value(): unknown {
    return this.#value;
  }

  set value(value: unknown) {
    touch(this.#owner);
    this.#value = value;
  }
}

export function privateCell(owner: object, value: unknown): object {
  return new Cell(owner, value);
}

/** A private field that is an entry of a table. */
interface SideField {
  readonly names: readonly string[];
  /** What paths to a value show instead of its name. */
  readonly label?: string;
  read(object: object, values: unknown[]): void;
  write(object: object, values: readonly unknown[], from: number): void;
}

function hiddenField(name: string, key: string): SideField {
  return {
    names: [name],
    read: (object, values) => void values.push((object as Record<string, unknown>)[key]),
    write(object, values, from) {
      if (Object.hasOwn(object, key)) (object as Record<string, unknown>)[key] = values[from];
      else nativeDefineProperty(object, key, { value: values[from], writable: true });
    },
  };
}

/** `how`: 1 if the values are in cells, 2 if an object may be without entry. */
function fieldOf(name: string, table: Table, how: unknown): SideField {
  const presence = `${name}?`;
  if (table instanceof WeakSet)
    return {
      names: [presence],
      read: (object, values) => void values.push(nativeSet.has.call(table, object)),
      write(object, values, from) {
        if (values[from] === false) nativeSet.delete.call(table, object);
        else nativeSet.add.call(table, object);
      },
    };
  if (how === 1)
    return {
      names: [name],
      read: (object, values) => void values.push((native.get.call(table, object) as Cell | undefined)?.value),
      write: (object, values, from) => void native.set.call(table, object, new Cell(object, values[from])),
    };
  if (how !== 2)
    return {
      names: [name],
      read: (object, values) => void values.push(native.get.call(table, object)),
      write: (object, values, from) => void native.set.call(table, object, values[from]),
    };
  return {
    names: [name, presence],
    label: `<WeakMap ${name.slice(1)}>`,
    read: (object, values) => void values.push(native.get.call(table, object), native.has.call(table, object)),
    // An object that was stored before its class had the table has neither value nor presence.
    write(object, values, from) {
      if (values[from] === undefined && values[from + 1] !== true) native.delete.call(table, object);
      else native.set.call(table, object, values[from]);
    },
  };
}

interface SideMembers {
  /** The private fields of the class, those in tables included. Undefined if it has no private members at all. */
  readonly privates: ClassMembers["privates"];
  /** Names of hidden properties that hold such fields. */
  readonly hidden: readonly string[];
  /** Adds what each object has in a table and no turn changes: marks for private methods, accessors. */
  revive(object: object): void;
}

function sideMembers(tables: readonly TableEntry[], own: ClassMembers["privates"]): SideMembers {
  const fields: SideField[] = [];
  const constants: ((object: object) => void)[] = [];
  const hidden: string[] = [];
  for (const [name, table, how] of tables) {
    if (typeof table === "string") {
      hidden.push(table);
      if (typeof how === "function") constants.push((object) => void nativeDefineProperty(object, table, how()));
      else if (name !== "") fields.push(hiddenField(name, table));
    }
    if (!(table instanceof WeakMap) && !(table instanceof WeakSet)) continue;
    if (typeof how === "function")
      constants.push((object) => void native.set.call(table as WeakMap<object, unknown>, object, how()));
    else if (table instanceof WeakSet && how !== 2) constants.push((object) => void nativeSet.add.call(table, object));
    else {
      fields.push(fieldOf(name, table as Table, how));
      watch(table as Table);
    }
  }
  const revive = (object: object): void => {
    for (const add of constants) add(object);
  };
  if (fields.length + constants.length === 0) return { privates: own, hidden, revive };
  const ownCount = own?.names.length ?? 0;
  const privates = {
    names: [...(own?.names ?? []), ...fields.flatMap(({ names }) => names)],
    labels: [
      ...(own?.names ?? []),
      ...fields.flatMap(({ names, label }) => (label === undefined ? names : [label, ...names.slice(1)])),
    ],
    has: (object: object) => own?.has(object) ?? true,
    get(object: object) {
      const values = own?.get(object) ?? [];
      for (const field of fields) field.read(object, values);
      return values;
    },
    set(object: object, values: readonly unknown[]) {
      own?.set(object, values);
      let from = ownCount;
      for (const field of fields) {
        field.write(object, values, from);
        from += field.names.length;
      }
    },
  };
  return { privates, hidden, revive };
}

/** Returns the information about a class with the entries of its tables among its private fields. */
export function withSideTables(info: ClassMembers): ClassMembers {
  const { tables, privates, fields } = info;
  if (tables === undefined) return info;
  let made: SideMembers | undefined;
  // Computed lazily, when an object is first stored or loaded: until then, the module may not have made the tables.
  const members = (): SideMembers => (made ??= sideMembers(tables(), privates));
  return {
    ...info,
    heedsReviving: privates !== undefined,
    get privates() {
      return members().privates;
    },
    get fields() {
      return fields?.filter((field) => !field.startsWith("#") || members().privates?.names.includes(field));
    },
    get hidden() {
      return members().hidden;
    },
    revive: (object) => members().revive(object),
  };
}

/** The class of a stored object, or of a new one that a savepoint may have to restore. */
function classInState(object: object): ClassRecord | undefined {
  return shapeIn(object)?.record ?? (writeObserver()?.observes(object) === true ? classOfInstance(object) : undefined);
}

const watched = new WeakSet<Table>();

/** Gives the table methods of its own that notify the heap before an entry of a stored object changes. */
function watch(table: Table): void {
  if (watched.has(table)) return;
  watched.add(table);
  const keepsState = new Map<ClassRecord, boolean>();
  const before = (object: object): void => {
    const record = typeof object === "object" && object !== null ? classInState(object) : undefined;
    if (record === undefined) return;
    let isState = keepsState.get(record);
    if (isState === undefined) {
      isState = record.chain.some(({ info }) => info?.tables?.().some(([, each]) => each === table) === true);
      keepsState.set(record, isState);
    }
    if (isState) touch(object);
  };
  const methods = table instanceof WeakMap ? map : set;
  for (const name of ["set", "add", "delete", "getOrInsert", "getOrInsertComputed"] as const) {
    if (!(name in methods)) continue;
    const method = (methods as unknown as Record<string, (...list: unknown[]) => unknown>)[name]!;
    const onlyInserts = name.startsWith("getOrInsert");
    nativeDefineProperty(table, name, {
      value(this: Table, object: object, value: unknown) {
        if (!onlyInserts || !native.has.call(this, object)) before(object);
        return method.call(this, object, value);
      },
      writable: true,
      configurable: true,
    });
  }
}
