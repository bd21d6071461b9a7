/**
 * Lists the *points* of an async function: its awaits, simple statements and conditions (base/frame-class.ts). A forward
 * data-flow analysis over the syntax tree finds which points can run before each one, and which conditions hold
 * there. Loops count as running once, so the order is partial: points in exclusive branches are unordered.
 */
import type { FlowPoint } from "../../base/frame-class.ts";
import { isDiagnostic } from "../actions/function-actions.ts";
import { bare, forEachChild, type Node, someChild, someOwnNode } from "../text/ast.ts";
import { isDurable } from "./async-storage.ts";
import { awaitedBy, endOfPath } from "./await-calls.ts";
import { type CodeTerms, normalCondition, type TermPiece } from "./code-terms.ts";
import { foldConstant } from "./constant-folding.ts";
import type { Variables } from "./variables.ts";

/** What is known when control arrives somewhere. */
interface Path {
  /** The points that may have run, as a set of bits. */
  readonly before: bigint;
  /** The tests and `catch` clauses that every way here has passed. A test that was false has the complement of its index. */
  readonly conditions: readonly number[];
  readonly isReachable: boolean;
}

export class FlowPoints {
  readonly points: FlowPoint[] = [];
  /** The offset of each point in the source. */
  readonly offsets: number[] = [];
  /** The code of each point. */
  readonly nodes: Node[][] = [];
  /** The point of each await, and of the head of each loop. */
  readonly indexes = new Map<Node, number>();
  readonly #variables: Variables;
  readonly #terms: CodeTerms;
  /** The paths that have ended in a `break` or `continue`. */
  readonly #jumps = new Map<Node, Path>();
  #path: Path = { before: 0n, conditions: [], isReachable: true };
  #handler: Pick<FlowPoint, "inCatch" | "inFinally"> = {};
  /** The points of the function that is being walked, without those of inner functions. */
  #own = 0n;
  #beforePrevious = 0n;

  constructor(outermost: Node, variables: Variables, terms: CodeTerms) {
    this.#variables = variables;
    this.#terms = terms;
    this.#function(outermost);
  }

  #add(kind: FlowPoint["kind"], at: Node, ...pieces: readonly TermPiece[]): number {
    const { term, writes } = this.#terms.of(...pieces);
    const index = this.points.length;
    const bit = 1n << BigInt(index);
    const { before, conditions } = this.#path;
    this.points.push({
      kind,
      term,
      delta: rangesOf(before ^ this.#beforePrevious),
      ...(conditions.length > 0 && { guard: conditions.at(-1)! }),
      ...(writes.length > 0 && { writes }),
      ...this.#handler,
    });
    this.#beforePrevious = before;
    this.offsets.push(at.start);
    this.nodes.push(pieces.filter((piece) => typeof piece !== "string"));
    this.#path = { ...this.#path, before: before | bit };
    this.#own |= bit;
    return index;
  }

  /** `pieces`: a condition in its normal form. */
  #addTest(at: Node, pieces: readonly TermPiece[]): number {
    const index = this.#add("test", at, "if", ...pieces);
    const [operator, subject, other] = pieces;
    if (operator === "===" && foldConstant(other as Node) !== undefined)
      this.points[index] = { ...this.points[index]!, subject: this.#terms.of(subject!).term };
    return index;
  }

  #function(node: Node): void {
    const path = this.#path;
    const own = this.#own;
    this.#path = { before: 0n, conditions: path.conditions, isReachable: true };
    for (const [index, parameter] of (node["params"] as Node[]).entries()) {
      this.#expression(parameter);
      this.#add("given", parameter, `parameter ${index}`, parameter);
    }
    if (node["expression"] === true) this.#leave("ReturnStatement", node["body"]);
    else this.#statement(node["body"]);
    this.#path = path;
    this.#own = own;
  }

  #statement(node: Node | null): void {
    switch (node?.type) {
      case "BlockStatement":
        for (const each of node["body"] as Node[]) this.#statement(each);
        return;
      case "ExpressionStatement":
        return this.#effect(node["expression"]);
      case "VariableDeclaration":
        for (const { id, init } of node["declarations"] as Node[]) if (init !== null) this.#assign(id, init);
        return;
      case "FunctionDeclaration":
        this.#expression(node);
        this.#add("given", node, node["id"], node);
        return;
      case "ReturnStatement":
      case "ThrowStatement":
        return this.#leave(node.type, node["argument"]);
      case "BreakStatement":
      case "ContinueStatement":
        this.#jumps.set(node, this.#path);
        return this.#leave(node.type, null);
      case "LabeledStatement":
        this.#statement(node["body"]);
        return this.#joinJumps("BreakStatement", node);
      case "IfStatement":
        return this.#branch(node["test"], node["consequent"], node["alternate"], (each) => this.#statement(each));
      case "SwitchStatement":
        return this.#switch(node);
      case "TryStatement":
        return this.#try(node);
      case "WhileStatement":
      case "DoWhileStatement":
      case "ForStatement":
      case "ForInStatement":
      case "ForOfStatement":
        return this.#loop(node);
    }
  }

  #leave(how: string, value: Node | null): void {
    if (value !== null) {
      this.#expression(value);
      this.#add("value", value, how, value);
    }
    this.#path = { ...this.#path, isReachable: false };
  }

  /** An expression whose value is not used. */
  #effect(written: Node): void {
    const node = bare(written);
    if (node["operator"] === "=" && node["left"].type !== "MemberExpression")
      return this.#assign(node["left"], node["right"]);
    this.#expression(node);
    if (node.type === "AwaitExpression") return;
    this.#add(this.#variables.waits.has(node) || !hasEffect(node) ? "value" : "step", node, node);
  }

  /** A declaration equals an assignment, because a new `try` often turns the one into the other. */
  #assign(target: Node, value: Node): void {
    this.#expression(value);
    this.#expression(target);
    this.#add(this.#kindOfAssignment(target, value), target, target, "=", value);
  }

  #kindOfAssignment(target: Node, value: Node): FlowPoint["kind"] {
    const { meaning, parents, waits, written } = this.#variables;
    if (waits.has(value)) return "result";
    const variable = meaning.get(target);
    const isOnlyValue = variable?.writes === 1 && parents.get(variable.declaration)?.["init"] === null;
    if (written.has(target) && !isOnlyValue) return "step";
    if (foldConstant(value) !== undefined) return "given";
    if (someOwnNode(value, startsWork) || someOwnNode(value, isWrite)) return "step";
    // A call whose result is awaited later has started work, unless it only makes an event or combines replies.
    const callee: Node | undefined = bare(value)["callee"];
    const isAwaited = variable?.uses.some(({ node }) => parents.get(node)!.type === "AwaitExpression") === true;
    if (isAwaited && callee !== undefined && !["turn", "Promise"].includes(endOfPath(callee["object"]))) return "step";
    return someOwnNode(value, callsOwnMethod) ? "call" : "value";
  }

  /** Finds the awaits and async functions in an expression. */
  #expression(node: Node): void {
    const visit = (child: Node): void => this.#expression(child);
    if (isDurable(node)) return this.#function(node);
    if (node.type === "ConditionalExpression" && this.#variables.waits.has(node))
      return this.#branch(node["test"], node["consequent"], node["alternate"], visit);
    forEachChild(node, visit);
    if (node.type === "AwaitExpression") this.#await(node);
  }

  #await(node: Node): void {
    this.indexes.set(node, this.#add("await", node, "await", awaitedBy(node)));
  }

  #branch(test: Node, consequent: Node, alternate: Node | null, visit: (branch: Node) => void): void {
    this.#expression(test);
    const { pieces, isNegated } = normalCondition(test);
    const index = this.#addTest(test, pieces);
    const condition = isNegated ? ~index : index;
    const start = this.#path;
    this.#path = assuming(start, condition);
    visit(consequent);
    const end = this.#path;
    this.#path = assuming(start, ~condition);
    if (alternate !== null) visit(alternate);
    this.#join(end);
  }

  #switch(node: Node): void {
    const cases: readonly Node[] = node["cases"];
    this.#expression(node["discriminant"]);
    const entries = cases.map(({ test }): Path | undefined => {
      if (test === null) return undefined;
      this.#expression(test);
      const index = this.#addTest(test, ["===", node["discriminant"], test]);
      const entry = assuming(this.#path, index);
      this.#path = assuming(this.#path, ~index);
      return entry;
    });
    const otherwise = this.#path;
    this.#path = { ...otherwise, isReachable: false };
    for (const [index, entry = otherwise] of entries.entries()) {
      this.#join(entry);
      for (const each of cases[index]!["consequent"] as Node[]) this.#statement(each);
    }
    if (!entries.includes(undefined)) this.#join(otherwise);
    this.#joinJumps("BreakStatement", node);
  }

  #loop(node: Node): void {
    const { init, update, body } = node;
    const isDo = node.type === "DoWhileStatement";
    if (init?.type === "VariableDeclaration") this.#statement(init);
    else if (init) this.#effect(init);
    if (!isDo) this.#loopHead(node);
    const start = this.#path;
    this.#statement(body);
    this.#joinJumps("ContinueStatement", node);
    if (update) this.#effect(update);
    if (isDo) this.#loopHead(node);
    this.#join(start);
    this.#joinJumps("BreakStatement", node);
  }

  #loopHead(node: Node): void {
    const { test, left, right } = node;
    if (right === undefined) {
      if (test !== null) this.#expression(test);
      this.indexes.set(node, this.#add("loop", node, node.type, test ?? ""));
      return;
    }
    this.#expression(right);
    if (node["await"] === true) this.#await(node);
    this.#expression(left);
    const head = this.#add("value", node, node.type, left["declarations"]?.[0].id ?? left, right);
    if (node["await"] !== true) this.indexes.set(node, head);
  }

  #try({ block, handler, finalizer }: Node): void {
    const start = this.#path;
    const earlier = this.#own;
    const outer = this.#handler;
    const afterThrow = (): Path => ({ ...start, before: start.before | (this.#own & ~earlier) });
    this.#statement(block);
    if (handler !== null) {
      const end = this.#path;
      const inCatch = this.points.length;
      this.#handler = { ...outer, inCatch };
      this.#path = afterThrow();
      this.#add("given", handler, "catch", handler.param ?? "");
      this.#path = assuming(this.#path, inCatch);
      if (handler.param !== null) this.#expression(handler.param);
      this.#statement(handler.body);
      this.#join(end);
    }
    if (finalizer !== null) {
      const end = this.#path;
      const entry = afterThrow();
      this.#handler = { ...outer, inFinally: true };
      this.#path = entry;
      this.#statement(finalizer);
      const added = this.#path.before & ~entry.before;
      for (const [jump, path] of this.#jumps)
        if (jump.start > block.start) this.#jumps.set(jump, { ...path, before: path.before | added });
      this.#path = { ...end, before: end.before | added, isReachable: end.isReachable && this.#path.isReachable };
    }
    this.#handler = outer;
  }

  #joinJumps(type: string, target: Node): void {
    for (const [jump, path] of this.#jumps) {
      if (jump.type !== type || this.#variables.targets.get(jump) !== target) continue;
      this.#jumps.delete(jump);
      this.#join(path);
    }
  }

  #join(other: Path): void {
    if (!other.isReachable) return;
    const { before, conditions, isReachable } = this.#path;
    const shared = conditions.filter((each, index) => other.conditions[index] === each);
    this.#path = isReachable ? { before: before | other.before, conditions: shared, isReachable } : other;
  }
}

function assuming(path: Path, condition: number): Path {
  return { ...path, conditions: [...path.conditions, condition] };
}

function rangesOf(bits: bigint): number[] {
  const digits = bits.toString(2);
  const runs = [...digits.matchAll(/1+/g)].reverse();
  return runs.flatMap(({ index, 0: run }) => [digits.length - index - run.length, digits.length - index]);
}

/** Whether a statement may change something. */
function hasEffect(node: Node): boolean {
  if (node.type !== "CallExpression") return isWrite(node) || someChild(node, hasEffect);
  const { callee } = node;
  return callee.name !== "assert" && !isDiagnostic(endOfPath(callee.object), endOfPath(callee));
}

function isWrite(node: Node): boolean {
  return node.type === "AssignmentExpression" || node.type === "UpdateExpression" || node["operator"] === "delete";
}

/** Whether the node is a call that certainly starts an effect, a message or a timer. */
function startsWork({ callee }: Node): boolean {
  if (endOfPath(callee?.object?.callee) === "ref") return true;
  return endOfPath(callee?.object) === "turn" && ["outside", "send", "schedule"].includes(endOfPath(callee));
}

/** Whether the node calls a method of `this`, of one of its fields, or of another key through `direct`. */
function callsOwnMethod({ callee }: Node): boolean {
  let root: Node | undefined = callee;
  while (root?.type === "MemberExpression") root = bare(root["object"]);
  return root?.type === "ThisExpression" || endOfPath(root?.["callee"]) === "direct";
}
