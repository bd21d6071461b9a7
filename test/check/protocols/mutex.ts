/**
 * Lamport's mutual exclusion (1978), as in `lamport_mutex` of the public TLA+ examples: requests have logical times, and the earliest that everybody
 * has confirmed may enter.
 */
import { always, world } from "#maceken/check/check.js";
import { app, ref, Service, type Messages, type Ref } from "#maceken/index.js";

export interface Mistakes {
  /** Equal times are not decided by the number of the process. */
  readonly hasNoTieBreak?: boolean;
  /** The clock does not learn from requests. */
  readonly doesNotLearn?: boolean;
}

class Process extends Service {
  static readonly messages: Messages<Process> = { request: true, confirm: true, release: true };
  clock = 1;
  /** By process, the time of its request; 0 for none. */
  readonly requests: number[];
  readonly confirmed: boolean[];
  isInside = false;
  readonly at: number;
  readonly mistakes: Mistakes;

  constructor(at: number, count: number, mistakes: Mistakes) {
    super();
    this.at = at;
    this.requests = Array.from({ length: count }, () => 0);
    this.confirmed = Array.from({ length: count }, () => false);
    this.mistakes = mistakes;
  }
  born(): void {
    this.turn.every(this.go, "1 s");
  }
  /** The one thing that the process can do by itself: ask, enter or leave. */
  private go(): void {
    if (this.isInside) {
      this.isInside = false;
      this.requests[this.at] = 0;
      this.confirmed.fill(false);
      for (const other of this.#others()) other.release(this.at);
    } else if (this.requests[this.at] === 0) {
      this.requests[this.at] = this.clock;
      this.confirmed[this.at] = true;
      for (const other of this.#others()) other.request(this.at, this.clock);
    } else if (this.confirmed.every((each) => each) && this.requests.every((time, at) => this.#isBefore(time, at)))
      this.isInside = true;
  }
  #isBefore(time: number, at: number): boolean {
    const own = this.requests[this.at]!;
    if (at === this.at || time === 0 || own < time) return true;
    return own === time && (this.mistakes.hasNoTieBreak === true || this.at < at);
  }
  #others(): Ref<Process>[] {
    return this.requests.flatMap((_, at) => (at === this.at ? [] : [ref<Process>(`p${at}/process`) as Ref<Process>]));
  }
  request(from: number, time: number): void {
    this.requests[from] = time;
    if (this.mistakes.doesNotLearn !== true) this.clock = Math.max(time, this.clock) + 1;
    (ref<Process>(`p${from}/process`) as Ref<Process>).confirm(this.at);
  }
  confirm(from: number): void {
    this.confirmed[from] = true;
  }
  release(from: number): void {
    this.requests[from] = 0;
  }
}

export function mutex(processes: number, maxClock: number, mistakes: Mistakes = {}) {
  return world({
    nodes: Object.fromEntries(
      Array.from({ length: processes }, (_, at) => [
        `p${at}`,
        app({ version: 1 }).service("process", () => new Process(at, processes, { ...mistakes })),
      ]),
    ),
    properties: [
      always(
        "at most one is inside",
        (view) => view.services<Process>("process").filter(({ isInside }) => isInside).length < 2,
      ),
    ],
    constraint: (view) => view.services<Process>("process").every(({ clock }) => clock <= maxClock),
  });
}
