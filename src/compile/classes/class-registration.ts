/**
 * Registers every class with the heap: a static block at the start of the class body calls the run time's `r(class,
 * name, info)` (writes/barrier-contract.ts). Only code inside the body can reach private members, so `info` contains
 * the functions that the heap needs for them. A block at the start runs before static fields. It does not affect the
 * class's name and length, or how names are inferred.
 *
 * A *volatile* field is not stored, but created again at each start. A *side table* is a WeakMap in which an earlier
 * compiler keeps a private field (side-tables.ts). A class's *note* has its original names, if it is in a bundle
 * (restore-names.ts).
 */
import { contractVersion, type ValueKind } from "../../base/compiler-contract.ts";
import { upgradedInfoOf } from "../lists/upgraded-accesses.ts";
import { bare, isFunction, type Node, privateMembers, type TextRange, keyName, constructorOf } from "../text/ast.ts";
import { flatTextOf } from "../text/flat-text.ts";
import { importsOf, isCallOf, type MacekenImports } from "../text/maceken-imports.ts";
import type { ModuleState } from "../writes/module-state.ts";
import { type ClassName, classNamesOf } from "./class-names.ts";
import { skipWhileReviving } from "./class-revival.ts";
import { firstStatements, bareVariables, type FieldStatement } from "./constructor-fields.ts";
import { constantsOf, constructorWrites, type ConstructorWrites, noConstructorWrites } from "./constructor-writes.ts";
import { LoweredModule } from "./lowered-module.ts";
import type { ModuleOwner } from "./module-scope.ts";
import { type ClassNote, noteOf } from "./restore-names.ts";
import { type SideTable, SideTables } from "./side-tables.ts";
import { isUniform } from "./uniform-values.ts";
import { isLiteralVolatile, mentionsSuper, misplaced, type VolatileField, volatileFields } from "./volatile-fields.ts";
import { freeNames, localNames } from "../text/scopes.ts";

/** What the heap learns about a class. */
interface ClassContents {
  readonly definition: Node;
  readonly volatiles: readonly VolatileField[];
  readonly fields: readonly PersistentField[];
  readonly tables: SideTables;
  readonly writes: ConstructorWrites;
}

/** The module whose classes are registered. */
export interface RegisteredModule {
  /** An expression that describes this load of the module (module/compile-module.ts). */
  readonly load?: string | undefined;
  readonly program: Node;
  /** Classes are registered as `classPath#ClassName`. */
  readonly classPath: string;
  readonly comments: () => readonly TextRange[];
  /** A library that is written for MaceKen counts as the program's own code. */
  readonly owner: ModuleOwner;
  /** `ClassInfo.types` of the classes that have it. */
  readonly types: ReadonlyMap<Node, string> | undefined;
}

export class ClassRegistration {
  readonly #state: ModuleState;
  readonly #input: RegisteredModule;
  readonly #volatile: MacekenImports;
  readonly #module: LoweredModule;
  /** The module's constants. Undefined for a library, whose constructors do not matter. */
  readonly #constants: ReadonlyMap<string, Node> | undefined;
  /** Calls of `volatile` that have already been handled: they mark a field, or are known not to. */
  readonly #handledCalls = new Set<Node>();
  #names: ReadonlyMap<Node, ClassName> | undefined;

  constructor(state: ModuleState, input: RegisteredModule) {
    const { program, owner } = input;
    this.#state = state;
    this.#input = input;
    this.#volatile = importsOf(program, "volatile");
    this.#module = new LoweredModule(program, state.code);
    this.#constants = owner === "library" ? undefined : constantsOf(program);
  }

  /** Call it for each call inside a function. Warns if it is a call of `volatile` that marks no field. */
  noteCall(call: Node): void {
    if (!this.#handledCalls.has(call) && isCallOf("volatile", call, this.#volatile))
      this.#state.warnings.push({ offset: call.start, message: misplaced });
  }

  /** `isLocal`: a function makes the class. `addBarrier` must write the barrier into the class. */
  register(definition: Node, isLocal: boolean, addBarrier: () => void): void {
    const state = this.#state;
    const { program, classPath, comments, load } = this.#input;
    // Most modules have no classes.
    this.#names ??= classNamesOf(program, state.code, classPath);
    const names = this.#names.get(definition)!;
    const note = noteOf(definition);
    const block = state.edits.close(definition["body"].start + 1, "");
    const staticText = privateMembers(definition).length > 0 ? skipWhileReviving(state, definition) : "";
    const contents = this.#contentsOf(definition, names, note);
    // The registration repeats the initialisers, with the barrier but without the conditions that `skipWhileReviving`
    // has put around them.
    const since = state.edits.mark();
    addBarrier();
    const repeat = (values: readonly Node[]): string[] =>
      state.edits.render(values, since, flatTextOf(state.code, comments, values));
    const name = note.name ?? `${classPath}#${names.name}`;
    const pieces = infoPieces(state, contents, repeat, isLocal);
    if (this.#constants !== undefined) pieces.push(...kindPieces(contents.fields));
    const upgraded = upgradedInfoOf(definition, program);
    if (upgraded !== undefined) pieces.push(`upgraded:${upgraded}`);
    const types = this.#input.types?.get(definition);
    if (types !== undefined) pieces.push(`types:${JSON.stringify(types)}`);
    const info = withNote(pieces, note, contents.tables.renamed, name, `${classPath}#${names.former}`);
    const path = JSON.stringify(name.slice(0, name.lastIndexOf("#")));
    const source = JSON.stringify(`bundled:${note.source}`);
    const begin = note.source === undefined ? "" : `${state.use("n")}(${path},()=>({}),{file:${source},load:${load}});`;
    block.text = `static{${begin}${state.use("r")}(this,${JSON.stringify(name)},${info ?? "void 0"},${contractVersion});${staticText}}`;
  }

  #contentsOf(definition: Node, names: ClassName, note: ClassNote): ClassContents {
    const module = this.#module;
    const first = firstStatements(definition, module);
    const tables = new SideTables(this.#state.code, definition, { ...names, fromMap: note.tables }, first, module);
    tables.replaceCells(this.#state);
    const volatiles = volatileFields(definition, this.#volatile, module, tables, (call, message) => {
      this.#handledCalls.add(call);
      this.#state.warnings.push({ offset: call.start, message });
    });
    for (const { value } of volatiles) this.#handledCalls.add(bare(value));
    const writes = this.#constants === undefined ? noConstructorWrites : constructorWrites(definition, this.#constants);
    const fields = persistentFields(definition, volatiles, tables, first, module, writes);
    return { definition, volatiles, fields, tables, writes };
  }
}

/** The text of `info`, with what is known about the names of the class and its private members. Undefined if it is empty. */
function withNote(
  members: readonly string[],
  note: ClassNote,
  tables: Readonly<Record<string, string>>,
  registered: string,
  former: string,
): string | undefined {
  const pieces = [...members];
  if (note.minified !== undefined) pieces.push(`minified:${JSON.stringify(note.minified)}`);
  const names = [former, ...(note.former === undefined ? [] : [note.former])].filter((name) => name !== registered);
  if (names.length > 0) pieces.push(`former:${JSON.stringify({ names, privates: { ...tables, ...note.renamed } })}`);
  return pieces.length === 0 ? undefined : `{${pieces.join(",")}}`;
}

/** Returns the texts of expressions of the class, with the barrier in them and each on one line. */
type Repeat = (values: readonly Node[]) => string[];

/** The properties of `info` (`ClassInfo` in base/compiler-contract.ts) that describe the members of the class. */
function infoPieces(state: ModuleState, contents: ClassContents, repeat: Repeat, isLocal: boolean): string[] {
  const { definition, volatiles, fields, tables, writes } = contents;
  const pieces = privatePieces(definition, volatiles);
  const isVolatile = (table: SideTable): boolean => volatiles.some((field) => field.table === table);
  const entries = [...tables]
    .filter((table) => table.isHidden || !isVolatile(table))
    .map((table) => (isVolatile(table) ? { ...table, name: "" } : table));
  if (entries.length > 0) pieces.push(`tables:()=>[${entries.map((table) => tableEntry(state, table)).join(",")}]`);
  if (volatiles.length > 0) {
    const texts = repeat(volatiles.map(({ value }) => value));
    pieces.push(
      `volatiles:{${volatiles.map((field, i) => `${JSON.stringify(field.key)}:function(){return ${assigned(state, field, texts[i]!)}}`).join(",")}}`,
    );
    if (volatiles.every(isLiteralVolatile)) pieces.push("literalVolatiles:true");
    const privates = volatiles
      .filter(({ isPrivate, table }) => isPrivate && table === undefined)
      .map(({ key }) => `${JSON.stringify(key)}:{get:(o)=>o.${key},set(o,v){o.${key}=v}}`);
    if (privates.length > 0) pieces.push(`volatilePrivates:{${privates.join(",")}}`);
  }
  const declared = fields.filter(({ isAssigned, isMade }) => !isAssigned && isMade !== true);
  if (declared.length > 0) pieces.push(`fields:${JSON.stringify(declared.map(({ key }) => key))}`);
  const others = fields.filter(({ isAssigned }) => isAssigned);
  if (others.length > 0) pieces.push(`assigned:${JSON.stringify(others.map(({ key }) => key))}`);
  pieces.push(...constructedPieces(writes, fields, volatiles));
  pieces.push(...initialiserPieces(fields, repeat));
  if (definition["body"].body.some(mayNameSymbol)) pieces.push("computed:true");
  if (isLocal) pieces.push("local:true");
  return pieces;
}

function privatePieces(definition: Node, volatiles: readonly VolatileField[]): string[] {
  const members = privateMembers(definition);
  if (members.length === 0) return [];
  const fields = members
    .filter(({ type }) => type === "PropertyDefinition")
    .map(({ key }) => keyName(key))
    .filter((name) => !volatiles.some(({ key }) => key === name));
  const get = `get(o){return [${fields.map((name) => `o.${name}`).join(",")}]}`;
  const set = `set(o,v){${fields.map((name, index) => `o.${name}=v[${index}]`).join(";")}}`;
  const pieces = [
    `privates:{names:${JSON.stringify(fields)},${get},${set},has:(o)=>${keyName(members[0]!["key"])} in o}`,
  ];
  const methods = members.filter(({ kind }) => kind === "method").map(({ key }) => keyName(key));
  if (methods.length > 0)
    pieces.push(`methods:{${methods.map((name) => `${JSON.stringify(name)}:(o)=>o.${name}`).join(",")}}`);
  return pieces;
}

function initialiserPieces(fields: readonly PersistentField[], repeat: Repeat): string[] {
  const initialised = fields.filter(({ value }) => value !== null) as (PersistentField & { readonly value: Node })[];
  if (initialised.length === 0) return [];
  // Written as methods, because only methods may use `super`. The prototype gives `super` the same meaning as in the
  // class.
  const home = initialised.some(({ value }) => mentionsSuper(value))
    ? "__proto__:Object.getPrototypeOf(this.prototype),"
    : "";
  // Functions are not persistent, whatever they contain, so their text is not repeated.
  const written = initialised
    .filter(({ value }) => !isFunction(bare(value)))
    .sort((a, b) => a.value.start - b.value.start);
  const texts = new Map(repeat(written.map(({ value }) => value)).map((text, i) => [written[i], text]));
  const entries = initialised.map(
    (field) =>
      `${JSON.stringify(field.key)}(){${field.temporaries.length === 0 ? "" : `var ${field.temporaries.join(",")};`}return (${texts.get(field) ?? "()=>{}"})}`,
  );
  const pieces = [`initialisers:()=>({${home}${entries.join(",")}})`];
  const uniform = initialised.filter(({ value, temporaries }) => temporaries.length === 0 && isUniform(value));
  if (uniform.length > 0) pieces.push(`uniform:${JSON.stringify(uniform.map(({ key }) => key))}`);
  return pieces;
}

function kindPieces(fields: readonly PersistentField[]): string[] {
  const kinds = fields.flatMap(({ key, value }) => {
    const kind = value === null ? undefined : valueKindOf(value);
    return kind === undefined ? [] : [[key, kind] as const];
  });
  return kinds.length === 0 ? [] : [`kinds:${JSON.stringify(Object.fromEntries(kinds))}`];
}

/** What only the constructor shows: the fields that it sets, and the methods that may set others. */
function constructedPieces(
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
  const pieces: string[] = [];
  const names = new Set([...written.keys(), ...fields.flatMap(({ key, isAssigned }) => (isAssigned ? [key] : []))]);
  const constructed = [...names].filter(isOurs);
  if (constructed.length > 0) pieces.push(`constructed:${JSON.stringify(constructed)}`);
  if (calls.length > 0) pieces.push(`calls:${JSON.stringify(calls)}`);
  const others = [...ofMethods].flatMap(([method, its]) => {
    const left = its.filter((name) => isOurs(name) && !names.has(name));
    return left.length === 0 ? [] : [[method, left] as const];
  });
  if (others.length > 0) pieces.push(`sets:${JSON.stringify(Object.fromEntries(others))}`);
  return pieces;
}

/** One entry of `ClassInfo.tables`, which explains the numbers 1 and 2. */
function tableEntry({ code }: ModuleState, { name, path, hasCells, constant, isOptional }: SideTable): string {
  let how = hasCells ? ",1" : isOptional ? ",2" : "";
  if (constant !== undefined) how = `,()=>(${code.slice(constant.start, constant.end).replace(/\s+/g, " ")})`;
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

// Says which kind of collection the initialiser of a field makes, if its text shows that. A start compares it with what
// stored objects have in the field (heap/loading/field-risks.ts).

const kindOfMaker: ReadonlyMap<string, ValueKind> = new Map([
  ["Array", "array"],
  ["Array.from", "array"],
  ["Array.of", "array"],
  ["Map", "Map"],
  ["Set", "Set"],
  ["Object.fromEntries", "record"],
]);

function valueKindOf(value: Node): ValueKind | undefined {
  const node = bare(value);
  if (isFunction(node)) return "function";
  if (node.type === "ArrayExpression") return "array";
  if (node.type === "ObjectExpression") return "record";
  if (node.type !== "NewExpression" && node.type !== "CallExpression") return undefined;
  const { name, object, property } = node["callee"] as Node;
  const maker: string = name ?? `${object?.name}.${property?.name}`;
  return maker === "Object.create" && node["arguments"][0]?.raw === "null" ? "record" : kindOfMaker.get(maker);
}

// Lists the instance fields of a class that are stored and whose names are not computed, with their initialisers. Objects
// that an earlier version stored may lack some of them, and get them from these initialisers.

interface PersistentField {
  /** Includes the "#" of private names. */
  readonly key: string;
  readonly value: Node | null;
  /** Variables without values that the initialiser uses: a compiler puts intermediate results there. */
  readonly temporaries: readonly string[];
  /** Whether only the constructor shows that the class has this public field. */
  readonly isAssigned: boolean;
  /** Whether the field is not declared, but the program's own constructor always sets it to this value. */
  readonly isMade?: true;
}

/**
 * `first`: the statements with which the constructor begins. They count as declarations if the compiler of the module
 * has turned fields into such statements. `tables`: the WeakMaps in which that compiler keeps private fields.
 * `volatiles`: the fields that are not stored.
 */
function persistentFields(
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
    const name = keyName(member["key"]);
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
    // A declaration with a value takes precedence over later assignments by the program.
    if (known !== undefined && !known.isAssigned && side === undefined && known.value !== null) continue;
    const used = value === null ? [] : [...freeNames(value)].filter((each) => local.has(each));
    const isPrivate = name.startsWith("#");
    if (used.every((each) => temporaries.has(each)))
      fields.set(name, { key: name, value, temporaries: used, isAssigned: !isPrivate && (known?.isAssigned ?? true) });
    else if ((isPrivate || isDeclared) && known === undefined)
      fields.set(name, { key: name, value: null, temporaries: [], isAssigned: !isPrivate });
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
