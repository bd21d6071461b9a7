/**
 * Finds code in a durable function (an async function whose variables are stored at each await) that will fail when it
 * runs, or that would differ from an ordinary async function without any error. Such code still compiles, because a
 * program may never come to that line. Each warning quotes the program's own expression and says which edit helps.
 */
import type { Storage } from "./async-storage.ts";
import type { Slot } from "./step-text.ts";
import { bare, forEachChild, isFunction, keyName, type Node, shortText } from "../text/ast.ts";
import { Scope, Variable } from "../text/scopes.ts";
import type { CodeWarning } from "../text/warnings.ts";
import type { ModuleNames } from "./module-names.ts";
import { dottedNameOf, type Unstorable, ValueOrigins } from "./value-origins.ts";

/** An `await`, with what the function still needs after it. */
export interface Wait {
  readonly node: Node;
  readonly live: ReadonlySet<Slot>;
}

const effectRemedy = "Move it into an effect, and await this.turn.outside(…)";
/** Methods that look a function up by its identity. */
const lookUps = /^(?:has|get|delete|includes|indexOf|lastIndexOf|off|removeListener|removeEventListener)$/;

export class AwaitWarnings {
  readonly #found = new Map<Node, CodeWarning>();
  readonly #code: string;
  readonly #names: ModuleNames;
  readonly #storage: Storage;
  readonly #origins: ValueOrigins;

  constructor(code: string, names: ModuleNames, storage: Storage, methods: ReadonlySet<string>) {
    this.#code = code;
    this.#names = names;
    this.#storage = storage;
    this.#origins = new ValueOrigins(names, storage.variables, methods);
  }

  /** `waits` are the awaits of the function and of all async functions inside it. */
  find(outermost: Node, waits: readonly Wait[]): CodeWarning[] {
    for (const { node, live } of waits) for (const slot of live) this.#checkKept(slot, node);
    for (const variable of this.#storage.variables.all) this.#checkUses(variable);
    this.#visit(outermost);
    return [...this.#found.values()].sort((a, b) => a.offset - b.offset);
  }

  #warn(node: Node, message: string, condition?: string): void {
    if (!this.#found.has(node)) this.#found.set(node, { offset: node.start, message, condition });
  }

  #quote(node: Node): string {
    return `\`${shortText(this.#code, node)}\``;
  }

  // ---- what is kept while the function waits

  #checkKept({ content }: Slot, wait: Node): void {
    if (content instanceof Variable) this.#checkVariable(content, wait);
    else if (content instanceof Scope) {
      for (const variable of content.variables.values())
        if (this.#storage.isShared(variable)) this.#checkVariable(variable, wait);
    } else if (content.role === "iterator") this.#checkIterated(content.node["right"]);
    else if (content.role === "value") {
      const found = this.#origins.unstorable(content.node);
      const problem = `${this.#quote(content.node)} is evaluated before the \`await\` and used after it`;
      if (found !== undefined) this.#warnUnstorable(content.node, problem, found, "Await first, into a variable");
    }
  }

  #checkIterated(source: Node): void {
    const found = this.#origins.unstorable(source);
    const problem = `a loop over ${this.#quote(source)} waits`;
    const remedy = found?.what.startsWith("an array") === true ? "Loop over data" : "Spread it into an array first";
    if (found !== undefined) this.#warnUnstorable(source, problem, found, remedy);
  }

  #checkVariable(variable: Variable, wait: Node): void {
    const { declaration, name } = variable;
    if (this.#storage.isRemade(variable)) return this.#checkIdentity(variable, wait);
    if (variable.kind === "catch") return this.#checkCaught(variable, wait);
    this.#checkFilled(variable, wait);
    const declarator = this.#parentOf(declaration);
    if (declarator?.type !== "VariableDeclarator" || declarator.end > wait.start) return;
    const found = this.#origins.unstorable(declarator["init"]);
    if (found === undefined || (variable.writes > 0 && !found.what.endsWith("a function"))) return;
    const problem = `\`${name}\` is needed after an \`await\``;
    const remedy = /^a (?:function|method)$/.test(found.what)
      ? `Write \`const ${name} = (…) => …\`, and do not assign to it again`
      : `Evaluate ${this.#quote(declarator["init"])} after the \`await\`, or keep plain data`;
    this.#warnUnstorable(declaration, problem, found, remedy);
  }

  /**
   * Warns of functions that are added to a collection. The usual case is a list of functions that undo earlier steps.
   */
  #checkFilled({ name, uses }: Variable, wait: Node): void {
    for (const { node } of uses) {
      const method = this.#parentOf(node)!;
      const call = this.#parentOf(method);
      if (call?.["callee"] !== method || call.end > wait.start) continue;
      if (!/^(?:push|unshift|add|set)$/.test(method["property"]?.name ?? "")) continue;
      if (!(call["arguments"] as Node[]).some((each) => this.#origins.unstorable(each)?.what.endsWith("a function")))
        continue;
      this.#warn(
        call,
        `MK_VALUE_NOT_PERSISTENT: ${this.#quote(call)} puts a function into \`${name}\`, which is needed after an \`await\`. A function cannot be stored, so keep data that says what to do`,
      );
    }
  }

  #warnUnstorable(node: Node, problem: string, { what, unlessPersistent }: Unstorable, remedy: string): void {
    const message = `MK_VALUE_NOT_PERSISTENT: ${problem}, and ${what} cannot be stored meanwhile. ${remedy}`;
    if (unlessPersistent === undefined) this.#warn(node, message);
    else {
      const condition = `!__macekenBarrier.d.v(${unlessPersistent})`;
      this.#warn(node, `${message}, or call persistent(${unlessPersistent}, …)`, condition);
    }
  }

  /** Warns if a local function's identity matters, because the function is created again after each `await`. */
  #checkIdentity({ name, uses, declaration }: Variable, wait: Node): void {
    if (declaration.start > wait.start && this.#parentOf(declaration)?.type === "VariableDeclarator") return;
    const use = uses.find(({ node }) => this.#needsIdentity(node));
    if (use === undefined) return;
    this.#warn(
      declaration,
      `the local function \`${name}\` is made again after each \`await\`, so ${this.#quote(this.#parentOf(use.node)!)} sees another function, without the properties and the prototype of the first. Declare it at the top level of the module, and keep its state in variables`,
    );
  }

  #needsIdentity(use: Node): boolean {
    const parent = this.#parentOf(use)!;
    switch (parent.type) {
      case "MemberExpression":
        return parent["object"] !== use || !/^(?:call|apply|bind|name|length)$/.test(parent["property"].name ?? "");
      case "BinaryExpression":
        return /^(?:[!=]==?|instanceof|in)$/.test(parent["operator"]);
      case "CallExpression":
        return (
          parent["callee"] !== use &&
          (lookUps.test(parent["callee"].property?.name ?? "") ||
            /^Object\./.test(dottedNameOf(parent["callee"]) ?? "")) &&
          parent["arguments"][0] === use
        );
      default:
        return false;
    }
  }

  /**
   * Warns of `instanceof` after an await: after a restart, an error of a package or of the platform is a copy without
   * its class.
   */
  #checkCaught({ uses }: Variable, wait: Node): void {
    for (const { node } of uses) {
      const test = this.#parentOf(node)!;
      if (test["operator"] !== "instanceof" || test["left"] !== node || test.start < wait.end) continue;
      const root = this.#origins.rootNameOf(test["right"]) ?? "";
      const isOfPlatform = root === "DOMException" || this.#names.builtInOf(root) !== undefined;
      if (!isOfPlatform && this.#names.packageOf(root) === undefined) continue;
      this.#warn(
        test,
        `${this.#quote(test)} is false if the node restarts during the \`await\` before it, because the error is then a copy without its class. Test it before the \`await\`, or test its \`name\``,
        isOfPlatform ? undefined : `!__macekenBarrier.d.v(${dottedNameOf(test["right"]) ?? root})`,
      );
    }
  }

  // ---- errors that the engine would throw

  #checkUses(variable: Variable): void {
    const { kind, name, declaration, scope, uses } = variable;
    if (!this.#storage.isInStep(variable) || (kind !== "const" && kind !== "let")) return;
    if (kind === "const" && variable.writes > 0)
      this.#warn(
        declaration,
        `the constant \`${name}\` is assigned to, which throws no error here. Declare it with \`let\``,
      );
    const early = uses.find(({ node, inside }) => inside === scope.owner && node.end <= declaration.start);
    const isKey = early !== undefined && this.#parentOf(early.node)?.["shorthand"] === true;
    if (early !== undefined && !isKey)
      this.#warn(
        early.node,
        `\`${name}\` is used before its declaration, which throws no error here. Declare it first`,
      );
  }

  // ---- promises that are not durable

  #visit(node: Node): void {
    if (node.type === "AwaitExpression") this.#checkAwaited(node["argument"]);
    else if (node.type === "CallExpression") this.#checkCall(node);
    else if (node.type === "NewExpression" && this.#globalPathOf(node["callee"]) === "Promise")
      this.#warn(
        node,
        "MK_AWAIT_CALLBACK: `new Promise(…)` cannot be stored. Await this.turn.sleep(…) for a delay, this.turn.event() for another message, or an effect",
      );
    forEachChild(node, (child) => this.#visit(child));
  }

  #globalPathOf(node: Node): string | undefined {
    const root = this.#origins.rootNameOf(node);
    return root !== undefined && this.#names.isGlobal(root) ? dottedNameOf(node) : undefined;
  }

  #checkCall(call: Node): void {
    const callee = bare(call["callee"]);
    const path = this.#globalPathOf(callee);
    if (path === "eval")
      this.#warn(call, "`eval` does not see the variables of a durable function. Pass them to `new Function(…)`");
    if (path === "Promise.withResolvers" || path === "Promise.try" || path === "Array.fromAsync")
      this.#warn(call, `\`${path}\` does not work in a durable function. Use this.turn.event(), or an async function`);
    const name = callee.type === "MemberExpression" && callee["computed"] !== true ? keyName(callee["property"]) : "";
    if (!/^(?:then|catch|finally)$/.test(name) || !this.#isPromise(callee["object"], call)) return;
    const edit = name === "then" ? "`await` it" : `\`await\` it inside \`try { … } ${name} { … }\``;
    this.#warn(
      call,
      `MK_AWAIT_CALLBACK: \`.${name}(…)\` on ${this.#quote(callee["object"])} takes a function, which cannot be stored. Instead, ${edit}`,
    );
  }

  /**
   * Guesses whether the receiver is a promise. The method's name is not enough, because schemas have a method `catch`
   * too.
   */
  #isPromise(receiver: Node, call: Node): boolean {
    const [callback] = call["arguments"] as Node[];
    if (callback === undefined) return false;
    if (this.#parentOf(call)?.type === "AwaitExpression" || keyName(bare(call["callee"])["property"]) !== "catch")
      return true;
    const path = dottedNameOf(bare(receiver)["callee"] ?? receiver) ?? "";
    return /^(?:this\.turn\.|Promise\.|this\.#?\w+$)/.test(path) && bare(receiver).type === "CallExpression";
  }

  #checkAwaited(written: Node | null): void {
    const node = written === null ? undefined : bare(written);
    if (node?.type === "ImportExpression")
      this.#warn(
        node,
        `MK_AWAIT_FOREIGN: ${this.#quote(node)} cannot be awaited. Import the module at the top of the file`,
      );
    if (node?.type !== "CallExpression") return;
    const callee = bare(node["callee"]);
    if (/^Promise\.(?:all|allSettled|any|race)$/.test(this.#globalPathOf(callee) ?? ""))
      return this.#checkJoined(node["arguments"][0]);
    const root = this.#origins.rootNameOf(callee);
    const path = dottedNameOf(callee);
    if (root === undefined || path === undefined) return;
    const problem = `MK_AWAIT_FOREIGN: ${this.#quote(node)} returns a promise that would not survive a restart`;
    const wrapRemedy = `If it only awaits messages, timers and effects, wrap the function in durable(…). Otherwise ${effectRemedy.replace("Move", "move")}`;
    const builtIn = this.#names.builtInOf(root);
    if (/^(?:fetch|globalThis\.fetch|crypto\.subtle\.\w+)$/.test(this.#globalPathOf(callee) ?? ""))
      this.#warn(node, `${problem}. ${effectRemedy}`);
    else if (builtIn === "timers/promises") this.#warn(node, `${problem}. Await this.turn.sleep(…)`);
    else if (builtIn !== undefined && /promises|subtle/.test(`${builtIn} ${path}`))
      this.#warn(node, `${problem}. ${effectRemedy}`);
    else if (this.#names.functions.get(path)?.["async"] === true) this.#warn(node, `${problem}. ${wrapRemedy}`);
    else if (!this.#names.isGlobal(root) && !/^maceken(?:\/|$)/.test(this.#names.sources.get(root) ?? ""))
      this.#warn(node, `${problem}. ${wrapRemedy}`, `${path}[Symbol.toStringTag]==="AsyncFunction"`);
  }

  #checkJoined(list: Node | undefined): void {
    if (list?.type === "ArrayExpression") for (const element of list["elements"]) this.#checkAwaited(element);
    const mapper: Node | undefined = list?.["callee"]?.property?.name === "map" ? list["arguments"][0] : undefined;
    if (mapper !== undefined && isFunction(mapper) && mapper["expression"] === true) this.#checkAwaited(mapper["body"]);
  }

  /** The node's parent, skipping parentheses. */
  #parentOf(node: Node): Node | undefined {
    const parent = this.#storage.variables.parents.get(node);
    return parent?.type === "ParenthesizedExpression" ? this.#parentOf(parent) : parent;
  }
}
