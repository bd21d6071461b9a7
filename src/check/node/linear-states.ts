/**
 * Follows a `linearizable` property through a search. The state of the property is the set of all ways to explain the
 * answers so far, and each such set has a number. Histories that can be explained in the same ways get the same number,
 * which keeps the search small.
 *
 * An *explanation* is a state of the sequential model that some order of the calls leads to, with the unanswered calls
 * that have already taken effect in that order (sim/world/linearizability.ts).
 */
import type { Outcome } from "../../base/rejection.ts";
import {
  formatAnswer,
  hasDoneNothing,
  isCertain,
  explanationKey,
  ModelRun,
  partitionOfCall,
  type Explanation,
  type ModelCall,
} from "../../sim/world/linearizability.ts";
import { formatOutcome } from "../../sim/world/format-values.ts";
import type { ClientCall, LinearizableProperty } from "../../sim/world/world-definition.ts";
import { Interned } from "../tables/interned.ts";

interface LinearState {
  readonly explanations: readonly Explanation[];
  /** The calls whose node was lost. They may still take effect although their clients no longer wait. */
  readonly lost: ReadonlyMap<number, ModelCall>;
  /** The reason why no order of the calls explains the answers. */
  readonly what?: string;
}

export class LinearStates {
  readonly name: string;
  readonly #model: LinearizableProperty["model"];
  readonly #run: ModelRun;
  /** `ModelRun` memoizes by the identity of a call. */
  readonly #keyedCalls = new WeakMap<ClientCall, ModelCall>();
  readonly #states = new Interned<LinearState>();
  /** The state of the property before the first answer. */
  readonly first: number;

  constructor({ name, model }: LinearizableProperty) {
    this.name = name;
    this.#model = model;
    this.#run = new ModelRun(model, true);
    this.first = this.#numberOf({ explanations: [this.#run.first], lost: new Map() });
  }

  /**
   * The call as the sequential model takes it, or undefined if the property is not about it. `kind` is the kind of the
   * key that is called, if any.
   */
  modelCallOf(call: ClientCall, kind: string | undefined): ModelCall | undefined {
    const { service = call.service, calls } = this.#model;
    if (!Object.hasOwn(calls, call.method)) return undefined;
    if (service !== kind) return service === call.service ? call : undefined;
    return this.#keyedCalls.getOrInsertComputed(call, () => ({ ...call, key: call.service }));
  }

  violation(state: number): string | undefined {
    return this.#states.all[state]!.what;
  }

  /** Returns the state after the waiting call `id` has been answered. */
  answered(
    state: number,
    waiting: ReadonlyMap<number, ModelCall>,
    id: number,
    client: string,
    answer: Outcome<unknown>,
  ): number {
    const { explanations, lost } = this.#states.all[state]!;
    if (hasDoneNothing(answer)) return state;
    const call = waiting.get(id)!;
    if (!isCertain(answer)) return this.#numberOf({ explanations, lost: new Map(lost).set(id, call) });
    const partition = partitionOfCall(this.#model, call);
    const others = new Map(
      [...waiting, ...lost].filter(([, other]) => partitionOfCall(this.#model, other) === partition),
    );
    const found = new Map<string, Explanation>();
    const possible = new Set<string>();
    const tried = new Map(explanations.map((each) => [explanationKey(each), each]));
    for (const from of tried.values()) {
      const result = this.#run.explain(from, id, call, answer);
      if ("explained" in result) found.set(explanationKey(result.explained), result.explained);
      else possible.add(formatOutcome(result.possible));
      for (const other of this.#run.others(from, id, others)) tried.set(explanationKey(other), other);
    }
    return this.#numberOf({
      explanations: [...found.values()],
      lost,
      ...(found.size === 0 ? { what: formatAnswer(client, call, answer, possible) } : {}),
    });
  }

  #numberOf(state: LinearState): number {
    const { explanations, lost, what = "" } = state;
    const key = `${explanations.map(explanationKey).sort().join("; ")} | ${[...lost.keys()].join(" ")} ${what}`;
    return this.#states.numberOf(state, key);
  }
}
