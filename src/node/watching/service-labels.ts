/** The names under which metrics and traces count services. Callers choose keys, so a key as a label would have unbounded cardinality. */
import { splitHandler } from "../../base/service-key.ts";
import type { AppDefinition } from "../../service/app.ts";

/** Returns the name of the key's kind or the name of a named service. */
export function labelOf(app: AppDefinition, service: string): string {
  if (!app.hasKeys) return service;
  return app.kinds.kindOf(service)?.name ?? service;
}

/** The keys of a kind run the same code, so their handlers of one name share a label, such as `orders.place`. */
export function handlerLabelOf(app: AppDefinition, handler: string): string {
  const { service, method } = splitHandler(handler);
  return service === "" ? handler : `${labelOf(app, service)}.${method}`;
}
