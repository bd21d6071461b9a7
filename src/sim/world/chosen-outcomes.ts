/**
 * The outcomes of a world's effects: all that are possible, for the model checker, or one at random. An effect has the
 * same outcome at each try, just as it has the same key (K10).
 *
 * For an effect that yields, the world lists the possible outcomes of one try: each success has the list of its values. A try
 * can break off after each value, and one more try then follows. It may fail, and if the world's function reads `this.last`, it
 * yields the values that the function gives for that value. The values that a try has still to yield are stored with the effect,
 * so the model checker needs no state of its own.
 */
import type { Outcome } from "../../base/rejection.ts";
import type { EffectState } from "../../turn/state/node-state.ts";
import { type YieldPosition, yieldPositionOf, type Batch } from "../../turn/state/yielded-values.ts";
import type { EffectRequest } from "../../kernel/contract/kernel-effect.ts";
import { copyOfOutcome } from "./message-copies.ts";
import type { WorldDefinition } from "./world-definition.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import { invalidWorld } from "./world-mistakes.ts";

/** All that may come next from a waiting effect. Errors: MK_WORLD_INVALID. */
export function nextOutcomes(world: WorldDefinition, effect: EffectState): readonly Outcome<unknown>[] {
  const position = yieldPositionOf(effect);
  return position === undefined ? world.outcomesOf(effect.name, effect.args) : nextBatches(world, effect, position);
}

/** Returns a number below its argument. */
type Choose = (count: number) => number;

const oneOf = <T>(options: readonly T[], choose: Choose): T => options[choose(options.length)]!;

export class ChosenOutcomes {
  readonly #byKey = new Map<string, Outcome<unknown>>();

  /**
   * Returns a copy of the outcome. For an effect that yields, it is the batch behind `position`, which may be another one
   * after a crash. Errors: MK_WORLD_INVALID.
   */
  of(request: EffectRequest, world: WorldDefinition, choose: Choose): Outcome<unknown> {
    const { key, name, args, position } = request;
    if (position !== undefined) return copyOfOutcome(randomBatch(nextBatches(world, request, position), choose));
    return copyOfOutcome(this.#byKey.getOrInsertComputed(key, () => oneOf(world.outcomesOf(name, args), choose)));
  }
}

interface Plan {
  readonly values: readonly unknown[];
  /** Tries are limited to two, because a loop that counts them would otherwise have endless states. */
  readonly isSecondTry: boolean;
}

/** The possible answers to a loop's request, each with at most one value. Errors: MK_WORLD_INVALID. */
function nextBatches(
  world: WorldDefinition,
  { name, args }: { readonly name: string; readonly args: readonly unknown[] },
  position: YieldPosition,
): Outcome<unknown>[] {
  const plan = position.plan as Plan | undefined;
  if (plan?.isSecondTry === true) return [firstOf(plan)];
  const isLater = position.count > 0;
  let hasReadLast = false;
  const outcomes = world.outcomesOf(name, args, {
    get last() {
      hasReadLast = true;
      return ownCopy(position.last);
    },
  });
  const ofNewTry = outcomes.flatMap((outcome): Outcome<unknown>[] => {
    if (!outcome.ok) return [outcome];
    const values = validateValues(name, outcome.value);
    if (!isLater || hasReadLast) return [firstOf({ values, isSecondTry: isLater })];
    // Such a try goes on behind `last`, as the first one would. Only a loop that began in production has no plan.
    return plan === undefined ? [firstOf({ values: values.slice(position.count), isSecondTry: false })] : [];
  });
  return plan === undefined ? ofNewTry : [firstOf(plan), ...ofNewTry];
}

/** One of the possible answers, with as many values as chance decides. */
function randomBatch(outcomes: readonly Outcome<unknown>[], choose: Choose): Outcome<unknown> {
  const outcome = oneOf(outcomes, choose);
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
