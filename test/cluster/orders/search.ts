/** Visits every state of a small world, and checks that from each of them it can come to rest without further faults. */

export interface Move<State> {
  readonly name: string;
  /** Kills, stops, work that the new version refuses, and timeouts. The world has to recover without them. */
  readonly isFault?: boolean;
  /** Changes a copy of the state. Throws if a rule is broken. */
  apply(state: State): void;
}

export interface World<State> {
  readonly first: State;
  moves(state: State): Move<State>[];
  /** Every part has a process, and all have one version. */
  isWell(state: State): boolean;
}

/** Returns the number of states. Throws with the shortest way to a state that breaks a rule. */
export function search<State extends { faults: number }>(world: World<State>): number {
  const texts = [JSON.stringify(world.first)];
  const ids = new Map([[texts[0]!, 0]]);
  const cameBy: [from: number, name: string][] = [[-1, ""]];
  const before: number[][] = [[]];
  const atRest: number[] = [];
  const wayTo = (id: number): string => (id <= 0 ? "" : `${wayTo(cameBy[id]![0])}\n  ${cameBy[id]![1]}`);
  for (let id = 0; id < texts.length; id++) {
    const state = JSON.parse(texts[id]!) as State;
    let isAtRest = world.isWell(state);
    for (const { name, isFault = false, apply } of world.moves(state)) {
      if (isFault && state.faults === 0) continue;
      const next = JSON.parse(texts[id]!) as State;
      if (isFault) next.faults--;
      try {
        apply(next);
      } catch (cause) {
        throw new Error(`${(cause as Error).message}:${wayTo(id)}\n  ${name}`, { cause });
      }
      const text = JSON.stringify(next);
      if (text === texts[id]) continue;
      if (!ids.has(text)) {
        ids.set(text, texts.length);
        texts.push(text);
        cameBy.push([id, name]);
        before.push([]);
      }
      if (isFault) continue;
      isAtRest = false;
      before[ids.get(text)!]!.push(id);
    }
    if (isAtRest) atRest.push(id);
  }
  const recovers = new Set(atRest);
  for (const id of recovers) for (const earlier of before[id]!) recovers.add(earlier);
  const stuck = texts.findIndex((_, id) => !recovers.has(id));
  if (stuck >= 0) throw new Error(`the node never comes to rest in one version:${wayTo(stuck)}\n${texts[stuck]}`);
  return texts.length;
}
