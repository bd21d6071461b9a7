/**
 * Decides what `this.turn.random()` and `this.turn.choose(…)` return in a search. Each call has several possible
 * results, and the turn is run once for every combination of them.
 *
 * No list of numbers covers every use of a random number. So the line that draws one is read: `random() < p` has two
 * outcomes, and `Math.floor(random() * 6)` six. Any other use is a gap: the verdict reports it as not covered.
 */
import { type SourceLocation, sourceOf } from "../verdict/source-location.ts";
import type { SearchNotes } from "../verdict/search-notes.ts";

const almostOne = 1 - 2 ** -53;
/** The numbers that are tried by default. */
const usual = [0.25, 0.75];
/** These numbers make `random() < p` both true and false for any p between 0 and 1. */
const ends = [0, almostOne];
/** These numbers produce every result of `Math.floor(random() * n)` for n up to 7. */
const spread = [0, 0.14, 0.28, 0.42, 0.56, 0.7, 0.84, almostOne];

/**
 * These limits keep the combinations of a turn few: one call gets a bounded set of numbers, and fewer or only one as
 * the combinations multiply.
 */
const limits = {
  usual: { numbers: 10, combinations: 256 },
  close: { numbers: 100, combinations: 256 },
  combinations: 1024,
} as const;

/** One call of `random` or `choose` in the turn: the index of the result that it gets now, and how many it can get. */
interface Drawn {
  readonly chosen: number;
  readonly options: number;
  /** The numbers that a call of `random` may return. A call of `choose` has none. */
  numbers: readonly number[] | undefined;
}

export class Chance {
  readonly #notes: SearchNotes;
  readonly #isClose: boolean;
  #drawn: Drawn[] = [];
  #asked = 0;
  #combinations = 1;

  /** `isClose` is true in a closer search (explore.ts), which tries more numbers for each call. */
  constructor(notes: SearchNotes, isClose: boolean) {
    this.#notes = notes;
    this.#isClose = isClose;
  }

  begin(): void {
    this.#drawn = [];
    this.again();
  }

  /** Rewinds, so that the turn can run again with the same combination. */
  again(): void {
    this.#asked = 0;
    this.#combinations = 1;
  }

  /** `location` is the line of the program that draws the number. */
  random(location: SourceLocation | undefined): number {
    let numbers = location && coveringNumbers(location);
    const max = this.#isClose ? limits.close : limits.usual;
    const fits = ({ length }: readonly number[]): boolean =>
      length === 2
        ? this.#combinations < limits.combinations
        : length <= max.numbers && this.#combinations * length <= max.combinations;
    if (numbers === undefined || !fits(numbers)) {
      this.#notes.gap("chance", undefined, location?.name);
      numbers = this.#isClose && fits(spread) ? spread : fits(usual) ? usual : usual.slice(0, 1);
    }
    this.#combinations *= numbers.length;
    return numbers[this.#draw(numbers.length, numbers)]!;
  }

  /** Returns an integer from 0 up to, but not including, `options`. */
  choose(options: number): number {
    return this.#draw(options, undefined);
  }

  #draw(options: number, numbers: readonly number[] | undefined): number {
    const at = this.#asked;
    this.#asked++;
    this.#drawn[at] ??= { chosen: 0, options, numbers };
    return this.#drawn[at].chosen;
  }

  /** Describes what the turn has drawn. The text is empty if it has drawn nothing. */
  get words(): string {
    const words = this.#drawn.slice(0, this.#asked).map(({ chosen, options, numbers }) => {
      const number = numbers?.[chosen];
      if (number === undefined) return `choice ${chosen + 1} of ${options}`;
      return `random ${number === almostOne ? "0.999…" : Number(number.toFixed(3))}`;
    });
    return words.join(", ");
  }

  /** Advances to the next combination. Returns false when all have been tried. */
  next(): boolean {
    this.#drawn.length = this.#asked;
    this.again();
    for (let last = this.#drawn.pop(); last !== undefined; last = this.#drawn.pop()) {
      if (last.chosen + 1 === last.options) continue;
      this.#drawn.push({ ...last, chosen: last.chosen + 1 });
      return true;
    }
    return false;
  }
}

const draw = String.raw`(?:this\.turn|turn|Math)\.random\(\)`;
/** Matches a comparison in which the random number is a whole operand. */
const compared = new RegExp(
  String.raw`(?:^|[(,?:]|[^=!<>]=|=>|&&|\|\||\breturn)\s*${draw}\s*[<>]=?\s(0?\.\d+(?=\s*[;),?&|]))?`,
);
const scaled = new RegExp(String.raw`Math\.floor\((?:${draw} \* (\d+)|(\d+) \* ${draw})\)`);

const byLocation = new WeakMap<SourceLocation, readonly number[] | undefined>();

/**
 * Returns a number for each outcome that this line can derive from a random number, or undefined if the outcomes are
 * not known.
 */
function coveringNumbers(location: SourceLocation): readonly number[] | undefined {
  return byLocation.getOrInsertComputed(location, () => numbersFor(sourceOf(location)[location.line - 1] ?? ""));
}

function numbersFor(line: string): readonly number[] | undefined {
  // A call at the beginning of a line may continue a sum from the line before, so its use is not known.
  if (line.split(/\brandom\b/).length !== 2 || new RegExp(String.raw`^\s*${draw}`).test(line)) return undefined;
  const comparison = compared.exec(line);
  if (comparison !== null) {
    const limit = Number(comparison[1]);
    return limit > usual[0]! && limit < usual[1]! ? usual : ends;
  }
  const [, left, right] = scaled.exec(line) ?? [];
  const count = Number(left ?? right);
  if (!(count >= 1 && count <= limits.close.numbers)) return undefined;
  return Array.from({ length: count }, (_, at) => (at + 0.5) / count);
}
