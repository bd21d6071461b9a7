/** Counts the busy runs of each effect and owner. While memory is short, an owner that has one may start no other. */
import { ChurnMap } from "../../turn/collections/churn-map.ts";
import { ownerOfEffect, type Run } from "./effect-lane.ts";

const keyOf = (name: string, owner: string): string => `${owner} ${name}`;

export class BusyRuns {
  readonly #runs = new Set<Run>();
  readonly #counts = new ChurnMap<string, number>();

  has(name: string, owner: string): boolean {
    return this.#counts.has(keyOf(name, owner));
  }

  /** Call it when the phase or the activity of a run has changed. */
  review(run: Run): void {
    const { isBusy, effect } = run;
    if (isBusy === this.#runs.has(run)) return;
    if (isBusy) this.#runs.add(run);
    else this.#runs.delete(run);
    const key = keyOf(effect.name, ownerOfEffect(effect));
    const count = (this.#counts.get(key) ?? 0) + (isBusy ? 1 : -1);
    if (count === 0) this.#counts.delete(key);
    else this.#counts.set(key, count);
  }
}
