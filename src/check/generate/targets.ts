/**
 * Decides which services a generated model calls, and with which keys. A target is one named service, or one kind of keys.
 * No other file of this folder knows how keys become the names of services.
 */
import { maxKeyLength } from "../../base/service-key.ts";
import { AppDefinition } from "../../service/app.ts";
import type { KindDefinition, KindKey } from "../../service/kinds.ts";
import { entryOf } from "../../service/message-table.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService } from "../../service/service-class.ts";
import { servicesCalled } from "../../sim/world/keys-of-kinds.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { type Hints, noHints, type SeenValue, stringsFor } from "./values.ts";
import { Workbench } from "./workbench.ts";

export interface CallTarget {
  readonly node: string;
  readonly app: AppDefinition;
  /** The name of the service. For keys, it is their path with a star in place of each parameter. */
  readonly label: string;
  readonly type: ServiceClass;
  readonly kind?: KindDefinition;
}

const maxKeys = 3;
/** Of the keys of a kind that are called in one state, at most this many exist already. */
const maxExistingKeys = 2;

/** Owners come before the kinds below them, so that seed states are filled in that order. Errors: MK_START_FAILED. */
export function targetsOf(node: string, app: AppDefinition): CallTarget[] {
  const ofKinds = Array.from(app.kinds.all.values(), (kind): CallTarget => {
    const label = kind.path.replaceAll(/:[^/]+/g, "*");
    return { node, app, label, type: kind.type, kind };
  });
  return [...classesOf(node, app).map(([label, type]) => ({ node, app, label, type })), ...ofKinds];
}

function classesOf(node: string, app: AppDefinition): [service: string, type: ServiceClass][] {
  const bench = new Workbench([{ name: node, app }], {});
  const services = [...bench.nodeStates(bench.first)[0]!.state.services];
  bench.model.release();
  return services.map(([name, service]) => [name, classOfService(service)]);
}

/** The keys of a kind that exist in a state, in the order of their names. */
function existingKeys(state: NodeState, app: AppDefinition, kind: KindDefinition): KindKey[] {
  const names = servicesCalled(state, app, kind.name).map(([name]) => name);
  return names.sort().map((name) => app.kinds.keyOf(name)!);
}

/** The last parameters of some existing keys of each kind. A handler may take one as an argument, such as the ID of a ticket. */
export function keysAsHints(state: NodeState, app: AppDefinition): SeenValue[] {
  return [...app.kinds.all.values()].flatMap((kind) =>
    existingKeys(state, app, kind)
      .slice(0, maxExistingKeys)
      .map(({ params }) => ({ where: `${kind.name}.${kind.params.at(-1)}`, value: params.at(-1) })),
  );
}

/**
 * The names of the services to call, the most promising first. `hints` has strings that are worth trying as keys
 * (values.ts). `state` is that of the target's node.
 */
export function servicesToCall({ app, label, kind }: CallTarget, hints: Hints, state: NodeState): string[] {
  if (kind === undefined) return [label];
  const existing = existingKeys(state, app, kind).slice(0, maxExistingKeys);
  // Values for a key are chosen by the name of its last parameter, as for a parameter of a method.
  const fresh = stringsFor(kind.params.at(-1)!, { ...hints, literals: [] }).filter((each) => each !== "");
  const owners = kind.owner === undefined ? [[]] : ownersToUse(state, app, kind);
  const keys = [...existing, ...owners.flatMap((owner) => fresh.map((last) => ({ kind, params: [...owner, last] })))];
  return [...new Set(keys.map((key) => app.kinds.nameOf(key)))].slice(0, maxKeys);
}

/**
 * The parameters of the owner below which new keys are made, or none. If an owner has to be created, no key is made below one that does not
 * exist, because no client of the real product would do that.
 */
function ownersToUse(state: NodeState, app: AppDefinition, kind: KindDefinition): (readonly string[])[] {
  const owner = kind.owner!;
  const [existing] = existingKeys(state, app, owner);
  if (existing !== undefined) return [existing.params];
  return needsCreatedOwner(kind) ? [] : [stringsFor(owner.params[0]!, noHints).slice(0, 1)];
}

/** Whether the keys of this kind are called only below an owner that exists. */
export function needsCreatedOwner({ owner, needsOwner }: KindDefinition): boolean {
  return owner !== undefined && (needsOwner || mustBeCreated(owner));
}

export function mustBeCreated({ type }: Pick<CallTarget, "type">): boolean {
  return Object.keys(type.messages ?? {}).some((method) => entryOf(type, method)?.creates === true);
}

export function isTargetOf({ node, app, label, kind }: CallTarget, call: ClientCall): boolean {
  if (call.node !== node) return false;
  return kind === undefined ? call.service === label : app.kinds.keyOf(call.service)?.kind === kind;
}

/** The values that choose the service of a call: the parameters of its path, or else its name. */
export function valuesOfKey({ app }: CallTarget, { service }: ClientCall): readonly string[] {
  return app.kinds.keyOf(service)?.params ?? [service];
}

/** The key that a call addresses, or its last parameter. Undefined if the target is a named service. */
export function keyOfCall(target: CallTarget, call: ClientCall): SeenValue | undefined {
  return target.kind && { where: target.kind.params.at(-1)!, value: valuesOfKey(target, call).at(-1) };
}

/** The same call with another value in place of `keyOfCall`, or undefined if that is no key. A call of a named service stays as it is. */
export function callWithKey(target: CallTarget, call: ClientCall, key: string): ClientCall | undefined {
  const { app, kind } = target;
  if (kind === undefined) return call;
  if (key === "" || key.length > maxKeyLength) return undefined;
  return { ...call, service: app.kinds.nameOf({ kind, params: valuesOfKey(target, call).with(-1, key) }) };
}

/** Removes the key from the name of a column (facts.ts), so that the same change under two keys counts as one behaviour. */
export function columnWithoutKey({ app }: CallTarget, column: string): string {
  return app.kinds.all.size === 0 ? column : column.replace(/\/[^.]*/, "");
}
