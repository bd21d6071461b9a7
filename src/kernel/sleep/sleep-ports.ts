/** What the files of this folder need of their kernel. Only types. */
import type { Heap } from "../../heap/heap.ts";
import type { KernelContext } from "../context/kernel-context.ts";
import type { IdempotencyMemory } from "../requests/idempotency-memory.ts";
import type { TurnQueue } from "../waiting/turn-queue.ts";
import type { EffectQueues } from "../effects/effect-queues.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";

export interface SleepPorts extends KernelContext {
  readonly turns: { readonly mayRunNow: boolean; runNow(input: SystemInput): void };
  readonly heap: Heap;
  readonly queue: TurnQueue;
  readonly effects: Pick<EffectQueues, "placeOf">;
  readonly idempotencyMemory: IdempotencyMemory;
  /** Given while inputs are watched after a start. */
  readonly filter: object | undefined;
}
