/**
 * Collects what a verdict says besides "holds" or "violated": which handlers have run, which `sometimes` properties
 * were reached, and where the search was coarse.
 *
 * A search is coarse in three ways: the clock stands still, there are only two random numbers, and the order of keys in
 * Maps and Sets does not count. It is noted which handlers could notice that.
 */

export interface Coarse {
  /** Lines that read the time, such as `watchdog.ts:9`. */
  readonly clock: readonly string[];
  /** Lines that use a random number for more than a choice between two. */
  readonly random: readonly string[];
  /** States that differ only in the order of the keys of a Map or Set were taken for one. */
  readonly order: boolean;
}

type Kind = "clock" | "random" | "order" | "ran" | "reached";

/** After so many uses without a new line, no more are looked at: a stack takes longer than many a handler. */
const looksForNew = 100;

/** In so many turns, random numbers are tried that the search does not use. */
const mostProbes = 50;

export class SearchNotes {
  readonly #noted: Readonly<Record<Kind, Set<string>>> = {
    clock: new Set(),
    random: new Set(),
    order: new Set(),
    ran: new Set(),
    reached: new Set(),
  };
  #looks = 0;
  #probes = 0;
  /** The lines that use random numbers in the probe that is under way. */
  #probed: Set<string> | undefined;

  note(kind: Kind, what: string): void {
    const noted = this.#noted[kind];
    if (noted.has(what)) return;
    if (kind === "clock") this.#looks = 0;
    noted.add(what);
  }

  noted(kind: Kind): ReadonlySet<string> {
    return this.#noted[kind];
  }

  /** `used`: the function that the handler has called. */
  use(what: "clock" | "random", used: (...args: never[]) => unknown): void {
    if (what === "random") {
      const line = this.#probed && lineThatCalls(used);
      if (line !== undefined) this.#probed!.add(line);
    } else if (this.#looks++ < looksForNew) {
      const line = lineThatCalls(used);
      if (line !== undefined) this.note("clock", line);
    }
  }

  /** `isSame`: runs a turn with random numbers that the search does not use, and says whether it does the same. */
  probe(isSame: () => boolean): void {
    if (this.#probes++ >= mostProbes) return;
    if (isSame()) return;
    // Once more, for the lines: most turns do the same, and stacks take long.
    const probed = (this.#probed = new Set<string>());
    isSame();
    this.#probed = undefined;
    for (const line of probed.size === 0 ? ["Math.random"] : probed) this.note("random", line);
  }

  get coarse(): Coarse {
    const { clock, random, order } = this.#noted;
    return { clock: [...clock], random: [...random], order: order.size > 0 };
  }
}

function lineThatCalls(used: (...args: never[]) => unknown): string | undefined {
  const trace: { stack?: string } = {};
  Error.captureStackTrace(trace, used);
  return /([^/\\()]+:\d+):\d+\)?$/m.exec(trace.stack ?? "")?.[1];
}
