/**
 * Describes each await of an async function, so that a call that is suspended there can resume in a later version of
 * the function (async/moved-frames.ts). A description says what is awaited, which loops and `try` blocks enclose it,
 * and what the frame's fields hold. Positions, white space and `if` statements are ignored. The descriptions have no
 * influence on the compiled steps. Stored calls are found by them, so they never change; function-flow.ts adds to them.
 *
 * A *frame* is the stored state of one call. A *slot* is a variable or temporary of the compiled function
 * (step-text.ts), and becomes a field of the frame. base/frame-class.ts explains the notation of the descriptions.
 */
import type { AwaitCall, AwaitSite } from "../../base/frame-class.ts";
import { isFunction, isLoop, type Node, shortText, someNode, nodesIn } from "../text/ast.ts";
import { contentHash } from "../../base/hash.ts";
import { Scope, Variable } from "../text/scopes.ts";
import { type Spelling, structureOf } from "../text/structure.ts";
import { isDurable, type Storage } from "./async-storage.ts";
import { awaitedBy, outlineOf } from "./await-calls.ts";
import type { Slot } from "./step-text.ts";

/** A loop, `try` block or function that encloses an await, and whose state the frame may hold. */
export interface OpenBlock {
  readonly node: Node;
  readonly kind: string;
}

/** The variable in which a block with `using` has its resources. */
const usingContext = /^_usingCtx\d*$/;

export class AwaitSites {
  readonly #code: string;
  readonly #outermost: Node;
  readonly #storage: Storage;
  readonly #spelling: Spelling;
  /** All awaits, in the order of the text. */
  readonly #awaits: readonly Node[];
  #keys: ReadonlyMap<Node, string> | undefined;
  readonly #calls = new Map<Node, readonly [call: string, blocks: string]>();
  readonly #blocks = new Map<Node, readonly OpenBlock[]>();

  constructor(code: string, outermost: Node, storage: Storage, spelling: Spelling) {
    this.#spelling = spelling;
    this.#code = code;
    this.#outermost = outermost;
    this.#storage = storage;
    this.#awaits = nodesIn(outermost, (node) => node.type === "AwaitExpression" || node["await"] === true);
  }

  /** Whether the slot is for a variable that has a value at `node` whenever control arrives there. */
  hasValue({ content, remake }: Slot, node: Node): boolean {
    if (!(content instanceof Variable) || remake !== undefined) return false;
    return this.#variableAt(content, node, this.blocksAround(node))?.endsWith("?") === false;
  }

  /**
   * `node`: an `await`, or a `for await`. `live`: the slots that the frame holds because they are needed later.
   * `unused`: variables that it also holds if their values are small.
   */
  describe(at: number, node: Node, live: Iterable<Slot>, unused: readonly Slot[]): AwaitSite {
    this.#keys ??= this.#makeKeys();
    const fields = new Map<string, string>();
    const blocks = this.blocksAround(node);
    for (const slot of live) {
      let content = this.#contentOf(slot, node, blocks);
      // Two equal operands of one expression, such as `[f(), f(), await g()]`, are kept in their order.
      while (content !== undefined && fields.has(content)) content += "'";
      if (content !== undefined) fields.set(content, slot.name);
    }
    return [
      at,
      this.#keys.get(node)!,
      shortText(this.#code, awaitedBy(node)),
      ...Array.from(fields, ([content, field]) => (content === field ? field : `${field}=${content}`)),
      ...unused.map((slot) => {
        const content = this.#contentOf(slot, node, blocks)!;
        return content === slot.name ? `~${content}` : `~${slot.name}=${content}`;
      }),
    ];
  }

  describeCall(at: number, node: Node): AwaitCall {
    const [call, blocks] = this.#callOf(node);
    const equal = this.#awaits.filter((each) => this.#callOf(each).join() === `${call},${blocks}`);
    return [at, this.#numberOf(node), call, blocks, equal.indexOf(node) + 1, equal.length];
  }

  #callOf(node: Node): readonly [call: string, blocks: string] {
    return this.#calls.getOrInsertComputed(node, () => {
      const outline = outlineOf(awaitedBy(node), (child) => this.structure(child));
      const blocks = this.blocksAround(node).map(({ kind }) => kind);
      return [contentHash(outline).slice(0, 12), contentHash(blocks.join("\n")).slice(0, 12)];
    });
  }

  /**
   * Returns the await's number within its own function. The disposal at the end of a block with `await using` is
   * numbered by the position of the declaration.
   */
  #numberOf(node: Node): number {
    const { variables } = this.#storage;
    const owner = variables.functionAround(node);
    const own = this.#awaits.filter((each) => variables.functionAround(each) === owner);
    const [start = node.start] = this.#writtenAt(node);
    return own.flatMap((each) => this.#writtenAt(each)).filter((position) => position <= start).length;
  }

  /**
   * The source positions that an await stands for: its own, or for a disposal those of its `await using` declarations.
   */
  #writtenAt(node: Node): number[] {
    const { variables } = this.#storage;
    const context = variables.meaning.get(awaitedBy(node)["callee"]?.object);
    if (context === undefined || !usingContext.test(context.name)) return [node.start];
    const declarations = context.uses.filter((use) => variables.parents.get(use.node)!["property"]?.name === "a");
    return declarations.map((use) => use.node.start);
  }

  /**
   * The keys of equal awaits include their rank and count. If another version has more or fewer of them, the keys
   * differ, because nothing would say which is which.
   */
  #makeKeys(): Map<Node, string> {
    const equal = Map.groupBy(this.#awaits, (node) => {
      const blocks = this.blocksAround(node).map(({ kind }) => kind);
      return contentHash([...blocks, this.structure(awaitedBy(node))].join("\n")).slice(0, 12);
    });
    const keys = new Map<Node, string>();
    for (const [key, nodes] of equal)
      nodes.forEach((node, index) => keys.set(node, nodes.length === 1 ? key : `${key} ${index + 1}/${nodes.length}`));
    return keys;
  }

  /** Inner async functions are left out: they have frames and awaits of their own. */
  structure(node: Node): string {
    return structureOf(node, isDurable, this.#spelling);
  }

  /** The hash by which a description names the value of an expression. */
  hashOf(node: Node): string {
    return contentHash(this.structure(node)).slice(0, 12);
  }

  /** The blocks that enclose the node, outermost first, across function boundaries. */
  blocksAround(node: Node): readonly OpenBlock[] {
    return this.#blocks.getOrInsertComputed(node, () => this.#findBlocks(node));
  }

  #findBlocks(node: Node): OpenBlock[] {
    const { parents } = this.#storage.variables;
    const blocks: OpenBlock[] = [];
    if (node["await"] === true) blocks.push({ node, kind: this.#kindOf(node, node["body"])! });
    for (let child = node, at = parents.get(node); at !== undefined; child = at, at = parents.get(at)) {
      const kind = this.#kindOf(at, child);
      if (kind !== undefined) blocks.unshift({ node: at, kind });
    }
    return blocks;
  }

  /**
   * Describes `node` as a block around `child`, if it has state of its own or catches errors. The conditions of loops
   * are left out, because they are evaluated again.
   */
  #kindOf(node: Node, child: Node): string | undefined {
    switch (node.type) {
      case "WhileStatement":
      case "DoWhileStatement":
        return node.type;
      case "ForStatement":
        return child === node["init"] ? undefined : node.type;
      case "ForInStatement":
      case "ForOfStatement":
        return child === node["body"]
          ? `${node.type} ${String(node["await"])} ${this.structure(node["right"])}`
          : undefined;
      case "TryStatement": {
        const last = node["finalizer"] === null ? "" : " finally";
        if (child === node["block"]) return `try${node["handler"] === null ? "" : " catch"}${last}`;
        if (child === node["handler"]) return `catch${last}`;
        // The frame stores the target of a pending `break` or `continue` as a number, so all such jumps must be
        // unchanged.
        const leaves = [node["block"], node["handler"]].some((child) => child !== null && this.#isLeft(child, node));
        return leaves
          ? `finally ${this.structure(node["block"])} ${String(node["handler"] && this.structure(node["handler"]))}`
          : "finally";
      }
      default:
        return isFunction(node) && node !== this.#outermost ? `function ${this.#nameOf(node)}` : undefined;
    }
  }

  /** Whether a `break` or `continue` in `inner` leads out of `statement`. */
  #isLeft(inner: Node, statement: Node): boolean {
    const { variables } = this.#storage;
    return someNode(
      inner,
      (node) => variables.targets.has(node) && !variables.isWithin(variables.targets.get(node), statement),
    );
  }

  #nameOf(node: Node): string {
    const parent = this.#storage.variables.parents.get(node);
    return node["id"]?.name ?? (parent?.type === "VariableDeclarator" ? parent["id"].name : undefined) ?? "";
  }

  /**
   * Describes what a slot holds. Returns undefined for a variable that has no value yet, and will get one before it is
   * needed.
   */
  #contentOf({ content, isCaptured }: Slot, node: Node, blocks: readonly OpenBlock[]): string | undefined {
    if (content instanceof Variable) {
      const name = this.#variableAt(content, node, blocks);
      return name?.endsWith("?") === true ? undefined : name;
    }
    if (content instanceof Scope) {
      const names = [...content.variables.values()]
        .filter((variable) => this.#storage.isShared(variable))
        .map((variable) => this.#variableAt(variable, node, blocks));
      if (names.includes(undefined)) return undefined;
      return isCaptured ? `[${names.join()}]` : `{${names.join()}}`;
    }
    const open = blocks.findIndex((block) => block.node === content?.node);
    return open >= 0 ? `${content!.role} ${open}` : `${content?.role} ${this.hashOf(content!.node)}`;
  }

  /**
   * The variable's name. If several variables of that name have a value at `node`, also gives its rank, innermost
   * first. Undefined if `node` is outside of its scope.
   */
  #variableAt(variable: Variable, node: Node, blocks: readonly OpenBlock[]): string | undefined {
    if (usingContext.test(variable.name)) {
      // The compiler of `using` numbers these through the module, and sets them at the beginning of their blocks.
      const own = this.#tryAround(variable.declaration);
      const block = blocks.findIndex((each) => each.node === own);
      return block < 0 ? undefined : `using ${block}`;
    }
    const visible = this.#scopesAround(node).flatMap((scope) => scope.variables.get(variable.name) ?? []);
    if (!visible.includes(variable)) return undefined;
    const set = visible.filter((each) => this.#hasValue(each, node, blocks));
    const position = set.indexOf(variable);
    if (position < 0) return `${variable.field}?`;
    return set.length === 1 ? variable.field : `${variable.field}^${position + 1}/${set.length}`;
  }

  /** The program's variables whose scope contains `node`, innermost first, with their descriptions. */
  variablesAt(node: Node): Map<Variable, string> {
    const all = this.#scopesAround(node).flatMap((scope) => [...scope.variables.values()]);
    const written = all.filter(({ name }) => !usingContext.test(name));
    return new Map(written.map((each) => [each, this.#variableAt(each, node, this.blocksAround(node))!]));
  }

  /** Whether the `try` statement was made of a block with `using`. */
  isOfUsing(statement: Node): boolean {
    const { all } = this.#storage.variables;
    return all.some(({ name, declaration }) => usingContext.test(name) && this.#tryAround(declaration) === statement);
  }

  #tryAround(node: Node): Node | undefined {
    return this.#storage.variables.pathFrom(node).find(({ type }) => type === "TryStatement");
  }

  #scopesAround(node: Node): Scope[] {
    const { variables } = this.#storage;
    const inside = variables.pathFrom(node).find((each) => variables.scopes.has(each));
    const found: Scope[] = [];
    for (let scope = inside && variables.scopes.get(inside); scope !== undefined; scope = scope.parent)
      found.push(scope);
    return found;
  }

  #hasValue({ kind, scope, declaration }: Variable, node: Node, blocks: readonly OpenBlock[]): boolean {
    const { variables } = this.#storage;
    if (kind !== "let" && kind !== "const" && kind !== "var") return true;
    if (variables.functionAround(node) !== scope.owner) return true;
    let from = declaration.end;
    for (const at of variables.pathFrom(declaration, scope.owner)) {
      if (at.type === "VariableDeclarator") from = at.end;
      else if (at.type === "VariableDeclaration") {
        const loop = variables.parents.get(at);
        if (loop?.["left"] === at) from = loop["body"].start;
        break;
      }
    }
    // A `var` may have its value from the last iteration of a loop.
    return from <= node.start || (kind === "var" && blocks.some((block) => isLoop(block.node)));
  }
}
