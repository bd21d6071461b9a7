/**
 * Describes a turn of the log in words: its input, its changes and the messages it sent. A record does not repeat its
 * input, so the input is inferred, as far as possible, from the entries that the turn removed from the system's tables.
 * Changes nothing.
 */
import { type KeyedOperation, operation } from "../../heap/changes/keyed-changes.ts";
import type { LogWatch, RecordHead } from "../../kernel/kernel-loader.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { describeVisits } from "./describe-visits.ts";
import type { Attempt } from "../../kernel/contract/crash-note.ts";
import { EventState, type NodeState } from "../../turn/state/node-state.ts";
import { maySleep, storedKinds } from "../../keys/view/key-view.ts";
import { allServices } from "../../turn/state/service-table.ts";
import { maxDescriptionLength } from "../../turn/contract/turn-input.ts";
import { initialFields, PatchDescriber, rootName, type Change, type ChangedObjects } from "../state/describe-patch.ts";
import { formatValue } from "../format/print-view.ts";
import { describePayload, type PayloadDescription } from "../state/describe-payload.ts";
import { viewOf } from "../format/view.ts";
import { allSleepers, nameInSleeperKey } from "../../turn/sorted/sleeper-format.ts";
import type { Shape } from "../../heap/objects/shapes.ts";
import type { TableChange } from "./describe-calls.ts";
import { inputFor, type InputWords, SystemDescriber } from "./describe-tables.ts";
import { Kinds } from "../../service/kinds.ts";

export interface TurnDescription {
  readonly turn: number;
  /** Node time, which follows the wall clock. */
  readonly atMs: number;
  /** `timer auction.close`, `message from bank`. */
  readonly input: string;
  /** The stored names of the services whose handlers `input` names. Absent if there are none. */
  readonly inputServices?: readonly string[];
  /** The stored names of the services whose suspended calls have gone on or ended. Absent if there are none. */
  readonly continued?: readonly string[];
  readonly changes: readonly Change[];
  /**
   * Changes in the system's tables: timers, continuations, dead letters. With the service concerned, if there is one.
   */
  readonly kept: readonly TableChange[];
  readonly sent: readonly (PayloadDescription & { readonly to: string })[];
  readonly patchBytes: number;
  /** The stored names of the keys that have fallen asleep in this turn. Absent if there are none. */
  readonly asleep?: readonly string[];
  /** True if the turn changed so much that some changes were left out. Otherwise absent. */
  readonly isPart?: true;
  /** The changed objects by class. Only given if the reader has asked for a summary (`maxPerShape`). */
  readonly objects?: ReadonlyMap<string, ChangedObjects>;
}

export class TurnDescriber extends PatchDescriber implements LogWatch {
  readonly #peers = new Map<number, string>();
  readonly #onTurn: (turn: TurnDescription) => void;
  readonly #view: Pick<KernelView, "channels" | "heap" | "lastId">;
  #state: NodeState | undefined;
  #erasing: object | undefined;
  /** The list of sorted files after the last turn. */
  #files: object | undefined;
  /** The keys that the present turn has taken out of the sorted files, because they wake or are erased. */
  #takenKeys = new Set<string>();
  /** The events that the present turn has written, and that no call awaited before. They are in no table. */
  readonly #events = new Set<EventState>();
  /** The last number that was given to a timer, call or letter before the present turn. */
  #lastId = 0;

  /** `view`: of the kernel that is being loaded. It knows the channels that a snapshot introduced, which later records do not name. */
  constructor(
    view: Pick<KernelView, "channels" | "heap" | "lastId">,
    report: (turn: TurnDescription) => void,
    maxPerShape?: number,
  ) {
    super(maxPerShape);
    this.#view = view;
    this.#onTurn = report;
  }

  /** Learns the names and paths of all objects that exist before the first watched turn. */
  begin(root: object): void {
    const state = root as NodeState;
    this.#state = state;
    this.#erasing = state.erasing;
    this.#files = state.sorted?.files;
    this.paths.name(state, rootName);
    for (const [name, service] of allServices(state)) this.paths.name(service, name);
    this.paths.spread(root);
    this.#lastId = this.#view.lastId;
  }

  override image(object: object, shape: Shape, made: boolean): void {
    super.image(object, shape, made);
    if (object instanceof EventState && (made || object.promise === undefined)) this.#events.add(object);
  }

  override entry(collection: object, kind: KeyedOperation, key: unknown, value?: unknown): void {
    super.entry(collection, kind, key);
    // The timers and calls of a new service may come before it in the patch.
    const hasServices = collection === this.#state?.keyed || collection === this.#state?.services;
    if (hasServices && typeof value === "object" && value !== null) this.paths.name(value, key as string);
    const { deleted, buffer } = this.#state?.sorted ?? {};
    if (collection !== (kind === operation.set ? deleted : buffer?.entries)) return;
    if ((key as string).startsWith(allSleepers.from)) this.#takenKeys.add(nameInSleeperKey(key as string));
  }

  turn(head: RecordHead, root: object, now: number, patchBytes: number): void {
    for (const { index, peer } of head.peers) this.#peers.set(index, peer);
    const born = this.#state === undefined;
    if (born) this.begin(root);
    const events = [...this.#events];
    this.#events.clear();
    const lastId = this.#lastId;
    this.#lastId = head.lastId ?? lastId;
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
    const facts = { now, label: head.label, lastId, erasing: this.#erasing, takenKeys, visited };
    const system = new SystemDescriber(this.paths, root as NodeState, facts);
    this.#erasing = (root as NodeState).erasing;
    const changes = this.take((object, entries, before) => system.take(object, entries, before));
    changes.push(...visited.changes);
    system.finish(events);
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
    const dropped = request === undefined ? [] : system.endedWaits;
    this.#onTurn({
      turn: head.turn,
      atMs: now,
      input: input.text,
      ...(inputServices.length > 0 && { inputServices }),
      ...(system.calls.services.size > 0 && { continued: [...system.calls.services] }),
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

  /**
   * The input of the turn, if it is a request or an operator's action. The entries that such a turn removes are not its
   * input.
   */
  #requestOf({ consumed, label }: RecordHead, { keyed, ownRequest, action }: SystemDescriber): InputWords | undefined {
    if (action !== undefined) return { text: action };
    if (label === undefined) return consumed === undefined ? (keyed ?? ownRequest) : undefined;
    if (consumed === undefined) return label.startsWith("request ") ? labelledInput(label) : undefined;
    const text = `message from ${this.#peer(consumed)}: ${label}`;
    // The beginning of a name may be the name of another service.
    return label.length < maxDescriptionLength ? inputFor(text, label) : { text };
  }

  /** The input of any other turn that removed nothing from a table. */
  #otherInput({ consumed, label }: RecordHead, { keyed }: SystemDescriber): InputWords {
    if (consumed !== undefined) return { text: `message from ${this.#peer(consumed)}` };
    return keyed ?? labelledInput(label ?? "request");
  }

  /** The names of the node's services, as they are now. */
  get services(): string[] {
    return this.#state === undefined ? [] : Array.from(allServices(this.#state), ([name]) => name);
  }

  /** Undefined before the first turn. */
  get kinds(): Kinds | undefined {
    return this.#state && storedKinds(this.#state);
  }

  /** Whether a service has had this stored name so far. */
  hasService(name: string): boolean {
    return this.paths.hasName(name);
  }

  /** Whether keys of this name's kind sleep now. No sorted file is read, so the key itself may not exist. */
  maySleep(name: string): boolean {
    return maySleep(this.#state ?? {}, name);
  }

  #peer(index: number): string {
    return this.#peers.get(index) ?? this.#view.channels.at(index)?.peer ?? `channel ${index}`;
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

/** The input that the label of a record describes (turn/contract/turn-input.ts). */
function labelledInput(label: string): InputWords {
  return inputFor(label, /^(?:request|set aside) (\S+)$/.exec(label)?.[1] ?? "");
}

/** The input of a turn, with the start, stop or attempt that its record reports. `consumed` is the input itself. */
function withRun(event: RecordHead["run"], consumed: InputWords): InputWords {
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
