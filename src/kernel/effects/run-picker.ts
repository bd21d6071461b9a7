/** Picks the run that gets a free slot: the oldest one of the next lane. If that run sleeps, its key is woken. */
import { topOfName } from "../../base/service-key.ts";
import type { SleepingEffect } from "../../turn/sorted/effect-entries.ts";
import { needOfDue } from "../waiting/needs.ts";
import type { WorkOnDisk } from "../waiting/work-on-disk.ts";
import { type EffectLane, ownerOfEffect, type Run } from "./effect-lane.ts";
import type { EffectQueue } from "./effect-queue.ts";
import type { EffectQueuePorts } from "./queue-ports.ts";

/** How many releases the read of a lane counts as, and what waking a key adds to that. */
const readCost = 4;
const wakingCost = 4;
/** While memory keeps some lanes from starting a run, a step looks at this many for one that can. */
const maxSkippedLanes = 64;

/** What the queues may still do before the event loop gets a round. */
export interface RoundBudget {
  releases: number;
  seeks: number;
}

/** While memory is short, an owner gets one run of each effect at a time. */
interface MemoryRule {
  isShort(): boolean;
  hasReleased(effect: string, owner: string): boolean;
}

export class RunPicker {
  readonly #kernel: EffectQueuePorts;
  readonly #onDisk: WorkOnDisk;
  readonly #budget: RoundBudget;
  readonly #memory: MemoryRule;

  constructor(kernel: EffectQueuePorts, onDisk: WorkOnDisk, budget: RoundBudget, memory: MemoryRule) {
    this.#kernel = kernel;
    this.#onDisk = onDisk;
    this.#budget = budget;
    this.#memory = memory;
  }

  nextOf(queue: EffectQueue): Run | undefined {
    const mayStart = (owner: string): boolean =>
      !this.#memory.isShort() || !this.#memory.hasReleased(queue.name, owner);
    for (let skipped = 0; skipped < maxSkippedLanes && this.#budget.releases > 0;) {
      const lane = queue.nextLane();
      if (lane === undefined) break;
      const hasSleepers = lane.window !== undefined;
      const next = hasSleepers ? this.#oldestOf(queue, lane, mayStart) : queue.firstOf(lane);
      const run = next === "blocked" ? undefined : next;
      const isSkipped = run === undefined ? next === "blocked" : !mayStart(ownerOfEffect(run.effect));
      if (isSkipped) {
        // A skipped lane costs nothing. Otherwise it would exhaust each step, and the next one would follow at once.
        skipped++;
        continue;
      }
      if (hasSleepers) this.#budget.releases -= readCost;
      if (run !== undefined) return run;
    }
    return undefined;
  }

  /**
   * The oldest run of a lane that has sleeping effects. A younger run goes first if the oldest has to wait for its key, unless the queue
   * is serial and the node itself is about to end that wait.
   */
  #oldestOf(queue: EffectQueue, lane: EffectLane, mayStart: (owner: string) => boolean): Run | "blocked" | undefined {
    const onDisk = this.#onDisk;
    while (this.#budget.releases > 0) {
      const sleeper = onDisk.read(() => queue.sleeping.first(lane));
      const awake = queue.firstOf(lane);
      if (sleeper === undefined) return awake ?? (onDisk.isReadable ? undefined : "blocked");
      if (!mayStart(topOfName(sleeper.name))) return awake ?? "blocked";
      if (!this.mayWake || !this.#requireKey(sleeper)) {
        const keepsOrder = queue.isSerial && onDisk.isReadable && !this.#memory.isShort();
        return awake === undefined || keepsOrder ? "blocked" : awake;
      }
      queue.sleeping.take(lane);
      this.#budget.releases -= wakingCost;
      const run = queue.firstOf(lane);
      // Otherwise the entry was outdated, and the next one may still be older than this run.
      if (run?.effect.call === sleeper.call) return run;
    }
    return undefined;
  }

  get mayWake(): boolean {
    const { mayRunTurns, sleep } = this.#kernel;
    return mayRunTurns && sleep !== undefined && this.#onDisk.waitsFor === undefined;
  }

  /** Returns false if the effect has to wait for its key. The key may have woken since the entry was read. */
  #requireKey(effect: SleepingEffect): boolean {
    const { state, turns } = this.#kernel;
    return state.keyed!.has(effect.name) || turns.wakeFor(needOfDue(effect), this.#onDisk);
  }
}
