/** While memory is so short that the node is paused, chooses the work that still runs because it is likely to free memory. */
import { requestOf, type TurnInput } from "../../turn/contract/turn-input.ts";
import type { EffectState } from "../../turn/state/node-state.ts";
import type { Lane } from "./lanes.ts";
import type { OutcomeQueue } from "./outcome-queue.ts";
import type { OwnerLoad } from "./owner-load.ts";
import { measureArguments } from "./pinned-bytes.ts";
import { isRetryOfSleeper } from "../../turn/running/upkeep-messages.ts";
import type { QueueContext } from "./queue-context.ts";

export interface FinishingPorts extends QueueContext {
  readonly ownerLoad: OwnerLoad;
  readonly outcomes: OutcomeQueue;
  readonly inboxes: { readyLane(): Lane | undefined };
  readonly laneOf: { readonly effect: Lane; readonly local: Lane };
}

export class FinishingWork {
  readonly #ports: FinishingPorts;
  /** The effect whose outcome runs, and the kernel's `addedBytes` before its turn. */
  #running: { readonly effect: EffectState; readonly addedBytes: number } | undefined;

  constructor(ports: FinishingPorts) {
    this.#ports = ports;
  }

  nextLane(): Lane | undefined {
    const { memory, ownerLoad, outcomes, laneOf } = this.#ports;
    if (memory.verdict.mayFinish !== true) return undefined;
    const { effect, local } = laneOf;
    outcomes.passOver((key) => this.#mayFinish(key));
    if (effect.pausedUntil === 0 && !effect.isEmpty()) return effect;
    const message = local.pausedUntil === 0 ? local.peek() : undefined;
    const request = message && requestOf(message, this.#ports.state());
    const freesMemory = ownerLoad.isOfMessages || request === undefined || isRetryOfSleeper(request);
    return message !== undefined && freesMemory ? local : this.#ports.inboxes.readyLane();
  }

  #mayFinish(effectKey: string): boolean {
    const effect = this.#ports.state().effects.get(effectKey);
    return effect === undefined || this.#ports.ownerLoad.mayFinish(effect);
  }

  begin(input: TurnInput): void {
    const effect = input.kind === "effect" ? this.#ports.state().effects.get(input.key) : undefined;
    if (effect !== undefined) this.#running = { effect, addedBytes: this.#ports.memory.addedBytes };
  }

  /** Call it after each turn. It charges the owner of an outcome for the memory that the turn has added. */
  end(): void {
    if (this.#running === undefined) return;
    const { effect, addedBytes } = this.#running;
    const freedBytes = this.#ports.state().effects.has(effect.key) ? 0 : measureArguments(effect, effect.args);
    this.#ports.ownerLoad.finished(effect, this.#ports.memory.addedBytes - addedBytes - freedBytes);
    this.#running = undefined;
  }
}
