/**
 * A heartbeat timeout: tracks which nodes have been silent, and for how long. This is Mace's `detect`, as a value in a
 * service's state. It sends nothing and has no timer: the service calls `tick` every `intervalMs`, and acts on the
 * nodes that it returns.
 *
 * Silence is counted in the service's own intervals, not read from a clock. No intervals pass while the service's own
 * node is down, so that downtime never makes other nodes look gone.
 */
import { type DurationLike, milliseconds, validateOptions } from "maceken";

/**
 * How long nodes may be silent.
 * @example
 * new Silence<string>({ intervalMs: 60_000, timeoutMs: 600_000 });
 */
export interface SilenceOptions<Time extends DurationLike = number> {
  /** A node that is silent for this long should be asked. Pass the same value to `this.turn.every`. */
  readonly intervalMs: Time;
  /** A node that is silent for this long is believed to be gone. Choose more than the longest downtime of a machine. */
  readonly timeoutMs: Time;
}

/**
 * Nodes that have now been silent for long enough. Each is reported once in a silence.
 * @group Supporting types
 */
export interface Silent<Node> {
  /** Silent for an interval. Ask each of them once: the question is not lost, and a node that comes back answers it. */
  readonly silent: readonly Node[];
  /** Silent for `timeoutMs`: believed to be gone for good. */
  readonly gone: readonly Node[];
}

/**
 * Notes how long each node has been silent: a value in a service's state, which sends nothing. `Node` is whatever identifies a node: a ref or a string.
 *
 * A verdict comes at `timeoutMs` or up to two intervals later, never earlier. Silence is counted in the service's
 * intervals, not read from a clock: none pass while its own node is down, and the model checker can explore them.
 *
 * It is not a service, because only your service knows what counts as a sign of life. It is not a base class either,
 * because a service may watch its parent and its children in different ways.
 * @example
 * const silence = new Silence<string>({ intervalMs: 60_000, timeoutMs: 600_000 });
 * silence.heard("first");
 * const { silent, gone } = silence.tick(["first", "second"]); // call it every intervalMs
 */
export class Silence<Node> {
  /** How often to call `tick`. */
  readonly intervalMs: number;
  /**
   * The timeout in ticks. It has one extra tick, because the first tick ends an interval that began before the silence.
   */
  readonly #goneAfter: number;
  /** How many ticks there have been since a node was last heard. */
  readonly #ticks = new Map<Node, number>();

  constructor(options: SilenceOptions<DurationLike>) {
    validateOptions("Silence", options, { intervalMs: "a duration", timeoutMs: "a duration" });
    const { intervalMs, timeoutMs } = options;
    this.intervalMs = milliseconds(intervalMs);
    this.#goneAfter = Math.max(1, Math.ceil(milliseconds(timeoutMs) / this.intervalMs)) + 1;
  }

  /**
   * Call it for anything that came from the node. Returns true if the node was believed to be gone: that verdict was
   * wrong, and the caller has to correct it.
   */
  heard(node: Node): boolean {
    const ticks = this.#ticks.get(node);
    return ticks !== undefined && this.#ticks.delete(node) && ticks >= this.#goneAfter;
  }

  /** Call it at the end of each interval. `nodes` are all nodes that matter now; the silence of others is forgotten. */
  tick(nodes: Iterable<Node>): Silent<Node> {
    const wanted = new Set(nodes);
    for (const node of this.#ticks.keys()) if (!wanted.has(node)) this.#ticks.delete(node);
    const result = { silent: [] as Node[], gone: [] as Node[] };
    for (const node of wanted) {
      const ticks = (this.#ticks.get(node) ?? 0) + 1;
      if (ticks > this.#goneAfter) continue;
      this.#ticks.set(node, ticks);
      if (ticks === this.#goneAfter) result.gone.push(node);
      else if (ticks === 2) result.silent.push(node);
    }
    return result;
  }
}
