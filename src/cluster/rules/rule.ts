/** A decision table: the first row whose condition holds says what to do, and why. */
import { assert } from "../../base/assert.ts";

export interface Rule<Situation, Action extends string> {
  readonly when: (situation: Situation) => boolean;
  readonly action: Action;
  readonly reason: string;
}

export function firstRule<Situation, Action extends string>(
  rules: readonly Rule<Situation, Action>[],
  situation: Situation,
): Rule<Situation, Action> {
  const rule = rules.find(({ when }) => when(situation));
  assert(rule !== undefined, "the last row of a table holds always");
  return rule;
}

export const otherwise = (): boolean => true;
