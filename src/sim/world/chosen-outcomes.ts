/**
 * The outcomes of a world's effects: all that are possible, for the model checker, or one at random. An effect has the
 * same outcome at each try, just as it has the same key (K10).
 */
import type { Outcome } from "../../base/rejection.ts";
import type { EffectState } from "../../turn/state/node-state.ts";
import { type YieldPosition, yieldPositionOf } from "../../turn/state/yielded-values.ts";
import { copyOfOutcome } from "./message-copies.ts";
import type { WorldDefinition } from "./world-definition.ts";
import { nextBatches, type OutcomesOfTry, randomBatch } from "./yielded-outcomes.ts";

/** All that may come next from a waiting effect. Errors: MK_WORLD_INVALID. */
export function nextOutcomes(world: WorldDefinition, effect: EffectState): readonly Outcome<unknown>[] {
  const position = yieldPositionOf(effect);
  const outcomesOf: OutcomesOfTry = (context) => world.outcomesOf(effect.name, effect.args, context);
  return position === undefined ? outcomesOf({}) : nextBatches(effect.name, position, outcomesOf);
}

export class ChosenOutcomes {
  readonly #choose: (count: number) => number;
  readonly #byKey = new Map<string, Outcome<unknown>>();

  /** `choose` returns a number below its argument. */
  constructor(choose: (count: number) => number) {
    this.#choose = choose;
  }

  /**
   * Returns a copy of the outcome. For an effect that yields, it is the batch behind `position`, which may be another one
   * after a crash. Errors: MK_WORLD_INVALID.
   */
  of(key: string, effect: string, position: YieldPosition | undefined, outcomesOf: OutcomesOfTry): Outcome<unknown> {
    if (position !== undefined) return copyOfOutcome(randomBatch(effect, position, outcomesOf, this.#choose));
    const chosen = this.#byKey.getOrInsertComputed(key, () => {
      const outcomes = outcomesOf({});
      return outcomes[this.#choose(outcomes.length)]!;
    });
    return copyOfOutcome(chosen);
  }
}
