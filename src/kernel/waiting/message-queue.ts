/**
 * The order of the messages that a node sends to itself. Without `fair`, it is the order of sending. With it, the owners that have sent
 * messages take turns, and two orders remain: one owner's messages run in the order of sending, and so do those for one service. If an
 * owner's oldest message is not the oldest for its service, the owner gives its turn to the message that is in the way.
 * A message that is not admitted is asked about again as *urgent* if it delays an owner that is not held back (admission.ts).
 *
 * This queue is not durable. The messages are in a table of the node's state.
 */
import { assert } from "../../base/assert.ts";
import { Queue } from "../../base/queue.ts";
import type { ChooseOwner } from "../contract/kernel-observer.ts";
import type { Linked } from "../../turn/collections/linked-list.ts";
import { Rotation } from "../collections/rotation.ts";
import { ChurnMap } from "../../turn/collections/churn-map.ts";

/** Who has sent a message, and the service that it is for, if that is known. */
export interface MessageRoute {
  readonly sender: string;
  readonly receiver: string | undefined;
}

export interface MessageGate {
  /** A message that is not admitted waits until `release`, and so do the messages that must not overtake it. */
  admits(id: number, isUrgent: boolean): boolean;
  /** Whether the messages to this owner have to be admitted. */
  hasBackpressure(owner: string): boolean;
  /** Whether the messages that are in the way of this one are urgent. */
  mustNotWait(id: number, sender: string, receiver: string | undefined): boolean;
}

interface Entry {
  readonly id: number;
  readonly sender: SendingOwner;
  readonly receiver: string | undefined;
  nextOfSender: Entry | undefined;
  /** The entries for one service form a ring, so the newest leads to the oldest. */
  nextForReceiver: Entry | undefined;
}

/** It is either ready or held. */
interface SendingOwner extends Linked<SendingOwner> {
  readonly name: string;
  first: Entry | undefined;
  last: Entry | undefined;
  /** Its messages up to this one may all wait, so the next search for one that must not begins behind it. */
  searched: Entry | undefined;
}

export class MessageQueue {
  /** The messages without a route. They run before all others. */
  readonly #inOrder = new Queue<number>();
  #isHeld = false;
  /** An owner is held if its next message was not admitted. */
  readonly #senders = new Rotation<SendingOwner>();
  readonly #newestFor = new ChurnMap<string, Entry>();
  /** The entry that `peek` has chosen. */
  #chosen: Entry | undefined;
  readonly #gate: MessageGate;

  constructor(gate: MessageGate) {
    this.#gate = gate;
  }

  /** Whether no message can run. */
  get isEmpty(): boolean {
    return this.#inOrder.length > 0 ? this.#isHeld : this.#senders.first === undefined;
  }

  /** The first of the messages that have no route. */
  get firstInOrder(): number | undefined {
    return this.#inOrder.peek();
  }

  add(id: number, route: MessageRoute | undefined): void {
    if (route === undefined) {
      assert(this.#senders.size === 0, "messages without a route are older than those with one");
      return this.#inOrder.push(id);
    }
    const { receiver } = route;
    const sender = this.#senders.get(route.sender) ?? this.#addSender(route.sender);
    const entry: Entry = { id, sender, receiver, nextOfSender: undefined, nextForReceiver: undefined };
    if (sender.last === undefined) sender.first = entry;
    else sender.last.nextOfSender = entry;
    sender.last = entry;
    this.#senders.releaseOne(sender);
    if (receiver === undefined) return;
    const newest = this.#newestFor.get(receiver);
    entry.nextForReceiver = newest?.nextForReceiver ?? entry;
    if (newest !== undefined) newest.nextForReceiver = entry;
    this.#newestFor.set(receiver, entry);
  }

  #addSender(name: string): SendingOwner {
    const sender: SendingOwner = {
      name,
      first: undefined,
      last: undefined,
      searched: undefined,
      previous: undefined,
      next: undefined,
    };
    this.#senders.add(sender);
    this.#senders.enqueue(sender);
    return sender;
  }

  /** The message that runs next. It stays the same until `shift` or `passTurns`. */
  peek(): number | undefined {
    const first = this.#inOrder.peek();
    if (first === undefined) return this.#choose()?.id;
    this.#isHeld ||= !this.#gate.admits(first, false);
    return this.#isHeld ? undefined : first;
  }

  #choose(): Entry | undefined {
    while (this.#chosen === undefined && this.#senders.first !== undefined) {
      const sender = this.#senders.first;
      const entry = sender.first && this.#firstInTheWay(sender.first);
      if (entry === undefined) this.#rotate();
      else if (this.#gate.admits(entry.id, false) || this.#admitsAsUrgent(entry, sender)) this.#chosen = entry;
      else this.#senders.hold(sender);
    }
    return this.#chosen;
  }

  /** `entry` is the first message of `waiting`, or is in the way of that message. */
  #admitsAsUrgent(entry: Entry, waiting: SendingOwner): boolean {
    const gate = this.#gate;
    if (!gate.admits(entry.id, true)) return false;
    if (entry.sender !== waiting && !gate.hasBackpressure(waiting.name)) return true;
    const from = waiting.searched === undefined ? waiting.first : waiting.searched.nextOfSender;
    for (let later = from; later !== undefined; later = later.nextOfSender) {
      if (later !== entry && gate.mustNotWait(later.id, waiting.name, later.receiver)) return true;
      waiting.searched = later;
    }
    return false;
  }

  /** The entry itself, if nothing is in its way. Each round of the loop leads to an older entry. */
  #firstInTheWay(wanted: Entry): Entry {
    let entry = wanted;
    while (entry.receiver !== undefined) {
      const oldest = this.#newestFor.get(entry.receiver)!.nextForReceiver!;
      if (oldest === entry) break;
      entry = oldest.sender.first!;
    }
    return entry;
  }

  /** Removes the message that `peek` has returned. */
  shift(): void {
    if (this.#inOrder.length > 0) return void this.#inOrder.shift();
    const entry = this.#chosen!;
    const { sender, receiver } = entry;
    this.#chosen = undefined;
    sender.first = entry.nextOfSender;
    if (sender.first === undefined) sender.last = undefined;
    if (sender.searched === entry) sender.searched = undefined;
    const newest = receiver === undefined ? undefined : this.#newestFor.get(receiver);
    if (newest === entry) this.#newestFor.delete(receiver!);
    else if (newest !== undefined) newest.nextForReceiver = entry.nextForReceiver;
    this.#rotate();
  }

  #rotate(): void {
    const sender = this.#senders.first!;
    if (sender.first === undefined) this.#senders.delete(sender);
    else this.#senders.enqueue(sender);
  }

  passTurns(choose: ChooseOwner): void {
    this.#chosen = undefined;
    this.#senders.passTurns(choose);
  }

  /** The messages that were not admitted are asked about again. */
  release(): void {
    this.#isHeld = false;
    this.#senders.release();
  }

  /** Call it when `mustNotWait` may have become true for a message. */
  searchAgain(): void {
    for (const sender of this.#senders.all) sender.searched = undefined;
  }

  /** The messages that will probably run soon. */
  *upcoming(): Iterable<number> {
    yield* this.#inOrder;
    for (const { first } of this.#senders.ready) if (first !== undefined) yield first.id;
    for (let entry = this.#chosen?.nextOfSender; entry !== undefined; entry = entry.nextOfSender) yield entry.id;
  }
}
