/**
 * Names the classes of one source as the compiler would if it compiled that source. For bundles whose map contains the
 * sources.
 */
import { extname } from "node:path";
import { parseSync } from "oxc-parser";
import { forEachChild, type Node } from "../text/ast.ts";
import { Lines } from "../text/lines.ts";
import { type ClassName, classNamesOf } from "./class-names.ts";

interface OriginalClass {
  /** Where its declaration begins, with `export` and decorators. */
  readonly start: number;
  readonly end: number;
  readonly name: ClassName;
}

export class OriginalClasses {
  readonly #text: string;
  readonly #lines: Lines;
  readonly #classes: OriginalClass[] = [];

  constructor(filename: string, text: string) {
    this.#text = text;
    this.#lines = new Lines(text);
    const lang = /^\.[cm]?ts$/.test(extname(filename)) ? "ts" : filename.endsWith(".jsx") ? "jsx" : "tsx";
    const program = parseSync(filename, text, { lang }).program as unknown as Node;
    const names = classNamesOf(program, text, "");
    const visit = (node: Node, start: number): void => {
      const name = names.get(node);
      if (name !== undefined)
        this.#classes.push({
          start: Math.min(start, ...(node["decorators"] as Node[]).map((each) => each.start)),
          end: node.end,
          name,
        });
      const isExport = node.type === "ExportNamedDeclaration" || node.type === "ExportDefaultDeclaration";
      forEachChild(node, (child) => visit(child, isExport ? node.start : child.start));
    };
    if (names.size > 0) visit(program, 0);
  }

  /** The name of the innermost class around a place. */
  nameAt(line: number, column: number): ClassName | undefined {
    const at = this.#lines.offsetOf(line, column);
    // Outer classes come first.
    return this.#classes.findLast(({ start, end }) => start <= at && at < end)?.name;
  }

  /** The private name, without "#", of the class member that begins at a place. */
  privateAt(line: number, column: number): string | undefined {
    const text = this.#text.slice(this.#lines.offsetOf(line, column));
    return /^(?:(?:static|async|get|set|\*)\s*)*#([\p{ID_Continue}$]+)/u.exec(text)?.[1];
  }
}
