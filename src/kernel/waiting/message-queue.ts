/**
 * The order of the messages that a node sends to itself. Without `fair`, it is the order of sending. With it, the owners that have sent
 * messages take turns, and two orders remain: one owner's messages run in the order of sending, and so do those for one service. If an
 * owner's oldest message is not the oldest for its service, the owner gives its turn to the message that is in the way.
 * A message that is not admitted is asked about again as *urgent* if it delays an owner that is not held back (admission.ts).
 *
 * Answers always keep their position for their receiver. But while their sender waits for an owner that is held back, they are *detached*
 * from it. Otherwise each call to a shared service would force all its messages to that owner to run, and with them the answers that make
 * the owner send more.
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
  /** Whether the messages to this owner or service have to be admitted. */
  hasBackpressure(name: string): boolean;
  /** Whether urgent messages can add only a bounded amount of work, as in a shortage. */
  limitsUrgent(): boolean;
  isAnswer(id: number): boolean;
  /** Whether the messages that are in the way of this one are urgent. */
  mustNotWait(id: number, sender: string, receiver: string | undefined): boolean;
}

interface Entry {
  readonly id: number;
  sender: SendingOwner;
  readonly receiver: string | undefined;
  nextOfSender: Entry | undefined;
  /** The entries for one service form a ring, so the newest leads to the oldest. */
  nextForReceiver: Entry | undefined;
}

/** It is either ready or held. A detached answer has one for itself. */
interface SendingOwner extends Linked<SendingOwner> {
  readonly name: string;
  first: Entry | undefined;
  last: Entry | undefined;
  /** Its messages up to this one may all wait, so the next search for one that must not begins behind it. */
  searched: Entry | undefined;
  /** Its messages up to this one are all for owners that are held back, so the next search for answers begins behind it. */
  passed: Entry | undefined;
  readonly isDetached: boolean;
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

  hasMessageFor(receiver: string): boolean {
    return this.#newestFor.get(receiver) !== undefined;
  }

  add(id: number, route: MessageRoute | undefined): void {
    if (route === undefined) {
      assert(this.#senders.size === 0, "messages without a route are older than those with one");
      return this.#inOrder.push(id);
    }
    const { receiver } = route;
    const sender = this.#senders.get(route.sender) ?? this.#addSender(route.sender, false);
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

  #addSender(name: string, isDetached: boolean): SendingOwner {
    const sender: SendingOwner = {
      name,
      first: undefined,
      last: undefined,
      searched: undefined,
      passed: undefined,
      isDetached,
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
      else if (this.#gate.admits(entry.id, false)) this.#chosen = entry;
      else if (this.#detachAnswers(sender) || this.#detachAnswers(entry.sender)) continue;
      else if (this.#admitsAsUrgent(entry, sender)) this.#chosen = entry;
      else this.#senders.hold(sender);
    }
    return this.#chosen;
  }

  /**
   * Call it when the sender's first message has to wait. Detaches that message if it is an answer, and otherwise the answers to other
   * owners that only messages to held-back owners precede. Returns whether it has detached any.
   */
  #detachAnswers(sender: SendingOwner): boolean {
    if (sender.isDetached) return false;
    if (this.#gate.isAnswer(sender.first!.id)) {
      this.#detach(sender.first!, undefined);
      return true;
    }
    let hasDetached = false;
    for (let entry = after(sender, sender.passed); entry !== undefined; entry = after(sender, sender.passed)) {
      if (this.#isForHeldOwner(entry)) sender.passed = entry;
      else if (this.#gate.isAnswer(entry.id)) {
        this.#detach(entry, sender.passed);
        hasDetached = true;
        // An answer whose receiver is unknown has no position to keep, so it runs before anything can overtake it.
        if (entry.receiver === undefined) this.#chosen = entry;
      } else break;
      if (this.#chosen !== undefined) break;
    }
    return hasDetached;
  }

  #detach(answer: Entry, previous: Entry | undefined): void {
    unlink(answer, previous);
    this.#senders.releaseOne(answer.sender);
    answer.sender = this.#addSender(`#answer ${answer.id}`, true);
    answer.sender.first = answer;
    answer.sender.last = answer;
  }

  #isForHeldOwner({ receiver }: Entry): boolean {
    return receiver !== undefined && this.#gate.hasBackpressure(receiver);
  }

  /** `entry` is the first message of `waiting`, or is in the way of that message. */
  #admitsAsUrgent(entry: Entry, waiting: SendingOwner): boolean {
    const gate = this.#gate;
    if (!gate.admits(entry.id, true)) return false;
    if (entry.sender !== waiting && this.#makesWayFor(entry, waiting)) return true;
    for (let later = after(waiting, waiting.searched); later !== undefined; later = later.nextOfSender) {
      if (later !== entry && gate.mustNotWait(later.id, waiting.name, later.receiver)) return true;
      waiting.searched = later;
    }
    return false;
  }

  /** Whether another sender's entry is urgent because it is in the way of the first message of `waiting`. */
  #makesWayFor(entry: Entry, waiting: SendingOwner): boolean {
    const gate = this.#gate;
    const wanted = waiting.first!;
    if (gate.isAnswer(entry.id)) return gate.admits(wanted.id, false);
    if (waiting.isDetached) return gate.limitsUrgent();
    return !gate.hasBackpressure(waiting.name) && (gate.limitsUrgent() || gate.admits(wanted.id, false));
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
    const { receiver } = entry;
    this.#chosen = undefined;
    unlink(entry, undefined);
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
    for (const sender of this.#senders.all) {
      sender.searched = undefined;
      sender.passed = undefined;
    }
  }

  /** The messages that will probably run soon. */
  *upcoming(): Iterable<number> {
    yield* this.#inOrder;
    for (const { first } of this.#senders.ready) if (first !== undefined) yield first.id;
    for (let entry = this.#chosen?.nextOfSender; entry !== undefined; entry = entry.nextOfSender) yield entry.id;
  }
}

/** The sender's message that follows `previous`, or its first one. */
function after(sender: SendingOwner, previous: Entry | undefined): Entry | undefined {
  return previous === undefined ? sender.first : previous.nextOfSender;
}

/** Removes the entry from the messages of its sender. */
function unlink(entry: Entry, previous: Entry | undefined): void {
  const { sender } = entry;
  assert(after(sender, previous) === entry, "a message leaves its sender's queue from the position where it is");
  if (previous === undefined) sender.first = entry.nextOfSender;
  else previous.nextOfSender = entry.nextOfSender;
  if (sender.last === entry) sender.last = previous;
  if (sender.searched === entry) sender.searched = previous;
  if (sender.passed === entry) sender.passed = previous;
  entry.nextOfSender = undefined;
}
