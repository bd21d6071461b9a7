/** A service for tests in which one process takes a node over from another: `upgraded` does what a test wants. */
import { Counter } from "../lib/services.ts";

/** `does` gets how often `upgraded` has run: first in the rehearsal. */
export const upgrade: { runs: number; does(run: number): void } = { runs: 0, does() {} };

export class UpgradedCounter extends Counter {
  upgraded() {
    upgrade.does(++upgrade.runs);
  }
}
