/** Walks through a world by hand: says what can happen next after a step, and takes one of these turns. Prints nothing. */
import { installTraps } from "../../sim/time/turn-traps.ts";
import type { WorldDefinition } from "../../sim/world/world-definition.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { AppModel, type ModelOptions } from "../world/app-model.ts";
import { traceOf, type StepTaken, type TraceStep } from "../world/trace.ts";
import { walkActions } from "../search/trace-walk.ts";
import { WorldRules } from "../world/world-rules.ts";

export interface Explored {
  readonly steps: readonly TraceStep[];
  /** The property that the last step violates, and how. */
  readonly property: string;
  readonly what: string;
}

export class Explorer {
  readonly #model: AppModel;
  #taken: readonly StepTaken[];

  constructor(model: AppModel, taken: readonly StepTaken[]) {
    this.#model = model;
    this.#taken = taken;
  }

  /** Begins where every node is born. */
  static from(definition: WorldDefinition, options: ModelOptions): Explorer {
    return guarded(() => {
      const model = new AppModel(definition, options);
      return new Explorer(model, walkActions(model, [0]));
    });
  }

  /** The state of a node after a step. */
  stateOf(step: number, node: string): NodeState {
    const { number, states } = this.#model.nodes.find(({ name }) => name === node)!;
    return states.view(this.#taken[step]!.state[number]!).state;
  }

  get steps(): readonly TraceStep[] {
    return traceOf(this.#model, this.#taken);
  }

  /** The turns that can come next after a step. */
  next(step: number): string[] {
    return guarded(() => {
      const { state } = this.#taken[step]!;
      if (this.#model.failureIn(state) !== undefined) return [];
      return Array.from(
        this.#model.actions(state),
        ({ node, words, effect }) => `${node}  ${words}${effect.drawn === "" ? "" : `, ${effect.drawn}`}`,
      );
    });
  }

  /** Takes the turn with this place in `next`, and forgets the steps that came after. */
  take(step: number, place: number): Explored {
    return guarded(() => {
      const kept = this.#taken.slice(0, step + 1);
      this.#taken = walkActions(this.#model, [...kept.map(({ action }) => action), place]);
      const rules = new WorldRules(this.#model);
      const { state } = this.#taken.at(-1)!;
      const what = rules.stepsFrom?.(kept.at(-1)!.state)(state) ?? rules.violation(state) ?? "";
      return { steps: this.steps, property: rules.broken, what };
    });
  }
}

/** Turns run inside, with clocks and random numbers under control. */
function guarded<T>(work: () => T): T {
  const remove = installTraps();
  try {
    return work();
  } finally {
    remove();
  }
}
