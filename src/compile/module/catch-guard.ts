/**
 * Puts the catch guard around `try` statements. If the turn is aborted inside such a statement (async/aborted-turn.ts), its `catch`
 * and `finally` blocks run, and the guard then throws again, however they were left. A `try` statement with a durable `await` has been
 * cut into steps before, and async/aborted-calls.ts guards it.
 */
import { bare, type Node, nodesIn } from "../text/ast.ts";
import { importsOf, isCallOf } from "../text/maceken-imports.ts";
import type { ModuleState } from "../writes/module-state.ts";
import { ModuleNames } from "../awaits/module-names.ts";

// The guard needs no name of its module, and does nothing without the runtime, so a function's text still runs in a worker or a
// browser. lists/rebuild/list-identity.ts recognises both texts.
const catchGuardStart = '{const __macekenTry=typeof __macekenBarrier==="object"&&__macekenBarrier.g;try{';
const catchGuardEnd = "}finally{__macekenTry&&__macekenBarrier.t(__macekenTry)}}";

export class CatchGuard {
  readonly #state: ModuleState;
  readonly #stepError: string | undefined;
  /** They cannot wait, and their text identifies their list, also after a minifier has merged a guard with the code around it. */
  readonly #listFunctions: ReadonlySet<Node>;
  readonly #promiseExecutors = new Set<Node>();

  /** `stepError`: the parameter of the generated `catch` that takes a step's errors to the program's blocks. */
  constructor(state: ModuleState, program: Node, stepError: string | undefined) {
    this.#state = state;
    this.#stepError = stepError;
    this.#listFunctions = findListFunctions(program);
  }

  /** Call it before the arguments of the `new` expression are visited. */
  noteNew(node: Node): void {
    const [executor] = node["arguments"] as Node[];
    if (node["callee"].name === "Promise" && executor !== undefined) this.#promiseExecutors.add(bare(executor));
  }

  wrap(statement: Node): void {
    if (!this.#needsGuard(statement)) return;
    this.#state.edits.open(statement.start, catchGuardStart);
    this.#state.edits.close(statement.end, catchGuardEnd);
  }

  #needsGuard(statement: Node): boolean {
    const { functions } = this.#state;
    const inner = functions.at(-1)!.node;
    if (inner.type === "Program") return false;
    // An error would not reach their caller. It would reject a native promise, which no turn can await.
    if (inner["async"] === true || this.#promiseExecutors.has(inner)) return false;
    if (this.#stepError !== undefined && statement["handler"]?.param?.name === this.#stepError) return false;
    return !functions.some(({ node }) => this.#listFunctions.has(node));
  }
}

/** The functions that the module passes to `list`, if they are written in the call or declared at the top of the module. */
function findListFunctions(program: Node): Set<Node> {
  const found = new Set<Node>();
  const imports = importsOf(program, "list");
  if (imports.functions.size + imports.namespaces.size === 0) return found;
  const declared = new ModuleNames(program).functions;
  for (const call of nodesIn(program, (node) => isCallOf("list", node, imports) && node["arguments"].length > 0)) {
    const given = bare(call["arguments"][0]);
    found.add(declared.get(given["name"]) ?? given);
  }
  return found;
}
