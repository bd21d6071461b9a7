/**
 * Decides where each variable of an async function is kept once the function is compiled into a step (the state machine
 * that runs it from one await to the next): in the step itself, in an object that inner functions share, or where it
 * was written, if its statement stays whole. Also decides which functions are created again instead of being stored.
 */
import { isFunction, isLoop, type Node } from "../text/ast.ts";
import { Refusal } from "../text/compile-error.ts";
import type { Scope, Variable } from "../text/scopes.ts";
import { turnFunctionOf } from "./turn-members.ts";
import type { Variables } from "./variables.ts";

/** Whether the node is an async function and not a generator. Such a function gets its own steps. */
export function isDurable(node: Node): boolean {
  return isFunction(node) && node["async"] === true && node["generator"] !== true;
}

export class Storage {
  readonly variables: Variables;
  /** Statements that are broken up although they contain no await (`#makeShareable`). */
  readonly #forced = new Set<Node>();
  readonly #shared = new Map<Variable, boolean>();

  constructor(variables: Variables) {
    this.variables = variables;
    for (const variable of variables.all) this.#makeShareable(variable);
  }

  /**
   * If a variable changes and an inner async function uses it, it must be in an object that both functions can reach.
   * So its scope cannot stay whole.
   */
  #makeShareable(variable: Variable): void {
    const { scope } = variable;
    if (variable.isConstant || this.isRemade(variable) || this.isInStep(variable)) return;
    const user = variable.uses.find(({ inside }) => this.variables.pathFrom(inside, scope.owner).some(isDurable));
    if (user === undefined) return;
    if (!isDurable(scope.owner))
      throw new Refusal(
        user.node.start,
        `an async function uses the variable \`${variable.name}\` of a function that is not async, and the variable changes`,
        variable.declaration.start,
      );
    this.#forced.add(scope.node);
    this.variables.markWaiting(scope.node);
  }

  /**
   * Whether the statement is broken up at its awaits into labels and jumps. False if only the expression at its
   * beginning waits.
   */
  isBroken(node: Node): boolean {
    const { waits } = this.variables;
    if (this.#forced.has(node)) return true;
    switch (node.type) {
      case "ForOfStatement":
      case "ForInStatement":
        return node["await"] === true || waits.has(node["left"]) || waits.has(node["body"]);
      case "SwitchStatement":
        return (node["cases"] as Node[]).some((each) => waits.has(each));
      default:
        return waits.has(node);
    }
  }

  /** Whether the variable belongs to a function with steps and not to a statement that stays whole. */
  isInStep({ scope }: Variable): boolean {
    return (
      isDurable(scope.owner) &&
      (!this.variables.scopes.has(scope.node) || scope.node === scope.owner || this.isBroken(scope.node))
    );
  }

  /**
   * Whether the variable always holds the same function. Such a function is not stored but created again where it is
   * needed.
   */
  isRemade(variable: Variable): boolean {
    return variable.body !== undefined && variable.writes === 0;
  }

  /** Whether the step may enter the scope several times, because the scope is in a loop that is cut at its awaits. */
  isPerIteration({ node, owner }: Scope): boolean {
    return this.variables.pathFrom(node, owner).some((each) => isLoop(each) && this.isBroken(each));
  }

  /**
   * Whether the variable is kept in its scope's object, because inner functions may use it after an await or in another
   * iteration of a loop.
   */
  isShared(variable: Variable): boolean {
    return this.#shared.getOrInsertComputed(variable, () => {
      const mustShare = this.isInStep(variable) && !this.isRemade(variable) && this.#mustShare(variable);
      return mustShare && turnFunctionOf(variable, this.variables) === undefined;
    });
  }

  #mustShare(variable: Variable): boolean {
    const { scope, declaration } = variable;
    const inner = variable.uses.filter(({ inside }) => inside !== scope.owner);
    if (inner.length === 0) return false;
    if (!variable.isConstant || this.isPerIteration(scope)) return true;
    const around = this.variables.pathFrom(declaration, scope.node);
    const { end } = around.findLast(({ type }) => type === "VariableDeclarator") ?? declaration;
    return variable.kind !== "parameter" && variable.kind !== "catch" && inner.some(({ inside }) => inside.start < end);
  }

  /**
   * What a function's frames capture from the functions around it: constants by value, other variables in the objects
   * of their scopes. This includes everything that is needed by functions that it creates again.
   */
  capturedBy(node: Node): (Variable | Scope)[] {
    const { variables } = this;
    const captured = new Set<Variable | Scope>();
    const seen = new Set<Node>();
    const collect = (body: Node): void => {
      seen.add(body);
      for (const variable of variables.all) {
        const { owner } = variable.scope;
        if (
          variables.isWithin(owner, node) ||
          variables.isWithin(owner, body) ||
          !variable.uses.some(({ inside }) => variables.isWithin(inside, body))
        )
          continue;
        if (turnFunctionOf(variable, variables) !== undefined) continue;
        if (!this.isRemade(variable)) captured.add(this.isShared(variable) ? variable.scope : variable);
        else if (!seen.has(variable.body!)) collect(variable.body!);
      }
    };
    collect(node);
    return [...captured];
  }
}
