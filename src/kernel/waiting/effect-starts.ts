/**
 * Passes outside effects to the driver when the turns that asked for them are durable (K2, K10), in order. Each step
 * passes a limited number, because a start may find hundreds of thousands, and their descriptions would not fit beside
 * the state.
 */
import { contextOf } from "../../base/async-context.ts";
import { Queue } from "../../base/queue.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { TurnOutputs } from "../../turn/running/turn-outputs.ts";
import { yieldPositionOf } from "../../turn/state/yielded-values.ts";
import { runOf } from "../contract/crash-note.ts";
import type { KernelEffect, Note } from "../contract/kernel-effect.ts";
import type { KernelCounters, KernelLimits, KernelOptions } from "../contract/kernel-options.ts";
import type { RunLedger } from "../records/run-ledger.ts";
import type { MemoryUse } from "./memory-use.ts";
import { poisonEffect, poisonNote } from "./parking.ts";
import type { TurnQueue } from "./turn-queue.ts";

const maxPerStep = 1_000;

export interface EffectStartPorts {
  readonly state: NodeState;
  readonly durable: number;
  readonly options: Pick<KernelOptions, "crashNote">;
  readonly limits: KernelLimits;
  readonly counters: KernelCounters;
  readonly ledger: RunLedger;
  readonly queue: TurnQueue;
  readonly memory: MemoryUse;
  note(note: Note): void;
}

/** What the driver is told about an effect that a turn with these outputs has ended. */
export function abandonmentOf(key: string, outputs: TurnOutputs): KernelEffect & { readonly kind: "abandon" } {
  return { kind: "abandon", key, isConsumed: key === outputs.consumedEffect };
}

export class EffectStarts {
  readonly #kernel: EffectStartPorts;
  readonly #emit: (effect: KernelEffect) => void;
  readonly #backlog = new Queue<string>();
  /** The backlog waits until this turn is durable. */
  #waitsFor = 0;
  #startedInStep = 0;
  /** How many effects at the front of the backlog were found at the start, so that another process may have run them. */
  #restoredCount = 0;

  constructor(kernel: EffectStartPorts, emit: (effect: KernelEffect) => void) {
    this.#kernel = kernel;
    this.#emit = emit;
  }

  /**
   * Queues all effects of the state, which run again when `turn` is durable. Call it before the first turn of a start.
   */
  restore(turn: number): void {
    this.#waitsFor = turn;
    for (const key of this.#kernel.state.effects.keys()) this.#backlog.push(key);
    this.#restoredCount = this.#backlog.length;
  }

  /** Starts or queues an effect whose turn has become durable. */
  add(key: string): void {
    if (this.#backlog.length === 0 && this.#startedInStep < maxPerStep) this.#start(key);
    else this.#backlog.push(key);
  }

  /** Whether effects of the backlog are ready to be handed to the driver. */
  get hasReady(): boolean {
    const kernel = this.#kernel;
    return this.#backlog.length > 0 && kernel.durable >= this.#waitsFor && !kernel.memory.verdict.isPaused;
  }

  /** Passes effects of the backlog to the driver. Call it once in each step. */
  advance(): void {
    while (this.hasReady && this.#startedInStep < maxPerStep) this.#start(this.#backlog.shift()!);
    this.#startedInStep = 0;
  }

  #start(key: string): void {
    const isRestored = this.#restoredCount > 0;
    if (isRestored) this.#restoredCount--;
    const { state, ledger, limits, counters, options, queue } = this.#kernel;
    const effect = state.effects.get(key);
    if (effect === undefined) return;
    this.#startedInStep++;
    const { name, args, givenKey, trace } = effect;
    const context = contextOf(effect);
    const attempt = runOf(effect);
    const deaths = ledger.deaths.get(attempt.input) ?? 0;
    if (deaths >= limits.deathsBeforeParked) {
      counters.parked++;
      this.#kernel.note(poisonNote(attempt, deaths));
      return queue.addEffectOutcome(key, poisonEffect(attempt, deaths, options.crashNote?.found), true);
    }
    const position = yieldPositionOf(effect);
    const mayHaveRun = isRestored || effect.wasTried === true || (position !== undefined && position.count > 0);
    this.#emit({
      kind: "outside",
      key,
      name,
      args,
      ...(mayHaveRun ? { mayHaveRun } : {}),
      ...(position === undefined ? {} : { position }),
      ...(givenKey === undefined ? {} : { givenKey }),
      ...(trace === undefined ? {} : { trace }),
      ...(context === undefined ? {} : { context }),
    });
  }
}
