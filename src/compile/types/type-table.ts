/** The table of one class's types (base/declared-types.ts), and TypeScript's operators on them. Reads no syntax. */
import type { TypeEntry, TypeRef } from "../../base/declared-types.ts";

export type PropertyType = readonly [name: string, type: TypeRef];

/** An intersection of unions has as many members as their product. */
const maxMembers = 1000;

export class TypeTable {
  readonly entries: TypeEntry[] = [];
  readonly #indexes = new Map<string, number>();

  /** Equal entries get one index. */
  add(entry: TypeEntry): number {
    return this.#indexes.getOrInsertComputed(JSON.stringify(entry), () => this.entries.push(entry) - 1);
  }

  /** An index for a type that contains itself. Operators cannot read it until `fill` is called. */
  reserve(): number {
    return this.entries.push({ kind: "unread", text: "a recursive type" }) - 1;
  }

  fill(index: number, type: TypeRef): void {
    this.entries[index] = this.entryOf(type) ?? { kind: "union", members: [type] };
    // Unions stay flat, so that a check needs few stack frames for each level of a value.
    for (const [at, entry] of this.entries.entries())
      if (entry.kind === "union" && entry.members.includes(index))
        this.entries[at] = { kind: "union", members: entry.members.flatMap((member) => this.membersOf(member)) };
  }

  entryOf(type: TypeRef): TypeEntry | undefined {
    return typeof type === "number" ? this.entries[type] : undefined;
  }

  unread(text: string, rest?: TypeRef): TypeRef {
    return this.add({ kind: "unread", text, rest });
  }

  literal(value: string | number | boolean): TypeRef {
    return this.add({ kind: "literal", value });
  }

  array(items: readonly TypeRef[], rest?: TypeRef): TypeRef {
    return this.add({ kind: "array", items, rest });
  }

  /** Of two properties with one name, the later one counts. */
  record(properties: readonly PropertyType[], rest?: TypeRef): TypeRef {
    const byName = new Map(properties);
    return this.add({ kind: "record", names: [...byName.keys()], items: [...byName.values()], rest });
  }

  union(types: readonly TypeRef[]): TypeRef {
    const members = [...new Set(types.flatMap((type) => this.membersOf(type)))];
    return members.length === 1 ? members[0]! : this.add({ kind: "union", members });
  }

  optional(type: TypeRef): TypeRef {
    return this.union([type, "undefined"]);
  }

  without(type: TypeRef, ...unwanted: readonly TypeRef[]): TypeRef {
    return this.union(this.membersOf(type).filter((member) => !unwanted.includes(member)));
  }

  membersOf(type: TypeRef): readonly TypeRef[] {
    const entry = this.entryOf(type);
    return entry?.kind === "union" ? entry.members : [type];
  }

  /** Applies an operator to each member of a union. Like the operators below, it returns undefined if the result is not known. */
  distribute(type: TypeRef, operator: (member: TypeRef) => TypeRef | undefined): TypeRef | undefined {
    const results = this.membersOf(type).map(operator);
    return results.every((each) => each !== undefined) ? this.union(results) : undefined;
  }

  /** The names of properties that a union of literals stands for. */
  namesIn(type: TypeRef): string[] | undefined {
    const entries = this.membersOf(type).map((member) => this.entryOf(member));
    return entries.every((entry) => entry?.kind === "literal") ? entries.map(({ value }) => String(value)) : undefined;
  }

  partsOf(type: TypeRef): { readonly properties: PropertyType[]; readonly rest: TypeRef | undefined } | undefined {
    const entry = this.entryOf(type);
    if (entry?.kind !== "record") return undefined;
    return { properties: entry.names.map((name, at) => [name, entry.items[at]!]), rest: entry.rest };
  }

  /** `Partial` and `Required`. */
  mapProperties(type: TypeRef, change: (type: TypeRef) => TypeRef): TypeRef | undefined {
    return this.distribute(type, (member) => {
      const { properties, rest } = this.partsOf(member) ?? {};
      const changed = properties?.map(([name, each]): PropertyType => [name, change(each)]);
      return changed && this.record(changed, rest === undefined ? rest : change(rest));
    });
  }

  /** `Pick` and `Omit`. */
  filterProperties(type: TypeRef, keys: TypeRef, keepsKeys: boolean): TypeRef | undefined {
    const parts = this.partsOf(type);
    const names = this.namesIn(keys);
    if (parts === undefined || parts.rest !== undefined || names === undefined) return undefined;
    return this.record(parts.properties.filter(([name]) => names.includes(name) === keepsKeys));
  }

  keysOf(type: TypeRef): TypeRef | undefined {
    const parts = this.partsOf(type);
    if (parts === undefined || parts.rest !== undefined) return undefined;
    // The table does not say whether a name was written as a number.
    const keys = parts.properties.flatMap(([name]) => (String(Number(name)) === name ? [name, Number(name)] : [name]));
    return this.union(keys.map((key) => this.literal(key)));
  }

  /** `type[index]`. */
  indexed(type: TypeRef, index: TypeRef): TypeRef | undefined {
    return this.distribute(type, (member) => {
      const entry = this.entryOf(member);
      if (entry?.kind === "array" && index === "number")
        return this.union(entry.rest === undefined ? entry.items : [...entry.items, entry.rest]);
      const byName = new Map(this.partsOf(member)?.properties);
      return this.distribute(index, (key) => byName.get(this.namesIn(key)?.[0] as string));
    });
  }

  /** `isOverride`: a property of `second` replaces that of `first`, as in an interface that extends another. */
  intersection(first: TypeRef, second: TypeRef, isOverride = false): TypeRef | undefined {
    if (this.membersOf(first).length * this.membersOf(second).length > maxMembers) return undefined;
    return this.distribute(first, (a) => this.distribute(second, (b) => this.#intersection(a, b, isOverride)));
  }

  #intersection(first: TypeRef, second: TypeRef, isOverride: boolean): TypeRef | undefined {
    // Anything beside a primitive is a brand, which has no value at run time.
    const primitive = [first, second].find((type) => this.#isPrimitive(type));
    if (primitive !== undefined) return primitive;
    const [a, b] = [this.partsOf(first), this.partsOf(second)];
    if (a === undefined || b === undefined) return undefined;
    const earlier = new Map(a.properties);
    const later = b.properties.map(([name, type]): PropertyType => {
      const isExact = isOverride || (earlier.get(name) ?? type) === type;
      return [name, isExact ? type : this.unread("an intersection of two properties", type)];
    });
    return this.record([...a.properties, ...later], b.rest ?? a.rest);
  }

  #isPrimitive(type: TypeRef): boolean {
    return typeof type === "string"
      ? !["object", "Date", "Uint8Array"].includes(type)
      : this.entries[type]!.kind === "literal";
  }
}
