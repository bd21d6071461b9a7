/** What the scheduler and each of its lanes may ask of the kernel. The ports of a lane add the other lanes that it needs. Only types. */
import type { NodePart } from "../../base/part.ts";
import type { KernelLimits } from "../contract/kernel-options.ts";
import type { MemoryUse } from "../context/memory-use.ts";
import type { OutboxWatch } from "../../protocol/outbox-watch.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { Note } from "../../service/note.ts";
import type { TurnInput } from "../../turn/contract/turn-input.ts";

export interface QueueContext {
  readonly part: NodePart | undefined;
  readonly limits: KernelLimits;
  readonly memory: MemoryUse;
  readonly outboxes: Pick<OutboxWatch, "crowded">;
  state(): NodeState;
  now(): number;
  note(note: Note): void;
  /** Whether this step has used up its time, so that the network is served next. */
  isStepLong(): boolean;
  /** The stored name of the service that an input is for, if that is known. */
  receiverOf(input: TurnInput): string | undefined;
  onlyReads(service: string, method: string): boolean;
  /** Whether something on this node waits for the outcome of this call. */
  isWaitedFor(call: number): boolean;
  /** Whether the readers of a global list wait for rows from this part. */
  awaitsRows(part: number): boolean;
  /** Whether memory is short, and held calls have to be retried before further ones are held. */
  areResendsBehind(): boolean;
}
