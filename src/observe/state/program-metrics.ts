/**
 * The metrics of the program (service/metric-options.ts), read from the state between two turns. One that throws, or gives no
 * number, is left out and noted. Changes nothing: a write would throw.
 */
import { messageOf } from "../../base/error.ts";
import { keyOfName, nameOfKey } from "../../base/service-key.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { MetricValue } from "../../service/metric-options.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { programStack } from "../words/program-frames.ts";

export type ProgramMetric = readonly [name: string, value: MetricValue];

export function programMetrics(app: AppDefinition, state: NodeState, onNote: (note: Note) => void): ProgramMetric[] {
  const all = Object.entries(app.metricReaders);
  if (all.length === 0) return [];
  const services = state.keyed === undefined ? Object.fromEntries(state.services) : byKey(state.keyed);
  return all.flatMap(([name, read]): ProgramMetric[] => {
    try {
      const value = read(services);
      if (!(typeof value === "object" && value !== null ? Object.values(value) : [value]).every(isNumber))
        throw new Error("it returned no number");
      return [[name, value]];
    } catch (error) {
      const stack = programStack(error);
      onNote({
        level: "error",
        message: `the metric ${name} cannot be read: ${messageOf(error)}`,
        ...(stack === undefined ? {} : { fields: { stack } }),
      });
      return [];
    }
  });
}

function isNumber(value: unknown): boolean {
  return typeof value === "number";
}

/** A node may have a million of them, so an object with all is only made if somebody lists them. */
function byKey(keyed: ReadonlyMap<string, object>): object {
  const find = (key: string | symbol): object | undefined =>
    typeof key === "string" ? keyed.get(nameOfKey(key) ?? "") : undefined;
  return new Proxy({} as Record<string, object>, {
    get: (_, key) => find(key),
    has: (_, key) => find(key) !== undefined,
    ownKeys: () => Array.from(keyed.keys(), (name) => keyOfName(name)!),
    getOwnPropertyDescriptor: (_, key) => {
      const value = find(key);
      return value && { value, configurable: true, enumerable: true };
    },
  });
}
