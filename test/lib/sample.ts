/** A short test tries a fixed sample of a long list. A file in test/unsampled/ runs the same test with the whole list. */
import { seed } from "./seed.ts";

const effort = (): number => Number(process.env["MACEKEN_EFFORT"] ?? 1);

/** One in `every` trials, or all with MACEKEN_EFFORT above 1. The seed chooses which; by default the last trial is among them. */
export function sample<T>(trials: readonly T[], every: number): readonly T[] {
  return effort() > 1 ? trials : trials.filter((_, at) => (trials.length - 1 - at) % every === (seed - 1) % every);
}

/** Makes the test files that this process imports afterwards try all their cases. */
export function takeAllSamples(): void {
  process.env["MACEKEN_EFFORT"] = String(Math.max(effort(), 2));
}
