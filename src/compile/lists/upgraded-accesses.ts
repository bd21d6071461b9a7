/**
 * Finds the fields that the method `upgraded` of a class reads and may change, so that a start rebuilds only the lists that read those. It
 * also finds the versions for which the method does anything at all.
 */
import { bare, called, isFunction, type Node, keyName } from "../text/ast.ts";
import { importsOf, isCallOf, type MacekenImports } from "../text/maceken-imports.ts";
import { effectOfCall, describingMethods } from "./call-effects.ts";
import { FunctionTree, propertyNameOf } from "./function-tree.ts";
import type { HookAccess } from "../../base/compiler-contract.ts";
import { versionBoundOf, isVersion } from "./version-guards.ts";

/** These members of `this.turn` take a continuation first, which runs in a later turn. */
const postponing: readonly string[] = ["schedule", "every", "send"];
/** These run no code of the key in the present turn, and change none of its objects. */
const harmless: readonly string[] = [
  ...postponing,
  ...["now", "random", "choose", "restoredAt", "sender", "self", "log", "event", "outside"],
];

/** The expression for `ClassInfo.upgraded`, in a static block of the class. Undefined if the class declares no such method. */
export function upgradedInfoOf(definition: Node, program: Node): string | undefined {
  const hook = methodOf(definition, "upgraded");
  if (hook?.["kind"] !== "method") return undefined;
  const analysis: Analysis = {
    definition,
    ref: importsOf(program, "ref"),
    primitives: primitiveFieldsOf(definition),
    accesses: [],
    passed: [],
    changes: [],
    followed: new Map(),
  };
  const visitor = new MethodVisitor(analysis, hook["value"], undefined);
  visitor.visitAll();
  const { accesses, passed, changes, followed } = analysis;
  for (const { name, upTo = Infinity } of changes.length === 0 ? [] : passed)
    accesses.push(accessOf("mutate", name, Math.min(upTo, Math.max(...changes))));
  const isPublicMethod = (name: string): boolean =>
    !name.startsWith("#") && methodOf(definition, name)!["kind"] === "method";
  const quoted = [...followed.keys()].filter(isPublicMethod).map((name) => JSON.stringify(name));
  const callees = quoted.map((name) => `${name}:this.prototype[${name}]`);
  const distinct = new Set(accesses.map((access) => JSON.stringify(access)));
  const bound = visitor.boundOfSteps();
  const steps = bound === Infinity ? "" : `,stepsUpTo:${bound}`;
  return `{method:this.prototype.upgraded,callees:{${callees}},accesses:[${[...distinct]}]${steps}}`;
}

/** What the visits of `upgraded`, and of the methods that it uses, have in common. A *bound* is the highest `from` for which code runs. */
interface Analysis {
  readonly definition: Node;
  readonly ref: MacekenImports;
  readonly primitives: ReadonlySet<string | undefined>;
  readonly accesses: HookAccess[];
  /** The reads that may pass on an object. They count as mutations if the code changes any object but the service. */
  readonly passed: HookAccess[];
  /** The bounds of the places that may change such an object. */
  readonly changes: number[];
  /** The methods and getters that were visited, with their bounds. */
  readonly followed: Map<string, number>;
}

/** The class's own method or getter of this name. */
function methodOf(definition: Node, name: string): Node | undefined {
  const methods = membersOf(definition, "MethodDefinition").filter(({ kind }) => kind === "method" || kind === "get");
  return methods.findLast(({ key }) => keyName(key) === name);
}

function membersOf(definition: Node, type: string): Node[] {
  const members: readonly Node[] = definition["body"].body;
  return members.filter((member) => member.type === type && member["static"] !== true && member["computed"] !== true);
}

/** The fields whose initialiser is a number, a string or a boolean. */
function primitiveFieldsOf(definition: Node): Set<string | undefined> {
  const fields = membersOf(definition, "PropertyDefinition");
  const primitives = fields.filter(({ value }) => ["number", "string", "boolean"].includes(typeof value?.value));
  return new Set(primitives.map(({ key }) => keyName(key)));
}

class MethodVisitor {
  readonly #analysis: Analysis;
  readonly #tree: FunctionTree;
  /** The bound of the place that uses the method. Undefined for `upgraded` itself, whose conditions decide. */
  readonly #callerBound: number | undefined;
  /** The nodes that were dealt with as part of a larger one. */
  readonly #handled = new Set<Node>();

  constructor(analysis: Analysis, method: Node, callerBound: number | undefined) {
    this.#analysis = analysis;
    this.#tree = new FunctionTree(method);
    this.#callerBound = callerBound;
  }

  visitAll(): void {
    for (const node of this.#tree.nodes) if (!this.#handled.has(node)) this.#visit(node);
  }

  /** The highest `from` for which the method writes a property or makes a call. Logging and `super.upgraded(from)` do not count. */
  boundOfSteps(): number {
    const steps = this.#tree.nodes.filter((node) => this.#isStep(node));
    return Math.max(0, ...steps.map((step) => this.#boundOf(step)));
  }

  #isStep(node: Node): boolean {
    if (node.type === "MemberExpression") return this.#tree.isWritten(node);
    if (node.type !== "CallExpression") return ["NewExpression", "TaggedTemplateExpression"].includes(node.type);
    const callee = called(node);
    if (callee.type !== "MemberExpression") return true;
    const receiver = bare(callee["object"]);
    if (receiver.type === "Super") return !this.#handled.has(receiver);
    return !this.#isLog(receiver) && !(this.#tree.isFree(receiver) && receiver["name"] === "console");
  }

  #boundOf(node: Node): number {
    return this.#callerBound ?? versionBoundOf(this.#tree, node);
  }

  #add(kind: HookAccess["kind"], node: Node, name?: string): HookAccess {
    const access = accessOf(kind, name, this.#boundOf(node));
    this.#analysis.accesses.push(access);
    return access;
  }

  /** Visits the method or getter that `use` names, if the class declares it. */
  #follow(name: string, use: Node): void {
    const { definition, followed } = this.#analysis;
    const method = methodOf(definition, name);
    const bound = this.#boundOf(use);
    if (method === undefined || bound <= (followed.get(name) ?? -Infinity)) return;
    followed.set(name, bound);
    new MethodVisitor(this.#analysis, method["value"], bound).visitAll();
  }

  #visit(node: Node): void {
    const tree = this.#tree;
    if (this.#isService(node)) this.#visitService(node);
    else if (node.type === "Super" || node["name"] === "eval") this.#add("any", node);
    else if (effectOfCall(tree, node) !== undefined) this.#visitCall(node);
    else if (node.type === "MemberExpression" && tree.isWritten(node) && !this.#isService(node["object"])) {
      this.#analysis.changes.push(this.#boundOf(node));
      const name = propertyNameOf(node);
      if (name !== undefined) this.#add("nested", node, name);
    }
  }

  /** Code for an upgrade often gives `this` another type, and for that another name. */
  #isService(node: Node): boolean {
    const variable = this.#tree.variableOf(node);
    const isUse = variable !== undefined && variable.declaration !== node;
    return (isUse ? this.#tree.initialiserOf(variable) : bare(node))?.type === "ThisExpression";
  }

  #visitService(node: Node): void {
    const tree = this.#tree;
    const parent = tree.parentOf(node);
    if (parent.type === "MemberExpression" && tree.isIn("object", node)) this.#visitMember(parent);
    else if (parent["operator"] === "in" && parent["left"].type === "Literal")
      this.#add("read", node, String(parent["left"].value));
    else if (parent.type !== "VariableDeclarator") this.#add("any", node);
    else if (parent["id"].type === "ObjectPattern")
      for (const property of parent["id"].properties as Node[]) this.#visitMember(property);
    else {
      const alias = tree.variableOf(parent["id"]);
      if (alias === undefined || tree.initialiserOf(alias)?.type !== "ThisExpression") this.#add("any", node);
    }
  }

  /** `member`: `this.name`, or a property of a pattern that takes `this` apart. */
  #visitMember(member: Node): void {
    const tree = this.#tree;
    const name = propertyNameOf(member);
    const parent = tree.parentOf(member);
    if (name === "turn" && harmless.includes(propertyNameOf(parent) ?? "")) return;
    if (name === undefined || name === "turn") {
      this.#add("any", member);
      return;
    }
    if (tree.isWritten(member)) {
      this.#add("write", member, name);
      if ([undefined, "=", "delete"].includes(parent["operator"])) return;
    }
    // A getter counts as all fields, but what it reads matters for the note about deleted fields.
    this.#follow(name, member);
    const read = this.#add("read", member, name);
    // A field that starts as a primitive is taken to stay one, unless the code looks into it or keeps it in a variable.
    const isArgument = ["CallExpression", "NewExpression", "Property", "ArrayExpression"].includes(parent.type);
    const isStored = tree.isIn("right", member) && parent["left"].type === "MemberExpression";
    const isPrimitive = this.#analysis.primitives.has(name) && (isArgument || isStored);
    if (!isPrimitive && !tree.isIn("property", member) && !this.#isConsumed(member)) this.#analysis.passed.push(read);
  }

  /** Whether the code around a value only computes a primitive from it. */
  #isConsumed(value: Node): boolean {
    const tree = this.#tree;
    const parent = tree.parentOf(value);
    if (parent.type === "MemberExpression" && tree.isIn("callee", parent))
      return describingMethods.has(propertyNameOf(parent) ?? "");
    if (["MemberExpression", "ChainExpression", "LogicalExpression"].includes(parent.type))
      return !tree.isWritten(parent) && this.#isConsumed(parent);
    const isOperand = ["BinaryExpression", "UnaryExpression", "TemplateLiteral"].includes(parent.type);
    return isOperand || tree.isIn("test", value);
  }

  #visitCall(call: Node): void {
    if (call.type === "CallExpression" && this.#visitKnownCall(call)) return;
    const effect = effectOfCall(this.#tree, call);
    if (effect === "unknown") this.#add("any", call);
    else if (effect === "changes") this.#analysis.changes.push(this.#boundOf(call));
  }

  /** Handles messages, the class's own methods, `super.upgraded(from)` and the methods of `this.turn`. Returns false for other calls. */
  #visitKnownCall(call: Node): boolean {
    const callee = called(call);
    const [first] = call["arguments"] as Node[];
    if (isCallOf("ref", call, this.#analysis.ref)) return true;
    if (callee.type !== "MemberExpression") return false;
    const receiver = bare(callee["object"]);
    const name = propertyNameOf(callee) ?? "";
    if (this.#isService(receiver) && methodOf(this.#analysis.definition, name)?.["kind"] === "method") {
      this.#handled.add(receiver);
      this.#follow(name, call);
      return true;
    }
    const passesVersion = this.#callerBound === undefined && isVersion(this.#tree, first);
    if (receiver.type === "Super" && name === "upgraded" && passesVersion) {
      this.#handled.add(receiver);
      this.#add("super", call);
      return true;
    }
    if (this.#isTurn(receiver) && postponing.includes(name) && first !== undefined) this.#skipContinuation(bare(first));
    return this.#isLog(receiver) || this.#isTurn(receiver) || isCallOf("ref", receiver, this.#analysis.ref);
  }

  #isLog(node: Node): boolean {
    return propertyNameOf(node) === "log" && this.#isTurn(node["object"]);
  }

  #isTurn(node: Node): boolean {
    return propertyNameOf(node) === "turn" && this.#isService(node["object"]);
  }

  /** Of `this.expire` and `() => { this.expire(id); }`, only the arguments are evaluated now. */
  #skipContinuation(continuation: Node): void {
    let method = continuation;
    if (isFunction(continuation)) {
      const { body, expression } = continuation;
      const call: Node | undefined = expression === true ? body : body.body[0]?.expression;
      if (call?.type !== "CallExpression") return;
      this.#handled.add(call);
      method = call["callee"];
    }
    if (method.type === "MemberExpression" && this.#isService(method["object"]))
      this.#handled.add(bare(method["object"]));
  }
}

function accessOf(kind: HookAccess["kind"], name: string | undefined, upTo: number): HookAccess {
  return { kind, name, upTo: upTo === Infinity ? undefined : upTo };
}
