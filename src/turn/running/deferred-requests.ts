/**
 * Requests that have to wait because their guard, or `exclusive`, said "later". The requests themselves are durable, in
 * a table of the node's state; this file only keeps the order in which to try them. Guards see nothing but state, so
 * they are asked only after a turn that wrote, once per method. Requests behind a lock are skipped until it is released,
 * and those of a kind's key until that key has had a turn, so that a turn does not ask the guards of all keys. The oldest request for a method runs first.
 *
 * A key with a kind sleeps while its requests wait. Its guards cannot change then, so after a start they are asked once, of a copy.
 */
import { handlerName } from "../../base/address.ts";
import { runIn } from "../../base/async-context.ts";
import { Queue } from "../../base/queue.ts";
import { isPathName, splitHandler } from "../../base/service-key.ts";
import { entryOf } from "../../service/message-table.ts";
import { classOfService } from "../../service/service-class.ts";
import { isLockedOut } from "./exclusive.ts";
import type { NodeState } from "../state/node-state.ts";
import { findService } from "../state/service-table.ts";
import type { TurnInput } from "../contract/turn-input.ts";
import type { TurnWatch } from "../contract/turn-ports.ts";
import { ChurnMap } from "../../base/collections/churn-map.ts";
import { requireVolatiles } from "../state/postponed-volatiles.ts";

interface Target {
  readonly service: string;
  readonly method: string;
}

/** A copy of a sleeping key for its guard, or else the answer. "runs" also stands for a key that does not sleep, or cannot be read. */
export type AskedSleeper = object | "runs" | "waits";

export interface DeferredPorts {
  readonly watch: TurnWatch | undefined;
  /** Whether requests for a method are kept back because the node runs with --drain-calls. */
  waitsForDrain(method: string): boolean;
  /** Whether an earlier request for the method has left these queues, and waits elsewhere. */
  waitsAside?(method: string): boolean;
  /** Absent where keys never sleep. */
  sleeperToAsk?(name: string, method: string): AskedSleeper;
}

export class DeferredRequests {
  /** Behind its first entry, a queue may still contain requests that are gone. */
  readonly #byMethod = new Map<string, Queue<number>>();
  /** The queues that are not asked until `unlock`, by service and by method. They are not in `#byMethod`. */
  readonly #lockedOut = new ChurnMap<string, Map<string, Queue<number>>>();
  readonly #ports: DeferredPorts;

  constructor(ports: DeferredPorts) {
    this.#ports = ports;
  }

  get length(): number {
    return this.#byMethod.size;
  }

  restore(state: NodeState): void {
    for (const id of [...state.deferred.keys()].sort((a, b) => a - b)) this.add(id, state);
  }

  add(id: number, state: NodeState): void {
    const request = state.deferred.get(id)!;
    const method = handlerName(request.service, request.method);
    const ids =
      this.#lockedOut.get(request.service)?.get(method) ??
      this.#byMethod.getOrInsertComputed(method, () => new Queue());
    // A request may be deferred again under its old number, when its key was made anew and the guard still does not
    // hold. It is then the oldest, and stays in front.
    const later = id < (ids.peek() ?? 0) ? [...ids] : [];
    if (later.length > 0) ids.clear();
    for (const each of [id, ...later]) ids.push(each);
  }

  /** The oldest deferred request whose guard holds now. */
  ready(state: NodeState): TurnInput | undefined {
    let oldest: number | undefined;
    for (const [method, ids] of this.#byMethod) {
      // An upgrade may have turned some of them into dead letters, or their key was erased.
      while (ids.length > 0 && !state.deferred.has(ids.peek()!)) ids.shift();
      const id = ids.peek();
      if (id === undefined) {
        this.#byMethod.delete(method);
        continue;
      }
      if (this.#ports.waitsAside?.(method) === true) continue;
      const request = state.deferred.get(id)!;
      if (isBehindLock(state, request)) this.#lockOut(request.service, method, ids);
      else if ((oldest === undefined || id < oldest) && !this.#ports.waitsForDrain(method)) {
        if (this.#guardHolds(state, method)) oldest = id;
        // The guard of a key without a kind is asked after every write, because programs may have it read objects that keys share.
        else if (isPathName(request.service)) this.#lockOut(request.service, method, ids);
      }
    }
    return oldest === undefined ? undefined : { kind: "deferred", id: oldest, request: state.deferred.get(oldest)! };
  }

  #lockOut(service: string, method: string, ids: Queue<number>): void {
    this.#byMethod.delete(method);
    this.#lockedOut.set(service, (this.#lockedOut.get(service) ?? new Map<string, Queue<number>>()).set(method, ids));
  }

  unlock(service: string): void {
    for (const [method, ids] of this.#lockedOut.get(service) ?? []) this.#byMethod.set(method, ids);
    this.#lockedOut.delete(service);
  }

  /** Whether a deferred request for this method may run now. */
  mayRun(state: NodeState, { service, method }: Target): boolean {
    const handler = handlerName(service, method);
    return !this.#ports.waitsForDrain(handler) && this.#guardHolds(state, handler);
  }

  #guardHolds(state: NodeState, method: string): boolean {
    const { service: serviceName, method: methodName } = splitHandler(method);
    const service = findService(state, serviceName) ?? this.#ports.sleeperToAsk?.(serviceName, methodName) ?? "runs";
    if (typeof service === "string") return service === "runs";
    const type = classOfService(service);
    if (isLockedOut(state, type, serviceName, methodName)) return false;
    const entry = entryOf(type, methodName);
    if (entry?.guard === undefined) return true;
    this.#ports.watch?.begins(serviceName, methodName);
    try {
      requireVolatiles(service);
      return Boolean(runIn(undefined, () => entry.guard!(service)));
    } catch {
      // A guard that throws is reported when the request runs.
      return true;
    } finally {
      this.#ports.watch?.ends();
    }
  }

  taken({ id, request }: { readonly id: number; readonly request: Target }): void {
    const method = handlerName(request.service, request.method);
    const ids = this.#byMethod.get(method);
    if (ids?.peek() !== id) return;
    ids.shift();
    if (ids.length === 0) this.#byMethod.delete(method);
  }
}

function isBehindLock(state: NodeState, { service: name, method }: Target): boolean {
  const service = state.holds?.has(name) === true ? findService(state, name) : undefined;
  return service !== undefined && isLockedOut(state, classOfService(service), name, method);
}
