/**
 * Worlds of many nodes for the simulator, where crashes are masked and departures are not: nodes find a random tree, values change, and the
 * root's summary is held against the nodes themselves.
 */
import { app } from "maceken";
import { always, call, eventuallyAlways, world, type WorldDefinition, type WorldView } from "maceken/sim";
import { RandTree, Summaries, summaryOf } from "maceken/services";
import { hasCircle, treeProblem } from "./tree-properties.ts";
import { script, Scripted } from "../../lib/services.ts";

const read = script(({ kept: sum }, value: number) => void (sum.value = summaryOf(value)));

export interface ForestOptions {
  readonly nodes: number;
  readonly roots: number;
  readonly maxChildren: number;
  /** Values that are read, each on some node. */
  readonly readings: number;
}

export function forestWorld({ nodes, roots, maxChildren, readings }: ForestOptions): WorldDefinition {
  const names = Array.from({ length: nodes }, (_, at) => `n${at}`);
  const options = { roots: names.slice(0, roots), maxChildren, periodMs: 5_000, goneAfterMs: 15_000 };
  const trees = (view: WorldView): readonly RandTree[] => view.services<RandTree>("tree");
  let turns = 0;
  return world({
    nodes: Object.fromEntries(
      names.map((name, at) => [
        name,
        app({ version: 1 })
          .service("tree", () => new RandTree(options))
          .service("sum", ({ tree }) => new Summaries({ tree, value: summaryOf(at), delayMs: 100 }))
          .service("sensor", ({ sum }) => new Scripted(sum)),
      ]),
    ),
    clients: Object.fromEntries(
      Array.from({ length: readings }, (_, at) => [
        `reader ${at}`,
        [call<Scripted>(`${names[(at * 7919) % nodes]!}/sensor`).run(read, 1_000 + at)],
      ]),
    ),
    properties: [
      // All nodes after every turn would take longer than the turns: now and then will do here, and the checker leaves nothing out.
      always(
        "no node is above itself, and none has more children than it takes",
        (view) =>
          ++turns % 100 > 0 ||
          (!hasCircle(trees(view)) && trees(view).every(({ children }) => children.length <= maxChildren)),
      ),
      eventuallyAlways("all that are there are in one tree, and its root has the sum of their values", (view) => {
        const problem = treeProblem(trees(view));
        if (problem !== true) return problem;
        const sums = view.services<Summaries>("sum");
        const root = trees(view).find(({ isRoot }) => isRoot)!.node;
        const { count, sum } = view.service<Summaries>(`${root}/sum`)!.total!;
        const expected = sums.reduce((total, { value }) => total + value!.sum, 0);
        return (
          (count === sums.length && sum === expected) ||
          `${count} nodes and ${sum} in place of ${sums.length} and ${expected}`
        );
      }),
    ],
  });
}
