/**
 * Warns about the ranges that programs read, once in a process for each list and problem. One problem is a range that reaches into orders
 * of another type than its bound, as `below: 500` does with the rows whose order is undefined. The sequence of types is documented, so the
 * range still returns those rows.
 */
import type { ActiveTurn } from "../turn/running/active-turn.ts";
import { isDiskNeed } from "../turn/contract/turn-result.ts";

export class RangeWarnings {
  readonly #reported = new Set<string>();
  /** The problems that the running turn has reported. */
  #ofTurn: { readonly turn: ActiveTurn; readonly problem: string }[] = [];

  /** `what` continues the sentence "a range of the list …". */
  warn(turn: ActiveTurn, list: string, what: string): void {
    const message = `a range of the list ${list} ${what}. Types sort in the sequence null, booleans, numbers, strings`;
    const remedy =
      "Let the list's function return undefined for a key that has no order, and pass bounds of the order's type.";
    this.warnOnce(turn, `types ${list}`, message, remedy);
  }

  warnOnce(turn: ActiveTurn, problem: string, message: string, remedy: string): void {
    if (this.#reported.has(problem)) return;
    this.#reported.add(problem);
    this.#ofTurn.push({ turn, problem });
    turn.outputs.note({ level: "warn", message, fields: { remedy } });
  }

  /** The notes of a turn that has to wait for the disk are dropped, so its next try must warn again. */
  forgetTurn(): void {
    if (this.#ofTurn.length === 0) return;
    for (const { turn, problem } of this.#ofTurn) {
      if (turn.need !== undefined && isDiskNeed(turn.need)) this.#reported.delete(problem);
    }
    this.#ofTurn = [];
  }
}
