/**
 * Checks a world's properties during one run. "always" is checked after every turn and every answer; the others are
 * judged at the end of the run. So is an "always" that fails in a quiet world whose periodic timers may still make it hold.
 */
import { unexplained, type SequentialModel, type TimedCall } from "../world/linearizability.ts";
import { bytesOf, valuesOf } from "../world/message-copies.ts";
import { wrongStep } from "../world/format-values.ts";
import {
  isLiveness,
  isOfStates,
  type LinearizableProperty,
  type Predicate,
  type StateProperty,
  type StepProperty,
  type LivenessProperty,
  type AnyProperty,
} from "../world/world-definition.ts";
import type { LiveView } from "./live-view.ts";

interface Watched {
  readonly property: LivenessProperty;
  /** The property has held at least once. For "leadsTo": `holds` has followed each time that `from` held. */
  isMet: boolean;
}

interface WatchedStep {
  readonly property: StepProperty;
  /** A copy of the value that the property read last. */
  before: readonly unknown[] | undefined;
}

export interface PropertyListener {
  violated(property: string, what: string): void;
  /**
   * A predicate threw. As this happens within a step of a node, it has to be reported separately: it is not a failure
   * of that node.
   */
  threw(error: unknown): void;
  /** The calls of all clients to services of this name, or to all. */
  calls(service: string | undefined): readonly TimedCall[];
  /** A `sometimes` property holds, for the first time in this run. */
  reached(property: string): void;
}

export class PropertyWatch {
  readonly #view: LiveView;
  readonly #always: readonly StateProperty[];
  /** The `sometimes` properties that have not held yet. */
  #unreached: readonly StateProperty[];
  readonly #steps: readonly WatchedStep[];
  readonly #linearizable: readonly LinearizableProperty[];
  readonly #liveness: Watched[];
  readonly #listener: PropertyListener;
  /** The `always` properties that did not hold when the world was last quiet, with what was wrong. */
  readonly #doubts = new Map<string, string>();

  constructor(properties: readonly AnyProperty[], view: LiveView, listener: PropertyListener) {
    this.#view = view;
    this.#listener = listener;
    const ofStates = properties.filter(isOfStates);
    this.#always = ofStates.filter(({ kind }) => kind === "always");
    this.#unreached = ofStates.filter(({ kind }) => kind === "sometimes");
    this.#steps = properties
      .filter((property) => property.kind === "step")
      .map((property) => ({ property, before: undefined }));
    this.#linearizable = properties.filter((property) => property.kind === "linearizable");
    this.#liveness = properties
      .filter(isLiveness)
      .map((property) => ({ property, isMet: property.kind === "leadsTo" }));
  }

  /** Call it after each turn and each answer to a client. */
  checkNow(): void {
    for (const { name, holds } of this.#always) {
      const answer = this.#ask(holds) ?? true;
      if (answer === true) {
        if (this.#doubts.has(name) && this.#view.isQuiet) this.#doubts.delete(name);
        continue;
      }
      const what = answer === false ? "it does not hold" : answer;
      if (this.#view.isTooEarlyFor(() => this.#ask(holds) === true)) this.#doubts.set(name, what);
      else this.#listener.violated(name, what);
    }
    for (const step of this.#steps) this.#checkStep(step);
    for (const property of this.#unreached) {
      if (this.#ask(property.holds) !== true) continue;
      this.#unreached = this.#unreached.filter((each) => each !== property);
      this.#listener.reached(property.name);
    }
    for (const watched of this.#liveness) {
      const { property } = watched;
      if (property.kind === "leadsTo") {
        if (watched.isMet && this.#ask(property.from) === true) watched.isMet = false;
        if (!watched.isMet && this.#ask(property.holds) === true) watched.isMet = true;
      } else if (property.kind === "eventually" && !watched.isMet) watched.isMet = this.#ask(property.holds) === true;
    }
  }

  /** Call it now and then between two events. Right after a turn the world is not quiet, because the turn is not durable yet. */
  checkIfQuiet(): void {
    const view = this.#view;
    if (view.isQuietRead) view.betweenEvents(() => view.isQuiet && this.checkNow());
  }

  get hasDoubts(): boolean {
    return this.#doubts.size > 0;
  }

  #checkStep(step: WatchedStep): void {
    const { name, read, holds } = step.property;
    const after = this.#try(() =>
      this.#view.ask((view) => valuesOf(bytesOf([read(view)], `what ${JSON.stringify(name)} reads`))),
    );
    const { before } = step;
    step.before = after;
    if (before === undefined || after === undefined) return;
    const answer = this.#try(() => holds(before[0], after[0])) ?? true;
    if (answer !== true) this.#listener.violated(name, answer || wrongStep(before[0], after[0]));
  }

  /** Call it when a node has started again: turns that were not durable yet are undone, which is no step. */
  startedAgain(): void {
    for (const step of this.#steps) step.before = undefined;
  }

  /** Whether some property still has to come true. */
  get isOwed(): boolean {
    return this.#liveness.some(({ property, isMet }) =>
      property.kind === "eventuallyAlways" ? this.#ask(property.holds) !== true : !isMet,
    );
  }

  /** Call it at the end of the run, between events, when no more are expected. `why`: added to what has not come true. */
  end(why: string): void {
    // This is the first check for a world that has had no turns except births.
    this.checkNow();
    for (const [name, what] of this.#doubts) this.#listener.violated(name, what);
    for (const { name, model } of this.#linearizable) this.#judge(name, model);
    for (const { property, isMet } of this.#liveness) {
      if (property.kind === "eventuallyAlways") {
        const answer = this.#ask(property.holds) ?? true;
        if (answer !== true)
          this.#listener.violated(property.name, `${answer === false ? "it does not hold in the end" : answer}${why}`);
      } else if (!isMet)
        this.#listener.violated(
          property.name,
          `${property.kind === "leadsTo" ? "what it leads from held, and what it leads to has not held since" : "it has never held"}${why}`,
        );
    }
  }

  #judge(name: string, model: SequentialModel): void {
    const calls = this.#listener.calls(model.service);
    if (calls.some(({ method }) => Object.hasOwn(model.calls, method))) this.#listener.reached(name);
    const what = this.#try(() => unexplained(calls, model));
    if (what !== undefined) this.#listener.violated(name, what);
  }

  /** Returns undefined if the predicate throws, or reads a node that is not born yet. */
  #ask(predicate: Predicate): boolean | string | undefined {
    return this.#try(() => this.#view.ask((view) => predicate(view) ?? true));
  }

  /** Reports an error of `work` to the listener, and returns undefined in that case. */
  #try<T>(work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      this.#listener.threw(error);
      return undefined;
    }
  }
}
