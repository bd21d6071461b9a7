/**
 * Checks a world's properties in the states and steps that a search finds. Also checks that no handler throws, that the
 * rows of lists equal their functions, and that nobody waits for ever. Liveness properties need whole paths, so their
 * watcher is only notified here. Remembers which property was broken first.
 */
import type { AppModel } from "./app-model.ts";
import { AppView } from "./app-view.ts";
import type { SearchRules, StepTaken } from "../tables/model.ts";
import { PredicateMemory } from "./predicate-memory.ts";
import { wrongStep } from "../../sim/world/format-values.ts";
import {
  everythingEnds,
  isLiveness,
  isOfStates,
  type Predicate,
  type StateProperty,
  type StepProperty,
  noHandlerThrows,
} from "../../sim/world/world-definition.ts";
import { otherParameters, parametersAreKept, startIsAccepted } from "../verdict/deployment-plan.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import { locationOfUse } from "../verdict/source-location.ts";
import { listsAreRight } from "../../sim/judges/list-rules.ts";
import { seededChance } from "../../sim/time/choices.ts";

/** A watcher is notified of each state, in order, to check liveness properties. */
export interface PathWatch {
  checkState(state: { holds(predicate: Predicate): boolean }): void;
  /** Replaces `checkState` for a state that a handler's error led to. */
  skip(): void;
}

export class WorldRules implements SearchRules {
  /** The name of the property that the first violation broke. */
  broken = "";
  readonly isBounded: boolean;
  readonly stepsFrom: SearchRules["stepsFrom"];
  readonly #model: AppModel;
  readonly #paths: PathWatch | undefined;
  readonly #view: AppView;
  readonly #memory: PredicateMemory;
  readonly #hasLiveness: boolean;
  readonly #always: readonly StateProperty[];
  /** The `sometimes` properties that have not held yet. */
  #unreached: readonly StateProperty[];
  readonly #steps: readonly StepProperty[];
  /** Gives the path to a state by its number, where the search keeps paths. */
  pathTo: ((state: number) => readonly StepTaken[]) | undefined;
  /**
   * The first state in which somebody waits for ever. A liveness property of the world says better what is wrong there,
   * so the search goes on if there are any.
   */
  stuck: { readonly state: number; readonly what: string } | undefined;

  /** `paths` is notified of every state, to check liveness properties. */
  constructor(model: AppModel, paths?: PathWatch) {
    const { properties, constraint } = model.definition;
    this.#model = model;
    this.#paths = paths;
    this.isBounded = constraint !== undefined;
    this.#hasLiveness = properties.some(isLiveness);
    const ofStates = properties.filter(isOfStates);
    this.#always = ofStates.filter(({ kind }) => kind === "always");
    this.#unreached = ofStates.filter(({ kind }) => kind === "sometimes");
    this.#steps = properties.filter((property): property is StepProperty => property.kind === "step");
    this.stepsFrom = this.#steps.length === 0 ? undefined : (from) => this.#stepsFrom(from);
    const predicates = properties.flatMap((property) => {
      if (property.kind === "step" || property.kind === "linearizable") return [];
      return property.kind === "leadsTo" ? [property.from, property.holds] : [property.holds];
    });
    this.#view = new AppView(model, model.initial()[0]!);
    this.#memory = new PredicateMemory(this.#view, constraint === undefined ? predicates : [...predicates, constraint]);
  }

  violation(state: Int32Array, number = 0): string | undefined {
    const failure = this.#model.failureIn(state);
    if (failure !== undefined) {
      this.#paths?.skip();
      return this.#broke(failure.startsWith(otherParameters) ? parametersAreKept : noHandlerThrows, failure);
    }
    const memory = this.#memory;
    memory.turnTo(state);
    this.#paths?.checkState(memory);
    const wrongList = this.#model.lists.violation(state);
    if (wrongList !== undefined) return this.#broke(listsAreRight, wrongList);
    for (const { name, holds } of this.#always) {
      this.#view.reader = name;
      if (!memory.holds(holds) && !this.#isEarly(name, holds, state)) return this.#broke(name, memory.wrong(holds));
    }
    this.#view.reader = "";
    for (const property of this.#unreached) {
      if (!memory.holds(property.holds)) continue;
      this.#model.notes.reached.add(property.name);
      this.#model.witnesses.push(() => this.pathTo?.(number) ?? [{ state: this.#model.initial()[0]!, action: 0 }]);
      this.#unreached = this.#unreached.filter((each) => each !== property);
    }
    const { linear } = this.#model.clients;
    for (let property = 0; property < linear.length; property++) {
      const unexplained = linear[property]!.violation(state[this.#model.layout.linear(property)]!);
      if (unexplained !== undefined) return this.#broke(linear[property]!.name, unexplained);
    }
    const isQuietInDeployment = this.#model.deployments !== undefined && this.#model.isQuiet(state);
    const refusal = isQuietInDeployment ? refusedForEver(this.#model, state) : undefined;
    if (refusal !== undefined) return this.#broke(startIsAccepted, refusal);
    const what = this.#waitsForEver(state);
    if (what === undefined) return undefined;
    if (this.#hasLiveness) {
      this.stuck ??= { state: number, what };
      return undefined;
    }
    return this.#broke(everythingEnds, what);
  }

  /** Checks the step that has led to a state, if there is one, and then the state. */
  violationAfter(before: Int32Array | undefined, state: Int32Array): string | undefined {
    return (before && this.stepsFrom?.(before)(state)) ?? this.violation(state);
  }

  /**
   * Checks the images of a state: the states that differ from it only by swapped members (symmetry.ts). The search has
   * no path to an image, so it has to do without the symmetry if an image violates a property, or is cut off by the
   * constraint when the state is not.
   */
  judgeImages(state: Int32Array, number: number): void {
    const { symmetry, definition } = this.#model;
    if (symmetry === undefined || this.broken !== "") return;
    const isExpanded = this.isExpanded(state);
    const isAlike = (image: Int32Array): boolean =>
      this.violation(image, number) === undefined && this.isExpanded(image) === isExpanded;
    // If a state is not quiet, its images are not quiet either. That is proven when the state is expanded.
    const read = isExpanded && !this.#model.isQuiet(state) ? this.#view.read : undefined;
    if (symmetry.everyImage(state, isAlike, read)) return;
    const what = this.broken === "" ? "the constraint" : `the property ${JSON.stringify(this.broken)}`;
    const predicate =
      this.broken === "" ? definition.constraint : this.#always.find(({ name }) => name === this.broken)?.holds;
    symmetry.proof.refute(`${what} tells its members apart`, [predicate && locationOfUse(predicate)]);
  }

  /** Whether the predicate fails only because the world is quiet, and periodic timers would still make it true. */
  #isEarly(name: string, predicate: Predicate, state: Int32Array): boolean {
    const model = this.#model;
    if (!model.isQuiet(state) || !model.hasPeriodic(state)) return false;
    const view = new AppView(model, state);
    view.isRestless = true;
    if (predicate(view) !== true) return false;
    view.isRestless = false;
    const outlook = lookAhead(model, state, (later) => model.isQuiet(later) && predicate(view.turnTo(later)) === true);
    if (outlook === "unknown") model.notes.gap("quiet", name, model.askingForQuiet.get(name));
    return outlook !== "never";
  }

  #waitsForEver(state: Int32Array): string | undefined {
    const model = this.#model;
    const who = model.waiting(state);
    if (who === undefined) return undefined;
    if (!model.hasPeriodic(state)) return `nothing more can happen, and these still wait: ${who}`;
    const outlook = lookAhead(model, state, (later) => model.isQuiet(later) && model.waiting(later) === undefined);
    if (outlook === "unknown") model.notes.gap("quiet", everythingEnds, undefined);
    if (outlook !== "never") return undefined;
    return `only periodic timers are left, and after ${stepsAhead} more turns these still wait: ${who}`;
  }

  /** Whether the search has stopped a timer in this state that may still make the predicate true. */
  isExcused(predicate: Predicate, state: Int32Array): boolean {
    const model = this.#model;
    return model.stopsTimerIn(state) && lookAhead(model, state, (later) => this.holds(predicate, later)) !== "never";
  }

  #stepsFrom(from: Int32Array): (to: Int32Array) => string | undefined {
    const read = (state: Int32Array): unknown[] => {
      const view = new AppView(this.#model, state);
      return this.#steps.map((property) => ownCopy(property.read(view)));
    };
    const before = read(from);
    return (to) => {
      if (this.#model.failureIn(to) !== undefined) return undefined;
      const after = read(to);
      for (const [index, { name, holds }] of this.#steps.entries()) {
        const answer = holds(before[index], after[index]);
        if (answer !== true) return this.#broke(name, answer || wrongStep(before[index], after[index]));
      }
      return undefined;
    };
  }

  /** Remembers only the first broken property, because the search may examine a few more states before it ends. */
  #broke(property: string, what: string): string {
    if (this.broken === "") this.broken = property;
    return what;
  }

  /** Whether one of the world's predicates holds in a state. None does in a state that a handler's error led to. */
  holds(predicate: Predicate, state: Int32Array): boolean {
    if (this.#model.failureIn(state) !== undefined) return false;
    this.#memory.turnTo(state);
    return this.#memory.holds(predicate);
  }

  isExpanded(state: Int32Array): boolean {
    if (this.#model.failureIn(state) !== undefined) return false;
    const { constraint } = this.#model.definition;
    if (constraint === undefined) return true;
    this.#memory.turnTo(state);
    if (this.#memory.holds(constraint)) return true;
    const { notes } = this.#model;
    if (!notes.has("constraint") && !this.#model.isOver(state))
      notes.gap("constraint", undefined, locationOfUse(constraint));
    return false;
  }
}

const walks = 3;
export const stepsAhead = 500;

/** The outlook is "unknown" if turns on the way read the clock, which stands still in this search. */
type Outlook = "comes true" | "never" | "unknown";

/**
 * Periodic timers do not keep a world from being quiet, and a search may stop them after a few firings. So before such
 * a state counts as a violation, random walks from there let them fire: a sweep every minute may be all that is needed.
 */
export function lookAhead(model: AppModel, from: Int32Array, isTrue: (state: Int32Array) => boolean): Outlook {
  const choose = seededChance(1);
  let readsClock = false;
  for (let walk = 0; walk < walks; walk++) {
    let state = from;
    for (let step = 0; step < stepsAhead; step++) {
      const next = model.stepFreely(state, choose, { mayBeLate: true });
      if (next === undefined || next.effect.failure !== undefined) break;
      ({ state } = next);
      readsClock ||= next.effect.readsClock;
      if (isTrue(state)) return "comes true";
    }
  }
  return readsClock && model.refined.time !== true ? "unknown" : "never";
}

/** Describes a start that is refused in this state, and in all that random walks from there come to. */
function refusedForEver(model: AppModel, state: Int32Array): string | undefined {
  const deployments = model.deployments!;
  const start = deployments.stalled(state);
  if (start === undefined) return undefined;
  const outlook = lookAhead(model, state, (later) => deployments.refusalOf(start, later) === undefined);
  if (outlook === "unknown") model.notes.gap("quiet", startIsAccepted, undefined);
  return outlook === "never" ? deployments.refusalOf(start, state) : undefined;
}
