/** What compiled classes tell the runtime about themselves, and the version of the contract between the two (compile/writes/barrier-contract.ts). */

/** Each compiled class carries this number. Raise it when code from an earlier compiler would no longer run rightly. */
export const contractVersion: number = 1;

/**
 * Things that only code inside the class body can do for the heap. Absent for classes without instance fields and
 * private instance members.
 */
export interface ClassInfo {
  /** The declared types of the parameters of the class's own methods: `DeclaredTypes` of base/declared-types.ts as JSON. */
  readonly types?: string;
  readonly privates?: PrivateMembers | undefined;
  /** Private methods by name, including the "#". Each function reads the method from an instance. */
  readonly methods?: Readonly<Record<string, (instance: object) => (...args: never[]) => unknown>>;
  /**
   * The initialisers of fields marked with `volatile(…)`, to be called with the instance as `this`. The initialisers of
   * private fields, whose names include the "#", assign the value themselves.
   */
  readonly volatiles?: Readonly<Record<string, (this: object) => unknown>>;
  /** Each volatile field of the class begins with a value that depends on nothing, such as a literal or an empty collection. */
  readonly literalVolatiles?: true;
  /** Reads and writes the private volatile fields that are not in a side table. */
  readonly volatilePrivates?: Readonly<
    Record<string, { get(object: object): unknown; set(object: object, value: unknown): void }>
  >;
  /** The other instance fields whose names are not computed, in order. Names of private fields include the "#". */
  readonly fields?: readonly string[] | undefined;
  /** Some instance fields have computed names, which may be symbols. */
  readonly computed?: true;
  /** The class is made in a function, so it may not exist yet when a node starts. */
  readonly local?: true;
  /** Names of the class and its private members that a minifier has chosen, private ones with "#". */
  readonly minified?: readonly string[];
  /** What earlier versions of MaceKen called the class and its private members, if it is something else. */
  readonly former?: { readonly names: readonly string[]; readonly privates: Readonly<Record<string, string>> };
  /** The initialisers of those `fields` that have one, to be called with the instance as `this`. */
  readonly initialisers?: () => Readonly<Record<string, (this: object) => unknown>>;
  /** The fields whose initialisers give every object the same value, or an empty collection of its own. */
  readonly uniform?: readonly string[];
  /** What the initialisers of fields make, as far as their text shows it. Absent in libraries. */
  readonly kinds?: Readonly<Record<string, ValueKind>>;
  /** Public fields that the class does not declare, but that its constructor makes by statements at its beginning. */
  readonly assigned?: readonly string[];
  /** The fields that the constructor sets and that have no initialiser in the class. Those with `initialisers` have this value in every object. */
  readonly constructed?: readonly string[];
  /** The methods that the constructor calls on the object. */
  readonly calls?: readonly string[];
  /** Further fields that methods set, by the method's name. */
  readonly sets?: Readonly<Record<string, readonly string[]>>;
  /** The class's own method `upgraded`, the public methods that it calls, and what they all do. */
  readonly upgraded?: {
    readonly method: unknown;
    readonly callees: Readonly<Record<string, unknown>>;
    readonly accesses: readonly HookAccess[];
    /** For a higher `from`, the method only logs or calls that of its base class. Absent if there is no such limit. */
    readonly stepsUpTo?: number;
  };
  /**
   * Variables of the module that may hold a WeakMap or WeakSet with an entry for each instance: the name of the private
   * field and the table. Instead of a table it can be the name of a hidden property; the name of the field is empty
   * then if it is volatile. `how` is 1 if the values are in cells, 2 if an instance may be without entry, and a
   * function that makes the entry (or the property's descriptor) if that is no state. Call it when the module has run.
   */
  readonly tables?: () => readonly TableEntry[];
}

export type TableEntry = readonly [name: string, table: unknown, how?: 1 | 2 | (() => object)];

/** One thing that `upgraded(from)` may do. */
export interface HookAccess {
  /**
   * "read" and "write" concern the member `name` of the service, and "mutate" the objects that it reaches. "nested" writes the property
   * `name` of another object. "super" is the call `super.upgraded(from)`. "any" is unknown code, which may change every field or end the key.
   */
  readonly kind: "read" | "write" | "mutate" | "nested" | "super" | "any";
  readonly name?: string | undefined;
  /** It happens only if `from` is at most this. */
  readonly upTo?: number | undefined;
}

/** What the initialiser of a field makes. A "record" is a plain object. */
export type ValueKind = "array" | "Map" | "Set" | "record" | "function";

/**
 * The private instance fields that one class declares. Inherited fields are in the entry of the base class. Accessors
 * and methods hold no state.
 */
export interface PrivateMembers {
  /**
   * Names including the "#", in the order of `get` and `set`. Empty if the class only has private methods or accessors.
   */
  readonly names: readonly string[];
  /** What paths to a value show, if not the names. Only the heap gives them. */
  readonly labels?: readonly string[];
  get(instance: object): unknown[];
  /** Writes without notifying the heap: for undo and recovery. */
  set(instance: object, values: readonly unknown[]): void;
  /** True if this class constructed the instance. */
  has(instance: object): boolean;
}
