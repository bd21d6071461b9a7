/**
 * A scenario is one small search of a generated model: the calls that prepare a state (a *seed state*, seed-states.ts),
 * and the calls that overlap in it. This file turns a scenario into an ordinary world, from which a trace is made and
 * in which it is replayed. It also encodes a scenario for a trace file, and decodes it.
 */
import { assert } from "../../base/assert.ts";
import { MaceKenError } from "../../base/error.ts";
import { withTraps } from "../../sim/time/turn-traps.ts";
import { bytesOf, valuesOf } from "../../sim/world/message-copies.ts";
import { always, type AnyProperty, type ClientCall, WorldDefinition } from "../../sim/world/world-definition.ts";
import type { Deployment, GivenApp } from "../deploy/deployment.ts";
import { walkChoosing } from "../search/trace-walk.ts";
import type { Counterexample, TraceFile } from "../trace/counterexample.ts";
import { traceOf } from "../trace/trace.ts";
import { AppModel } from "../world/app-model.ts";
import { Operations } from "./operations.ts";
import { asIfOneAtATime } from "./serializability.ts";
import {
  type NodeApps,
  clientNames,
  describeActions,
  type Move,
  refinementsOf,
  setupClient,
  worldOptions,
} from "./workbench.ts";

export interface Scenario {
  /** The calls that lead to the seed state, one after the other. */
  readonly setup: readonly ClientCall[];
  /** The overlapping calls, one for each client. */
  readonly calls: readonly ClientCall[];
  /** For a deployment, the client of each call. A client may then make several. */
  readonly clients?: readonly number[];
  readonly effectsFail: boolean;
}

/** A violation that was found in a scenario. */
export interface Finding {
  readonly property: string;
  readonly what: string;
  readonly scenario: Scenario;
  /** The moves from the birth of the nodes to the violation. */
  readonly path: readonly Move[];
  /** For a deployment, the order that avoids the violation. */
  readonly advice?: readonly string[];
}

/** Adds the deployment to a generated world. The old code's effects return values of the types that it declares. */
export function deployedIn(world: WorldDefinition, deployment: Deployment, old: Operations): WorldDefinition {
  const before = new WorldDefinition(worldOptions(deployment.earlierApps, {}, old.effects(true)));
  return deployment.worldOf(world, { before });
}

function worldOfScenario(
  apps: NodeApps,
  operations: Operations,
  { setup, calls, clients: callers, effectsFail }: Scenario,
  deployment: Deployment | undefined,
  properties: readonly AnyProperty[] = [],
): WorldDefinition {
  const clients: Map<string, readonly ClientCall[]> = Map.groupBy(calls, (_, at) => clientNames[callers?.[at] ?? at]!);
  if (setup.length > 0) clients.set(clientNames[setupClient], setup);
  const options = { ...worldOptions(apps, {}, operations.effects(effectsFail)), properties };
  if (deployment === undefined) return new WorldDefinition({ ...options, clients: Object.fromEntries(clients) });
  // The calls are not validated, because they may be for services that only the earlier release has.
  const world = Object.assign(new WorldDefinition(options), { clients });
  return deployedIn(world, deployment, new Operations(deployment.earlierApps, "commit"));
}

/** Takes the turns of a finding again in the world of its scenario, and returns them as a trace. */
export function counterexampleOf(
  apps: NodeApps,
  operations: Operations,
  { property, what, scenario, path, advice = [] }: Finding,
  deployment?: Deployment,
): Counterexample {
  return withTraps(() => {
    const definition = worldOfScenario(apps, operations, scenario, deployment);
    const refined = refinementsOf(definition);
    using model = new AppModel(definition, { refined });
    const taken = walkChoosing(model, 0, path.length, (possible, step, state) =>
      describeActions(model, state, possible).findIndex(
        (each, at) => each?.id === path[step]!.id && possible[at]!.effect.drawn === path[step]!.drawn,
      ),
    );
    assert(taken.length > path.length, "a scenario has the turns of the workbench");
    const steps = traceOf(model, taken);
    return {
      nodes: [...definition.nodes.keys()],
      clients: [...definition.clients.keys()],
      property,
      what: deployment?.copy.withoutFolder(what) ?? what,
      steps,
      refined,
      ...(deployment && { advice: deployment.adviceFor({ property, trace: steps }, advice) }),
    };
  });
}

/** Arguments are not always JSON, so this is base64 of the bytes of a message. */
export function scenarioAsText(scenario: Scenario): string {
  return Buffer.from(bytesOf([scenario], "a scenario")).toString("base64");
}

/**
 * The world in which a trace can be replayed. Each step has a digest, so if all steps match, the calls end as they did,
 * and serializability need not be judged again. Errors: MK_TRACE_INVALID, MK_WORLD_INVALID, MK_START_FAILED.
 */
export function worldOfTrace(
  apps: readonly GivenApp[],
  { scenario: text = "", property, what }: TraceFile,
  deployment?: Deployment,
): WorldDefinition {
  const scenario = readScenario(text);
  const names = clientNames.slice(0, scenario.calls.length);
  const ended = always(asIfOneAtATime, (view) => names.some((name) => view.answers(name).length === 0) || what);
  const properties = property === asIfOneAtATime ? [ended] : [];
  return withTraps(() =>
    worldOfScenario(apps, new Operations(apps, deployment && "commit"), scenario, deployment, properties),
  );
}

function readScenario(text: string): Scenario {
  const isCall = (call: ClientCall): boolean =>
    [call.node, call.service, call.method].every((each) => typeof each === "string") && Array.isArray(call.args);
  try {
    const scenario = valuesOf(Buffer.from(text, "base64"))[0] as Scenario;
    const hasClient = (_: unknown, at: number): boolean => (scenario.clients?.[at] ?? at) in clientNames;
    if (scenario.setup.every(isCall) && scenario.calls.every(isCall) && scenario.calls.every(hasClient))
      return scenario;
  } catch {
    // Bytes that cannot be decoded get the same error as a scenario of the wrong form.
  }
  throw new MaceKenError("MK_TRACE_INVALID", "`scenario` of the trace is missing or has a wrong value");
}
