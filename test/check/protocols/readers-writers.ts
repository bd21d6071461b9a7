/**
 * Readers and writers who wait in one queue, after the specification ReadersWriters among the examples of TLA+: with three actors it has 21,527 states.
 * All state is in one service, so each step of the search runs a turn.
 */
import { app, Service, type Messages } from "#maceken/index.js";
import { always, world } from "#maceken/check/check.js";

type Wish = readonly [kind: "read" | "write", actor: number];

class Room extends Service {
  static readonly messages: Messages<Room> = {};
  readonly readers = new Set<number>();
  readonly writers = new Set<number>();
  readonly waiting: Wish[] = [];
  readonly actors: number;
  readonly isHasty: boolean;

  constructor(actors: number, isHasty: boolean) {
    super();
    this.actors = actors;
    this.isHasty = isHasty;
  }

  born() {
    this.turn.every(this.step, "1 s");
  }

  private step() {
    const steps: (() => unknown)[] = [];
    for (let actor = 1; actor <= this.actors; actor++) {
      for (const kind of ["read", "write"] as const)
        if (!this.waiting.some((wish) => wish[0] === kind && wish[1] === actor))
          steps.push(() => this.waiting.push([kind, actor]));
      if (this.readers.has(actor) || this.writers.has(actor))
        steps.push(() => this.readers.delete(actor) || this.writers.delete(actor));
    }
    const [first] = this.waiting;
    if (
      first !== undefined &&
      this.writers.size === 0 &&
      (first[0] === "read" || this.readers.size === 0 || this.isHasty)
    )
      steps.push(() => (first[0] === "read" ? this.readers : this.writers).add(this.waiting.shift()![1]));
    this.turn.choose(steps)();
  }
}

/** `isHasty`: a writer does not wait for the readers. */
export function readersWriters(actors: number, { isHasty = false } = {}) {
  return world({
    nodes: { house: app({ version: 1 }).service("room", () => new Room(actors, isHasty)) },
    properties: [
      always("a writer is alone", (view) => {
        const { readers, writers } = view.service<Room>("house/room")!;
        return writers.size === 0 || (writers.size === 1 && readers.size === 0);
      }),
    ],
  });
}
