/** Names the handlers of work that does not end. turn-limit.ts decides when that is a livelock. */
import { formatTarget } from "../world/format-values.ts";

const maxKept = 200;
const maxNamed = 8;

export const livelockRemedy =
  "Let one of these handlers stop, or wait with a timer before it tries again. If the work does end, allow more turns with `maxTurnsInARow`.";

/** The handlers of the latest turns. */
export class BusyHandlers {
  readonly #latest: string[] = [];
  #count = 0;

  /** `handler`: such as `bank.transfer`. */
  add(node: string, handler: string): void {
    this.#latest[this.#count++ % maxKept] = `${node}/${handler}`;
  }

  /** The names of the handlers, the most frequent first. */
  get words(): string {
    const counts = new Map<string, number>();
    for (const name of this.#latest) counts.set(name, (counts.get(name) ?? 0) + 1);
    const names = [...counts.keys()].sort((a, b) => counts.get(b)! - counts.get(a)! || (a < b ? -1 : 1));
    const more = names.length > maxNamed ? ` and ${names.length - maxNamed} more` : "";
    return `${names.slice(0, maxNamed).map(formatTarget).join(", ")}${more}`;
  }
}
