/**
 * A bounded buffer with one condition variable, as in `BlockingQueue` of the public TLA+ examples: whoever puts or takes wakes any one that waits,
 * also one of its own kind. It can come to a standstill if there are more than twice as many threads as places.
 */
import { always, world } from "#maceken/check/check.js";
import { app, Service, type Messages } from "#maceken/index.js";

class Monitor extends Service {
  static readonly messages: Messages<Monitor> = {};
  items = 0;
  /** By thread, the producers first. */
  readonly waits: boolean[];
  readonly producers: number;
  readonly places: number;

  constructor(producers: number, consumers: number, places: number) {
    super();
    this.producers = producers;
    this.places = places;
    this.waits = Array.from({ length: producers + consumers }, () => false);
  }
  born(): void {
    this.turn.every(this.run, "1 s");
  }
  /** Any thread that does not wait goes on. */
  private run(): void {
    const threads = [...this.waits.keys()];
    const thread = this.turn.choose(threads.filter((each) => !this.waits[each]));
    const change = thread < this.producers ? 1 : -1;
    if (this.items + change < 0 || this.items + change > this.places) {
      this.waits[thread] = true;
      return;
    }
    this.items += change;
    const waiting = threads.filter((each) => this.waits[each]);
    if (waiting.length > 0) this.waits[this.turn.choose(waiting)] = false;
  }
}

export function boundedBuffer(producers: number, consumers: number, places: number) {
  return world({
    nodes: {
      a: app({ version: 1 }).service("monitor", () => new Monitor(producers, consumers, places)),
    },
    properties: [always("somebody can go on", (view) => view.service<Monitor>("a/monitor")!.waits.includes(false))],
  });
}
