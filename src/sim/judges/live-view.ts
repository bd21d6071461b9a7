/**
 * The state of a simulated world, as properties read it (WorldView): each node as it was after the last turn that it
 * ran.
 */
import { nodeOfAddress, serviceOfAddress, type Address } from "../../base/address.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { SimulatedClient } from "./simulated-client.ts";
import type { SimulatedMachine } from "../machines/simulated-machine.ts";
import {
  WorldNames,
  type MessageView,
  type WorldDefinition,
  type WorldView,
  messageView,
} from "../world/world-definition.ts";
import { findService } from "../../turn/state/service-table.ts";
import { pendingWork } from "./pending-work.ts";

export class LiveView implements WorldView {
  readonly nodes: readonly string[];
  readonly #machines: ReadonlyMap<string, SimulatedMachine>;
  readonly #clients: readonly SimulatedClient[];
  readonly #isAwaited: () => boolean;
  readonly #names: WorldNames;

  /** `isAwaited`: whether somebody other than these clients waits for an answer. */
  constructor(
    definition: WorldDefinition,
    machines: ReadonlyMap<string, SimulatedMachine>,
    clients: readonly SimulatedClient[],
    isAwaited = () => false,
  ) {
    this.#names = new WorldNames(definition);
    this.nodes = [...machines.keys()];
    this.#machines = machines;
    this.#clients = clients;
    this.#isAwaited = isAwaited;
  }

  service<T>(address: Address): T | undefined {
    this.#names.demandAddress(address);
    const machine = this.#machines.get(nodeOfAddress(address));
    return machine === undefined || machine.hasDeparted
      ? undefined
      : machine.kernel && (findService(machine.kernel.state, serviceOfAddress(address)) as T | undefined);
  }

  services<T>(name: string): readonly T[] {
    this.#names.demandService(name);
    const found: T[] = [];
    for (const { hasDeparted, kernel } of this.#machines.values()) {
      const service = hasDeparted || kernel === undefined ? undefined : findService(kernel.state, name);
      if (service !== undefined) found.push(service as T);
    }
    return found;
  }

  get messages(): readonly MessageView[] {
    const found: MessageView[] = [];
    for (const [from, { kernel }] of this.#machines) {
      for (const { peer, sent, acknowledged, outbox } of kernel?.channels.all() ?? []) {
        const consumed = this.#machines.get(peer)?.kernel?.channels.get(from)?.executed ?? 0;
        for (let number = Math.max(consumed, acknowledged) + 1; number <= sent; number++) {
          const payload = outbox.payloadOf(number);
          if (payload !== undefined) found.push(messageView(from, peer, payload));
        }
      }
    }
    return found;
  }

  answers(client: string): readonly Outcome<unknown>[] {
    this.#names.demandClient(client);
    return this.#clients.find(({ name }) => name === client)?.answers ?? [];
  }

  get isQuiet(): boolean {
    return !this.#isAwaited() && pendingWork(this.#machines.values(), this.#clients, Infinity).size === 0;
  }
}
