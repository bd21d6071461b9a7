/**
 * Checks the rules of a world (a model with nodes and properties, sim/world/) while a test runs its nodes: its `always`
 * properties must hold, and no handler may throw.
 */
import { LiveView } from "../sim/judges/live-view.ts";
import type { SimulatedMachine } from "../sim/machines/simulated-machine.ts";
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

export class WatchedWorld {
  readonly #definition: WorldDefinition;
  readonly #view: LiveView;

  /** `nodes`: with the parts that the test has given them. `isAwaited`: whether the test waits for an answer. */
  constructor(
    definition: WorldDefinition,
    nodes: WorldDefinition["nodes"],
    machines: ReadonlyMap<string, SimulatedMachine>,
    isAwaited: () => boolean,
  ) {
    this.#definition = definition;
    this.#view = new LiveView(definition, machines, [], isAwaited, nodes);
  }

  /** Call it after each turn. Throws RuleBroken, and what a property throws. */
  checkNow(): void {
    for (const property of this.#definition.properties) {
      if (property.kind !== "always") continue;
      const answer = this.#view.ask((view) => property.holds(view) ?? false) ?? true;
      if (answer !== true) throw new RuleBroken(property.name, answer === false ? "it does not hold" : answer);
    }
  }
}
