/**
 * Repeats a recorded trace and checks that every step is the same as then. If one differs, the app or the world has
 * changed, or something that the world does not control decides what happens. Prints nothing.
 */
import { isDeepStrictEqual } from "node:util";
import { MaceKenError } from "../../base/error.ts";
import { isLiveness, type WorldDefinition } from "../../sim/world/world-definition.ts";
import { installTraps } from "../../sim/time/turn-traps.ts";
import { AppModel } from "../world/app-model.ts";
import type { StoredNode } from "../node/stored-node.ts";
import { traceOf, type StepTaken, type TraceStep } from "../world/trace.ts";
import type { TraceFile } from "./trace-file.ts";
import { walkActions } from "../search/trace-walk.ts";
import { WorldRules } from "../world/world-rules.ts";

export interface Replayed {
  readonly model: AppModel;
  /** The states after each step of the trace. */
  readonly taken: readonly StepTaken[];
}

/** Errors: MK_NONDETERMINISTIC, MK_WORLD_INVALID, MK_START_FAILED. */
export function replayTrace(
  definition: WorldDefinition,
  trace: TraceFile,
  from?: ReadonlyMap<string, StoredNode>,
): Replayed {
  const remove = installTraps();
  try {
    return replayTrapped(definition, trace, from);
  } finally {
    remove();
  }
}

function replayTrapped(
  definition: WorldDefinition,
  trace: TraceFile,
  from?: ReadonlyMap<string, StoredNode>,
): Replayed {
  const { persistence, faults, crashes, closely, steps, circleFrom, property } = trace;
  const names = [...definition.nodes.keys()];
  if (!isDeepStrictEqual(names, trace.nodes))
    throw different(`the world has the nodes ${names.join(", ")}, but the trace has ${trace.nodes.join(", ")}`);
  const model = new AppModel(definition, { persistence, faults, crashes, closely, from });
  const taken = walkActions(
    model,
    steps.map(({ action }) => action),
  );
  const walked = taken.length === 0 ? [] : traceOf(model, taken);
  for (const [at, step] of steps.entries()) {
    const difference = walked[at] === undefined ? "it is no longer possible" : differenceOf(step, walked[at]);
    if (difference !== undefined)
      throw different(
        `step ${at} (${step.node === "" ? "" : `${step.node}: `}${step.what}) differs from the trace: ${difference}`,
      );
  }
  const last = taken.at(-1)!.state;
  if (circleFrom !== undefined && !isDeepStrictEqual(last, taken[circleFrom]!.state))
    throw different(`the state after step ${steps.length - 1} is no longer the same as after step ${circleFrom}`);
  if (circleFrom === undefined && trace.criticalAt === undefined && isOfTheEnd(definition, property)) {
    const rules = new WorldRules(model);
    const what = (taken.length > 1 ? rules.stepsFrom?.(taken.at(-2)!.state)(last) : undefined) ?? rules.violation(last);
    if (what === undefined || rules.broken !== property)
      throw different(`${JSON.stringify(property)} is no longer violated after step ${steps.length - 1}`);
  }
  return { model, taken };
}

/**
 * Whether a violation of the property with this name shows in the last step. That includes "no handler throws", which no world
 * declares.
 */
function isOfTheEnd({ properties }: WorldDefinition, name: string): boolean {
  const property = properties.find((each) => each.name === name);
  return property === undefined || !isLiveness(property);
}

function differenceOf(was: TraceStep, is: TraceStep): string | undefined {
  for (const field of [
    "of",
    "node",
    "what",
    "client",
    "from",
    "sentBy",
    "isCrash",
    "threw",
    "sent",
    "answered",
    "changes",
    "digest",
  ] as const) {
    if (isDeepStrictEqual(was[field], is[field])) continue;
    // Another version may describe the same change in other words.
    if (field === "changes" && was.digest === is.digest) continue;
    if (field === "what" && was.what.replace(firstReleaseWords, "$1 gets $2 from $3") === is.what) continue;
    if (field === "digest") return "values that are too long to be shown have changed";
    if (field === "of") return `${was.of} turns were possible, now ${is.of}`;
    return `${words[field] ?? field} was ${shown(was[field])}, now ${shown(is[field])}`;
  }
  return undefined;
}

/** `bank.onAnswer told true by shop`: how traces of the first release say that an answer arrives. */
const firstReleaseWords = /^(\S+) told ([^]*) by (\S+|an effect)$/;

const words: Partial<Record<keyof TraceStep, string>> = {
  what: "the turn",
  threw: "what it threw",
  sent: "what it sent",
  answered: "what it answered",
  changes: "what it changed",
  sentBy: "the step that sent its message",
};

function shown(value: unknown): string {
  return value === undefined ? "nothing" : typeof value === "string" ? value : JSON.stringify(value);
}

function different(what: string): MaceKenError {
  return new MaceKenError("MK_NONDETERMINISTIC", what, {
    remedy:
      "If the app or the world has changed since the trace was written, run `maceken check` again. If not, a handler depends on something that differs from run to run: use this.turn.now() and this.turn.random() for time and random numbers, and keep state in fields of services.",
  });
}
