/**
 * An index in memory from the name of a key to its entries in the node's tables: timers, calls, effects, messages and dead letters.
 * With it, ending or erasing a key costs what the key has, and not what the node has.
 */
import { DurablePromise } from "../../async/durable-promise.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { EndedKey } from "../state/key-tables.ts";
import type {
  DeadLetter,
  EffectState,
  LocalMessage,
  NodeState,
  ReplyState,
  RequestMessage,
  TimerState,
} from "../state/node-state.ts";
import { lastNameOf } from "../state/service-table.ts";
import type { SuspendedCall } from "../state/suspended-call.ts";
import type { WatchedTable, TableIndex, TableWatcher } from "../state/table-watcher.ts";
import { ownerOf } from "./promise-owners.ts";
import type { TurnInput } from "../running/turn-input.ts";

/** The entries of one table, by the name of their key. It may also have entries of undone turns, so `of` checks each against the table. */
class WorkTable<K, V> implements TableIndex<K, V> {
  /** Most keys have one entry, which needs no Set. No table has Sets as its keys. */
  readonly #byName = new Map<string, K | Set<K>>();
  readonly #table: () => WatchedTable<K, V> | undefined;
  readonly #nameOf: (value: V) => string | undefined;

  constructor(table: () => WatchedTable<K, V> | undefined, nameOf: (value: V) => string | undefined) {
    this.#table = table;
    this.#nameOf = nameOf;
  }

  add(key: K, value: V): void {
    const name = this.#nameOf(value);
    if (name === undefined) return;
    const known = this.#byName.get(name);
    if (known instanceof Set) known.add(key);
    else if (known === undefined) this.#byName.set(name, key);
    else if (known !== key) this.#byName.set(name, new Set([known, key]));
  }

  remove(key: K, value: V): void {
    const name = this.#nameOf(value);
    if (name === undefined) return;
    const known = this.#byName.get(name);
    if (known instanceof Set) known.delete(key);
    if (known === key || (known instanceof Set && known.size === 0)) this.#byName.delete(name);
  }

  /** The entries of a key that are in the table now. */
  of(name: string): [key: K, value: V][] {
    const known = this.#byName.get(name);
    if (known === undefined) return [];
    const entries: [K, V][] = [];
    for (const key of known instanceof Set ? known : [known]) {
      const value = this.#get(key);
      if (value !== undefined && this.#nameOf(value) === name) entries.push([key, value]);
    }
    return entries;
  }

  #get(key: K): V | undefined {
    const table = this.#table();
    if (table instanceof Set) return table.has(key) ? (key as unknown as V) : undefined;
    return (table as ReadonlyMap<K, V> | undefined)?.get(key);
  }

  names(): Iterable<string> {
    return this.#byName.keys();
  }

  watch(watcher: TableWatcher): void {
    const table = this.#table();
    if (table !== undefined && watcher.indexOf(table) === undefined) watcher.watch(table, this);
  }

  /** Adds the entries that the open turn has made. */
  addNew(watcher: TableWatcher): void {
    const table = this.#table();
    for (const key of table === undefined ? [] : watcher.changedKeys(table)) {
      const value = this.#get(key);
      if (value !== undefined) this.add(key, value);
    }
  }
}

export class KeyWork {
  readonly timers: WorkTable<number, TimerState>;
  readonly calls: WorkTable<number, ReplyState>;
  readonly suspended: WorkTable<SuspendedCall, SuspendedCall>;
  readonly effects: WorkTable<string, EffectState>;
  readonly deferred: WorkTable<number, RequestMessage>;
  /** Only the messages that a key has sent to itself, or within its path. */
  readonly local: WorkTable<number, LocalMessage>;
  readonly dead: WorkTable<number, DeadLetter>;
  readonly ended: WorkTable<object, EndedKey>;
  readonly #all: readonly Pick<WorkTable<unknown, unknown>, "watch" | "addNew">[];
  readonly #watcher: TableWatcher;

  constructor(state: () => NodeState, kinds: Kinds, watcher: TableWatcher) {
    const nameOf = (service: object | undefined): string | undefined => service && lastNameOf(service);
    const ifKeyed = (name: string | undefined): string | undefined =>
      name === undefined || state().services.has(name) ? undefined : kinds.storedName(name);
    this.#watcher = watcher;
    this.timers = new WorkTable(
      () => state().timers,
      (timer) => nameOf(ownerOfTimer(state(), timer)),
    );
    this.calls = new WorkTable(
      () => state().calls,
      (reply) => nameOf(ownerOfReply(state(), reply)),
    );
    this.suspended = new WorkTable(
      () => state().suspended,
      ({ what }) => ifKeyed(serviceIn(what)),
    );
    this.effects = new WorkTable(
      () => state().effects,
      ({ service }) => ifKeyed(service),
    );
    this.deferred = new WorkTable(
      () => state().deferred,
      ({ service }) => ifKeyed(service),
    );
    this.local = new WorkTable(
      () => state().local,
      (message) => ifKeyed(receiverWithin(message)),
    );
    this.dead = new WorkTable(
      () => state().dead,
      ({ input }) => nameOf(ownerOfLetter(state(), input)) ?? ifKeyed(serviceOfLetter(input)),
    );
    this.ended = new WorkTable(
      () => state().ended,
      ({ name }) => name,
    );
    this.#all = [
      this.timers,
      this.calls,
      this.suspended,
      this.effects,
      this.deferred,
      this.local,
      this.dead,
      this.ended,
    ];
  }

  /** Indexes the tables that are not indexed yet. Some are made on first use. */
  watch(): void {
    for (const table of this.#all) table.watch(this.#watcher);
  }

  /** Call it before the entries of a key are read at the end of a turn. */
  addNew(): void {
    for (const table of this.#all) table.addNew(this.#watcher);
  }

  /** The names with this prefix that have work although they have no service. Timers and calls of such a name belong to an ended key. */
  orphansBelow(prefix: string): string[] {
    const names = new Set<string>();
    for (const table of [this.effects, this.deferred, this.local, this.dead, this.ended])
      for (const name of table.names()) if (name.startsWith(prefix)) names.add(name);
    return [...names].sort();
  }
}

export function ownerOfTimer(state: NodeState, { service }: TimerState): object | undefined {
  return service instanceof DurablePromise ? ownerOf(state, service) : service;
}

export function ownerOfReply(state: NodeState, { service, promise }: ReplyState): object | undefined {
  return service ?? (promise && ownerOf(state, promise));
}

/** The keyed service whose continuation, waiting call or message to itself an input is for. `reply` and `awaited`: what the input settles. */
export function ownerOfInput(
  state: NodeState,
  input: TurnInput,
  reply: ReplyState | undefined,
  awaited: DurablePromise | undefined,
): object | undefined {
  if (awaited !== undefined) return ownerOf(state, awaited);
  const message = input.kind === "local" ? state.local.get(input.id) : undefined;
  return reply?.service ?? (message !== undefined && "request" in message ? message.target : undefined);
}

/** The service of a held call. */
export function ownerOfLetter(state: NodeState, input: unknown): object | undefined {
  const { promise } = input as { readonly promise?: DurablePromise };
  return promise && ownerOf(state, promise);
}

/** The name of the service that the input of a dead letter was for. */
export function serviceOfLetter(input: unknown): string | undefined {
  const { kind, service, what, effect } = input as {
    readonly kind: string;
    readonly service?: string;
    readonly what?: string;
    readonly effect?: EffectState;
  };
  return service ?? effect?.service ?? (kind === "call" ? serviceIn(what!) : undefined);
}

/** The key that has sent this message to itself or within its path; undefined for any other message. */
export function senderWithin(message: LocalMessage): string | undefined {
  if (!("request" in message)) return undefined;
  const { sender } = message.request;
  return message.sentBy ?? (sender.kind === "self" ? sender.name : undefined);
}

function receiverWithin(message: LocalMessage): string | undefined {
  return "request" in message && senderWithin(message) !== undefined ? message.request.service : undefined;
}

/** `ann` of `ann.add`. Names of services may have dots, names of methods do not. */
export function serviceIn(what: string): string {
  return what.slice(0, Math.max(0, what.lastIndexOf(".")));
}
