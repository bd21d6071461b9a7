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
import type { TurnEffect } from "../node/turn-table.ts";
import { Successors } from "../tables/model.ts";
import type { Refinements } from "../tables/refinements.ts";
import type { Action } from "../world/actions.ts";
import { AppModel } from "../world/app-model.ts";
import type { DeployedWorld } from "../world/deployed-world.ts";
import type { NodeStart } from "../world/model-deployments.ts";
import { type Facts, factsOf, rootsOf } from "./facts.ts";

export type NodeApps = readonly { readonly name: string; readonly app: AppDefinition }[];

/** The two clients whose calls overlap, and one that prepares the seed state for them. */
export const clientNames = ["ann", "ben", "setup"] as const;
export const firstClient = 0;
export const setupClient = 2;

/**
 * The refinements of the model. Runs are short, so it can afford to fire timers only in the orders that a real node
 * allows. That does not hold for a deployment, whose runs follow a loop of timers until its state repeats.
 */
export function refinementsOf({ deployment }: DeployedWorld): Refinements {
  return deployment === undefined ? { exactTimers: true } : { time: true, leaps: true };
}

/** One turn that can happen in a state. */
interface TurnFacts extends EventSubject {
  readonly kind: NodeEvent["kind"];
  readonly node: string;
  /** The client, if the turn is its call. */
  readonly client: string | undefined;
  /** Identifies the turn among those of its state, also in another model of the same apps. */
  readonly id: string;
  readonly isPeriodic: boolean;
  /** The index of the effect whose outcome the turn consumes, or -1. The next fields are about that outcome. */
  readonly endedPlace: number;
  readonly outcome: number;
  readonly hasFailed: boolean;
}

/** A turn that runs only when its moves are asked for. */
export interface OpenTurn extends TurnFacts {
  moves(): readonly Move[];
}

/** One way in which a turn can go. */
export interface Move extends TurnFacts {
  /** What the turn draws by chance, in words. */
  readonly drawn: string;
  readonly hasReachedOut: boolean;
  readonly to: Int32Array;
  /** The effects that the turn starts. */
  readonly effects: readonly StartedEffect[];
}

export interface StartedEffect {
  readonly name: string;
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
 * Describes the actions or turns of a state as data, in the order of the model. A generated model has no faults, so their
 * entries are undefined.
 */
export function describeActions(
  model: AppModel,
  state: Int32Array,
  actions: Iterable<Pick<Action, "node" | "event">>,
): (TurnFacts | undefined)[] {
  const alike = new Map<string, NodeEvent[]>();
  return Array.from(actions, ({ node, event }) => {
    if (event === undefined || event.kind === "restart" || event.kind === "lost") return undefined;
    const { number, states } = model.nodes.find(({ name }) => name === node)!;
    const viewed = states.view(state[number]!);
    const subject = subjectOfEvent(event, viewed);
    const client = event.kind === "call" ? event.client : undefined;
    const key = JSON.stringify([node, event.kind, subject, event.kind === "message" && event.from, client]);
    // Several turns may have the same description, such as two timers of one method, so they are numbered.
    const events = alike.getOrInsert(key, []);
    if (!events.includes(event)) events.push(event);
    return {
      ...subject,
      kind: event.kind,
      node,
      client,
      id: `${key} ${event.kind === "start" ? 0 : events.indexOf(event)}`,
      isPeriodic: event.kind === "timer" && [...viewed.state.timers.values()][event.place]!.periodMs !== 0,
      endedPlace: event.kind === "effect" ? event.place : -1,
      outcome: event.kind === "effect" ? model.clients.states.outcomeNumber(event.outcome) : -1,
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
  readonly #turns = new Map<string, readonly OpenTurn[]>();
  readonly #successors: Successors;
  readonly #factsOfNodes = new Map<string, Facts>();
  readonly #factsOfWorlds = new Map<string, Facts>();

  /** `deploy` adds a deployment to a world. The caller must release the model. Errors: MK_START_FAILED, MK_WORLD_INVALID. */
  constructor(apps: NodeApps, effects: WorldOptions["effects"], deploy = (world: WorldDefinition) => world) {
    this.#world = new OpenWorld(worldOptions(apps, Object.fromEntries(clientNames.map((name) => [name, []])), effects));
    const world = deploy(this.#world);
    this.model = new AppModel(world, { refined: refinementsOf(world) });
    this.first = this.model.initial()[0]!;
    this.#successors = new Successors(this.model.width);
  }

  /** The number of states whose turns are known. */
  get states(): number {
    return this.#turns.size;
  }

  /** The state in which a client has forgotten its last call, and is about to make this one, if any. */
  withCall(state: Int32Array, client: number, call: ClientCall | undefined): Int32Array {
    const { layout, clients } = this.model;
    return state.with(layout.client(client), call === undefined ? clients.states.first : this.#readyState(call));
  }

  #readyState(call: ClientCall): number {
    const { states } = this.model.clients;
    const make = (): number => {
      const index = this.#world.calls.push(call) - 1;
      return states.answer(states.call(states.first), states.outcomeNumber({ ok: true, value: index }));
    };
    return this.#readyByCall.getOrInsertComputed(call, () => this.#readyByKey.getOrInsertComputed(callKey(call), make));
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

  /** States with the same nodes get the same object, so facts can be compared by identity. */
  facts(state: Int32Array): Facts {
    return this.#factsOfWorlds.getOrInsertComputed(state.subarray(0, this.model.nodes.length).join(), () => {
      const ofNodes = this.nodeStates(state).map(({ name, number, app, state: node }) =>
        this.#factsOfNodes.getOrInsertComputed(`${name} ${number}`, () => factsOf(rootsOf(name, node, app))),
      );
      return new Map(ofNodes.flatMap((facts) => [...facts]));
    });
  }

  /** The ways in which the turns that can happen next can go. Errors: MK_NONDETERMINISTIC. */
  moves(state: Int32Array): readonly Move[] {
    return this.turns(state).flatMap((turn) => turn.moves());
  }

  turns(state: Int32Array): readonly OpenTurn[] {
    return this.#turns.getOrInsertComputed(state.join(), () => this.#opened(state, this.model.lazyTurns(state)));
  }

  /** Returns undefined if the start is refused. */
  start(state: Int32Array, start: NodeStart): Move | undefined {
    const deployments = this.model.deployments!;
    const run = (successors: Successors): TurnEffect[] =>
      deployments.waysOf(start, state).map((effects) => {
        deployments.apply({ start, effects }, successors);
        return effects[0]!;
      });
    const [turn] = this.#turns.getOrInsertComputed(`${start.name} ${state.join()}`, () =>
      this.#opened(state, [{ node: start.name, event: { kind: "start" }, run }]),
    );
    return turn!.moves()[0];
  }

  #opened(state: Int32Array, turns: ReturnType<AppModel["lazyTurns"]>): OpenTurn[] {
    return describeActions(this.model, state, turns).flatMap((facts, at) => {
      if (facts === undefined) return [];
      let moves: Move[] | undefined;
      const run = (): Move[] => {
        this.#successors.begin(state, 0, 0);
        return turns[at]!.run(this.#successors).map(({ drawn, hasReachedOut = false }, way) => {
          const to = this.#successors.row(way);
          return { ...facts, drawn, hasReachedOut, to, effects: this.#startedEffects(facts, state, to) };
        });
      };
      return { ...facts, moves: () => (moves ??= run()) };
    });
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
