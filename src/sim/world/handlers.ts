/**
 * Lists the handlers of services: the methods that a turn can run. Needed to name those that never ran.
 */
import { classOfService } from "../../service/service-class.ts";
import { Service } from "../../service/service.ts";
import { findMethod } from "../../turn/running/continuation.ts";

/** Calls that take a method to run in a later turn, up to the end of the statement, and the methods among their arguments. */
const later = /\bturn\.(?:when|schedule|every|send)\([^;]*/g;
const passed = /[(,]\s*this\.(#?[\w$]+)\s*(?=[,)])/g;

/**
 * The messages of each service, and the methods that its class passes to `this.turn.when` and the like: `bank.transfer`.
 */
export function handlersOf(services: Iterable<readonly [name: string, service: object]>): ReadonlySet<string> {
  const found = new Set<string>();
  for (const [name, service] of services) {
    for (const method of Object.keys(classOfService(service).messages ?? {})) found.add(`${name}.${method}`);
    const prototypes = [...prototypesOf(service)];
    for (const { constructor } of prototypes)
      for (const [statement] of constructor.toString().matchAll(later))
        for (const [, method = ""] of statement.matchAll(passed))
          if (isMethod(service, prototypes, method)) found.add(`${name}.${method}`);
  }
  return found;
}

function* prototypesOf(service: object): Iterable<object> {
  for (
    let type = Object.getPrototypeOf(service) as object | null;
    type !== null && type !== Service.prototype;
    type = Object.getPrototypeOf(type) as object | null
  )
    yield type;
}

/** Without calling a getter. */
function isMethod(service: object, prototypes: readonly object[], name: string): boolean {
  if (name.startsWith("#")) return findMethod(service, name) !== undefined;
  return prototypes.some((each) => typeof Object.getOwnPropertyDescriptor(each, name)?.value === "function");
}
