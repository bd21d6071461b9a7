/**
 * One model of the apps in which any client can be given any call at any time. All small searches of a generated model run
 * on it, so that each turn is executed once and memoized for all of them. This file does not judge states.
 */
import type { Outcome } from "../../base/rejection.ts";
import type { AppDefinition } from "../../service/app.ts";
import { bytesOf, valuesOf } from "../../sim/world/message-copies.ts";
import { type ClientCall, WorldDefinition, type WorldOptions } from "../../sim/world/world-definition.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { bytesKey } from "../node/messages.ts";
import { type EventSubject, type NodeEvent, subjectOfEvent } from "../node/node-events.ts";
import { Successors } from "../tables/model.ts";
import type { Action } from "../world/actions.ts";
import { AppModel } from "../world/app-model.ts";

export type NodeApps = readonly { readonly name: string; readonly app: AppDefinition }[];

/** The two clients whose calls overlap, and one that prepares the seed state for them. */
export const clientNames = ["ann", "ben", "setup"] as const;
export const firstClient = 0;
export const setupClient = 2;

/**
 * The refinements of the model. Runs are short, so it can afford to fire timers only in the orders that a real node
 * allows.
 */
export const refined = { exactTimers: true } as const;

/** One turn that can happen in a state. */
export interface Move extends EventSubject {
  readonly kind: NodeEvent["kind"];
  readonly node: string;
  /** The client, if the turn is its call. */
  readonly client: string | undefined;
  /** Identifies the move among those of its state, also in another model of the same apps. */
  readonly id: string;
  readonly isPeriodic: boolean;
  readonly isRollback: boolean;
  readonly hasReachedOut: boolean;
  /** The index of the effect whose outcome the turn consumes, or -1. */
  readonly endedPlace: number;
  /** Whether that outcome is a failure. */
  readonly hasFailed: boolean;
  readonly to: Int32Array;
  /** The effects that the turn starts. */
  readonly effects: readonly StartedEffect[];
}

export interface StartedEffect {
  readonly name: string;
  /** The first argument if it is a string, and otherwise an empty string. */
  readonly firstArgument: string;
  readonly args: readonly unknown[];
  /** Effects with the same name and arguments have the same key. */
  readonly key: string;
}

export function callKey({ node, service, method, args, user }: ClientCall): string {
  return `${node}/${service}.${method} ${bytesKey(bytesOf([user, ...args], method))}`;
}

export function worldOptions(
  apps: NodeApps,
  clients: WorldOptions["clients"],
  effects: WorldOptions["effects"],
): WorldOptions {
  return { nodes: Object.fromEntries(apps.map(({ name, app }) => [name, app])) as never, clients, effects };
}

/**
 * Describes the actions of a state as data, in the order of the model. A generated model has no faults, so their
 * entries are undefined.
 */
export function describeActions(
  model: AppModel,
  state: Int32Array,
  actions: Iterable<Action> = model.actions(state),
): (Omit<Move, "to" | "effects"> | undefined)[] {
  const counts = new Map<string, number>();
  return [...actions].map(({ node, event, from, client, effect }) => {
    if (event === undefined || event.kind === "restart" || event.kind === "lost") return undefined;
    const { number, states } = model.nodes.find(({ name }) => name === node)!;
    const viewed = states.view(state[number]!);
    const subject = subjectOfEvent(event, viewed);
    const key = JSON.stringify([node, event.kind, subject, from, client, effect.drawn]);
    // Several actions may have the same description, such as two timers of one method, so they are numbered.
    const earlier = counts.get(key) ?? 0;
    counts.set(key, earlier + 1);
    return {
      ...subject,
      kind: event.kind,
      node,
      client,
      id: `${key} ${earlier}`,
      isPeriodic: event.kind === "timer" && [...viewed.state.timers.values()][event.place]!.periodMs !== 0,
      isRollback: event.kind === "start" && !viewed.runsEarlierRelease,
      hasReachedOut: effect.hasReachedOut === true,
      endedPlace: event.kind === "effect" ? event.place : -1,
      hasFailed: event.kind === "effect" && !event.outcome.ok,
    };
  });
}

/** A world whose clients can be given calls: the first "answer" of a client is the index of the call that it is to make. */
class OpenWorld extends WorldDefinition {
  readonly calls: ClientCall[] = [];

  override nextCall(_client: string, answers: readonly Outcome<unknown>[]): ClientCall | undefined {
    return answers.length === 1 ? this.calls[answers[0]!.value as number] : undefined;
  }
}

export class Workbench {
  readonly model: AppModel;
  readonly first: Int32Array;
  readonly #world: OpenWorld;
  /** The state of a client that is about to make a call, by `callKey`. */
  readonly #readyByKey = new Map<string, number>();
  /** The same states by the call's object, which saves encoding the call again. */
  readonly #readyByCall = new WeakMap<ClientCall, number>();
  readonly #moves = new Map<string, readonly Move[]>();
  readonly #starts = new Map<string, readonly Move[]>();
  readonly #successors: Successors;

  /** `deploy` adds a deployment to a world. The caller must release the model. Errors: MK_START_FAILED, MK_WORLD_INVALID. */
  constructor(apps: NodeApps, effects: WorldOptions["effects"], deploy = (world: WorldDefinition) => world) {
    this.#world = new OpenWorld(worldOptions(apps, Object.fromEntries(clientNames.map((name) => [name, []])), effects));
    this.model = new AppModel(deploy(this.#world), { refined });
    this.first = this.model.initial()[0]!;
    this.#successors = new Successors(this.model.width);
  }

  /** The number of states whose moves are known. */
  get states(): number {
    return this.#moves.size;
  }

  /** The state in which a client has forgotten its last call, and is about to make this one, if any. */
  withCall(state: Int32Array, client: number, call: ClientCall | undefined): Int32Array {
    const { layout, clients } = this.model;
    return state.with(layout.client(client), call === undefined ? clients.states.first : this.#readyState(call));
  }

  #readyState(call: ClientCall): number {
    const known = this.#readyByCall.get(call);
    if (known !== undefined) return known;
    const key = callKey(call);
    let ready = this.#readyByKey.get(key);
    if (ready === undefined) {
      const { states } = this.model.clients;
      const index = this.#world.calls.length;
      this.#world.calls.push(call);
      ready = states.answer(states.call(states.first), states.outcomeNumber({ ok: true, value: index }));
      this.#readyByKey.set(key, ready);
    }
    this.#readyByCall.set(call, ready);
    return ready;
  }

  waitingClients(state: Int32Array): number[] {
    const { layout, clients } = this.model;
    return [...clientNames.keys()].filter((client) => clients.states.isWaiting(state[layout.client(client)]!));
  }

  /** Returns undefined if the client has not called yet, or still waits. */
  answer(state: Int32Array, client: number): Outcome<unknown> | undefined {
    const [_callIndex, answer] = this.model.clients.states.answersOf(state[this.model.layout.client(client)]!);
    return answer;
  }

  formatWaiting(state: Int32Array): string {
    const what = this.model.hasPeriodic(state) ? "only periodic timers are left" : "nothing more can happen";
    return `${what}, and these still wait: ${this.model.waiting(state)}`;
  }

  /** The states may only be read, and only until the next turn. */
  nodeStates(
    state: Int32Array,
  ): { readonly name: string; readonly number: number; readonly app: AppDefinition; readonly state: NodeState }[] {
    return this.model.nodes.map(({ name, number, states }) => ({
      name,
      number: state[number]!,
      app: states.moment(state[number]!).node.app,
      state: states.view(state[number]!).state,
    }));
  }

  /** The turns that can happen next. Errors: MK_NONDETERMINISTIC. */
  moves(state: Int32Array): readonly Move[] {
    return this.#movesOf(state, this.#moves, "turns");
  }

  /** The deployments and rollbacks that can happen next. */
  starts(state: Int32Array): readonly Move[] {
    return this.#movesOf(state, this.#starts, "starts");
  }

  #movesOf(state: Int32Array, cache: Map<string, readonly Move[]>, which: "turns" | "starts"): readonly Move[] {
    const { model } = this;
    const key = state.join();
    const known = cache.get(key);
    if (known !== undefined) return known;

    const successors = this.#successors;
    successors.begin(state, 0, 0);
    if (which === "turns") model.expand(state, successors, false);
    else model.deployments!.expand(state, successors);
    const actions = which === "turns" ? model.actions(state, false) : model.deployments!.actions(state);
    const moves = describeActions(model, state, actions).flatMap((action, at) => {
      if (action === undefined) return [];
      const to = successors.row(at);
      return [{ ...action, to, effects: this.#startedEffects(action, state, to) }];
    });
    cache.set(key, moves);
    return moves;
  }

  /** The effects that are pending after a turn and were not before it, as a difference of multisets. */
  #startedEffects(
    { node, endedPlace }: Pick<Move, "node" | "endedPlace">,
    from: Int32Array,
    to: Int32Array,
  ): StartedEffect[] {
    const { number, states } = this.model.nodes.find(({ name }) => name === node)!;
    if (Object.keys(states.moment(to[number]!).node.app.effects).length === 0) return [];
    const pendingIn = (state: Int32Array): StartedEffect[] =>
      Array.from(states.view(state[number]!).state.effects.values(), ({ name, args }) => ({
        name,
        firstArgument: typeof args[0] === "string" ? args[0] : "",
        args: valuesOf(bytesOf(args, name)),
        key: `${name} ${bytesKey(bytesOf(args, name))}`,
      }));
    const earlier = pendingIn(from).map(({ key }) => key);
    // A call that repeats a step after a deployment may start an effect again in the turn that ends it. Other searches take
    // that for the same effect, so that a loop of retries comes back to a state that they know.
    const ended = [...states.view(from[number]!).state.effects.values()][endedPlace];
    if (this.model.deployments !== undefined && ended !== undefined && ended.yielded === undefined)
      earlier.splice(endedPlace, 1);
    const started: StartedEffect[] = [];
    for (const effect of pendingIn(to)) {
      const at = earlier.indexOf(effect.key);
      if (at < 0) started.push(effect);
      else earlier.splice(at, 1);
    }
    return started;
  }
}
