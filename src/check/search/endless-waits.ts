/**
 * Detects livelocks: a client can wait for ever while something goes on, such as a retry that cannot succeed, or a
 * heartbeat beside a deadlock. That needs the graph of all states, which a search does not keep. So the graph is built
 * afterwards from the memoized turns, and only if runs can have cycles at all.
 */
import { everythingEnds } from "../../sim/world/world-definition.ts";
import { startIsAccepted } from "../verdict/deployment-plan.ts";
import type { NodeStart } from "../world/model-deployments.ts";
import { StateGraph } from "../tables/state-graph.ts";
import { strongComponents } from "../tables/strong-components.ts";
import type { AppModel } from "../world/app-model.ts";
import { BreadthFirst, type SearchEnd } from "./breadth-first.ts";
import { backwards } from "./liveness.ts";
import type { Found } from "./trace-walk.ts";
import { formatTarget } from "../../sim/world/format-values.ts";

/** The graph takes about 100 bytes a state, so it is not built for larger searches. */
const maxStates = 300_000;

/** A turn of one node that may be part of a cycle: the node's states before and after it, and its messages. */
interface Repeatable {
  readonly from: number;
  readonly to: number;
  /** The message that the turn consumes, or -1 if it consumes none. */
  readonly consumes: number;
  readonly sent: readonly number[];
}

/**
 * Returns false if no run can return to a state. In a cycle, each node returns to its state, and each message that is
 * consumed is also sent.
 */
export function mayGoInCircles(model: AppModel): boolean {
  let turns = model.nodes.map(({ turns }) =>
    [...turns.all()].flatMap(([from, number, effects]): Repeatable[] => {
      const event = model.events.all[number]!;
      if (event.kind === "call" || event.kind === "lost" || event.kind === "restart") return [];
      const consumes = event.kind === "message" ? model.messages.numberOf(event.payload) : -1;
      return effects.map(({ to, sent }) => ({ from, to, consumes, sent }));
    }),
  );
  for (let count = Infinity; ;) {
    turns = turns.map(inCircles);
    const sent = new Set(turns.flat().flatMap((turn) => turn.sent.filter((_, at) => at % 2 === 1)));
    turns = turns.map((own) => own.filter(({ consumes }) => consumes < 0 || sent.has(consumes)));
    const left = turns.flat().length;
    if (left === 0 || left === count) return left > 0;
    count = left;
  }
}

/** Keeps the turns that lie on a cycle of their node's states. */
function inCircles(turns: readonly Repeatable[]): Repeatable[] {
  const graph = new StateGraph();
  for (const { from, to } of turns.toSorted((a, b) => a.from - b.from)) {
    graph.begin(from);
    graph.add(to, 0);
  }
  const components = new Map<number, readonly number[]>();
  const starts = turns.map(({ from }) => from);
  for (const component of strongComponents(graph, starts, () => true))
    for (const state of component) components.set(state, component);
  return turns.filter(({ from, to }) => components.get(from) === components.get(to));
}

export class EndlessWaits {
  readonly #model: AppModel;
  readonly #graph = new StateGraph();
  readonly #search: BreadthFirst;
  /**
   * For each client, the states in which it waits, except those in which a stopped timer or the passing of time may end
   * the wait.
   */
  readonly #waits: readonly Set<number>[];
  /** The same for each start that is refused, by its node and direction. */
  readonly #refused = new Map<string, { readonly start: NodeStart; readonly states: Set<number> }>();

  constructor(model: AppModel, isExpanded: (state: Int32Array) => boolean) {
    this.#model = model;
    const { clients, layout, deployments } = model;
    const waits = clients.names.map(() => new Set<number>());
    this.#waits = waits;
    const violation = (state: Int32Array, number = 0): undefined => {
      if (model.stopsTimerIn(state) || (model.notes.has("clock") && isExpanded(state) && model.readsClockIn(state)))
        return;
      for (const start of deployments?.wanted(state) ?? []) {
        const { states } = this.#refused.getOrInsert(`${start.name} ${start.isRollback}`, { start, states: new Set() });
        if (deployments!.refusalOf(start, state) !== undefined) states.add(number);
      }
      if (model.definition.mayWaitForever) return;
      for (const [client, states] of waits.entries())
        if (clients.states.isWaiting(state[layout.client(client)]!)) states.add(number);
    };
    this.#search = new BreadthFirst(model, { violation, isExpanded }, { maxStates }, this.#graph);
  }

  run(states: number): SearchEnd | undefined {
    const end = this.#search.run(states);
    if (end === "states") this.#model.notes.gap("circles", undefined, undefined);
    return end;
  }

  /** The path to the nearest of these states from which no run leaves them. */
  #pathToTrap(states: ReadonlySet<number>): Found["steps"] | undefined {
    if (states.size === 0) return undefined;
    const graph = this.#graph;
    const canEnd = backwards(
      graph,
      this.#search.visited.count,
      (state) => !states.has(state) || !graph.isExpanded(state),
    );
    const stuck = [...states].find((state) => !canEnd.has(state));
    return stuck === undefined ? undefined : this.#search.trace(stuck);
  }

  /** Finds the nearest state after which no start is accepted, or a client cannot get its answer, whatever happens. */
  found(): Found | undefined {
    const { clients, layout, deployments } = this.#model;
    for (const { start, states } of this.#refused.values()) {
      const steps = this.#pathToTrap(states);
      if (steps === undefined) continue;
      const what = `turns go on, but whatever happens next, ${deployments!.refusalOf(start, steps.at(-1)!.state)}`;
      return { property: startIsAccepted, what, steps, criticalAt: steps.length - 1 };
    }
    for (const [client, waits] of this.#waits.entries()) {
      const steps = this.#pathToTrap(waits);
      if (steps === undefined) continue;
      const { node, service, method } = clients.awaited(client, steps.at(-1)!.state[layout.client(client)]!)!.call;
      const what = `turns go on, but whatever happens next, client ${clients.names[client]} waits for ${formatTarget(`${node}/${service}.${method}`)}`;
      return { property: everythingEnds, what, steps, criticalAt: steps.length - 1 };
    }
    return undefined;
  }
}
