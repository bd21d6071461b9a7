/**
 * An index in memory from the name of a key to its entries in the node's tables: timers, calls, effects, messages and dead letters.
 * With it, ending or erasing a key costs what the key has, and not what the node has.
 */
import { DurablePromise } from "../../async/durable-promise.ts";
import { upkeepService } from "../../base/service-key.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { TurnInput } from "../running/turn-input.ts";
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
} from "../state/node-state.ts";
import { serviceInFingerprint } from "../state/request-keys.ts";
import { lastNameOf, nameOfService } from "../state/service-table.ts";
import type { SuspendedCall } from "../state/suspended-call.ts";
import type { TableWatcher } from "../state/table-watcher.ts";
import { ownerOf } from "./promise-owners.ts";
import { WorkTable } from "./work-table.ts";

type AnyTable = Pick<WorkTable<unknown, unknown>, "watch" | "addUncommitted" | "forgetUncommitted" | "namesWith">;

export class KeyWork {
  /** Also has the timers with a name that named services have set. */
  readonly timers: WorkTable<number, TimerState>;
  readonly calls: WorkTable<number, ReplyState>;
  readonly suspended: WorkTable<SuspendedCall, SuspendedCall>;
  /** Without the last effects of erased keys (last-effects.ts). `dead` leaves out their letters. */
  readonly effects: WorkTable<string, EffectState>;
  readonly deferred: WorkTable<number, RequestMessage>;
  /** Only the messages that a key has sent to itself or within its path, by their receiver, and those for background work (upkeep.ts). */
  readonly local: WorkTable<number, LocalMessage>;
  readonly dead: WorkTable<number, DeadLetter>;
  readonly ended: WorkTable<object, EndedKey>;
  readonly #answers: WorkTable<string, KeyState>;
  /** Effects come first, because an erasure goes by this order, and they would otherwise go on in the outside world. */
  readonly #all: readonly AnyTable[];
  readonly #watcher: TableWatcher;
  #hasUncommitted = false;

  constructor(state: () => NodeState, kinds: Kinds, watcher: TableWatcher) {
    const nameOf = (service: object | undefined): string | undefined => service && lastNameOf(service);
    const ifKeyed = (name: string | undefined): string | undefined =>
      name === undefined || state().services.has(name) ? undefined : kinds.storedName(name);
    // These tables can have work for a name that has no service.
    const ordered = { isOrdered: true };
    this.#watcher = watcher;
    this.timers = new WorkTable(
      () => state().timers,
      (timer) =>
        timer.timetable?.name === undefined
          ? nameOf(ownerOfTimer(state(), timer))
          : (nameOf(timer.service) ?? nameOfService(state(), timer.service)),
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
      ({ service, isLast }) => (isLast === true ? undefined : ifKeyed(service)),
      ordered,
    );
    this.deferred = new WorkTable(
      () => state().deferred,
      ({ service }) => ifKeyed(service),
      ordered,
    );
    this.local = new WorkTable(
      () => state().local,
      (message) => ifKeyed(indexedReceiver(message)),
      ordered,
    );
    this.dead = new WorkTable(
      () => state().dead,
      (letter) =>
        effectOfLetter(letter)?.isLast === true
          ? undefined
          : (nameOf(ownerOfLetter(state(), letter.input)) ?? ifKeyed(nameOfLetter(letter))),
      ordered,
    );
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

  /** Indexes the tables that are not indexed yet. Some are made on first use. */
  watch(): void {
    for (const table of this.#all) table.watch(this.#watcher);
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

export function ownerOfTimer(state: NodeState, { service }: TimerState): object | undefined {
  return service instanceof DurablePromise ? ownerOf(state, service) : service;
}

export function ownerOfReply(state: NodeState, { service, promise }: ReplyState): object | undefined {
  return service ?? (promise && ownerOf(state, promise));
}

/** The service whose timer, continuation, waiting call or message to itself an input is for. `reply`: the one that the input settles. */
export function ownerOfInput(state: NodeState, input: TurnInput, reply: ReplyState | undefined): object | undefined {
  if (reply !== undefined) return ownerOfReply(state, reply);
  const timer = input.kind === "timer" ? state.timers.get(input.id) : undefined;
  if (timer !== undefined) return ownerOfTimer(state, timer);
  const message = input.kind === "local" ? state.local.get(input.id) : undefined;
  return message !== undefined && "request" in message ? message.target : undefined;
}

/** The service of a held call. */
export function ownerOfLetter(state: NodeState, input: unknown): object | undefined {
  const { promise } = input as { readonly promise?: DurablePromise };
  return promise && ownerOf(state, promise);
}

/** The effect that has failed while nobody waited for it; undefined for any other dead letter. */
export function effectOfLetter({ input }: DeadLetter): EffectState | undefined {
  const { kind, effect } = input as { readonly kind: string; readonly effect?: EffectState };
  return kind === "effect" ? effect : undefined;
}

/** The name of the service that a dead letter belongs to. */
export function nameOfLetter({ key, input }: DeadLetter): string | undefined {
  return key ?? serviceOfLetter(input);
}

/** The name of the service that the input of a dead letter was for, if the input says so. */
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

function indexedReceiver(message: LocalMessage): string | undefined {
  if (!("request" in message)) return undefined;
  const { service, method } = message.request;
  if (service === upkeepService) return `${service}.${method}`;
  return senderWithin(message) === undefined ? undefined : service;
}

/** `ann` of `ann.add`. Names of services may have dots, names of methods do not. */
export function serviceIn(what: string): string {
  return what.slice(0, Math.max(0, what.lastIndexOf(".")));
}
