/**
 * What a declared effect that yields can do next. The world lists the possible outcomes of one try: each success has the
 * list of its values. A try can break off after each value, and one more try then follows. It may fail, and if the
 * world's function reads `this.last`, it yields the values that the function gives for that value.
 *
 * The values that a try has still to yield are stored with the effect, so the model checker needs no state of its own.
 */
import type { Outcome } from "../../base/rejection.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import type { Batch, YieldPosition } from "../../turn/state/yielded-values.ts";
import { invalidWorld } from "./world-mistakes.ts";
import type { DeclaredTry } from "./world-definition.ts";

interface Plan {
  readonly values: readonly unknown[];
  /** Tries are limited to two, because a loop that counts them would otherwise have endless states. */
  readonly isSecondTry: boolean;
}

export type OutcomesOfTry = (context: DeclaredTry) => readonly Outcome<unknown>[];

/** The possible answers to a loop's request, each with at most one value. Errors: MK_WORLD_INVALID. */
export function nextBatches(effect: string, position: YieldPosition, outcomesOf: OutcomesOfTry): Outcome<unknown>[] {
  const plan = position.plan as Plan | undefined;
  if (plan?.isSecondTry === true) return [firstOf(plan)];
  const isLater = position.count > 0;
  let hasReadLast = false;
  const outcomes = outcomesOf({
    get last() {
      hasReadLast = true;
      return ownCopy(position.last);
    },
  });
  const ofNewTry = outcomes.flatMap((outcome): Outcome<unknown>[] => {
    if (!outcome.ok) return [outcome];
    const values = validateValues(effect, outcome.value);
    if (!isLater || hasReadLast) return [firstOf({ values, isSecondTry: isLater })];
    // Such a try goes on behind `last`, as the first one would. Only a loop that began in production has no plan.
    return plan === undefined ? [firstOf({ values: values.slice(position.count), isSecondTry: false })] : [];
  });
  return plan === undefined ? ofNewTry : [firstOf(plan), ...ofNewTry];
}

/** One of the possible answers, with as many values as chance decides. `choose` returns a number below its argument. */
export function randomBatch(
  effect: string,
  position: YieldPosition,
  outcomesOf: OutcomesOfTry,
  choose: (count: number) => number,
): Outcome<unknown> {
  const outcomes = nextBatches(effect, position, outcomesOf);
  const outcome = outcomes[choose(outcomes.length)]!;
  if (!outcome.ok || (outcome.value as Batch).isLast) return outcome;
  const { values, plan } = outcome.value as Batch & { readonly plan: Plan };
  const more = choose(plan.values.length + 1);
  const rest: Plan = { ...plan, values: plan.values.slice(more) };
  const isLast = rest.values.length === 0 && choose(2) === 0;
  return { ok: true, value: { values: [...values, ...plan.values.slice(0, more)], isLast, plan: rest } };
}

function firstOf({ values, isSecondTry }: Plan): Outcome<Batch> {
  if (values.length === 0) return { ok: true, value: { values, isLast: true } };
  const plan: Plan = { values: values.slice(1), isSecondTry };
  return { ok: true, value: { values: values.slice(0, 1), isLast: false, plan } };
}

/** An effect that the world does not declare succeeds with undefined, and so yields nothing. */
function validateValues(effect: string, values: unknown = []): readonly unknown[] {
  if (Array.isArray(values) && !values.includes(undefined)) return values;
  throw invalidWorld(`the effect ${effect} yields, so each success needs a list of values, without undefined`, {
    remedy: `Write effects: { ${effect}: () => [{ ok: true, value: [first, second] }] }.`,
  });
}
