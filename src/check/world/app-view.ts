/**
 * A state of a model as properties read it (WorldView). They get the services as live objects, as in production, and
 * must only read them.
 */
import { upkeepService } from "../../base/service-key.ts";
import { nodeOfAddress, type Address } from "../../base/address.ts";
import type { Outcome } from "../../base/rejection.ts";
import { WorldNames, type MessageView, messageView } from "../../sim/world/world-definition.ts";
import { memberWith } from "../../sim/world/members.ts";
import type { StagedView } from "./deployed-world.ts";
import type { AppModel } from "./app-model.ts";
import { inOrderOfNames, type FoundService, servicesCalled, visibleService } from "../../sim/world/keys-of-kinds.ts";
import { programLocation } from "../verdict/source-location.ts";

/** The levels of what a predicate has read: only services, also the answers that clients got, or anything. */
export const readScopes = { services: 0, answers: 1, all: 2 } as const;
export type ReadScope = (typeof readScopes)[keyof typeof readScopes];

export class AppView implements StagedView {
  /** The highest level that was read since this field was last set to `services`. */
  readScope: ReadScope = readScopes.services;
  /** The name of the property that is reading, for a verdict that has to name it. */
  reader = "";
  /** While this flag is set, `isQuiet` is false. */
  isRestless = false;
  /**
   * The positions of a state that predicates have ever read, except after they had found the world quiet. It is kept
   * only with a symmetry, which need not check again states that agree at these positions (symmetry.ts).
   */
  readonly read = new Set<number>();
  #hasReportedQuiet = false;
  readonly nodes: readonly string[];
  /** The names of the model's nodes, which include parts. */
  readonly #members: readonly string[];
  readonly #model: AppModel;
  readonly #presentNames: WorldNames;
  /** The names in the world of an earlier release. */
  readonly #oldNames: WorldNames | undefined;
  /** The views of messages, by channel and message. Each view is made once, frozen, and reused. */
  readonly #messages: MessageView[][] = [];
  #state: Int32Array;

  constructor(model: AppModel, state: Int32Array) {
    this.#model = model;
    this.#presentNames = new WorldNames(model.definition);
    this.#oldNames = model.definition.deployment && new WorldNames(model.definition.deployment.before);
    this.#state = state;
    this.nodes = [...model.definition.nodes.keys()];
    this.#members = [...model.members.keys()];
  }

  /** The positions in a state that belong to nodes, and those that belong to clients. */
  get positions(): { readonly nodes: readonly number[]; readonly clients: readonly number[] } {
    return {
      nodes: this.#members.map((_, node) => node),
      clients: this.#model.clients.names.map((_, client) => this.#model.layout.client(client)),
    };
  }

  get stage(): StagedView["stage"] {
    return this.#model.deployments?.stage(this.#state) ?? "new";
  }

  get #names(): WorldNames {
    return this.#oldNames === undefined || this.stage === "new" ? this.#presentNames : this.#oldNames;
  }

  /** Makes this a view of another state, so that a search needs only one. */
  turnTo(state: Int32Array): this {
    this.#state = state;
    this.#hasReportedQuiet = false;
    return this;
  }

  service<T>(address: Address, ...key: string[]): T | undefined {
    const name = this.#names.serviceAt(address, key);
    const number = this.#members.indexOf(memberWith(this.#model.definition.nodes, nodeOfAddress(address), name));
    const { states } = this.#model.nodes[number]!;
    this.#reads(number);
    const { state, app } = states.view(this.#state[number]!);
    return visibleService(state, app, name) as T | undefined;
  }

  services<T>(name: string): readonly T[] {
    this.#names.requireService(name);
    const found: FoundService[] = [];
    for (const { number, states } of this.#model.nodes) {
      const { app } = states.moment(this.#state[number]!).node;
      if (!app.has(name) && !app.kinds.all.has(name)) continue;
      this.#reads(number);
      for (const each of servicesCalled(states.view(this.#state[number]!).state, app, name)) found.push(each);
    }
    return inOrderOfNames(found) as T[];
  }

  #reads(position: number): void {
    if (this.#model.symmetry !== undefined && !(this.#hasReportedQuiet && this.readScope === readScopes.all))
      this.read.add(position);
  }

  get messages(): readonly MessageView[] {
    this.readScope = readScopes.all;
    const model = this.#model;
    const nodes = model.nodes.length;
    const found: MessageView[] = [];
    for (let from = 0; from < nodes; from++) {
      for (let to = 0; to < nodes; to++) {
        this.#reads(model.layout.queue(from, to));
        const queue = this.#state[model.layout.queue(from, to)]!;
        if (queue !== 0)
          for (const message of model.messages.inQueue(queue)) found.push(this.#message(from, to, message));
      }
    }
    return found.filter(({ service }) => service !== upkeepService);
  }

  #message(from: number, to: number, message: number): MessageView {
    const channel = from * this.#members.length + to;
    this.#messages[channel] ??= [];
    const known = this.#messages[channel];
    known[message] ??= frozen(
      messageView(
        this.#model.members.get(this.#members[from]!)!,
        this.#members[to]!,
        this.#model.messages.payloadOf(message),
      ),
    );
    return known[message];
  }

  answers(client: string): readonly Outcome<unknown>[] {
    if (this.readScope < readScopes.answers) this.readScope = readScopes.answers;
    const number = this.#model.clients.names.indexOf(client);
    if (number < 0) {
      // A client that only the world of an earlier release has makes no calls.
      this.#names.requireClient(client);
      return [];
    }
    this.#reads(this.#model.layout.client(number));
    return this.#model.clients.states.answersOf(this.#state[this.#model.layout.client(number)]!);
  }

  get isQuiet(): boolean {
    this.readScope = readScopes.all;
    const { askingForQuiet } = this.#model;
    if (this.reader !== "" && !askingForQuiet.has(this.reader))
      askingForQuiet.set(this.reader, programLocation()?.name);
    this.#hasReportedQuiet = !this.isRestless && this.#model.isQuiet(this.#state);
    return this.#hasReportedQuiet;
  }
}

/** Freezes plain objects and arrays, and those that they contain. */
function frozen<T>(value: T): T {
  if (typeof value !== "object" || value === null || Object.isFrozen(value)) return value;
  const prototype = Object.getPrototypeOf(value) as unknown;
  if (prototype !== Object.prototype && prototype !== Array.prototype) return value;
  Object.freeze(value);
  for (const child of Object.values(value)) frozen(child);
  return value;
}
