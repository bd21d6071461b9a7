/** What the files of this folder need of their kernel. Only types. */
import type { Heap } from "../../heap/heap.ts";
import type { KernelContext } from "../contract/kernel-context.ts";
import type { KernelEffect } from "../contract/kernel-effect.ts";
import type { IdempotencyMemory } from "../requests/idempotency-memory.ts";
import type { KernelClock } from "../time/kernel-clock.ts";
import type { MemoryUse } from "../waiting/memory-use.ts";
import type { TurnQueue } from "../waiting/turn-queue.ts";
import type { EffectQueues } from "../effects/effect-queues.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";

export interface SleepPorts extends KernelContext {
  readonly turns: { readonly mayRunNow: boolean; runNow(input: SystemInput): void };
  readonly heap: Heap;
  readonly clock: KernelClock;
  readonly queue: TurnQueue;
  readonly effects: Pick<EffectQueues, "placeOf">;
  readonly memory: MemoryUse;
  readonly idempotencyMemory: IdempotencyMemory;
  readonly ledger: { readonly uncleanStops: number };
  /** Given while inputs are watched after a start. */
  readonly filter: object | undefined;
  /** Emits the effect when the last executed turn is durable. */
  emitWhenDurable(effect: Extract<KernelEffect, { kind: "keepSorted" | "answer" }>): void;
}
