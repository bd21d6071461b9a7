/**
 * Finds the keys of kinds in the states of nodes, for tests and for the properties of worlds. Only reads.
 *
 * A *key* is one instance of a keyed service, and a *kind* is a declared class of keys, such as the tickets of an
 * organisation. The *stored name* of a key is its name in the node's tables.
 */
import { isPathName, keyOfName } from "../../base/service-key.ts";
import type { AppDefinition } from "../../service/app.ts";
import { erasureOf } from "../../turn/state/erasures.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { everyService, findAnyService } from "./whole-state.ts";

export type FoundService = readonly [name: string, service: object];

/** The service with this stored name. A key counts as gone from the turn that erases its owner, although it is removed later. */
export function visibleService(state: NodeState, { kinds }: AppDefinition, name: string): object | undefined {
  return erasureOf(state, kinds, name) === undefined ? findAnyService(state, name) : undefined;
}

/** The keys of the kind with this name, or else the one service with this name. */
export function servicesCalled(state: NodeState, app: AppDefinition, name: string): FoundService[] {
  const kind = app.kinds.all.get(name);
  const found: FoundService[] = [];
  for (const stored of kind === undefined ? [name] : Array.from(everyService(state), ([each]) => each)) {
    if (kind !== undefined && app.kinds.keyOf(stored)?.kind !== kind) continue;
    const service = visibleService(state, app, stored);
    if (service !== undefined) found.push([stored, service]);
  }
  return found;
}

/**
 * Sorts services by their stored names, and keeps the order of equal names. The order in a node's table depends on its history and on
 * its parts, so a property must not see it.
 */
export function inOrderOfNames(found: readonly FoundService[]): object[] {
  return found.toSorted(([a], [b]) => (a < b ? -1 : a === b ? 0 : 1)).map(([, service]) => service);
}

/** What a client outside of the node calls the service with this stored name. It is the inverse of `AppDefinition.nameOf`. */
export function askedName(app: AppDefinition, stored: string): string {
  return app.isKeyed(stored) && !isPathName(stored) ? (keyOfName(stored) ?? stored) : stored;
}

/** The tables of services and of rows. Their keys are stored names, and no turn depends on the order of their entries. */
export function tablesByKeyName({ keyed, lists }: NodeState): object[] {
  const tables: object[] = keyed === undefined ? [] : [keyed];
  for (const { rows, copies } of lists?.values() ?? [])
    tables.push(rows, ...Array.from(copies?.values() ?? [], (copy) => copy.rows));
  return tables;
}
