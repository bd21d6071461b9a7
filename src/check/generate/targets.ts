/**
 * Decides which services a generated model calls, and with which keys. A target is one named service, or all keyed services
 * of an app. No other file of this folder knows how keys become the names of services.
 */
import { nameOfKey } from "../../base/service-key.ts";
import { AppDefinition } from "../../service/app.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService } from "../../service/service-class.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { firstParameterName } from "./sources.ts";
import { type Hints, type SeenValue, stringsFor } from "./values.ts";
import { Workbench } from "./workbench.ts";

export interface CallTarget {
  readonly node: string;
  /** The name of the service, or `*` for keyed services. */
  readonly label: string;
  readonly type: ServiceClass;
  /** Only keyed services have this field. */
  readonly keyed?: {
    /** The name of the key's parameter, which suggests values as that of any other parameter does. */
    readonly parameter: string;
    /** The names of the app's named services, which no key can have. */
    readonly reserved: readonly string[];
  };
}

const maxKeys = 3;

/** Errors: MK_START_FAILED. */
export function targetsOf(node: string, app: AppDefinition): CallTarget[] {
  const { perKey, factories, effects } = app;
  if (perKey === undefined) return classesOf(node, app).map(([label, type]) => ({ node, label, type }));
  // A keyed service does not exist before its first call. To learn its class, one is created as a named service.
  let key = "a";
  while (factories.has(key)) key += "a";
  const withExample = new AppDefinition(app, new Map([...factories, [key, () => perKey(key)]]), effects);
  const keyed = { parameter: firstParameterName(perKey), reserved: [...factories.keys()] };
  return classesOf(node, withExample).map(([name, type]) =>
    factories.has(name) ? { node, label: name, type } : { node, label: "*", type, keyed },
  );
}

function classesOf(node: string, app: AppDefinition): [service: string, type: ServiceClass][] {
  const bench = new Workbench([{ name: node, app }], {});
  const services = [...bench.nodeStates(bench.first)[0]!.state.services];
  bench.model.release();
  return services.map(([name, service]) => [name, classOfService(service)]);
}

/** The names of the services to call, the most promising first. */
export function servicesToCall({ label, keyed }: CallTarget, hints: Hints): string[] {
  if (keyed === undefined) return [label];
  return stringsFor(keyed.parameter, { ...hints, literals: [] })
    .filter((key) => !keyed.reserved.includes(key))
    .slice(0, maxKeys)
    .flatMap((key) => nameOfKey(key) ?? []);
}

export function isTargetOf({ node, label, keyed }: CallTarget, call: ClientCall): boolean {
  if (call.node !== node) return false;
  return keyed === undefined ? call.service === label : !keyed.reserved.includes(call.service);
}

/** The key that a call addresses, or undefined if the target is a named service. */
export function keyOfCall({ keyed }: CallTarget, call: ClientCall): SeenValue | undefined {
  return keyed === undefined ? undefined : { where: keyed.parameter, value: call.service };
}

/** The same call for another key, or undefined if that key is reserved. A call of a named service stays as it is. */
export function callWithKey({ keyed }: CallTarget, call: ClientCall, key: string): ClientCall | undefined {
  if (keyed === undefined) return call;
  return keyed.reserved.includes(key) ? undefined : { ...call, service: nameOfKey(key) ?? call.service };
}

/** Removes the key from the name of a column (facts.ts), so that the same change under two keys counts as one behaviour. */
export function columnWithoutKey({ keyed }: CallTarget, column: string): string {
  return keyed === undefined ? column : column.replace(/\/[^.]*/, "");
}
