/**
 * What lies at module scope is not part of a node's state. So a turn may change a variable of a module, an object that it
 * holds, or a static field only if the program has declared it as volatile. Compiled functions ask here before each such
 * change, until they get true. This file also warns of an object that both the state and a module hold.
 */
import { MaceKenError } from "../base/error.ts";
import { builtInOf } from "../codec/built-in.ts";
import { runningHeap } from "./changes/barrier.ts";
import { classOf, classOfInstance } from "./classes/class-registry.ts";
import { namedObjects } from "./classes/constants.ts";
import { watchVolatileObjects } from "./classes/volatile.ts";
import type { Heap } from "./heap.ts";
import { isPersistent, shapeIn } from "./objects/mark.ts";

const reported = new Set<string>();

/** The volatile variables that turns of this process have changed, each with the stack of the first change. */
export const moduleWrites = new Map<string, Error>();

/** What `volatile` has made outside of turns. The compiler cannot see the declaration of a variable that a module imports. */
const volatileObjects = new WeakSet<object>();
watchVolatileObjects((object) => void (runningHeap() === undefined && volatileObjects.add(object)));

/** MaceKen's own tests watch their turns through variables, so their runner declares those of all its modules here. */
function isOfOwnTest(name: string): boolean {
  const start: unknown = Reflect.get(globalThis, Symbol.for("maceken.testModules"));
  return typeof start === "string" && name.startsWith(start);
}

/**
 * `isDeclared`: the compiler has seen `volatile` in the declaration. `object` is given if the write changes an object that
 * the variable reaches, and `root` is then the variable's value. `isCall`: the write is a call of a method such as `set`.
 */
export function noteModuleWrite(
  name: string,
  isDeclared: boolean,
  root?: unknown,
  object?: unknown,
  isCall?: boolean,
): boolean {
  if (runningHeap() === undefined) return false;
  if (isCall === undefined) return admit(name, isDeclared);
  if (typeof object !== "object" || object === null || shapeIn(object) !== undefined) return false;
  // The program does not expect other objects, such as a database client, to be stored, and their methods may do anything.
  const isData = isCall
    ? Array.isArray(object) || object instanceof Map || object instanceof Set
    : !(object instanceof RegExp) && (builtInOf(object) ?? classOfInstance(object)) !== undefined;
  if (!isData) return false;
  // A variable may hold a stored object, and what the turn adds to that has no mark yet.
  if (typeof root === "object" && root !== null && shapeIn(root) !== undefined) return false;
  return admit(name, isDeclared || volatileObjects.has(root as object) || volatileObjects.has(object));
}

/** `type` may also be an object in a variable of the module, which `noteModuleWrite` is asked about. */
export function noteStaticWrite(type: unknown, key: string, isDeclared: boolean): boolean {
  if (typeof type !== "function") return true;
  if (runningHeap() === undefined) return false;
  const record = classOf(type as never);
  return record !== undefined && admit(`${record.name}.${key}`, isDeclared);
}

function admit(name: string, isDeclared: boolean): true {
  if (!isDeclared && !isOfOwnTest(name))
    throw new MaceKenError(
      "MK_MODULE_WRITE",
      `a turn cannot change ${name}, which is not part of the state: a restart would set it back, and a Rejection would not undo the change`,
    );
  if (moduleWrites.has(name)) return true;
  // The model checker has turned stacks off.
  const errors = Error as { stackTraceLimit?: number | undefined };
  const { stackTraceLimit } = errors;
  errors.stackTraceLimit = 10;
  moduleWrites.set(name, new Error());
  errors.stackTraceLimit = stackTraceLimit;
  return true;
}

/** Reports objects that are part of the state and that the program also holds by name. Constants are not reported. */
export function noteSharedObjects(heap: Heap): void {
  for (const [name, object] of namedObjects()) {
    if (!isPersistent(object) || !heap.owns(object) || reported.has(name)) continue;
    reported.add(name);
    heap.note({
      message: `the object that ${name} holds is part of the state. After a restart there are two objects: === is false, and they do not change together. Compare the content, or make the object where it is stored. Constants can be shared: deeply frozen data, and instances of a class whose fields hold nothing that can change`,
    });
  }
}
