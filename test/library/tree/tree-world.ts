/** Worlds of RandTree and the aggregation above it for the model checker: nodes that join in any order, fall, depart, or are taken for gone; and what must hold. */
import { app, ref, type Messages, type Ref } from "maceken";
import { always, call, eventuallyAlways, world, type ClientCall, type WorldView } from "maceken/check";
import { RandTree, Summaries, summaryOf, type RandTreeApi, type RandTreeOptions } from "maceken/services";
import { Scripted } from "../../lib/services.ts";
import { hasCircle, treeProblem } from "./tree-properties.ts";
import { errs, fell, Verdicts } from "./verdicts.ts";

const whileUp = { guard: ({ hasFallen }: { hasFallen: boolean }) => !hasFallen, otherwise: "drop" } as const;

export class MortalTree extends RandTree implements RandTreeApi {
  static override readonly messages: Messages<MortalTree, RandTreeApi & Pick<MortalTree, "fall">> = {
    ...RandTree.messages,
    passDown: whileUp,
    handBack: whileUp,
    adopted: whileUp,
    left: whileUp,
    dropped: whileUp,
    departed: whileUp,
    join: { guard: ({ isRoot, hasDeparted }) => isRoot || hasDeparted, otherwise: "defer" },
    fall: { guard: ({ isRoot, parent }) => isRoot || parent !== null, otherwise: "defer" },
  };
  hasFallen = false;

  get tries(): number {
    return this.drawn;
  }

  fall() {
    this.hasFallen = true;
    ref<Scripted>("judge/judge").run(fell, this.node);
  }

  override join(...args: Parameters<RandTreeApi["join"]>) {
    if (!this.hasFallen) super.join(...args);
  }
}

/** A planted mistake: it takes whatever is passed down, also from a node that is not its parent any more. */
export class TrustingTree extends MortalTree {
  static override readonly messages: Messages<TrustingTree, RandTreeApi & Pick<MortalTree, "fall">> =
    MortalTree.messages;

  override passDown(_from: Ref<RandTreeApi>, child: Ref<RandTreeApi>, link: number) {
    this.handBack(child, link);
  }
}

export interface TreeWorldOptions extends Pick<RandTreeOptions, "maxChildren"> {
  /** `n0`, `n1` and so on. */
  readonly nodes: number;
  /** Of them, the first so many are roots. */
  readonly roots?: number;
  readonly falls?: readonly number[];
  readonly departures?: readonly number[];
  /** The first takes the second for gone. */
  readonly errors?: readonly (readonly [number, number])[];
  /** Nodes try again to find a parent, until so many links have been drawn. */
  readonly tries?: number;
  readonly isTrusting?: boolean;
}

export function treeWorld({
  nodes,
  roots = 1,
  maxChildren = 1,
  falls = [],
  departures = [],
  errors = [],
  tries = 0,
  isTrusting = false,
}: TreeWorldOptions) {
  const names = Array.from({ length: nodes }, (_, at) => `n${at}`);
  const options = { roots: names.slice(0, roots), maxChildren, periodMs: tries > 0 ? 1_000 : Infinity };
  const living = (view: WorldView): readonly MortalTree[] =>
    view.services<MortalTree>("tree").filter(({ hasFallen, hasDeparted }) => !hasFallen && !hasDeparted);
  const inThemEnd = (view: WorldView): string | true => {
    const problem = treeProblem(living(view));
    if (problem !== true) return problem;
    const root = living(view).find(({ isRoot }) => isRoot)!.node;
    const { count, sum } = view.service<Summaries>(`${root}/sum`)!.total!;
    const expected = living(view).reduce((total, { node }) => total + 2 ** Number(node.slice(1)), 0);
    return (count === living(view).length && sum === expected) || `${count} nodes and ${sum} are counted`;
  };
  const clients: Record<string, ClientCall[]> = {};
  for (const at of falls) clients[`fall of ${at}`] = [call<MortalTree>(`n${at}/tree`).fall()];
  for (const at of departures) clients[`departure of ${at}`] = [call<MortalTree>(`n${at}/tree`).depart()];
  for (const [told, about] of errors)
    clients[`error about ${about} at ${told}`] = [call<Scripted>("judge/judge").run(errs, `n${told}`, `n${about}`)];
  return world({
    nodes: {
      ...Object.fromEntries(
        names.map((name, at) => [
          name,
          app({ version: 1 })
            .service("failures", () => new Verdicts())
            .service("tree", ({ failures }) => new (isTrusting ? TrustingTree : MortalTree)({ ...options, failures }))
            .service("sum", ({ tree }) => new Summaries({ tree, value: summaryOf(2 ** at), delayMs: 0 })),
        ]),
      ),
      judge: app({ version: 1 }).service("judge", () => new Scripted(names)),
    },
    clients,
    properties: [
      always("no node is above itself", (view) => !hasCircle(view.services<MortalTree>("tree"))),
      always("no node has more children than it takes", (view) =>
        view.services<MortalTree>("tree").every(({ children }) => children.length <= maxChildren),
      ),
      eventuallyAlways("all are in one tree, and its root knows the sum", inThemEnd),
    ],
    constraint: (view) => tries === 0 || view.services<MortalTree>("tree").every((tree) => tree.tries <= tries),
  });
}
