/** Describes the changes that one turn made in the system's tables, each with the service that it concerns. */
import { pending } from "../../async/durable-promise.ts";
import { operation } from "../../heap/changes/keyed-changes.ts";
import { bufferedRequest, type VisitedKeys } from "./describe-visits.ts";
import { span } from "../../base/span.ts";
import { decodeAnswer } from "../../turn/state/kept-answers.ts";
import {
  type DeadLetter,
  DeferredState,
  EffectState,
  EventState,
  KeyState,
  type NodeState,
  ReplyState,
  SessionState,
  TimerState,
  type LocalMessage,
  type RequestMessage,
} from "../../turn/state/node-state.ts";
import { handlerInFingerprint, serviceInFingerprint } from "../../turn/state/request-keys.ts";
import { SuspendedCall, promiseOfTimer } from "../../turn/state/suspended-call.ts";
import { YieldedValues } from "../../turn/state/yielded-values.ts";
import type { PatchDescriber, EntryChange } from "../state/describe-patch.ts";
import { formatValue, formatValueList } from "../format/print-view.ts";
import { outcomeText, describePayload, requestText } from "../state/describe-payload.ts";
import { rhythmOf } from "../state/timers.ts";
import { argumentBounds, viewOf } from "../format/view.ts";
import { allSleepers, nameInSleeperKey, sleeperKey } from "../../turn/sorted/sleeper-format.ts";
import { splitHandler } from "../../base/service-key.ts";
import { isUpkeep, keyToWake } from "../../turn/running/upkeep-messages.ts";
import { serviceOfLetter } from "../state/work-filter.ts";
import { CallDescriber, type TableChange } from "./describe-calls.ts";
import { objectsOfPeerCalls } from "../../turn/state/peer-tables.ts";

/** The input of a turn in words, with the services that these words name. */
export interface InputWords {
  readonly text: string;
  readonly services?: readonly (string | undefined)[];
}

/** `handlers` are texts such as `bank.add`. Names of services may have dots, names of methods do not. */
export function inputFor(text: string, ...handlers: string[]): InputWords {
  return { text, services: handlers.map((handler) => /^([\w.-]+)\.[^.]+$/.exec(handler)?.[1]) };
}

type Entries = readonly EntryChange[] | undefined;

/** The keys whose entries have only moved to the end of the table, as an idempotency key does with a late answer. */
function movedKeys(table: Map<unknown, unknown>, entries: Entries): ReadonlySet<unknown> {
  const deleted = (entries ?? []).filter(({ kind }) => kind === operation.delete);
  return new Set(
    deleted.filter(({ key, before }) => Map.prototype.get.call(table, key) === before).map(({ key }) => key),
  );
}

/** Describes an entry that came into one of the system's tables, or left it. */
type DescribeEntry = (what: "new" | "gone", key: unknown, value: any, isReplaced?: boolean) => void;

/** The labels of executor/operator-turns.ts whose turns could be mistaken for those of an outcome or a timer. */
const operatorLabel = /^(cancel a call|cancel a timer|drop an effect|retry an effect)(?: (.+))?$/;

interface TurnFacts {
  readonly now: number;
  readonly label: string | undefined;
  /** The last ID and the table of erasures before the turn. */
  readonly lastId: number;
  readonly erasing: object | undefined;
  /** The keys that the turn has removed from the sorted files. */
  readonly takenKeys: ReadonlySet<string>;
  readonly visited: VisitedKeys;
}

export class SystemDescriber {
  readonly kept: TableChange[] = [];
  /** The services that this turn has created, by name. */
  readonly born = new Map<string, object>();
  input: InputWords | undefined;
  /** The request, if it had an idempotency key. */
  keyed: InputWords | undefined;
  /** The first request that the turn has removed from the node's messages to itself. */
  ownRequest: InputWords | undefined;
  /** The calls and effects whose replies the turn has removed. */
  readonly endedWaits: TableChange[] = [];
  readonly calls: CallDescriber;
  /** What an operator has done in this turn to a call, a timer or an effect. */
  readonly action: string | undefined;
  /** The key of the effect that an operator has retried. */
  readonly #retriedKey: string | undefined;
  /** The sleeping keys whose entries in the write buffer have changed. */
  readonly #rewritten = new Set<string>();
  readonly #paths: PatchDescriber["paths"];
  readonly #state: NodeState;
  readonly #turn: TurnFacts;
  #bookkeeping: ReadonlySet<unknown> | undefined;
  /** These objects only index calls and dead letters, which are described themselves. */
  #peerCalls: ReadonlySet<unknown> | undefined;

  readonly #tables: ReadonlyMap<object, DescribeEntry>;

  /** The keys that wake in this turn. Their timers, calls, rows and idempotency keys only move into the heap. */
  readonly #woken: ReadonlySet<string>;

  constructor(paths: PatchDescriber["paths"], state: NodeState, turn: TurnFacts) {
    const { label = "", takenKeys, visited } = turn;
    [, this.action, this.#retriedKey] = operatorLabel.exec(label) ?? [];
    this.calls = new CallDescriber(paths, state, (text, service) => this.#keep(text, service));
    this.#woken = new Set([...takenKeys].filter((name) => state.keyed!.has(name) && !visited.names.has(name)));
    for (const name of takenKeys) {
      if (state.sorted!.buffer?.entries.has(sleeperKey(name)) === true) continue;
      this.#keep(`service ${name} ${state.keyed!.has(name) ? "wakes" : "ended"}`, name);
    }
    this.#paths = paths;
    this.#state = state;
    this.#turn = turn;
    this.#tables = this.#tablesOf(state);
  }

  /** Describes a change of one of the system's own objects. Returns false for an object of the program. */
  take(object: object, entries: Entries, before: unknown): boolean {
    const state = this.#state;
    if (object === state) return this.#root(before as Map<string, unknown>);
    if (object instanceof TimerState) return this.#timerMoved(object, before as Map<string, unknown>);
    if (object instanceof ReplyState) return this.#reply(object, before as Map<string, unknown>);
    if (object instanceof EffectState && object.yielded !== undefined)
      return this.#yielded(object, before as Map<string, unknown>);
    if (object instanceof YieldedValues) return true;
    if (object instanceof KeyState || object instanceof SessionState || object instanceof DeferredState)
      return this.#answered(object);
    if (this.calls.take(object, before as Map<string, unknown>)) return true;
    if (object === state.suspended || object === state.holds) return this.#callsEnded(entries);
    this.#peerCalls ??= new Set(objectsOfPeerCalls(state));
    if (this.#peerCalls.has(object)) return true;
    if (object === state.sorted?.buffer?.entries) return this.#buffered(entries);
    this.#bookkeeping ??= new Set(bookkeepingOf(state));
    if (this.#bookkeeping.has(object)) return true;
    if (this.#woken.size > 0 && object === state.keys) return true;
    if (this.#keyTables(object, entries, before)) return true;
    const report = entries === undefined ? undefined : this.#tables.get(object);
    if (report === undefined) return this.#tables.has(object);
    const hasServices = object === state.services || object === state.keyed;
    const moved = object === state.keys ? movedKeys(state.keys, entries) : undefined;
    for (const { kind, key, had, before: was } of entries!) {
      if (moved?.has(key) === true || this.#turn.visited.earlierWork.get(object)?.has(key) === true) continue;
      const value = kind === operation.set ? Map.prototype.get.call(object as Map<unknown, unknown>, key) : was;
      // An entry may come and go in one turn, as the timers and calls of a sleeping key do when it is erased.
      if (value === undefined && !hasServices) continue;
      if (kind === operation.set && this.#hasOnlyWoken(key, value)) continue;
      // A key that is born into the cache leaves the table in its first turn.
      const born =
        object === state.keyed && value === undefined ? this.#turn.visited.findBorn(key as string) : undefined;
      if (born !== undefined) {
        report("new", key, born, false);
        // The loader does not know this copy, and would never drop it as garbage.
        this.#paths.forget(born);
      } else if (kind === operation.delete) report("gone", key, value);
      else if (kind === operation.set) report("new", key, value, had);
    }
    return true;
  }

  /** Call it after `take`, to add what no table shows. */
  finish(events: readonly EventState[]): void {
    // The letter of a call that nobody awaits may not name its service, but the turn has continued that call.
    const [continued] = this.calls.services;
    for (const [at, line] of this.kept.entries())
      if (continued !== undefined && line.service === undefined && line.text.startsWith("dead letter "))
        this.kept[at] = { ...line, service: continued };
    const mayBeOlder = this.#turn.takenKeys.size > 0;
    for (const { promise, outcome, at, what } of events)
      if (promise?.state === pending && outcome === null && (at === this.#turn.now || !mayBeOlder))
        this.calls.waits(promise, what);
    const retried = this.#state.effects.get(this.#retriedKey ?? "");
    if (retried !== undefined) this.#keep(`${effectText(retried)} is tried again`, retried.service);
    if (this.action === "cancel a timer")
      for (const name of new Set([...this.#turn.takenKeys, ...this.#rewritten]))
        this.#keep(`a timer of ${name} is cancelled while the key sleeps`, name);
    if (this.action === "cancel a call")
      for (const name of this.calls.services) this.#keep(`an operator cancels a call of ${name}`, name);
  }

  /** Whether a new entry of a table is older work of a key that wakes. */
  #hasOnlyWoken(key: unknown, value: unknown): boolean {
    const id = value instanceof EffectState ? value.call : key;
    return this.#woken.size > 0 && typeof id === "number" && id <= this.#turn.lastId;
  }

  #buffered(entries: Entries): boolean {
    for (const { kind, key } of entries ?? []) {
      if ((key as string).startsWith(allSleepers.from)) this.#rewritten.add(nameInSleeperKey(key as string));
      const request = kind === operation.set ? bufferedRequest(this.#state, key as string) : undefined;
      if (request !== undefined) this.#tables.get(this.#state.keys)!("new", request.key, request.known);
    }
    return true;
  }

  /** Describes a change in the tables of kinds, lists and erasures. Returns false for any other object. */
  #keyTables(object: object, entries: Entries, before: unknown): boolean {
    const { kinds, lists, ended, erasing } = this.#state;
    // The last turn of an erasure removes the table of erasures from the state.
    if ([kinds, lists, ended, erasing, this.#turn.erasing].includes(object)) return true;
    for (const [id, list] of lists ?? []) {
      if (object === list) {
        const wasRebuilding = (before as Map<string, unknown>).get("rebuild") !== undefined;
        if (wasRebuilding !== (list.rebuild !== undefined))
          this.#keep(list.rebuild ? `list ${id} is rebuilt, because ${list.rebuild.reason}` : `list ${id} is complete`);
        return true;
      }
      const copies = [...(list.copies?.values() ?? [])];
      if (object === list.rows || copies.some(({ rows }) => rows === object)) {
        for (const { kind, key } of entries ?? [])
          if (!this.#woken.has(key as string))
            this.#keep(`list ${id}: rows of ${key} ${kind === operation.delete ? "removed" : "written"}`, String(key));
        return true;
      }
      const moves = [list.movedOwners, list.movedGroups, list.movedGroups?.generations, list.lastSort];
      const cursors = [list.rebuild, list.rebuild?.ahead, list.comparison, list.comparison?.ahead];
      if ([...cursors, ...moves, list.missing, list.copies, ...copies].includes(object as never)) return true;
    }
    return false;
  }

  #tablesOf(state: NodeState): ReadonlyMap<object, DescribeEntry> {
    const { services, keyed = new Map(), timers, calls, local, deferred, effects, keys, sessions, dead } = state;
    return new Map<object, DescribeEntry>([
      [services, (what, key, service?: object) => this.#service(what, String(key), service, "removed")],
      [keyed, (what, key, service: object) => this.#key(what, String(key), service)],
      [timers, (what, _, timer: TimerState) => this.#timer(what, timer)],
      [calls, (what, _, reply: ReplyState) => this.#call(what, reply)],
      [local, (what, _, message: LocalMessage) => this.#local(what, message)],
      [deferred, (what, _, request: RequestMessage) => this.#deferred(what, request)],
      [effects, (what, _, effect: EffectState) => this.#effect(what, effect)],
      [keys, (what, key, entry: KeyState, isReplaced) => this.#request(what, keyName(key), entry, isReplaced)],
      [sessions, (what, key) => what === "gone" && this.#keep(`session ${String(key)} forgotten`)],
      [dead, (what, key, letter: DeadLetter) => this.#letter(what, String(key), letter)],
    ]);
  }

  /** `service` is undefined if the same turn has removed it again. */
  #service(what: "new" | "gone", name: string, service: object | undefined, end: "removed" | "ended"): void {
    if (what === "new" && service !== undefined) this.born.set(name, service);
    this.#keep(`service ${name} ${what === "new" ? "born" : end}`, name);
  }

  #key(what: "new" | "gone", name: string, service: object): void {
    if (what === "new") this.#paths.name(service, name);
    if (!this.#turn.takenKeys.has(name)) this.#service(what, name, service, "ended");
  }

  #request(what: "new" | "gone", key: string, { fingerprint, at }: KeyState, isReplaced = false): void {
    const handler = handlerInFingerprint(fingerprint);
    if (what === "gone") this.#keep(`${key} forgotten`);
    else if (handler !== undefined)
      this.keyed = {
        text: `request ${handler} with ${key}`,
        services: [serviceInFingerprint(this.#state, fingerprint)],
      };
    // The entry of an erasing request is a tombstone from its own turn on, and no longer names the handler.
    else if (!isReplaced && at === this.#turn.now) this.keyed = { text: `request with ${key}` };
    else this.#keep(`${key} belonged to an erased service`);
  }

  #letter(what: "new" | "gone", id: string, letter: DeadLetter): void {
    const text = what === "new" ? `dead letter ${id}: ${letterText(letter)}` : `dead letter ${id} gone`;
    this.#keep(text, serviceOfLetter(letter, this.#state));
  }

  #callsEnded(entries: Entries): boolean {
    for (const { kind, key } of entries ?? [])
      if (kind === operation.delete && key instanceof SuspendedCall)
        this.#keep(`${key.what} ends`, splitHandler(key.what).service);
    return true;
  }

  #keep(text: string, service?: string, more?: Pick<TableChange, "args" | "isSent">): void {
    this.kept.push({ text, ...(service === undefined ? {} : { service }), ...more });
  }

  #root(before: Map<string, unknown>): boolean {
    const from = before.get("version");
    if (from !== this.#state.version)
      this.input = { text: `upgrade from version ${String(from)} to ${this.#state.version}` };
    return true;
  }

  #nameOf(service: object | null): string {
    return service === null ? "?" : this.#paths.of(service);
  }

  #timer(what: "new" | "gone", timer: TimerState): void {
    const promise = promiseOfTimer(timer);
    if (promise !== undefined) {
      if (what === "new") this.calls.waits(promise, span(timer.dueAt - this.#turn.now));
      else if (timer.dueAt <= this.#turn.now) this.input ??= { text: "timer of a call that waited" };
      return;
    }
    const name = this.#nameOf(timer.service);
    const method = `${name}.${timer.method}`;
    if (what === "new") {
      const { periodMs, timetable } = timer;
      const period = periodMs > 0 ? `, then ${rhythmOf({ periodMs, ...timetable })}` : "";
      this.#keep(
        `timer ${method}(${formatValueList(timer.args)}) due in ${span(timer.dueAt - this.#turn.now)}${period}`,
        name,
      );
    } else if (timer.dueAt <= this.#turn.now && this.action === undefined)
      this.input ??= { text: `timer ${method}`, services: [name] };
    else this.#keep(`timer ${method} cancelled`, name);
  }

  #timerMoved(timer: TimerState, before: Map<string, unknown>): boolean {
    const name = this.#nameOf(timer.service);
    if ((before.get("dueAt") as number) <= this.#turn.now)
      this.input ??= { text: `timer ${name}.${timer.method}`, services: [name] };
    this.#keep(`timer ${name}.${timer.method} due again in ${span(timer.dueAt - this.#turn.now)}`, name);
    return true;
  }

  #call(what: "new" | "gone", reply: ReplyState): void {
    const name = this.#nameOf(reply.service);
    const service = this.calls.serviceOf(reply.service ?? reply.promise?.owner);
    if (what === "gone") this.endedWaits.push({ text: `the wait for ${reply.what} ends`, ...(service && { service }) });
    if (reply.promise !== undefined) {
      if (what === "gone")
        this.input = { text: `outcome of ${reply.what} for a call that waited`, services: [service] };
      else if (reply instanceof EventState && reply.outcome !== null)
        this.#keep(`an event happens: ${outcomeText(reply.outcome)}`, service ?? this.calls.serviceOf(reply));
      else this.calls.waits(reply.promise, reply.what);
    } else if (what === "new")
      this.#keep(
        reply.service === null
          ? `the answer of ${reply.what} will be forwarded`
          : `${name}.${reply.method} waits for ${reply.what}`,
        name,
      );
    else if (reply.service === null) this.input = inputFor(`outcome of ${reply.what}`, reply.what);
    else {
      const callback = `${name}.${reply.method}`;
      this.input = inputFor(`outcome of ${reply.what} for ${callback}`, reply.what, callback);
    }
  }

  #reply(reply: ReplyState, before: Map<string, unknown>): boolean {
    if (before.get("outcome") === null && reply.outcome !== null)
      this.input ??= { text: `outcome of ${reply.what}, kept for later`, services: [this.calls.serviceOf(reply)] };
    return true;
  }

  #local(what: "new" | "gone", message: LocalMessage): void {
    const text = "request" in message ? requestText(message.request) : `outcome of call ${message.call}`;
    const request = "request" in message ? message.request : undefined;
    const service = request && (keyToWake(request) ?? request.service);
    if (what === "new") {
      const sent =
        request && !isUpkeep(request) && ({ args: viewOf(request.args, argumentBounds), isSent: true } as const);
      this.#keep(`to itself: ${text}`, service, sent || {});
    } else if (request !== undefined) {
      this.ownRequest ??= { text: `own message ${text}`, services: [service] };
      this.input ??= this.ownRequest;
    } else this.input ??= { text: `${text}, which nobody waits for` };
  }

  #deferred(what: "new" | "gone", request: RequestMessage): void {
    if (what === "new") this.#keep(`deferred: ${requestText(request)}`, request.service);
    else this.input ??= { text: `deferred message ${requestText(request)}`, services: [request.service] };
  }

  #effect(what: "new" | "gone", effect: EffectState): void {
    const { name, args, service } = effect;
    if (what === "new") this.#keep(effectText(effect), service, { args: viewOf(args, argumentBounds) });
    else if (this.action !== undefined) this.#keep(`${effectText(effect)} is dropped`, service);
    else this.input ??= { text: `outcome of outside ${name}`, services: [service] };
  }

  #yielded({ name, service, yielded, last }: EffectState, before: Map<string, unknown>): boolean {
    if (before.get("yielded") !== yielded)
      this.#keep(`outside ${name} has yielded value ${yielded}: ${formatValue(last)}`, service);
    return true;
  }

  #answered(object: KeyState | SessionState | DeferredState): boolean {
    if (object instanceof KeyState && object.outcome !== null && typeof object.answer !== "number")
      this.#keep(
        `a request with an idempotency key is answered: ${outcomeText(object.answer === undefined ? object.outcome : decodeAnswer(object.answer))}`,
      );
    if (object instanceof DeferredState && object.settled)
      this.#keep("a deferred reply is settled", this.calls.serviceOf(object.owner ?? object));
    return true;
  }
}

/** The objects whose changes are no changes of the data. */
function bookkeepingOf({ outline, fences, sorted, sleep, idempotency, answers, refused }: NodeState): unknown[] {
  const valuesOf = (table: Map<unknown, unknown> | undefined) => (table ? Map.prototype.values.call(table) : []);
  return [
    // The outline describes the code, and the fences describe clients.
    [outline, fences],
    [idempotency, idempotency?.answerFiles, ...(idempotency?.periods ?? [])],
    [sorted, sorted?.deleted, sorted?.buffer],
    [sleep, sleep?.counts, sleep?.pass, sleep?.eras, sleep?.shared?.objects, sleep?.shared?.holders],
    // These only count dead letters and stored answers, which are described themselves.
    [refused, ...valuesOf(refused), answers, answers?.files, ...valuesOf(answers?.files)],
  ].flat();
}

function effectText({ name, args }: EffectState): string {
  return `outside ${name}(${formatValueList(args)})`;
}

function letterText({ input, error }: DeadLetter): string {
  const first = error.split("\n", 1)[0]!;
  return input.kind === "undelivered" ? `${first}, for ${input.node}: ${describePayload(input.payload).text}` : first;
}

/** Idempotency keys of clients and request numbers of sessions share one table (turn/state/request-keys.ts). */
function keyName(key: unknown): string {
  const text = String(key);
  const [, user, given] = /^u ("(?:[^"\\]|\\.)*") (.*)$/s.exec(text) ?? [];
  if (given !== undefined) return `idempotency key ${JSON.stringify(given)} of ${user}`;
  return `${text.startsWith("k ") ? "idempotency key" : "session key"} ${JSON.stringify(text.slice(2))}`;
}
