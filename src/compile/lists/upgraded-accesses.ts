/** Finds the fields that the method `upgraded` of a class reads and may change, so that a start rebuilds only the lists that read those. */
import { bare, called, isFunction, keyName, type Node } from "../text/ast.ts";
import { importsOf, isCallOf, type MacekenImports } from "../text/maceken-imports.ts";
import type { UpgradedAccess } from "../writes/barrier-contract.ts";
import { effectOfCall, returnsNoObject } from "./call-effects.ts";
import { FunctionTree, propertyNameOf } from "./function-tree.ts";
import { isVersion, versionBoundOf } from "./version-guards.ts";

/** These members of `this.turn` take a continuation first, which runs in a later turn. */
const postponing: readonly string[] = ["schedule", "every", "send"];
/** These run no code of the key in the present turn, and change none of its objects. */
const harmless: readonly string[] = [
  ...postponing,
  ...["now", "random", "choose", "restoredAt", "sender", "self", "log", "event", "outside"],
];

/** Undefined if the class declares no such method. */
export function upgradedAccessesOf(definition: Node, program: Node): UpgradedAccess[] | undefined {
  const hook = methodsOf(definition, "upgraded").at(-1);
  if (hook?.["kind"] !== "method") return undefined;
  const found = new Map<string, UpgradedAccess>();
  const add = (access: UpgradedAccess): void => void found.set(JSON.stringify(access), access);
  for (const access of new MethodAccesses(hook["value"], definition, program).all) add(access);
  // A call of another method may change anything. What that method reads still matters for the note about deleted fields.
  for (const { kind, name, upTo } of found.values())
    for (const method of kind === "read" ? methodsOf(definition, name!) : [])
      for (const access of new MethodAccesses(method["value"], definition, program).all)
        if (access.kind === "read") add({ ...access, upTo });
  return [...found.values()];
}

function methodsOf(definition: Node, name: string): Node[] {
  return (definition["body"].body as Node[]).filter(
    (member) => member.type === "MethodDefinition" && member["static"] !== true && keyName(member["key"]) === name,
  );
}

/** The fields whose initialiser is a number, a string or a boolean. */
function primitiveFieldsOf(definition: Node): Set<string | undefined> {
  const fields = (definition["body"].body as Node[]).filter(
    (member) => member.type === "PropertyDefinition" && member["static"] !== true && member["computed"] !== true,
  );
  const primitives = fields.filter(({ value }) => ["number", "string", "boolean"].includes(typeof value?.value));
  return new Set(primitives.map(({ key }) => (key.type === "PrivateIdentifier" ? `#${key.name}` : keyName(key))));
}

class MethodAccesses {
  readonly all: UpgradedAccess[] = [];
  readonly #tree: FunctionTree;
  readonly #ref: MacekenImports;
  readonly #primitives: ReadonlySet<string | undefined>;
  /** The reads that may pass on an object. They count as mutations if the method changes any object but the service. */
  readonly #passed: UpgradedAccess[] = [];
  /** The places that may change such an object. */
  readonly #changes: Node[] = [];
  /** The nodes that were dealt with as part of a larger one. */
  readonly #handled = new Set<Node>();

  constructor(method: Node, definition: Node, program: Node) {
    this.#primitives = primitiveFieldsOf(definition);
    const tree = new FunctionTree(method);
    this.#tree = tree;
    this.#ref = importsOf(program, "ref");
    for (const node of tree.nodes) if (!this.#handled.has(node)) this.#visit(node);
    if (this.#changes.length === 0) return;
    const lastChanged = Math.max(...this.#changes.map((node) => versionBoundOf(tree, node)));
    for (const { name, upTo = Infinity } of this.#passed)
      this.all.push(accessOf("mutate", name, Math.min(upTo, lastChanged)));
  }

  #add(kind: UpgradedAccess["kind"], node: Node, name?: string): UpgradedAccess {
    const access = accessOf(kind, name, versionBoundOf(this.#tree, node));
    this.all.push(access);
    return access;
  }

  #visit(node: Node): void {
    const tree = this.#tree;
    if (this.#isService(node)) this.#visitService(node);
    else if (node.type === "Super" || node["name"] === "eval") this.#add("any", node);
    else if (effectOfCall(tree, node) !== undefined) this.#visitCall(node);
    else if (node.type === "MemberExpression" && tree.isWritten(node) && !this.#isService(node["object"])) {
      this.#changes.push(node);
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
    const read = this.#add("read", member, name);
    // A field that starts as a primitive is taken to stay one, unless the code looks into it or keeps it in a variable.
    const isArgument = ["CallExpression", "NewExpression", "Property", "ArrayExpression"].includes(parent.type);
    const isStored = tree.isIn("right", member) && parent["left"].type === "MemberExpression";
    const isPrimitive = this.#primitives.has(name) && (isArgument || isStored);
    if (!isPrimitive && !tree.isIn("property", member) && !this.#isConsumed(member)) this.#passed.push(read);
  }

  /** Whether the code around a value only computes a primitive from it. */
  #isConsumed(value: Node): boolean {
    const tree = this.#tree;
    const parent = tree.parentOf(value);
    if (parent.type === "MemberExpression" && tree.isIn("callee", parent))
      return returnsNoObject(propertyNameOf(parent) ?? "");
    if (["MemberExpression", "ChainExpression", "LogicalExpression"].includes(parent.type))
      return !tree.isWritten(parent) && this.#isConsumed(parent);
    const isOperand = ["BinaryExpression", "UnaryExpression", "TemplateLiteral"].includes(parent.type);
    return isOperand || tree.isIn("test", value);
  }

  #visitCall(call: Node): void {
    if (call.type === "CallExpression" && this.#visitKnownCall(call)) return;
    const effect = effectOfCall(this.#tree, call);
    if (effect === "unknown") this.#add("any", call);
    else if (effect === "changes") this.#changes.push(call);
  }

  /** Handles messages, `super.upgraded(from)` and the methods of `this.turn`. Returns false for other calls. */
  #visitKnownCall(call: Node): boolean {
    const callee = called(call);
    const [first] = call["arguments"] as Node[];
    if (isCallOf("ref", call, this.#ref)) return true;
    if (callee.type !== "MemberExpression") return false;
    const receiver = bare(callee["object"]);
    if (receiver.type === "Super" && propertyNameOf(callee) === "upgraded" && isVersion(this.#tree, first)) {
      this.#handled.add(receiver);
      this.#add("super", call);
      return true;
    }
    if (this.#isTurn(receiver) && postponing.includes(propertyNameOf(callee) ?? "") && first !== undefined)
      this.#skipContinuation(bare(first));
    const isLog = propertyNameOf(receiver) === "log" && this.#isTurn(receiver["object"]);
    return isLog || this.#isTurn(receiver) || isCallOf("ref", receiver, this.#ref);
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

function accessOf(kind: UpgradedAccess["kind"], name: string | undefined, upTo: number): UpgradedAccess {
  return { kind, name, upTo: upTo === Infinity ? undefined : upTo };
}
