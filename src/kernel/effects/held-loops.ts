/**
 * Backpressure for a loop that is driven by an effect, such as one that reads a stream and starts a mail for each value. Outcomes are never
 * held back (waiting/owner-load.ts), so such a loop would fill the heap. If a turn adds to a backlog that is too large, the effect that it
 * awaits is therefore asked for later: after a delay, and during a shortage only when that backlog has shrunk. A loop whose
 * messages come back as effects also waits while it is paused as a producer (waiting/producers.ts).
 */
import type { TurnOutputs } from "../../turn/contract/turn-outputs.ts";
import type { EffectState } from "../../turn/state/node-state.ts";
import type { Run } from "./effect-lane.ts";
import type { EffectQueuePorts } from "./queue-ports.ts";

const delayMs = 250;
/** A run that is held keeps its key awake, so these runs must not become a backlog themselves. */
const maxHeld = 256;

/** The work that a turn has added. */
export interface AddedWork {
  readonly effectNames: ReadonlySet<string>;
  readonly messageCount: number;
}

export class HeldLoops {
  /** When `takeDue` has to be called, in ms since the start of the process. */
  dueAt = Infinity;
  readonly #kernel: EffectQueuePorts;
  readonly #waitingCountOf: (name: string) => number;
  readonly #held = new Map<Run, AddedWork>();

  constructor(kernel: EffectQueuePorts, waitingCountOf: (name: string) => number) {
    this.#kernel = kernel;
    this.#waitingCountOf = waitingCountOf;
  }

  /** Undefined if the turn has added too little to be held, or if the node has no large backlog. */
  workOf({ effectKeys, localIds }: TurnOutputs): AddedWork | undefined {
    const { state, queue } = this.#kernel;
    if (effectKeys.length === 0 || effectKeys.length + localIds.length < 2) return undefined;
    if (!queue.ownerLoad.hasHeavyOwners && !queue.ownerLoad.isOfMessages) return undefined;
    const effectNames = new Set(effectKeys.map((key) => state.effects.get(key)!.name));
    return { effectNames, messageCount: localIds.length };
  }

  /** Returns false if the run need not wait. `work`: that of the turn which has asked for it. */
  hold(run: Run, work: AddedWork): boolean {
    const { state, clock } = this.#kernel;
    const isAwaited = state.calls.has(run.effect.call);
    if (!isAwaited || this.#held.size === maxHeld) return false;
    if (!this.#isAhead(run.effect, work) && !this.#isPaused(run.effect, work)) return false;
    this.#held.set(run, work);
    this.dueAt = Math.min(this.dueAt, clock.processMs + delayMs);
    return true;
  }

  #isAhead({ name, service = "" }: EffectState, { effectNames, messageCount }: AddedWork): boolean {
    const { ownerLoad } = this.#kernel.queue;
    if (!ownerLoad.isHeavy(service)) return false;
    if (messageCount > 1 && ownerLoad.isOfMessages) return true;
    return [...effectNames].some((other) => this.#waitingCountOf(other) > this.#waitingCountOf(name));
  }

  #isPaused({ name, call }: EffectState, { messageCount }: AddedWork): boolean {
    return messageCount > 0 && this.#kernel.queue.admission.producers.pausesLoopOver(call, name);
  }

  forget(run: Run): void {
    this.#held.delete(run);
  }

  /** Returns the runs that may go on. */
  takeDue(): Run[] {
    const { memory, clock } = this.#kernel;
    const isShort = memory.verdict.shortage !== undefined;
    const due = [...this.#held].filter(
      ([{ effect }, work]) => !this.#isPaused(effect, work) && !(isShort && this.#isAhead(effect, work)),
    );
    for (const [run] of due) this.#held.delete(run);
    this.dueAt = this.#held.size === 0 ? Infinity : clock.processMs + delayMs;
    return due.map(([run]) => run);
  }
}
