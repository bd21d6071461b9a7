/** What a process builds for its start while it still follows the log of another: the indexes of the state and of its replies, and the queue of its timers. */
import type { KeyedOperation } from "../../heap/changes/keyed-changes.ts";
import type { LoaderWatch } from "../../heap/loading/loader-watch.ts";
import type { AdvanceIndexes } from "../../executor/start/advance-indexes.ts";
import { type NodeState, TimerState, ReplyState, EventState } from "../../turn/state/node-state.ts";
import { copyOfEntry, isUpToDate, TimerQueue } from "../../base/collections/timer-queue.ts";
import { idOf } from "../../heap/objects/mark.ts";

export class AdvanceStart implements LoaderWatch {
  readonly indexes: AdvanceIndexes;
  readonly timers = new TimerQueue();
  readonly replies: AdvanceReplies;
  readonly #table: NodeState["timers"];
  /** The timers that the present turn has set or changed. */
  readonly #changed = new Set<TimerState>();

  constructor(state: NodeState, indexes: AdvanceIndexes, loadedReplies: Iterable<object>) {
    const { timers } = state;
    this.indexes = indexes;
    this.#table = timers;
    for (const timer of timers.values()) this.timers.add(copyOfEntry(timer));
    this.replies = new AdvanceReplies(state);
    for (const reply of loadedReplies) this.replies.note(reply);
    this.replies.afterTurn();
  }

  image(object: object): void {
    if (object instanceof TimerState) this.#changed.add(object);
    else this.replies.note(object);
  }

  entry(collection: object, kind: KeyedOperation, key: unknown, value: unknown): void {
    if (collection === this.#table && value instanceof TimerState) this.#changed.add(value);
    this.replies.beforeEntry(collection, key, value);
    this.indexes.beforeEntry(collection, kind, key);
  }

  /** Call it when the objects of the turn have their marks. */
  afterTurn(): void {
    const { timers } = this;
    this.indexes.afterTurn();
    this.replies.afterTurn();
    for (const timer of this.#changed) timers.add(copyOfEntry(timer));
    this.#changed.clear();
    while (timers.first !== undefined && !isUpToDate(timers.first, this.#table)) timers.shift();
    if (timers.length > 0) timers.compact(this.#table);
  }
}

/** A reply that the state drops stays in the count. From this many on, counting ends, and `hasUnclaimed` stays true. */
const maxUnclaimed = 100_000;

/** The index of waiting replies (turn/running/waiting-replies.ts), built for a state that another process still changes. */
class AdvanceReplies {
  /** The open replies for which a callback or an `await` waits, by their calls. */
  readonly claimed = new Map<number, ReplyState>();
  /** The heap's IDs of the other open replies. */
  readonly #unclaimed = new Set<number>();
  readonly #calls: NodeState["calls"];
  readonly #changed = new Set<ReplyState>();

  constructor({ calls }: NodeState) {
    this.#calls = calls;
  }

  /** No table has such replies, so the start has to find them among the loaded objects. */
  get hasUnclaimed(): boolean {
    return this.#unclaimed.size > 0;
  }

  /** Call it for each reply that is loaded or changed. Its content may follow later in the turn. */
  note(value: unknown): void {
    if (value instanceof ReplyState && !(value instanceof EventState)) this.#changed.add(value);
  }

  /** Call it before a patch changes any Map or Set. */
  beforeEntry(collection: object, key: unknown, value: unknown): void {
    if (collection !== this.#calls) return;
    // An operation without a key clears the table.
    const before = key === undefined ? this.#calls.values() : [this.#calls.get(key as number)];
    for (const reply of before) this.note(reply);
    this.note(value);
  }

  /** Call it when the objects of the turn have their marks. */
  afterTurn(): void {
    for (const reply of this.#changed) {
      const { call, isOpen, claimed } = reply;
      if (isOpen && claimed && this.#calls.get(call) === reply) this.claimed.set(call, reply);
      else if (this.claimed.get(call) === reply) this.claimed.delete(call);
      if (this.#unclaimed.size === maxUnclaimed) continue;
      if (isOpen && !claimed) this.#unclaimed.add(idOf(reply));
      else this.#unclaimed.delete(idOf(reply));
    }
    this.#changed.clear();
  }
}
