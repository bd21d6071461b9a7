/**
 * Records the choices of a run, and replays them. If a replayed run asks for another decision than the recorded one,
 * something that the world does not control has influenced it.
 */
import { MaceKenError } from "#maceken/base/error.js";
import type { ChoiceSource } from "#maceken/sim/time/choices.js";

export interface RecordedChoice {
  readonly what: string;
  readonly options: number;
  readonly chosen: number;
}

/** Passes choices on and records them. */
export class RecordedChoices implements ChoiceSource {
  readonly record: RecordedChoice[] = [];
  readonly #source: ChoiceSource;

  constructor(source: ChoiceSource) {
    this.#source = source;
  }

  choose(options: number, what: string): number {
    const chosen = this.#source.choose(options, what);
    this.record.push({ what, options, chosen });
    return chosen;
  }
}

export class ReplayedChoices implements ChoiceSource {
  readonly #record: readonly RecordedChoice[];
  #next = 0;

  constructor(record: readonly RecordedChoice[]) {
    this.#record = record;
  }

  choose(options: number, what: string): number {
    const recorded = this.#record[this.#next++];
    if (recorded === undefined || recorded.options !== options || recorded.what !== what) {
      const then = recorded === undefined ? "none" : `${recorded.what}, one of ${recorded.options}`;
      throw new MaceKenError(
        "MK_NONDETERMINISTIC",
        `decision ${this.#next} is ${what}, one of ${options}; in the run that is replayed it was ${then}`,
      );
    }
    return recorded.chosen;
  }
}
