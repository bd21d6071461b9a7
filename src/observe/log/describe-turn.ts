/**
 * Describes a turn of the log in words: its input, its changes and the messages it sent. A record does not repeat its
 * input, so the input is inferred, as far as possible, from the entries that the turn removed from the system's tables.
 * Changes nothing.
 */
import { DurablePromise } from "../../async/durable-promise.ts";
import { type KeyedOperation, operation } from "../../heap/changes/keyed-changes.ts";
import type { LogWatch, RecordHead } from "../../kernel/kernel-loader.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { bufferedRequest, describeVisits, type VisitedKeys } from "./describe-visits.ts";
import { span } from "../../base/span.ts";
import type { Attempt } from "../../kernel/contract/crash-note.ts";
import { decodeAnswer } from "../../turn/state/kept-answers.ts";
import {
  type DeadLetter,
  DeferredState,
  EffectState,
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
import { allServices } from "../../turn/state/service-table.ts";
import { maxDescriptionLength } from "../../turn/contract/turn-input.ts";
import { whoWaitsFor } from "../../turn/contract/who-waits.ts";
import { initialFields, PatchDescriber, rootName, type Change, type ChangedObjects } from "../state/describe-patch.ts";
import { formatValue, formatValueList } from "../format/print-view.ts";
import { outcomeText, describePayload, requestText, type PayloadDescription } from "../state/describe-payload.ts";
import { rhythmOf } from "../state/timers.ts";
import { viewOf } from "../format/view.ts";
import { allSleepers, nameInSleeperKey, sleeperKey } from "../../turn/sorted/sleeper-format.ts";

export interface TurnDescription {
  readonly turn: number;
  /** Node time, which follows the wall clock. */
  readonly atMs: number;
  /** `timer auction.close`, `message from bank`. */
  readonly input: string;
  /** The stored names of the services whose handlers `input` names. Absent if there are none. */
  readonly inputServices?: readonly string[];
  readonly changes: readonly Change[];
  /**
   * Changes in the system's tables: timers, continuations, dead letters. With the service concerned, if there is one.
   */
  readonly kept: readonly Kept[];
  readonly sent: readonly SentDescription[];
  readonly patchBytes: number;
  /** The stored names of the keys that have fallen asleep in this turn. Absent if there are none. */
  readonly asleep?: readonly string[];
  /** True if the turn changed so much that some changes were left out. Otherwise absent. */
  readonly isPart?: true;
  /** The changed objects by class. Only given if the reader has asked for a summary (`maxPerShape`). */
  readonly objects?: ReadonlyMap<string, ChangedObjects>;
}

/** The input of a turn in words, with the services that these words name. */
interface Input {
  readonly text: string;
  readonly services?: readonly (string | undefined)[];
}

/** `handlers` are texts such as `bank.add`. Names of services may have dots, names of methods do not. */
function inputFor(text: string, ...handlers: string[]): Input {
  return { text, services: handlers.map((handler) => /^([\w.-]+)\.[^.]+$/.exec(handler)?.[1]) };
}

interface Kept {
  readonly text: string;
  readonly service?: string;
}

export interface SentDescription extends PayloadDescription {
  readonly to: string;
}

type Entries = Parameters<Parameters<PatchDescriber["take"]>[0]>[1];

export class TurnDescriber extends PatchDescriber implements LogWatch {
  readonly #peers = new Map<number, string>();
  readonly #onTurn: (turn: TurnDescription) => void;
  readonly #view: Pick<KernelView, "channels" | "heap">;
  #state: NodeState | undefined;
  #erasing: object | undefined;
  /** The list of sorted files after the last turn. */
  #files: object | undefined;
  /** The keys that the present turn has taken out of the sorted files, because they wake or are erased. */
  #takenKeys = new Set<string>();

  /** `view`: of the kernel that is being loaded. It knows the channels that a snapshot introduced, which later records do not name. */
  constructor(
    view: Pick<KernelView, "channels" | "heap">,
    report: (turn: TurnDescription) => void,
    maxPerShape?: number,
  ) {
    super(maxPerShape);
    this.#view = view;
    this.#onTurn = report;
  }

  /** Learns the names and paths of all objects that exist before the first watched turn. */
  begin(root: object): void {
    this.#nameRoot(root as NodeState);
    this.paths.spread(root);
  }

  override entry(collection: object, kind: KeyedOperation, key: unknown): void {
    super.entry(collection, kind, key);
    const { deleted, buffer } = this.#state?.sorted ?? {};
    if (collection !== (kind === operation.set ? deleted : buffer?.entries)) return;
    if ((key as string).startsWith(allSleepers.from)) this.#takenKeys.add(nameInSleeperKey(key as string));
  }

  turn(head: RecordHead, root: object, now: number, patchBytes: number): void {
    for (const { index, peer } of head.peers) this.#peers.set(index, peer);
    const born = this.#state === undefined;
    if (born) this.begin(root);
    const takenKeys = this.#takenKeys;
    if (takenKeys.size > 0) this.#takenKeys = new Set();
    const files = (root as NodeState).sorted?.files;
    const listsFile = files !== this.#files && head.run === undefined;
    this.#files = files;
    if (listsFile) return this.#fileTurn(head, now, patchBytes);
    const visited = describeVisits(this.#view.heap, root as NodeState, head.earlierImages);
    for (const name of visited.names) {
      const woken = (root as NodeState).keyed!.get(name);
      if (woken !== undefined) this.paths.name(woken, name);
    }
    const system = new SystemDescriber(this.paths, root as NodeState, now, this.#erasing, takenKeys, visited);
    this.#erasing = (root as NodeState).erasing;
    const changes = this.take((object, entries, before) => system.take(object, entries, before));
    changes.push(...visited.changes);
    // A summary is about the objects that existed before the turn.
    if (!this.isSummary) for (const [name, service] of system.born) changes.push(...initialFields(name, service));
    for (const [name, service] of allServices({ services: (root as NodeState).services }))
      this.paths.name(service, name);
    const request = this.#requestOf(head, system);
    const input = born
      ? { text: "birth" }
      : withRun(head.run, request ?? system.input ?? this.#otherInput(head, system));
    const inputServices = input.services?.filter((name) => name !== undefined) ?? [];
    // A request that erases a key or cancels a call removes replies from their table, as their outcomes would.
    const dropped =
      request === undefined ? [] : system.endedWaits.map((what) => ({ text: `the wait for ${what} ends` }));
    this.#onTurn({
      turn: head.turn,
      atMs: now,
      input: input.text,
      ...(inputServices.length > 0 && { inputServices }),
      patchBytes,
      ...(this.isPart && { isPart: true }),
      ...(this.isSummary && { objects: this.changed }),
      changes: born ? this.#birth(root as NodeState) : changes,
      kept: [...system.kept, ...dropped],
      sent: head.sent.map(({ index, payload }) => ({ to: this.#peer(index), ...describePayload(payload) })),
    });
    this.isPart = false;
  }

  /** A turn that lists a new sorted file changes no data. It only moves them, so one line is enough. */
  #fileTurn({ turn, label = "sorted files change" }: RecordHead, now: number, patchBytes: number): void {
    const asleep: string[] = [];
    this.take((object, entries = []) => {
      if (object === this.#state!.keyed) for (const { key } of entries) asleep.push(key as string);
      return true;
    });
    this.isPart = false;
    const { length } = asleep;
    const input = length === 0 ? label : length === 1 ? `${asleep[0]} falls asleep` : `${length} keys fall asleep`;
    this.#onTurn({
      turn,
      atMs: now,
      input,
      patchBytes,
      changes: [],
      kept: [],
      sent: [],
      ...(length > 0 && { asleep }),
    });
  }

  /** The input of the turn, if it is known to be a request. The entries that such a turn removes are not its input. */
  #requestOf({ consumed, label }: RecordHead, { keyed, ownRequest }: SystemDescriber): Input | undefined {
    if (label === undefined) return consumed === undefined ? (keyed ?? ownRequest) : undefined;
    if (consumed === undefined) return label.startsWith("request ") ? labelledInput(label) : undefined;
    const text = `message from ${this.#peer(consumed)}: ${label}`;
    // The beginning of a name may be the name of another service.
    return label.length < maxDescriptionLength ? inputFor(text, label) : { text };
  }

  /** The input of any other turn that removed nothing from a table. */
  #otherInput({ consumed, label }: RecordHead, { keyed }: SystemDescriber): Input {
    if (consumed !== undefined) return { text: `message from ${this.#peer(consumed)}` };
    return keyed ?? labelledInput(label ?? "request");
  }

  /** The names of the node's services, as they are now. */
  get services(): string[] {
    return this.#state === undefined ? [] : Array.from(allServices(this.#state), ([name]) => name);
  }

  /** Undefined before the first turn. */
  get state(): NodeState | undefined {
    return this.#state;
  }

  #peer(index: number): string {
    return this.#peers.get(index) ?? this.#view.channels.at(index)?.peer ?? `channel ${index}`;
  }

  #nameRoot(root: NodeState): void {
    this.#state = root;
    this.#erasing = root.erasing;
    this.#files = root.sorted?.files;
    this.paths.name(root, rootName);
    for (const [name, service] of allServices(root)) this.paths.name(service, name);
  }

  #birth(root: NodeState): Change[] {
    return Array.from(allServices(root), ([name, service]) => ({
      path: name,
      service: name,
      what: "new",
      text: `${name} = ${formatValue(service)}`,
      after: viewOf(service, { depth: 3, items: 10, stringUnits: 100, total: 200 }),
    }));
  }
}

/** The keys whose entries have only moved to the end of the table, as an idempotency key does with a late answer. */
function movedKeys(table: Map<unknown, unknown>, entries: Entries): ReadonlySet<unknown> {
  const deleted = (entries ?? []).filter(({ kind }) => kind === operation.delete);
  return new Set(
    deleted.filter(({ key, before }) => Map.prototype.get.call(table, key) === before).map(({ key }) => key),
  );
}

/** Describes an entry that came into one of the system's tables, or left it. */
type DescribeEntry = (what: "new" | "gone", key: unknown, value: any, isReplaced?: boolean) => void;

/** Describes the changes that one turn made in the system's tables. */
class SystemDescriber {
  readonly kept: Kept[] = [];
  /** The services that this turn has created, by name. */
  readonly born = new Map<string, object>();
  input: Input | undefined;
  /** The request, if it had an idempotency key. */
  keyed: Input | undefined;
  /** The first request that the turn has removed from the node's messages to itself. */
  ownRequest: Input | undefined;
  /** The calls and effects whose replies the turn has removed. */
  readonly endedWaits: string[] = [];
  readonly #paths: PatchDescriber["paths"];
  readonly #state: NodeState;
  readonly #now: number;

  readonly #tables: ReadonlyMap<object, DescribeEntry>;

  /** The table of erasures before and after the turn, because the last turn of an erasure removes it from the state. */
  readonly #erasing: readonly (object | undefined)[];

  /** The keys that wake in this turn. Their timers, calls, rows and idempotency keys only move into the heap. */
  readonly #woken: ReadonlySet<string>;
  readonly #takenKeys: ReadonlySet<string>;
  readonly #visited: VisitedKeys;

  /** `takenKeys` has the keys that this turn has removed from the sorted files. */
  constructor(
    paths: PatchDescriber["paths"],
    state: NodeState,
    now: number,
    erasingBefore: object | undefined,
    takenKeys: ReadonlySet<string>,
    visited: VisitedKeys,
  ) {
    this.#woken = new Set([...takenKeys].filter((name) => state.keyed!.has(name) && !visited.names.has(name)));
    for (const name of takenKeys) {
      if (state.sorted!.buffer?.entries.has(sleeperKey(name)) === true) continue;
      this.#keep(`service ${name} ${state.keyed!.has(name) ? "wakes" : "ended"}`, name);
    }
    this.#visited = visited;
    this.#takenKeys = takenKeys;
    this.#erasing = [erasingBefore, state.erasing];
    this.#paths = paths;
    this.#state = state;
    this.#now = now;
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
    // Frames and promises are not described: the next thing a call waits for, or its end, already shows that it went on.
    if (object instanceof DurablePromise || Object.hasOwn(object, "$at")) return true;
    if (object === state.suspended || object === state.holds) return this.#callsEnded(entries);
    // The outline describes the code, so its changes are not changes of the data.
    if (object === state.outline) return true;
    const { sorted, sleep, idempotency } = state;
    if (idempotency && [idempotency, idempotency.answerFiles, ...idempotency.periods].includes(object as never))
      return true;
    if (
      sorted !== undefined &&
      [sorted, sorted.deleted, sleep, sleep?.counts, sleep?.pass, sleep?.eras].includes(object as never)
    )
      return true;
    if (object === sorted?.buffer) return true;
    if (object === sorted?.buffer?.entries) return this.#buffered(entries);
    if (sleep?.shared !== undefined && [sleep.shared.objects, sleep.shared.holders].includes(object as never))
      return true;
    if (this.#woken.size > 0 && [state.timers, state.calls, state.dead, state.keys].includes(object as never))
      return true;
    if (this.#keyTables(object, entries, before)) return true;
    // These objects only count dead letters and stored answers, which are described themselves.
    const { answers, refused } = state;
    if (refused !== undefined && [refused, ...Map.prototype.values.call(refused)].includes(object)) return true;
    if (answers !== undefined && [answers, answers.files, ...Map.prototype.values.call(answers.files)].includes(object))
      return true;
    const report = entries === undefined ? undefined : this.#tables.get(object);
    if (report === undefined) return this.#tables.has(object);
    const hasServices = object === state.services || object === state.keyed;
    const moved = object === state.keys ? movedKeys(state.keys, entries) : undefined;
    for (const { kind, key, had, before: was } of entries!) {
      if (moved?.has(key) === true || this.#visited.earlierWork.get(object)?.has(key) === true) continue;
      const value = kind === operation.set ? Map.prototype.get.call(object as Map<unknown, unknown>, key) : was;
      // An entry may come and go in one turn, as the timers and calls of a sleeping key do when it is erased.
      if (value === undefined && !hasServices) continue;
      // A key that is born into the cache leaves the table in its first turn.
      const born = object === state.keyed && value === undefined ? this.#visited.findBorn(key as string) : undefined;
      if (born !== undefined) {
        report("new", key, born, false);
        // The loader does not know this copy, and would never drop it as garbage.
        this.#paths.forget(born);
      } else if (kind === operation.delete) report("gone", key, value);
      else if (kind === operation.set) report("new", key, value, had);
    }
    return true;
  }

  #buffered(entries: Entries): boolean {
    for (const { kind, key } of entries ?? []) {
      const request = kind === operation.set ? bufferedRequest(this.#state, key as string) : undefined;
      if (request !== undefined) this.#tables.get(this.#state.keys)!("new", request.key, request.known);
    }
    return true;
  }

  /** Describes a change in the tables of kinds, lists and erasures. Returns false for any other object. */
  #keyTables(object: object, entries: Entries, before: unknown): boolean {
    const { kinds, lists, ended } = this.#state;
    if (object === kinds || object === lists || object === ended || this.#erasing.includes(object)) return true;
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
      if ([...cursors, ...moves, list.copies, ...copies].includes(object as never)) return true;
    }
    return false;
  }

  #tablesOf(state: NodeState): ReadonlyMap<object, DescribeEntry> {
    const { services, keyed = new Map(), timers, calls, local, deferred, effects, keys, sessions, dead } = state;
    return new Map<object, DescribeEntry>([
      [
        services,
        (what, key, service: object) => {
          if (what === "new") this.#birth(String(key), service);
          else this.#keep(`service ${String(key)} removed`, String(key));
        },
      ],
      [
        keyed,
        (what, key, service: object) => {
          if (what === "new") this.#paths.name(service, String(key));
          if (this.#takenKeys.has(String(key))) return;
          if (what === "new") this.#birth(String(key), service);
          else this.#keep(`service ${String(key)} ended`, String(key));
        },
      ],
      [timers, (what, _, timer: TimerState) => this.#timer(what, timer)],
      [calls, (what, _, reply: ReplyState) => this.#call(what, reply)],
      [local, (what, _, message: LocalMessage) => this.#local(what, message)],
      [deferred, (what, _, request: RequestMessage) => this.#deferred(what, request)],
      [effects, (what, _, effect: EffectState) => this.#effect(what, effect)],
      [
        keys,
        (what, key, entry: KeyState, isReplaced) => {
          const handler = handlerInFingerprint(entry.fingerprint);
          if (what === "gone") this.#keep(`${keyName(key)} forgotten`);
          else if (handler !== undefined)
            this.keyed = {
              text: `request ${handler} with ${keyName(key)}`,
              services: [serviceInFingerprint(state, entry.fingerprint)],
            };
          // The entry of an erasing request is a tombstone from its own turn on, and no longer names the handler.
          else if (!isReplaced && entry.at === this.#now) this.keyed = { text: `request with ${keyName(key)}` };
          else this.#keep(`${keyName(key)} belonged to an erased service`);
        },
      ],
      [
        sessions,
        (what, key) => {
          if (what === "gone") this.#keep(`session ${String(key)} forgotten`);
        },
      ],
      [
        dead,
        (what, key, letter: DeadLetter) =>
          this.#keep(
            what === "new" ? `dead letter ${String(key)}: ${letterText(letter)}` : `dead letter ${String(key)} gone`,
          ),
      ],
    ]);
  }

  /** `service` is undefined if the same turn has removed it again. */
  #birth(name: string, service: object | undefined): void {
    if (service !== undefined) this.born.set(name, service);
    this.#keep(`service ${name} born`, name);
  }

  #callsEnded(entries: Entries): boolean {
    for (const { kind, key } of entries ?? [])
      if (kind === operation.delete && key instanceof SuspendedCall) this.#keep(`${key.what} ends`);
    return true;
  }

  #keep(text: string, service?: string): void {
    this.kept.push({ text, ...(service === undefined ? {} : { service }) });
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
      if (what === "new")
        this.#keep(`${whoWaitsFor(promise, this.#state.services)} waits for ${span(timer.dueAt - this.#now)}`);
      else if (timer.dueAt <= this.#now) this.input ??= { text: "timer of a call that waited" };
      return;
    }
    const name = this.#nameOf(timer.service);
    const method = `${name}.${timer.method}`;
    if (what === "new") {
      const { periodMs, timetable } = timer;
      const period = periodMs > 0 ? `, then ${rhythmOf({ periodMs, ...timetable })}` : "";
      this.#keep(
        `timer ${method}(${formatValueList(timer.args)}) due in ${span(timer.dueAt - this.#now)}${period}`,
        name,
      );
    } else if (timer.dueAt <= this.#now) this.input ??= { text: `timer ${method}`, services: [name] };
    else this.#keep(`timer ${method} cancelled`, name);
  }

  #timerMoved(timer: TimerState, before: Map<string, unknown>): boolean {
    const name = this.#nameOf(timer.service);
    if ((before.get("dueAt") as number) <= this.#now)
      this.input ??= { text: `timer ${name}.${timer.method}`, services: [name] };
    this.#keep(`timer ${name}.${timer.method} due again in ${span(timer.dueAt - this.#now)}`, name);
    return true;
  }

  #call(what: "new" | "gone", reply: ReplyState): void {
    const name = this.#nameOf(reply.service);
    if (what === "gone") this.endedWaits.push(reply.what);
    if (reply.promise !== undefined) {
      if (what === "new") this.#keep(`${whoWaitsFor(reply.promise, this.#state.services)} waits for ${reply.what}`);
      else this.input = inputFor(`outcome of ${reply.what} for a call that waited`, reply.what);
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
      this.input ??= inputFor(`outcome of ${reply.what}, kept for later`, reply.what);
    return true;
  }

  #local(what: "new" | "gone", message: LocalMessage): void {
    const text = "request" in message ? requestText(message.request) : `outcome of call ${message.call}`;
    if (what === "new") this.#keep(`to itself: ${text}`, "request" in message ? message.request.service : undefined);
    else if ("request" in message) {
      this.ownRequest ??= { text: `own message ${text}`, services: [message.request.service] };
      this.input ??= this.ownRequest;
    } else this.input ??= { text: `${text}, which nobody waits for` };
  }

  #deferred(what: "new" | "gone", request: RequestMessage): void {
    if (what === "new") this.#keep(`deferred: ${requestText(request)}`, request.service);
    else this.input ??= { text: `deferred message ${requestText(request)}`, services: [request.service] };
  }

  #effect(what: "new" | "gone", { name, args }: EffectState): void {
    if (what === "new") this.#keep(`outside ${name}(${formatValueList(args)})`);
    else this.input ??= { text: `outcome of outside ${name}` };
  }

  #yielded({ name, yielded, last }: EffectState, before: Map<string, unknown>): boolean {
    if (before.get("yielded") !== yielded)
      this.#keep(`outside ${name} has yielded value ${yielded}: ${formatValue(last)}`);
    return true;
  }

  #answered(object: KeyState | SessionState | DeferredState): boolean {
    if (object instanceof KeyState && object.outcome !== null && typeof object.answer !== "number")
      this.#keep(
        `a request with an idempotency key is answered: ${outcomeText(object.answer === undefined ? object.outcome : decodeAnswer(object.answer))}`,
      );
    if (object instanceof DeferredState && object.settled) this.#keep("a deferred reply is settled");
    return true;
  }
}

/** The input that the label of a record describes (turn/contract/turn-input.ts). */
function labelledInput(label: string): Input {
  return inputFor(label, /^(?:request|set aside) (\S+)$/.exec(label)?.[1] ?? "");
}

/** The input of a turn, with the start, stop or attempt that its record reports. `consumed` is the input itself. */
function withRun(event: RecordHead["run"], consumed: Input): Input {
  const { text, services = [] } = consumed;
  switch (event?.kind) {
    case undefined:
      return consumed;
    case "ended":
      return { text: "stopped cleanly" };
    case "began":
      return {
        text: `${text === "request" ? "start" : text}${event.counts ? "; the process had ended during the attempt" : ""}`,
        services,
      };
    case "attempt":
      return inputFor(attemptText(event.attempt), event.attempt.handler);
    case "over":
      return { text: "the attempt is over" };
    case "parked":
      return { text: `${text} became a dead letter: the process ended each time it ran`, services };
  }
}

/** Leaves out the description of a request, which is long and adds little to the name of its handler. */
function attemptText({ handler, input }: Attempt): string {
  return `attempt of ${handler}${/^request |\n/.test(input) ? "" : ` (${input})`}`;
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
