/** Reads one key for the view, from the heap or from its image. A copy of a sleeper is not added to the node's state, so no key wakes. */
import { Reader } from "../../codec/reader.ts";
import { type FieldFilter, type StoredSubgraph, watchSubgraph } from "../../heap/loading/subgraph-reader.ts";
import { callsOfKey, findCallOfKey, withWorkOf, type WorkIndex } from "../sleep/sleeper-operations.ts";
import { workTablesOf } from "../sleep/sleeper-work.ts";
import { isFrameTag } from "../../turn/sorted/code-tags.ts";
import { type Sleeper, workTag, lettersOfSleeper } from "../../turn/sorted/sleeper-format.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { noteKeyed } from "../../turn/state/service-table.ts";
import { nameOfLetter, serviceOfWork, keyOfWork, reachableFrom, type Work } from "../../turn/work/key-of-work.ts";
import type { FoundKey, FoundSleeper, KeyContent, KeyReadOptions, WorkOfKey, WorkSort } from "./key-view.ts";
import { ExclusiveLock } from "../../turn/running/exclusive.ts";
import type { KeyWork } from "../../turn/work/key-work.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { KeySource } from "../life/key-indexes.ts";

export class AwakeKey implements FoundKey {
  readonly name: string;
  readonly storedBytes = 0;
  readonly storedVersion = undefined;
  readonly #state: NodeState;
  readonly #service: object;
  readonly #index: WorkIndex | undefined;

  constructor(state: NodeState, name: string, service: object, index?: WorkIndex) {
    this.#index = index;
    this.#state = state;
    this.name = name;
    this.#service = service;
  }

  read(): KeyContent {
    return contentOf(this.#state, this.name, this.#service, undefined, this.#index);
  }

  readService(): object {
    return this.#service;
  }
}

const noEntries = new Map<never, never>();

export class SleepingKey implements FoundSleeper {
  readonly name: string;
  readonly storedBytes: number;
  readonly storedVersion: number;
  readonly #source: KeySource;
  readonly #sleeper: Sleeper;

  constructor(source: KeySource, sleeper: Sleeper) {
    this.#source = source;
    this.#sleeper = sleeper;
    this.name = sleeper.name;
    this.storedBytes = sleeper.image.length;
    this.storedVersion = sleeper.version;
  }

  hasWork(sorts: readonly WorkSort[]): boolean {
    const { tags } = this.#sleeper;
    if (sorts.some((sort) => tags.includes(workTag[sort]))) return true;
    // Release 0.4.0 has not tagged the jobs that await an event, but it has tagged their functions.
    return sorts.includes("unawaitedCall") && tags.some(isFrameTag);
  }

  #load(): StoredSubgraph {
    const { sleepers } = this.#source;
    const subgraph = sleepers.load(this.#sleeper, { decodes: true });
    const outdated = sleepers.findOutdated(this.#sleeper, subgraph);
    if (outdated?.areUniform === true) outdated.bringUpToDate();
    return subgraph;
  }

  /** Undefined if the whole key is needed. Whether an outdated object gets its new fields depends on all the others. */
  #loadFields(filter: FieldFilter): StoredSubgraph | undefined {
    const { sleepers } = this.#source;
    const subgraph = sleepers.subgraphs.readFields(new Reader(this.#sleeper.image), filter, this.name);
    return subgraph !== undefined && sleepers.findOutdated(this.#sleeper, subgraph) === undefined
      ? subgraph
      : undefined;
  }

  readService(filter?: FieldFilter): object {
    const projected = filter && this.#loadFields(filter);
    return (projected ?? this.#load()).roots[0]!;
  }

  read({ isMeasured = false }: KeyReadOptions = {}): KeyContent {
    const { state } = this.#source;
    const subgraph = this.#load();
    if (isMeasured) watchSubgraph(subgraph);
    const service = subgraph.roots[0]!;
    noteKeyed(service, this.name);
    const lock = subgraph.roots.find((root) => root instanceof ExclusiveLock);
    const own: NodeState = {
      ...state,
      ...workTablesOf(subgraph.roots, subgraph.objects),
      keyed: new Map([[this.name, service]]),
      holds: lock === undefined ? noEntries : new Map([[this.name, lock]]),
      dead: lettersOfSleeper(this.#sleeper, subgraph.roots),
      local: noEntries,
      deferred: noEntries,
    };
    return contentOf(own, this.name, service, this.#sleeper.version);
  }
}

function contentOf(
  state: NodeState,
  name: string,
  service: object,
  storedVersion: number | undefined,
  index?: WorkIndex,
): KeyContent {
  return {
    name,
    service,
    state,
    storedVersion,
    calls: () => callsOfKey(withWorkOf(state, name, index), name),
    findCall: (token) => findCallOfKey(withWorkOf(state, name, index), name, token),
  };
}

/** `node` is the node's own state, which has the messages and dead letters of sleepers too. */
export function workOfKey(node: NodeState, { name, service, state }: KeyContent): WorkOfKey {
  return {
    timers: only(state.timers, (timer) => serviceOfWork(state, timer) === service),
    calls: only(state.calls, (reply) => serviceOfWork(state, reply) === service),
    local: only(node.local, (message) => "request" in message && message.request.service === name),
    deferred: only(node.deferred, (request) => request.service === name),
    effects: only(
      state === node ? node.effects : new Map([...state.effects, ...node.effects]),
      (effect) => effect.service === name,
    ),
    dead: only(node.dead, (letter) => nameOfLetter(letter) === name),
  };
}

export interface WaitingWork {
  readonly tables: Required<Pick<NodeState, "timers" | "calls" | "suspended" | "dead" | "effects">>;
  /** All that the key and its work reach. */
  readonly objects: readonly object[];
}

/** Without an index, it scans the tables of `state`. */
export function findWaitingWork(state: NodeState, kinds: Kinds, name: string, index: KeyWork | undefined): WaitingWork {
  const ended = index?.ended.of(name) ?? [...(state.ended ?? [])].filter(([, key]) => key.name === name);
  const services = [state.keyed?.get(name), ...ended.map(([service]) => service)].filter((each) => each !== undefined);
  for (const service of services) noteKeyed(service, name);
  const isOwn = (work: Work): boolean => keyOfWork(state, kinds, work) === name;
  const tables = {
    timers: new Map(index?.timers.of(name) ?? only(state.timers, isOwn)),
    calls: new Map(index?.calls.of(name) ?? only(state.calls, isOwn)),
    dead: new Map(index?.dead.of(name) ?? only(state.dead, isOwn)),
    suspended: new Set(index?.suspended.of(name).map(([call]) => call) ?? [...(state.suspended ?? [])].filter(isOwn)),
  };
  // The reply of an effect that a handler has returned does not name its key.
  const effects = new Map(index?.effects.of(name) ?? only(state.effects, isOwn));
  for (const { call } of effects.values()) if (state.calls.has(call)) tables.calls.set(call, state.calls.get(call)!);
  const objects = services.flatMap((service) => [...reachableFrom(state, [service, tables], service)]);
  return { tables: { ...tables, effects }, objects };
}

function only<K, V>(table: ReadonlyMap<K, V>, isOwn: (value: V) => boolean): Map<K, V> {
  return new Map(table.entries().filter(([, value]) => isOwn(value)));
}
