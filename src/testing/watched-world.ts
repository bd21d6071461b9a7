/**
 * Checks the rules of a world (a model with nodes and properties, sim/world/) while a test runs its nodes: its `always`
 * properties must hold, and no handler may throw.
 */
import type { LiveView } from "../sim/judges/live-view.ts";
import type { WorldDefinition } from "../sim/world/world-definition.ts";

/** Thrown when a run violates a property or another rule of its world. */
export class RuleBroken extends Error {
  override readonly name = "RuleBroken";
  readonly property: string;

  constructor(property: string, what: string, cause?: unknown) {
    super(`${property}: ${what}`, cause === undefined ? undefined : { cause });
    this.property = property;
  }
}

/** Call it after each turn. Throws RuleBroken, and what a property throws. */
export function checkAlwaysProperties({ properties }: WorldDefinition, live: LiveView): void {
  for (const property of properties) {
    if (property.kind !== "always") continue;
    const answer = live.ask((view) => property.holds(view) ?? false) ?? true;
    if (answer !== true) throw new RuleBroken(property.name, answer === false ? "it does not hold" : answer);
  }
}
