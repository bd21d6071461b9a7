/**
 * Keeps the cores of a search in step. A round has two meetings, at which each core waits for all others, and each core
 * publishes figures about itself in shared memory. If one core ends or fails, the rounds of the others end too. Knows
 * nothing about states.
 */
import { MaceKenError } from "../../base/error.ts";

/** Indexes into `control`, which is about the whole search. */
const place = { arrived: 0, round: 1, failed: 2, stop: 3, count: 4 } as const;
/**
 * What each core publishes about itself in `said`. The first two are written before the first meeting of a round and
 * read before the second; the others are written between the two meetings and read before the next round's first. So
 * nothing is written while another core may still read it. Progress reports read `layer` at other times too, where an
 * old value does no harm.
 */
const fields = [
  "layer",
  "waits",
  "next",
  "violated",
  "states",
  "transitions",
  "turnsExecuted",
  "turnsLookedUp",
] as const;
type Field = (typeof fields)[number];
export type SaidOfLayer = Readonly<Record<"layer" | "waits", number>>;
export type SaidOfRound = Readonly<Record<Exclude<Field, keyof SaidOfLayer>, number>>;

/** A core that waits lets the event loop run this often. */
const lookMs = 20;

export interface RoundsMemory {
  readonly control: SharedArrayBuffer;
  readonly said: SharedArrayBuffer;
}

export class CoreRounds {
  readonly #control: Int32Array;
  readonly #said: Float64Array;
  readonly #core: number;
  readonly #cores: number;

  constructor({ control, said }: RoundsMemory, core: number) {
    this.#control = new Int32Array(control);
    this.#said = new Float64Array(said);
    this.#core = core;
    this.#cores = this.#said.length / fields.length;
  }

  static memory(cores: number): RoundsMemory {
    return {
      control: new SharedArrayBuffer(place.count * Int32Array.BYTES_PER_ELEMENT),
      said: new SharedArrayBuffer(cores * fields.length * Float64Array.BYTES_PER_ELEMENT),
    };
  }

  say(said: SaidOfLayer | SaidOfRound): void {
    for (const [field, value] of Object.entries(said))
      this.#said[this.#core * fields.length + fields.indexOf(field as Field)] = value;
  }

  /** The sum of a field over all cores. */
  sum(field: Field): number {
    let sum = 0;
    for (let core = 0; core < this.#cores; core++) sum += this.#said[core * fields.length + fields.indexOf(field)]!;
    return sum;
  }

  /** Asks all cores to stop after this round. */
  stop(): void {
    Atomics.store(this.#control, place.stop, 1);
  }

  get isStopped(): boolean {
    return Atomics.load(this.#control, place.stop) !== 0;
  }

  /** Ends the waiting of all cores, because one has failed or the search is over. */
  fail(): void {
    Atomics.store(this.#control, place.failed, 1);
    Atomics.notify(this.#control, place.round);
  }

  /** Waits until all cores have come to this meeting. Errors: MK_CORE_FAILED when one of them has failed. */
  async meet(): Promise<void> {
    const control = this.#control;
    const round = Atomics.load(control, place.round);
    if (Atomics.add(control, place.arrived, 1) === this.#cores - 1) {
      Atomics.store(control, place.arrived, 0);
      Atomics.add(control, place.round, 1);
      Atomics.notify(control, place.round);
      return;
    }
    while (Atomics.load(control, place.round) === round) {
      if (Atomics.load(control, place.failed) !== 0)
        throw new MaceKenError("MK_CORE_FAILED", "another core of the search has failed");
      // The end of a thread is reported by an event, for which the event loop has to run.
      if (Atomics.wait(control, place.round, round, lookMs) === "timed-out")
        await new Promise((resolve) => setImmediate(resolve));
    }
  }
}
