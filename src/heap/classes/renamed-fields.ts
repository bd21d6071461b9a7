/** What a class says about the former names of its fields. loading/field-moves.ts applies it to stored objects. */

/**
 * The type of `static readonly renamedFields`, which any stored class may have: for each former name of a field its name today, or null to delete the
 * field. At the next start, all stored objects get their values under the new names, before new fields are initialised and before `upgraded` runs.
 * The app's `version` need not change, and an entry can be removed when all data and backups that matter have been through such a start.
 *
 * Names may be those of `#private` fields. TypeScript does not list fields that are marked `private` or `protected`, so name these in `Hidden`. The
 * start fails with MK_UPGRADE_FAILED if a stored value would move to a field that the class does not have.
 * @example
 * class Tickets extends Service {
 *   static readonly renamedFields: RenamedFields<Tickets> = { last: "lastNumber", draft: null };
 *   lastNumber = 0;
 * }
 */
export type RenamedFields<T, Hidden extends string = never> = Readonly<
  Record<string, FieldName<T> | Hidden | `#${string}` | null>
>;

type FieldName<T> = {
  [K in keyof T]-?: T[K] extends (...args: never[]) => unknown ? (0 extends 1 & T[K] ? K : never) : K;
}[keyof T] &
  string;

export interface RenamedField {
  readonly from: string;
  /** Null if the field is deleted. */
  readonly to: string | null;
}

/** The entries of the class itself, without those of its ancestors. */
export function ownRenamedFields(type: object): RenamedField[] {
  const table: unknown = Object.getOwnPropertyDescriptor(type, "renamedFields")?.value;
  if (typeof table !== "object" || table === null) return [];
  return Object.entries(table).flatMap(([from, to]: [string, unknown]) =>
    typeof to === "string" || to === null ? [{ from, to }] : [],
  );
}
