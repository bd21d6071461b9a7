/**
 * Random plans for calls that are cancelled: trees of functions that wait through every kind of join and through time limits, and that
 * treat an error in every way. plan-runner.ts runs a plan in a key, and plan-model.ts says what must happen.
 */
import type { Random } from "../../lib/random.ts";

export const joinKinds = ["all", "allSettled", "any", "race"] as const;

export type Wait =
  | { readonly kind: "event"; readonly id: number }
  | { readonly kind: "sleep"; readonly minutes: number }
  | { readonly kind: "within"; readonly minutes: number; readonly inner: Wait }
  | { readonly kind: (typeof joinKinds)[number]; readonly operands: readonly Wait[] }
  | Call;

/** `try { body } catch { inCatch; onError } finally { inFinally }; after; return returns`. */
export interface Call {
  readonly kind: "call";
  readonly id: number;
  readonly body: readonly Wait[];
  readonly inCatch: Wait | undefined;
  /** "replace" throws another error. "keep" throws the error after `after`. */
  readonly onError: "throw" | "replace" | "ignore" | "keep";
  readonly inFinally: Wait | undefined;
  readonly after: Wait | undefined;
  /** It is not awaited. */
  readonly returns: Wait | undefined;
}

export type Result = "ok" | "cancelled" | "failed";

export function randomPlan(random: Random): Wait {
  let ids = 0;
  const minutes = (): number => 1 + random.below(100_000);
  const join = (depth: number): Wait => ({
    kind: random.from(joinKinds),
    operands: Array.from({ length: 1 + random.below(3) }, () => wait(depth - 1)),
  });
  const call = (depth: number): Call => {
    const sometimes = (percent: number, below: number): Wait | undefined =>
      random.chance(percent) ? wait(depth - below) : undefined;
    const id = ++ids;
    const returns = sometimes(15, 1);
    const steps = returns === undefined ? 1 + random.below(2) : random.below(2);
    return {
      kind: "call",
      id,
      body: Array.from({ length: steps }, () => wait(depth - 1)),
      inCatch: sometimes(25, 3),
      onError: random.from(["throw", "throw", "throw", "replace", "ignore", "ignore", "keep"] as const),
      inFinally: steps === 0 ? undefined : sometimes(35, 3),
      after: steps === 0 ? undefined : sometimes(30, 2),
      returns,
    };
  };
  const wait = (depth: number): Wait => {
    if (depth <= 0 || random.chance(15))
      return random.chance(70) ? { kind: "event", id: ++ids } : { kind: "sleep", minutes: minutes() };
    if (random.chance(10)) return { kind: "within", minutes: minutes(), inner: wait(depth - 1) };
    return random.chance(depth % 2 === 0 ? 80 : 20) ? join(depth) : call(depth);
  };
  return random.chance(85) ? call(random.from([3, 5, 5])) : join(4);
}
