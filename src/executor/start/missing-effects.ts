/** Finds the effects that have pending calls, awake or asleep, but that the new code does not have. */
import type { AppDefinition } from "../../service/app.ts";
import { countSleepingEffects, sleepingEffectTallies } from "../../turn/sorted/effect-entries.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { UpgradeWarning } from "./upgrade-facts.ts";

export function missingEffectWarnings(
  state: NodeState,
  { effects }: AppDefinition,
  suspects: NodeState["effects"],
): UpgradeWarning[] {
  const pending = new Set<string>();
  for (const [key, { name }] of suspects) if (state.effects.has(key)) pending.add(name);
  for (const { name } of sleepingEffectTallies(state)) if (countSleepingEffects(state, name) > 0) pending.add(name);
  const missing = [...pending].filter((name) => effects[name] === undefined);
  return missing.sort().map((name) => ({
    kind: "effect-removed",
    message: `the app has no effect ${name} any more, so its waiting calls will fail, and become dead letters unless a handler catches the error`,
    remedy: "If you have renamed it, keep it in .outside({ … }) under the old name too, until these calls are done.",
  }));
}
