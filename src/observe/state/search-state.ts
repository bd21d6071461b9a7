/**
 * Finds a text in a node's state: in names, keys and values. Visits every object once, breadth first from the services. That
 * takes a second or two for a million objects, so it is for a copy of the state and not for a running node.
 */
import type { KernelView } from "../../kernel/kernel-view.ts";
import { allServices } from "../../turn/state/service-table.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { KeyContent } from "../../keys/view/key-view.ts";
import { fieldText } from "../format/field-text.ts";
import { brief, printView } from "../format/print-view.ts";
import { isInternal } from "./graph-paths.ts";
import { classNameOf, keyText, containerContents, viewOf, type ContainerContents } from "../format/view.ts";
import type { Matches } from "../format/word-match.ts";
import { performance } from "node:perf_hooks";

export interface FoundValue {
  /** The path as `inspect` takes it, such as `bank.accounts["anna"]`. */
  readonly path: string;
  /** The stored name of the service with which the path begins. */
  readonly service?: string;
  /** The value there, in brief. */
  readonly text: string;
  /** If only the value of a field matches: the object that has it, in brief. */
  readonly within?: string;
}

/** An object with a link to its container. Paths are only built for the values that match. */
interface Visit {
  readonly value: object;
  readonly container: Visit | undefined;
  readonly step: string;
  readonly service: string;
}

/** The fields of replies, promises and timers that have data of the program. */
const dataFields: ReadonlySet<unknown> = new Set(["outcome", "value", "args"]);

/** Returns the first `max` paths whose key or value matches, and whether there are more. */
export function searchState(
  state: Pick<NodeState, "services" | "keyed">,
  matches: Matches,
  max: number,
): { readonly found: readonly FoundValue[]; readonly more: boolean } {
  const found: FoundValue[] = [];
  const seen = new Set<object>();
  const queue: Visit[] = [];
  const enter = (value: object, container: Visit | undefined, step: string): void => {
    if (seen.has(value)) return;
    seen.add(value);
    queue.push({ value, container, step, service: container?.service ?? step });
  };
  for (const [name, service] of allServices(state)) {
    if (matches(name)) found.push({ path: name, service: name, text: shortly(service) });
    enter(service, undefined, name);
  }
  for (let at = 0; at < queue.length && found.length <= max; at++) {
    const visit = queue[at]!;
    const isOfNode = isInternal(visit.value);
    for (const [key, value] of containerContents(visit.value).each()) {
      if (found.length > max) break;
      if (isOfNode && !dataFields.has(key)) continue;
      const name = typeof key === "object" ? key.key : key;
      // The index of an array item is not searched.
      const isNamed = typeof key !== "number" && matches(name);
      if (isNamed || matches(value)) {
        const within = !isNamed && typeof key === "string" ? { within: shortly(visit.value) } : {};
        found.push({ path: pathOf(visit) + stepOf(key), service: visit.service, text: shortly(value), ...within });
      }
      if (typeof value === "object" && value !== null) enter(value, visit, stepOf(key));
    }
  }
  return { found: found.slice(0, max), more: found.length > max };
}

export function searchKey({ name, service }: KeyContent, matches: Matches, max: number): readonly FoundValue[] {
  return searchState({ services: new Map([[name, service]]) }, matches, max).found;
}

/** Like `searchState`, and then searches sleeping keys for up to `maxMs`. `more` is also true if some of them are left. */
export function searchWithSleepers(
  { state, keys }: KernelView,
  matches: Matches,
  max: number,
  maxMs: number,
): ReturnType<typeof searchState> {
  const awake = searchState(state, matches, max);
  if (awake.more) return awake;
  const found = [...awake.found];
  const endMs = performance.now() + maxMs;
  for (const key of keys.asleep.after("")) {
    found.push(...searchKey(key.read(), matches, max + 1));
    if (found.length > max || performance.now() > endMs) return { found: found.slice(0, max), more: true };
  }
  return { found, more: false };
}

type Key = ContainerContents extends { each(): Iterable<readonly [infer K, unknown]> } ? K : never;

/** Unlike `keyText`, this does not shorten long keys, because `inspect` must be able to follow the path. */
function stepOf(key: Key): string {
  if (typeof key === "string") return fieldText(key);
  if (typeof key === "number") return `[${key}]`;
  return `[${typeof key.key === "string" ? JSON.stringify(key.key) : keyText(key.key)}]`;
}

function pathOf(visit: Visit): string {
  const steps: string[] = [];
  for (let at: Visit | undefined = visit; at !== undefined; at = at.container) steps.push(at.step);
  return steps.reverse().join("");
}

function shortly(value: unknown): string {
  const formatObject = (object: object) => (isInternal(object) ? `[${classNameOf(object)}]` : undefined);
  const text = printView(viewOf(value, { ...brief, items: 10, formatObject }), "", Infinity);
  return text.length > 200 ? `${text.slice(0, 200)}…` : text;
}
