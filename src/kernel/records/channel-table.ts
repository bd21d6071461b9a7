/** The channels of a node by peer, by key, and by the small index that records use for them. */
import { assert } from "../../base/assert.ts";
import { appended, none } from "../../base/short-list.ts";
import { Channel, type InboxShare } from "../../protocol/channel.ts";
import type { Outbox } from "../../protocol/outbox.ts";
import type { OutboxWatch } from "../../protocol/outbox-watch.ts";
import type { KernelObserver } from "../contract/kernel-observer.ts";
import type { RecordHead } from "./record.ts";

export class ChannelTable {
  readonly #observer: KernelObserver | undefined;
  readonly #byPeer = new Map<string, Channel>();
  readonly #byKey = new Map<string, Channel>();
  readonly #byIndex: Channel[] = [];
  readonly #watch: OutboxWatch;
  readonly inboxes: InboxShare = { usedBytes: 0 };
  /**
   * The *introductions* that the next record must carry. Each gives the index of a channel, and its peer's name,
   * incarnation and key.
   */
  #introductions: RecordHead["peers"][number][] = [];
  /** Channels whose acknowledgements go into the next record. peers.ts says why this is not a Set. */
  #acknowledged: readonly Channel[] = none;

  constructor(watch: OutboxWatch, observer?: KernelObserver) {
    this.#observer = observer;
    this.#watch = watch;
  }

  get(peer: string): Channel | undefined {
    return this.#byPeer.get(peer);
  }

  /** The channel of the peer for which this key is pinned. */
  byKey(key: string): Channel | undefined {
    return this.#byKey.get(key);
  }

  pin(channel: Channel, key: string, turn: number): void {
    this.#byKey.delete(channel.key);
    channel.key = key;
    if (key !== "") this.#byKey.set(key, channel);
    this.noteMeeting(channel, false, turn);
  }

  /** Called when the peer's key or incarnation was learned or has changed in this turn. The turn's record says so. */
  noteMeeting(channel: Channel, reset: boolean, turn: number): void {
    channel.metTurn = turn;
    const index = this.indexOf(channel);
    // One introduction is enough for everything that a turn learns about a peer.
    const last = this.#introductions.at(-1);
    if (last?.index === index && !last.reset) this.#introductions.pop();
    this.#introductions.push({ index, peer: channel.peer, incarnation: channel.incarnation, key: channel.key, reset });
  }

  all(): Iterable<Channel> {
    return this.#byPeer.values();
  }

  *outboxes(): Iterable<Outbox> {
    for (const { outbox } of this.#byPeer.values()) yield outbox;
  }

  get size(): number {
    return this.#byPeer.size;
  }

  getOrCreate(peer: string): Channel {
    let channel = this.get(peer);
    if (channel === undefined) {
      channel = new Channel(peer, this.#watch, this.inboxes);
      this.#byPeer.set(peer, channel);
    }
    return channel;
  }

  /** The index by which records refer to the channel. Its first use introduces the channel in the next record. */
  indexOf(channel: Channel): number {
    return channel.recordIndex < 0 ? this.#introduce(channel) : channel.recordIndex;
  }

  #introduce(channel: Channel): number {
    const index = this.#byIndex.length;
    this.#byIndex.push(channel);
    channel.recordIndex = index;
    const { peer, incarnation, key } = channel;
    this.#introductions.push({ index, peer, incarnation, key, reset: false });
    return index;
  }

  takeIntroductions(): RecordHead["peers"] {
    const taken = this.#introductions;
    if (taken.length > 0) this.#introductions = [];
    return taken;
  }

  /**
   * Applies the peer's acknowledgement of the messages up to `number`. Returns false if this node never released that
   * message: no honest peer acknowledges it.
   */
  acknowledge(channel: Channel, number: number): boolean {
    if (number > channel.acknowledged) {
      if (!channel.outbox.acknowledge(number)) return false;
      channel.traces.sent.forget(number);
      this.noteAcknowledged(channel);
    }
    this.#observer?.acknowledged(channel.peer, channel.acknowledged);
    return true;
  }

  /**
   * Puts the channel's acknowledged number into the next record. This is also called when messages of the outbox became
   * dead letters in this turn, because a recovery treats those as acknowledged.
   */
  noteAcknowledged(channel: Channel): void {
    if (channel.hasNewAcknowledgement) return;
    channel.hasNewAcknowledgement = true;
    this.#acknowledged = appended(this.#acknowledged, channel);
  }

  /**
   * Returns the acknowledgements to piggyback on the next record. They never get a record of their own: if a crash
   * loses one, the peer repeats it in its next greeting. Until then, a recovered node only believes that messages are
   * still waiting which have in fact arrived.
   */
  takeAcknowledged(): RecordHead["acknowledged"] {
    if (this.#acknowledged.length === 0) return none;
    let taken: RecordHead["acknowledged"] = none;
    for (const channel of this.#acknowledged) {
      channel.hasNewAcknowledgement = false;
      taken = appended(taken, { index: this.indexOf(channel), upTo: channel.acknowledged });
    }
    this.#acknowledged = none;
    return taken;
  }

  // ---- recovery

  restore(channel: Channel): void {
    if (channel.recordIndex >= 0) this.#byIndex[channel.recordIndex] = channel;
    if (channel.key !== "") this.#byKey.set(channel.key, channel);
  }

  applyIntroduction({ index, peer, incarnation, key, reset }: RecordHead["peers"][number]): void {
    const channel = this.getOrCreate(peer);
    assert(channel.recordIndex < 0 || channel.recordIndex === index, "a channel keeps its index");
    channel.recordIndex = index;
    this.#byIndex[index] = channel;
    if (reset) channel.reset(incarnation);
    else channel.incarnation = incarnation;
    this.#byKey.delete(channel.key);
    channel.key = key;
    if (key !== "") this.#byKey.set(key, channel);
  }

  at(index: number): Channel | undefined {
    return this.#byIndex[index];
  }
}
