/**
 * No undo reaches volatile fields, so they are *stale* after a run that the node will repeat: they remember what has not happened. A key
 * that may sleep must bear losing them at any time, so it is treated as if it had slept. For any other service, the node warns
 * instead.
 */
import { shortName } from "../../heap/classes/class-record.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import type { Heap } from "../../heap/heap.ts";
import { makeVolatiles } from "../../heap/loading/make-volatiles.ts";
import { shapeIn } from "../../heap/objects/mark.ts";
import type { Shape } from "../../heap/objects/shapes.ts";
import type { AppDefinition } from "../../service/app.ts";
import { classOfService } from "../../service/service-class.ts";
import { Service } from "../../service/service.ts";
import { currentTurn, setRunningTurn } from "../../service/turn-context.ts";
import type { AwakeServices } from "../../turn/contract/turn-ports.ts";
import type { EnteredKey } from "../../turn/current/entered-keys.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { isShapeOfProgram } from "../../turn/sorted/code-tags.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import { AssertionFailure } from "../../base/assert.ts";

interface RenewedKeys {
  readonly app: AppDefinition;
  readonly started: AwakeServices;
  indexes(): KeyIndexes;
}

type RepeatedCode = "a handler" | "restarted()";

const advice: Readonly<Record<RepeatedCode, string>> = {
  "a handler": "Change them only at the end of the handler",
  "restarted()": "Let restarted() assign them, and not add to them",
};

export class StaleVolatiles {
  readonly #heap: Heap;
  /** Undefined if the app has no keys. Its turns enter none. */
  readonly #keys: RenewedKeys | undefined;

  constructor(heap: Heap, keys?: RenewedKeys) {
    this.#heap = heap;
    this.#keys = keys;
  }

  /** Call it when a turn has ended. */
  afterTurn(turn: ActiveTurn, isUndone: boolean): void {
    const { entered, runs, code } = turn;
    const repeatsHandler = runs.willBeRepeated && (code.handlerService !== undefined || turn.hasWork);
    for (const key of entered.all) {
      if (key.hasUndoableRestart && (isUndone || !key.hasStarted)) this.#reload(turn, key, "restarted()");
      else if (repeatsHandler) this.#reload(turn, key, "a handler");
    }
    if (!repeatsHandler || entered.all[0]?.isOwn === true) return;
    const named = code.handlerService === undefined ? [...turn.state.services.values()] : [code.handlerService];
    this.#warn(turn, named, "a handler");
  }

  /** Call it in a turn that has rolled back the key's `restarted()`, before the hook runs again. */
  beforeSecondRestart(turn: ActiveTurn, key: EnteredKey): void {
    if (this.#mayRenew(key, "restarted()")) this.#renew(turn, key);
    else this.#warn(turn, [key.service], "restarted()");
  }

  /** A standby renews volatile fields all the time, and a copy whose `restarted()` has never counted has nothing to lose. */
  #mayRenew({ name, copy }: EnteredKey, repeated: RepeatedCode): boolean {
    const { app, indexes } = this.#keys!;
    if (!indexes().isLive || (repeated === "restarted()" && copy !== undefined)) return true;
    return app.maySleep(name!);
  }

  #reload(turn: ActiveTurn, key: EnteredKey, repeated: RepeatedCode): void {
    const { name = "", service } = key;
    const { started, indexes } = this.#keys!;
    const { cache } = indexes();
    const cached = cache.peek(name);
    // The objects of a key that the turn has made or upgraded have gone with the undo.
    if ((cached?.service ?? turn.state.keyed?.get(name)) !== service) return;
    if (!this.#mayRenew(key, repeated)) return this.#warn(turn, [service], repeated);
    if (cached !== undefined) {
      if (repeated === "restarted()" || this.#holdersIn(key).length > 0) cache.discard(cached);
      return;
    }
    // The functions of the fields may write to the state, which only a turn allows. Such writes are undone.
    this.#heap.begin(true);
    try {
      if (!this.#renew(turn, key)) return;
    } finally {
      this.#heap.undo();
    }
    started.delete(service);
    indexes().onRenewal?.(name);
  }

  /** Returns false if the key has no volatile field. As at a start, the functions of the fields do not get `this.turn`. */
  #renew({ ports }: ActiveTurn, key: EnteredKey): boolean {
    const holders = this.#holdersIn(key);
    const running = currentTurn();
    setRunningTurn(undefined);
    for (const object of holders) {
      const record = classOfInstance(object)!;
      try {
        makeVolatiles(object, { record });
      } catch (error) {
        // Between turns, nothing else would notice a failed assertion.
        if (error instanceof AssertionFailure) throw error;
        const fields = `the volatile fields of ${shortName(record.name)} keep the changes of a run that was undone`;
        ports.warnOnce?.(`${fields}, because the object is frozen, or the function of a field has thrown`);
      }
    }
    setRunningTurn(running);
    return holders.length > 0;
  }

  /** The key's objects with volatile fields. The search costs the size of the key, so it is left out if only services have such fields. */
  #holdersIn({ name, service }: EnteredKey): object[] {
    const own = hasVolatileFields(service) ? [service] : [];
    if (!this.#heap.shapes.all.some(isOfVolatileValue)) return own;
    const objects = [...this.#keys!.indexes().work.objectsOf(name!, service)];
    return [...own, ...objects.filter(isVolatileValue)];
  }

  /** A warning is not worth a search, so it names each class with volatile fields that these services may have used. */
  #warn({ ports }: ActiveTurn, services: readonly object[], repeated: RepeatedCode): void {
    const ofServices = services.filter(hasVolatileFields).map((service) => classOfService(service).name);
    const ofValues = this.#heap.shapes.all.filter(isOfVolatileValue).map(({ record }) => shortName(record!.name));
    const names = [...new Set([...ofServices, ...ofValues])].join(", ");
    if (names === "") return;
    const fact = `${repeated} was undone and runs again, but what it has changed in the volatile fields of ${names} stays`;
    ports.warnOnce?.(`${fact}. ${advice[repeated]}.`);
  }
}

export function hasVolatileFields(object: object): boolean {
  return (classOfInstance(object)?.volatiles.size ?? 0) > 0;
}

/** Whether the shape is that of a class of the program that has volatile fields, and is no service. */
export function isOfVolatileValue(shape: Shape): boolean {
  return (shape.record?.volatiles.size ?? 0) > 0 && isShapeOfProgram(shape) && !(shape.prototype instanceof Service);
}

/** Other services and the program's constants do not belong to the key that reaches them. */
function isVolatileValue(object: object): boolean {
  if (!hasVolatileFields(object) || object instanceof Service || shapeIn(object)?.constant !== undefined) return false;
  return !classOfInstance(object)!.name.startsWith("maceken#");
}
