/**
 * The state of one module while the barrier is written into it: names, the functions around the current node, optional
 * chains, edits. Also has the few kinds of rewriting that all writes share. To *touch* an object is to call the write
 * barrier for it before a write. module/barrier.ts and the files here decide which nodes are rewritten.
 */
import { bare, chainNext, isClass, isFunction, type Node, suspends } from "../text/ast.ts";
import type { Refusal } from "../text/compile-error.ts";
import type { Edit, Edits } from "../text/edits.ts";
import { type PreludeNames, type RuntimeName, chooseNames } from "./prelude.ts";
import type { CodeWarning } from "../text/warnings.ts";

/** One function, or the module itself, with its temporaries. */
interface FunctionState {
  readonly node: Node;
  readonly maySuspend: boolean;
  readonly temporaries: string[];
}

/** The section of an optional chain to which a node belongs. */
export interface ChainRegion {
  readonly start: number;
  readonly end: number;
}

/**
 * The text that replaces an optional link where its chain was cut. Several objects after one link may need touching: the
 * chain is cut once, and each object adds its wrapping to `head`.
 */
export interface ChainCut {
  readonly replacement: Edit;
  head: string;
  upToKey: string;
}

export class ModuleState {
  readonly code: string;
  readonly format: "module" | "commonjs";
  readonly edits: Edits;
  readonly names: PreludeNames;
  readonly used = new Set<RuntimeName>();
  readonly regions = new Map<Node, ChainRegion>();
  /** Optional links where a chain has been cut (optional-chains.ts). */
  readonly cuts = new Map<Node, ChainCut>();
  /** Starts of expression statements: text inserted there must not begin with a parenthesis. */
  readonly statementStarts = new Set<number>();
  readonly functions: FunctionState[] = [];
  readonly warnings: CodeWarning[] = [];
  usesSharedTemporary = false;
  /** The first mistake for which a module of the program is refused. A library or a retired module may never come to it. */
  refusal: Refusal | undefined;
  /** Whether the innermost class is known to be a service. */
  isInService = false;
  #temporaries = 0;

  constructor(code: string, format: "module" | "commonjs", edits: Edits) {
    this.code = code;
    this.format = format;
    this.edits = edits;
    this.names = chooseNames(code);
  }

  /** The local name of a member of the runtime; asking for it makes the prelude import it. */
  use(name: RuntimeName): string {
    this.used.add(name);
    return this.names[name];
  }

  /**
   * One variable for the whole module. It is read immediately after it is set, before any other code of the program can
   * run.
   */
  shared(): string {
    this.usesSharedTemporary = true;
    return this.names.t;
  }

  /** A variable that is undefined at first. By default the current function has it, for values that are needed after an await or a yield. */
  temporary(owner: FunctionState = this.functions.at(-1)!): string {
    const name = `${this.names.t}${++this.#temporaries}`;
    owner.temporaries.push(name);
    return name;
  }

  suspends(node: Node): boolean {
    return this.functions.at(-1)?.maySuspend === true && suspends(node);
  }

  /** `node` -> `before node after`. */
  wrap(node: Node, before: string, after = ")"): void {
    this.edits.open(node.start, before);
    this.edits.close(node.end, after);
  }

  /**
   * Like `wrap`, for text that begins with a parenthesis. After a line without a semicolon, such text would become a
   * call.
   */
  wrapParenthesised(node: Node, before: string): void {
    this.separateStatement(node.start);
    this.wrap(node, before);
  }

  /** Call it before inserting a parenthesis at `at`, which may be where a statement begins. */
  separateStatement(at: number): void {
    if (this.statementStarts.has(at) && !this.edits.opensAt(at)) this.edits.open(at, "0,");
  }

  /** Evaluates `node`, then `touch`, and returns the value of `node`: for touches that must come after an await. */
  touchAfter(node: Node, touch: string): void {
    if (node.type === "SpreadElement") return this.touchAfter(node["argument"], touch);
    const shared = this.shared();
    const inner = bare(node);
    // `t = class {}` would give the class the name "t"; `t = (0, class {})` does not.
    const begin = isFunction(inner) || isClass(inner) ? "(0," : "(";
    this.wrap(node, `(${shared}=${begin}`, `),${touch},${shared})`);
  }

  /** Called at a ChainExpression. Calling it twice does no harm. */
  enterChain(chain: Node): void {
    const first: Node = chain["expression"];
    if (!this.regions.has(first)) this.setRegion(first, { start: chain.start, end: chain.end });
  }

  /** Records that `node` and the links to its left belong to `region`. */
  setRegion(node: Node, region: ChainRegion): void {
    for (let link: Node | undefined = node; link !== undefined; link = chainNext(link)) this.regions.set(link, region);
  }
}
