/**
 * Checks a liveness property exactly, on the graph of a world's states. A path violates the property if it ends where
 * nothing more can happen, or if it repeats a circle for ever and is fair. Fair means that no source of actions that
 * could always act is skipped for ever (`Source` in model.ts). Circles are found as strongly connected components
 * (Lichtenstein and Pnueli, POPL 1985).
 */
import { assert } from "../../base/assert.ts";
import { sourceBits, sourceFlag } from "../tables/model.ts";
import type { StateGraph } from "../tables/state-graph.ts";
import { strongComponents } from "../tables/strong-components.ts";

export interface GraphProperty {
  readonly kind: "eventually" | "eventuallyAlways" | "leadsTo";
  /** Whether the property's predicate holds in the state with this number. */
  holds(state: number): boolean;
  /** Whether the first predicate of a `leadsTo` property holds, after which the second must come true. */
  from?(state: number): boolean;
  /** Whether a run goes on from this state in a way that the graph does not have, and makes the predicate true. */
  isExcused?(state: number): boolean;
}

export interface LivenessViolation {
  /** The numbers of the states on the path, from an initial one. */
  readonly path: readonly number[];
  /**
   * Index in `path` of the state where the circle begins; the last state of `path` is that state again. Undefined if
   * nothing can happen after the last state.
   */
  readonly circleFrom: number | undefined;
  /**
   * Index in `path` of the first state from which the property can no longer come true: the critical transition leads to
   * it. Undefined if there is none, and always for `eventuallyAlways`.
   */
  readonly criticalAt: number | undefined;
}

/**
 * Searches for a path that violates the property. Returns undefined if there is none in the explored subgraph. The
 * first `initial` states are the initial ones.
 */
export function livenessViolation(
  graph: StateGraph,
  states: number,
  initial: number,
  property: GraphProperty,
): LivenessViolation | undefined {
  const bad = (state: number): boolean => !property.holds(state);
  // A violating path begins in one of `starts`, and then visits only states for which `isInSubgraph` is true.
  const candidates = range(property.kind === "eventually" ? initial : states);
  const starts = property.kind === "leadsTo" ? candidates.filter((state) => property.from!(state)) : candidates;
  const isInSubgraph = property.kind === "eventuallyAlways" ? (): boolean => true : bad;
  const from = starts.filter(isInSubgraph);
  const reached = reach(graph, states, from, isInSubgraph);
  const ending = firstEnding(graph, reached.states, bad, isInSubgraph, (state) => property.isExcused?.(state) === true);
  if (ending === undefined) return undefined;
  const tail = reached.pathTo(ending.states[0]!);
  const begin = tail[0]!;
  const lead =
    begin < initial
      ? []
      : reach(graph, states, range(initial), () => true)
          .pathTo(begin)
          .slice(0, -1);
  const circle =
    ending.sources === undefined ? [] : circleThrough(graph, ending.states, ending.states[0]!, ending.sources);
  const path = [...lead, ...tail, ...circle];
  return {
    path,
    circleFrom: ending.sources === undefined ? undefined : lead.length + tail.length - 1,
    criticalAt: criticalAt(graph, states, path, property),
  };
}

/**
 * Whether the property depends on how runs go on from states that were not expanded. `eventually` is decided for a run
 * as soon as its predicate has held. Any later state can still break the other kinds.
 */
export function dependsOnCutRuns(graph: StateGraph, states: number, initial: number, property: GraphProperty): boolean {
  if (property.kind !== "eventually") return true;
  const isPending = (state: number): boolean => !property.holds(state);
  const pending = reach(graph, states, range(initial).filter(isPending), isPending);
  return pending.states.some((state) => !graph.isExpanded(state));
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index);
}

/** Searches a subgraph breadth-first, and can return the path to each state that it found. */
function reach(
  graph: StateGraph,
  count: number,
  from: readonly number[],
  isInSubgraph: (state: number) => boolean,
): { readonly states: readonly number[]; pathTo(state: number): number[] } {
  const unseen = -2;
  const before = new Int32Array(count).fill(unseen);
  for (const state of from) before[state] = -1;
  const states = [...from];
  for (const state of states) {
    for (let transition = graph.begins(state); transition < graph.begins(state + 1); transition++) {
      const target = graph.target(transition);
      if (before[target] !== unseen || !isInSubgraph(target)) continue;
      before[target] = state;
      states.push(target);
    }
  }
  return {
    states,
    pathTo(state) {
      const path: number[] = [];
      for (let at = state; at >= 0; at = before[at]!) path.push(at);
      return path.reverse();
    },
  };
}

/**
 * Finds out how a path can violate the property in the end: in the nearest bad state where nothing more can happen, or
 * else in a component in which a fair path can stay for ever and always come back to a bad state. Bad are the states in
 * which the property's predicate does not hold.
 */
function firstEnding(
  graph: StateGraph,
  states: readonly number[],
  bad: (state: number) => boolean,
  isInSubgraph: (state: number) => boolean,
  isExcused: (state: number) => boolean,
): { readonly states: readonly number[]; readonly sources: readonly number[] | undefined } | undefined {
  const isTerminal = (state: number): boolean => {
    for (let transition = graph.begins(state); transition < graph.begins(state + 1); transition++)
      if ((graph.source(transition) & sourceFlag.optional) === 0) return false;
    return graph.isExpanded(state);
  };
  const terminal = states.find((state) => bad(state) && isTerminal(state) && !isExcused(state));
  if (terminal !== undefined) return { states: [terminal], sources: undefined };
  for (const component of strongComponents(graph, states, isInSubgraph)) {
    const first = component.find(bad);
    const sources = first === undefined ? undefined : fairSources(graph, component);
    if (sources !== undefined && !isExcused(first!))
      return { states: [first!, ...component.filter((state) => state !== first)], sources };
  }
  return undefined;
}

/**
 * Returns the sources that can act in all of these states, or undefined if no fair path can stay among the states for
 * ever. A fair path has to take an action of each of these sources.
 */
function fairSources(graph: StateGraph, component: readonly number[]): readonly number[] | undefined {
  if (component.length === 1 && !leadsToItself(graph, component[0]!)) return undefined;
  const members = new Set(component);
  const taken = new Set<number>();
  let always: number[] | undefined;
  let isCircle = false;
  for (const state of component) {
    const enabled: number[] = [];
    for (let transition = graph.begins(state); transition < graph.begins(state + 1); transition++) {
      const source = graph.source(transition);
      if ((source & sourceFlag.optional) === 0) enabled.push(source & sourceBits);
      if (!members.has(graph.target(transition)) || (source & sourceFlag.blocked) !== 0) continue;
      isCircle ||= (source & sourceFlag.optional) === 0;
      taken.add(source);
    }
    always = always === undefined ? [...new Set(enabled)] : always.filter((source) => enabled.includes(source));
  }
  return isCircle && always!.every((source) => taken.has(source)) ? always : undefined;
}

function leadsToItself(graph: StateGraph, state: number): boolean {
  for (let transition = graph.begins(state); transition < graph.begins(state + 1); transition++)
    if (graph.target(transition) === state) return true;
  return false;
}

/**
 * A path from `start` through its component back to `start`, with an action of each of these sources. Returns the
 * states after `start`.
 */
function circleThrough(
  graph: StateGraph,
  component: readonly number[],
  start: number,
  sources: readonly number[],
): number[] {
  const members = new Set(component);
  const circle: number[] = [];
  let at = start;
  const walk = (isEnd: (transition: number) => boolean): void => {
    circle.push(...pathWithin(graph, members, at, isEnd));
    at = circle.at(-1)!;
  };
  for (const source of sources) walk((transition) => graph.source(transition) === source);
  if (circle.length === 0 || at !== start) walk((transition) => graph.target(transition) === start);
  return circle;
}

/**
 * Finds a shortest path inside the component whose last transition satisfies `isEnd`. Returns the states after `from`.
 */
function pathWithin(
  graph: StateGraph,
  members: ReadonlySet<number>,
  from: number,
  isEnd: (transition: number) => boolean,
): number[] {
  const before = new Map<number, number>();
  const queue = [from];
  for (const state of queue) {
    for (let transition = graph.begins(state); transition < graph.begins(state + 1); transition++) {
      const target = graph.target(transition);
      if (!members.has(target) || (graph.source(transition) & sourceFlag.blocked) !== 0) continue;
      if (isEnd(transition)) {
        const path = [target];
        for (let back = state; back !== from; back = before.get(back)!) path.unshift(back);
        return path;
      }
      if (target === from || before.has(target)) continue;
      before.set(target, state);
      queue.push(target);
    }
  }
  assert(false, "the component is strongly connected");
}

/**
 * Index of the first state on the path from which no state can be reached in which the property holds. States that were
 * not expanded count as if it could still come true there.
 */
function criticalAt(
  graph: StateGraph,
  states: number,
  path: readonly number[],
  property: GraphProperty,
): number | undefined {
  if (property.kind === "eventuallyAlways") return undefined;
  const canStill = backwards(graph, states, (state) => property.holds(state) || !graph.isExpanded(state));
  const at = path.findIndex((state) => !canStill.has(state));
  return at < 0 ? undefined : at;
}

/** Returns the states for which `isGoal` is true, and all states from which one of them can be reached. */
export function backwards(graph: StateGraph, states: number, isGoal: (state: number) => boolean): ReadonlySet<number> {
  const into: number[][] = [];
  for (let state = 0; state < states; state++)
    for (let transition = graph.begins(state); transition < graph.begins(state + 1); transition++) {
      const target = graph.target(transition);
      into[target] ??= [];
      into[target].push(state);
    }
  const found = new Set<number>();
  for (let state = 0; state < states; state++) if (isGoal(state)) found.add(state);
  // The loop also visits the states that it adds.
  for (const state of found) for (const before of into[state] ?? []) found.add(before);
  return found;
}
