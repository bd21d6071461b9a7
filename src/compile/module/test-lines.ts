/**
 * Moves the calls of a compiled test file back to the lines that they have in the source. Unless Node is started with
 * --enable-source-maps, node:test reports a test at its position in the compiled text. Only white space and comments
 * change, and semicolons are added.
 */
import MagicString from "magic-string";
import { parseSync } from "oxc-parser";
import { forEachChild, isClass, type Node, type TextRange } from "../text/ast.ts";
import { Lines } from "../text/lines.ts";
import { composed, segmentsOf } from "../text/map-gaps.ts";
import type { ModuleFormat } from "../text/module-format.ts";
import type { CompiledModule } from "./compile-module.ts";
import { optionalMark } from "./optional-parameters.ts";

/** The statements whose semicolon may be left out at the end of a line. */
const withSemicolon =
  /^(?:(?:Expression|Return|Throw|Break|Continue|DoWhile|Debugger)Statement|(?:Variable|Import|Export\w+)Declaration|PropertyDefinition)$/;

interface Layout {
  /** Where statements begin that are a call, outside of classes. */
  readonly calls: number[];
  /** String and template literals, whose line breaks must stay. */
  readonly texts: TextRange[];
  /** Where a semicolon was left out. */
  readonly ends: Set<number>;
}

export function withCallsInPlace(compiled: CompiledModule, format: ModuleFormat): CompiledModule {
  const { code, map } = compiled;
  if (map === null) return compiled;
  const parsed = parseSync("script.js", code, { lang: "js", sourceType: format });
  if (parsed.errors.length > 0) return compiled;
  const { calls, texts, ends } = layoutOf(parsed.program as unknown as Node, code);
  const lines = new Lines(code);
  const segments = segmentsOf(map);
  const output = new MagicString(code);
  const comments: readonly TextRange[] = parsed.comments.filter(
    ({ start }) => (start > 0 || !code.startsWith("#!")) && !code.startsWith(optionalMark, start),
  );
  // A hashbang must keep its own line.
  let from = code.startsWith("#!") ? code.indexOf("\n") + 1 : 0;
  let line = lines.lineOf(from);
  for (const at of calls.sort((a, b) => a - b)) {
    const [ownLine, ownColumn] = lines.positionOf(at);
    const [, , wanted, column] = segments[ownLine]?.find(([each]) => each === ownColumn) ?? [];
    if (wanted === undefined) continue;
    const within = ({ start }: TextRange): boolean => start >= from && start < at;
    line += ownLine - lines.lineOf(from);
    if (line > wanted) {
      const dropped = comments.filter(within);
      const kept = texts.filter(within);
      for (const { start, end } of dropped) output.update(start, end, " ");
      for (let i = code.indexOf("\n", from); i >= 0 && i < at; i = code.indexOf("\n", i + 1)) {
        const holds = ({ start, end }: TextRange): boolean => start <= i && i < end;
        if (kept.some(holds)) continue;
        if (!dropped.some(holds))
          output.update(code[i - 1] === "\r" && !dropped.some(({ end }) => end === i) ? i - 1 : i, i + 1, " ");
        line--;
      }
    }
    if (line < wanted) output.appendLeft(at, "\n".repeat(wanted - line) + " ".repeat(column!));
    line = Math.max(line, wanted);
    from = at;
  }
  if (!output.hasChanged()) return compiled;
  for (const end of ends) output.prependLeft(end, ";");
  const { names, mappings } = output.generateMap({ hires: "boundary" });
  return { ...compiled, code: output.toString(), map: composed({ ...map, names, mappings }, map) };
}

function layoutOf(program: Node, code: string): Layout {
  const layout: Layout = { calls: [], texts: [], ends: new Set() };
  const visit = (node: Node, parent: Node, isInClass: boolean): void => {
    if (node.type === "Literal" || node.type === "TemplateElement") {
      layout.texts.push(node);
      return;
    }
    if (lacksSemicolon(node, parent, code)) layout.ends.add(node.end);
    if (node.type === "ExpressionStatement" && !isInClass) {
      const { type } = node["expression"]["argument"] ?? node["expression"];
      if (type === "CallExpression") layout.calls.push(node.start);
    }
    forEachChild(node, (child) => visit(child, node, isInClass || isClass(node)));
  };
  visit(program, program, false);
  return layout;
}

function lacksSemicolon(node: Node, parent: Node, code: string): boolean {
  if (!withSemicolon.test(node.type) || code[node.end - 1] === ";") return false;
  const isInHead = parent["init"] === node || parent["left"] === node;
  return !isInHead && node["declaration"]?.type.endsWith("Declaration") !== true;
}
