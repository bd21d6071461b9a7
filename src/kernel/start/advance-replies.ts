/** The index of waiting replies (turn/running/waiting-replies.ts), built for a state that another process still changes. */
import { idOf } from "../../heap/objects/mark.ts";
import { EventState, type NodeState, ReplyState } from "../../turn/state/node-state.ts";

/** A reply that the state drops stays in the count. From this many on, counting ends, and `hasUnclaimed` stays true. */
const maxUnclaimed = 100_000;

export class AdvanceReplies {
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
