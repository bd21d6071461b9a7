/**
 * Recognises names that a minifier has chosen. The next build may give them to other classes and fields, so nothing can
 * be stored under them. A module counts as minified only if both its white space and its variable names suggest it: a
 * class `A` that somebody wrote is left alone.
 */
import { forEachChild, type Node, type TextRange, isFunction, namesIn, privateMembers, nodesIn } from "../text/ast.ts";
import { classNamesOf } from "./class-names.ts";

interface BundledClass {
  readonly definition: Node;
  /** The name under which the text alone would register the class. */
  readonly written: string;
  /**
   * The name that the text gives to the class. Undefined if a minifier has chosen it, or if it depends on the class's
   * position in the bundle.
   */
  readonly name: string | undefined;
  /** Private members whose names a minifier has chosen, without "#". */
  readonly privates: readonly string[];
}

/** Minifiers number their names: `a`, `b`, …, `aa`. No scope of a bundle needs more than three letters. */
function isShort(name: string): boolean {
  return name.length <= 3;
}

/** All classes of the module, in the order of the text. */
export function bundledClasses(
  code: string,
  program: Node,
  classPath: string,
  comments: () => readonly TextRange[],
): readonly BundledClass[] {
  const classes = [...classNamesOf(program, code, classPath)].map(([definition, { name }]) => ({
    definition,
    written: name,
  }));
  if (!classes.some(({ definition }) => isDense(code, definition, comments())) || !hasShortNames(code, program))
    return classes.map((each) => ({ ...each, name: each.written, privates: [] }));
  const known = classes.map(({ definition, written }) => keptName(definition) ?? written.replace(/~\d+$/, ""));
  return classes.map(({ definition, written }, i) => {
    const name = known[i]!;
    // The order of modules in a bundle changes, so nothing else tells two classes with one name apart.
    const isOwn =
      !isShort(name) && !/^default$|(?:^|\.)anonymous/.test(name) && known.indexOf(name) === known.lastIndexOf(name);
    return {
      definition,
      written,
      name: isOwn ? name : undefined,
      privates: privateMembers(definition)
        .map(({ key }) => key.name as string)
        .filter(isShort),
    };
  });
}

/** esbuild's `keepNames` puts `static{f(this,"Order")}` into classes. */
function keptName(definition: Node): string | undefined {
  for (const member of definition["body"].body as Node[]) {
    const [only, ...others] = member.type === "StaticBlock" ? (member["body"] as Node[]) : [];
    const call: Node | undefined = only?.["expression"];
    if (others.length > 0 || call?.type !== "CallExpression") continue;
    const [self, name] = call["arguments"] as Node[];
    if (self?.type === "ThisExpression" && name?.type === "Literal" && typeof name["value"] === "string")
      return name["value"];
  }
  return undefined;
}

/** Whether the text of the class has no removable white space. */
function isDense(code: string, node: Node, comments: readonly TextRange[]): boolean {
  // This quick test settles nearly every hand-written class.
  if (/\s/.test(code[node["body"].start - 1]!)) return false;
  const skipped: TextRange[] = comments.filter(({ start, end }) => node.start < start && end < node.end);
  skipped.push(...nodesIn(node, ({ type }) => type === "Literal" || type === "TemplateElement"));
  let text = "";
  let from = node.start;
  for (const { start, end } of skipped.sort((a, b) => a.start - b.start)) {
    text += `${code.slice(from, start)}0`;
    from = end;
  }
  text += code.slice(from, node.end);
  return !/[^\w$\n][ \t]+(?![+\-/])|[ \t]+[^\w$#+\-/\\\s]|\n[ \t]/.test(text);
}

/**
 * Whether the variables of functions have short names, and imports have got some. Names at the top level do not count:
 * some minifiers keep them, and a banner may stand there.
 */
function hasShortNames(code: string, program: Node): boolean {
  let short = 0;
  let long = 0;
  const count = (name: Node): void => {
    if (isShort(name["name"])) short++;
    else long++;
  };
  const visit = (node: Node, isInner: boolean): void => {
    if (isFunction(node)) for (const parameter of node["params"] as Node[]) namesIn(parameter).forEach(count);
    else if (isInner && node.type === "VariableDeclarator") namesIn(node["id"]).forEach(count);
    const inner = isInner || isFunction(node);
    forEachChild(node, (child) => visit(child, inner));
  };
  visit(program, false);
  for (const statement of program["body"] as Node[]) {
    if (
      statement.type !== "ImportDeclaration" ||
      !/^import[{*"'\w]/.test(code.slice(statement.start, statement.start + 7))
    )
      continue;
    for (const { imported, local } of statement["specifiers"] as Node[]) {
      if (imported === undefined || imported.name !== local.name) short++;
      else if (!isShort(local.name)) return false;
    }
  }
  return short > 0 && long * 20 <= short;
}
