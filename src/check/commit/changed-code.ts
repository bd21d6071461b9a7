/**
 * Says which code of the earlier release a commit can reach, and where that code waits. It compares the syntax trees of
 * both releases in *units*: the members of classes, and the other top-level declarations. A unit refers to every unit whose
 * name it mentions, so the call graph has too many edges rather than too few.
 */
import { existsSync, readFileSync } from "node:fs";
import { programFiles } from "../../compile/loader/reachable-modules.ts";
import { isClass, keyName, namesIn, type Node } from "../../compile/text/ast.ts";
import { Declarations } from "../../compile/text/declarations.ts";
import { Lines } from "../../compile/text/lines.ts";
import { isCompilable } from "../../compile/text/module-format.ts";
import { structureOf } from "../../compile/text/structure.ts";
import type { GivenApp } from "../deploy/deployment.ts";
import type { ModelOperation } from "../generate/operations.ts";
import { subtreeOf } from "../generate/type-shapes.ts";
import { waitingMembers } from "../node/checked-turn.ts";

interface Unit {
  /** Such as `Invoice.collect`. */
  readonly title: string;
  /** Other units mention a member as `.collect`, and a declaration without the dot. */
  readonly names: readonly string[];
  readonly mentions: ReadonlySet<string>;
  readonly structure: string;
  readonly waits: readonly WaitSite[];
}

/** An `await`, or a call that sets a timer or a callback, or requests an effect. */
export interface WaitSite {
  readonly title: string;
  readonly file: string;
  readonly isAwait: boolean;
  readonly line: number;
  /** A source map may put the wait into any of these lines, such as that of the loop around it. */
  readonly firstLine: number;
  readonly lastLine: number;
}

const startingNames = ["ref", ".send"];
/** The members that run without being mentioned. */
const hooks = [".constructor", ".born", ".restarted", ".upgraded"];
/** Every unit mentions this name, which belongs to code that may change anything: a data file, or a statement that declares nothing. */
const anything = "";

const isType = ({ type }: Node): boolean => /^TS(?:Type(?!Assertion)|Interface)/.test(type);

export class ChangedCode {
  /** The strings, numbers and booleans in both releases. */
  readonly literals = new Set<unknown>([true, false]);
  readonly identifiers = new Set<string>();
  readonly #old: readonly Unit[];
  readonly #present: readonly Unit[];
  readonly #affected: ReadonlySet<string>;

  constructor(old: readonly GivenApp[], present: readonly GivenApp[]) {
    this.#old = this.#unitsOf(old);
    this.#present = this.#unitsOf(present);
    const all = [...this.#old, ...this.#present];
    const textOf = ({ title, structure }: Unit): string => `${title} ${structure}`;
    const edited = new Set(this.#old.map(textOf)).symmetricDifference(new Set(this.#present.map(textOf)));
    const callers = closure(
      all.filter((unit) => edited.has(textOf(unit))),
      (callee) => all.filter((caller) => refersTo(caller, callee)),
    );
    // What a changed function calls may get other arguments. The app and the tables of messages only name things.
    const functions = callers.filter(({ title }) => !/^default$|\.messages$/.test(title));
    this.#affected = new Set(calleesOf(functions, all).map(({ title }) => title));
  }

  affects(operation: Pick<ModelOperation, "target" | "method">): boolean {
    return unitsOf(operation, [...this.#old, ...this.#present]).some(({ title }) => this.#affected.has(title));
  }

  /** Whether a message of the earlier release may leave work behind. */
  mayStartWork(operation: Pick<ModelOperation, "target" | "method">): boolean {
    return calleesOf(unitsOf(operation, this.#old), this.#old).some(
      ({ waits, mentions }) => waits.length > 0 || startingNames.some((name) => mentions.has(name)),
    );
  }

  /** The waits of the earlier release that the commit can reach. Those of effects and of unused code are not among them. */
  waitsToReach(messages: readonly string[]): WaitSite[] {
    const entries = new Set([...hooks, ...messages.map((method) => `.${method}`)]);
    const used = calleesOf(
      this.#old.filter(({ title, names }) => title.includes(".") && entries.has(names[0]!)),
      this.#old,
    );
    return used.flatMap(({ title, waits }) => (this.#affected.has(title) ? waits : []));
  }

  #unitsOf(apps: readonly GivenApp[]): Unit[] {
    const files = [...new Set(apps.flatMap(({ file }) => [...programFiles(file, false)]))].filter(existsSync);
    return files.flatMap((file): Unit[] => {
      const source = readFileSync(file, "utf8");
      if (!isCompilable(file))
        return [{ title: "", names: [anything], mentions: new Set(), structure: source, waits: [] }];
      const lines = new Lines(source);
      const lineOf = (offset: number): number => lines.lineOf(offset) + 1;
      const program = new Declarations().add(file, source);
      const namespaces = subtreeOf(program).flatMap(({ type, local }) =>
        type === "ImportNamespaceSpecifier" ? local.name : [],
      );
      const unit = (title: string, names: readonly string[], root: Node, further: readonly string[] = []): Unit => {
        const isLeftOut = (node: Node): boolean => isType(node) || node.type === "ClassBody";
        const nodes = subtreeOf(root, isLeftOut);
        for (const { type, value, name } of nodes)
          if (type === "Literal") this.literals.add(value);
          else if (name !== undefined) this.identifiers.add(name);
        const sites = nodes.filter(isWait).sort((a, b) => a.start - b.start);
        const waits = sites.map(({ type, start, end }, at) => {
          const before = sites.slice(0, at).findLast((each) => each.type === type);
          const line = lineOf(start);
          const firstLine = before === undefined ? lineOf(root.start) : Math.min(line, lineOf(before.end) + 1);
          return { title, file, isAwait: type === "AwaitExpression", line, firstLine, lastLine: lineOf(end) };
        });
        const mentions = new Set([anything, ...further, ...mentionsIn(nodes, namespaces)]);
        return { title, names, mentions, structure: structureOf(root, isLeftOut, "plain"), waits };
      };
      const members = subtreeOf(program)
        .filter(isClass)
        .flatMap(({ id, body }) =>
          (body.body as Node[]).map((member) => {
            const [owner, name] = [id?.name ?? "", member["key"] === undefined ? "" : keyName(member["key"])];
            const title = `${owner}.${name}`;
            const names = [`.${name}`, title, ...(name === "constructor" ? [owner] : [])];
            return unit(title, names, member, [`${owner}.upgraded`]);
          }),
        );
      const declarations = (program["body"] as Node[])
        .flatMap(declaredBy)
        .map(([name, node]) => unit(name, [name], node, node.type === "ImportDefaultSpecifier" ? ["default"] : []));
      return [...members, ...declarations];
    });
  }
}

/** The names that a top-level statement declares, each with its code. An import that keeps the name declares nothing. */
function declaredBy(statement: Node): (readonly [name: string, code: Node])[] {
  const declared: Node = statement["declaration"] ?? statement;
  if (isType(declared) || declared.type === "ExportAllDeclaration") return [];
  if (declared["specifiers"] !== undefined)
    return (declared["specifiers"] as Node[])
      .filter(({ local, imported, exported }) => (imported ?? exported)?.name !== local.name)
      .map((each) => [keyName(each["exported"] ?? each["local"]), each]);
  if (declared.type === "VariableDeclaration")
    return (declared["declarations"] as Node[]).flatMap((each) => namesIn(each["id"]).map(({ name }) => [name, each]));
  return [[declared["id"]?.name ?? (statement.type === "ExportDefaultDeclaration" ? "default" : anything), declared]];
}

function mentionsIn(nodes: readonly Node[], namespaces: readonly string[]): string[] {
  const keys = new Set(nodes.flatMap((node) => (node["computed"] ? [] : [node["property"], node["key"]])));
  return nodes.flatMap((node) => {
    if (node.type === "MemberExpression" && !node["computed"])
      return `${namespaces.includes(node["object"].name) ? "" : "."}${keyName(node["property"])}`;
    return node.type === "Identifier" && !keys.has(node) ? node["name"] : [];
  });
}

function isWait({ type, callee }: Node): boolean {
  if (type !== "CallExpression" || callee.type !== "MemberExpression") return type === "AwaitExpression";
  return waitingMembers.has(callee.property.name) && (callee.object.property ?? callee.object).name === "turn";
}

function refersTo({ mentions }: Unit, { names }: Unit): boolean {
  return names.some((name) => mentions.has(name));
}

function calleesOf(first: readonly Unit[], all: readonly Unit[]): Unit[] {
  return closure(first, (caller) => all.filter((callee) => callee.title !== anything && refersTo(caller, callee)));
}

/** The method of a message. If its class does not declare it, any method of that name may be the inherited one. */
function unitsOf({ target, method }: Pick<ModelOperation, "target" | "method">, all: readonly Unit[]): Unit[] {
  const own = all.filter(({ title }) => title === `${target.type.name}.${method}`);
  return own.length > 0 ? own : all.filter(({ names }) => names[0] === `.${method}`);
}

function closure(first: readonly Unit[], next: (unit: Unit) => readonly Unit[]): Unit[] {
  const found = new Set(first);
  for (const unit of found) for (const each of next(unit)) found.add(each);
  return [...found];
}
