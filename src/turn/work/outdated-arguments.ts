/**
 * Finds stored work whose method or effect has other parameters than in the code that ran last: timers, continuations,
 * messages that wait, effects, and dead letters that can be retried. If the state does not know that code, only the
 * number of arguments is compared. Also finds stored effects that have become async generators, or no longer are.
 */
import { isOfLibrary, shortName } from "../../heap/classes/class-record.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import type { AppDefinition } from "../../service/app.ts";
import { isYielding } from "../../service/effect.ts";
import type { KindDefinition } from "../../service/kinds.ts";
import { entryOf } from "../../service/message-table.ts";
import {
  changeOfParameters,
  maxArguments,
  minArguments,
  type ParameterList,
  parametersOf,
  parametersOfEffect,
} from "../../service/parameters.ts";
import { classOfService, findMethod } from "../../service/service-class.ts";
import { countGiven } from "../sorted/code-tags.ts";
import { spaceOf } from "../sorted/sleeper-format.ts";
import type { LastOutline } from "../state/code-outline.ts";
import { readLetter } from "../state/letter-inputs.ts";
import type { EffectState, NodeState, WorkTables } from "../state/node-state.ts";
import { findService } from "../state/service-table.ts";
import { TimedPromise } from "../state/timed-promises.ts";
import type { SleepingEffectTally } from "../sorted/effect-entries.ts";

export interface ArgumentProblem {
  /** For people: `a timer`. */
  readonly work: string;
  /** `Seats.release`, or the name of an effect. */
  readonly target: string;
  /** "yields" and "returns" say what an effect does now, although it was asked for as the other kind. */
  readonly problem: "missing" | "surplus" | "moved" | "renamed" | "yields" | "returns";
  /** How many arguments are stored. */
  readonly count: number;
  readonly before: ParameterList | undefined;
  readonly now: ParameterList;
  /** Whether this start's change of the parameters would make the function misread the arguments. */
  readonly isMisread?: boolean;
}

/** The same problem of any number of timers, messages or effects. */
export interface OutdatedArguments extends ArgumentProblem {
  /** False if the first turn has ended all of this work. */
  remains(): boolean;
}

interface PendingCall {
  readonly work: string;
  /** Undefined for an effect. */
  readonly service: object | undefined;
  readonly name: string;
  readonly args: readonly unknown[];
  /** A callback gets an outcome before `args`, a message is validated, and a loop takes the values of an effect. */
  readonly how?: "callback" | "message" | "loop";
}

/** A call that is stored under `key` in `table`. */
type StoredCall = PendingCall & { readonly table: ReadonlyMap<unknown, unknown>; readonly key: unknown };

/** A timer or callback of a sleeping key, which is not in the state's tables. */
export interface StoredMethodCall {
  readonly kind: "timer" | "callback";
  readonly service: object;
  readonly method: string;
  readonly args: readonly unknown[];
}

export function problemOfCall(
  { kind, service, method: name, args }: StoredMethodCall,
  app: AppDefinition,
  last: LastOutline,
): ArgumentProblem | undefined {
  return examine({ work: `a ${kind}`, service, name, args, ...(kind === "callback" && { how: kind }) }, app, last);
}

/** Returns a function that says whether a call has no problem. It examines only the first of similar calls. */
export function argumentsCheck(app: AppDefinition, last: LastOutline): (call: StoredMethodCall) => boolean {
  const verdicts = new Map<string, boolean>();
  return (call) => {
    const id = `${call.kind} ${formOfCall(call.service, call.method, call.args)}`;
    return verdicts.getOrInsertComputed(id, () => problemOfCall(call, app, last) === undefined);
  };
}

/** Calls of the same form have the same problem. */
function formOfCall(service: object | undefined, name: string, args: readonly unknown[]): string {
  return `${service && classOfInstance(service)?.number} ${name} ${args.length} ${countGiven(args)}`;
}

export function problemOfEffects(
  { name, args, yields }: SleepingEffectTally,
  app: AppDefinition,
  last: LastOutline,
): ArgumentProblem | undefined {
  return examine(
    { work: "a waiting effect", service: undefined, name, args, ...(yields && { how: "loop" }) },
    app,
    last,
  );
}

/**
 * Call it before the first turn, whose own work has the arguments of the new code. `asleep`: for each kind of keys (""
 * for those without a kind), objects of the classes that its sleeping keys have.
 */
export function findOutdatedArguments(
  state: NodeState,
  suspects: WorkTables,
  app: AppDefinition,
  last: LastOutline,
  asleep: ServicesBySpace,
): OutdatedArguments[] {
  /** Calls by their target and number of arguments. The value is null if these calls fit. */
  const groups = new Map<string, { found: ArgumentProblem; keys: unknown[]; call: StoredCall } | null>();
  for (const call of storedCalls(state, suspects, serviceFinder(state, app, asleep))) {
    const { work, service, name, args, how } = call;
    const id = `${work} ${how} ${formOfCall(service, name, args)}`;
    if (!groups.has(id)) {
      const found = examine(call, app, last);
      groups.set(id, found === undefined ? null : { found, keys: [], call });
    }
    groups.get(id)?.keys.push(call.key);
  }
  return [...groups.values()]
    .filter((group) => group !== null)
    .map(({ found, keys, call }) => ({ ...found, remains: () => keys.some((key) => call.table.has(key)) }));
}

function examine(call: PendingCall, app: AppDefinition, last: LastOutline): ArgumentProblem | undefined {
  const { work, service, name, args, how } = call;
  const callee = service === undefined ? app.effects[name] : findMethod(service, name);
  if (typeof callee !== "function") return undefined;
  const className = service && classOfInstance(service)!.name;
  const now = className === undefined ? parametersOfEffect(callee) : parametersOf(callee);
  const before = className === undefined ? last.effect(name) : last.method(className, name);
  const first = how === "callback" ? 1 : 0;
  const count = first + args.length;
  const given = first + countGiven(args);
  if (service === undefined && isYielding(callee) !== (how === "loop"))
    return { work, target: name, problem: how === "loop" ? "returns" : "yields", count, before, now };
  const needed = minArguments(now);
  const isMissing = count < needed && needed > minArguments(before ?? []) && !schemasFill(call, needed);
  // A callback need not take its outcome.
  const isSurplus =
    given > Math.max(first, maxArguments(now)) && (before === undefined || maxArguments(now) < maxArguments(before));
  const target = className === undefined ? name : `${shortName(className)}.${name}`;
  const change = before && changeOfParameters(before, now, app.renamedParameters[target], given);
  const ofNames = change === "moved" || change === "renamed" ? change : undefined;
  const problem = change === "moved" ? change : isMissing ? "missing" : isSurplus ? "surplus" : ofNames;
  if (problem === undefined) return undefined;
  // A message with too many arguments for the old code may have been waiting for this one.
  const wasFitting = how !== "message" || given <= maxArguments(before ?? []);
  const isMisread = (change === "moved" || (change === "added" && isMissing)) && wasFitting && !isOfLibrary(className);
  return { work, target, problem, count, before, now, isMisread };
}

/** Whether the schemas of a message accept that its first `needed` arguments are not all there. */
function schemasFill({ how, service, name, args }: PendingCall, needed: number): boolean {
  const schemas = how === "message" ? entryOf(classOfService(service!), name)?.args : undefined;
  if (schemas === undefined || schemas.length < needed) return false;
  return schemas.slice(args.length, needed).every((schema) => {
    try {
      const result = schema["~standard"].validate(undefined);
      if (!("then" in result)) return result.issues === undefined;
      result.then(undefined, () => {});
    } catch {
      // The message will fail in the same way.
    }
    return false;
  });
}

type ServicesBySpace = ReadonlyMap<string, readonly object[]>;
type ServiceFinder = (name: string) => object | undefined;

/** The service of a key may not exist yet. Then another key of its kind stands for it, which has the same class. */
function serviceFinder(state: NodeState, app: AppDefinition, asleep: ServicesBySpace): ServiceFinder {
  const examples = new Map<KindDefinition | undefined, object | undefined>();
  const firstOf = (kind: KindDefinition | undefined): object | undefined => {
    for (const [name, service] of state.keyed ?? []) if (app.kinds.keyOf(name)?.kind === kind) return service;
    return undefined;
  };
  return (name) => {
    const found = findService(state, app.kinds.storedName(name));
    if (found !== undefined || !app.isKeyed(name)) return found;
    const kind = app.kinds.keyOf(name)?.kind;
    return examples.getOrInsertComputed(kind, firstOf) ?? asleep.get(spaceOf(app.kinds.storedName(name)))?.[0];
  };
}

function* storedCalls(state: NodeState, suspects: WorkTables, find: ServiceFinder): Iterable<StoredCall> {
  const { timers, calls, deferred, local, effects, dead } = state;
  for (const [key, { service, method: name, args }] of suspects.timers)
    if (!(service instanceof TimedPromise)) yield { work: "a timer", table: timers, key, service, name, args };
  for (const [key, { service, method: name, context: args }] of suspects.calls)
    if (service !== null && args !== null)
      yield { work: "a callback", table: calls, key, service, name, args, how: "callback" };
  for (const [key, request] of deferred)
    yield* byName(find, request, { work: "a deferred message", table: deferred, key, how: "message" });
  for (const [key, message] of local)
    if ("request" in message)
      yield* byName(find, message.request, { work: "a queued message", table: local, key, how: "message" });
  for (const [key, effect] of effects) yield { work: "a waiting effect", table: effects, key, ...callOfEffect(effect) };
  for (const [key, letter] of dead) {
    const { kind, input } = readLetter(letter);
    const effect = kind === "effect" || kind === "heldCall" || kind === "asleep" ? input.effect : undefined;
    const position = { table: dead, key };
    if (effect !== undefined) yield { ...position, work: "a failed effect", ...callOfEffect(effect) };
    else if (kind === "request" || kind === "heldRequest") {
      const work = kind === "request" ? "a dead letter" : "a held call";
      yield* byName(find, input, { ...position, work, how: "message" });
    } else if (kind === "timer") yield* byName(find, input, { ...position, work: "a timer's dead letter" });
    else if (kind === "callback")
      yield* byName(
        find,
        { ...input, args: input.context },
        { ...position, work: "a callback's dead letter", how: "callback" },
      );
  }
}

function callOfEffect({ name, args, yielded }: EffectState): Pick<StoredCall, "service" | "name" | "args" | "how"> {
  return { service: undefined, name, args, ...(yielded !== undefined && { how: "loop" }) };
}

/** The stored call of work that refers to its service by name. */
function byName(
  find: ServiceFinder,
  { service: serviceName, method, args }: Readonly<{ service: string; method: string; args: readonly unknown[] }>,
  position: Omit<StoredCall, "service" | "name" | "args">,
): StoredCall[] {
  // A message in part 0 may be on its way to another node.
  if (serviceName.includes("/")) return [];
  const service = find(serviceName);
  return service === undefined ? [] : [{ ...position, service, name: method, args }];
}
