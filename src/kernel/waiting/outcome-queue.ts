/**
 * The outcomes of effects that wait for their turns, in order. While no turn can run, the effects that are under way still
 * end. Their results then wait as bytes, which are outside of the engine's heap.
 */
import { Queue } from "../../base/queue.ts";
import type { Outcome } from "../../base/rejection.ts";
import { writeMessageValue } from "../../codec/message-writer.ts";
import { Writer } from "../../codec/writer.ts";
import type { TurnInput } from "../../turn/contract/turn-input.ts";
import { decodeAnswer, encodeAnswer } from "../../turn/state/kept-answers.ts";

type EffectInput = Extract<TurnInput, { kind: "effect" }>;

/** While work is paused, a larger result stays outside of the heap. */
const maxBytesInPause = 64 * 1024;

interface WaitingOutcome {
  input: EffectInput | undefined;
  readonly key: string;
  readonly bytes?: Uint8Array;
}

export class OutcomeQueue {
  readonly #waiting = new Queue<WaitingOutcome>();
  /** The outcomes that wait for the end of a pause. */
  #passed: WaitingOutcome[] = [];

  get length(): number {
    return this.#waiting.length;
  }

  get passedCount(): number {
    return this.#passed.length;
  }

  /** `isPoison`: the effect has crashed the process too often, and becomes a dead letter. */
  add(key: string, outcome: Outcome<unknown>, isPoison: boolean): void {
    this.#waiting.push({ key, input: { kind: "effect", key, outcome, isPoison } });
  }

  /** The value must be one that a message can carry. */
  addAsBytes(key: string, value: unknown): void {
    const writer = new Writer();
    writeMessageValue(writer, value, "the result of an effect");
    this.#waiting.push({ key, input: undefined, bytes: encodeAnswer({ ok: true, value }, writer.view()) });
  }

  peek(): EffectInput | undefined {
    const first = this.#waiting.peek();
    if (first === undefined) return undefined;
    first.input ??= { kind: "effect", key: first.key, outcome: decodeAnswer(first.bytes!), isPoison: false };
    return first.input;
  }

  shift(): void {
    this.#waiting.shift();
  }

  /** During a pause: takes outcomes out of the queue until the first one is small, and of an effect that `mayRun`. */
  passOver(mayRun: (key: string) => boolean): void {
    for (let first = this.#waiting.peek(); first !== undefined; first = this.#waiting.peek()) {
      if ((first.bytes?.length ?? 0) <= maxBytesInPause && mayRun(first.key)) return;
      this.#passed.push(this.#waiting.shift()!);
    }
  }

  /** The outcomes that were passed over come first again. */
  restorePassed(): void {
    if (this.#passed.length === 0) return;
    const all = [...this.#passed, ...this.#waiting];
    this.#passed = [];
    this.#waiting.clear();
    for (const outcome of all) this.#waiting.push(outcome);
  }
}
