/** Warns of a scan that is near its limit, once in a process for each list. */
import type { ActiveTurn } from "../turn/running/active-turn.ts";
import { isDiskNeed } from "../turn/contract/turn-result.ts";

export class RangeWarnings {
  readonly #reported = new Set<string>();
  /** The lists that the running turn has reported. */
  #ofTurn: { readonly turn: ActiveTurn; readonly list: string }[] = [];

  warnOnce(turn: ActiveTurn, list: string, message: string, remedy: string): void {
    if (this.#reported.has(list)) return;
    this.#reported.add(list);
    this.#ofTurn.push({ turn, list });
    turn.outputs.note("warn", message, { remedy });
  }

  /** The notes of a turn that has to wait for the disk are dropped, so its next try must warn again. */
  forgetTurn(): void {
    if (this.#ofTurn.length === 0) return;
    for (const { turn, list } of this.#ofTurn) {
      if (turn.need !== undefined && isDiskNeed(turn.need)) this.#reported.delete(list);
    }
    this.#ofTurn = [];
  }
}
