/**
 * The state of a simulated world, as properties read it (WorldView): each node as it was after the last turn that it
 * ran. Nodes are born one after the other here, and all at once in the model checker, so what a property says about a
 * node before its birth does not count.
 */
import { upkeepService } from "../../base/service-key.ts";
import { nodeOfAddress, type Address } from "../../base/address.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { SimulatedClient } from "./simulated-client.ts";
import type { SimulatedMachine } from "../machines/simulated-machine.ts";
import { type Member, membersOf, memberWith } from "../world/members.ts";
import {
  WorldNames,
  type MessageView,
  type WorldDefinition,
  type WorldView,
  messageView,
} from "../world/world-definition.ts";
import { inOrderOfNames, type FoundService, servicesCalled, visibleService } from "../world/keys-of-kinds.ts";
import { hasPeriodicTimers, pendingWork } from "./pending-work.ts";

export class LiveView implements WorldView {
  readonly nodes: readonly string[];
  readonly #machines: ReadonlyMap<string, SimulatedMachine>;
  readonly #members: ReadonlyMap<string, Member>;
  readonly #clients: readonly SimulatedClient[];
  readonly #isAwaited: () => boolean;
  readonly #names: WorldNames;
  readonly #declared: WorldDefinition["nodes"];
  /** Whether the property has read a node that is not born yet. */
  #isEarly = false;
  #isBetweenEvents = false;
  #isRestless = false;
  /** Whether anything has read `isQuiet`. */
  isQuietRead = false;

  /** `isAwaited`: whether somebody other than these clients waits for an answer. `nodes`: if a test has given them other parts. */
  constructor(
    definition: WorldDefinition,
    machines: ReadonlyMap<string, SimulatedMachine>,
    clients: readonly SimulatedClient[],
    isAwaited = () => false,
    nodes = definition.nodes,
  ) {
    this.#names = new WorldNames(definition);
    this.#declared = nodes;
    this.nodes = [...nodes.keys()];
    this.#members = membersOf(nodes);
    this.#machines = machines;
    this.#clients = clients;
    this.#isAwaited = isAwaited;
  }

  /** What `read` returns or throws; undefined if it has read a node that is not born yet. */
  ask<T>(read: (view: WorldView) => T): T | undefined {
    this.#isEarly = false;
    try {
      const answer = read(this);
      return this.#isEarly ? undefined : answer;
    } catch (error) {
      if (this.#isEarly) return undefined;
      throw error;
    }
  }

  service<T>(address: Address, ...key: string[]): T | undefined {
    const name = this.#names.serviceAt(address, key);
    const machine = this.#machines.get(memberWith(this.#declared, nodeOfAddress(address), name));
    if (machine === undefined || machine.hasDeparted) return undefined;
    this.#isEarly ||= machine.kernel === undefined;
    const view = machine.kernel?.view;
    return view && (visibleService(view.state, view.options.app, name) as T | undefined);
  }

  services<T>(name: string): readonly T[] {
    this.#names.requireService(name);
    const found: FoundService[] = [];
    for (const [node, { hasDeparted, kernel }] of this.#machines) {
      if (hasDeparted) continue;
      if (kernel === undefined) this.#isEarly ||= this.#members.get(node)!.app.factories.has(name);
      else for (const each of servicesCalled(kernel.view.state, kernel.view.options.app, name)) found.push(each);
    }
    return inOrderOfNames(found) as T[];
  }

  get messages(): readonly MessageView[] {
    const found: MessageView[] = [];
    for (const [from, { hasDeparted, kernel }] of this.#machines) {
      this.#isEarly ||= kernel === undefined && !hasDeparted;
      for (const { peer, sent, acknowledged, outbox } of kernel?.view.channels.all() ?? []) {
        const consumed = this.#machines.get(peer)?.kernel?.view.channels.get(from)?.executed ?? 0;
        for (let number = Math.max(consumed, acknowledged) + 1; number <= sent; number++) {
          const payload = outbox.peek(number);
          if (payload !== undefined) found.push(messageView(this.#members.get(from)!, peer, payload));
        }
      }
    }
    return found.filter(({ service }) => service !== upkeepService);
  }

  answers(client: string): readonly Outcome<unknown>[] {
    this.#names.requireClient(client);
    return this.#clients.find(({ name }) => name === client)?.answers ?? [];
  }

  get isQuiet(): boolean {
    this.isQuietRead = true;
    if (this.#isRestless || this.#isAwaited()) return false;
    const clients = this.#isBetweenEvents ? this.#clients.filter(({ isWaiting }) => !isWaiting) : this.#clients;
    return pendingWork(this.#machines, clients, Infinity).size === 0;
  }

  /**
   * Reads the world between two events. No answer is about to leave then, so a client that waits does not keep the world from
   * being quiet.
   */
  betweenEvents<T>(visit: () => T): T {
    this.#isBetweenEvents = true;
    try {
      return visit();
    } finally {
      this.#isBetweenEvents = false;
    }
  }

  /** Whether something fails only because the world is quiet, while periodic timers may still make it hold. */
  isTooEarlyFor(holds: () => boolean): boolean {
    if (!this.isQuietRead || !hasPeriodicTimers(this.#machines.values()) || !this.isQuiet) return false;
    this.#isRestless = true;
    try {
      return holds();
    } finally {
      this.#isRestless = false;
    }
  }
}
