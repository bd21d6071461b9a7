/** Runs the functions of `app(…).metrics`, and gives them the services and the counts of keys and rows. metrics.ts formats the values. */
import { MaceKenError, messageOf } from "../../base/error.ts";
import { keyOfName } from "../../base/service-key.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { MetricCounts, MetricValue } from "../../service/metric-options.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { findService } from "../../turn/state/service-table.ts";
import { type KeyView, maySleep } from "../../keys/view/key-view.ts";
import { programStack } from "../format/program-frames.ts";
import { requireVolatiles } from "../../turn/state/postponed-volatiles.ts";

export type ProgramMetric = readonly [name: string, value: MetricValue];

/**
 * The metrics of the program (service/metric-options.ts), read from the state between two turns. One that throws, or
 * gives no number, is left out and noted. A write would throw. Each part of a node reads its own services, and
 * leaves out, without a note, a metric that needs a service of another part. `onWarning` gets the notes that come only once.
 */
export function programMetrics(
  app: AppDefinition,
  { state, keys }: Pick<KernelView, "state" | "keys">,
  onNote: (note: Note) => void,
  onWarning = onNote,
): ProgramMetric[] {
  const all = Object.entries(app.metricReaders);
  if (all.length === 0) return [];
  const { keyed, part } = state;
  let isElsewhere = false;
  let missesSleepers = false;
  const find = (asked: string): object | undefined => {
    const name = app.nameOf(asked) ?? "";
    if (part !== undefined && app.partOf(name, part.count) !== part.index) isElsewhere = true;
    const service = findService(state, name) ?? keys.findCached(name);
    if (service === undefined && maySleep(state, name) && keys.has(name)) missesSleepers = true;
    if (service !== undefined) requireVolatiles(service);
    return service;
  };
  const awakeNames = (): Iterable<string> => {
    if (state.sleep !== undefined && keys.count().asleep > 0) missesSleepers = true;
    return [...keyed!.keys(), ...keys.cachedNames()];
  };
  const services = keyed === undefined ? Object.fromEntries(state.services) : byKey(awakeNames, find);
  const counts = countsOf(state, keys);
  return all.flatMap(([name, read]): ProgramMetric[] => {
    isElsewhere = false;
    missesSleepers = false;
    try {
      const value = read(services, counts);
      const values: unknown[] = typeof value === "object" && value !== null ? Object.values(value) : [value];
      if (values.some((each) => typeof each !== "number")) throw new Error("it returned no number");
      if (missesSleepers || (isElsewhere && Number.isNaN(value))) return [];
      return [[name, value]];
    } catch (error) {
      if (isElsewhere) return [];
      const stack = programStack(error);
      onNote({
        level: "error",
        message: `the metric ${name} cannot be read: ${messageOf(error)}`,
        ...(stack === undefined ? {} : { fields: { stack } }),
      });
      return [];
    } finally {
      if (missesSleepers) warnOfSleepers(name, read, onWarning);
    }
  });
}

/** The functions of which this process has warned. */
const warned = new WeakSet<object>();

function warnOfSleepers(name: string, read: object, onNote: (note: Note) => void): void {
  if (warned.has(read)) return;
  warned.add(read);
  onNote({
    level: "warn",
    message: `the metric ${name} reads keys, but does not see those that sleep, so it has no value`,
    fields: {
      remedy: 'Use the second argument, as in (_, counts) => counts.keys("tickets") or counts.rows("tickets.open").',
    },
  });
}

function countsOf(state: NodeState, keys: KeyView): MetricCounts {
  const unknown = (what: string, name: string, known: Iterable<string>): MaceKenError =>
    new MaceKenError("MK_USAGE", `there is no ${what} ${name}; the app has ${[...known].join(", ") || "none"}`);
  return {
    keys(name) {
      const count = name === undefined ? keys.count() : keys.countByKind().get(keys.kinds.all.get(name)!);
      if (count === undefined) throw unknown("kind", name!, keys.kinds.all.keys());
      return count.awake + count.asleep;
    },
    rows(list) {
      if (state.lists?.has(list) !== true) throw unknown("list", list, state.lists?.keys() ?? []);
      return keys.countRows(list);
    },
  };
}

/**
 * A proxy over the awake keys. A node may have a million, so they are only enumerated if a metric does that. Named
 * services can be read, but are not enumerated.
 */
function byKey(names: () => Iterable<string>, findByText: (key: string) => object | undefined): object {
  const find = (key: string | symbol): object | undefined => (typeof key === "string" ? findByText(key) : undefined);
  return new Proxy({} as Record<string, object>, {
    get: (_, key) => find(key),
    has: (_, key) => find(key) !== undefined,
    ownKeys: () => Array.from(names(), (name) => keyOfName(name) ?? name),
    getOwnPropertyDescriptor: (_, key) => {
      const value = find(key);
      return value && { value, configurable: true, enumerable: true };
    },
  });
}
