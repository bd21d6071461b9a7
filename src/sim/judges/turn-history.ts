/**
 * Every surviving turn of a world, in the order in which they ran, with everything that a turn depends on. The
 * reference run repeats these turns, and invariants.ts checks running turns against them. A turn that a crash has
 * undone is removed.
 */
import type { TappedTurn } from "../machines/kernel-tap.ts";

export interface RecordedTurn extends TappedTurn {
  /** The position among all turns of the world. */
  readonly order: number;
  readonly node: string;
  /** The turn was undone, and has the number of the next one. */
  readonly isPostponed?: true;
}

interface Sent {
  readonly turn: number;
  readonly payload: Uint8Array;
}

/** This placeholder replaces messages that no crash can undo any more, because they are not read again. */
const settled: Sent = { turn: 0, payload: new Uint8Array(0) };

/** The messages in one direction between two nodes. Message `number` is at index `number - 1`. */
export interface ChannelHistory {
  readonly sent: Sent[];
  /** The turns that consumed the messages. */
  readonly consumed: number[];
}

/**
 * The history of one node: the number of its last turn, the turns themselves if they are going to be run again, and its
 * channels by receiver.
 */
export interface NodeHistory {
  readonly name: string;
  last: number;
  readonly turns: RecordedTurn[];
  readonly channels: Map<string, ChannelHistory>;
}

export class TurnHistory {
  readonly #nodes = new Map<string, NodeHistory>();
  readonly #keepsTurns: boolean;
  #lastOrder = 0;
  /** All turns that ran, including those that were undone. */
  executed = 0;
  undone = 0;

  constructor(nodes: readonly string[], keepsTurns: boolean) {
    this.#keepsTurns = keepsTurns;
    for (const node of nodes) this.#nodes.set(node, { name: node, last: 0, turns: [], channels: new Map() });
  }

  /**
   * Callers that need this often should keep the result, as with `channel`: in a large world each lookup reads memory
   * that is not in the cache.
   */
  node(name: string): NodeHistory {
    return this.#nodes.get(name)!;
  }

  /** Undefined if the world does not have both nodes. */
  channel(from: string, to: string): ChannelHistory | undefined {
    const channels = this.#nodes.get(from)?.channels;
    if (channels === undefined || from === to || !this.#nodes.has(to)) return undefined;
    return channels.getOrInsert(to, { sent: [], consumed: [] });
  }

  /** Adds a turn of this node. The caller records its messages in the channels. */
  add(node: NodeHistory, turn: TappedTurn): void {
    this.executed++;
    node.last = turn.clock.turnNumber;
    if (this.#keepsTurns) node.turns.push({ ...turn, order: ++this.#lastOrder, node: node.name });
  }

  /**
   * Adds a turn that was undone because its input has to wait. It changes no state, but the reference run must repeat
   * it: it makes the rebuild of a list begin with the rows that it wanted to read.
   */
  addPostponed(node: NodeHistory, turn: TappedTurn): void {
    if (this.#keepsTurns) node.turns.push({ ...turn, order: ++this.#lastOrder, node: node.name, isPostponed: true });
  }

  /**
   * The first `count` messages of a channel were consumed by durable turns, so their contents are not needed any more.
   */
  settle({ sent }: ChannelHistory, count: number): void {
    for (let at = count - 1; at >= 0 && sent[at] !== settled; at--) sent[at] = settled;
  }

  /** The node has recovered up to `lastTurn`. Removes its later turns, which are undone. */
  cut(node: string, lastTurn: number): void {
    const own = this.#nodes.get(node)!;
    const { turns, channels } = own;
    // Every turn of a world has a record, so the numbers have no gaps.
    if (own.last > lastTurn) this.undone += own.last - lastTurn;
    own.last = lastTurn;
    while (turns.length > 0 && turns.at(-1)!.clock.turnNumber > lastTurn) turns.pop();
    for (const { sent } of channels.values()) while (sent.length > 0 && sent.at(-1)!.turn > lastTurn) sent.pop();
    for (const other of this.#nodes.values()) {
      const consumed = other.channels.get(node)?.consumed;
      if (consumed !== undefined) while (consumed.length > 0 && consumed.at(-1)! > lastTurn) consumed.pop();
    }
  }

  inOrder(): RecordedTurn[] {
    return [...this.#nodes.values()].flatMap(({ turns }) => turns).sort((a, b) => a.order - b.order);
  }
}
