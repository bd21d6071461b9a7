/** Finds the effects, timers and callbacks that one release has requested, and that another would carry out with other parameters. */
import { shortName } from "../../heap/classes/class-record.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { changeOfParameters, type ParameterList, parametersOf, parametersOfEffect } from "../../service/parameters.ts";
import { findMethod } from "../../service/service-class.ts";
import { TimedPromise } from "../../turn/state/timed-promises.ts";
import { otherParameters } from "../verdict/deployment-plan.ts";
import type { LoadedNode } from "./loaded-node.ts";

interface WaitingWork {
  /** As `renamedParameters` names it. */
  readonly target: string;
  readonly parameters: ParameterList;
  readonly given: number;
}

/** Describes each such piece of work. `started` has taken over the state of `earlier`. */
export function* changedParameters(earlier: LoadedNode, started: LoadedNode): Iterable<string> {
  const requested = new Map(workOf(earlier));
  for (const [id, { target, parameters, given }] of workOf(started)) {
    const before = requested.get(id)?.parameters;
    if (before === undefined) continue;
    // In a rollback, only the release that goes knows of the rename.
    const undone = Object.entries(earlier.app.renamedParameters[target] ?? {}).map((pair) => pair.toReversed());
    const renames = started.runsEarlierRelease ? Object.fromEntries(undone) : started.app.renamedParameters[target];
    const change = changeOfParameters(before, parameters, renames, given);
    if (change === undefined) continue;
    const pairs = before.flatMap((name, at) => (name === parameters[at] ? [] : [`${name}: "${parameters[at]}"`]));
    const line = `renamedParameters: { "${target}": { ${pairs.join(", ").replaceAll("?", "")} } }`;
    const remedy =
      change === "renamed" ? `\nIf the values keep their meaning, say so in the options of the app: ${line}` : "";
    yield `${otherParameters}${target}(${before.join(", ")}) is now ${target}(${parameters.join(", ")})
Give the new one another name, and keep the old one until its work has ended.${remedy}`;
  }
}

function* workOf({ state, app }: LoadedNode): Iterable<readonly [id: string, WaitingWork]> {
  for (const { call, name, args } of state.effects.values()) {
    const effect = app.effects[name];
    if (effect !== undefined)
      yield [`effect ${call} ${name}`, { target: name, parameters: parametersOfEffect(effect), given: args.length }];
  }
  const methods = [
    ...state.timers
      .values()
      .map(({ id, service, method, args }) => [`timer ${id}`, service, method, args.length] as const),
    // A callback gets an outcome before its arguments.
    ...state.calls
      .values()
      .map(
        ({ call, service, method, context }) =>
          [`callback ${call}`, service, method, 1 + (context?.length ?? 0)] as const,
      ),
  ];
  for (const [id, service, name, given] of methods) {
    const method = service === null || service instanceof TimedPromise ? undefined : findMethod(service, name);
    if (typeof method !== "function") continue;
    const target = `${shortName(classOfInstance(service!)!.name)}.${name}`;
    yield [`${id} ${name}`, { target, parameters: parametersOf(method), given }];
  }
}
