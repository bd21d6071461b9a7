/** What a process builds for its start while it still follows the log of another: the indexes of the state and of its replies, and the queue of its timers. */
import type { KeyedOperation } from "../../heap/changes/keyed-changes.ts";
import type { LoaderWatch } from "../../heap/loading/loader-watch.ts";
import type { AdvanceIndexes } from "../../executor/start/advance-indexes.ts";
import { type NodeState, TimerState } from "../../turn/state/node-state.ts";
import { copyOfEntry, isUpToDate, TimerQueue } from "../../base/collections/timer-queue.ts";
import { AdvanceReplies } from "./advance-replies.ts";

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
