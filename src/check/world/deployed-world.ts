/** Combines the present world with that of an earlier release into the one that a search of their deployment explores. */
import type { DeploymentPlan } from "../verdict/deployment-plan.ts";
import type { EarlierCode } from "../../heap/classes/module-instances.ts";
import { wrongStep } from "../../sim/world/format-values.ts";
import {
  type AnyProperty,
  isOfStates,
  type Predicate,
  type WorldDefinition,
  type WorldView,
} from "../../sim/world/world-definition.ts";
import type { AppDefinition } from "../../service/app.ts";
import { type NodePorts, phases } from "../node/node-moment.ts";
import type { GapKind } from "../verdict/gaps.ts";

export interface GivenApp {
  readonly name: string;
  /** The path of the app's module. */
  readonly file: string;
  readonly app: AppDefinition;
}

export interface AppSource {
  /** The text of all modules of the app, without packages. The hashes mean the same as in `TurnPorts`. */
  readonly text: string;
  readonly programHash: string;
  readonly helpersHash: string;
}

/** A plan whose release is loaded. */
export interface Deployment extends DeploymentPlan {
  readonly order: readonly string[];
  /** The commit or the real path of the release. The next field is the folder of its copy. */
  readonly id: string;
  readonly folder: string;
  /** The world of the earlier release. */
  readonly before: WorldDefinition;
  /** Only given if the calls are generated. */
  readonly earlierApps?: readonly GivenApp[];
  readonly code: EarlierCode;
  /** The nodes that are deployed, each with its old and its new source. */
  readonly changed: ReadonlyMap<string, readonly [old: AppSource, present: AppSource]>;
  readonly gaps: readonly (readonly [GapKind, string])[];
  /** Searches add the reasons for which starts were refused. */
  readonly refusals: Set<string>;
}

/** What the deployed nodes run: all the old code, all the new, some of each, or all the old code again after a rollback. */
export type Stage = "old" | "new" | "mixed" | "back";

export interface StagedView extends WorldView {
  readonly stage: Stage;
}

export type DeployedWorld = WorldDefinition & { readonly deployment?: Deployment };

/** The names of the old world's properties end with this text. */
export const afterRollback = " (after the rollback)";

/** The result has the nodes of both worlds, and the clients and effects of the present one. */
export function withDeployment(present: WorldDefinition, deployment: Deployment): DeployedWorld {
  const { before, rollback, changed } = deployment;
  const gaps = [...deployment.gaps];
  if (changed.size > 0)
    for (const { name } of present.properties.filter((each) => !isOfStates(each))) gaps.push(["runs", name]);
  if (changed.size > 1 && deployment.earlierApps === undefined)
    for (const name of changed.keys()) gaps.push(["mixed", name]);
  const ofOld =
    rollback && changed.size > 0 ? before.properties.filter(({ kind }) => judgedAfterRollback.has(kind)) : [];
  const properties = [
    ...present.properties.flatMap((each) => staged(each, "new", before)),
    ...ofOld.flatMap((each) => staged({ ...each, name: each.name + afterRollback }, "back", before)),
  ];
  const constraint: Predicate = (view) => {
    if (stageOf(view) === "new") return present.constraint!(view);
    return [present, before].every((world) => attempt(world.constraint, view) !== false);
  };
  const fields = {
    nodes: new Map([...present.nodes, ...[...before.nodes].filter(([name]) => !present.nodes.has(name))]),
    properties,
    constraint: present.constraint && constraint,
    symmetric: [],
    nextCall: present.nextCall.bind(present),
    deployment: { ...deployment, gaps },
  };
  return Object.assign(Object.create(present) as WorldDefinition, fields);
}

/** The release with which a node begins, and the one that is deployed on it, if there is one. `app` is that of the combined world. */
export function releasesOf(
  deployment: Deployment | undefined,
  node: string,
  app: AppDefinition,
): [NodeCode, NodeCode?] {
  if (deployment === undefined) return [{ app }];
  const { before, changed, code, rollback = false } = deployment;
  const earlier = before.nodes.get(node)?.app;
  const mustCatch = deployment.earlierApps !== undefined;
  const [old, present] = changed.get(node) ?? [];
  if (old === undefined)
    return [
      { app, release: { code: app === earlier ? code : undefined, mustCatch, phase: phases.old, isReplaced: false } },
    ];
  return [
    { app: earlier!, release: { ...old, code, mustCatch, phase: phases.old, isReplaced: true } },
    { app, release: { ...present, code: undefined, mustCatch, phase: phases.new, isReplaced: rollback } },
  ];
}

type NodeCode = Pick<NodePorts, "app" | "release">;

/** The world that says how an effect ends: that of the code which runs it, unless only the other one declares it. */
export function worldOfEffect(world: DeployedWorld, effect: string, isOld: boolean): WorldDefinition {
  const before = world.deployment?.before;
  if (before === undefined || !Object.hasOwn(before.effects, effect)) return world;
  return isOld || !Object.hasOwn(world.effects, effect) ? before : world;
}

/** The other kinds are about a run from its beginning, or need not hold in every run. */
const judgedAfterRollback: ReadonlySet<string> = new Set(["always", "step", "leadsTo", "eventuallyAlways"]);

const stageOf = (view: WorldView): Stage => (view as StagedView).stage;

/** Runs a predicate on a state that it was not written for. Returns undefined if it throws. */
function attempt(predicate: Predicate | undefined, view: WorldView): boolean | undefined {
  try {
    return predicate && predicate(view) === true;
  } catch {
    return undefined;
  }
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
        attempt(property.holds, view) === true || (attempt(old, view) ?? stageOf(view) === "back");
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
