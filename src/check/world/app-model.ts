/**
 * A declared world as a model that a search can explore. A state has a number for the state of each node, of each queue
 * between two nodes and of each client; an action is a turn. Under Ken the model has no crashes, because an app cannot
 * notice them (docs/internals/testing.md). app-view.ts shows states to properties; breadth-first.ts and random-walk.ts decide
 * in which order states are explored.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { isOfStates, type ClientCall, type WorldDefinition } from "../../sim/world/world-definition.ts";
import { invalidWorld } from "../../sim/world/world-mistakes.ts";
import { handlersOf } from "../../sim/world/handlers.ts";
import { bytesOf } from "../../sim/world/message-copies.ts";
import { Chance } from "../node/chance.ts";
import { ClientStates } from "../node/clients.ts";
import { LinearStates } from "../node/linear-states.ts";
import { LoadedNode } from "../node/loaded-node.ts";
import { bytesKey, MessageTable } from "../node/messages.ts";
import { eventInWords, ownEvents, type NodeEvent } from "../node/node-events.ts";
import { unfair, type Choose, type Model, type Successors } from "../tables/model.ts";
import type { Name, Naming } from "../tables/naming.ts";
import { NodeStates } from "../node/node-states.ts";
import { SearchNotes } from "../node/search-notes.ts";
import { loadStoredNode, underWay, type StoredNode } from "../node/stored-node.ts";
import { Symmetry } from "./symmetry.ts";
import { TurnTable, type TurnEffect, type TurnParts } from "../node/turn-table.ts";

/** More initial states than this are refused. */
const mostInitial = 100_000;

/** By the kind of an event that a node has by itself, the source that it belongs to (`Source` in model.ts). */
const ownSources: Readonly<Record<string, number>> = { local: 0, deferred: 1, timer: 2, effect: 3 };
const ownSourceCount = Object.keys(ownSources).length;

/** Integers that describe one event that may happen next, see `#whatMayHappen`. */
const openWidth = 4;

function unreachable(): Outcome<unknown> {
  return { ok: false, error: new MaceKenError("MK_CLIENT_UNREACHABLE", "the node crashed before it answered") };
}

/** What decides, together with the world, which actions there are. `CheckOptions` explains each. */
export interface ModelOptions {
  readonly persistence?: "ken" | "none" | undefined;
  readonly faults?: readonly LossKind[] | undefined;
  readonly crashes?: number | undefined;
  readonly from?: ReadonlyMap<string, StoredNode> | undefined;
  readonly closely?: boolean | undefined;
}

/** A node starts again as a new one, or with the state of a backup. */
export type LossKind = "lost disk" | "restored backup";

/** One of the turns that can happen next in a state. */
export interface Action {
  readonly node: string;
  readonly words: string;
  readonly effect: TurnEffect;
  /** The sender, if the turn consumes a message. */
  readonly from?: string;
  /** The client, if the turn is its call. */
  readonly client?: string;
  /** The node loses its state. The messages from it and to it that were not consumed are lost too. */
  readonly isCrash?: true;
}

/** One of the ways in which a node can begin. There are several if it draws something by chance when it is born. */
interface Birth {
  readonly state: number;
  /** Pairs (node, message). */
  readonly sent: readonly number[];
  readonly drawn: string;
}

/** A fault after which a node goes on with other data, or a backup that makes one possible. */
interface Loss {
  readonly node: ModelNode;
  /** Undefined if a backup is taken. */
  readonly birth: Birth | undefined;
  /** What the state then has at `#placeOfBackup`. */
  readonly backup: number;
  readonly words: string;
}

interface NextCall {
  readonly event: number;
  readonly node: number;
  readonly call: ClientCall;
}

interface ModelNode {
  readonly name: string;
  readonly number: number;
  readonly states: NodeStates;
  readonly turns: TurnTable;
  /** By the number of the node's state, the events that the node has by itself in that state, such as timers. */
  readonly own: (readonly number[])[];
  /**
   * Nodes that have ever sent it anything, in order: the queues from other nodes are empty. All nodes if several cores
   * search, because the messages may have been sent in the search of another core.
   */
  readonly senders: number[];
}

export class AppModel implements Model {
  readonly width: number;
  readonly nodes: readonly ModelNode[];
  readonly messages: MessageTable;
  readonly clients: ClientStates;
  readonly definition: WorldDefinition;
  readonly notes: SearchNotes;
  readonly clientNames: readonly string[];
  readonly #nodeNumbers = new Map<string, number>();
  readonly #events: NodeEvent[] = [];
  readonly #eventKeys: string[] = [];
  readonly #eventNumbers = new Map<string, number>();
  /** By sender and message. */
  readonly #messageEvents: number[][];
  /** By client and its state: the call that it makes next or waits for, null for none. */
  readonly #calls: (NextCall | null)[][];
  /** The `linearizable` properties, each with a place in every state. */
  readonly linear: readonly LinearStates[];
  readonly #failures: string[] = [""];
  readonly #nameFailure: Name | undefined;
  /** By node. */
  readonly #births: readonly (readonly Birth[])[];
  readonly #initial: readonly Int32Array[];
  readonly symmetry: Symmetry | undefined;

  /** Faults in which a node loses state, and the most of them for all nodes together. */
  readonly #losses: { readonly kinds: ReadonlySet<LossKind>; readonly most: number };
  readonly #lostEvents: readonly number[];
  /** The nodes that start with stored data. */
  readonly stored: readonly string[];
  /** The events that may happen next in the state that is being expanded. */
  readonly #open: number[] = [];

  /** `naming`: given when several cores search, so that the models of all cores use the same numbers. */
  constructor(
    definition: WorldDefinition,
    { persistence, faults = [], crashes = 1, from = new Map(), closely: isClose = false }: ModelOptions = {},
    naming?: Naming,
  ) {
    this.definition = definition;
    this.notes = new SearchNotes(naming);
    this.messages = new MessageTable(naming);
    this.clients = new ClientStates(naming);
    this.#nameFailure = naming?.table((reader) => void this.#failures.push(reader.string()));
    const kinds = new Set(persistence === "none" ? [...faults, "lost disk" as const] : faults);
    this.#losses = { kinds, most: kinds.size === 0 ? 0 : crashes };
    const names = [...definition.nodes.keys()];
    names.forEach((name, number) => this.#nodeNumbers.set(name, number));
    const chance = new Chance();
    const parts: TurnParts = {
      messages: this.messages,
      clients: this.clients,
      chance,
      nodeNumber: (name) => this.#nodeNumber(name),
      event: (number) => this.#events[number]!,
      eventKey: (number) => this.#eventKeys[number]!,
    };
    this.nodes = names.map((name, number) => {
      const states = new NodeStates(
        { name, nodes: names, app: definition.nodes.get(name)!.app, chance, notes: this.notes, isClose },
        naming,
      );
      return {
        name,
        number,
        states,
        turns: new TurnTable(states, parts, naming),
        own: [],
        senders: naming === undefined ? [] : names.map((_, from) => from),
      };
    });
    this.#messageEvents = names.map(() => []);
    this.clientNames = [...definition.clients.keys()];
    this.#calls = this.clientNames.map(() => []);
    this.linear = definition.properties.flatMap((each) =>
      each.kind === "linearizable" ? [new LinearStates(each)] : [],
    );
    this.#lostEvents = names.map((peer) => this.#eventNumber({ kind: "lost", peer }, `l ${peer}`));
    // Nodes, queues, clients, linearizable properties, a backup, losses so far, and whether a handler has failed.
    this.width = this.placeOfLinear(this.linear.length) + (this.#hasBackups ? 3 : 2);
    this.stored = [...from.keys()];
    for (const name of from.keys())
      if (!this.#nodeNumbers.has(name))
        throw invalidWorld(`it has no node ${name}, but --from names a data directory of ${name}`);
    this.#births = this.nodes.map((node) => this.#birthsOf(node, chance, from));
    this.#initial = this.#beginnings();
    // Names are not exchanged if there are liveness properties: these need the source of each action, which depends on
    // the names of nodes, and are checked on the graph of all states. Nor if properties look at steps or histories.
    const isExchanged = definition.symmetric.length > 0 && definition.properties.every(isOfStates) && !this.#hasBackups;
    this.symmetry = isExchanged ? new Symmetry(this) : undefined;
  }

  /** -1 for a node that the world does not have: messages to it wait for ever. */
  #nodeNumber(name: string): number {
    return this.#nodeNumbers.get(name) ?? -1;
  }

  placeOfQueue(from: number, to: number): number {
    return this.nodes.length * (from + 1) + to;
  }

  placeOfClient(client: number): number {
    return this.nodes.length * (this.nodes.length + 1) + client;
  }

  placeOfLinear(property: number): number {
    return this.placeOfClient(this.clientNames.length + property);
  }

  /** The call that a client in this state makes next, or waits for. */
  #callOf(client: number, at: number): NextCall | null {
    const known = this.#calls[client]![at];
    if (known !== undefined) return known;
    const name = this.clientNames[client]!;
    const call = this.definition.nextCall(name, this.clients.answersOf(at));
    if (call === undefined) return (this.#calls[client]![at] = null);
    const what = `${call.node}/${call.service}.${call.method}`;
    // A backup may hold a request that its client has given up. So the number says which of the client's calls it is.
    const request = 1 + client + (this.#hasBackups ? this.clients.answersOf(at).length * this.clientNames.length : 0);
    const key = `c ${request} ${what} ${bytesKey(bytesOf(call.args, what))}`;
    const event = this.#eventNumber({ kind: "call", client: name, request, call }, key);
    return (this.#calls[client]![at] = { event, node: this.#nodeNumber(call.node), call });
  }

  get #hasBackups(): boolean {
    return this.#losses.kinds.has("restored backup");
  }

  /** Holds the one backup that there can be at a time: 0 for none, or 1 + node + state * nodes. */
  get #placeOfBackup(): number {
    return this.width - 3;
  }

  get #placeOfCrashes(): number {
    return this.width - 2;
  }

  get #placeOfFailure(): number {
    return this.width - 1;
  }

  // ---- the model

  initial(): readonly Int32Array[] {
    return this.#initial;
  }

  #birthsOf(
    { name, number, states, turns }: ModelNode,
    chance: Chance,
    from: ReadonlyMap<string, StoredNode>,
  ): Birth[] {
    const stored = from.get(name);
    if (stored !== undefined) {
      const sent = this.nodes.flatMap((other) => {
        const peer = other.number === number ? undefined : from.get(other.name);
        return peer === undefined
          ? []
          : underWay(stored.kernel, peer.kernel).flatMap((payload) => [
              other.number,
              this.messages.numberOf(payload.slice()),
            ]);
      });
      return [{ state: states.add(loadStoredNode(states.ports, stored), 0, []), sent, drawn: "" }];
    }
    const born = (): Birth => {
      const { node, outputs } = LoadedNode.born(states.ports);
      return { state: states.add(node, 0, []), sent: turns.outputs(outputs).sent, drawn: chance.words };
    };
    const births: Birth[] = [];
    chance.begin();
    do {
      const birth = born();
      if (chance.hasNumber)
        this.notes.probe(() => {
          chance.again(true);
          const other = born();
          return other.state === birth.state && other.sent.join() === birth.sent.join();
        });
      births.push(birth);
    } while (chance.next());
    return births;
  }

  /** The initial states: one for each combination of births. */
  #beginnings(): Int32Array[] {
    const count = this.#births.reduce((product, births) => product * births.length, 1);
    if (count > mostInitial)
      throw invalidWorld(`its nodes draw by chance when they are born, which makes ${count} initial states`, {
        remedy: `Let fewer of them draw: at most ${mostInitial} initial states can be explored.`,
      });
    return Array.from({ length: count }, (_, index) => this.#beginning(index));
  }

  #beginning(index: number): Int32Array {
    const state = new Int32Array(this.width);
    this.#birthsAt(index).forEach((birth, node) => {
      state[node] = birth.state;
      this.#sendAll(state, node, birth);
    });
    for (let client = 0; client < this.clientNames.length; client++)
      state[this.placeOfClient(client)] = this.clients.first;
    this.linear.forEach(({ first }, property) => (state[this.placeOfLinear(property)] = first));
    return state;
  }

  /** By node, its birth in the initial state with this number. */
  #birthsAt(index: number): Birth[] {
    let rest = index;
    return this.#births.map((births) => {
      const birth = births[rest % births.length]!;
      rest = Math.floor(rest / births.length);
      return birth;
    });
  }

  #sendAll(state: Int32Array, from: number, { sent }: Birth): void {
    for (let i = 0; i < sent.length; i += 2) if (sent[i]! >= 0) this.#enqueue(state, from, sent[i]!, sent[i + 1]!);
  }

  /** What the nodes drew by chance when they were born, in the initial state with this number; empty if nothing. */
  drawnAtBirth(index: number): string {
    return this.#birthsAt(index)
      .flatMap(({ drawn }, node) => (drawn === "" ? [] : [`${this.nodes[node]!.name}: ${drawn}`]))
      .join("; ");
  }

  /** Adds a message to a queue of a state that is still being made. */
  #enqueue(state: Int32Array, from: number, to: number, message: number): void {
    this.#noteSender(from, to);
    const place = this.placeOfQueue(from, to);
    state[place] = this.messages.append(state[place]!, message);
  }

  expand(state: Int32Array, successors: Successors): void {
    const open = this.#open;
    const count = this.#whatMayHappen(state, open);
    for (let at = 0; at < count; at += openWidth) {
      const effects = this.#effectsOf(state, open, at);
      if (successors.wants(open[at + 2]!, effects.length))
        for (const effect of effects) this.#apply(state, open, at, effect, successors);
    }
    if (this.#losses.most > 0) for (const loss of this.#lossesIn(state)) this.#lose(loss, state, successors);
  }

  expandOne(state: Int32Array, successors: Successors, choose: Choose): void {
    const open = this.#open;
    const count = this.#whatMayHappen(state, open);
    const losses = [...this.#lossesIn(state)];
    if (count + losses.length === 0) return;
    const chosen = choose(count / openWidth + losses.length) * openWidth;
    if (chosen >= count) return this.#lose(losses[(chosen - count) / openWidth]!, state, successors);
    const effects = this.#effectsOf(state, open, chosen);
    this.#apply(state, open, chosen, effects.length === 1 ? effects[0]! : effects[choose(effects.length)]!, successors);
  }

  /**
   * Fills `open` with the events that may happen next, except crashes, always in the same order. Each has four
   * integers: node, event, source, and the place in the state of the queue whose head it consumes or of the client that
   * calls (-1 for an event that the node has by itself). Returns how many integers there are.
   */
  #whatMayHappen(state: Int32Array, open: number[]): number {
    const { nodes, messages, clients } = this;
    let count = 0;
    const add = (node: number, event: number, source: number, place: number): void => {
      open[count++] = node;
      open[count++] = event;
      open[count++] = source;
      open[count++] = place;
    };
    for (const node of nodes) {
      const { number } = node;
      for (const event of this.#ownEvents(node, state[number]!))
        add(number, event, this.#sourceOf(number, ownSources[this.#events[event]!.kind]!), -1);
      for (const from of node.senders) {
        const place = this.placeOfQueue(from, number);
        if (state[place] !== 0)
          add(
            number,
            this.#messageEvent(from, messages.head(state[place]!)),
            this.#sourceOf(number, ownSourceCount + from),
            place,
          );
      }
    }
    for (let client = 0; client < this.#calls.length; client++) {
      const place = this.placeOfClient(client);
      const at = state[place]!;
      if (clients.isWaiting(at)) continue;
      const call = this.#callOf(client, at);
      if (call !== null) add(call.node, call.event, this.#sourceOf(nodes.length, client), place);
    }
    return count;
  }

  #effectsOf(state: Int32Array, open: readonly number[], at: number): readonly TurnEffect[] {
    const node = open[at]!;
    return this.nodes[node]!.turns.get(state[node]!, open[at + 1]!);
  }

  /**
   * The node starts with other data: its state is lost, with the messages from it and to it. Its peers notice that, and
   * calls that wait for its answer fail.
   */
  #lose({ node, birth, backup }: Loss, state: Int32Array, successors: Successors): void {
    const { nodes, clients, messages } = this;
    successors.add(unfair);
    if (this.#hasBackups) successors.set(this.#placeOfBackup, backup);
    if (birth === undefined) return;
    successors.set(this.#placeOfCrashes, state[this.#placeOfCrashes]! + 1);
    successors.set(node.number, birth.state);
    for (const other of nodes) {
      successors.set(this.placeOfQueue(other.number, node.number), 0);
      successors.set(this.placeOfQueue(node.number, other.number), 0);
      if (other === node) continue;
      const [told] = other.turns.get(state[other.number]!, this.#lostEvents[node.number]!);
      successors.set(other.number, told!.to);
    }
    for (let i = 0; i < birth.sent.length; i += 2) {
      if (birth.sent[i]! < 0) continue;
      const queue = this.placeOfQueue(node.number, birth.sent[i]!);
      successors.set(queue, messages.append(successors.at(queue), birth.sent[i + 1]!));
    }
    for (let client = 0; client < this.#calls.length; client++) {
      const at = state[this.placeOfClient(client)]!;
      if (clients.isWaiting(at) && this.#callOf(client, at)!.node === node.number)
        this.#answer(this.#requestOf(client, at), clients.outcomeNumber(unreachable()), successors);
    }
  }

  /** What may be lost next. */
  *#lossesIn(state: Int32Array): Iterable<Loss> {
    const { kinds, most } = this.#losses;
    if (state[this.#placeOfCrashes]! >= most) return;
    const { nodes } = this;
    const backup = this.#hasBackups ? state[this.#placeOfBackup]! : 0;
    if (kinds.has("lost disk"))
      for (const node of nodes)
        for (const birth of this.#births[node.number]!)
          yield { node, birth, backup, words: "crashes, and is born again" };
    if (!this.#hasBackups) return;
    if (backup === 0)
      for (const node of nodes) {
        const taken = 1 + node.number + state[node.number]! * nodes.length;
        yield { node, birth: undefined, backup: taken, words: "is backed up" };
      }
    else {
      const node = nodes[(backup - 1) % nodes.length]!;
      const birth = this.#restored(node, Math.floor((backup - 1) / nodes.length));
      yield { node, birth, backup: 0, words: "is restored from its backup" };
    }
  }

  /** How a node goes on with the state of a backup: calls that waited for other nodes fail. */
  #restored(node: ModelNode, state: number): Birth {
    for (const peer of this.nodes)
      if (peer !== node) [{ to: state }] = node.turns.get(state, this.#lostEvents[peer.number]!) as [TurnEffect];
    return { state, sent: [], drawn: "" };
  }

  /** Adds the state to which the event at `open[at]` leads with this effect. */
  #apply(state: Int32Array, open: readonly number[], at: number, effect: TurnEffect, successors: Successors): void {
    const { messages, clients } = this;
    const [node, place] = [open[at]!, open[at + 3]!];
    successors.add(open[at + 2]!);
    successors.set(node, effect.to);
    const { sent, answered } = effect;
    for (let i = 0; i < sent.length; i += 2) {
      if (sent[i]! < 0) continue;
      this.#noteSender(node, sent[i]!);
      const queue = this.placeOfQueue(node, sent[i]!);
      successors.set(queue, messages.append(successors.at(queue), sent[i + 1]!));
    }
    if (place >= this.placeOfClient(0)) successors.set(place, clients.call(successors.at(place)));
    // Messages of a node to itself are in the node's state, so the turn has not added to the queue that it consumes
    // from.
    else if (place >= 0) successors.set(place, messages.rest(state[place]!));
    for (let i = 0; i < answered.length; i += 2) this.#answer(answered[i]!, answered[i + 1]!, successors);
    if (effect.failure !== undefined) successors.set(this.#placeOfFailure, this.#failureNumber(effect.failure));
  }

  /** `request`: as in the event of the client's call. */
  #answer(request: number, outcome: number, successors: Successors): void {
    const { clients, linear } = this;
    const client = (request - 1) % this.clientNames.length;
    const place = this.placeOfClient(client);
    if (this.#hasBackups && this.#requestOf(client, successors.at(place)) !== request) return;
    for (let property = 0; property < linear.length; property++) this.#judge(property, client, outcome, successors);
    successors.set(place, clients.answer(successors.at(place), outcome));
  }

  /** The number of the request that a client waits for; 0 if it waits for none. */
  #requestOf(client: number, at: number): number {
    const event = this.clients.isWaiting(at) ? this.#events[this.#callOf(client, at)!.event]! : undefined;
    return event?.kind === "call" ? event.request : 0;
  }

  /** Notes in the state what a `linearizable` property makes of an answer. */
  #judge(property: number, client: number, outcome: number, successors: Successors): void {
    const { clients, clientNames } = this;
    const rules = this.linear[property]!;
    const waiting = new Map<number, ClientCall>();
    let id = -1;
    for (let other = 0; other < clientNames.length; other++) {
      const at = successors.at(this.placeOfClient(other));
      const call = clients.isWaiting(at) ? this.#callOf(other, at)!.call : undefined;
      if (call === undefined || !rules.has(call)) continue;
      const number = clients.madeBy(at) * clientNames.length + other;
      waiting.set(number, call);
      if (other === client) id = number;
    }
    if (id < 0) return;
    this.notes.note("reached", rules.name);
    const place = this.placeOfLinear(property);
    const answer = clients.outcome(outcome);
    successors.set(place, rules.answered(successors.at(place), waiting, id, clientNames[client]!, answer));
  }

  #noteSender(from: number, to: number): void {
    const { senders } = this.nodes[to]!;
    if (senders.includes(from)) return;
    senders.push(from);
    senders.sort((a, b) => a - b);
  }

  /** Numbers of sources: for each node first its own tables, then the channels into it; after all nodes the clients. */
  #sourceOf(node: number, index: number): number {
    return node * (ownSourceCount + this.nodes.length) + index;
  }

  /**
   * The node whose turns consume from this source: a turn takes only from its own node's queues and tables, and only
   * adds to those of others. -1 for clients, which may call any node.
   */
  processOf(source: number): number {
    const node = Math.floor(source / (ownSourceCount + this.nodes.length));
    return node < this.nodes.length ? node : -1;
  }

  #ownEvents(node: ModelNode, state: number): readonly number[] {
    return (node.own[state] ??= [
      ...ownEvents(node.states.view(state), (name, args) => this.definition.outcomesOf(name, args)),
    ].map((event) => this.#eventNumber(event, keyOf(event, this.clients))));
  }

  #messageEvent(from: number, message: number): number {
    const payload = this.messages.payloadOf(message);
    return (this.#messageEvents[from]![message] ??= this.#eventNumber(
      { kind: "message", from: this.nodes[from]!.name, payload },
      `m ${from} ${message}`,
    ));
  }

  #eventNumber(event: NodeEvent, key: string): number {
    let number = this.#eventNumbers.get(key);
    if (number === undefined) {
      number = this.#events.push(event) - 1;
      this.#eventKeys.push(key);
      this.#eventNumbers.set(key, number);
    }
    return number;
  }

  #failureNumber(failure: string): number {
    const find = (): number | undefined => {
      const at = this.#failures.indexOf(failure);
      return at < 0 ? undefined : at;
    };
    return (
      find() ??
      (this.#nameFailure === undefined
        ? this.#failures.push(failure) - 1
        : this.#nameFailure(find, (writer) => writer.string(failure)))
    );
  }

  /**
   * The error that a handler threw in the turn that led to this state; usually undefined. Nothing is explored from such
   * a state.
   */
  failureIn(state: Int32Array): string | undefined {
    const failure = state[this.#placeOfFailure]!;
    return failure === 0 ? undefined : this.#failures[failure];
  }

  /** Whether nothing more can happen. */
  isQuiet(state: Int32Array): boolean {
    const { nodes } = this;
    for (const node of nodes) if (this.#ownEvents(node, state[node.number]!).length > 0) return false;
    for (let place = nodes.length; place < nodes.length * (nodes.length + 1); place++)
      if (state[place] !== 0) return false;
    return this.#calls.every((_, client) => {
      const at = state[this.placeOfClient(client)]!;
      return this.clients.isWaiting(at) || this.#callOf(client, at) === null;
    });
  }

  /** Handlers of the services that every node begins with which no turn has run. */
  neverRan(): string[] {
    const ran = this.notes.noted("ran");
    const services = this.nodes.flatMap(({ number, states }) => [
      ...states.view(this.#initial[0]![number]!).state.services,
    ]);
    return [...handlersOf(services)].filter((handler) => !ran.has(handler));
  }

  /** If nothing more can happen and somebody still waits for an answer: who. */
  waitsForEver(state: Int32Array): string | undefined {
    if (this.definition.mayWaitForever || !this.isQuiet(state)) return undefined;
    const waiting = this.clientNames.flatMap((name, client) => {
      const at = state[this.placeOfClient(client)]!;
      if (!this.clients.isWaiting(at)) return [];
      const { node, service, method } = this.#callOf(client, at)!.call;
      return [`client ${name} for ${node}/${service}.${method}`];
    });
    const absent = new Set<string>();
    for (const { name, number, states } of this.nodes) {
      const { suspended, calls } = states.view(state[number]!).state;
      for (const { what } of suspended ?? []) waiting.push(`${name}/${what}`);
      for (const { node, isOpen } of calls.values())
        if (isOpen && node !== "" && !this.#nodeNumbers.has(node))
          absent.add(`; ${name} waits for ${node}, which is not in this world`);
    }
    if (waiting.length === 0) return undefined;
    return `nothing more can happen, and these still wait: ${waiting.join(", ")}${[...absent].join("")}`;
  }

  // ---- for people

  /** The actions of a state, in the order in which `expand` adds them. */
  *actions(state: Int32Array): Iterable<Action> {
    const open: number[] = [];
    const count = this.#whatMayHappen(state, open);
    for (let at = 0; at < count; at += openWidth) {
      const { name, number, states } = this.nodes[open[at]!]!;
      const event = this.#events[open[at + 1]!]!;
      const words = eventInWords(event, states.view(state[number]!));
      const source =
        event.kind === "message" ? { from: event.from } : event.kind === "call" ? { client: event.client } : {};
      for (const effect of this.#effectsOf(state, open, at)) yield { node: name, words, effect, ...source };
    }
    for (const { node, birth, words } of this.#lossesIn(state))
      yield {
        node: node.name,
        words,
        ...(birth === undefined ? {} : { isCrash: true }),
        effect: {
          to: birth?.state ?? state[node.number]!,
          sent: [],
          answered: [],
          failure: undefined,
          drawn: birth?.drawn ?? "",
        },
      };
  }
}

/** A key for an event that a node has by itself. Events with equal keys get the same number. */
function keyOf(event: NodeEvent, clients: ClientStates): string {
  if (event.kind === "timer") return `t ${event.place}`;
  if (event.kind === "effect") return `e ${event.place} ${clients.outcomeNumber(event.outcome)}`;
  return event.kind;
}
