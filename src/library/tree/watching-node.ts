/**
 * A node that has to know which of the nodes it relies on are gone for good. It learns this from a failure detector,
 * or, without one, by sending them heartbeats (the message `attend`).
 *
 * A heartbeat is never lost: a node that does not answer is slow or gone, and the verdict is taken back if the answer
 * comes after all. Silence is counted in periods of this node, not read from a clock, so time in which this node was
 * down does not count.
 */
import { milliseconds, type DurationLike, ref, Service, type Messages, type Outcome, type Ref } from "maceken";
import type { FailureDetector, FailureUser } from "../failure/failure-detector.ts";

export interface WatchOptions<Time extends DurationLike = number> {
  /** Reports nodes that are gone. Without a detector, this node asks the nodes that it relies on, every `periodMs`. */
  readonly failures?: FailureDetector | undefined;
  /** How often this node repeats requests that may have been lost with another node. Infinity: never. Default 30 s. */
  readonly periodMs?: Time | undefined;
  /**
   * Without a failure detector: a node that has not answered for this long is believed to be gone. Choose more than the
   * longest downtime of a machine. Infinity: no node ever is. Default 10 minutes.
   */
  readonly goneAfterMs?: Time | undefined;
}

export interface WatchApi {
  /** Does nothing: the answer shows that the node is there. */
  attend(): void;
}

export abstract class WatchingNode<Api extends WatchApi> extends Service implements FailureUser, WatchApi {
  static readonly messages: Messages<WatchingNode<WatchApi>, WatchApi> = { attend: { from: "peers" } };
  readonly own: Ref<Api>;
  /** The name of this node; and that of the service, which is the same on all nodes. */
  readonly node: string;
  protected readonly service: string;
  readonly #failures: FailureDetector | null;
  protected readonly periodMs: number;
  protected readonly goneAfterPeriods: number;
  /** For how many periods each node has not answered a question. */
  readonly #silent = new Map<string, number>();
  readonly #gone = new Set<string>();

  constructor({ failures, periodMs = 30_000, goneAfterMs = 600_000 }: WatchOptions<DurationLike>) {
    super();
    const { address } = ref(this);
    this.own = ref<object>(address) as Ref<Api>;
    [this.node, this.service] = address.split("/") as [string, string];
    this.#failures = failures ?? null;
    this.periodMs = milliseconds(periodMs);
    this.goneAfterPeriods = Math.ceil(milliseconds(goneAfterMs) / this.periodMs);
    failures?.register(this);
  }

  born() {
    if (this.#failures === null && Number.isFinite(this.periodMs) && Number.isFinite(this.goneAfterPeriods))
      this.turn.every(this.#onPeriod, this.periodMs);
  }

  /** The nodes that this one relies on now. */
  protected abstract neighbours(): Iterable<string>;
  abstract onGone(node: string): void;
  abstract onBack(node: string): void;

  protected at(node: string): Ref<Api> {
    return ref<object>(`${node}/${this.service}`) as Ref<Api>;
  }

  protected isGone(node: string): boolean {
    return this.#failures === null ? this.#gone.has(node) : this.#failures.isGone(node);
  }

  attend() {}

  #onPeriod() {
    for (const node of new Set(this.neighbours())) {
      const periods = this.#silent.get(node);
      this.#silent.set(node, (periods ?? -1) + 1);
      if (periods === undefined) this.turn.when(this.at(node).attend(), this.#onAnswer, node);
      else if (periods + 1 >= this.goneAfterPeriods) this.#judge(node, "it was silent for too long");
    }
  }

  #judge(node: string, why: string) {
    if (this.#gone.has(node)) return;
    this.#gone.add(node);
    this.turn.log.warn(`taken for gone, because ${why}`, { node });
    this.onGone(node);
  }

  #onAnswer(outcome: Outcome<void>, node: string) {
    this.#silent.delete(node);
    if (!outcome.ok) this.#judge(node, "it has been given up as lost");
    else if (this.#gone.delete(node)) this.onBack(node);
  }
}
