/**
 * Decides what `this.turn.random()` and `this.turn.choose(…)` return in a search. Each call has several possible
 * results, and the turn is run once for every combination of them.
 */

/** What `this.turn.random()` can return here. */
const numbers = [0.25, 0.75];
/** If these make a difference, two numbers are not enough. */
const others = [0.02, 0.98];

interface Drawn {
  readonly chosen: number;
  readonly options: number;
  /** For people. */
  readonly what: string;
}

export class Chance {
  #drawn: Drawn[] = [];
  #asked = 0;
  #isProbe = false;
  /** Whether the turn has asked for a number. */
  hasNumber = false;

  begin(): void {
    this.#drawn = [];
    this.again();
  }

  /** Starts again with the same combination. `isProbe`: with other numbers, of which each should do the same. */
  again(isProbe = false): void {
    this.#asked = 0;
    this.#isProbe = isProbe;
    this.hasNumber = false;
  }

  random(): number {
    this.hasNumber = true;
    const chosen = this.#draw(numbers.length, (at) => `random ${numbers[at]}`);
    return (this.#isProbe ? others : numbers)[chosen]!;
  }

  /** An integer from 0 up to, but not including, `options`. */
  choose(options: number): number {
    return this.#draw(options, (chosen) => `choice ${chosen + 1} of ${options}`);
  }

  #draw(options: number, inWords: (chosen: number) => string): number {
    const at = this.#asked++;
    if (at === this.#drawn.length) this.#drawn.push({ chosen: 0, options, what: inWords(0) });
    const known = this.#drawn[at]!;
    if (known.what === "") this.#drawn[at] = { ...known, what: inWords(known.chosen) };
    return known.chosen;
  }

  /** What the turn has drawn; empty if nothing. */
  get words(): string {
    return this.#drawn
      .slice(0, this.#asked)
      .map(({ what }) => what)
      .join(", ");
  }

  /** Goes on to the next combination; false when all were tried. */
  next(): boolean {
    this.#isProbe = this.hasNumber = false;
    this.#drawn.length = this.#asked;
    this.#asked = 0;
    while (this.#drawn.length > 0) {
      const { chosen, options } = this.#drawn.pop()!;
      if (chosen + 1 < options) {
        this.#drawn.push({ chosen: chosen + 1, options, what: "" });
        return true;
      }
    }
    return false;
  }
}
