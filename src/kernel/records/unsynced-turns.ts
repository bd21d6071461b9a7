/**
 * Output commit: the queue of executed turns between the durable and the executed watermark, and of everything that has
 * to wait until they are durable: messages to peers (K2), acknowledgements (K5), answers and effects (K2, K10). The
 * turns of one step go to the disk together and are one entry. The queue also counts their bytes, so that backpressure
 * stops turns during a long sync, before they fill the memory.
 */
import { assert } from "../../base/assert.ts";
import { Queue } from "../../base/queue.ts";
import { appended, none } from "../../base/short-list.ts";
import type { Channel, ChannelMarks } from "../../protocol/channel.ts";

interface Step<Output> {
  /** The last turn of the step. */
  readonly turn: number;
  readonly bytes: number;
  readonly marks: readonly ChannelMarks[];
  outputs: readonly Output[];
}

export class UnsyncedTurns<Output> {
  readonly #maxBytes: number;
  readonly #moved: (channel: Channel) => void;
  readonly #release: (output: Output) => void;
  readonly #steps = new Queue<Step<Output>>();
  #newest: Step<Output> | undefined;
  #bytes = 0;
  /** The channels and outputs that were collected in the current step. */
  #channels: readonly Channel[] = none;
  #outputs: readonly Output[] = none;

  /** `moved` is called for a channel on which messages or acknowledgements may leave, `release` for any other output. */
  constructor(maxBytes: number, moved: (channel: Channel) => void, release: (output: Output) => void) {
    this.#maxBytes = maxBytes;
    this.#moved = moved;
    this.#release = release;
  }

  /**
   * Whether so many bytes wait for the disk that no turn may run. Ordinary syncs take less than a millisecond and never
   * come near the limit.
   */
  get isFull(): boolean {
    return this.#bytes > this.#maxBytes;
  }

  /** The outputs that wait. Read them between two steps. */
  *outputs(): Iterable<Output> {
    for (const { outputs } of this.#steps) yield* outputs;
  }

  /** Called when a turn of this step has sent a message on the channel, or consumed one. */
  addChannel(channel: Channel): void {
    if (channel.hasNewMarks) return;
    channel.hasNewMarks = true;
    this.#channels = appended(this.#channels, channel);
  }

  /**
   * Keeps the output until this turn, the last one executed, is durable. The output of a turn that only read waits for
   * the turns that wrote what it read.
   */
  addOutput(turn: number, output: Output): void {
    const newest = this.#newest;
    if (newest !== undefined && turn <= newest.turn) newest.outputs = appended(newest.outputs, output);
    else this.#outputs = appended(this.#outputs, output);
  }

  /** Called at the end of a step: the records of its turns, up to this one, are on their way to the disk. */
  appended(turn: number, bytes: number): void {
    assert(this.#newest === undefined || turn > this.#newest.turn, "turns are appended in order (K7)");
    let marks: readonly ChannelMarks[] = none;
    for (const channel of this.#channels) marks = appended(marks, channel.takeMarks());
    this.#newest = { turn, bytes, marks, outputs: this.#outputs };
    this.#steps.push(this.#newest);
    this.#bytes += bytes;
    this.#channels = none;
    this.#outputs = none;
  }

  /** Called when everything up to this turn is durable: releases, in order, everything that waited for it. */
  becameDurable(turn: number): void {
    for (let step = this.#steps.peek(); step !== undefined && step.turn <= turn; step = this.#steps.peek()) {
      this.#steps.shift();
      this.#bytes -= step.bytes;
      if (step === this.#newest) this.#newest = undefined;
      for (const marks of step.marks) {
        marks.channel.becomeDurable(marks);
        this.#moved(marks.channel);
      }
      for (const output of step.outputs) this.#release(output);
    }
  }
}
