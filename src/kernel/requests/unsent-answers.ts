/**
 * Counts the large answers that the kernel has made and the driver has not taken yet. Such an answer stays in the heap
 * until its step has ended and its turn is durable, and no record shows its size. So a burst of small requests for
 * large answers would fill the heap between two checks of the memory guard. Above the limit, turns and repeated
 * requests wait (backpressure).
 */
import { Queue } from "../../base/queue.ts";

/** Smaller answers are not counted, because the memory guard's regular checks notice them in time (memory-use.ts). */
const minBytes = 4 * 1024;
/** Sending an answer may make two copies of it, and the next turn probably makes another answer. */
const copiesPerAnswer = 3;

export interface UnsentAnswerPorts {
  readonly limits: { readonly unsentAnswerBytes: number };
  readonly memory: { makeRoom(bytes: number): void };
  readonly executed: number;
  readonly durable: number;
  readonly queue: { resume(kind: "room"): void };
}

export class UnsentAnswers {
  isFull = false;
  /** Whether there were large answers at the end of the last step. */
  hadAny = false;
  readonly #ports: UnsentAnswerPorts;
  /** Each answer leaves when its turn is durable. */
  readonly #answers = new Queue<{ readonly turn: number; readonly bytes: number }>();
  #bytes = 0;
  #uncheckedBytes = 0;

  constructor(ports: UnsentAnswerPorts) {
    this.#ports = ports;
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
    if (wasFull && !this.isFull) this.#ports.queue.resume("room");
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
