/** What the files of this folder need of their kernel. Only types. */
import type { Heap } from "../../heap/heap.ts";
import type { TurnExecutor } from "../../executor/executor.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { KernelEffect, Note } from "../contract/kernel-effect.ts";
import type { KernelLimits, KernelOptions } from "../contract/kernel-options.ts";
import type { IdempotencyMemory } from "../requests/idempotency-memory.ts";
import type { MemoryUse } from "../waiting/memory-use.ts";
import type { TurnQueue } from "../waiting/turn-queue.ts";
import type { EffectQueues } from "../effects/effect-queues.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";

export interface SleepPorts {
  readonly turns: { readonly mayRunNow: boolean; runNow(input: SystemInput): void };
  readonly options: KernelOptions;
  readonly limits: KernelLimits;
  readonly heap: Heap;
  readonly state: NodeState;
  readonly clock: { readonly now: number; certainlyBefore(ms: number): number };
  readonly executed: number;
  readonly durable: number;
  readonly executor: TurnExecutor;
  readonly queue: TurnQueue;
  readonly effects: Pick<EffectQueues, "placeOf">;
  readonly memory: MemoryUse;
  readonly idempotencyMemory: IdempotencyMemory;
  readonly ledger: { readonly uncleanStops: number };
  /** Given while inputs are watched after a start. */
  readonly filter: object | undefined;
  note(note: Note): void;
  emit(effect: KernelEffect): void;
  /** Emits the effect when the last executed turn is durable. */
  emitWhenDurable(effect: Extract<KernelEffect, { kind: "keepSorted" | "answer" }>): void;
}
