/** Counts the busy runs of each effect and owner. While memory is short, an owner that has one may start no other. */
import { Counts } from "../../base/collections/churn-map.ts";
import { ownerOfEffect, type Run } from "./effect-lane.ts";

const keyOf = (name: string, owner: string): string => `${owner} ${name}`;

export class BusyRuns {
  readonly #runs = new Set<Run>();
  readonly #counts = new Counts<string>();

  has(name: string, owner: string): boolean {
    return this.#counts.get(keyOf(name, owner)) > 0;
  }

  /** Call it when the phase or the activity of a run has changed. */
  review(run: Run): void {
    const { isBusy, effect } = run;
    if (isBusy === this.#runs.has(run)) return;
    if (isBusy) this.#runs.add(run);
    else this.#runs.delete(run);
    this.#counts.add(keyOf(effect.name, ownerOfEffect(effect)), isBusy ? 1 : -1);
  }
}
