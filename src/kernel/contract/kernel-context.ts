/** What every component of a kernel may use of it. The ports of a component add what only that one needs. Only types. */
import type { TurnExecutor } from "../../executor/executor.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { KernelEffect, Note } from "./kernel-effect.ts";
import type { KernelCounters, KernelLimits, KernelOptions, MemoryVerdict } from "./kernel-options.ts";

export interface KernelContext {
  readonly options: KernelOptions;
  readonly limits: KernelLimits;
  readonly counters: KernelCounters;
  readonly state: NodeState;
  readonly executor: TurnExecutor;
  readonly clock: { readonly now: number; readonly skew: number; readonly processMs: number };
  readonly memory: { readonly verdict: MemoryVerdict };
  readonly executed: number;
  readonly durable: number;
  /** The last number that the turns before the running one have given. */
  readonly lastId: number;
  emit(effect: KernelEffect): void;
  note(note: Note): void;
}
