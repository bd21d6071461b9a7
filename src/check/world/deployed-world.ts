/** Combines the present world with that of an earlier release into the one that a search of their deployment explores. */
import { wrongStep } from "../../sim/world/format-values.ts";
import {
  type AnyProperty,
  isOfStates,
  type Predicate,
  type WorldDefinition,
  type WorldView,
} from "../../sim/world/world-definition.ts";
import { DeployedNode } from "../node/deployed-node.ts";
import { type NodePorts, phases } from "../node/node-moment.ts";
import { type DeployingModel, ModelDeployments, type Releases, type Stage } from "./model-deployments.ts";
import { attempt } from "../../base/error.ts";

export interface StagedView extends WorldView {
  readonly stage: Stage;
}

type NodeCode = Pick<NodePorts, "app" | "release">;

/** A model gets all code for deployments through its world, so that other searches do not load it. */
export interface DeployedWorld extends WorldDefinition {
  readonly deployment?: {
    /** The world of the earlier release. It also has the effects that only the present one declares. */
    readonly before: WorldDefinition;
    /** The code with which a node begins, and the code that is deployed on it, if any. */
    codeOf(node: string): [NodeCode, NodeCode?];
    addTo(model: DeployingModel): ModelDeployments;
  };
}

/** The names of the old world's properties end with this text. */
export const afterRollback = " (after the rollback)";

/** The result has the nodes of both worlds, and the clients of the present one. */
export function withDeployment(present: WorldDefinition, releases: Releases): DeployedWorld {
  const { before, rollback, changed, isGenerated } = releases;
  const gaps = [...releases.gaps];
  if (changed.size > 0)
    for (const { name } of present.properties.filter((each) => !isOfStates(each))) gaps.push(["runs", name]);
  if (changed.size > 1 && !isGenerated) for (const name of changed.keys()) gaps.push(["mixed", name]);
  const ofOld =
    rollback && changed.size > 0 ? before.properties.filter(({ kind }) => judgedAfterRollback.has(kind)) : [];
  const properties = [
    ...present.properties.flatMap((each) => staged(each, "new", before)),
    ...ofOld.flatMap((each) => staged({ ...each, name: each.name + afterRollback }, "back", before)),
  ];
  const constraint: Predicate = (view) => {
    if (stageOf(view) === "new") return present.constraint!(view);
    return [present, before].every((world) => tryPredicate(world.constraint, view) !== false);
  };
  const nodes = new Map([...present.nodes, ...[...before.nodes].filter(([name]) => !present.nodes.has(name))]);
  const codeOf = (node: string): [NodeCode, NodeCode?] => {
    const { app } = nodes.get(node)!;
    const release = { Node: DeployedNode, mustCatch: isGenerated, phase: phases.old, isReplaced: false };
    const sources = changed.get(node);
    if (sources === undefined) return [{ app, release }];
    return [
      { app: before.nodes.get(node)!.app, release: { ...release, ...sources[0], isReplaced: true } },
      { app, release: { ...release, ...sources[1], phase: phases.new, isReplaced: rollback } },
    ];
  };
  return worldWith(present, {
    nodes,
    properties,
    effects: { ...before.effects, ...present.effects },
    constraint: present.constraint && constraint,
    symmetric: [],
    deployment: {
      before: worldWith(before, { effects: { ...present.effects, ...before.effects } }),
      codeOf,
      addTo: (model) => new ModelDeployments(model, { ...releases, gaps }),
    },
  });
}

/** A world that differs from another one in some fields, which are not validated. */
export function worldWith(world: WorldDefinition, fields: Partial<DeployedWorld>): DeployedWorld {
  return Object.assign(Object.create(world), { nextCall: world.nextCall.bind(world) }, fields);
}

/** The other kinds are about a run from its beginning, or need not hold in every run. */
const judgedAfterRollback: ReadonlySet<string> = new Set(["always", "step", "leadsTo", "eventuallyAlways"]);

const stageOf = (view: WorldView): Stage => (view as StagedView).stage;

/** Runs a predicate on a state that it was not written for. Returns undefined if it throws. */
function tryPredicate(predicate: Predicate | undefined, view: WorldView): boolean | undefined {
  return predicate && attempt(() => predicate(view) === true);
}

/** Returns a property that is judged only in one stage, or none if that cannot be done. */
function staged(property: AnyProperty, stage: Stage, before: WorldDefinition): AnyProperty[] {
  const earlier = before.properties.find(({ kind, name }) => kind === property.kind && name === property.name);
  const inStage =
    (predicate: Predicate, otherwise: Predicate): Predicate =>
    (view) =>
      stageOf(view) === stage ? predicate(view) : otherwise(view);
  switch (property.kind) {
    case "linearizable":
      // The old code has given some of the answers, so the model must be the same for both.
      return textOf(earlier) === textOf(property) ? [property] : [];
    case "step": {
      const read = (view: WorldView): unknown[] => (stageOf(view) === stage ? [property.read(view)] : []);
      const holds = (from: unknown[], to: unknown[]): boolean | string =>
        from.length + to.length < 2 || property.holds(from[0], to[0]) || wrongStep(from[0], to[0]);
      return [{ ...property, read, holds }];
    }
    case "leadsTo":
      return [{ ...property, from: inStage(property.from, () => false), holds: inStage(property.holds, () => true) }];
    case "eventually": {
      // It may have come true before the deployment. After a rollback, only the old world can say whether it has.
      const old = earlier?.kind === "eventually" ? earlier.holds : undefined;
      const hasComeTrue: Predicate = (view) =>
        tryPredicate(property.holds, view) === true || (tryPredicate(old, view) ?? stageOf(view) === "back");
      return [{ ...property, holds: inStage(property.holds, hasComeTrue) }];
    }
    default:
      return [{ ...property, holds: inStage(property.holds, () => property.kind !== "sometimes") }];
  }
}

function textOf(value: unknown): string | undefined {
  return JSON.stringify(value, (_, each) =>
    typeof each === "function" || typeof each === "bigint" ? String(each) : each,
  );
}
