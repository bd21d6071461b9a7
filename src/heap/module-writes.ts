/**
 * Warns where the program seems to expect that what lies at module scope is part of a node's state: a turn changes a
 * variable of a module, an object that it holds, or a static field; or such an object is part of the state, too, and
 * will be two objects after a restart. Each variable is reported once in a process. Compiled functions call this before
 * a change, until it returns true.
 */
import { builtInOf } from "../codec/built-in.ts";
import { runningHeap } from "./changes/barrier.ts";
import { classOf, classOfInstance } from "./classes/class-registry.ts";
import { namedObjects } from "./classes/constants.ts";
import type { Heap } from "./heap.ts";
import { isPersistent, shapeIn } from "./objects/mark.ts";

const reported = new Set<string>();

/** The variables that turns of this process have changed, each with the stack of the first change. */
export const moduleWrites = new Map<string, Error>();

/** `object` is given if the write changes the object that the variable holds, and not the variable itself. */
export function noteModuleWrite(name: string, object?: unknown): boolean {
  const heap = runningHeap();
  if (heap === undefined) return false;
  if (object === undefined) return report(name);
  // The program does not expect other objects, such as a database client, to be stored.
  if (typeof object !== "object" || object === null || shapeIn(object) !== undefined) return false;
  return builtInOf(object) !== undefined || classOfInstance(object) !== undefined ? report(name) : false;
}

export function noteStaticWrite(type: unknown, key: string): boolean {
  if (typeof type !== "function") return true;
  if (runningHeap() === undefined) return false;
  return report(`${classOf(type as never)?.name ?? type.name}.${key}`);
}

function report(name: string): true {
  if (reported.has(name)) return true;
  reported.add(name);
  // The model checker has turned stacks off.
  const errors = Error as { stackTraceLimit?: number | undefined };
  const { stackTraceLimit } = errors;
  errors.stackTraceLimit = 10;
  const location = new Error();
  errors.stackTraceLimit = stackTraceLimit;
  moduleWrites.set(name, location);
  runningHeap()!.note({
    message: `${name} is changed by a turn, but is not part of the state: a restart sets it back, and a Rejection does not undo the change. Keep it in a field of a service. If it is only a cache or a connection, put "cache" into its name, which ends this warning`,
    fields: {
      // Lazy, because the engine resolves the location through source maps, which would make the turn slow.
      get at() {
        return callerOf(location.stack ?? "");
      },
    },
  });
  return true;
}

/** The first line of a stack that is not in this file. */
function callerOf(stack: string): string | undefined {
  const [, , , line = ""] = stack.split("\n");
  return /(?:file:\/\/)?([^()\s]+:\d+:\d+)\)?$/.exec(line)?.[1];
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
