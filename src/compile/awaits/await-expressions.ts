/**
 * Compiles the expressions of an async function into the instructions of its state machine (step-writer.ts), cutting
 * them at their awaits. The operands before an await are evaluated first and their values are kept; the operands after
 * it remain an expression. So everything is evaluated in the order in which it is written. Two things are read late,
 * because functions cannot be stored: methods, as in `o.m(await x)` or `f(this.m, await x)`, and constants of the
 * module, which are never kept.
 */
import { bare, chainNext, type Node, keyName } from "../text/ast.ts";
import { Refusal } from "../text/compile-error.ts";
import { continuationArgument } from "../text/continuations.ts";
import { type Label, type Piece, type Slot, commaList } from "./step-text.ts";
import { type StepWriter, use } from "./step-writer.ts";
import { isSteady, render } from "./untouched-text.ts";

/**
 * Emits the instructions for the awaits of an expression, and returns the text of what remains of it. That text must be
 * evaluated immediately, and once.
 */
export function lower(writer: StepWriter, node: Node): Piece[] {
  if (!writer.unit.storage.variables.waits.has(node)) return render(writer, node);
  switch (node.type) {
    case "AwaitExpression":
      return writer.wait(lower(writer, node["argument"]), node);
    case "ParenthesizedExpression":
      return ["(", ...lower(writer, node["expression"]), ")"];
    case "SequenceExpression": {
      const operands = [...(node["expressions"] as Node[])];
      const last = operands.pop()!;
      for (const operand of operands) writer.code(lower(writer, operand));
      return lower(writer, last);
    }
    case "LogicalExpression":
      return logical(writer, node);
    case "ConditionalExpression":
      return conditional(writer, node);
    case "AssignmentExpression":
      return assignment(writer, node);
    case "ChainExpression":
      return chain(writer, node);
    case "CallExpression":
    case "NewExpression":
      return withOperands(writer, node, [...receiver(writer, node["callee"]), ...(node["arguments"] as Node[])]);
    case "TaggedTemplateExpression":
      return withOperands(writer, node, [...receiver(writer, node["tag"]), ...(node["quasi"].expressions as Node[])]);
    case "MemberExpression":
      return withOperands(writer, node, operandsOfMember(node));
    case "BinaryExpression":
      return withOperands(
        writer,
        node,
        [node["left"], node["right"]].slice(node["left"].type === "PrivateIdentifier" ? 1 : 0),
      );
    case "TemplateLiteral":
      return withOperands(writer, node, node["expressions"], "text");
    case "ArrayExpression":
      return withOperands(writer, node, node["elements"].filter(Boolean));
    case "ObjectExpression":
      return withOperands(writer, node, node["properties"].flatMap(operandsOfProperty), "object");
    case "UnaryExpression":
    case "UpdateExpression":
      return unary(writer, node);
    case "SpreadElement":
      return ["...", ...lower(writer, node["argument"])];
    case "ImportExpression":
      return withOperands(writer, node, [node["source"]]);
    default:
      throw new Refusal(node.start, "`await` is not supported in this place");
  }
}

/**
 * The kind of expression that the operands go into, which decides how each is converted before the next is evaluated.
 */
type Container = "list" | "text" | "object";

/**
 * The node's text, with `operands` cut at their awaits. They are listed in the order in which the node evaluates them.
 */
function withOperands(
  writer: StepWriter,
  node: Node,
  operands: readonly Node[],
  container: Container = "list",
): Piece[] {
  return render(writer, node, lowerAll(writer, operands, container));
}

function lowerAll(writer: StepWriter, operands: readonly Node[], container: Container = "list"): Map<Node, Piece[]> {
  const { waits } = writer.unit.storage.variables;
  const texts = new Map<Node, Piece[]>();
  const last = operands.findLastIndex((operand) => waits.has(operand));
  operands.forEach((operand, index) => {
    if (index > last || (index < last && isSteady(writer, operand))) return;
    // The slot stays unused, so that later slots have the names under which released versions have stored them.
    if (index < last && isMethod(writer, operand)) {
      writer.temporary(operand, "value");
      return;
    }
    const text = lower(writer, operand);
    texts.set(operand, index === last ? text : keepOperand(writer, operand, text, container));
  });
  return texts;
}

/**
 * Whether the operand is a method of the service, or a continuation. Such a function cannot be stored, and can be read
 * again after the await.
 */
function isMethod({ unit }: StepWriter, operand: Node): boolean {
  const written = bare(operand);
  const [receiver, other]: Node[] = written["callee"]?.property?.name === "bind" ? written["arguments"] : [];
  const node: Node = receiver?.type === "ThisExpression" && other === undefined ? written["callee"].object : written;
  if (node["object"]?.type !== "ThisExpression" || node["computed"] === true) return false;
  if (unit.methods.has(keyName(node["property"]))) return true;
  const call = unit.storage.variables.parents.get(operand);
  return call?.type === "CallExpression" && continuationArgument(unit.code, call) === operand;
}

/** Evaluates an operand now and keeps its value. */
function keepOperand(writer: StepWriter, node: Node, text: readonly Piece[], container: Container): Piece[] {
  if (node.type === "SpreadElement")
    return ["...", keep(writer, node, container === "object" ? ["{", ...text, "}"] : ["[", ...text, "]"], container)];
  // A template converts each value to a string before it evaluates the next one.
  return [
    keep(writer, node, container === "text" ? ["`${", ...text, "}`"] : text, container === "text" ? "text" : "value"),
  ];
}

/** Stores the value of `text`, the compiled form of `node`, in a temporary slot (a variable of the state machine). */
function keep(writer: StepWriter, node: Node, text: readonly Piece[], role = "value"): Piece {
  const slot = writer.temporary(node, role);
  writer.set(slot, text);
  return use(slot);
}

/**
 * The operands of a callee that are evaluated before the arguments. The method itself is not: it is read when it is
 * called.
 */
function receiver(writer: StepWriter, callee: Node): Node[] {
  const inner = bare(callee);
  if (inner.type === "Identifier" || inner.type === "Super") return [];
  if (inner.type !== "MemberExpression") return [callee];
  return operandsOfMember(inner).slice(isConstantPath(writer, inner["object"]) ? 1 : 0);
}

/**
 * Whether the node is a constant of the module or reached from one, such as `Math`, `z.string` or `Shop.registry`. It
 * may hold functions, so it is never kept.
 */
function isConstantPath(writer: StepWriter, node: Node): boolean {
  const inner = bare(node);
  if (inner.type === "MemberExpression") return inner["computed"] !== true && isConstantPath(writer, inner["object"]);
  return (
    inner.type === "Super" ||
    (inner.type === "Identifier" &&
      !writer.unit.storage.variables.meaning.has(inner) &&
      !writer.unit.changing.has(inner["name"]))
  );
}

function unary(writer: StepWriter, node: Node): Piece[] {
  const argument = bare(node["argument"]);
  if (node["operator"] === "delete" && argument.type === "ChainExpression")
    throw new Refusal(node.start, "`await` is not supported in `delete` with `?.`");
  const operands = argument.type === "MemberExpression" ? operandsOfMember(argument) : [node["argument"]];
  return withOperands(writer, node, operands);
}

function operandsOfMember({ object, property, computed }: Node): Node[] {
  return computed === true ? [object, property] : [object];
}

function operandsOfProperty(property: Node): Node[] {
  if (property.type === "SpreadElement") return [property];
  return property["computed"] === true ? [property["key"], property["value"]] : [property["value"]];
}

/** For each operator, the condition under which the right side is evaluated. */
const needsRight: Readonly<Record<string, (slot: Slot) => Piece[]>> = {
  "&&": (slot) => [use(slot)],
  "||": (slot) => ["!", use(slot)],
  "??": (slot) => [use(slot), "==null"],
};

function logical(writer: StepWriter, node: Node): Piece[] {
  const slot = writer.temporary(node, "value");
  writer.set(slot, lower(writer, node["left"]));
  writer.branch(needsRight[node["operator"] as string]!(slot), () => writer.set(slot, lower(writer, node["right"])));
  return [use(slot)];
}

function conditional(writer: StepWriter, node: Node): Piece[] {
  const slot = writer.temporary(node, "value");
  const choose = (branch: Node) => (): void => writer.set(slot, lower(writer, branch));
  writer.branch(lower(writer, node["test"]), choose(node["consequent"]), choose(node["alternate"]));
  return [use(slot)];
}

function assignment(writer: StepWriter, node: Node): Piece[] {
  const { waits } = writer.unit.storage.variables;
  const left = bare(node["left"]);
  const operator: string = node["operator"];
  if (left.type !== "Identifier" && left.type !== "MemberExpression") {
    if (waits.has(left)) throw new Refusal(left.start, "`await` is not supported inside a destructuring pattern");
    return ["(", ...render(writer, left), "=", ...lower(writer, node["right"]), ")"];
  }
  // Evaluate object and key first, then read the old value, then evaluate the right side.
  const operands = left.type === "Identifier" ? [] : operandsOfMember(left);
  const texts = new Map<Node, Piece[]>();
  const waitsLater = waits.has(node["right"]);
  const last = operands.findLastIndex((operand) => waits.has(operand));
  operands.forEach((operand, index) => {
    if (isSteady(writer, operand)) return;
    if (waitsLater || index < last) texts.set(operand, [keep(writer, operand, lower(writer, operand))]);
    else if (index === last) texts.set(operand, lower(writer, operand));
  });
  const target = (): Piece[] => (left.type === "Identifier" ? assigned(writer, left) : render(writer, left, texts));
  if (operator === "=") return ["(", ...target(), "=", ...lower(writer, node["right"]), ")"];
  if (!waitsLater) return ["(", ...target(), operator, ...lower(writer, node["right"]), ")"];
  const old = writer.temporary(left, "value");
  writer.set(old, left.type === "Identifier" ? render(writer, left) : target());
  const short = needsRight[operator.slice(0, -1)];
  if (short === undefined)
    return ["(", ...target(), "=", use(old), operator.slice(0, -1), "(", ...lower(writer, node["right"]), "))"];
  writer.branch(short(old), () => writer.set(old, [...target(), "=", ...lower(writer, node["right"])]));
  return [use(old)];
}

function assigned(writer: StepWriter, name: Node): Piece[] {
  const variable = writer.unit.storage.variables.meaning.get(name);
  return (variable && writer.reference(variable, false, name.start, true)) ?? [{ start: name.start, end: name.end }];
}

/**
 * An optional chain such as `a?.b(await c)`. If anything after its first link waits, it is evaluated link by link from
 * the left.
 */
function chain(writer: StepWriter, node: Node): Piece[] {
  const { waits } = writer.unit.storage.variables;
  const links: Node[] = [];
  for (let link: Node | undefined = node["expression"]; link !== undefined; link = chainNext(link)) links.unshift(link);
  const start = links[0]!;
  const waitsBehind = links.slice(1).some((link) => operandsOf(link).some((operand) => waits.has(operand)));
  if (!waitsBehind) return render(writer, node, new Map([[start, lower(writer, start)]]));
  const value = writer.temporary(node, "link");
  const end = writer.label();
  writer.set(value, lower(writer, start));
  for (let i = 1; i < links.length; i++) {
    const link = links[i]!;
    const next = links[i + 1];
    if (link["optional"] === true) leaveIfNone(writer, value, end);
    if (link.type === "CallExpression") {
      writer.set(value, [use(value), "(", ...list(writer, link["arguments"]), ")"]);
      continue;
    }
    const key = link["computed"] === true ? lower(writer, link["property"]) : undefined;
    const keptKey = key === undefined || next?.type !== "CallExpression" ? key : [keep(writer, link["property"], key)];
    const member: Piece[] =
      keptKey === undefined
        ? [".", { start: link["property"].start, end: link["property"].end }]
        : ["[", ...keptKey, "]"];
    if (next?.type !== "CallExpression") {
      writer.set(value, [use(value), ...member]);
      continue;
    }
    // The method is read when it is called, after the arguments.
    if (next["optional"] === true) leaveIfNone(writer, value, end, member);
    writer.set(value, [use(value), ...member, "(", ...list(writer, next["arguments"]), ")"]);
    i++;
  }
  writer.markLabel(end);
  return [use(value)];
}

function operandsOf(link: Node): Node[] {
  if (link.type === "CallExpression") return link["arguments"];
  return link["computed"] === true ? [link["property"]] : [];
}

function list(writer: StepWriter, nodes: readonly Node[]): Piece[] {
  const texts = lowerAll(writer, nodes);
  return commaList(nodes.map((node) => texts.get(node) ?? render(writer, node)));
}

/** Ends the chain with undefined if `value`, or its `member`, is null or undefined. */
function leaveIfNone(writer: StepWriter, value: Slot, end: Label, member: readonly Piece[] = []): void {
  const present = writer.label();
  writer.add("branch", [use(value), ...member, "!=null"], { to: present });
  writer.set(value, ["void 0"]);
  writer.jump(end);
  writer.markLabel(present);
}
