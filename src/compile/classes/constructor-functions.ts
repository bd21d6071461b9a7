/**
 * Finds classes that are written without `class`: functions that are called with `new` or have methods on their
 * prototype, and objects that `Object.create` makes others from. Their names are given to the heap with a function that
 * returns them. The heap calls it when the program has loaded, because prototypes are often replaced while it loads.
 *
 * Only declarations at the top level, or in a function that wraps a module or class, count. Any other function may run
 * several times, and would then create several classes with the same name.
 */
import { bare, isFunction, type Node } from "../text/ast.ts";

/** Each alternative begins at the start of a name, so that a long text of letters and digits is read only once. */
const uses = /\bnew\s+([\w$]+)|(?<![\w$])([\w$]+)\s*\.\s*prototype\b|\bObject\.create\(\s*([\w$]+)\s*[,)]/g;

/** Names in a text with longer lines than this come from a minifier, and change with each build. */
const maxLineLength = 500;

export class ConstructorFunctions {
  readonly #functions = new Set<string>();
  readonly #prototypes = new Set<string>();
  /** Functions that are called where they are written, or given to such a function. */
  readonly #wrappers = new Set<Node>();

  constructor(code: string) {
    if (code.length > maxLineLength * (code.split("\n").length + 1)) return;
    for (const [, constructed, extended, copied] of code.matchAll(uses)) {
      if (copied !== undefined) this.#prototypes.add(copied);
      else this.#functions.add((constructed ?? extended)!);
    }
  }

  /** `scope`: the function or module that contains the call. Call it before visiting what the call contains. */
  noteCall({ callee, arguments: given }: Node, scope: Node): void {
    if (!this.#runsOnce(scope)) return;
    const called = bare(callee.type === "MemberExpression" ? callee.object : callee);
    if (!isFunction(called)) return;
    this.#wrappers.add(called);
    for (const argument of given as Node[]) this.#wrappers.add(bare(argument));
  }

  /**
   * The names of the constructor functions and prototypes that a module or function declares at the top level of its
   * body.
   */
  declaredIn(scope: Node): string[] {
    const names: string[] = [];
    const statements: unknown = scope.type === "Program" ? scope["body"] : scope["body"]["body"];
    if (this.#functions.size + this.#prototypes.size === 0 || !Array.isArray(statements)) return names;
    if (!this.#runsOnce(scope)) return names;
    for (const statement of statements as Node[]) {
      const declaration: Node = statement["declaration"] ?? statement;
      if (declaration.type === "FunctionDeclaration") {
        if (this.#isConstructor(declaration, declaration["id"]?.name)) names.push(declaration["id"].name);
      } else if (declaration.type === "VariableDeclaration")
        for (const { id, init } of declaration["declarations"] as Node[])
          if (id.type === "Identifier" && init !== null && this.#isClassLike(bare(init), id.name)) names.push(id.name);
    }
    return names;
  }

  #runsOnce(scope: Node): boolean {
    return scope.type === "Program" || this.#wrappers.has(scope);
  }

  /** Whether a variable with this initial value is a constructor function or a prototype. */
  #isClassLike(value: Node, name: string): boolean {
    if (value.type === "FunctionExpression") return this.#isConstructor(value, name);
    const isObject = value.type === "ObjectExpression" || value["callee"]?.object?.name === "Object";
    return isObject && this.#prototypes.has(name);
  }

  #isConstructor(definition: Node, name: string | undefined): boolean {
    return name !== undefined && this.#functions.has(name) && !definition["async"] && !definition["generator"];
  }
}
