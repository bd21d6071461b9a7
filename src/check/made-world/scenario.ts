/**
 * One of the small searches of a made world, as an ordinary world: that is what a trace is made from, and what replays
 * it. Also writes it as text for a trace file, and reads it back.
 */
import { assert } from "../../base/assert.ts";
import { MaceKenError } from "../../base/error.ts";
import { withTraps } from "../../sim/time/turn-traps.ts";
import { bytesOf, valuesOf } from "../../sim/world/message-copies.ts";
import { always, type ClientCall, WorldDefinition } from "../../sim/world/world-definition.ts";
import { walkActions } from "../search/trace-walk.ts";
import { Successors } from "../tables/model.ts";
import type { Counterexample, TraceFile } from "../trace/counterexample.ts";
import { traceOf } from "../trace/trace.ts";
import { AppModel } from "../world/app-model.ts";
import { type GivenApp, Offers } from "./offers.ts";
import { asIfOneAtATime } from "./one-at-a-time.ts";
import {
  type NodeApps,
  clientNames,
  isSameAction,
  type Move,
  refined,
  setupClient,
  worldOptions,
} from "./workbench.ts";

export interface Scenario {
  /** Made one after the other, before the others. */
  readonly setup: readonly ClientCall[];
  /** One for each client. */
  readonly calls: readonly ClientCall[];
  readonly effectsFail: boolean;
}

export interface Finding {
  readonly property: string;
  readonly what: string;
  readonly scenario: Scenario;
  /** From the birth of the nodes on. */
  readonly path: readonly Move[];
}

function optionsOf(
  apps: NodeApps,
  offers: Offers,
  { setup, calls, effectsFail }: Scenario,
): ReturnType<typeof worldOptions> {
  const clients = [
    ...calls.map((call, client) => [clientNames[client], [call]]),
    ...(setup.length === 0 ? [] : [[clientNames[setupClient], setup]]),
  ];
  return worldOptions(apps, Object.fromEntries(clients), offers.effects(effectsFail));
}

export function counterexampleOf(
  apps: NodeApps,
  offers: Offers,
  { property, what, scenario, path }: Finding,
): Counterexample {
  return withTraps(() => {
    const definition = new WorldDefinition(optionsOf(apps, offers, scenario));
    const model = new AppModel(definition, { refined });
    const successors = new Successors(model.width);
    const actions = [0];
    let state = model.initial()[0]!;
    for (const move of path) {
      const action = [...model.actions(state)].flatMap((each, at) => (isSameAction(each, move) ? [at] : []))[
        move.namesakes
      ];
      assert(action !== undefined, "a scenario has the turns of the workbench");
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
      what,
      steps,
      refined,
    };
  });
}

/** Arguments are not always JSON, so this is base64 of the bytes of a message. */
export function scenarioAsText(scenario: Scenario): string {
  return Buffer.from(bytesOf([scenario], "a scenario")).toString("base64");
}

/**
 * The world in which a trace can be taken again. Its steps have their digests, so if they all do what was recorded, the
 * calls end as they did. Errors: MK_TRACE_INVALID, MK_WORLD_INVALID, MK_START_FAILED.
 */
export function worldOfTrace(
  apps: readonly GivenApp[],
  { scenario: text = "", property, what }: TraceFile,
): WorldDefinition {
  const scenario = readScenario(text);
  const options = optionsOf(
    apps,
    withTraps(() => new Offers(apps)),
    scenario,
  );
  const names = clientNames.slice(0, scenario.calls.length);
  const ended = always(asIfOneAtATime, (view) => names.some((name) => view.answers(name).length === 0) || what);
  return new WorldDefinition({ ...options, properties: property === asIfOneAtATime ? [ended] : [] });
}

function readScenario(text: string): Scenario {
  const isCall = (call: ClientCall): boolean =>
    [call.node, call.service, call.method].every((each) => typeof each === "string") && Array.isArray(call.args);
  try {
    const scenario = valuesOf(Buffer.from(text, "base64"))[0] as Scenario;
    if (scenario.setup.every(isCall) && scenario.calls.every(isCall) && scenario.calls.length <= setupClient)
      return scenario;
  } catch {
    // The same error as for other wrong content.
  }
  throw new MaceKenError("MK_TRACE_INVALID", "`scenario` of the trace is missing or has a wrong value");
}
