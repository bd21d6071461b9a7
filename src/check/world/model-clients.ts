/**
 * The clients of a model: which call each makes next, and how an answer changes the state of the world. The
 * `linearizable` properties are judged here, because they depend on answers only.
 */
import { MaceKenError } from "../../base/error.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { kindOfCall, memberWith } from "../../sim/world/members.ts";
import { bytesOf } from "../../sim/world/message-copies.ts";
import { bytesKey } from "../node/messages.ts";
import type { ClientStates } from "../node/clients.ts";
import { LinearStates } from "../node/linear-states.ts";
import type { SearchNotes } from "../verdict/search-notes.ts";
import type { Successors } from "../tables/model.ts";
import type { StateLayout } from "./state-layout.ts";
import type { SharedTables } from "../node/turn-table.ts";
import type { DeployedWorld } from "./deployed-world.ts";
import type { ModelCall } from "../../sim/world/linearizability.ts";

export interface NumberedCall {
  readonly call: ClientCall;
  /** Equal calls of a client have the same key. */
  readonly key: string;
  readonly node: number;
  readonly event: number;
  /** The number by which a turn says which call it answers. */
  readonly request: number;
}

export class ModelClients {
  readonly names: readonly string[];
  readonly states: ClientStates;
  /** The `linearizable` properties, each with a position in every state. */
  readonly linear: readonly LinearStates[];
  readonly #definition: DeployedWorld;
  readonly #layout: StateLayout;
  readonly #shared: SharedTables;
  readonly #notes: SearchNotes;
  /** For each client and each of its states, the call that it makes next or waits for, or null. */
  readonly #calls: (NumberedCall | null)[][];

  constructor(definition: DeployedWorld, layout: StateLayout, shared: SharedTables, notes: SearchNotes) {
    this.names = [...definition.clients.keys()];
    this.states = shared.clients;
    this.linear = definition.properties.flatMap((each) =>
      each.kind === "linearizable" ? [new LinearStates(each)] : [],
    );
    this.#definition = definition;
    this.#layout = layout;
    this.#shared = shared;
    this.#notes = notes;
    this.#calls = this.names.map(() => []);
  }

  /** Fills in the positions of clients and properties in an initial state. */
  begin(state: Int32Array): void {
    for (const client of this.names.keys()) state[this.#layout.client(client)] = this.states.first;
    for (const [property, { first }] of this.linear.entries()) state[this.#layout.linear(property)] = first;
  }

  /** Returns the call that a client in the state `at` can make now, or null if it waits or has no more calls. */
  next(client: number, at: number): NumberedCall | null {
    return this.states.isWaiting(at) ? null : this.#callOf(client, at);
  }

  /** Returns the call whose answer a client in the state `at` waits for, or null. */
  awaited(client: number, at: number): NumberedCall | null {
    return this.states.isWaiting(at) ? this.#callOf(client, at) : null;
  }

  /** The client that has made this request. */
  clientOf(request: number): number {
    return (request - 1) % this.names.length;
  }

  #callOf(client: number, at: number): NumberedCall | null {
    const calls = this.#calls[client]!;
    if (calls[at] === undefined) calls[at] = this.#numberedCall(client, at);
    return calls[at];
  }

  #numberedCall(client: number, at: number): NumberedCall | null {
    const name = this.names[client]!;
    const answers = this.states.answersOf(at);
    const isOld = this.states.followsOld(at);
    const call = (isOld ? this.#definition.deployment!.before : this.#definition).nextCall(name, answers);
    if (call === undefined) return null;
    const what = `${call.node}/${call.service}.${call.method}`;
    // A backup may hold a request that its client has given up. So the number says which of the client's calls it is.
    const request = 1 + client + (this.#layout.hasBackup ? answers.length * this.names.length : 0);
    const key = `c ${request} ${what} ${bytesKey(bytesOf([call.user, ...call.args], what))}`;
    const event = this.#shared.events.numberOf(
      { kind: "call", client: name, request, call, isOld },
      isOld ? `old ${key}` : key,
    );
    // The call goes straight to the part that owns the service. Another part would only forward it, and the client does
    // nothing until it has the answer.
    const node = this.#shared.nodeNumber(memberWith(this.#definition.nodes, call.node, call.service));
    return { call, key, node, event, request };
  }

  /** Gives a client this outcome in the newest successor. */
  answer(request: number, outcome: number, successors: Successors): void {
    const client = this.clientOf(request);
    const position = this.#layout.client(client);
    if (this.#layout.hasBackup && this.awaited(client, successors.at(position))?.request !== request) return;
    for (let property = 0; property < this.linear.length; property++)
      this.#judge(property, client, outcome, successors);
    successors.set(position, this.states.answer(successors.at(position), outcome));
  }

  /** Fails the calls that wait for this node in the newest successor. */
  lose(node: number, successors: Successors): void {
    for (const client of this.names.keys()) {
      const call = this.awaited(client, successors.at(this.#layout.client(client)));
      if (call?.node !== node) continue;
      const error = new MaceKenError("MK_CLIENT_UNREACHABLE", "the node crashed before it answered");
      this.answer(call.request, this.states.outcomeNumber({ ok: false, error }), successors);
    }
  }

  /** Notes in the newest successor what a `linearizable` property makes of an answer. */
  #judge(property: number, client: number, outcome: number, successors: Successors): void {
    const { states, names } = this;
    const rules = this.linear[property]!;
    const waiting = new Map<number, ModelCall>();
    let id = -1;
    for (let other = 0; other < names.length; other++) {
      const at = successors.at(this.#layout.client(other));
      const made = this.awaited(other, at)?.call;
      const call = made && rules.modelCallOf(made, kindOfCall(this.#definition.nodes, made));
      if (call === undefined) continue;
      const number = states.madeBy(at) * names.length + other;
      waiting.set(number, call);
      if (other === client) id = number;
    }
    if (id < 0) return;
    this.#notes.reached.add(rules.name);
    const position = this.#layout.linear(property);
    successors.set(
      position,
      rules.answered(successors.at(position), waiting, id, names[client]!, states.outcome(outcome)),
    );
  }
}
