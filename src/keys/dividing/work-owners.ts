/**
 * Finds out which new part gets each piece of a node's pending work, when a restore divides the node (dividing.ts). Work stays with
 * the service that it is for, and whatever waits for each other stays together. Every piece gets exactly one part. Needs no code of
 * the program, and changes nothing.
 */
import { DurablePromise, pending } from "../../async/durable-promise.ts";
import { MaceKenError } from "../../base/error.ts";
import { partOfName } from "../../base/part.ts";
import { upkeepService, splitHandler } from "../../base/service-key.ts";
import { idOf, shapeIn } from "../../heap/objects/mark.ts";
import { keyToWake } from "../../turn/running/upkeep-messages.ts";
import { readLetter } from "../../turn/state/letter-inputs.ts";
import {
  type DeadLetter,
  DeferredState,
  type EffectState,
  type LocalMessage,
  type NodeState,
  type Origin,
  ReplyState,
  type RequestMessage,
  TimerState,
} from "../../turn/state/node-state.ts";
import { partInTombstone, serviceInFingerprint } from "../../turn/state/request-keys.ts";
import { allServices, findService, indexServiceNames, nameOfService } from "../../turn/state/service-table.ts";
import { nameOfLetter } from "../../turn/work/key-of-work.ts";
import { isHeldLetter, promiseOfLetter } from "../../turn/work/letter-view.ts";
import { isLeaving } from "../../turn/current/routes.ts";
import { childrenOfObject } from "../../heap/classes/children.ts";

export interface DivisionPlan {
  /** The name of the whole node. */
  readonly node: string;
  /** How many parts it had, which is 1 for a node in one piece, and how many it gets. */
  readonly before: number;
  readonly count: number;
  /** The services that have no key. */
  readonly named: ReadonlySet<string>;
  /** Whether the node keeps its incarnation, so that its channels to other nodes and the calls on them go on. */
  readonly keepsPeers: boolean;
}

/** The new part that will answer a request. `what`: the handler, as far as it is known, for people. */
export interface Server {
  readonly part: number;
  readonly what: string;
}

/** The new part that inherits the work which the old part `index` has for this service. Other work than that of its own keys stays in part `index`. */
export function heirOf(service: string | undefined, index: number, { before, count, named }: DivisionPlan): number {
  const part =
    service === undefined || named.has(service) || service === upkeepService || isLeaving({ service })
      ? index
      : partOfName(service, count);
  return part % before === index ? part : index;
}

/** The table of IDs is split into pages, because a Map holds at most 2^24 entries. */
const idsInPage = 2 ** 20;

export class WorkOwners {
  /** The replies for which something waits, by call. */
  readonly replies = new Map<number, ReplyState>();
  /** Where the answers go that are still to be given, and which part gives each. */
  readonly origins = new Map<Origin, Server>();
  /** How many objects that can change are used by services of several parts. Each of these parts gets a copy. */
  copied = 0;
  readonly #state: NodeState;
  readonly #index: number;
  readonly #plan: DivisionPlan;
  readonly #sleepingWaiterOf: (call: number) => number | undefined;
  /** By the ID of an object: its part, or `several`. */
  readonly #pages = new Map<number, Map<number, number>>();

  /**
   * `sleepingWaiterOf`: the new part of the sleeping key that waits for a call. Errors: MK_USAGE if services of different parts are tied
   * to each other.
   */
  constructor(state: NodeState, plan: DivisionPlan, sleepingWaiterOf: (call: number) => number | undefined) {
    this.#sleepingWaiterOf = sleepingWaiterOf;
    this.#state = state;
    this.#index = state.part?.index ?? 0;
    this.#plan = plan;
    indexServiceNames(state);
    for (const [name, service] of servicesWithEnded(state)) this.#set(service, this.ofName(name));
    for (const [name, service] of servicesWithEnded(state)) this.#takeAllBelow(service, this.ofName(name), name);
    // The keys that hold these objects are not known yet, so each may go to any part.
    for (const object of state.sleep?.shared?.objects.values() ?? []) this.#share(object, "a sleeping key");
    this.#placeWork();
  }

  ofName(name: string | undefined): number {
    return heirOf(name, this.#index, this.#plan);
  }

  /** The new part of a timer, a reply, a suspended call or the promise of a held call. */
  of(work: object): number {
    return this.#get(work)!;
  }

  ofRequest(request: RequestMessage): number {
    return this.ofName(keyToWake(request) ?? request.service);
  }

  ofMessage(message: LocalMessage): number {
    return "request" in message ? this.ofRequest(message.request) : (this.#ofCall(message.call) ?? this.#index);
  }

  ofEffect({ call, service }: EffectState): number {
    return this.#ofCall(call) ?? this.ofName(service);
  }

  /** The part to which a repetition of the request comes. The fingerprint has the service as the client wrote it. */
  ofKey(key: string): number | undefined {
    const fingerprint = this.#state.keys.get(key)?.fingerprint;
    if (fingerprint === undefined) return undefined;
    const erased = partInTombstone(fingerprint);
    return erased === undefined
      ? this.ofName(serviceInFingerprint(this.#state, fingerprint))
      : erased % this.#plan.count;
  }

  ofLetter(letter: DeadLetter): number {
    const promise = promiseOfLetter(letter);
    if (promise !== undefined && isHeldLetter(letter)) return this.of(promise);
    return this.ofName(nameOfLetter(letter));
  }

  #ofCall(call: number): number | undefined {
    const reply = this.replies.get(call);
    return reply === undefined ? this.#sleepingWaiterOf(call) : this.of(reply);
  }

  #ofOrigin(origin: Origin | null): number | undefined {
    return origin?.kind === "external" && origin.key !== null ? this.ofKey(origin.key) : undefined;
  }

  // ---- work that no service refers to

  #placeWork(): void {
    const state = this.#state;
    for (const call of state.suspended ?? []) {
      const name = splitHandler(call.what).service;
      const known = findService(state, name) === undefined ? this.#ofOrigin(call.origin) : this.ofName(name);
      this.#place(call, call.what, known, name);
      if (call.origin !== null) this.origins.set(call.origin, { part: this.of(call), what: call.what });
    }
    for (const timer of state.timers.values()) this.#place(timer, `timer ${timer.id}`, this.#get(timer.service));
    const askers = new Map(Array.from(state.effects.values(), ({ call, service }) => [call, service]));
    for (const reply of state.calls.values()) {
      const { service, forward, what, call } = reply;
      // The answer to `this.turn.send` must not cross parts: only the service itself may call its private methods.
      const asker = askers.get(call) ?? (what.includes("/") ? undefined : splitHandler(what).service);
      // A handler may have returned the reply of an effect, which now sleeps with its key.
      const ofSleeper = forward !== null && what.startsWith("outside ") ? this.#sleepingWaiterOf(call) : undefined;
      this.#place(reply, what, ofSleeper ?? (service === null ? this.#ofOrigin(forward) : this.#get(service)), asker);
      if (forward !== null) this.origins.set(forward, { part: this.of(reply), what });
    }
    for (const letter of state.dead.values()) {
      const { kind, input } = readLetter(letter);
      if (kind === "heldCall" && isHeldLetter(letter))
        this.#place(input.promise, input.what, undefined, splitHandler(input.what).service);
      if (kind === "heldRequest")
        this.origins.set(input.origin, { part: this.ofLetter(letter), what: `${input.service}.${input.method}` });
    }
    for (const request of state.deferred.values()) this.#placeRequest(request);
    for (const message of state.local.values())
      if ("request" in message && (this.#plan.keepsPeers || !isLeaving(message.request)))
        this.#placeRequest(message.request);
  }

  #placeRequest(request: RequestMessage): void {
    const { origin, service, method } = request;
    this.origins.set(origin, { part: this.ofRequest(request), what: `${service}.${method}` });
  }

  /** `known`: the part, if the work itself says it. `name`: the service that decides if the work leads to none. */
  #place(work: object, what: string, known: number | undefined, name?: string): void {
    if (this.#get(work) !== undefined) return;
    const part = known !== undefined && known !== several ? known : (this.#nearest(work) ?? this.ofName(name));
    this.#take(work, part, what);
    this.#takeAllBelow(work, part, what);
  }

  /** The part of a service that the work refers to, or else of an object that only one part has. */
  #nearest(work: object): number | undefined {
    let found: number | undefined;
    const seen = new Set([work]);
    for (const object of seen)
      for (const child of storedChildren(object)) {
        const part = this.#get(child);
        if (part === undefined) seen.add(child);
        else if (nameOfService(this.#state, child) !== undefined) return part;
        else if (part !== several) found ??= part;
      }
    return found;
  }

  // ---- objects

  #takeAllBelow(root: object, part: number, what: string): void {
    const left = [root];
    for (let object = left.pop(); object !== undefined; object = left.pop())
      for (const child of storedChildren(object)) {
        const other = this.#get(child);
        if (other === undefined) {
          this.#take(child, part, what);
          left.push(child);
        } else if (other !== part) this.#share(child, what);
      }
  }

  #take(object: object, part: number, what: string): void {
    this.#set(object, part);
    if (object instanceof ReplyState && this.#isWaiting(object)) this.replies.set(object.call, object);
    else if (object instanceof DeferredState && !object.settled) this.origins.set(object.origin, { part, what });
  }

  #share(root: object, what: string): void {
    const left = [root];
    for (let object = left.pop(); object !== undefined; object = left.pop()) {
      if (this.#get(object) === several) continue;
      const tie = this.#whyOnlyOnce(object);
      if (tie !== undefined)
        throw new MaceKenError("MK_USAGE", `${what} refers to ${tie} that belongs to a key of another part`, {
          remedy: "Deploy a version in which keys share no services, timers or promises, and divide a backup of that.",
        });
      this.#set(object, several);
      if (!Object.isFrozen(object) && shapeIn(object)!.constant === undefined) this.copied++;
      for (const child of storedChildren(object)) left.push(child);
    }
  }

  /** Describes an object that must not be copied, because its work would then run twice or never. Undefined for any other. */
  #whyOnlyOnce(object: object): string | undefined {
    if (nameOfService(this.#state, object) !== undefined) return "a service";
    if (object instanceof TimerState && this.#state.timers.has(object.id)) return "a timer";
    if (object instanceof DurablePromise && object.state === pending) return "a promise";
    if (object instanceof DeferredState && !object.settled) return "a deferred reply";
    return object instanceof ReplyState && this.#isWaiting(object) ? "a reply" : undefined;
  }

  #isWaiting(reply: ReplyState): boolean {
    return this.#state.calls.get(reply.call) === reply || (reply.isOpen && !reply.claimed);
  }

  #get(object: object): number | undefined {
    const id = idOf(object);
    return this.#pages.get(Math.floor(id / idsInPage))?.get(id);
  }

  #set(object: object, part: number): void {
    const id = idOf(object);
    this.#pages.getOrInsertComputed(Math.floor(id / idsInPage), () => new Map()).set(id, part);
  }
}

/** Stands in place of a part for an object that services of several parts use. */
const several = -1;

function* servicesWithEnded(state: NodeState): Iterable<[name: string, service: object]> {
  yield* allServices(state);
  for (const [service, { name }] of state.ended ?? []) yield [name, service];
}

/** The stored objects that an object refers to. Refs and the constants of the program have no IDs, and are left out. */
function* storedChildren(object: object): Iterable<object> {
  for (const [, child] of childrenOfObject(object))
    if (typeof child === "object" && child !== null && idOf(child) !== 0) yield child;
}
