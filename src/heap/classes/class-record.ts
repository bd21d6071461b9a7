/**
 * What the heap knows about one class: what the compiler says about it, and what follows from that and from its
 * ancestors. Facts are worked out when they are first asked for, because a class is registered before its static fields
 * and the rest of its module exist.
 */
import { MaceKenError } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import { builtInOfPrototype } from "../../codec/built-in.ts";
import type { ValueCodec } from "../../codec/value-codec.ts";
import type { ModuleInstance } from "./module-instances.ts";
import { ownRenamedFields, type RenamedField } from "./renamed-fields.ts";
import type { ClassInfo } from "../../base/compiler-contract.ts";

export type Class = (abstract new (
  ...args: never[]
) => object) & { readonly prototype: object; readonly persistentName?: string };

/** Makes the value of a field for the object that it gets as `this`. */
type Initialiser = (this: object) => unknown;

/** What the compiler says about the members of a class, and what the runtime adds. */
export interface ClassMembers extends ClassInfo {
  /**
   * For a class that declares no fields, such as that of a suspended call's frame: descriptions that the log keeps with
   * the class, for programs that no longer have it.
   */
  readonly notes?: () => readonly string[];
  /** If this returns false, the objects that were stored with these notes are loaded with a stand-in. */
  readonly fitsNotes?: (stored: readonly string[]) => boolean;
  /** The instances hold the contents of values that this codec has encoded (encoded-values.ts). */
  readonly codec?: ValueCodec;
  /** Adds the private members that are in tables and hold no state (side-tables.ts). */
  readonly revive?: (object: object) => void;
  /** Names of hidden properties that hold private fields. */
  readonly hidden?: readonly string[];
  /**
   * Whether the constructor returns early while `reviving` is on (bare-instances.ts). Only given if `privates` does not
   * show it.
   */
  readonly heedsReviving?: boolean;
}

/** Whether the class is one of MaceKen's ready-made services, whose changes a program can neither cause nor declare. */
export function isOfLibrary(className = ""): boolean {
  return /^maceken\/(?:library|better-auth)\//.test(className);
}

export const recordOfPrototype = new WeakMap<object, ClassRecord>();

export class ClassRecord {
  readonly type: Class;
  readonly compiledName: string;
  readonly info: ClassMembers | undefined;
  /** How many classes were defined before. */
  readonly number: number;
  /** Whether a heap of this process has had instances of the class. */
  isStored = false;
  /** The instance of the class's module, if the module has registered itself. */
  instance: ModuleInstance | undefined;
  #base: Base | undefined;
  #isPlain: boolean | undefined;
  #assignsFields: boolean | undefined;
  #withPrivates: readonly ClassRecord[] | undefined;
  #volatiles: ReadonlyMap<string, Initialiser> | undefined;
  #omitted: ReadonlySet<string> | undefined;
  #initialisers: Readonly<Record<string, Initialiser>> | undefined;
  #renamedFields: readonly (RenamedField & { readonly record: ClassRecord })[] | undefined;

  constructor(type: Class, compiledName: string, info?: ClassMembers, number = 0) {
    this.type = type;
    this.compiledName = compiledName;
    this.info = info;
    this.number = number;
  }

  /** `persistentName` if the class itself has one, otherwise the compiler's name. */
  get name(): string {
    return this.hasOwnName ? String(this.type.persistentName) : this.compiledName;
  }

  get hasOwnName(): boolean {
    return Object.hasOwn(this.type, "persistentName");
  }

  /** This record and those of its compiled ancestors, the oldest first. */
  get chain(): readonly ClassRecord[] {
    const chain: ClassRecord[] = [];
    for (let at: object | null = this.type.prototype; at !== null; at = Object.getPrototypeOf(at) as object | null) {
      const record = recordOfPrototype.get(at);
      if (record !== undefined) chain.unshift(record);
    }
    return chain;
  }

  /** The built-in that the class extends, directly or through its ancestors. */
  get base(): Base {
    return (this.#base ??= baseOf(this.type.prototype));
  }

  /**
   * Whether the class extends no built-in and has no private or volatile members. An empty object with its prototype is
   * then an instance.
   */
  get isPlain(): boolean {
    return (this.#isPlain ??=
      this.base.kind === "object" &&
      this.volatiles.size === 0 &&
      this.chain.every(({ info }) => info?.privates === undefined && info?.methods === undefined));
  }

  /** Whether a constructor of the chain makes public fields that its class does not declare. */
  get assignsFields(): boolean {
    return (this.#assignsFields ??= this.chain.some(({ info }) => info?.assigned !== undefined));
  }

  /** The records of the chain that have private fields to persist. */
  get withPrivates(): readonly ClassRecord[] {
    return (this.#withPrivates ??= this.chain.filter(({ info }) => (info?.privates?.names.length ?? 0) > 0));
  }

  /** The fields of the chain that do not persist, with the functions that make them again. */
  get volatiles(): ReadonlyMap<string, Initialiser> {
    return (this.#volatiles ??= new Map(this.chain.flatMap(({ info }) => Object.entries(info?.volatiles ?? {}))));
  }

  /** Names of properties that are not stored as properties: volatile fields, and hidden ones with private fields. */
  get omitted(): ReadonlySet<string> {
    return (this.#omitted ??= new Set([
      ...this.volatiles.keys(),
      ...this.chain.flatMap(({ info }) => info?.hidden ?? []),
    ]));
  }

  /** The initialisers of the class's own fields by name; private ones with "#". */
  get initialisers(): Readonly<Record<string, Initialiser>> {
    return (this.#initialisers ??= this.info?.initialisers?.() ?? {});
  }

  /** The entries of `renamedFields` in the chain, each with the class that has it. */
  get renamedFields(): readonly (RenamedField & { readonly record: ClassRecord })[] {
    return (this.#renamedFields ??= this.chain.flatMap((record) =>
      ownRenamedFields(record.type).map((entry) => ({ ...entry, record })),
    ));
  }

  /** Sets one of the private fields that the class itself declares. The barrier does not notice it. */
  setPrivate(object: object, position: number, value: unknown): void {
    const privates = this.info!.privates!;
    const values = privates.get(object);
    values[position] = value;
    privates.set(object, values);
  }
}

/** Returns the class's own name: `Order` for `shop/app#Order`. */
export function shortName(className: string): string {
  return className.slice(className.lastIndexOf("#") + 1);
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
    // Skip the error classes of another copy of maceken, which the loader has not compiled.
    if (at instanceof Rejection || at instanceof MaceKenError) continue;
    const kind = builtInOfPrototype(at);
    if (kind === "object") break;
    // Skip a prototype without a constructor: a library creates objects from it, but it is not a class.
    if (kind === undefined && !Object.hasOwn(at, "constructor")) continue;
    const type = (at as { constructor?: unknown }).constructor;
    if (extensible.has(kind)) return { kind: kind as "map", type: type as MapConstructor, foreign: undefined };
    return { kind: "foreign", type: undefined, foreign: typeof type === "function" ? type.name : "something" };
  }
  return { kind: "object", type: undefined, foreign: undefined };
}
