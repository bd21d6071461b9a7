/** The lane of the messages that a node sends to itself: which owner each belongs to, which may begin, and how long they have waited. */
import { Queue } from "../../base/queue.ts";
import { topOfName } from "../../base/service-key.ts";
import type { TurnInput } from "../../turn/contract/turn-input.ts";
import { drivesListPass } from "../../turn/running/upkeep-messages.ts";
import { keptFor } from "../../turn/work/set-aside.ts";
import type { OwnerAdmission } from "./admission.ts";
import type { OwnerLoad } from "./owner-load.ts";
import { type MessageGate, MessageQueue, type MessageRoute } from "./message-queue.ts";
import type { RetryLanes } from "./retry-lanes.ts";
import type { QueueContext } from "./queue-context.ts";

/** The age of a message is known to within this time. */
const ageStepMs = 1_000;

export interface LocalMessagePorts extends QueueContext {
  readonly ownerLoad: OwnerLoad;
  readonly admission: OwnerAdmission;
  readonly aside: RetryLanes;
  /** Moves the input to the end of its side lane. `name` says in notes where it comes from. */
  putAside(input: TurnInput, name: string): void;
  /** Called when the last message that a restore has put into the part is gone. */
  inheritedDone(): void;
}

export class LocalMessages {
  readonly queue: MessageQueue;
  readonly #ports: LocalMessagePorts;
  /** Messages up to this number run in the order of sending, because the senders of some are unknown. */
  #lastInOrder = 0;
  /** For some of the waiting messages, in order: when they were sent, or when this process found them. */
  readonly #sentAt = new Queue<{ readonly id: number; readonly at: number }>();
  #nextSentAt = 0;
  /**
   * The message that drives the rebuild of lists, if it is among those that keep one order. It overtakes a message that is not admitted,
   * because the work that makes that receiver heavy may be waiting for a list.
   */
  #rebuildId: number | undefined;

  constructor(ports: LocalMessagePorts) {
    const gate: MessageGate = {
      admits: (id, isUrgent) => this.#admits(id, isUrgent),
      hasBackpressure: (owner) => ports.ownerLoad.holdsMessagesTo(owner),
      limitsUrgent: () => ports.admission.isShort,
      isAnswer: (id) => this.#isAnswer(id),
      mustNotWait: (id, sender, receiver) => this.#mustNotWait(id, sender, receiver),
    };
    this.#ports = ports;
    this.queue = new MessageQueue(gate);
  }

  get isEmpty(): boolean {
    return this.queue.isEmpty && this.#overtaking === undefined;
  }

  /** Queues the messages that a start has found. */
  restore(): void {
    const { local } = this.#ports.state();
    const ids = [...local.keys()].sort((a, b) => a - b);
    const lastUnknown = ids.findLast((id) => local.get(id)!.by === undefined) ?? 0;
    this.#lastInOrder = Math.max(this.#lastInOrder, lastUnknown);
    this.add(ids);
  }

  add(ids: readonly number[]): void {
    if (ids.length === 0) return;
    const { local } = this.#ports.state();
    this.#noteTime(ids[0]!);
    for (const id of ids) {
      const isInherited = this.#isInherited(id);
      const peer = isInherited ? undefined : keptFor(local.get(id)!);
      if (isInherited) this.#lastInOrder = Math.max(this.#lastInOrder, id);
      if (peer === undefined && id <= this.#lastInOrder && drivesListPass(local.get(id)!)) this.#rebuildId = id;
      if (peer === undefined) this.queue.add(id, this.#routeOf(id));
      else this.#ports.putAside({ kind: "local", id }, peer);
    }
  }

  #routeOf(id: number): MessageRoute | undefined {
    if (id <= this.#lastInOrder) return undefined;
    return { sender: this.senderOf(id), receiver: this.#ports.receiverOf({ kind: "local", id }) };
  }

  /** The owner that has sent the message. Empty for all messages that keep one order. */
  senderOf(id: number): string {
    return id <= this.#lastInOrder ? "" : (this.#ports.state().local.get(id)?.by ?? "");
  }

  #isAnswer(id: number): boolean {
    const message = this.#ports.state().local.get(id);
    return message !== undefined && !("request" in message);
  }

  #admits(id: number, isUrgent: boolean): boolean {
    const { ownerLoad, admission } = this.#ports;
    if (!ownerLoad.hasHeavyOwners) return true;
    const message = this.#ports.state().local.get(id);
    if (message === undefined) return true;
    if (!("request" in message)) return isUrgent || id <= this.#lastInOrder || admission.admitsAnswer(id, message.call);
    const receiver = this.#ports.receiverOf({ kind: "local", id })!;
    if (!isUrgent && admission.holdsMessageFrom(this.senderOf(id), receiver, message.request.method)) return false;
    // All owners wait for a message whose sender is unknown, and all channels for an inherited one.
    const delaysAll = id <= this.#lastInOrder;
    return admission.admitsMessage(receiver, message.request.method, isUrgent || delaysAll);
  }

  /** True for a message between owners that are not held back, for their calls, and for the answers to them. */
  #mustNotWait(id: number, sender: string, receiver: string | undefined): boolean {
    const { ownerLoad } = this.#ports;
    const message = this.#ports.state().local.get(id);
    if (message === undefined) return false;
    const isReceiverHeld = receiver !== undefined && ownerLoad.holdsMessagesTo(receiver);
    if (!("request" in message)) return !isReceiverHeld;
    if (ownerLoad.holdsMessagesTo(sender)) return false;
    const { origin } = message.request;
    return !isReceiverHeld || origin.kind !== "local" || this.#ports.isWaitedFor(origin.call);
  }

  /** Whether only the backpressure on its owner keeps further messages from this service. */
  isUnderBackpressure(service: string): boolean {
    const { ownerLoad, admission } = this.#ports;
    if (!ownerLoad.holdsMessagesTo(service)) return false;
    return this.queue.hasMessageFor(service) || admission.producers.arePaused(topOfName(service));
  }

  peek(): TurnInput | undefined {
    const { aside } = this.#ports;
    const { local } = this.#ports.state();
    for (let id = this.queue.peek(); id !== undefined; id = this.queue.peek()) {
      const input = { kind: "local", id } as const;
      // An upgrade may have turned some of these messages into dead letters.
      if (local.has(id)) {
        const lane = aside.isEmpty ? undefined : aside.laneFor(input);
        if (lane === undefined) return input;
        this.#ports.putAside(input, lane.name);
      }
      this.take(id);
    }
    const id = this.#overtaking;
    return id === undefined ? undefined : { kind: "local", id };
  }

  get #overtaking(): number | undefined {
    const id = this.#rebuildId;
    if (id === undefined || !this.#ports.state().local.has(id)) return undefined;
    return this.#ports.aside.laneFor({ kind: "local", id }) === undefined ? id : undefined;
  }

  /** Removes the message that `peek` has returned. One that has overtaken others leaves their queue when `peek` comes to it. */
  take(id: number): void {
    if (id === this.#rebuildId) {
      this.#rebuildId = undefined;
      if (id !== this.queue.firstInOrder) return;
    }
    const wasInherited = this.hasInherited;
    this.queue.shift();
    if (wasInherited && !this.hasInherited) this.#ports.inheritedDone();
  }

  /**
   * Whether messages that a restore has put into the part have yet to run. Their senders may now be in any other part, so the channels
   * wait for them (K4).
   */
  get hasInherited(): boolean {
    return this.#isInherited(this.queue.firstInOrder);
  }

  #isInherited(id: number | undefined): boolean {
    return id !== undefined && id <= (this.#ports.state().restoredWith?.lastId ?? 0);
  }

  // ---- ages

  #noteTime(id: number): void {
    const now = this.#ports.now();
    if (now < this.#nextSentAt) return;
    this.#nextSentAt = now + ageStepMs;
    this.#sentAt.push({ id, at: now });
    this.#dropTimesBefore(this.#oldestId ?? id);
  }

  #dropTimesBefore(id: number): void {
    while (this.#sentAt.length > 1 && this.#sentAt.at(1)!.id <= id) this.#sentAt.shift();
  }

  /** An undone turn moves its message to the end of the table, so a message that is being retried may be passed over. */
  get #oldestId(): number | undefined {
    const [first] = this.#ports.state().local.keys();
    return first === undefined ? undefined : Math.min(first, this.queue.firstInOrder ?? first);
  }

  /** When the oldest waiting message was sent, in node time; undefined if none waits. */
  get oldestAt(): number | undefined {
    const id = this.#oldestId;
    if (id === undefined) return undefined;
    this.#dropTimesBefore(id);
    return this.#sentAt.peek()?.at;
  }
}
