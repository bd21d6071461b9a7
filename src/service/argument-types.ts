/** Finds the declared types of a message's parameters, which the compiler has put into its class (compile/types/). */
import type { DeclaredTypes, Keyword, TypeEntry, TypeRef } from "../base/declared-types.ts";
import { type ClassRecord, recordOfPrototype } from "../heap/classes/class-record.ts";
import type { ServiceClass } from "./messages.ts";

/** An entry of the table, with other entries in place of their indexes. */
export type ArgumentType = Keyword | { readonly entry: TypeEntry<ArgumentType> };

export interface DeclaredParameters {
  readonly names: readonly string[];
  readonly items: readonly ArgumentType[];
  /** The type of each argument of a rest parameter. */
  readonly rest?: ArgumentType | undefined;
}

const byRecord = new WeakMap<ClassRecord, ReadonlyMap<string, DeclaredParameters>>();

/** Undefined if the compiler has seen no types of the method, as in JavaScript. */
export function declaredParameters(type: ServiceClass, method: string): DeclaredParameters | undefined {
  let owner: object | null = type.prototype;
  while (owner !== null && !Object.hasOwn(owner, method)) owner = Object.getPrototypeOf(owner);
  const record = owner === null ? undefined : recordOfPrototype.get(owner);
  return record && byRecord.getOrInsertComputed(record, linkMethods).get(method);
}

function linkMethods({ info }: ClassRecord): Map<string, DeclaredParameters> {
  if (info?.types === undefined) return new Map();
  const { table, methods } = JSON.parse(info.types) as DeclaredTypes;
  const linked = table.map(() => ({}) as { entry: TypeEntry<ArgumentType> });
  const link = (type: TypeRef): ArgumentType => (typeof type === "number" ? linked[type]! : type);
  for (const [at, entry] of table.entries()) {
    const { members, items, rest } = entry as { members?: TypeRef[]; items?: TypeRef[]; rest?: TypeRef };
    const parts = {
      members: members?.map(link),
      items: items?.map(link),
      rest: rest === undefined ? rest : link(rest),
    };
    linked[at]!.entry = { ...entry, ...parts } as TypeEntry<ArgumentType>;
  }
  return new Map(
    methods.map(({ name, parameters, type }) => {
      const { items, rest } = linked[type as number]!.entry as TypeEntry<ArgumentType> & { kind: "array" };
      return [name, { names: parameters, items, rest }];
    }),
  );
}

/** The parts of a type that take every value, each with its path, such as `.lines[].price`. */
export function unreadParts(
  type: ArgumentType,
  path = "",
  seen = new Set<ArgumentType>(),
): [path: string, text: string][] {
  if (typeof type === "string") return [];
  const { entry } = type;
  if (entry.kind === "unread") return [[path, entry.text]];
  if (entry.kind === "literal" || seen.has(type)) return [];
  seen.add(type);
  if (entry.kind === "union") return entry.members.flatMap((member) => unreadParts(member, path, seen));
  const stepTo = (at: number): string => (entry.kind === "record" ? `.${entry.names[at]}` : `[${at}]`);
  const items = "items" in entry ? (entry.items ?? []) : [];
  return [
    ...items.flatMap((item, at) => unreadParts(item, path + stepTo(at), seen)),
    ...(entry.rest === undefined ? [] : unreadParts(entry.rest, `${path}[]`, seen)),
  ];
}
