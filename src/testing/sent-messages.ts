/**
 * The messages that services of a system under test have been sent, from nodes and from outside. Messages of turns that a crash
 * has undone do not count.
 */
import { upkeepService } from "../base/service-key.ts";
import { type Address, nodeOfAddress, serviceOfAddress } from "../base/address.ts";
import { indexOfPart } from "../base/part.ts";
import { entryOf } from "../service/message-table.ts";
import { classOfService } from "../service/service-class.ts";
import type { Member } from "../sim/world/members.ts";
import { bytesOf, valuesOf } from "../sim/world/message-copies.ts";
import type { NodeState } from "../turn/state/node-state.ts";
import { questionService, readPayload } from "../turn/state/payload.ts";
import { findAnyService } from "../sim/world/whole-state.ts";
import type { TurnInput } from "../turn/contract/turn-input.ts";
import type { TurnOutputs } from "../turn/contract/turn-outputs.ts";
import type { Kinds } from "../service/kinds.ts";

interface SentMessage {
  /** The node or part whose turn sent it, or received it from outside; and the number of that turn. */
  readonly node: string;
  turn: number;
  readonly from: string;
  readonly to: Address;
  readonly method: string;
  readonly args: Uint8Array;
}

export class SentMessages {
  #messages: SentMessage[] = [];
  /** By node, the last request that has begun, because one may begin twice. */
  readonly #begun = new Map<string, { readonly request: number; readonly message: SentMessage }>();

  /** A turn is about to handle this input. */
  begins({ name: node, node: whole }: Member, turn: number, input: TurnInput): void {
    if (input.kind !== "request") return;
    const { service, method, args, sender, origin } = input.request;
    // Messages from nodes are recorded by the turn that sends them.
    if (origin.kind !== "external" || this.#begun.get(node)?.request === origin.request) return;
    const bytes = bytesOf(args, `${service}.${method}`);
    const message: SentMessage = { node, turn, from: sender.kind, to: `${whole}/${service}`, method, args: bytes };
    this.#begun.set(node, { request: origin.request, message });
    this.#messages.push(message);
  }

  /** The request from outside that has just begun has to wait. It is recorded again when it runs. */
  postponed(node: string): void {
    const { message } = this.#begun.get(node)!;
    this.#begun.delete(node);
    if (this.#messages.at(-1) === message) this.#messages.pop();
  }

  /** Records the messages of a turn. Do not call it for a turn that has only forwarded a request. */
  ran(member: Member, turn: number, { messages, localIds }: TurnOutputs, state: NodeState): void {
    for (const { node: peer, payload } of messages) {
      const read = readPayload(payload);
      if (read.kind !== "request") continue;
      const { service, method, args } = read;
      const to = indexOfPart(member.part, peer) === undefined ? peer : member.node;
      this.#add(member, turn, service.includes("/") ? (service as Address) : `${to}/${service}`, method, args);
    }
    for (const id of localIds) {
      const message = state.local.get(id);
      if (message === undefined || !("request" in message)) continue;
      const { service, method, args } = message.request;
      const found = findAnyService(state, service);
      // A service may also send itself methods that are not in `messages`. These are left out.
      if (found === undefined || entryOf(classOfService(found), method) !== undefined)
        this.#add(member, turn, `${member.node}/${service}`, method, args);
    }
  }

  #add({ name: node, node: from }: Member, turn: number, to: Address, method: string, args: readonly unknown[]): void {
    if (![upkeepService, questionService].includes(serviceOfAddress(to)))
      this.#messages.push({ node, turn, from, to, method, args: bytesOf(args, method) });
  }

  /** Forgets the messages of turns that a crash has undone: the node has recovered only up to `lastTurn`. */
  cut(node: string, lastTurn: number): void {
    this.#begun.delete(node);
    this.#messages = this.#messages.filter((message) => message.node !== node || message.turn <= lastTurn);
  }

  /** The node goes on from older data: the messages that it has sent since the backup still count. */
  keep(node: string): void {
    for (const message of this.#messages) if (message.node === node) message.turn = 0;
  }

  /**
   * The messages to one service. `service` is the name under which the node stores it. Addresses spell a key
   * differently, so `kinds` converts them.
   */
  to(
    node: string,
    service: string,
    kinds: Kinds,
  ): { readonly from: string; readonly method: string; readonly args: readonly unknown[] }[] {
    return this.#messages
      .filter(({ to }) => nodeOfAddress(to) === node && kinds.storedName(serviceOfAddress(to)) === service)
      .map(({ from, method, args }) => ({ from, method, args: valuesOf(args) }));
  }
}
