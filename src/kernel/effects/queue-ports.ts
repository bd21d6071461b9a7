/** What the queues of effects need of their kernel. Only types. */
import type { EffectState } from "../../turn/state/node-state.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";
import type { KernelContext } from "../context/kernel-context.ts";
import type { TurnQueue } from "../waiting/turn-queue.ts";
import type { NeedPorts } from "../waiting/work-on-disk.ts";
import type { ThrownTry } from "../../turn/contract/turn-options.ts";

export interface EffectQueuePorts extends KernelContext {
  readonly queue: TurnQueue;
  /** Undefined in a kernel that wakes no keys. */
  readonly sleep: object | undefined;
  /** False while turns wait for the disk, and after the last record. */
  readonly mayRunTurns: boolean;
  readonly turns: NeedPorts & {
    runNow(input: SystemInput): void;
    recordFailure(effect: EffectState, failure: ThrownTry): void;
  };
}
