/**
 * Says which parts of a loaded state can still run code of the program. The state also holds objects that only wait to
 * be removed: keys below an erasure that is under way, with their work, and keys that a release before 0.4.0 has ended
 * while a timer refers to them. A start runs no initialisers and makes no volatile fields for these.
 */
import { splitHandler } from "../../base/service-key.ts";
import { classOf } from "../../heap/classes/class-registry.ts";
import type { LoaderWatch } from "../../heap/loading/loader-watch.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { Kinds } from "../../service/kinds.ts";
import { erasureOf } from "../../turn/state/erasures.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { indexServiceNames, lastNameOf, nameOfService, noteKeyed } from "../../turn/state/service-table.ts";
import { isUnlisted } from "../../keys/life/ending.ts";
import { serviceOfWork } from "../../turn/work/key-of-work.ts";

/**
 * Returns a function that tells from the tables whether the service of a key is live. It returns undefined for any other object, and in
 * doubtful cases. One dropped object that is left to the search makes it walk the whole heap.
 */
export function livenessOfKeys(state: NodeState, app: AppDefinition): (object: object) => boolean | undefined {
  return (object) => {
    indexServiceNames(state);
    const name = lastNameOf(object);
    if (name === undefined) return undefined;
    const isListed = state.keyed?.get(name) === object || state.ended?.has(object) === true;
    const isErased = state.erasing !== undefined && erasureOf(state, app.kinds, name) !== undefined;
    if (isListed && !isErased) return true;
    // Another service may have kept the object of a key that is gone, unless that key may sleep.
    return app.kinds.kindOf(name)?.sleeps === true ? false : undefined;
  };
}

/** Notes the names of the services that leave the table of keys while a log is loaded. Undefined if `livenessOfKeys` would not use them. */
export function watchFormerKeys(app: AppDefinition, state: () => NodeState | undefined): LoaderWatch | undefined {
  if (!app.hasKeys) return undefined;
  const classes = Array.from(app.kinds.all.values(), ({ type }) => classOf(type));
  if (!classes.some((record) => (record?.volatiles.size ?? 0) > 0)) return undefined;
  return {
    image() {},
    entry(collection, _kind, key) {
      const keyed = state()?.keyed;
      const service = collection === keyed ? keyed.get(key as string) : undefined;
      if (service !== undefined) noteKeyed(service, key as string);
    },
  };
}

/** `kinds` is undefined if the app has no keys. Services come first, and among them the `wanted` ones, so that a search ends early. */
export function* liveRoots(state: NodeState, kinds: Kinds | undefined, wanted: readonly object[]): Iterable<unknown> {
  // The examples in `grown` have the program's classes, but are no objects of the program.
  const { services, keyed, ended, timers, calls, suspended, holds, local, dead, grown: _, ...others } = state;
  indexServiceNames(state);
  const isErasing = kinds !== undefined && state.erasing !== undefined;
  const isLiveName = (name: string | undefined): boolean =>
    !isErasing || name === undefined || erasureOf(state, kinds, name) === undefined;
  const isLive = (service: object | undefined): boolean => service === undefined || isLiveName(lastNameOf(service));

  yield* services.values();
  for (const object of wanted) if (nameOfService(state, object) !== undefined && isLive(object)) yield object;
  for (const [name, service] of keyed ?? []) if (isLiveName(name)) yield service;
  for (const [service, { name }] of ended ?? []) if (isLiveName(name)) yield service;
  for (const timer of timers.values()) {
    if (kinds !== undefined && isUnlisted(state, timer.service)) continue;
    if (!isErasing || isLive(serviceOfWork(state, timer))) yield timer;
  }
  for (const reply of calls.values()) if (!isErasing || isLive(serviceOfWork(state, reply))) yield reply;
  for (const call of suspended ?? []) if (isLiveName(splitHandler(call.what).service)) yield call;
  for (const hold of holds?.values() ?? []) if (isLiveName(splitHandler(hold.call.what).service)) yield hold;
  for (const message of local.values()) if (!("target" in message) || isLive(message.target)) yield message;
  for (const letter of dead.values()) if (!isErasing || isLive(serviceOfWork(state, letter))) yield letter;
  yield* Object.values(others);
}
