/**
 * A declared world as a model that a search can explore. A state of the world is a vector of numbers (state-layout.ts),
 * and an action is one turn of one node. This file says which actions a state has, and where each leads.
 *
 * By default there are no crashes, because an app under Ken cannot notice them (docs/internals/testing.md). Faults in
 * which a node loses data are actions only if the options ask for them.
 */
import { isOfStates, type WorldDefinition } from "../../sim/world/world-definition.ts";
import { invalidWorld } from "../../sim/world/world-mistakes.ts";
import { handlersOf } from "../../sim/world/handlers.ts";
import { Chance } from "../node/chance.ts";
import { ClientStates } from "../node/clients.ts";
import { MessageTable } from "../node/messages.ts";
import { eventInWords, EventTable, type NodeEvent } from "../node/node-events.ts";
import { unfair, type Choose, type Model, type Successors } from "../tables/model.ts";
import { SearchNotes } from "../node/search-notes.ts";
import type { StoredNode } from "../node/stored-node.ts";
import { Symmetry } from "./symmetry.ts";
import type { TurnEffect, TurnParts } from "../node/turn-table.ts";
import { ModelNode, type Birth } from "./model-node.ts";
import { ModelClients } from "./model-clients.ts";
import { StateLayout } from "./state-layout.ts";

/** More initial states than this are refused. */
const mostInitial = 100_000;

/** By the kind of an event that a node has by itself, the source that it belongs to (`Source` in model.ts). */
const ownSources: Readonly<Record<string, number>> = { local: 0, deferred: 1, timer: 2, effect: 3 };
const ownSourceCount = Object.keys(ownSources).length;

/** Integers that describe one event that may happen next, see `#whatMayHappen`. */
const openWidth = 4;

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
  /** What starts the turn; undefined for a fault. */
  readonly kind?: NodeEvent["kind"];
  /** The sender, if the turn consumes a message. */
  readonly from?: string;
  /** The client, if the turn is its call. */
  readonly client?: string;
  /** The node loses its state. The messages from it and to it that were not consumed are lost too. */
  readonly isCrash?: true;
}

/** A fault after which a node goes on with other data, or a backup that makes one possible. */
interface Loss {
  readonly node: ModelNode;
  /** Undefined if a backup is taken. */
  readonly birth: Birth | undefined;
  /** What the state then has at the place of the backup. */
  readonly backup: number;
  readonly words: string;
}

export class AppModel implements Model {
  readonly definition: WorldDefinition;
  readonly layout: StateLayout;
  readonly width: number;
  readonly nodes: readonly ModelNode[];
  readonly clients: ModelClients;
  readonly messages: MessageTable;
  readonly notes: SearchNotes;
  /** The nodes that start with stored data. */
  readonly stored: readonly string[];
  readonly symmetry: Symmetry | undefined;
  readonly #events = new EventTable();
  /** By sender and message. */
  readonly #messageEvents: number[][];
  /** By node, the event that tells its peers that it has lost its data. */
  readonly #lostEvents: readonly number[];
  /** The errors that handlers have thrown, by number. */
  readonly #failures: string[] = [""];
  /** By node. */
  readonly #births: readonly (readonly Birth[])[];
  readonly #initial: readonly Int32Array[];
  readonly #losesDisks: boolean;
  /** For all nodes together. */
  readonly #mostLosses: number;
  /** The events that may happen next in the state that is being expanded. */
  readonly #open: number[] = [];

  constructor(definition: WorldDefinition, options: ModelOptions = {}) {
    const { persistence, faults = [], crashes = 1, from = new Map<string, StoredNode>(), closely = false } = options;
    const { properties, symmetric } = definition;
    const names = [...definition.nodes.keys()];
    this.definition = definition;
    this.stored = [...from.keys()];
    for (const name of this.stored)
      if (!names.includes(name))
        throw invalidWorld(`it has no node ${name}, but --from names a data directory of ${name}`);
    const hasBackup = faults.includes("restored backup");
    this.#losesDisks = persistence === "none" || faults.includes("lost disk");
    this.#mostLosses = hasBackup || this.#losesDisks ? crashes : 0;
    const linear = properties.filter(({ kind }) => kind === "linearizable");
    this.layout = new StateLayout(names.length, definition.clients.size, linear.length, hasBackup);
    this.width = this.layout.width;

    const notes = (this.notes = new SearchNotes());
    this.messages = new MessageTable();
    const chance = new Chance();
    const parts: TurnParts = {
      messages: this.messages,
      clients: new ClientStates(),
      events: this.#events,
      chance,
      nodeNumber: (name) => names.indexOf(name),
      outcomesOf: (name, args) => definition.outcomesOf(name, args),
    };
    this.nodes = Array.from(
      definition.nodes,
      ([name, { app }]) => new ModelNode({ name, nodes: names, app, chance, notes, isClose: closely }, parts),
    );
    this.clients = new ModelClients(definition, this.layout, parts, notes);
    this.#messageEvents = names.map(() => []);
    this.#lostEvents = names.map((peer) => this.#events.numberOf({ kind: "lost", peer }, `l ${peer}`));

    this.#births = this.nodes.map((node) => node.births(from));
    this.#initial = this.#beginnings();
    // Names are not exchanged if there are liveness properties: these need the source of each action, which depends on
    // the names of nodes, and are checked on the graph of all states. Nor if properties look at steps or histories.
    const isExchanged = symmetric.length > 0 && properties.every(isOfStates) && !hasBackup;
    this.symmetry = isExchanged ? new Symmetry(this) : undefined;
  }

  // ---- initial states

  initial(): readonly Int32Array[] {
    return this.#initial;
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
    for (const [from, { state: born, sent }] of this.#birthsAt(index).entries()) {
      state[from] = born;
      for (let i = 0; i < sent.length; i += 2) {
        if (sent[i]! < 0) continue;
        this.nodes[sent[i]!]!.noteSender(from);
        const queue = this.layout.queue(from, sent[i]!);
        state[queue] = this.messages.append(state[queue]!, sent[i + 1]!);
      }
    }
    this.clients.begin(state);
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

  // ---- turns

  expand(state: Int32Array, successors: Successors): void {
    const open = this.#open;
    const count = this.#whatMayHappen(state, open);
    for (let at = 0; at < count; at += openWidth) {
      const effects = this.#effectsOf(state, open, at);
      if (successors.wants(open[at + 2]!, effects.length))
        for (const effect of effects) this.#apply(state, open, at, effect, successors);
    }
    if (this.#mostLosses > 0) for (const loss of this.#lossesIn(state)) this.#lose(loss, state, successors);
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
    const { nodes, messages, clients, layout } = this;
    let count = 0;
    const add = (node: number, event: number, source: number, place: number): void => {
      open[count++] = node;
      open[count++] = event;
      open[count++] = source;
      open[count++] = place;
    };
    for (const node of nodes) {
      const { number } = node;
      for (const event of node.ownEvents(state[number]!))
        add(number, event, this.#sourceOf(number, ownSources[this.#events.all[event]!.kind]!), -1);
      for (const from of node.senders) {
        const place = layout.queue(from, number);
        if (state[place] === 0) continue;
        const event = this.#messageEvent(from, messages.head(state[place]!));
        add(number, event, this.#sourceOf(number, ownSourceCount + from), place);
      }
    }
    for (let client = 0; client < clients.names.length; client++) {
      const place = layout.client(client);
      const call = clients.next(client, state[place]!);
      if (call !== null) add(call.node, call.event, this.#sourceOf(nodes.length, client), place);
    }
    return count;
  }

  #effectsOf(state: Int32Array, open: readonly number[], at: number): readonly TurnEffect[] {
    const node = open[at]!;
    return this.nodes[node]!.turns.get(state[node]!, open[at + 1]!);
  }

  #messageEvent(from: number, message: number): number {
    return (this.#messageEvents[from]![message] ??= this.#events.numberOf(
      { kind: "message", from: this.nodes[from]!.name, payload: this.messages.payloadOf(message) },
      `m ${from} ${message}`,
    ));
  }

  /** Adds the state to which the event at `open[at]` leads with this effect. */
  #apply(state: Int32Array, open: readonly number[], at: number, effect: TurnEffect, successors: Successors): void {
    const { messages, clients, layout } = this;
    const [node, place] = [open[at]!, open[at + 3]!];
    successors.add(open[at + 2]!);
    successors.set(node, effect.to);
    const { sent, answered } = effect;
    this.#send(node, sent, successors);
    if (place >= layout.client(0)) successors.set(place, clients.states.call(successors.at(place)));
    // Messages of a node to itself are in the node's state, so the turn has not added to the queue that it consumes
    // from.
    else if (place >= 0) successors.set(place, messages.tail(state[place]!));
    for (let i = 0; i < answered.length; i += 2) clients.answer(answered[i]!, answered[i + 1]!, successors);
    if (effect.failure !== undefined) successors.set(layout.failure, this.#failureNumber(effect.failure));
  }

  /** Adds messages to the queues of the newest successor. `sent`: pairs (node, message). */
  #send(from: number, sent: readonly number[], successors: Successors): void {
    for (let i = 0; i < sent.length; i += 2) {
      if (sent[i]! < 0) continue;
      this.nodes[sent[i]!]!.noteSender(from);
      const queue = this.layout.queue(from, sent[i]!);
      successors.set(queue, this.messages.append(successors.at(queue), sent[i + 1]!));
    }
  }

  #failureNumber(failure: string): number {
    const at = this.#failures.indexOf(failure);
    return at < 0 ? this.#failures.push(failure) - 1 : at;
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

  // ---- lost data

  /** What may be lost next. */
  *#lossesIn(state: Int32Array): Iterable<Loss> {
    const { nodes, layout } = this;
    if (state[layout.losses]! >= this.#mostLosses) return;
    const backup = layout.hasBackup ? state[layout.backup]! : 0;
    if (this.#losesDisks)
      for (const node of nodes)
        for (const birth of this.#births[node.number]!)
          yield { node, birth, backup, words: "crashes, and is born again" };
    if (!layout.hasBackup) return;
    if (backup === 0)
      for (const node of nodes) {
        const taken = 1 + node.number + state[node.number]! * nodes.length;
        yield { node, birth: undefined, backup: taken, words: "is backed up" };
      }
    else {
      const node = nodes[(backup - 1) % nodes.length]!;
      let restored = Math.floor((backup - 1) / nodes.length);
      // The calls in the backup that waited for other nodes fail.
      for (const peer of nodes) if (peer !== node) restored = this.#afterLosing(node, restored, peer);
      yield { node, birth: { state: restored, sent: [], drawn: "" }, backup: 0, words: "is restored from its backup" };
    }
  }

  /**
   * The node starts with other data: its state is lost, with the messages from it and to it. Its peers notice that, and
   * calls that wait for its answer fail.
   */
  #lose({ node, birth, backup }: Loss, state: Int32Array, successors: Successors): void {
    const { layout } = this;
    successors.add(unfair);
    if (layout.hasBackup) successors.set(layout.backup, backup);
    if (birth === undefined) return;
    successors.set(layout.losses, state[layout.losses]! + 1);
    successors.set(node.number, birth.state);
    for (const other of this.nodes) {
      successors.set(layout.queue(other.number, node.number), 0);
      successors.set(layout.queue(node.number, other.number), 0);
      if (other !== node) successors.set(other.number, this.#afterLosing(other, state[other.number]!, node));
    }
    this.#send(node.number, birth.sent, successors);
    this.clients.lose(node.number, successors);
  }

  /** The state of a node after the calls have failed that waited for this peer. */
  #afterLosing(node: ModelNode, state: number, peer: ModelNode): number {
    return node.turns.get(state, this.#lostEvents[peer.number]!)[0]!.to;
  }

  // ---- for properties

  /**
   * The error that a handler threw in the turn that led to this state; usually undefined. Nothing is explored from such
   * a state.
   */
  failureIn(state: Int32Array): string | undefined {
    const failure = state[this.layout.failure]!;
    return failure === 0 ? undefined : this.#failures[failure];
  }

  /** Whether nothing more can happen. */
  isQuiet(state: Int32Array): boolean {
    const { nodes, clients, layout } = this;
    for (const node of nodes) if (node.ownEvents(state[node.number]!).length > 0) return false;
    for (let place = nodes.length; place < layout.client(0); place++) if (state[place] !== 0) return false;
    return clients.names.every((_, client) => clients.next(client, state[layout.client(client)]!) === null);
  }

  /** If nothing more can happen and somebody still waits for an answer: who. */
  waitsForEver(state: Int32Array): string | undefined {
    if (this.definition.mayWaitForever || !this.isQuiet(state)) return undefined;
    const waiting = this.clients.names.flatMap((name, client) => {
      const call = this.clients.awaited(client, state[this.layout.client(client)]!)?.call;
      return call === undefined ? [] : [`client ${name} for ${call.node}/${call.service}.${call.method}`];
    });
    const absent = new Set<string>();
    for (const { name, number, states } of this.nodes) {
      const { suspended, calls } = states.view(state[number]!).state;
      for (const { what } of suspended ?? []) waiting.push(`${name}/${what}`);
      for (const { node, isOpen } of calls.values())
        if (isOpen && node !== "" && !this.definition.nodes.has(node))
          absent.add(`; ${name} waits for ${node}, which is not in this world`);
    }
    if (waiting.length === 0) return undefined;
    return `nothing more can happen, and these still wait: ${waiting.join(", ")}${[...absent].join("")}`;
  }

  // ---- for people

  /** How often turns were executed, and how often their effects were asked for. */
  turnCounts(): { readonly turnsExecuted: number; readonly turnsLookedUp: number } {
    return {
      turnsExecuted: this.nodes.reduce((sum, { turns }) => sum + turns.executed, 0),
      turnsLookedUp: this.nodes.reduce((sum, { turns }) => sum + turns.lookedUp, 0),
    };
  }

  /** Handlers of the services that every node begins with which no turn has run. */
  neverRan(): string[] {
    const ran = this.notes.noted("ran");
    const services = this.nodes.flatMap(({ number, states }) => [
      ...states.view(this.#initial[0]![number]!).state.services,
    ]);
    return [...handlersOf(services)].filter((handler) => !ran.has(handler));
  }

  /** What the nodes drew by chance when they were born, in the initial state with this number; empty if nothing. */
  drawnAtBirth(index: number): string {
    return this.#birthsAt(index)
      .flatMap(({ drawn }, node) => (drawn === "" ? [] : [`${this.nodes[node]!.name}: ${drawn}`]))
      .join("; ");
  }

  /** The actions of a state, in the order in which `expand` adds them. */
  *actions(state: Int32Array): Iterable<Action> {
    const open: number[] = [];
    const count = this.#whatMayHappen(state, open);
    for (let at = 0; at < count; at += openWidth) {
      const { name, number, states } = this.nodes[open[at]!]!;
      const event = this.#events.all[open[at + 1]!]!;
      const words = eventInWords(event, states.view(state[number]!));
      const source =
        event.kind === "message" ? { from: event.from } : event.kind === "call" ? { client: event.client } : {};
      for (const effect of this.#effectsOf(state, open, at))
        yield { node: name, words, effect, kind: event.kind, ...source };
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
