/**
 * Routes the messages that a part of a node sends. Parts send to each other directly, and only part 0 talks with other
 * nodes. A part that gets a request for a service that is not its own forwards it, in a turn. The route depends on nothing
 * that changes, so the messages of one sender to one service stay in order (K4) and arrive once (K3), hop by hop.
 */
import type { Address, MethodAddress } from "../../base/address.ts";
import { nameOfPart, type NodePart } from "../../base/part.ts";
import type { AppDefinition } from "../../service/app.ts";

/** The next node, and what a request calls its service there: by its whole address, if that node is to forward it to a peer. */
export interface Hop {
  readonly node: string;
  readonly service: string;
}

export class Routes {
  readonly #part: NodePart;
  readonly #app: AppDefinition;
  readonly #names: readonly string[];

  constructor(part: NodePart, app: AppDefinition) {
    this.#part = part;
    this.#app = app;
    this.#names = Array.from({ length: part.count }, (_, index) => nameOfPart(part.node, index));
  }

  hopTo({ address, node, service }: MethodAddress): Hop {
    const { node: own, index, count } = this.#part;
    if (node === own) return { node: this.#names[this.#app.partOf(service, count)]!, service };
    return index === 0 ? { node, service } : { node: own, service: address };
  }

  /** Where a request for this service has to go on; undefined if the service belongs to this part. */
  onwardAddress(service: string): Address | undefined {
    const { node, index, count } = this.#part;
    if (isLeaving({ service })) return service as Address;
    return this.#app.partOf(service, count) === index ? undefined : `${node}/${service}`;
  }
}

/** Whether part 0 is to pass the request on to another node. */
export function isLeaving({ service }: { readonly service: string }): boolean {
  return service.includes("/");
}
