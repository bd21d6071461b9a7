/**
 * What a start has to know about all keys and all stored work, gathered in one pass. Nearly every entry is ordinary: its service is there, and
 * has the method that it needs. The survey keeps the few others as *suspects*, and the checks and repairs of a start examine only those. A
 * process that follows a log keeps its survey up to date (advance-indexes.ts). No code of the program runs here, and the state is only read.
 */
import { DurablePromise } from "../../async/durable-promise.ts";
import { splitHandler } from "../../base/service-key.ts";
import type { AppDefinition } from "../../service/app.ts";
import { findMethod } from "../../service/service-class.ts";
import { hasSameOutline, LastOutline } from "../../turn/state/code-outline.ts";
import type { DeadLetter, EffectState, NodeState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import { indexServiceNames, nameOfService, noteKeyed } from "../../turn/state/service-table.ts";
import type { SuspendedCall } from "../../turn/state/suspended-call.ts";
import type { LoadedChanges, WatchedTable } from "../../turn/state/table-watcher.ts";
import type { KeyWork } from "../../turn/work/key-work.ts";
import { isHeldLetter, promiseOfLetter, unawaitedEffectOf } from "../../turn/work/letter-view.ts";
import { argumentsCheck, type StoredMethodCall } from "../../turn/work/outdated-arguments.ts";

const workTables = ["timers", "calls", "suspended", "dead", "effects"] as const;

export class StateSurvey {
  /** Each is a part of the state's table of that name. */
  readonly suspects = {
    timers: new Map<number, TimerState>(),
    calls: new Map<number, ReplyState>(),
    suspended: new Set<SuspendedCall>(),
    dead: new Map<number, DeadLetter>(),
    effects: new Map<string, EffectState>(),
  };
  /** The names in the heap under which the app would find no key. */
  readonly strayNames = new Set<string>();
  /** How many keys in the heap have each prototype. */
  readonly #keyCounts = new Map<object, number>();
  readonly #state: NodeState;
  readonly #app: AppDefinition;
  /** Undefined if the parameters of all methods are as before. */
  readonly #takesArguments: ((call: StoredMethodCall) => boolean) | undefined;

  constructor(state: NodeState, app: AppDefinition) {
    this.#state = state;
    this.#app = app;
    this.#takesArguments = hasSameOutline(state, app) ? undefined : argumentsCheck(app, new LastOutline(state));
    indexServiceNames(state, (name, service) => this.#addKey(name, service));
    for (const table of workTables) for (const key of state[table]?.keys() ?? []) this.#examine(table, key);
  }

  /** The prototypes of the keys in the heap. */
  get keyPrototypes(): object[] {
    return [...this.#keyCounts].filter(([, count]) => count > 0).map(([prototype]) => prototype);
  }

  /** Whether this is a service of the state that the app still has. */
  keeps(service: object): boolean {
    const name = nameOfService(this.#state, service);
    return name !== undefined && (!this.#state.services.has(name) || this.#app.factories.has(name));
  }

  /** Whether `catchUp` needs the changes of this collection. */
  reads(table: object): boolean {
    const state = this.#state;
    return table === state.keyed || table === state.ended || workTables.some((name) => state[name] === table);
  }

  /** Call it after a loaded turn, and before `work` has followed that turn. */
  catchUp(changes: LoadedChanges, work: KeyWork | undefined): void {
    const { keyed, ended } = this.#state;
    for (const [name, before] of changes.of(keyed)) {
      if (before !== undefined) this.#removeKey(name, before);
      const service = keyed!.get(name);
      if (service === undefined) continue;
      noteKeyed(service, name);
      this.#addKey(name, service);
    }
    for (const [service] of changes.of(ended)) if (ended!.has(service)) noteKeyed(service, ended!.get(service)!.name);
    for (const table of workTables) {
      const entries: WatchedTable<unknown, unknown> | undefined = this.#state[table];
      for (const [key] of changes.of(entries)) this.#examine(table, key);
      // The work that a key leaves behind is no longer ordinary.
      for (const [name] of changes.of(keyed))
        for (const [key] of work?.[table].of(name) ?? []) this.#examine(table, key);
    }
  }

  #addKey(name: string, service: object): void {
    this.#count(service, 1);
    if (!this.#app.isStoredName(name)) this.strayNames.add(name);
  }

  #removeKey(name: string, service: object): void {
    this.#count(service, -1);
    this.strayNames.delete(name);
  }

  #count(service: object, change: number): void {
    const prototype: object = Object.getPrototypeOf(service);
    this.#keyCounts.set(prototype, (this.#keyCounts.get(prototype) ?? 0) + change);
  }

  #examine(table: (typeof workTables)[number], key: unknown): void {
    if (table === "suspended") return this.#examineSuspended(key as SuspendedCall);
    const entries: ReadonlyMap<unknown, unknown> = this.#state[table];
    const entry = entries.get(key);
    const suspects: Map<unknown, unknown> = this.suspects[table];
    if (entry === undefined || this.#isOrdinary[table](entry as never)) suspects.delete(key);
    else suspects.set(key, entry);
  }

  #examineSuspended(call: SuspendedCall): void {
    const isSuspect = this.#state.suspended!.has(call) && !this.#keepsName(splitHandler(call.what).service);
    if (isSuspect) this.suspects.suspended.add(call);
    else this.suspects.suspended.delete(call);
  }

  readonly #isOrdinary = {
    timers: ({ service, method, args }: TimerState): boolean =>
      service instanceof DurablePromise
        ? this.#knowsOwner(service)
        : this.#canRun({ kind: "timer", service, method, args }),
    calls: ({ service, method, context, promise }: ReplyState): boolean =>
      this.#knowsOwner(promise) &&
      (service === null || this.#canRun({ kind: "callback", service, method, args: context! })),
    dead: (letter: DeadLetter): boolean => {
      if (isHeldLetter(letter) || promiseOfLetter(letter) !== undefined) return false;
      return this.#keepsAsker(unawaitedEffectOf(letter) ?? {});
    },
    effects: (effect: EffectState): boolean => this.#app.effects[effect.name] !== undefined && this.#keepsAsker(effect),
  };

  #keepsAsker({ service, isLast }: Pick<EffectState, "service" | "isLast">): boolean {
    return service === undefined || isLast !== undefined || this.#keepsName(service);
  }

  #keepsName(name: string): boolean {
    const { services, keyed } = this.#state;
    return services.has(name) ? this.#app.factories.has(name) : keyed?.has(name) === true;
  }

  #knowsOwner(promise: DurablePromise | undefined): boolean {
    return promise === undefined || promise.owner !== undefined || !this.#app.hasKeys;
  }

  #canRun(call: StoredMethodCall): boolean {
    const { service, method } = call;
    return this.keeps(service) && findMethod(service, method) !== undefined && this.#takesArguments?.(call) !== false;
  }
}
