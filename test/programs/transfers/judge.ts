/**
 * Checks that a failed call has left no half of a turn, and has lost no refund. The rules are those of guarantee 1 and of "Compensate" in
 * guide/await.md. The judge sees only what a customer and an operator see, and imports nothing of MaceKen.
 */
import { isDeepStrictEqual } from "node:util";
import type { Violation } from "../judge.ts";
import { type Program, type Store, stores } from "./program.ts";

export interface Observation {
  /** A held call has a dead letter that can be retried. */
  readonly ending: "returned" | "failed" | "held";
  readonly balances: Readonly<Record<Store, number>>;
  /** The receipts that were refunded, one for each idempotency key. */
  readonly refunds: readonly string[];
  readonly charges: number;
  readonly reports: number;
}

function balancesAfter({ moves }: Program, stepCount: number): Observation["balances"] {
  const balances = Object.fromEntries(stores.map((store) => [store, 100])) as Record<Store, number>;
  for (const [at, store] of moves.flat().slice(0, stepCount).entries()) balances[store] += at % 2 === 0 ? -10 : 10;
  return balances;
}

/** A bug is held before its blocks send, and so is a refund that depends on a change which has to be undone. */
function mayBeHeld({ error, failure, receipt, block }: Program): boolean {
  return block !== "recovers" && ((error === "bug" && failure === "hold") || receipt === "copy");
}

/** `isRepaired`: the call was held, and has been retried since without its error. */
export function judge(program: Program, seen: Observation, isRepaired: boolean): Violation[] {
  const { block, caller, stepsBeforeError } = program;
  const throws = program.error !== "none" && !isRepaired;
  const fails = throws && block !== "recovers";
  const isHeld = seen.ending === "held";
  const expected: Observation = {
    ending: !fails ? "returned" : isHeld && mayBeHeld(program) ? "held" : "failed",
    balances: balancesAfter(program, fails ? 0 : throws ? stepsBeforeError : Infinity),
    refunds: (throws || block === "finally") && !isHeld ? ["r1"] : [],
    charges: 1,
    reports: Number(fails && !isHeld && caller === "reports"),
  };
  const rules: Readonly<Record<keyof Observation, string>> = {
    ending: "a call ends as in JavaScript, and is held only if it must be",
    balances: "a failed call leaves no half of a turn, and any other call keeps its turn",
    refunds: "a refund goes out once, with its receipt",
    charges: "a charge is made once",
    reports: "the block of a caller sends once",
  };
  return (Object.keys(rules) as (keyof Observation)[])
    .filter((name) => !isDeepStrictEqual(seen[name], expected[name]))
    .map((name) => ({
      rule: rules[name],
      detail: `${JSON.stringify(seen[name])}, not ${JSON.stringify(expected[name])}`,
    }));
}
