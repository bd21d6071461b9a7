/**
 * The declared types of the parameters of a class's methods, as JSON. The compiler writes them (compile/types/), and calls from
 * outside are checked against them (service/argument-types.ts). They are never stored.
 */
export type Keyword =
  "string" | "number" | "boolean" | "bigint" | "null" | "undefined" | "object" | "Date" | "Uint8Array";

/** A number is an index into the class's table, so types can be shared and recursive. */
export type TypeRef = Keyword | number;

export type TypeEntry<T = TypeRef> =
  | { readonly kind: "literal"; readonly value: string | number | boolean }
  /** Without members, it is `never`. An optional value is a union with undefined. */
  | { readonly kind: "union"; readonly members: readonly T[] }
  /** A tuple has `items`, and an array has `rest`. */
  | { readonly kind: "array"; readonly items: readonly T[]; readonly rest?: T | undefined }
  /** `rest` is the type of all further properties. */
  | {
      readonly kind: "record";
      readonly names: readonly string[];
      readonly items: readonly T[];
      readonly rest?: T | undefined;
    }
  /** `rest` is the type of what its iterator yields. */
  | { readonly kind: "Map" | "Set"; readonly rest: T }
  /** A type that takes everything, or that the compiler cannot read. All its values are known to fit `rest`, if that is given. */
  | { readonly kind: "unread"; readonly text: string; readonly rest?: T | undefined };

export interface DeclaredTypes {
  readonly table: readonly TypeEntry[];
  /** `type` is the tuple of the parameters. */
  readonly methods: readonly {
    readonly name: string;
    readonly parameters: readonly string[];
    readonly type: TypeRef;
  }[];
}
