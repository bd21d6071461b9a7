/**
 * The order of the messages that a node sends to itself. The owners that have sent
 * messages take turns, and two orders remain: one owner's messages run in the order of sending, and so do those for one service. If an
 * owner's oldest message is not the oldest for its service, the owner gives its turn to the message that is in the way.
 * A message that is not admitted is asked about again as *urgent* if it delays an owner that is not held back (admission.ts).
 *
 * If each call to a shared service made all its messages to a held-back owner urgent, the answers among them would make that owner send
 * more. So such messages can *step aside*, from the head of their sender's queue into a side queue. They keep their position for their
 * receiver, and later messages that belong into the same side queue stay behind them (`#sideNameOf`).
 *
 * This queue is not durable. The messages are in a table of the node's state.
 */
import { assert } from "../../base/assert.ts";
import { Queue } from "../../base/queue.ts";
import { topOfName } from "../../base/service-key.ts";
import type { ChooseOwner } from "../contract/kernel-observer.ts";
import type { Linked } from "../../base/collections/linked-list.ts";
import { Rotation } from "../../base/collections/rotation.ts";
import { ChurnMap } from "../../base/collections/churn-map.ts";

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

/** The main queue of an owner, or one of its side queues. It is either ready or held. */
interface SendingOwner extends Linked<SendingOwner> {
  /** The main queue has the name of the owner. */
  readonly name: string;
  readonly owner: string;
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
  #sideQueueCount = 0;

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
    const sender = this.#senders.get(route.sender) ?? this.#addSender(route.sender, route.sender);
    const entry: Entry = { id, sender, receiver, nextOfSender: undefined, nextForReceiver: undefined };
    this.#append(entry);
    if (receiver === undefined) return;
    const newest = this.#newestFor.get(receiver);
    entry.nextForReceiver = newest?.nextForReceiver ?? entry;
    if (newest !== undefined) newest.nextForReceiver = entry;
    this.#newestFor.set(receiver, entry);
  }

  #append(entry: Entry): void {
    const { sender } = entry;
    if (sender.last === undefined) sender.first = entry;
    else sender.last.nextOfSender = entry;
    sender.last = entry;
    this.#senders.releaseOne(sender);
  }

  #addSender(name: string, owner: string): SendingOwner {
    const sender: SendingOwner = {
      name,
      owner,
      first: undefined,
      last: undefined,
      searched: undefined,
      previous: undefined,
      next: undefined,
    };
    if (isSideQueue(sender)) this.#sideQueueCount++;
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
      else this.#resolve(entry, sender);
    }
    return this.#chosen;
  }

  /** `blocker` was not admitted. It is the first message of `waiting`, or is in the way of that message. */
  #resolve(blocker: Entry, waiting: SendingOwner): void {
    const gate = this.#gate;
    const wanted = waiting.first!;
    if (gate.isAnswer(wanted.id) && this.#mayStepAside(wanted, false)) return this.#stepAside(wanted);
    if (!this.#isUrgent(blocker, waiting)) return this.#senders.hold(waiting);
    const isStuck = !gate.admits(blocker.id, true);
    const passed = this.#findPassable(wanted, isStuck);
    if (passed !== undefined) this.#stepAside(passed);
    else if (isStuck) this.#senders.hold(waiting);
    else this.#chosen = blocker;
  }

  #isUrgent(blocker: Entry, waiting: SendingOwner): boolean {
    if (blocker.sender !== waiting && this.#makesWayFor(blocker, waiting)) return true;
    const from = waiting.searched === undefined ? waiting.first : waiting.searched.nextOfSender;
    for (let later = from; later !== undefined; later = later.nextOfSender) {
      if (later !== blocker && this.#gate.mustNotWait(later.id, waiting.owner, later.receiver)) return true;
      waiting.searched = later;
    }
    return false;
  }

  /** Whether the head of another queue is urgent because it is in the way of the first message of `waiting`. */
  #makesWayFor(blocker: Entry, waiting: SendingOwner): boolean {
    const gate = this.#gate;
    const wanted = waiting.first!;
    if (gate.isAnswer(blocker.id)) return gate.admits(wanted.id, false);
    if (gate.isAnswer(wanted.id)) return gate.limitsUrgent();
    if (blocker.sender.owner === waiting.owner || gate.hasBackpressure(waiting.owner)) return false;
    return gate.limitsUrgent() || gate.admits(wanted.id, false);
  }

  /** The entry itself, if nothing is in its way. */
  #firstInTheWay(wanted: Entry): Entry {
    let first = wanted;
    for (let entry = this.#nextInTheWay(wanted); entry !== undefined; entry = this.#nextInTheWay(entry)) first = entry;
    return first;
  }

  /** The head of another queue that has to run before this head. It is always older, so there are no cycles. */
  #nextInTheWay(head: Entry): Entry | undefined {
    if (head.receiver !== undefined) {
      const oldest = this.#newestFor.get(head.receiver)!.nextForReceiver!;
      if (oldest !== head) return oldest.sender.first;
    }
    if (this.#sideQueueCount === 0 || isSideQueue(head.sender)) return undefined;
    return this.#senders.get(this.#sideNameOf(head))?.first;
  }

  /** The oldest message that may step aside, among this one and those in its way. */
  #findPassable(wanted: Entry, isStuck: boolean): Entry | undefined {
    let oldest: Entry | undefined;
    for (let entry: Entry | undefined = wanted; entry !== undefined; entry = this.#nextInTheWay(entry))
      if (this.#mayStepAside(entry, isStuck)) oldest = entry;
    return oldest;
  }

  #mayStepAside({ id, sender, receiver }: Entry, isStuck: boolean): boolean {
    if (isSideQueue(sender) || receiver === undefined) return false;
    return this.#gate.hasBackpressure(receiver) || (isStuck && this.#gate.isAnswer(id));
  }

  #stepAside(head: Entry): void {
    const main = head.sender;
    const name = this.#sideNameOf(head);
    unlink(head);
    this.#senders.releaseOne(main);
    head.sender = this.#senders.get(name) ?? this.#addSender(name, main.owner);
    assert((head.sender.last?.id ?? 0) < head.id, "a side queue has the order of sending");
    this.#append(head);
  }

  /** An answer has a side queue for itself. An owner's other messages have one for each owner that they are for. */
  #sideNameOf({ id, sender, receiver = "" }: Entry): string {
    if (this.#gate.isAnswer(id)) return `#answer ${id}`;
    return `#from ${sender.owner.length} ${sender.owner} to ${topOfName(receiver)}`;
  }

  /** Removes the message that `peek` has returned. */
  shift(): void {
    if (this.#inOrder.length > 0) return void this.#inOrder.shift();
    const entry = this.#chosen!;
    const { receiver } = entry;
    this.#chosen = undefined;
    unlink(entry);
    const newest = receiver === undefined ? undefined : this.#newestFor.get(receiver);
    if (newest === entry) this.#newestFor.delete(receiver!);
    else if (newest !== undefined) newest.nextForReceiver = entry.nextForReceiver;
    this.#rotate();
  }

  #rotate(): void {
    const sender = this.#senders.first!;
    if (sender.first !== undefined) return this.#senders.enqueue(sender);
    this.#senders.delete(sender);
    if (isSideQueue(sender)) this.#sideQueueCount--;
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

function isSideQueue({ name, owner }: SendingOwner): boolean {
  return name !== owner;
}

/** Removes the entry from the head of its queue. */
function unlink(entry: Entry): void {
  const { sender } = entry;
  assert(sender.first === entry, "a message leaves its queue at the head");
  sender.first = entry.nextOfSender;
  if (sender.last === entry) sender.last = undefined;
  if (sender.searched === entry) sender.searched = undefined;
  entry.nextOfSender = undefined;
}
