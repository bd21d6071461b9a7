/**
 * Keeps the process alive while its program waits for an answer of a node. A node's own timers do not, so that a script
 * ends when it has nothing more to ask.
 */
import { enterEmptyContext } from "../../base/async-context.ts";
import { maxTimerMs } from "../../base/duration.ts";
import { setInterval } from "../../base/timers-node.ts";

/** An idle timer that keeps the event loop running while `awaitedNodes` is above 0. */
let timer: NodeJS.Timeout | undefined;
let awaitedNodes = 0;

/** Counts the waits for the answers of one node. */
export class KeepAlive {
  #waits = 0;
  #isAbandoned = false;

  /** Call `end` exactly once for each call of this. */
  begin(): void {
    if (this.#isAbandoned || this.#waits++ > 0) return;
    awaitedNodes++;
    timer ??= enterEmptyContext(() => setInterval(() => {}, maxTimerMs));
    timer.ref();
  }

  end(): void {
    if (this.#isAbandoned || --this.#waits > 0) return;
    release();
  }

  /** For a wait that can end in several ways: returns a function that ends it, and may be called again. */
  hold(): () => void {
    let isOver = false;
    this.begin();
    return () => {
      if (!isOver) this.end();
      isOver = true;
    };
  }

  /** Ends all waits. Call it when the node has failed, because no answer will come. */
  abandon(): void {
    if (!this.#isAbandoned && this.#waits > 0) release();
    this.#isAbandoned = true;
  }
}

function release(): void {
  if (--awaitedNodes === 0) timer!.unref();
}
