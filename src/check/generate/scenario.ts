/**
 * A scenario is one small search of a generated model: the calls that prepare a state (a *seed state*, seed-states.ts),
 * and the calls that overlap in it. This file turns a scenario into an ordinary world, from which a trace is made and
 * in which it is replayed. It also encodes a scenario for a trace file, and decodes it.
 */
import { assert } from "../../base/assert.ts";
import { MaceKenError } from "../../base/error.ts";
import { withTraps } from "../../sim/time/turn-traps.ts";
import { bytesOf, valuesOf } from "../../sim/world/message-copies.ts";
import { always, type ClientCall, WorldDefinition, type WorldOptions } from "../../sim/world/world-definition.ts";
import { adviceFor, withoutCopy } from "../deploy/advice.ts";
import { type Deployment, type GivenApp, withDeployment } from "../world/deployed-world.ts";
import { walkActions } from "../search/trace-walk.ts";
import { Successors } from "../tables/model.ts";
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
  refined,
  setupClient,
  worldOptions,
} from "./workbench.ts";

export interface Scenario {
  /** The calls that lead to the seed state, one after the other. */
  readonly setup: readonly ClientCall[];
  /** The overlapping calls, one for each client. */
  readonly calls: readonly ClientCall[];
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

/** A world whose calls are not validated, because they may be for services that only an earlier release has. */
class ScenarioWorld extends WorldDefinition {
  override readonly clients: ReadonlyMap<string, readonly ClientCall[]>;

  constructor({ clients, ...options }: WorldOptions) {
    super(options);
    this.clients = new Map(Object.entries(clients as Record<string, ClientCall[]>));
  }
}

/** The old code's effects return values of the types that it declares. */
export function withEffects(deployment: Deployment, old: Operations, effectsFail: boolean): Deployment {
  const before = new WorldDefinition(worldOptions(deployment.earlierApps!, {}, old.effects(effectsFail)));
  return { ...deployment, before };
}

function deployedIn(
  world: WorldDefinition,
  deployment: Deployment | undefined,
  { effectsFail }: Scenario,
): WorldDefinition {
  if (deployment === undefined) return world;
  return withDeployment(
    world,
    withEffects(
      deployment,
      withTraps(() => new Operations(deployment.earlierApps!, deployment)),
      effectsFail,
    ),
  );
}

function optionsOf(
  apps: NodeApps,
  operations: Operations,
  { setup, calls, effectsFail }: Scenario,
): ReturnType<typeof worldOptions> {
  const clients = [
    ...calls.map((call, client) => [clientNames[client], [call]]),
    ...(setup.length === 0 ? [] : [[clientNames[setupClient], setup]]),
  ];
  return worldOptions(apps, Object.fromEntries(clients), operations.effects(effectsFail));
}

/** Takes the turns of a finding again in the world of its scenario, and returns them as a trace. */
export function counterexampleOf(
  apps: NodeApps,
  operations: Operations,
  { property, what, scenario, path, advice = [] }: Finding,
  deployment?: Deployment,
): Counterexample {
  return withTraps(() => {
    const definition = deployedIn(new ScenarioWorld(optionsOf(apps, operations, scenario)), deployment, scenario);
    const model = new AppModel(definition, { refined });
    const successors = new Successors(model.width);
    const actions = [0];
    let state = model.initial()[0]!;
    for (const move of path) {
      const action = describeActions(model, state).findIndex((each) => each?.id === move.id);
      assert(action >= 0, "a scenario has the turns of the workbench");
      successors.begin(state, 0, 0);
      model.expand(state, successors);
      state = successors.row(action);
      actions.push(action);
    }
    const steps = traceOf(model, walkActions(model, actions));
    model.release();
    return {
      nodes: [...definition.nodes.keys()],
      clients: [...definition.clients.keys()],
      property,
      what: deployment === undefined ? what : withoutCopy(what, deployment),
      steps,
      refined,
      ...(deployment && { advice: adviceFor({ property, trace: steps }, advice) }),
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
  const options = optionsOf(
    apps,
    withTraps(() => new Operations(apps)),
    scenario,
  );
  const names = clientNames.slice(0, scenario.calls.length);
  const ended = always(asIfOneAtATime, (view) => names.some((name) => view.answers(name).length === 0) || what);
  const world = new ScenarioWorld({ ...options, properties: property === asIfOneAtATime ? [ended] : [] });
  return deployedIn(world, deployment, scenario);
}

function readScenario(text: string): Scenario {
  const isCall = (call: ClientCall): boolean =>
    [call.node, call.service, call.method].every((each) => typeof each === "string") && Array.isArray(call.args);
  try {
    const scenario = valuesOf(Buffer.from(text, "base64"))[0] as Scenario;
    if (scenario.setup.every(isCall) && scenario.calls.every(isCall) && scenario.calls.length <= setupClient)
      return scenario;
  } catch {
    // Bytes that cannot be decoded get the same error as a scenario of the wrong form.
  }
  throw new MaceKenError("MK_TRACE_INVALID", "`scenario` of the trace is missing or has a wrong value");
}
