/**
 * Finds the class and the methods of a service. A service that copies data from callers into itself may have any names as
 * its own, also `constructor` and those of its methods. Such data must not decide which messages it accepts.
 */
import { classOfInstance } from "../heap/classes/class-registry.ts";
import type { ServiceClass } from "./messages.ts";

export function classOfService(service: object): ServiceClass {
  // Data from callers are never functions, so a function here is the real constructor.
  const { constructor: found } = service as { readonly constructor: unknown };
  return (typeof found === "function" ? found : Object.getPrototypeOf(service).constructor) as ServiceClass;
}

export type Handler = (...args: unknown[]) => unknown;

/** The methods that a service may have for its start. */
export type HookName = "born" | "restarted" | "upgraded";

/** Undefined if the service has no such method. */
export function methodOf(service: object, name: string): Handler | undefined {
  let found = (service as Record<string, unknown>)[name];
  if (typeof found !== "function" && Object.hasOwn(service, name))
    found = Reflect.get(Object.getPrototypeOf(service) as object, name, service);
  return typeof found === "function" ? (found as Handler) : undefined;
}

/** The method called `name`, also a private one; undefined when the class has none. */
export function findMethod(service: object, name: string): Handler | undefined {
  if (name.startsWith("#")) {
    const chain = classOfInstance(service)?.chain ?? [];
    for (let i = chain.length - 1; i >= 0; i--) {
      const get = chain[i]!.info?.methods?.[name];
      if (get !== undefined) return get(service) as Handler;
    }
    return undefined;
  }
  if (name === "constructor") return undefined;
  return methodOf(service, name);
}
