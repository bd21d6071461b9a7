/**
 * An index in memory from the name of a key to its entries in the node's tables: timers, calls, effects, messages and dead letters.
 * With it, ending or erasing a key costs what the key has, and not what the node has.
 */
import { upkeepService } from "../../base/service-key.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { EndedKey } from "../state/key-tables.ts";
import type {
  DeadLetter,
  EffectState,
  KeyState,
  LocalMessage,
  NodeState,
  ReplyState,
  RequestMessage,
  TimerState,
  WorkTables,
} from "../state/node-state.ts";
import { serviceInFingerprint } from "../state/request-keys.ts";
import { nameOfService } from "../state/service-table.ts";
import type { SuspendedCall } from "../state/suspended-call.ts";
import type { TableWatcher } from "../state/table-watcher.ts";
import { WorkTable } from "./work-table.ts";
import { keyNamed, keyOfWork, type Work, reachableFrom } from "./key-of-work.ts";

type AnyTable = Pick<WorkTable<unknown, unknown>, "watch" | "addUncommitted" | "forgetUncommitted" | "namesWith">;

export class KeyWork {
  /** Also has the periodic timers that named services have set. */
  readonly timers: WorkTable<number, TimerState>;
  readonly calls: WorkTable<number, ReplyState>;
  readonly suspended: WorkTable<SuspendedCall, SuspendedCall>;
  /** Without the last effects of erased keys (keys/life/erasing.ts). `dead` leaves out their letters. */
  readonly effects: WorkTable<string, EffectState>;
  readonly deferred: WorkTable<number, RequestMessage>;
  /** By their receiver, only the messages that a key has sent within its path, retried requests, and background work (upkeep.ts). */
  readonly local: WorkTable<number, LocalMessage>;
  readonly dead: WorkTable<number, DeadLetter>;
  readonly ended: WorkTable<object, EndedKey>;
  readonly #answers: WorkTable<string, KeyState>;
  /** Effects come first, because an erasure goes by this order, and they would otherwise go on in the outside world. */
  readonly #all: readonly AnyTable[];
  readonly #state: () => NodeState;
  readonly #watcher: TableWatcher;
  #hasUncommitted = false;

  constructor(state: () => NodeState, kinds: Kinds, watcher: TableWatcher) {
    const keyOf = (work: Work): string | undefined => keyOfWork(state(), kinds, work);
    // These tables can have work for a name that has no service.
    const ordered = { isOrdered: true };
    this.#state = state;
    this.#watcher = watcher;
    this.timers = new WorkTable(
      () => state().timers,
      (timer) => keyOf(timer) ?? (timer.periodMs === 0 ? undefined : nameOfService(state(), timer.service)),
    );
    this.calls = new WorkTable<number, ReplyState>(() => state().calls, keyOf);
    this.suspended = new WorkTable<SuspendedCall, SuspendedCall>(() => state().suspended, keyOf);
    this.effects = new WorkTable<string, EffectState>(() => state().effects, keyOf, ordered);
    this.deferred = new WorkTable<number, RequestMessage>(() => state().deferred, keyOf, ordered);
    this.local = new WorkTable(
      () => state().local,
      (message) => keyNamed(state(), kinds, indexedReceiver(message)),
      ordered,
    );
    this.dead = new WorkTable<number, DeadLetter>(() => state().dead, keyOf, ordered);
    this.ended = new WorkTable(
      () => state().ended,
      ({ name }) => name,
      ordered,
    );
    this.#answers = new WorkTable(
      () => state().keys,
      ({ fingerprint }) => {
        const name = serviceInFingerprint(state(), fingerprint);
        return name === undefined || state().services.has(name) ? undefined : name;
      },
      ordered,
    );
    const answers = kinds.all.size > 0 ? [this.#answers] : [];
    const { effects, deferred, local, dead, ended, timers, calls, suspended } = this;
    this.#all = [effects, deferred, local, dead, ended, timers, calls, suspended, ...answers];
  }

  /** The idempotency keys of the requests to a key. An app without kinds pays for their index only from its first erasure on. */
  answersOf(name: string): [key: string, entry: KeyState][] {
    if (this.#all.includes(this.#answers)) return this.#answers.of(name);
    this.#answers.watch(this.#watcher);
    this.#answers.addUncommitted(this.#watcher);
    const entries = this.#answers.of(name);
    this.#answers.forgetUncommitted();
    return entries;
  }

  /** Whether work of an earlier key of this name is left, which a sleeper would have to take along or stay awake for. */
  hasLeftovers(name: string): boolean {
    const { ended, effects, deferred, dead, calls } = this;
    return ended.has(name) || effects.has(name) || deferred.has(name) || dead.has(name) || calls.has(name);
  }

  /** All that a key holds. The variables of its calls and the arguments of its timers cannot be reached from its fields. */
  objectsOf(name: string, service: object): ReadonlySet<object> {
    const roots = [service];
    for (const [call] of this.suspended.of(name)) roots.push(call.promise);
    for (const [, reply] of this.calls.of(name)) roots.push(reply);
    for (const [, timer] of this.timers.of(name)) roots.push(timer);
    for (const [, letter] of this.dead.of(name)) roots.push(letter);
    return reachableFrom(this.#state(), roots, service);
  }

  /** Indexes the tables that are not indexed yet. Some are made on first use. */
  watch(): void {
    for (const table of this.#all) table.watch(this.#watcher);
  }

  /** Indexes entries that may have got a key since they were added. */
  addAgain({ timers, calls, dead }: WorkTables): void {
    for (const [id, timer] of timers) this.timers.add(id, timer);
    for (const [id, reply] of calls) this.calls.add(id, reply);
    for (const [id, letter] of dead) this.dead.add(id, letter);
  }

  /** Makes the index include what the open turn has added so far, until `forgetUncommitted`. */
  addUncommitted(): void {
    this.#hasUncommitted = true;
    for (const table of this.#all) table.addUncommitted(this.#watcher);
  }

  forgetUncommitted(): void {
    if (!this.#hasUncommitted) return;
    this.#hasUncommitted = false;
    for (const table of this.#all) table.forgetUncommitted();
  }

  /** The paths with this prefix that have effects, messages or dead letters, or have ended. A name may come several times. */
  *namesWith(prefix: string): Iterable<string> {
    for (const table of this.#all) yield* table.namesWith(prefix);
  }
}

/** The key that has sent this message to itself or within its path; undefined for any other message. */
export function senderWithin(message: LocalMessage): string | undefined {
  if (!("request" in message)) return undefined;
  const { sender } = message.request;
  return message.sentBy ?? (sender.kind === "self" ? sender.name : undefined);
}

/** Whether this is a held request from outside that an operator has retried. No other request from outside is stored as a message. */
export function isRetriedRequest(message: LocalMessage): boolean {
  return "request" in message && message.request.origin.kind === "external";
}

function indexedReceiver(message: LocalMessage): string | undefined {
  if (!("request" in message)) return undefined;
  const { service, method } = message.request;
  if (service === upkeepService) return `${service}.${method}`;
  return senderWithin(message) !== undefined || isRetriedRequest(message) ? service : undefined;
}
