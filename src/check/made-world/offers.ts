/**
 * What the apps offer to a client, and what their effects may return. Finds the messages, the shapes of their
 * arguments, and the calls to try in a state. Names each message for which no call can be made, and why.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { type Outcome, Rejection } from "../../base/rejection.ts";
import { nameOfKey } from "../../base/service-key.ts";
import { AppDefinition } from "../../service/app.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService } from "../../service/service-class.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { entryOf } from "../../turn/running/dispatch.ts";
import { accepted, shapeOfSchema } from "./schemas.ts";
import { hasChoice, isKnown, type ValueShape, shapeOfValue, unknownShape } from "./shapes.ts";
import { combinations, type Hints, noHints, valuesOfShape } from "./small-values.ts";
import { type Parameter, Sources } from "./sources.ts";
import { callKey, Workbench } from "./workbench.ts";

export interface GivenApp {
  readonly name: string;
  /** The path of its module. */
  readonly file: string;
  readonly app: AppDefinition;
}

export interface Offer {
  /** Such as `bank/bank.transfer`, or `carts/*.add` for a keyed service. */
  readonly name: string;
  readonly node: string;
  /** Undefined for a keyed service. */
  readonly service: string | undefined;
  readonly method: string;
  /** The name of the service's class, if the app's module exports it. */
  readonly exported: string | undefined;
  /** The name of the key's parameter. */
  readonly key: string;
  /** The node's named services: no key has one of these names. */
  readonly named: readonly string[];
  readonly parameters: readonly (Parameter & { readonly schema?: StandardSchemaV1 | undefined })[];
  readonly literals: readonly unknown[];
  /** Empty if the service does not look at users. */
  readonly users: readonly unknown[];
  /** A guard may make its caller wait. */
  readonly defers: boolean;
}

export interface LeftOut {
  readonly what: string;
  readonly why: string;
}

/** Of one message in one state, for each user. */
const mostCalls = 24;
const mostResults = 4;

export class Offers {
  readonly all: Offer[] = [];
  /** By the name of the message or effect. */
  readonly leftOut = new Map<string, string>();
  /** What each effect returns when it succeeds. */
  readonly results = new Map<string, readonly unknown[]>();
  /** The names of methods that services call on each other. The search adds those that it sees. */
  readonly internal = new Set<string>();

  /** Errors: MK_START_FAILED. */
  constructor(apps: readonly GivenApp[]) {
    const called: [by: ServiceClass, method: string][] = [];
    const types = new Map<Offer, ServiceClass>();
    for (const { name: node, file, app } of apps) {
      const sources = new Sources(file);
      const named = [...app.factories.keys()];
      for (const [service, type] of classesOf(node, app)) {
        for (const method of sources.callsOf(type.name)) called.push([type, method]);
        const exported = sources.exports(type.name) ? type.name : undefined;
        const key = /^\(?\s*([\w$]+)/.exec(String(app.perKey))?.[1] ?? "";
        for (const method of Object.keys(type.messages ?? {})) {
          const name = `${node}/${service ?? "*"}.${method}`;
          const found = read(type, method, sources);
          if (typeof found === "string") this.leftOut.set(name, found);
          else
            types.set(
              this.all[this.all.push({ name, node, service, method, exported, key, named, ...found }) - 1]!,
              type,
            );
        }
      }
      for (const effect of Object.keys(app.effects)) this.#readEffect(effect, sources.result(effect));
    }
    const isBuiltIn = (method: string): boolean => [Map, Set, Array, String].some((each) => method in each.prototype);
    for (const [by, method] of called)
      if (!isBuiltIn(method) && ![...types].some(([offer, type]) => type === by && offer.method === method))
        this.internal.add(method);
  }

  #readEffect(name: string, shape: ValueShape): void {
    const results = valuesOfShape(shape, "result", noHints);
    this.results.set(name, results.length === 0 ? [undefined] : results.slice(0, hasChoice(shape) ? mostResults : 1));
    if (results.length === 0)
      this.leftOut.set(
        `the result of the effect ${name}`,
        "it has no return type that can be read, so it is undefined",
      );
  }

  /** The outcomes of effects, as a world declares them. */
  effects(mayFail: boolean): Record<string, () => Outcome<unknown>[]> {
    return Object.fromEntries(
      Array.from(this.results, ([name, values]) => [
        name,
        (): Outcome<unknown>[] => [
          ...values.map((value) => ({ ok: true as const, value })),
          ...(mayFail ? [{ ok: false as const, error: new Rejection(`${name} has failed`) }] : []),
        ],
      ]),
    );
  }
}

/** The calls to try, the most promising first. */
export function callsToTry(offer: Offer, given: Omit<Hints, "literals">): ClientCall[] {
  const { node, service, method, parameters, literals, users } = offer;
  const hints = { ...given, literals };
  const lists = parameters.map(({ name, shape, schema }) => {
    const values = valuesOfShape(shape, name, hints);
    if (schema === undefined) return values;
    const valid = values.flatMap((value) => accepted(schema, value, literals) ?? []).map(({ value }) => value);
    return [...new Map(valid.map((value) => [callKey({ node, service: "", method, args: [value] }), value])).values()];
  });
  const keys = service === undefined ? valuesOfShape({ kind: "string" }, offer.key, { ...hints, literals: [] }) : [];
  const services =
    service === undefined
      ? keys
          .filter((key) => !offer.named.includes(key as string))
          .slice(0, 3)
          .flatMap((key) => nameOfKey(key as string) ?? [])
      : [service];
  return combinations([services, ...lists], mostCalls).flatMap(([at, ...args]) => {
    const call = { node, service: at as string, method, args };
    return users.length === 0 ? [call] : users.map((user) => ({ ...call, user }));
  });
}

/** A keyed service has no name, and does not exist before it is used. So one is made here like a named one. */
function classesOf(node: string, app: AppDefinition): [service: string | undefined, type: ServiceClass][] {
  const { perKey, factories, effects } = app;
  let key = "a";
  while (factories.has(key)) key += "a";
  const named =
    perKey === undefined ? app : new AppDefinition(app, new Map([...factories, [key, () => perKey(key)]]), effects);
  const bench = new Workbench([{ name: node, app: named }], {});
  const services = [...bench.nodeStates(bench.first)[0]!.state.services];
  bench.model.release();
  return services.map(([name, service]) => [factories.has(name) ? name : undefined, classOfService(service)]);
}

/** Returns why, if no call can be made. */
function read(
  type: ServiceClass,
  method: string,
  sources: Sources,
): Pick<Offer, "parameters" | "literals" | "users" | "defers"> | string {
  const entry = entryOf(type, method);
  if (entry === undefined) return "the class has no such method";
  if (entry.from === "peers") return forPeers;
  const literals = sources.literals(type.name, method);
  const declared = sources.parameters(type.name, method);
  const { length } = (type.prototype as Record<string, () => unknown>)[method]!;
  const parameters =
    entry.args?.map((schema, at) => ({
      name: declared?.[at]?.name ?? "",
      shape: shapeOf(schema, declared?.[at]?.shape, literals),
      schema,
    })) ??
    declared ??
    Array.from({ length }, () => ({ name: "", shape: unknownShape }));
  const unknown = parameters.findIndex(({ shape }) => !isKnown(shape));
  if (unknown >= 0) return `argument ${unknown + 1} has no schema, and no type from which a value can be made`;
  return { parameters, literals, users: usersOf(sources.user(type.name)), defers: entry.otherwise === "defer" };
}

export const forPeers = "it is for peers only, so it runs only when a node sends it";

function shapeOf(schema: StandardSchemaV1, declared: ValueShape | undefined, literals: readonly unknown[]): ValueShape {
  const shapes = [shapeOfSchema(schema), declared ?? unknownShape];
  for (const shape of shapes)
    if (valuesOfShape(shape, "", noHints).some((value) => accepted(schema, value, literals) !== undefined))
      return shape;
  const found = accepted(schema, "a", literals);
  // A value from the state may still fit, such as an id with a check digit.
  return found === undefined ? (shapes.find(isKnown) ?? { kind: "string" }) : shapeOfValue(found.value);
}

/** Two users, and a third if they can differ in more than their names, such as in a role. */
function usersOf(shape: ValueShape | undefined): unknown[] {
  if (shape === undefined) return [];
  if (shape.kind !== "object") return ["ann", "ben"];
  const user = (id: string, at: number): unknown =>
    Object.fromEntries(
      Object.entries({ id: { kind: "string" } as ValueShape, ...shape.fields }).map(([key, field]) => [
        key,
        field.kind === "string" ? id : valuesOfShape(field, key, noHints).at(field.kind === "number" ? 0 : at),
      ]),
    );
  const differs = hasChoice(shape);
  return [user("ann", 0), user("ben", 0), ...(differs ? [user("cy", -1)] : [])];
}
