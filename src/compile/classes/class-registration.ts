/**
 * Registers every class with the heap: a static block at the start of the class body calls `r(class, name, info)`. Only
 * code inside the body can reach private members, so `info` contains the functions that the heap needs for them. A
 * block at the start runs before static fields. It does not affect the class's name and length, or how names are
 * inferred.
 */
import { bare, isFunction, type Node } from "../text/ast.ts";
import type { EditsMark } from "../text/edits.ts";
import type { FlatText } from "../text/flat-text.ts";
import { freeNames, localNames } from "../text/scopes.ts";
import type { ModuleState } from "../writes/module-state.ts";
import { bareVariables, constructorOf, type FieldStatement } from "./constructor-fields.ts";
import type { ConstructorWrites } from "./constructor-writes.ts";
import type { LoweredModule } from "./lowered-module.ts";
import type { SideTable, SideTables } from "./side-tables.ts";
import { isUniform } from "./uniform-values.ts";
import { mentionsSuper, type VolatileField } from "./volatile-fields.ts";

/** What the heap learns about a class. */
export interface ClassContents {
  readonly definition: Node;
  readonly volatiles: readonly VolatileField[];
  readonly fields: readonly PersistentField[];
  readonly tables: SideTables;
  readonly writes: ConstructorWrites;
}

/** The text of the third argument of `r`, or undefined if the heap needs no further information about the class. */
export function classInfo(
  state: ModuleState,
  { definition, volatiles, fields, tables, writes }: ClassContents,
  flatText: FlatText,
  since: EditsMark,
  isLocal: boolean,
): string | undefined {
  const parts: string[] = [];
  const members = privateMembers(definition);
  const brand = members[0];
  if (brand !== undefined) {
    const fields = members
      .filter((member) => member.type === "PropertyDefinition")
      .map((member) => privateName(member))
      .filter((name) => !volatiles.some(({ key }) => key === name));
    const values = fields.map((name) => `o.${name}`).join(",");
    const writes = fields.map((name, index) => `o.${name}=v[${index}]`).join(";");
    const names = JSON.stringify(fields);
    parts.push(
      `privates:{names:${names},get(o){return [${values}]},set(o,v){${writes}},has:(o)=>${privateName(brand)} in o}`,
    );
    const methods = members.filter((member) => member["kind"] === "method").map((member) => privateName(member));
    if (methods.length > 0)
      parts.push(`methods:{${methods.map((name) => `${JSON.stringify(name)}:(o)=>o.${name}`).join(",")}}`);
  }
  const isVolatile = (table: SideTable): boolean => volatiles.some((field) => field.table === table);
  const entries = [...tables]
    .filter((table) => table.isHidden || !isVolatile(table))
    .map((table) => (isVolatile(table) ? { ...table, name: "" } : table));
  if (entries.length > 0) parts.push(`tables:()=>[${entries.map((table) => tableEntry(state, table)).join(",")}]`);
  if (volatiles.length > 0) {
    const values = volatiles.map(({ value }) => value);
    const texts = state.edits.render(values, since, flatText.of(values));
    parts.push(
      `volatiles:{${volatiles.map((field, i) => `${JSON.stringify(field.key)}:function(){return ${assigned(state, field, texts[i]!)}}`).join(",")}}`,
    );
  }
  const declared = fields.filter(({ isAssigned, isMade }) => !isAssigned && isMade !== true);
  if (declared.length > 0) parts.push(`fields:${JSON.stringify(declared.map(({ key }) => key))}`);
  const others = fields.filter(({ isAssigned }) => isAssigned);
  if (others.length > 0) parts.push(`assigned:${JSON.stringify(others.map(({ key }) => key))}`);
  parts.push(...constructedParts(writes, fields, volatiles));
  const initialised = fields.filter(({ value }) => value !== null) as (PersistentField & { readonly value: Node })[];
  if (initialised.length > 0) {
    // Written as methods, because only methods may use `super`. The prototype gives `super` the same meaning as in the
    // class.
    const home = initialised.some(({ value }) => mentionsSuper(value))
      ? "__proto__:Object.getPrototypeOf(this.prototype),"
      : "";
    const written = initialised
      .filter(({ value }) => !isFunction(bare(value)))
      .sort((a, b) => a.value.start - b.value.start);
    const values = written.map(({ value }) => value);
    const texts = new Map(state.edits.render(values, since, flatText.of(values)).map((text, i) => [written[i], text]));
    // Functions are not persistent, whatever they contain, so their text is not repeated.
    const entries = initialised.map(
      (field) =>
        `${JSON.stringify(field.key)}(){${field.temporaries.length === 0 ? "" : `var ${field.temporaries.join(",")};`}return (${texts.get(field) ?? "()=>{}"})}`,
    );
    parts.push(`initialisers:()=>({${home}${entries.join(",")}})`);
    const uniform = initialised.filter(({ value, temporaries }) => temporaries.length === 0 && isUniform(value));
    if (uniform.length > 0) parts.push(`uniform:${JSON.stringify(uniform.map(({ key }) => key))}`);
  }
  if (definition["body"].body.some(mayNameSymbol)) parts.push("computed:true");
  if (isLocal) parts.push("local:true");
  return parts.length === 0 ? undefined : `{${parts.join(",")}}`;
}

/** What only the constructor shows: the fields that it sets, and the methods that may set others. */
function constructedParts(
  { fields: written, calls, ofMethods }: ConstructorWrites,
  fields: readonly PersistentField[],
  volatiles: readonly VolatileField[],
): string[] {
  const declared = new Map(fields.map((field) => [field.key, field]));
  const isOurs = (name: string): boolean => {
    const field = declared.get(name);
    if (volatiles.some(({ key }) => key === name)) return false;
    return field === undefined
      ? !name.startsWith("#")
      : field.value === null || field.isAssigned || field.isMade === true;
  };
  const parts: string[] = [];
  const names = new Set([...written.keys(), ...fields.flatMap(({ key, isAssigned }) => (isAssigned ? [key] : []))]);
  const constructed = [...names].filter(isOurs);
  if (constructed.length > 0) parts.push(`constructed:${JSON.stringify(constructed)}`);
  if (calls.length > 0) parts.push(`calls:${JSON.stringify(calls)}`);
  const others = [...ofMethods].flatMap(([method, its]) => {
    const left = its.filter((name) => isOurs(name) && !names.has(name));
    return left.length === 0 ? [] : [[method, left] as const];
  });
  if (others.length > 0) parts.push(`sets:${JSON.stringify(Object.fromEntries(others))}`);
  return parts;
}

function tableEntry({ code }: ModuleState, { name, path, hasCells, constant, isOptional }: SideTable): string {
  const how =
    constant === undefined
      ? hasCells
        ? ",1"
        : isOptional
          ? ",2"
          : ""
      : `,()=>(${code.slice(constant.start, constant.end).replace(/\s+/g, " ")})`;
  return `[${JSON.stringify(name)},${path}${how}]`;
}

/** Text that makes a volatile field. The heap can set only public fields itself. */
function assigned(state: ModuleState, { key, isPrivate, table }: VolatileField, value: string): string {
  if (table?.isHidden)
    return `Object.defineProperty(this,${table.path},{value:(${value}),writable:true,configurable:true})`;
  if (table !== undefined)
    return `${table.path}.set(this,${table.hasCells ? `${state.use("p")}(this,${value})` : value})`;
  if (isPrivate) return `this.${key}=(${value})`;
  return key.startsWith("#") ? `this[${JSON.stringify(key)}]=(${value})` : `(${value})`;
}

/** Whether the member is an instance field whose name is only known when the class is evaluated. It may be a symbol. */
function mayNameSymbol(member: Node): boolean {
  return (
    member.type === "PropertyDefinition" &&
    member["static"] !== true &&
    member["computed"] === true &&
    member["key"].type !== "Literal"
  );
}

/** The private instance members that the class itself declares: fields, methods, accessors. */
export function privateMembers(definition: Node): Node[] {
  const seen = new Set<string>();
  return definition["body"].body.filter((member: Node) => {
    if (member["static"] === true || member["key"]?.type !== "PrivateIdentifier" || seen.has(member["key"].name))
      return false;
    seen.add(member["key"].name);
    return true;
  });
}

function privateName(member: Node): string {
  return `#${member["key"].name}`;
}

export interface PersistentField {
  /** Includes the "#" of private names. */
  readonly key: string;
  readonly value: Node | null;
  /** Variables without values that the initialiser uses: a compiler puts intermediate results there. */
  readonly temporaries: readonly string[];
  /** Whether only the constructor shows that the class has this public field. */
  readonly isAssigned: boolean;
  /** Whether the program's own constructor makes it, always with this value. */
  readonly isMade?: true;
}

/**
 * Persistent instance fields whose names are not computed. Objects stored by an earlier version may lack some of them.
 * `first`: the statements with which the constructor begins. They count as declarations if the compiler of the module
 * has turned fields into such statements.
 */
export function persistentFields(
  definition: Node,
  volatiles: readonly VolatileField[],
  tables: SideTables,
  first: readonly FieldStatement[],
  module: LoweredModule,
  writes: ConstructorWrites,
): PersistentField[] {
  const fields = new Map<string, PersistentField>();
  const isVolatile = (name: string): boolean => volatiles.some(({ key }) => key === name);
  for (const member of definition["body"].body as Node[]) {
    if (member.type !== "PropertyDefinition" || member["static"] || member["computed"]) continue;
    const key: Node = member["key"];
    const name = key.type === "PrivateIdentifier" ? `#${key["name"]}` : String(key["name"] ?? key["value"]);
    if (!isVolatile(name)) fields.set(name, { key: name, value: member["value"], temporaries: [], isAssigned: false });
  }
  const constructor = constructorOf(definition);
  if (constructor === undefined) return [...fields.values()];
  const local = localNames(constructor);
  const temporaries = bareVariables(constructor);
  for (const statement of first) {
    const { key, table, isDeclared } = statement;
    const value = tables.valueOf(statement);
    const side = tables.at(table);
    const name = key ?? side?.name;
    if (name === undefined || side?.constant !== undefined || isVolatile(name)) continue;
    if (!isDeclared && !module.assignsFields) continue;
    const known = fields.get(name);
    // A declaration with a value counts more than what the program does behind it.
    if (known !== undefined && !known.isAssigned && side === undefined && known.value !== null) continue;
    const used = value === null ? [] : [...freeNames(value)].filter((each) => local.has(each));
    const isPrivate = name.startsWith("#");
    if (used.every((each) => temporaries.has(each)))
      fields.set(name, { key: name, value, temporaries: used, isAssigned: !isPrivate && (known?.isAssigned ?? true) });
    else if (isPrivate && known === undefined)
      fields.set(name, { key: name, value: null, temporaries: [], isAssigned: false });
  }
  for (const [name, value] of writes.fields) {
    const known = fields.get(name);
    if (value === null || isVolatile(name)) continue;
    if (known === undefined) {
      if (!name.startsWith("#"))
        fields.set(name, { key: name, value, temporaries: [], isAssigned: false, isMade: true });
    } else if (known.value === null) fields.set(name, { ...known, value });
  }
  return [...fields.values()];
}
