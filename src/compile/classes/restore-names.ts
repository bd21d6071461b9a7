/**
 * Gives the classes and private members of a bundle the names that they have in its sources, with the help of its
 * source map. The classes' names are written into *notes*: JSON in a static block at the start of each class, which
 * class-registration.ts reads. If there is no map, the notes say which names a minifier has chosen, and the heap
 * refuses to store objects of these classes. Lists get the stamps that they have in the sources.
 */
import MagicString from "magic-string";
import { findListCalls, stampInsertion } from "../lists/list-stamps.ts";
import { bare, constructorOf, forEachChild, isClass, type Node, type TextRange } from "../text/ast.ts";
import type { StrippedModule } from "../text/strip-types.ts";
import { BundleSources } from "./bundle-sources.ts";
import { bundledClasses } from "./minified-names.ts";

/** What is known about a class of a bundle. */
export interface ClassNote {
  /** The name under which to register the class. */
  readonly name?: string;
  /** The name that earlier versions of MaceKen took from the source map, if it differs. */
  readonly former?: string;
  /** For the first class of a module in the bundle, its source: a new instance of the module begins here. */
  readonly source?: string | undefined;
  /** Names that a minifier has chosen: of the class, and of private members, with "#". */
  readonly minified?: readonly string[];
  /** The private names in the bundle that now have others, with "#". */
  readonly renamed?: Readonly<Record<string, string>>;
  /** Maps the variables that a compiler has made for private fields to the names of those fields, with "#". */
  readonly tables?: Readonly<Record<string, string>>;
}

export interface BundleInput {
  readonly code: string;
  readonly filename: string;
  readonly classPath: string;
  readonly program: Node;
  readonly comments: () => readonly TextRange[];
}

const noteStart = "maceken:";

/** The note that `restoreNames` has put into a class. */
export function noteOf(definition: Node): ClassNote {
  const [first] = definition["body"].body as Node[];
  const text: unknown = first?.type === "StaticBlock" ? first["body"][0]?.expression?.value : undefined;
  return typeof text === "string" && text.startsWith(noteStart)
    ? (JSON.parse(text.slice(noteStart.length)) as ClassNote)
    : {};
}

/** Undefined if the module needs no notes: it is no bundle, or has no class, or neither a map nor a minifier's names. */
export function restoreNames(input: BundleInput): StrippedModule | undefined {
  const found = bundledClasses(input.code, input.program, input.classPath, input.comments);
  const isMinified = found.some(({ name, written, privates }) => name !== written || privates.length > 0);
  const sources = found.length === 0 ? undefined : BundleSources.of(input.filename, input.code, isMinified);
  const classes = found.map((each) => ({
    ...each,
    original: sources?.nameOf(each.definition),
    members: privateNames(each.definition, sources),
  }));
  const output = new MagicString(input.code);
  const taken = new Set<string>();
  const begun = new Set<string | undefined>();
  for (const { definition, name, written, original, privates, members } of classes) {
    const isKnown = original !== undefined && !taken.has(original.name);
    if (isKnown) taken.add(original.name);
    const tables = sources === undefined ? {} : tableNames(definition, sources);
    const minified = privates.filter((each) => !members.has(each)).map((each) => `#${each}`);
    if (!isKnown && name === undefined) minified.unshift(definition["id"]?.name ?? "class");
    const note: ClassNote = {
      ...(isKnown ? original : name === undefined ? {} : { name: `${input.classPath}#${name}` }),
      ...(begun.has(original?.source) ? { source: undefined } : {}),
      ...(minified.length > 0 ? { minified } : {}),
      ...(members.size > 0
        ? { renamed: Object.fromEntries([...members].map(([from, to]) => [`#${from}`, `#${to}`])) }
        : {}),
      ...(Object.keys(tables).length > 0 ? { tables } : {}),
    };
    if (isKnown) begun.add(original.source);
    if (isKnown || minified.length > 0 || name !== written)
      output.appendRight(definition["body"].start + 1, `static{${JSON.stringify(noteStart + JSON.stringify(note))}}`);
  }
  if (sources !== undefined)
    renamePrivates(input.program, new Map(classes.map((each) => [each.definition, each.members])), output);
  for (const { call } of sources === undefined ? [] : findListCalls(input.program)) {
    const stamp = sources!.stampOf(call);
    if (stamp !== undefined) output.appendRight(...stampInsertion(call, stamp));
  }
  if (!output.hasChanged()) return undefined;
  const { names, mappings } = output.generateMap({ source: input.filename, hires: "boundary" });
  return { code: output.toString(), map: { version: 3, sources: [input.filename], names, mappings }, helper: "" };
}

/** The original names of a class's private members, static ones too, by their names in the bundle. */
function privateNames(definition: Node, sources: BundleSources | undefined): ReadonlyMap<string, string> {
  const names = new Map<string, string>();
  for (const member of definition["body"].body as Node[]) {
    if (member["key"]?.type !== "PrivateIdentifier" || names.has(member["key"].name)) continue;
    const original = sources?.privateAt(member);
    if (original !== undefined) names.set(member["key"].name, original);
  }
  return new Set(names.values()).size === names.size ? names : new Map();
}

/** Constructors call helpers with the object and the variable: `add(this, a, 1000)` is mapped to `#limit = 1000`. */
function tableNames(definition: Node, sources: BundleSources): Readonly<Record<string, string>> {
  const names: Record<string, string> = {};
  const visit = (node: Node): void => {
    if (isClass(node)) return;
    const given: readonly Node[] = node.type === "CallExpression" ? node["arguments"] : [];
    if (given.some(({ type }) => type === "ThisExpression"))
      for (const each of [...given, bare(node["callee"])["object"] as Node | undefined]) {
        const name = each?.type === "Identifier" ? sources.privateAt(each) : undefined;
        if (name !== undefined) names[each!["name"]] ??= `#${name}`;
      }
    forEachChild(node, visit);
  };
  const constructor = constructorOf(definition);
  if (constructor !== undefined) visit(constructor["body"]);
  return names;
}

function renamePrivates(
  program: Node,
  renamed: ReadonlyMap<Node, ReadonlyMap<string, string>>,
  output: MagicString,
): void {
  // Members that keep their names must not get in the way of these.
  const restored = new Set([...renamed.values()].flatMap((names) => [...names.values()]));
  const visit = (node: Node, scopes: readonly ReadonlyMap<string, string>[]): void => {
    if (node.type === "PrivateIdentifier") {
      const name = scopes.findLast((each) => each.has(node["name"]))?.get(node["name"]) ?? node["name"];
      // Unlike `overwrite`, this keeps a note in front of the name.
      if (name !== node["name"]) output.update(node.start, node.end, `#${name}`);
      return;
    }
    if (!isClass(node)) return forEachChild(node, (child) => visit(child, scopes));
    const own = new Map(renamed.get(node));
    for (const { key } of node["body"].body as Node[]) {
      if (key?.type !== "PrivateIdentifier" || own.has(key.name)) continue;
      let free: string = key.name;
      while (restored.has(free)) free += "_";
      own.set(key.name, free);
    }
    forEachChild(node, (child) => visit(child, child === node["body"] ? [...scopes, own] : scopes));
  };
  visit(program, []);
}
