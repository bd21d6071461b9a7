/**
 * Constant propagation: finds the value that a variable certainly has when control first arrives at an await. A
 * suspended call that lacks the variable, such as the counter of a new retry loop, gets that value.
 */
import type { LiteralValue } from "../../base/frame-class.ts";
import { bare, type Node } from "../text/ast.ts";
import type { Variable } from "../text/scopes.ts";
import { type Constants, foldConstant, foldOperation } from "./constant-folding.ts";
import { assignedBy, type Variables } from "./variables.ts";

export interface FirstValue {
  readonly literal: LiteralValue;
  /** The variables from which it is computed, each with the uses that may change it. */
  readonly sources: ReadonlyMap<Variable, Variable["uses"]>;
  /** Whether it comes from an assignment after the declaration, such as `isHeld = true`. */
  readonly isAssigned: boolean;
}

export class FirstValues {
  readonly #variables: Variables;
  readonly #constants: Constants;
  /** The values of the identifiers that have been read so far. */
  readonly #reads = new Map<Node, FirstValue | undefined>();

  constructor(variables: Variables, constants: Constants) {
    this.#variables = variables;
    this.#constants = constants;
  }

  /** The value of `variable` at `node`, in the first iteration of each loop around it. Undefined if it is not known. */
  at(node: Node, variable: Variable): FirstValue | undefined {
    const variables = this.#variables;
    const { kind, scope, declaration } = variable;
    const declarator = variables.parents.get(declaration);
    if ((kind !== "let" && kind !== "const") || declarator?.type !== "VariableDeclarator") return undefined;
    const statement = variables.parents.get(declarator)!;
    if (variables.parents.get(statement)!["left"] === statement) return undefined;
    if (declarator.end > node.start || variables.functionAround(node) !== scope.owner) return undefined;

    const sources = new Map<Variable, Variable["uses"]>();
    let isAssigned = false;
    const read = (name: Node): LiteralValue | undefined => {
      if (!variables.meaning.has(name)) return this.#constants.get(name["name"]);
      const found = this.#read(name);
      for (const [source, uses] of found?.sources ?? []) sources.set(source, uses);
      isAssigned ||= found?.isAssigned === true;
      return found?.literal;
    };
    let literal = declarator["init"] === null ? {} : foldConstant(declarator["init"], read);
    if (literal === undefined) return undefined;
    const isArray = Array.isArray(literal.value);
    const changes = variable.uses.filter(
      (use) =>
        variables.written.has(use.node) || (isArray && use.node !== declaration && !onlyReads(use.node, variables)),
    );
    for (const { node: name, inside } of changes) {
      if (inside !== scope.owner) return undefined;
      const write = writeOf(name, variables);
      if (runsAfter(write, node, variables)) continue;
      const isCertain = assignedBy(write) === name && runsOnceBefore(write, node, variables);
      literal = isCertain ? valueAfter(write, literal, read) : undefined;
      isAssigned ||= write["operator"] === "=";
    }
    sources.set(variable, changes);
    return literal && { literal, sources, isAssigned };
  }

  #read(name: Node): FirstValue | undefined {
    if (!this.#reads.has(name)) {
      // A value that depends on itself is not known.
      this.#reads.set(name, undefined);
      this.#reads.set(name, this.at(name, this.#variables.meaning.get(name)!));
    }
    return this.#reads.get(name);
  }
}

function valueAfter(
  { type, operator, right }: Node,
  before: LiteralValue | undefined,
  read: (name: Node) => LiteralValue | undefined,
): LiteralValue | undefined {
  const operand = type === "UpdateExpression" ? { value: 1 } : foldConstant(right, read);
  if (operator !== "=") return foldOperation(operator.slice(0, -1), before, operand);
  // Changes inside an array are only followed if the declaration has made it.
  return Array.isArray(operand?.value) ? undefined : operand;
}

/** Whether a use of an array only reads an operand from it, as in `n < delays.length`. */
function onlyReads(name: Node, { parents }: Variables): boolean {
  const member = parents.get(name)!;
  return member["object"] === name && parents.get(member)!.type === "BinaryExpression";
}

/** The assignment or update whose target has the identifier; otherwise the identifier. */
function writeOf(name: Node, variables: Variables): Node {
  if (!variables.written.has(name)) return name;
  const writes = (node: Node): boolean => variables.isWithin(name, assignedBy(node)!);
  return variables.pathFrom(name).find(writes) ?? name;
}

function runsAfter(write: Node, node: Node, variables: Variables): boolean {
  const common = variables.pathFrom(write).find((each) => variables.isWithin(node, each))!;
  if (common === write) return true;
  if (common.type === "ForStatement" && variables.isWithin(write, common["update"])) return true;
  if (common.type === "ForStatement" && variables.isWithin(node, common["update"])) return false;
  return write.start >= node.end;
}

/** Nodes that evaluate each of their children exactly once. */
const unconditional: ReadonlySet<string> = new Set([
  "ExpressionStatement",
  "ParenthesizedExpression",
  "BinaryExpression",
]);

function runsOnceBefore(write: Node, node: Node, variables: Variables): boolean {
  let child = write;
  while (unconditional.has(variables.parents.get(child)!.type)) child = variables.parents.get(child)!;
  if (isRequiredByLoop(child, node, variables)) return true;
  if (variables.parents.get(child)!.type === "IfStatement" && variables.parents.get(child)!["test"] === child)
    child = variables.parents.get(child)!;
  const parent = variables.parents.get(child)!;
  return (parent.type === "BlockStatement" || parent["init"] === child) && variables.isWithin(node, parent);
}

/** Whether `node` is in the body of a `while` loop that only runs if `condition` is true. */
function isRequiredByLoop(condition: Node, node: Node, variables: Variables): boolean {
  const parent = variables.parents.get(condition)!;
  if (bare(parent)["operator"] === "&&") return isRequiredByLoop(parent, node, variables);
  return parent.type === "WhileStatement" && parent["test"] === condition && variables.isWithin(node, parent["body"]);
}
