/**
 * Lists the handlers of services: the methods that a turn can run. Needed to name those that never ran.
 */
import { splitHandler } from "../../base/service-key.ts";
import { classOfService } from "../../service/service-class.ts";
import { Service } from "../../service/service.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { ServiceClass } from "../../service/messages.ts";
import type { NodeState } from "../../turn/state/node-state.ts";

/**
 * `later` matches a call that takes a method to run in a later turn, up to the end of the statement. `passed` matches
 * the methods among its arguments.
 */
const later = /\bturn\.(?:when|schedule|every|send)\([^;]*/g;
const passed = /[(,]\s*this\.(#?[\w$]+)\s*(?=[,)])/g;

/**
 * The messages of each named service and each kind, and the methods that its class passes to `this.turn.when` and the like: `bank.transfer`,
 * `tickets.close`.
 */
export function handlersOf(state: NodeState, { kinds }: AppDefinition): string[] {
  const classes = [
    ...Array.from(state.services, ([name, service]) => [name, classOfService(service)] as const),
    ...Array.from(kinds.all, ([name, { type }]) => [name, type] as const),
  ];
  return classes.flatMap(([name, type]) => Array.from(methodsOf(type), (method) => `${name}.${method}`));
}

/** The name by which `handlersOf` lists a handler that has run. All keys of a kind count as one service. */
export function listedHandler(handler: string, { kinds }: AppDefinition): string {
  if (kinds.all.size === 0) return handler;
  const { service, method } = splitHandler(handler);
  const key = kinds.keyOf(service);
  return key === undefined ? handler : `${key.kind.name}.${method}`;
}

function methodsOf(type: ServiceClass): ReadonlySet<string> {
  const found = new Set(Object.keys(type.messages ?? {}));
  const prototypes = prototypesFrom(type.prototype);
  for (const { constructor } of prototypes)
    for (const [statement] of constructor.toString().matchAll(later))
      for (const [, method = ""] of statement.matchAll(passed)) if (isMethod(prototypes, method)) found.add(method);
  return found;
}

function prototypesFrom(prototype: object | null): object[] {
  if (prototype === null || prototype === Service.prototype) return [];
  return [prototype, ...prototypesFrom(Object.getPrototypeOf(prototype))];
}

/** Needs no instance, because a kind may have no key yet, and calls no getter. */
function isMethod(prototypes: readonly object[], name: string): boolean {
  if (!name.startsWith("#"))
    return prototypes.some((each) => typeof Object.getOwnPropertyDescriptor(each, name)?.value === "function");
  const chain = classOfInstance(Object.create(prototypes[0]!))?.chain ?? [];
  return chain.some(({ info }) => info?.methods?.[name] !== undefined);
}
