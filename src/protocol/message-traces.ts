/**
 * Trace context propagation: maps the numbers of a channel's messages to their traces. A message carries its trace in a
 * frame of its own, which is only sent to peers that skip unknown frames. Correctness does not depend on traces, so
 * they are not durable here: after a restart, the kernel finds the traces of calls in the heap
 * (kernel/kernel-loader.ts).
 */

/** The maximum number of traces for one channel. Further messages begin new traces at the receiver. */
const max = 10_000;

export const maxTraceLength = 100;
/** The length that W3C Trace Context asks every implementation to propagate. */
export const maxTraceStateLength = 512;

/** A trace is a `traceparent`, and then a space and a `tracestate` if there is one. */
export function joinTrace(parent: string, state: string): string {
  return state === "" ? parent : `${parent} ${state}`;
}

export function splitTrace(trace: string): readonly [parent: string, state: string] {
  const space = trace.indexOf(" ");
  return space < 0 ? [trace, ""] : [trace.slice(0, space), trace.slice(space + 1)];
}

export class MessageTraces {
  readonly #byNumber = new Map<number, string>();

  set(number: number, trace: string): void {
    if (this.#byNumber.size < max) this.#byNumber.set(number, trace);
  }

  /** Adds the `tracestate` to a trace that has just come. */
  addState(number: number, state: string): void {
    const trace = this.#byNumber.get(number);
    if (trace === undefined || state.length > maxTraceStateLength) return;
    this.#byNumber.set(number, joinTrace(splitTrace(trace)[0], state));
  }

  of(number: number): string | undefined {
    return this.#byNumber.size === 0 ? undefined : this.#byNumber.get(number);
  }

  forget(upTo: number): void {
    if (this.#byNumber.size === 0) return;
    for (const number of this.#byNumber.keys()) {
      if (number > upTo) return;
      this.#byNumber.delete(number);
    }
  }

  clear(): void {
    this.#byNumber.clear();
  }
}
