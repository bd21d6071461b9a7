/**
 * What live queries have read, so that each runs again only when that has changed. A run subscribes to *topics*: its
 * key, the keys that it calls directly, the named services, or a range of a list. Turns publish the topics that they change. Nothing here is stored.
 *
 * A key gets only copies from other services, so its answers depend only on the keys that it calls. Named services may share objects,
 * so they are one topic.
 */
import { ChurnMap } from "../../base/collections/churn-map.ts";

/** One run of a live query. It is notified at most once. */
export class LiveRead {
  /** Called inside the turn that changes what the run has read, so it should only take a note. Without it, nothing is watched. */
  onChange: (() => void) | undefined;
  /** Set by whoever watches the run: ends the subscription. */
  release: (() => void) | undefined;
  /** How long its turn has taken, or 0 before that. Undefined unless a kernel of this process measures it, or another part has reported it. */
  turnMs: number | undefined;

  constructor(onChange?: () => void) {
    this.onChange = onChange;
  }

  /** Whether the run was neither notified nor cancelled. */
  get isWatching(): boolean {
    return this.onChange !== undefined;
  }

  notify(): void {
    const { onChange } = this;
    this.cancel();
    onChange?.();
  }

  cancel(): void {
    this.onChange = undefined;
    this.release?.();
    this.release = undefined;
  }
}

/** A standby also uses objects of the heap as topics. */
export type Topic = string | object;

export const topics = {
  all: "all",
  named: "named",
  /** The rows of any list. */
  lists: "lists",
  key: (name: string): string => `key ${name}`,
  /** All keys of one owner. */
  below: (owner: string): string => `below ${owner}`,
  count: (list: string, group: string): string => `count ${list} ${group}`,
  rows: (list: string, group: string): string => `rows ${list} ${group}`,
} as const;

/** Rows in their encoded form. Both ends are included. */
export interface RowRange {
  readonly first: string;
  readonly last: string;
}

interface Subscription {
  readonly read: LiveRead;
  readonly topic: Topic;
  readonly range: RowRange | undefined;
}

export class LiveReads {
  readonly #byTopic = new ChurnMap<Topic, Set<Subscription>>();
  readonly #byRead = new Map<LiveRead, Subscription[]>();

  /** Whether any run is subscribed. Otherwise turns need not publish. */
  get isActive(): boolean {
    return this.#byRead.size > 0;
  }

  subscribe(read: LiveRead, topic: Topic, range?: RowRange): void {
    if (!read.isWatching) return;
    const subscription = { read, topic, range };
    const ofTopic = this.#byTopic.get(topic);
    if (ofTopic === undefined) this.#byTopic.set(topic, new Set([subscription]));
    else ofTopic.add(subscription);
    const ofRead = this.#byRead.get(read);
    if (ofRead !== undefined) ofRead.push(subscription);
    else {
      this.#byRead.set(read, [subscription]);
      read.release = () => this.#unsubscribe(read);
    }
  }

  #unsubscribe(read: LiveRead): void {
    for (const subscription of this.#byRead.get(read)!) {
      const ofTopic = this.#byTopic.get(subscription.topic)!;
      ofTopic.delete(subscription);
      if (ofTopic.size === 0) this.#byTopic.delete(subscription.topic);
    }
    this.#byRead.delete(read);
  }

  /** With `row`, only the runs whose range includes that row are notified. */
  publish(topic: Topic, row?: string): void {
    const subscriptions = this.#byTopic.get(topic);
    if (subscriptions === undefined) return;
    for (const { read, range } of subscriptions)
      if (row === undefined || (range!.first <= row && row <= range!.last)) read.notify();
  }
}
