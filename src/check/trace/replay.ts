/**
 * Takes given steps in a world, without a search: those that somebody chooses, those of a violation, or those of a
 * trace file. A step of a file must do the same as when it was recorded. If it does not, the app or the world has
 * changed, or a handler depends on something that the world does not control. Prints nothing.
 */
import { membersOf } from "../../sim/world/members.ts";
import { isDeepStrictEqual } from "node:util";
import { MaceKenError } from "../../base/error.ts";
import { isLiveness, type WorldDefinition } from "../../sim/world/world-definition.ts";
import { AppModel, type ModelOptions } from "../world/app-model.ts";
import { traceOf } from "./trace.ts";
import type { StepTaken } from "../tables/model.ts";
import type { Counterexample, TraceStep, PropertyViolation, TraceFile } from "./counterexample.ts";
import { walkActions } from "../search/trace-walk.ts";
import { WorldRules } from "../world/world-rules.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { withTraps } from "../../sim/time/turn-traps.ts";

/** Walks through a world by hand: says what can happen after a step, and takes one of these turns. */
export class Explorer {
  readonly #model: AppModel;
  #taken: readonly StepTaken[];

  constructor(model: AppModel, taken: readonly StepTaken[]) {
    this.#model = model;
    this.#taken = taken;
  }

  /** Begins after these actions. By default, that is where every node is born. */
  static after(definition: WorldDefinition, options: ModelOptions, actions: readonly number[] = [0]): Explorer {
    return withTraps(() => {
      const model = new AppModel(definition, options);
      return new Explorer(model, walkActions(model, actions));
    });
  }

  stateOf(step: number, node: string): NodeState {
    const { number, states } = this.#model.nodes.find(({ name }) => name === node)!;
    return states.copy(this.#taken[step]!.state[number]!);
  }

  get steps(): readonly TraceStep[] {
    return traceOf(this.#model, this.#taken);
  }

  /** Describes the turns that can come next after a step. */
  next(step: number): string[] {
    return withTraps(() => {
      const { state } = this.#taken[step]!;
      if (this.#model.failureIn(state) !== undefined) return [];
      return Array.from(
        this.#model.actions(state),
        ({ node, words, effect }) => `${node}  ${words}${effect.drawn === "" ? "" : `, ${effect.drawn}`}`,
      );
    });
  }

  /** Takes the turn with this index in `next`, forgets the steps that came after, and says what the turn violates. */
  take(step: number, position: number): Pick<Counterexample, "steps" | "property" | "what"> {
    return withTraps(() => {
      const kept = this.#taken.slice(0, step + 1);
      this.#taken = walkActions(this.#model, [...kept.map(({ action }) => action), position]);
      const rules = new WorldRules(this.#model);
      const what = rules.violationAfter(kept.at(-1)!.state, this.#taken.at(-1)!.state) ?? "";
      return { steps: this.steps, property: rules.broken, what };
    });
  }
}

/**
 * Returns the violation with the trace that a replay will produce. A search treats states that differ only in the order
 * of a Map's keys as one, and shows the one that it met first. Taking the steps of the trace again shows the states
 * that they really lead to.
 */
export function walkedAgain(
  definition: WorldDefinition,
  options: ModelOptions,
  violation: PropertyViolation,
): PropertyViolation {
  const found = violation.trace;
  const actions = found.map(({ action }) => action);
  const trace = withTraps(() => Explorer.after(definition, { ...options, refined: violation.refined }, actions).steps);
  const isSame =
    trace.length === found.length &&
    trace.every(
      ({ node, what, of }, at) => node === found[at]!.node && what === found[at]!.what && of === found[at]!.of,
    );
  return isSame ? { ...violation, trace } : violation;
}

/**
 * Takes the steps of a trace file again, and returns an explorer that has taken them. Errors: MK_NONDETERMINISTIC when
 * a step differs, MK_WORLD_INVALID, MK_START_FAILED.
 */
export function replayTrace(definition: WorldDefinition, trace: TraceFile, from?: ModelOptions["from"]): Explorer {
  return withTraps(() => {
    const { persistence, faults, crashes, refined, steps, circleFrom, property } = trace;
    const names = [...membersOf(definition.nodes).keys()];
    if (!isDeepStrictEqual(names, trace.nodes))
      throw different(`the world has the nodes ${names.join(", ")}, but the trace has ${trace.nodes.join(", ")}`);
    const model = new AppModel(definition, { persistence, faults, crashes, refined, from });
    const actions = steps.map(({ action }) => action);
    const taken = walkActions(model, actions);
    const walked = taken.length === 0 ? [] : traceOf(model, taken);
    for (const [at, step] of steps.entries()) {
      const difference = walked[at] === undefined ? "it is no longer possible" : differenceOf(step, walked[at]);
      if (difference !== undefined)
        throw different(
          `step ${at} (${step.node === "" ? "" : `${step.node}: `}${step.what}) differs from the trace: ${difference}`,
        );
    }
    const last = taken.at(-1)!.state;
    if (circleFrom !== undefined && !isDeepStrictEqual(last, taken[circleFrom]!.state))
      throw different(`the state after step ${steps.length - 1} is no longer the same as after step ${circleFrom}`);
    // The violations of a generated deployment show only beside other runs, and the digests prove that this one ends alike.
    const isCompared = trace.deployed !== undefined && trace.scenario !== undefined;
    if (circleFrom === undefined && trace.criticalAt === undefined && !isCompared && isOfTheEnd(definition, property)) {
      const rules = new WorldRules(model);
      if (rules.violationAfter(taken.at(-2)?.state, last) === undefined || rules.broken !== property)
        throw different(`${JSON.stringify(property)} is no longer violated after step ${steps.length - 1}`);
    }
    return new Explorer(model, taken);
  });
}

/**
 * Whether a violation of the property with this name shows in the last step. That includes "no handler throws", which no world
 * declares.
 */
function isOfTheEnd({ properties }: WorldDefinition, name: string): boolean {
  const property = properties.find((each) => each.name === name);
  return property === undefined || !isLiveness(property);
}

function differenceOf(was: TraceStep, is: TraceStep): string | undefined {
  for (const field of [
    "of",
    "node",
    "what",
    "client",
    "from",
    "sentBy",
    "isCrash",
    "isStart",
    "threw",
    "sent",
    "answered",
    "changes",
    "digest",
  ] as const) {
    if (isDeepStrictEqual(was[field], is[field])) continue;
    // Another version may describe the same change in other words.
    if (field === "changes" && was.digest === is.digest) continue;
    if (field === "digest") return "values that are too long to be shown have changed";
    if (field === "of") return `${was.of} turns were possible, now ${is.of}`;
    return `${words[field] ?? field} was ${shown(was[field])}, now ${shown(is[field])}`;
  }
  return undefined;
}

const words: Partial<Record<keyof TraceStep, string>> = {
  what: "the turn",
  threw: "what it threw",
  sent: "what it sent",
  answered: "what it answered",
  changes: "what it changed",
  sentBy: "the step that sent its message",
};

function shown(value: unknown): string {
  return value === undefined ? "nothing" : typeof value === "string" ? value : JSON.stringify(value);
}

function different(what: string): MaceKenError {
  return new MaceKenError("MK_NONDETERMINISTIC", what, {
    remedy:
      "If the app or the world has changed since the trace was written, run `maceken check` again. If not, a handler depends on something that differs from run to run: use this.turn.now() and this.turn.random() for time and random numbers, and keep state in fields of services.",
  });
}
