/**
 * Names the handlers of work that does not end. Whether it would end some day cannot be known: a loop that counts to a
 * million looks like one that counts for ever. So there is a limit, which a test can raise.
 */
import { MaceKenError } from "../../base/error.ts";

const usualTurnsInARow = 250_000;
const mostKept = 200;
const mostNamed = 8;

/** The option `maxTurnsInARow`. Errors: MK_USAGE. */
export function turnsInARow(given: number = usualTurnsInARow): number {
  if (typeof given === "number" && given >= 1) return given;
  throw new MaceKenError("MK_USAGE", `\`maxTurnsInARow\` takes a number of turns, not ${String(given)}`, {
    remedy: "Give a number of at least 1, or Infinity.",
  });
}

export const livelockRemedy =
  "Let one of these handlers stop, or wait with a timer before it tries again. If the work does end, raise `maxTurnsInARow`.";

/** The handlers of the latest turns. */
export class BusyHandlers {
  readonly #latest: string[] = [];
  #count = 0;

  /** `handler`: such as `bank.transfer`. */
  add(node: string, handler: string): void {
    this.#latest[this.#count++ % mostKept] = `${node}/${handler}`;
  }

  /** The most frequent first. */
  get words(): string {
    const counts = new Map<string, number>();
    for (const name of this.#latest) counts.set(name, (counts.get(name) ?? 0) + 1);
    const names = [...counts.keys()].sort((a, b) => counts.get(b)! - counts.get(a)! || (a < b ? -1 : 1));
    const more = names.length > mostNamed ? ` and ${names.length - mostNamed} more` : "";
    return `${names.slice(0, mostNamed).join(", ")}${more}`;
  }
}
