/**
 * Finds what the statements of an async function do: their *actions* (base/frame-class.ts). Calls of the methods of its
 * class, and of the functions of its module, are inlined for that. Code elsewhere is known only by the name of its call.
 */
import { type FlowAction, type FlowActions, traitOfLiteral } from "../../base/frame-class.ts";
import { bare, called, forEachChild, isFunction, keyName, type Node } from "../text/ast.ts";
import { Activation, isAddressing, parameterRoot } from "./activation.ts";
import { callSitesOf, statementsAround } from "./call-sites.ts";

/** The code that an async function can reach by name. */
export interface ReachableCode {
  readonly methods: ReadonlyMap<string, Node>;
  readonly functions: ReadonlyMap<string, Node>;
  readonly constants: Activation["constants"];
}

/** Beyond these limits, calls, actions and traits are left out. The first two hold for one statement. */
const maxInlinedCalls = 32;
const maxActions = 64;
const maxTraits = 16;

const addingMethods = /^(?:push|unshift|splice|set|add|fill|sort|reverse)$/;
const removingMethods = /^(?:delete|clear|pop|shift)$/;
/** These methods return a piece of their receiver, and no copy. */
const lookupMethods = /^(?:get|at|find|findLast|values|entries)$/;
/** The result of these functions depends on that of their arguments or callbacks. */
const wrappers = /^(?:all|allSettled|any|race|within|when|finalCall|map|flatMap|forEach|from)$/;
const passingNodes = /^(?:Parenthesized|Chain|Array|Conditional|Logical|Sequence)Expression$|^SpreadElement$/;

/** What an action inherits from the calls that lead to it. */
interface Context extends Pick<FlowAction, "via" | "traits"> {
  readonly activation: Activation;
  /** Whether the code is a callback that runs in a later turn. */
  readonly isDeferred?: boolean;
}

/** `points`: the code of each point of the function's flow. A point comes after those inside it. */
export function actionsOf(fn: Node, points: readonly (readonly Node[])[], code: ReachableCode): FlowActions {
  const skipped = new Set<Node>();
  const find = (nodes: readonly Node[], activation: Activation): FlowAction[] =>
    new ActionFinder(fn, code, skipped).find(nodes, activation);
  const own = new Activation(fn, code.constants);
  const ofPoints = points.map((nodes) => {
    const actions = find(nodes, own);
    for (const node of nodes) skipped.add(node);
    return actions;
  });
  const sites = callSitesOf(fn, code.methods);
  const around = (side: "before" | "after"): FlowAction[] =>
    sites.flatMap((site) => find(statementsAround(site)[side], new Activation(site.caller, code.constants)));
  return { points: ofPoints, ...(sites.length > 0 && { callers: [around("before"), around("after")] }) };
}

class ActionFinder {
  readonly #described: Node;
  readonly #code: ReachableCode;
  /** The code of earlier points. */
  readonly #skipped: ReadonlySet<Node>;
  readonly #found: FlowAction[] = [];
  #inlinedCalls = 0;
  #functionDepth = 0;
  /** Whether the walk has passed an await of the function that it is in, or of one that has called it. */
  #isLate = false;

  constructor(described: Node, code: ReachableCode, skipped: ReadonlySet<Node>) {
    this.#described = described;
    this.#code = code;
    this.#skipped = skipped;
  }

  find(nodes: readonly Node[], activation: Activation): FlowAction[] {
    for (const node of nodes) this.#visit(node, { activation, traits: [] });
    return this.#found.slice(0, maxActions);
  }

  #visit(node: Node, context: Context): void {
    if (node.type === "CatchClause" || (this.#functionDepth === 0 && this.#skipped.has(node))) return;
    if (node.type === "CallExpression") return this.#call(node, context);
    if (isFunction(node)) {
      // A function with a name runs where it is called.
      const hasName = node["id"] || context.activation.index.parents.get(node)!.type === "VariableDeclarator";
      if (!hasName) this.#visitBody(node, context);
      return;
    }
    forEachChild(node, (child) => this.#visit(child, context));
    if (node.type === "AwaitExpression" && this.#functionDepth > 0) this.#isLate = true;
    if (node.type === "AssignmentExpression" || node.type === "UpdateExpression" || node["operator"] === "delete") {
      const target = bare(node["left"] ?? node["argument"]);
      if (target.type !== "Identifier") this.#write(target, node["operator"], node, context);
    }
  }

  #visitBody(fn: Node, context: Context): void {
    const wasLate = this.#isLate;
    this.#functionDepth++;
    this.#visit(fn["body"], context);
    this.#functionDepth--;
    this.#isLate = wasLate;
  }

  #add(action: Pick<FlowAction, "kind" | "name" | "of">, own: readonly string[], { via, traits }: Context): void {
    const all = [...new Set([...own, ...traits])].filter((trait) => trait !== action.of && trait !== ".turn");
    this.#found.push({ ...action, traits: all.slice(0, maxTraits), via, isLate: this.#isLate || undefined });
  }

  /** `how`: an operator, or the name of a method. Returns false if the target may be an object that only this call has. */
  #write(target: Node, how: string, whole: Node, context: Context): boolean {
    const [root, ...path] = context.activation.pathOf(target);
    const isCalled = (at: number): boolean => path[at + 1]?.startsWith("(") === true;
    const isCopy = path.some((step, at) => at > 0 && isCalled(at) && !lookupMethods.test(step));
    if ((root !== "this" && root !== parameterRoot) || isCopy) return false;
    const keys = path.filter((step, at) => !step.startsWith("(") && !isCalled(at));
    const of = root === "this" && !isCalled(0) ? `.${keys.shift() ?? ""}` : undefined;
    if (of === undefined && keys.length === 0) return false;
    const name = `${removingMethods.test(how) ? "-" : "="}${keys.join(".")}`;
    const sign = /^[+-]/.exec(how === "=" ? (whole["right"].operator ?? "") : how) ?? [];
    this.#add({ kind: "write", name, of }, [...sign, ...context.activation.traitsOf(whole)], context);
    return true;
  }

  #call(node: Node, context: Context): void {
    const { activation } = context;
    const callee = called(node);
    const path = activation.pathOf(callee);
    const name = path.at(-1)!;
    if (path.at(-2) === "turn" || (name === "outside" && path[0] === parameterRoot))
      return this.#callOfTurn(node, name, context);
    forEachChild(node, (child) => this.#visit(child, context));
    const [first] = node["arguments"] as Node[];
    const isOwn = path.length === 2 && path[0] === "this";
    const add = (kind: FlowAction["kind"], of?: string): void =>
      this.#add({ kind, name: `${name}()`, of }, activation.traitsOf(node), context);
    if (isOwn && context.isDeferred) return add("work", ".");
    const body = isOwn ? this.#code.methods.get(name) : this.#functionCalled(callee, activation);
    if (body !== undefined) {
      if (this.#inline(body, node, context) && isOwn && context.via === undefined) add("call", ".");
      return;
    }
    const use = useOfResult(node, activation);
    if (isAddressing(path.at(-3))) {
      const target = path.at(-2)!.slice(1);
      const of = target.startsWith("this.") ? `.${target.split(".")[1]}` : traitOfLiteral(target);
      const mayOnlyRead = path.at(-3) === "direct" && use === "read";
      return add(mayOnlyRead ? "doubtful" : "work", target.startsWith("?") ? undefined : of);
    }
    const isMutator = !isOwn && "object" in callee && (addingMethods.test(name) || removingMethods.test(name));
    if (isMutator && this.#write(callee["object"], name, node, context)) return;
    if (path.join(".") === "Object.assign" && first && this.#write(first, name, node, context)) return;
    if (use === "read" || wrappers.test(name) || /^[?(]/.test(name) || isDiagnostic(path.at(-2) ?? "", name)) return;
    const of = path[0] === "this" ? `.${isOwn ? "" : path[1]}` : undefined;
    const getsService = (node["arguments"] as Node[]).some((each) =>
      /^this(?:,turn)?$/.test(activation.pathOf(each).join()),
    );
    if (use === "awaited" && path[0] !== "Promise") add(isOwn || path.length === 1 ? "call" : "work", of);
    else if (getsService || ["this", "super", parameterRoot].includes(path[0]!)) add("call", of);
  }

  #callOfTurn(node: Node, name: string, context: Context): void {
    const { activation } = context;
    const args: readonly Node[] = node["arguments"];
    const defers = ["send", "schedule", "every", "when"].includes(name);
    for (const each of args) {
      this.#visit(each, defers && isFunction(each) ? { ...context, isDeferred: true } : context);
      const [root, method = "", further] = defers ? activation.pathOf(each) : [];
      if (root === "this" && further === undefined && this.#code.methods.has(method))
        this.#add({ kind: "work", name: `${method}()`, of: "." }, activation.traitsOf(each), context);
    }
    if (name !== "outside") return;
    const [first, ...others] = args;
    const option = (first?.["properties"] as Node[] | undefined)?.find(({ key }) => key && keyName(key) === "effect");
    const effect = activation.pathOf(option?.["value"] ?? first).at(-1)!;
    const traits = others.flatMap((each) => activation.traitsOf(each));
    const inherited = context.traits.filter((trait) => trait !== traitOfLiteral(effect));
    this.#add({ kind: "work", name: `outside ${effect}` }, traits, { ...context, traits: inherited });
  }

  #functionCalled(callee: Node, { index }: Activation): Node | undefined {
    const variable = index.meaning.get(callee);
    const found = variable === undefined ? this.#code.functions.get(callee["name"]) : variable.body;
    return found && isFunction(bare(found)) ? bare(found) : undefined;
  }

  /** Returns whether the function has actions. */
  #inline(fn: Node, node: Node, context: Context): boolean {
    const { activation } = context;
    if (fn === this.#described || activation.isInside(fn) || this.#inlinedCalls === maxInlinedCalls) return false;
    this.#inlinedCalls++;
    const count = this.#found.length;
    const callee = called(node);
    this.#visitBody(fn, {
      activation: new Activation(fn, activation.constants, { node, activation }),
      via: context.via ?? `${keyName(callee["property"] ?? callee)}()`,
      traits: [...context.traits, ...activation.traitsOf(node)],
    });
    return this.#found.length > count;
  }
}

/** A call whose result is dropped or awaited is there for what it does. */
function useOfResult(node: Node, activation: Activation): "dropped" | "awaited" | "read" {
  const { parents, meaning } = activation.index;
  const parent = parents.get(node);
  if (node === activation.fn || parent === undefined)
    return activation.site === undefined ? "dropped" : useOfResult(activation.site.node, activation.site.activation);
  if (parent.type === "AwaitExpression") return "awaited";
  if (parent.type === "ExpressionStatement" || parent["operator"] === "void") return "dropped";
  if (parent.type === "VariableDeclarator") {
    const later = meaning.get(parent["id"])?.uses.filter((use) => use.node.start > parent.end) ?? [];
    return later.some((use) => useOfResult(use.node, activation) === "awaited") ? "awaited" : "read";
  }
  if (parent.type === "ReturnStatement") {
    let fn = parent;
    while (!isFunction(fn)) fn = parents.get(fn)!;
    return useOfResult(fn, activation);
  }
  if (parent["test"] === node || parent["left"] === node) return "read";
  const callee = parent.type === "CallExpression" ? called(parent) : undefined;
  const isWrapped = callee !== undefined && wrappers.test(keyName(callee["property"] ?? callee));
  return isWrapped || isFunction(parent) || passingNodes.test(parent.type) ? useOfResult(parent, activation) : "read";
}

/** Recognises log lines and assertions by their customary names. */
export function isDiagnostic(receiver: string, name: string): boolean {
  if (receiver === "console" || receiver === "assert") return true;
  return /^log(ger)?$/.test(receiver) && /^(trace|debug|log|info|warn|error)$/.test(name);
}
