/**
 * The operations of a generated model: the messages that a client can send, with their parameters, and the results that
 * effects can return. Also records each message, argument and result for which values cannot be generated.
 */
import { type Outcome, Rejection } from "../../base/rejection.ts";
import { entryOf } from "../../service/message-table.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { parametersOf } from "../../service/parameters.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { isYielding } from "../../service/effect.ts";
import type { GivenApp } from "../deploy/deployment.ts";
import { type Parameter, parameterWithSchema, usersOf, valuesOfParameter } from "./parameters.ts";
import { hasChoice, isKnown, unknownShape, unsupportedIn, type ValueShape } from "./shapes.ts";
import { Sources } from "./sources.ts";
import { type CallTarget, keysAsHints, servicesToCall, targetsOf } from "./targets.ts";
import { combinations, type Hints, noHints, valuesOfShape } from "./values.ts";
import type { NodeState } from "../../turn/state/node-state.ts";

export interface ModelOperation {
  /** A name such as `bank/bank.transfer`, or `carts/*.add` for a keyed service. */
  readonly name: string;
  readonly target: CallTarget;
  readonly method: string;
  /** The name of the service's class, if the app's module exports it. */
  readonly exportedClass: string | undefined;
  readonly parameters: readonly Parameter[];
  /** The constants in the handler's source, which are worth trying as arguments (sources.ts). */
  readonly literals: readonly unknown[];
  /** The users as whom calls are made. The list is empty if the service does not read the user. */
  readonly users: readonly unknown[];
  /** Whether a guard may make the caller wait. */
  readonly defers: boolean;
}

/** A message of the apps, whether or not a generated client can send it. */
export interface ModelMessage extends Pick<ModelOperation, "name" | "target" | "method"> {
  readonly isForPeers: boolean;
  readonly parameterNames: readonly string[];
}

/** A line of the report. The search never reads these texts. */
export interface LeftOut {
  readonly what: string;
  readonly why: string;
}

/** The limit for the calls of one operation in one state, for each user. */
const maxCalls = 24;
/** The limit for the further calls that pass one pair of existing keys. */
const maxCallsWithKeys = 4;
/** The limit for the successful results of one effect. In a search for races, each result multiplies the runs. */
const maxResults = { races: 4, commit: 8 } as const;

export class Operations {
  readonly all: ModelOperation[] = [];
  readonly messages: ModelMessage[] = [];
  /** The successful results of each effect, by its name. */
  readonly results = new Map<string, readonly unknown[]>();
  /** The methods that services call on each other. The search adds those that it observes. */
  readonly internalMethods = new Set<string>();
  /** The messages that cannot be called at all, and the effects without any result, by name. */
  readonly #leftOut = new Map<string, string>();
  /** The arguments and results of which some or all values cannot be generated, by name. */
  readonly #missingValues = new Map<string, string>();
  readonly #maxResults: number;
  /** The codes with which each effect may reject, by its name. */
  readonly #codes = new Map<string, readonly (string | number)[]>();

  /** Errors: MK_START_FAILED. */
  constructor(apps: readonly GivenApp[], purpose: keyof typeof maxResults = "races") {
    this.#maxResults = maxResults[purpose];
    const called: { readonly caller: ServiceClass; readonly method: string }[] = [];
    for (const { name: node, file, app } of apps) {
      const sources = new Sources(file);
      for (const target of targetsOf(node, app)) {
        for (const method of sources.calledMethods(target.type.name)) called.push({ caller: target.type, method });
        for (const method of Object.keys(target.type.messages ?? {})) this.#addMessage(target, method, sources);
      }
      for (const [name, effect] of Object.entries(app.effects)) {
        this.#codes.set(name, sources.rejectionCodes(name).slice(0, maxResults.races));
        if (isYielding(effect)) this.#addYieldingEffect(name, sources.result(name));
        else this.#addEffect(name, sources.result(name));
      }
    }
    // The syntax tree does not tell the receiver of a call. The names of built-in methods and of the caller's own messages
    // probably belong to an ordinary object, such as a Map.
    for (const { caller, method } of called) {
      const isBuiltIn = [Map, Set, Array, String].some((each) => method in each.prototype);
      const isOwn = this.all.some((operation) => operation.target.type === caller && operation.method === method);
      if (!isBuiltIn && !isOwn) this.internalMethods.add(method);
    }
  }

  get leftOut(): LeftOut[] {
    return Array.from(this.#leftOut, ([what, why]) => ({ what, why }));
  }

  get missingValues(): LeftOut[] {
    return Array.from(this.#missingValues, ([what, why]) => ({ what, why }));
  }

  isInternal({ method }: ModelOperation): boolean {
    return this.internalMethods.has(method);
  }

  /** Whether the apps have a message that neither a generated client nor one of the services sends. */
  hasUnreachableMessage(): boolean {
    return this.messages.some(
      ({ name, method, isForPeers }) => this.#leftOut.has(name) && (!isForPeers || !this.internalMethods.has(method)),
    );
  }

  /** The outcomes of the effects, in the form in which a world declares them. */
  effects(mayFail: boolean): Record<string, () => Outcome<unknown>[]> {
    const outcomesOf = (name: string, results: readonly unknown[]): Outcome<unknown>[] => {
      const outcomes = results.map((value): Outcome<unknown> => ({ ok: true, value }));
      for (const code of mayFail ? [undefined, ...this.#codes.get(name)!] : [])
        outcomes.push({ ok: false, error: new Rejection(`${name} has failed${code ? ` (${code})` : ""}`, { code }) });
      return outcomes;
    };
    return Object.fromEntries(Array.from(this.results, ([name, results]) => [name, () => outcomesOf(name, results)]));
  }

  #addMessage(target: CallTarget, method: string, sources: Sources): void {
    const { node, label, type } = target;
    const name = `${node}/${label}.${method}`;
    const entry = entryOf(type, method);
    const leaveOut = (why: string): void => {
      this.#leftOut.set(name, why);
    };
    if (entry === undefined) return leaveOut("the class has no such method");
    const parameterNames = parametersOf((type.prototype as Record<string, object>)[method]!);
    this.messages.push({ name, target, method, isForPeers: entry.from === "peers", parameterNames });
    if (entry.from === "peers") return leaveOut("it is for peers only, so it runs only when a node sends it");

    const literals = sources.literals(type.name, method);
    const declared = sources.parameters(type.name, method);
    const withSchemas = entry.args?.map((schema, at) => parameterWithSchema(schema, declared?.[at], literals));
    const parameters = withSchemas ?? declared ?? untypedParameters(type, method);
    const firstUnknown = parameters.findIndex(({ shape }) => !isKnown(shape));
    for (const [at, { shape }] of parameters.entries()) {
      const what = formatArgument({ name, parameters }, at);
      if (at !== firstUnknown && !isKnown(shape)) this.#missingValues.set(what, "it has no schema and no type");
      this.#noteUnsupported(what, shape);
    }
    if (firstUnknown >= 0)
      return leaveOut(`argument ${firstUnknown + 1} has no schema, and no type from which a value can be made`);

    this.all.push({
      name,
      target,
      method,
      exportedClass: sources.exports(type.name) ? type.name : undefined,
      parameters,
      literals,
      users: usersOf(sources.user(type.name)),
      defers: entry.otherwise === "defer",
    });
  }

  #addEffect(name: string, shape: ValueShape): void {
    const what = `the result of the effect ${name}`;
    const results = valuesOfShape(shape, "result", noHints);
    if (results.length === 0) {
      this.results.set(name, [undefined]);
      this.#leftOut.set(what, "it has no return type that can be read, so it is undefined");
      return;
    }
    // One result is enough if the program has nothing to branch on.
    this.results.set(name, results.slice(0, hasChoice(shape) ? this.#maxResults : 1));
    this.#noteUnsupported(what, shape);
  }

  /** Each result is a list of two values, so that other calls can come between them. */
  #addYieldingEffect(name: string, shape: ValueShape): void {
    const what = `the values of the effect ${name}`;
    const item = shape.kind === "array" ? shape.item : unknownShape;
    const values = valuesOfShape(item, "result", noHints).filter((value) => value !== undefined);
    const results = values
      .slice(0, hasChoice(item) ? this.#maxResults : 1)
      .map((value, at) => [value, values[at + 1] ?? values[0]]);
    this.results.set(name, results.length === 0 ? [[]] : results);
    if (results.length === 0) this.#leftOut.set(what, "they have no type that can be read, so it yields none");
    else this.#noteUnsupported(what, item);
  }

  #noteUnsupported(what: string, shape: ValueShape): void {
    const constructs = unsupportedIn(shape);
    if (constructs.length > 0) this.#missingValues.set(what, `no values are made for: ${constructs.join(", ")}`);
  }
}

/** Without the source of a method, only the number of its parameters is known. */
function untypedParameters(type: ServiceClass, method: string): Parameter[] {
  const { length } = (type.prototype as Record<string, () => unknown>)[method]!;
  return Array.from({ length }, () => ({ name: "", shape: unknownShape }));
}

/**
 * The calls of an operation that are worth trying, the most promising first. `ofState` has values from the state and
 * from earlier calls (`Hints` in values.ts). `state` is that of the operation's node.
 */
export function callsToTry(
  operation: ModelOperation,
  ofState: Omit<Hints, "literals">,
  state: NodeState,
): ClientCall[] {
  const { target, method, parameters, literals, users } = operation;
  const hints = { ...ofState, literals };
  const lists = [servicesToCall(target, hints, state), ...parameters.map((each) => valuesOfParameter(each, hints))];
  const withKeys = listsWithTwoKeys(operation, lists, state).flatMap((each) => combinations(each, maxCallsWithKeys));
  const ordinary = combinations(lists, maxCalls);
  const isNew = (values: unknown[]): boolean => !ordinary.some((each) => each.every((one, at) => one === values[at]));
  return [...ordinary, ...withKeys.filter(isNew)].flatMap(([service, ...args]) => {
    const call = { node: target.node, service: service as string, method, args };
    return users.length === 0 ? [call] : users.map((user) => ({ ...call, user }));
  });
}

/**
 * A transfer gets past its checks only with two different keys that exist, and the first combinations of values seldom have both. So for each
 * kind and each direction, this returns `lists` with two such keys in turn for the parameters that accept them.
 */
function listsWithTwoKeys(
  { target, parameters }: ModelOperation,
  [services, ...values]: readonly (readonly unknown[])[],
  state: NodeState,
): (readonly unknown[])[][] {
  return keysAsHints(state, target.app).flatMap((first, _, all) => {
    const second = all.find(({ where, value }) => where === first.where && value !== first.value);
    if (second === undefined) return [];
    const accepts = (parameter: Parameter): boolean =>
      [first, second].every((key) => valuesOfParameter(parameter, { ...noHints, keys: [key] }).includes(key.value));
    const accepting = parameters.filter(accepts);
    if (accepting.length < 2) return [];
    const withKeys = parameters.map((parameter, at) => {
      const position = accepting.indexOf(parameter);
      return position < 0 ? values[at]! : [(position % 2 === 0 ? first : second).value];
    });
    return [[services!, ...withKeys]];
  });
}

/** The arguments of an operation whose schemas refuse every value that can be generated without a state. */
export function refusedArguments(operation: ModelOperation): LeftOut[] {
  const hints = { ...noHints, literals: operation.literals };
  return operation.parameters.flatMap((parameter, at) =>
    valuesOfParameter(parameter, hints).length > 0
      ? []
      : [{ what: formatArgument(operation, at), why: "its schema refuses every value that was tried" }],
  );
}

function formatArgument({ name, parameters }: Pick<ModelOperation, "name" | "parameters">, at: number): string {
  const parameter = parameters[at]!.name;
  return `argument ${at + 1}${parameter === "" ? "" : ` (${parameter})`} of ${name}`;
}
