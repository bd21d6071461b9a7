/**
 * `app(…).keyed(…)`: a service for each key, made when it is first used, in the turn of that message. It is kept only if
 * that turn did something: reading what does not exist leaves no trace. After a restart of the node, a service notices it
 * when it is next used.
 */
import type { DurablePromise } from "../async/durable-promise.ts";
import { keyOfName } from "../base/service-key.ts";
import { childrenOfObject, type Heap } from "../heap/heap.ts";
import type { AppDefinition } from "../service/app.ts";
import type { ServiceClass } from "../service/messages.ts";
import { classOfService } from "../service/service-class.ts";
import type { ActiveTurn } from "./running/active-turn.ts";
import type { AspectWatcher } from "./aspects.ts";
import { callHook } from "./running/call-handler.ts";
import type { NewService } from "./running/clean-calls.ts";
import { demandService } from "./birth-and-restart.ts";
import { isNamed, nameOfService, noteKeyed } from "./state/service-table.ts";
import { keyedThatWaits } from "./running/who-waits.ts";
import type { AwakeServices } from "./running/turn-ports.ts";

/** A service that this turn has made. */
interface Newborn {
  readonly service: object;
  readonly name: string;
  readonly content: readonly unknown[] | undefined;
  readonly dirtyCount: number;
}

export class KeyedServices {
  readonly #app: AppDefinition;
  readonly #heap: Heap;
  readonly #aspects: AspectWatcher;
  /** Those that were made or told of the restart since the process began. */
  readonly #awake: AwakeServices;
  #newborn: Newborn | undefined;
  /** Used for the first time since the restart, in this turn. */
  #woken: object | undefined;
  /** The class of the services, once it is known. */
  type: ServiceClass | undefined;

  constructor(app: AppDefinition, heap: Heap, aspects: AspectWatcher, awake: AwakeServices = new WeakSet()) {
    this.#awake = awake;
    this.#app = app;
    this.#heap = heap;
    this.#aspects = aspects;
  }

  /** For a message: the service of this name, made if there is none. Undefined for a name that is of no key. */
  getOrCreate(turn: ActiveTurn, name: string): object | undefined {
    const known = turn.state.keyed!.get(name);
    if (known !== undefined) {
      this.#enter(known);
      return known;
    }
    const key = keyOfName(name);
    return key === undefined ? undefined : this.#make(turn, name, key);
  }

  #make(turn: ActiveTurn, name: string, key: string): object {
    turn.constructing = name;
    const service = this.#app.perKey!(key);
    demandService(`the key ${JSON.stringify(key)}`, service, this.#app);
    this.type = classOfService(service);
    callHook(service, "born");
    noteKeyed(service, name);
    this.#aspects.enter(service, true);
    this.#newborn = { service, name, content: contentOf(service), dirtyCount: this.#heap.dirtyCount };
    return service;
  }

  /** To be called before code of any service runs. */
  enter({ state }: ActiveTurn, service: object): void {
    if (!isNamed(state, service)) this.#enter(service);
  }

  #enter(service: object): void {
    this.#aspects.enter(service);
    if (this.#awake.has(service) || service === this.#newborn?.service) return;
    callHook(service, "restarted");
    this.#woken = service;
  }

  /** Functions that wait for the promise are about to go on. */
  enterWaiting(turn: ActiveTurn, promise: DurablePromise): void {
    const service = keyedThatWaits(promise, (object) => nameOfService(turn.state, object) !== undefined);
    if (service !== undefined) this.enter(turn, service);
  }

  /** Whether the service, which a timer calls, has ended. */
  hasEnded({ state }: ActiveTurn, service: object): boolean {
    return nameOfService(state, service) === undefined;
  }

  /** At the end of the turn, before its messages are put into the heap: keeps the service that it made, if it did anything. */
  settle(turn: ActiveTurn): void {
    const newborn = this.#newborn;
    const { keyed } = turn.state;
    if (newborn !== undefined && newborn.service !== turn.ended && this.hasActed(turn)) {
      keyed!.set(newborn.name, newborn.service);
      this.#woken = newborn.service;
    }
    if (turn.ended === undefined) return;
    const name = nameOfService(turn.state, turn.ended);
    if (name !== undefined) keyed!.delete(name);
  }

  /** Whether the service that this turn has made, if any, did more than read. */
  hasActed({ sends, effects }: ActiveTurn): boolean {
    if (this.#newborn === undefined) return false;
    const newborn = this.#newborn;
    return sends.length + effects.length > 0 || this.#heap.dirtyCount > newborn.dirtyCount || isChanged(newborn);
  }

  /** The service that this turn has made, if any. */
  newService(): NewService | undefined {
    const newborn = this.#newborn;
    return newborn && { isChanged: isChanged(newborn), content: [newborn.service, ...(newborn.content ?? [])] };
  }

  committed(): void {
    if (this.#woken !== undefined) this.#awake.add(this.#woken);
    this.undone();
  }

  undone(): void {
    this.#newborn = this.#woken = undefined;
  }
}

function isChanged({ service, content }: Newborn): boolean {
  const now = contentOf(service);
  return (
    content === undefined ||
    now === undefined ||
    now.length !== content.length ||
    now.some((each, at) => !Object.is(each, content[at]))
  );
}

/** More objects than this are taken for changed. */
const mostCompared = 1_000;

/** All that can be reached from a new service, for comparison. Undefined if that is too much, or cannot be compared. */
function contentOf(service: object): readonly unknown[] | undefined {
  const content: unknown[] = [];
  const objects = new Set([service]);
  for (const object of objects) {
    if (ArrayBuffer.isView(object) || object instanceof ArrayBuffer || objects.size > mostCompared) return undefined;
    if (object instanceof Date) content.push(Date.prototype.getTime.call(object));
    for (const [label, value] of childrenOfObject(object)) {
      content.push(label, value);
      if (typeof value === "object" && value !== null) objects.add(value);
    }
  }
  return content;
}
