/**
 * One model of the apps in which any client can be given any call at any time. All the small searches of a made world
 * run on it, so each turn is executed once for all of them. Judges nothing.
 */
import type { Outcome } from "../../base/rejection.ts";
import type { AppDefinition } from "../../service/app.ts";
import { bytesOf } from "../../sim/world/message-copies.ts";
import { type ClientCall, WorldDefinition, type WorldOptions } from "../../sim/world/world-definition.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { bytesKey } from "../node/messages.ts";
import { Successors } from "../tables/model.ts";
import { type Action, AppModel } from "../world/app-model.ts";

export type NodeApps = readonly { readonly name: string; readonly app: AppDefinition }[];

/** The two whose calls overlap, and one that prepares the state for them. */
export const clientNames = ["ann", "ben", "setup"] as const;
export const setupClient = 2;

/** Runs are short, so timers can afford to fire only in the orders that a node allows. */
export const refined = { exactTimers: true } as const;

export interface Move extends Action {
  readonly to: Int32Array;
  /** How many moves before this one look the same, such as two timers of one method. */
  readonly namesakes: number;
  /** The effects that the turn starts. */
  readonly effects: readonly StartedEffect[];
}

export interface StartedEffect {
  readonly name: string;
  /** Its first argument, if that is a text. */
  readonly first: string;
}

export function callKey({ node, service, method, args, user }: ClientCall): string {
  return `${node}/${service}.${method} ${bytesKey(bytesOf([user, ...args], method))}`;
}

/** Also for actions of different models of the same apps. */
export function isSameAction(one: Action, other: Action): boolean {
  return one.node === other.node && one.words === other.words && one.effect.drawn === other.effect.drawn;
}

export function worldOptions(
  apps: NodeApps,
  clients: WorldOptions["clients"],
  effects: WorldOptions["effects"],
): WorldOptions {
  return { nodes: Object.fromEntries(apps.map(({ name, app }) => [name, app])) as never, clients, effects };
}

/** A client's first answer is not one that it has got: it is the number of the call that it is to make. */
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
  /** By `callKey`, the state of a client that is about to make the call. */
  readonly #ready = new Map<string, number>();
  readonly #readyFor = new WeakMap<ClientCall, number>();
  readonly #moves = new Map<string, readonly Move[]>();
  readonly #successors: Successors;

  /** The caller releases the model. Errors: MK_START_FAILED, MK_WORLD_INVALID. */
  constructor(apps: NodeApps, effects: WorldOptions["effects"]) {
    this.#world = new OpenWorld(worldOptions(apps, Object.fromEntries(clientNames.map((name) => [name, []])), effects));
    this.model = new AppModel(this.#world, { refined });
    this.first = this.model.initial()[0]!;
    this.#successors = new Successors(this.model.width);
  }

  /** The number of states whose moves are known. */
  get states(): number {
    return this.#moves.size;
  }

  /** The state in which a client has forgotten its last call, and is about to make this one, if any. */
  give(state: Int32Array, client: number, call: ClientCall | undefined): Int32Array {
    const { layout, clients } = this.model;
    return state.with(layout.client(client), call === undefined ? clients.states.first : this.#readyState(call));
  }

  #readyState(call: ClientCall): number {
    const known = this.#readyFor.get(call);
    if (known !== undefined) return known;
    const { states } = this.model.clients;
    const key = callKey(call);
    const ready =
      this.#ready.get(key) ??
      states.answer(
        states.call(states.first),
        states.outcomeNumber({ ok: true, value: this.#world.calls.push(call) - 1 }),
      );
    this.#ready.set(key, ready);
    this.#readyFor.set(call, ready);
    return ready;
  }

  isWaiting(state: Int32Array, client: number): boolean {
    return this.model.clients.states.isWaiting(state[this.model.layout.client(client)]!);
  }

  /** Undefined if the client has not called yet, or waits. */
  answer(state: Int32Array, client: number): Outcome<unknown> | undefined {
    return this.model.clients.states.answersOf(state[this.model.layout.client(client)]!)[1];
  }

  waitingInWords(state: Int32Array): string {
    const what = this.model.hasPeriodic(state) ? "only periodic timers are left" : "nothing more can happen";
    return `${what}, and these still wait: ${this.model.waiting(state)}`;
  }

  /** Only to be read, and only until the next turn. */
  nodeStates(state: Int32Array): { readonly name: string; readonly number: number; readonly state: NodeState }[] {
    return this.model.nodes.map(({ name, number, states }) => ({
      name,
      number: state[number]!,
      state: states.view(state[number]!).state,
    }));
  }

  /** The turns that can happen next. Errors: MK_NONDETERMINISTIC. */
  moves(state: Int32Array): readonly Move[] {
    const key = state.join();
    const known = this.#moves.get(key);
    if (known !== undefined) return known;

    const successors = this.#successors;
    successors.begin(state, 0, 0);
    this.model.expand(state, successors);
    const moves = [...this.model.actions(state)]
      .map((action, at, all) => {
        const namesakes = all.slice(0, at).filter((other) => isSameAction(other, action)).length;
        const to = successors.row(at);
        return { ...action, to, namesakes, effects: this.#started(action, state, to) };
      })
      .filter(({ kind }) => kind !== undefined && taken.has(kind));
    this.#moves.set(key, moves);
    return moves;
  }

  #started({ node }: Action, from: Int32Array, to: Int32Array): StartedEffect[] {
    if (Object.keys(this.#world.nodes.get(node)!.app.effects).length === 0) return [];
    const { number, states } = this.model.nodes.find(({ name }) => name === node)!;
    const [before, after] = [from, to].map((state) =>
      Array.from(states.view(state[number]!).state.effects.values(), ({ name, args }) => ({
        name,
        first: typeof args[0] === "string" ? args[0] : "",
        key: `${name} ${bytesKey(bytesOf(args, name))}`,
      })),
    );
    return after!.filter(({ key }) => {
      const at = before!.findIndex((other) => other.key === key);
      return at < 0 || before!.splice(at, 1).length === 0;
    });
  }
}

/** Faults are no part of a made world. */
const taken: ReadonlySet<string> = new Set(["call", "message", "local", "deferred", "timer", "effect"]);
