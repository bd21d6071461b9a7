/**
 * Shrinks a random walk that ends in a violation, by delta debugging. It leaves out steps, many at first and then
 * single ones, as long as the remaining steps lead to the same violation. A step is identified by its source, so it may
 * do something else once earlier steps are gone. The result is not always a shortest trace.
 *
 * The *source* of a step is the channel, timer or client that it comes from (tables/model.ts).
 */
import { Successors, type Model, type Source } from "../tables/model.ts";

/** One of the actions that a source (a channel, timer or client) has in a state. */
interface Taken {
  readonly source: Source;
  readonly position: number;
}

interface Path {
  readonly states: readonly Int32Array[];
  readonly taken: readonly Taken[];
}

/** All attempts together take at most this many steps. */
export const maxSteps = 50_000;

/**
 * `ends` says whether a step from one state to the next is the violation. `leadsOn` says whether anything may follow a
 * state.
 */
export function shorterWalk(
  model: Model,
  states: readonly Int32Array[],
  ends: (before: Int32Array, after: Int32Array) => boolean,
  leadsOn: (state: Int32Array) => boolean,
): readonly Int32Array[] {
  const successors = new Successors(model.width);
  let steps = 0;
  const row = (at: number): Int32Array => successors.rows.subarray(at * model.width, (at + 1) * model.width);

  /** Finds the successor for which `isMeant` is true, with its index among those of its source. */
  const next = (
    state: Int32Array,
    isMeant: (taken: Taken, at: number) => boolean,
  ): { readonly taken: Taken; readonly state: Int32Array } | undefined => {
    steps++;
    successors.begin(state, 0, 0);
    model.expand(state, successors);
    const positions = new Map<Source, number>();
    for (let at = 0; at < successors.count; at++) {
      const source = successors.sources[at]!;
      const position = positions.get(source) ?? 0;
      positions.set(source, position + 1);
      const taken = { source, position };
      if (isMeant(taken, at)) return { taken, state: row(at).slice() };
    }
    return undefined;
  };

  /** Takes the steps that are possible, up to the violation. */
  const attempt = (wanted: readonly Taken[]): Path | undefined => {
    const path = { states: [states[0]!], taken: [] as Taken[] };
    for (const { source, position } of wanted) {
      const from = path.states.at(-1)!;
      if (!leadsOn(from)) return undefined;
      const found = next(from, (taken) => taken.source === source && taken.position === position);
      if (found === undefined) continue;
      path.states.push(found.state);
      path.taken.push(found.taken);
      if (ends(from, found.state)) return path;
    }
    return undefined;
  };

  const taken = states.slice(1).map((to, at) => {
    const found = next(states[at]!, (_, index) => row(index).every((value, position) => value === to[position]));
    return found!.taken;
  });
  let best: Path = { states, taken };
  for (let size = (taken.length + 1) >> 1; size > 0;) {
    const { length } = best.taken;
    for (let at = best.taken.length - size; at > -size && steps < maxSteps; at -= size) {
      const from = Math.max(0, at);
      best = attempt([...best.taken.slice(0, from), ...best.taken.slice(at + size)]) ?? best;
    }
    if (size > 1) size = (size + 1) >> 1;
    else if (best.taken.length === length) size = 0;
  }
  return best.states;
}
