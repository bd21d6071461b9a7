/**
 * Finds the strongly connected components of a subgraph (Tarjan 1972). Does not use recursion, because there can be
 * hundreds of thousands of states.
 */
import type { StateGraph } from "./state-graph.ts";

/**
 * Yields each component once, as the numbers of its states. A single state can be a component, whether it leads to
 * itself or not.
 */
export function* strongComponents(
  graph: Pick<StateGraph, "begins" | "target">,
  states: Iterable<number>,
  isInSubgraph: (state: number) => boolean,
): Iterable<readonly number[]> {
  /**
   * The entry of a state is 0 if it was not entered, -1 if its component is complete, and otherwise its index on the
   * stack plus 1.
   */
  let positions = new Int32Array(1024);
  const stack: number[] = [];
  /** The depth-first path as triples: a state, its next transition, and its lowlink. */
  const path: number[] = [];
  const enter = (state: number): void => {
    if (state >= positions.length) {
      const before = positions;
      positions = new Int32Array(2 * state);
      positions.set(before);
    }
    positions[state] = stack.push(state);
    path.push(state, graph.begins(state), stack.length);
  };
  for (const root of states) {
    if ((positions[root] ?? 0) !== 0 || !isInSubgraph(root)) continue;
    enter(root);
    while (path.length > 0) {
      const top = path.length - 3;
      const state = path[top]!;
      if (path[top + 1]! < graph.begins(state + 1)) {
        const target = graph.target(path[top + 1]!);
        path[top + 1]!++;
        const position = positions[target] ?? 0;
        if (position > 0) path[top + 2] = Math.min(path[top + 2]!, position);
        else if (position === 0 && isInSubgraph(target)) enter(target);
        continue;
      }
      const low = path[top + 2]!;
      path.length = top;
      if (top > 0) path[top - 1] = Math.min(path[top - 1]!, low);
      if (low !== positions[state]) continue;
      const component = stack.splice(low - 1).reverse();
      for (const member of component) positions[member] = -1;
      yield component;
    }
  }
}
