/** Compares the outline of the running code with the new code, so that a dry run also names the work that might wait at the deployment. */
import { goneFunction } from "../../async/renamed-functions.ts";
import type { UpgradeWarning } from "../../executor/start/upgrade-facts.ts";
import { parameterWarning } from "../../executor/start/upgrade-harm.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { allClasses } from "../../heap/classes/class-registry.ts";
import type { AppDefinition } from "../../service/app.ts";
import { changeOfParameters, parametersOfEffect, schedulesIn } from "../../service/parameters.ts";
import type { LastOutline } from "../../turn/state/code-outline.ts";

export interface CodeChanges {
  /** The awaits of the running code at which a call could not go on. */
  readonly goneAwaits: readonly string[];
  readonly changedSchedules: readonly string[];
  readonly warnings: readonly UpgradeWarning[];
}

export function compareCode(last: LastOutline, app: AppDefinition, goneAwaits: readonly string[]): CodeChanges {
  // Deleting a whole function is the last step of changing a copy, so it must pass --strict.
  const refusing = app.missingMethods === "refuse" ? goneAwaits.filter((each) => !each.includes(goneFunction)) : [];
  const ofAwaits = refusing.map((each) => ({
    kind: "await-gone",
    message: `the start is refused if a call is then in ${each}`,
    remedy: "Put the await back, change a copy of the method, or name a method that goes on in `static resume`.",
  }));
  const ofEffects = last.all("effect").flatMap(([target, before]) => {
    const now = Object.hasOwn(app.effects, target) ? parametersOfEffect(app.effects[target]!) : before;
    if (changeOfParameters(before, now, app.renamedParameters[target]) === undefined) return [];
    return [parameterWarning(`work may wait for the effect ${target}`, { target, before, now })];
  });
  const changedSchedules = last.all("schedules").flatMap(([name, before]) => {
    const record = allClasses().find((each) => each.name === name);
    const now = record === undefined ? before : schedulesIn(record.type);
    const only = (one: readonly string[], other: readonly string[]): string =>
      one.filter((each) => !other.includes(each)).join(" and ");
    return only(before, now) ? [`${shortName(name)}  ${only(before, now)} -> ${only(now, before) || "none"}`] : [];
  });
  return { goneAwaits, changedSchedules, warnings: [...ofAwaits, ...ofEffects] };
}
