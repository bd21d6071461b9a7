/**
 * Waiting costs no turns. An input that cannot run waits for one named condition, and whatever ends the condition signals it. A signal
 * wakes only the first waiter, and each waiter that gets past the condition wakes the next. So room for one message is tried by two
 * waiters, and not by ten thousand.
 *
 * Some conditions end unnoticed: a disk is repaired, or the program no longer takes the path on which it had to wait. So now and then one
 * waiter of each kind is *probed*, however many there are. If it gets past its condition, that counts as a signal, and the next one is
 * probed at once: the first waiter may be stuck for a reason of its own.
 */
import { type Linked, LinkedList } from "../../base/collections/linked-list.ts";
import { LinkedMap } from "../../base/collections/linked-map.ts";

export type ConditionKind =
  | "read"
  | "sweep"
  | "answers"
  | "list"
  | "erasure"
  /** Nothing signals it, so it lasts until the next probe. */
  | "pause"
  /** The same. Each probe lets one waiter go on building its index. */
  | "index"
  | "disk"
  | "memory"
  | "outbox"
  | "letters"
  /** The guard of a deferred message that has failed must hold again. */
  | "guard"
  /** The receiver's owner must have less waiting work in memory (owner-load.ts). */
  | "backlog";

export interface Condition {
  readonly kind: ConditionKind;
  /** Which list, erasure, peer or key. Empty for a kind that has only one condition. */
  readonly topic: string;
}

/** The time between two probes. The kinds without one are always signalled. */
const probeIntervalMs: Partial<Record<ConditionKind, number>> = {
  index: 10,
  pause: 20,
  disk: 250,
  list: 1_000,
  erasure: 1_000,
  outbox: 1_000,
  memory: 5_000,
  letters: 10_000,
};

export interface ConditionWait<W> extends Linked<ConditionWait<W>> {
  readonly waiter: W;
  readonly ofKind: KindWaiters<W>;
  readonly ofTopic: TopicWaiters<W>;
  /** Why the waiter is being tried; undefined while it waits. */
  wokenBy: "signal" | "probe" | undefined;
}

/** Work that is not an input yet (work-on-disk.ts). A source stands for many inputs, so each probe and each broadcast resumes it. */
export interface InputSource {
  waitsFor: ConditionKind | undefined;
  resume(): void;
}

interface TopicWaiters<W> {
  readonly topic: string;
  /** In the order of their arrival. */
  readonly waits: LinkedList<ConditionWait<W>>;
  /** The last signal has reached the waits up to this one. Undefined if those have all ended, and null if it has passed the last one. */
  reached: ConditionWait<W> | undefined | null;
}

interface KindWaiters<W> {
  readonly kind: ConditionKind;
  /** The keys are the waits, because the same waiter may come and go all the time. */
  readonly waiters: Map<ConditionWait<W>, W>;
  readonly sources: Set<InputSource>;
  readonly topics: LinkedMap<string, TopicWaiters<W>>;
  /** The waiters that have not been probed in this round. */
  rest: Iterator<W> | undefined;
  probeAt: number;
}

export class Conditions<W extends { wait: ConditionWait<W> | undefined }> {
  /** Only kinds with waiters or sources. */
  readonly #kinds = new Map<ConditionKind, KindWaiters<W>>();
  readonly #wake: (waiter: W) => void;

  constructor(wake: (waiter: W) => void) {
    this.#wake = wake;
  }

  get isEmpty(): boolean {
    return this.#kinds.size === 0;
  }

  /** A waiter that has to go on waiting for the same condition keeps its place, and wakes nobody. */
  add(waiter: W, { kind, topic }: Condition, now: number): void {
    const { wait } = waiter;
    if (wait?.ofKind.kind === kind && wait.ofTopic.topic === topic) {
      wait.wokenBy = undefined;
      return;
    }
    this.remove(waiter);
    const ofKind = this.#waitersOf(kind, now);
    const ofTopic: TopicWaiters<W> = ofKind.topics.get(topic) ?? { topic, waits: new LinkedList(), reached: null };
    ofKind.topics.set(topic, ofTopic);
    waiter.wait = { waiter, ofKind, ofTopic, wokenBy: undefined, previous: undefined, next: undefined };
    ofKind.waiters.set(waiter.wait, waiter);
    ofTopic.waits.push(waiter.wait);
  }

  addSource(source: InputSource, kind: ConditionKind, now: number): void {
    source.waitsFor = kind;
    this.#waitersOf(kind, now).sources.add(source);
  }

  #waitersOf(kind: ConditionKind, now: number): KindWaiters<W> {
    return this.#kinds.getOrInsertComputed(kind, () => {
      const probeAt = now + (probeIntervalMs[kind] ?? Infinity);
      return { kind, waiters: new Map(), sources: new Set(), topics: new LinkedMap(), rest: undefined, probeAt };
    });
  }

  #resumeSources({ kind, sources, waiters }: KindWaiters<W>): void {
    const resumed = [...sources].filter(({ waitsFor }) => waitsFor === kind);
    sources.clear();
    if (waiters.size === 0) this.#kinds.delete(kind);
    for (const source of resumed) source.resume();
  }

  /** Call it when the waiter has got past its condition, or its input is gone. */
  remove(waiter: W): void {
    const { wait } = waiter;
    if (wait === undefined) return;
    const { ofKind, ofTopic, wokenBy } = wait;
    waiter.wait = undefined;
    ofKind.waiters.delete(wait);
    if (ofTopic.reached === wait) ofTopic.reached = wait.previous;
    ofTopic.waits.remove(wait);
    if (ofKind.waiters.size + ofKind.sources.size === 0) this.#kinds.delete(ofKind.kind);
    if (ofTopic.waits.first === undefined) ofKind.topics.delete(ofTopic.topic);
    else if (wokenBy === "signal") this.#wakeNext(ofTopic);
    else if (wokenBy === "probe") this.#wakeFirst(ofTopic);
    if (wokenBy === "probe") ofKind.probeAt = 0;
  }

  /** The condition may have ended. Without a topic, all conditions of the kind may have. */
  signal(kind: ConditionKind, topic?: string): void {
    const topics = this.#kinds.get(kind)?.topics;
    if (topics === undefined) return;
    if (topic === undefined) for (const ofTopic of topics.values()) this.#wakeFirst(ofTopic);
    else if (topics.has(topic)) this.#wakeFirst(topics.get(topic)!);
  }

  /** Wakes all waiters at once. That is for a condition which may have ended for one waiter, and not for the one before it. */
  broadcast(kind: ConditionKind, topic = ""): void {
    const ofKind = this.#kinds.get(kind);
    if (ofKind === undefined) return;
    for (const { waiter } of ofKind.topics.get(topic)?.waits ?? []) this.#wake(waiter);
    if (ofKind.sources.size > 0) this.#resumeSources(ofKind);
  }

  #wakeFirst(ofTopic: TopicWaiters<W>): void {
    ofTopic.reached = undefined;
    this.#wakeNext(ofTopic);
  }

  #wakeNext(ofTopic: TopicWaiters<W>): void {
    const { waits, reached } = ofTopic;
    const next = reached === undefined ? waits.first : reached?.next;
    ofTopic.reached = next ?? null;
    if (next === undefined) return;
    next.wokenBy = "signal";
    this.#wake(next.waiter);
  }

  /** Probes the kinds that are due. */
  advance(now: number): void {
    if (this.#kinds.size === 0) return;
    for (const ofKind of this.#kinds.values()) {
      if (ofKind.probeAt > now) continue;
      ofKind.probeAt = now + probeIntervalMs[ofKind.kind]!;
      this.#resumeSources(ofKind);
      if (ofKind.waiters.size === 0) continue;
      const waiter = nextToProbe(ofKind);
      waiter.wait!.wokenBy ??= "probe";
      this.#wake(waiter);
    }
  }

  get nextProbeAt(): number {
    let at = Infinity;
    if (this.#kinds.size > 0) for (const { probeAt } of this.#kinds.values()) at = Math.min(at, probeAt);
    return at;
  }

  /** The waiters by kind. */
  *all(): Iterable<[kind: ConditionKind, waiters: ReadonlyMap<unknown, W>]> {
    for (const [kind, { waiters }] of this.#kinds) yield [kind, waiters];
  }
}

function nextToProbe<W>(ofKind: KindWaiters<W>): W {
  const next = ofKind.rest?.next();
  if (next !== undefined && next.done !== true) return next.value;
  ofKind.rest = ofKind.waiters.values();
  return ofKind.rest.next().value;
}
