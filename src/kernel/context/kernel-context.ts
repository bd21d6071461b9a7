/** What every component of a kernel may use of it. The ports of a component add what only that one needs. Only types. */
import type { TurnExecutor } from "../../executor/executor.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { KernelEffect, Note } from "../contract/kernel-effect.ts";
import type { KernelCounters, KernelLimits, KernelOptions } from "../contract/kernel-options.ts";
import type { KernelClock } from "../time/kernel-clock.ts";
import type { MemoryUse } from "./memory-use.ts";
import type { ChannelTable } from "../records/channel-table.ts";
import type { RunLedger } from "../records/run-ledger.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";

export interface KernelContext {
  readonly options: KernelOptions;
  readonly limits: KernelLimits;
  readonly counters: KernelCounters;
  readonly state: NodeState;
  readonly executor: TurnExecutor;
  readonly clock: KernelClock;
  readonly memory: MemoryUse;
  readonly channels: ChannelTable;
  readonly ledger: RunLedger;
  readonly queue: { addSystem(input: SystemInput): void };
  readonly executed: number;
  readonly durable: number;
  /** The last number that the turns before the running one have given. */
  readonly lastId: number;
  emit(effect: KernelEffect): void;
  /** Emits the effect when the last executed turn is durable. */
  emitWhenDurable(effect: Extract<KernelEffect, { kind: "keepSorted" | "answer" }>): void;
  note(note: Note): void;
}
