/**
 * The stamps of the lists in one source of a bundle that was built without our plugin. A minifier has rewritten their functions, so they
 * are stamped from the text in the source map.
 */
import { parseSync } from "oxc-parser";
import { MaceKenError } from "../../base/error.ts";
import type { Node } from "../text/ast.ts";
import { Lines } from "../text/lines.ts";
import { isTypeScript } from "../text/module-format.ts";
import { stripTypes } from "../text/strip-types.ts";
import { findListCalls, type ListCall, stampsOf, textOfStamp } from "./list-stamps.ts";

export class SourceStamps {
  readonly #lines: Lines;
  readonly #calls: readonly ListCall[];
  readonly #stamps: readonly (string | undefined)[];

  constructor(filename: string, text: string) {
    this.#lines = new Lines(text);
    this.#calls = findListCalls(parse(filename, text));
    const script = withoutTypes(filename, text);
    const stamps = [...stampsOf(parse("script.jsx", script)).values()];
    this.#stamps =
      stamps.length === this.#calls.length ? stamps.map((stamp) => stamp && textOfStamp(stamp, false)) : [];
  }

  /** The stamp of the call around this position. */
  at(line: number, column: number): string | undefined {
    const offset = this.#lines.offsetOf(line, column);
    return this.#stamps[this.#calls.findLastIndex(({ call }) => call.start <= offset && offset < call.end)];
  }
}

function parse(filename: string, text: string): Node {
  return parseSync(filename, text).program as unknown as Node;
}

/** Empty if the source has syntax that only its bundler knows. */
function withoutTypes(filename: string, text: string): string {
  try {
    return isTypeScript(filename) ? stripTypes(text, filename, "module").code : text;
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return "";
  }
}
