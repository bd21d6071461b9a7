/**
 * Makes the *terms* of one async function: hashes of its expressions and statements that leave out the names of
 * variables, of called functions and of fields of `this`, and list those names beside the hash (base/frame-class.ts). So a later version can
 * compare its code with this one after a rename.
 */
import type { CodeTerm, FlowHints } from "../../base/frame-class.ts";
import { contentHash } from "../../base/hash.ts";
import { bare, forEachChild, type Node, keyName } from "../text/ast.ts";
import type { Variable } from "../text/scopes.ts";
import { structureOf } from "../text/structure.ts";
import { isDurable } from "./async-storage.ts";
import { outlineOf, withoutTimeLimits } from "./await-calls.ts";
import type { Variables } from "./variables.ts";
import { FunctionIndex } from "../actions/activation.ts";

/** Fixed text, or code. */
export type TermPiece = string | Node;

export interface HashedCode {
  readonly term: CodeTerm;
  /** The variables that the code declares or assigns to, as indexes into `names`. */
  readonly writes: readonly number[];
}

export class CodeTerms {
  readonly names: string[] = [];
  readonly #indexes = new Map<Variable | string, number>();
  readonly #variables: Variables;
  /** The identifiers that name a called function or method, or a field of `this`, each with its entry in `names`. */
  readonly #members = new Map<Node, string>();

  constructor(variables: Variables) {
    this.#variables = variables;
  }

  /** Finds the callees and fields in some code. Call it before you ask for a term of that code. */
  addMembers(node: Node): void {
    forEachChild(node, (child) => this.addMembers(child));
    const property = propertyOf(node);
    if (property !== undefined && bare(node["object"]).type === "ThisExpression")
      this.#members.set(property, `.${keyName(property)}`);
    const callee = node.type === "CallExpression" ? bare(node["callee"]) : undefined;
    const name = callee?.type === "Identifier" ? callee : callee && propertyOf(callee);
    if (name !== undefined) this.#members.set(name, `${keyName(name)}()`);
  }

  indexOf(name: Variable | string): number {
    return this.#indexes.getOrInsertComputed(
      name,
      () => this.names.push(typeof name === "string" ? name : name.field) - 1,
    );
  }

  /** Time limits do not count. */
  of(...pieces: readonly TermPiece[]): HashedCode {
    const found: Node[] = [];
    const texts = pieces.map((each) => (typeof each === "string" ? each : this.#text(withoutTimeLimits(each), found)));
    const { meaning, written } = this.#variables;
    const writes = found.flatMap((name) => {
      const variable = meaning.get(name);
      return variable !== undefined && (written.has(name) || variable.declaration === name) ? [variable] : [];
    });
    return { term: this.#term(texts.join(" "), found), writes: writes.map((each) => this.indexOf(each)) };
  }

  withTimeLimits(node: Node): CodeTerm {
    const found: Node[] = [];
    const text = this.#text(node, found);
    return this.#term(text, found);
  }

  /** The term of an awaited call without its arguments. */
  ofCall(node: Node): CodeTerm {
    const found: Node[] = [];
    const textOf = (inner: Node): string => this.#text(inner, found);
    const memberName = (key: Node): string => (this.#members.has(key) ? textOf(key) : keyName(key));
    const text = outlineOf(withoutTimeLimits(node), textOf, memberName);
    return this.#term(text, found);
  }

  /** The structure of the whole function, with a dictionary, in which the names can be exchanged. */
  dictionaryText(outermost: Node): Pick<FlowHints, "words" | "text"> {
    const found: Node[] = [];
    const structure = structureOf(outermost, (node) => this.#takeName(node, found));
    const words = new Map<string | number, number>();
    let count = 0;
    const text = structure.match(/"(?:[^"\\]|\\.)*"|…|.[^"…(]*/gs)!.map((piece) => {
      const name = piece === "…" ? found[count++] : undefined;
      const word = name === undefined ? piece : this.#indexOfName(name);
      return words.getOrInsert(word, words.size);
    });
    return { words: [...words.keys()], text };
  }

  /** Adds the identifiers that the text leaves out to `found`. */
  #text(root: Node, found: Node[]): string {
    return structureOf(root, (node) => this.#takeName(node, found) || isDurable(node), "long");
  }

  /** Adds the node to `found` if it names a variable, a callee or a field, and returns whether it does. */
  #takeName(node: Node, found: Node[]): boolean {
    const isName = this.#variables.meaning.has(node) || this.#members.has(node);
    if (isName) found.push(node);
    return isName;
  }

  #indexOfName(name: Node): number {
    return this.indexOf(this.#variables.meaning.get(name) ?? this.#members.get(name)!);
  }

  #term(text: string, found: readonly Node[]): CodeTerm {
    const indexes = found.map((name) => this.#indexOfName(name));
    return [contentHash(text).slice(0, 8), ...indexes];
  }
}

/** Returns `b` for `a.b`. */
function propertyOf(node: Node): Node | undefined {
  return node.type === "MemberExpression" && node["computed"] !== true ? node["property"] : undefined;
}

const namelessHashes = new WeakMap<Node, string>();

/** A hash of a function that stays the same if it or its variables are renamed. */
export function namelessHashOf(fn: Node): string {
  return namelessHashes.getOrInsertComputed(fn, () => {
    const { parents, meaning, all } = FunctionIndex.of(fn);
    const names = new Set(parents.keys().filter((node) => meaning.has(node)));
    const structure = structureOf(fn, (node) => node === fn["id"] || names.has(node), "long");
    return contentHash(`${structure} ${Array.from(names, (name) => all.indexOf(meaning.get(name)!))}`).slice(0, 12);
  });
}

/** A condition in a form that it shares with its negation. */
export interface NormalCondition {
  readonly pieces: readonly TermPiece[];
  readonly isNegated: boolean;
}

/** For each comparison, the operator of its normal form, whether that is negated, and whether the operands change sides. */
const comparisons: Readonly<Record<string, readonly [operator: string, isNegated: boolean, isMirrored: boolean]>> = {
  "===": ["===", false, false],
  "!==": ["===", true, false],
  "==": ["==", false, false],
  "!=": ["==", true, false],
  "<": ["<", false, false],
  ">=": ["<", true, false],
  ">": ["<", false, true],
  "<=": ["<", true, true],
};

/** Removes `!`, turns comparisons round, and applies De Morgan's laws, as a person does who inverts an `if`. */
export function normalCondition(written: Node): NormalCondition {
  const node = bare(written);
  const { operator, left, right } = node;
  if (operator === "!") {
    const { pieces, isNegated } = normalCondition(node["argument"]);
    return { pieces, isNegated: !isNegated };
  }
  if (operator === "&&" || operator === "||") {
    const isNegated = operator === "||";
    const operands = [left, right].map(normalCondition);
    const pieces = operands.flatMap((each) => [each.isNegated === isNegated ? "" : "!", ...each.pieces]);
    return { pieces: ["&&", ...pieces], isNegated };
  }
  const comparison = comparisons[operator];
  if (comparison === undefined) return { pieces: [node], isNegated: false };
  const [normal, isNegated, isMirrored] = comparison;
  return { pieces: isMirrored ? [normal, right, left] : [normal, left, right], isNegated };
}
