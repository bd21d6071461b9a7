/**
 * Each class with state of the running turn has a table that gives each of its fields a rule, so a new field does not compile until it
 * says what a rollback to a savepoint and a second run of the input do with it. Rollbacks follow these tables. The compiler cannot list
 * private fields, so these classes have no private field that changes, and other files see them as `Readonly` where they can.
 */

export type Rollback = () => void;

/** What a rollback does with a field. With each of these rules, a second run begins with the field's initial value. */
type FieldRule<Value> =
  /** The field gets its earlier value back. */
  | "restored"
  /** The list loses the elements that were appended. */
  | (Value extends readonly unknown[] ? "truncated" : never)
  /** The field gets its earlier value back, and that value rolls back its own fields. */
  | (Value extends { save(): Rollback } ? "nested" : never)
  /** The `save` of the class restores it, or the code that changes it registers an undo. */
  | "custom"
  /** The code that sets the field also resets it, even after an error. */
  | "scoped"
  /** The field keeps its new value. */
  | "kept"
  /** The field does not change while code of the program runs. */
  | "fixed"
  /** It is a getter, and stores nothing. */
  | "derived";

type FieldName<T> = { [Name in keyof T]-?: T[Name] extends (...args: never) => unknown ? never : Name }[keyof T];

export type FieldRules<T> = { readonly [Name in FieldName<T>]: FieldRule<T[Name]> };

/** What a second run does with each field of the one object that outlives a run (current/input-runs.ts). A rollback keeps them all. */
export type RerunRules<T> = { readonly [Name in FieldName<T>]: "kept" | "derived" | { readonly resetTo: T[Name] } };

type Fields = Record<string, unknown>;

/** Returns a function that saves the fields of an object as its rules say. */
export function saverOf<T extends object>(rules: FieldRules<T>): (object: T) => Rollback {
  const namesWith = (rule: string): string[] => Object.keys(rules).filter((name) => (rules as Fields)[name] === rule);
  const nested = namesWith("nested");
  const truncated = namesWith("truncated");
  const names = [...nested, ...truncated, ...namesWith("restored")];
  const firstRestored = nested.length + truncated.length;
  if (names.length === 0) return () => doNothing;
  // One array has each value, and behind it the value's own rollback or length. An array for each rule cost a TPC-C transaction 4 %.
  return (object) => {
    const fields = object as Fields;
    const saved = new Array<unknown>(2 * names.length);
    for (let i = 0; i < names.length; i++) {
      const value = fields[names[i]!];
      saved[2 * i] = value;
      if (i < nested.length) saved[2 * i + 1] = (value as { save(): Rollback } | undefined)?.save();
      else if (i < firstRestored) saved[2 * i + 1] = (value as readonly unknown[]).length;
    }
    return () => restoreFields(fields, names, saved);
  };
}

function doNothing(): void {}

function restoreFields(fields: Fields, names: readonly string[], saved: readonly unknown[]): void {
  for (const [i, name] of names.entries()) {
    const value = saved[2 * i];
    const content = saved[2 * i + 1] as Rollback | number | undefined;
    fields[name] = value;
    if (typeof content === "number") (value as unknown[]).length = content;
    else content?.();
  }
}

export function resetForRerun<T extends object>(object: T, rules: RerunRules<T>): void {
  for (const [name, rule] of Object.entries<string | { readonly resetTo: unknown }>(rules))
    if (typeof rule === "object") (object as Fields)[name] = rule.resetTo;
}
