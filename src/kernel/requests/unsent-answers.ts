/**
 * Counts the large answers that the kernel has made and the driver has not taken yet. Such an answer stays in the heap
 * until its step has ended and its turn is durable, and no record shows its size. So a burst of small requests for
 * large answers would fill the heap between two checks of the memory guard. Above the limit, turns and repeated
 * requests wait (backpressure), and so do the answers for repetitions that have joined a suspended call.
 */
import { Queue } from "../../base/queue.ts";
import type { RequestAnswer } from "../../turn/contract/turn-outputs.ts";
import type { KernelContext } from "../context/kernel-context.ts";

/** Smaller answers are not counted, because the memory guard's regular checks notice them in time (memory-use.ts). */
const minBytes = 4 * 1024;
/** Sending an answer may make two copies of it, and the next turn probably makes another answer. */
const copiesPerAnswer = 3;

export interface UnsentAnswerPorts extends KernelContext {
  readonly queue: KernelContext["queue"] & { resume(kind: "answers"): void };
}

export class UnsentAnswers {
  isFull = false;
  /** Whether there were large answers at the end of the last step. */
  hadAny = false;
  readonly #ports: UnsentAnswerPorts;
  /** Each answer leaves when its turn is durable. */
  readonly #answers = new Queue<{ readonly turn: number; readonly bytes: number }>();
  /** Each caller makes its own copy of a shared answer. No turn runs until this queue is empty, which bounds it. */
  readonly #joined = new Queue<{ readonly request: number; readonly answer: RequestAnswer }>();
  #bytes = 0;
  #uncheckedBytes = 0;

  constructor(ports: UnsentAnswerPorts) {
    this.#ports = ports;
  }

  get joinedCount(): number {
    return this.#joined.length;
  }

  /** Sends the answer to its own request, and to the `joined` repetitions as far as there is room. */
  send(answer: RequestAnswer, joined: readonly number[]): void {
    this.#sendTo(answer.request, answer);
    if (joined.length === 0) return;
    for (const request of joined) this.#joined.push({ request, answer });
    this.sendJoined();
  }

  /** Call it before the turns of a step. */
  sendJoined(): void {
    while (this.#joined.length > 0 && !this.isFull) {
      const { request, answer } = this.#joined.shift()!;
      this.#sendTo(request, answer);
    }
  }

  #sendTo(request: number, { outcome, bytes }: RequestAnswer): void {
    this.add(bytes);
    this.#ports.emitWhenDurable({ kind: "answer", request, outcome });
  }

  add(bytes: number): void {
    if (bytes < minBytes) return;
    this.#answers.push({ turn: this.#ports.executed, bytes });
    this.#count(bytes);
    this.#uncheckedBytes += bytes;
    this.#ports.memory.makeRoom(copiesPerAnswer * bytes);
  }

  /** Call it at the end of a step, because the driver takes the answers of all durable turns before the next step. */
  endStep(): void {
    const wasFull = this.isFull;
    this.hadAny = this.#bytes > 0;
    const answers = this.#answers;
    while (answers.length > 0 && answers.peek()!.turn <= this.#ports.durable) this.#count(-answers.shift()!.bytes);
    if (wasFull && !this.isFull) this.#ports.queue.resume("answers");
  }

  /**
   * Returns whether so many answers have left that the memory should be checked before the next turns. The driver may
   * still hold them, for example while their part has no connection.
   */
  isCheckDue(): boolean {
    if (this.#uncheckedBytes <= this.#ports.limits.unsentAnswerBytes || this.isFull) return false;
    this.#uncheckedBytes = 0;
    return true;
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
    this.isFull = this.#bytes > this.#ports.limits.unsentAnswerBytes;
  }
}
