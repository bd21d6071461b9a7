/**
 * The source of every decision in a world: given a number of options, it chooses one. Seeded choices have a separate
 * sequence for each kind of decision, so leaving out one kind does not change the others.
 */
import { hash53 } from "../../base/hash.ts";
import { uniformInt } from "pure-rand/distribution/uniformInt";
import { xoroshiro128plus } from "pure-rand/generator/xoroshiro128plus";

export interface ChoiceSource {
  /**
   * A whole number from 0 to below `options`, which is at least 1. `what` names the kind of decision; use only a few
   * different names.
   */
  choose(options: number, what: string): number;
}

/** Returns a function that draws integers from 0 to below `options`, the same on every machine for the same seed. */
export function seededChance(seed: number): (options: number) => number {
  const generator = xoroshiro128plus(seed);
  return (options) => (options === 1 ? 0 : uniformInt(generator, 0, options - 1));
}

export class SeededChoices implements ChoiceSource {
  readonly #newSequence: (what: string) => (options: number) => number;
  readonly #sequences = new Map<string, (options: number) => number>();

  constructor(seed: number) {
    this.#newSequence = (what) => seededChance(hash53(Buffer.from(what, "latin1"), seed) | 0);
  }

  choose(options: number, what: string): number {
    if (options === 1) return 0;
    return this.#sequences.getOrInsertComputed(what, this.#newSequence)(options);
  }
}

/** True with a chance of `perMille` in a thousand. */
export function chance(choices: ChoiceSource, perMille: number, what: string): boolean {
  return perMille > 0 && choices.choose(1000, what) < perMille;
}

/** A time between the two, in steps of about a millionth of the range: fine enough that ties are rare. */
export function between(choices: ChoiceSource, minMs: number, maxMs: number, what: string): number {
  return minMs + ((maxMs - minMs) * choices.choose(1 << 20, what)) / (1 << 20);
}

export function oneOf<T>(choices: ChoiceSource, options: readonly T[], what: string): T {
  return options[choices.choose(options.length, what)]!;
}
