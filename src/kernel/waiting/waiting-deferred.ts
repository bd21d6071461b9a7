/**
 * A deferred message whose guard holds may still have to wait, for a list or an outbox, say. It then is postponed like any input, but later
 * messages for its method must stay behind it (K4). After a failed try they may pass, so that a bug holds up nobody.
 */
import type { Condition } from "./conditions.ts";
import type { Lane, Lanes } from "./lanes.ts";
import { LinkedMap } from "../../base/collections/linked-map.ts";

export class WaitingDeferred {
  /** The side lane of each such message, by `SERVICE.METHOD`. */
  readonly #byHandler = new LinkedMap<string, Lane>();
  readonly #handlers = new WeakMap<Lane, string>();
  readonly #lanes: Lanes;
  readonly #deferredLane: Lane;

  constructor(lanes: Lanes, deferredLane: Lane) {
    this.#lanes = lanes;
    this.#deferredLane = deferredLane;
  }

  get isEmpty(): boolean {
    return this.#byHandler.size === 0;
  }

  has(handler: string): boolean {
    return this.#byHandler.has(handler);
  }

  /** What a new message for the method has to wait for, if an earlier one waits. */
  conditionBefore(handler: string): Condition | undefined {
    return this.has(handler) ? { kind: "guard", topic: handler } : undefined;
  }

  /** Call it whenever a deferred message that has not failed begins to wait. */
  add(handler: string, lane: Lane): void {
    this.#byHandler.set(handler, lane);
    this.#handlers.set(lane, handler);
    // If the guard has closed again, the new messages must be deferred. They may be holding up the one that opens it.
    this.#lanes.conditions.broadcast("guard", handler);
  }

  /** Call it when the head of a side lane has failed, or the lane is empty. */
  release(lane: Lane): void {
    const handler = this.#handlers.get(lane);
    if (handler === undefined) return;
    this.#handlers.delete(lane);
    this.#byHandler.delete(handler);
    this.#lanes.wake(this.#deferredLane);
    this.#lanes.conditions.broadcast("guard", handler);
  }
}
