/**
 * The trace of one run of a turn: what each async function has written and sent, and which *checkpoints* it has passed. Compiled code
 * has a checkpoint at the start of each `try` and after the statements that follow an await. A later run can be *cut* at one: the
 * error of the earlier run is thrown there. Only a turn that has already failed is traced (turn/current/compensations.ts).
 */
import { forgetLast, listenToWrites } from "../heap/changes/barrier.ts";
import { isPersistent } from "../heap/objects/mark.ts";
import type { CallFrame } from "./call-frame.ts";
import type { DurablePromise } from "./durable-promise.ts";

/** A function that has run. */
export interface TracedCall {
  readonly frame: CallFrame;
  /** The function of an earlier turn that it goes back to. Unlike the others, it is the same object in each run. */
  readonly base: CallFrame | undefined;
  /** Its own promise, and those of the functions above it. */
  readonly promises: ReadonlySet<DurablePromise>;
  /** The values of its variables when it was resumed. */
  readonly variables: readonly unknown[];
  /** The place of its caller. */
  readonly startedIn: CodePlace;
}

/** "external": in a block that began in an earlier turn, or has got an error that came out of an await. */
export type CodePlace = "body" | "block" | "external";

export interface TraceEvent {
  readonly call: TracedCall;
  readonly place: CodePlace;
  /** The stored object that is written. */
  readonly object?: object;
  /** Describes a message, an effect or a timer. */
  readonly sent?: string;
  /** The number of a checkpoint among those of its `base`. */
  readonly checkpoint?: number;
  /** The `try` statement that begins at the checkpoint. */
  readonly site?: number;
  /** The checkpoint follows the statement whose await has brought the turn's input. */
  readonly isAtAwait?: boolean;
}

export interface Cut {
  readonly checkpoint: number;
  readonly error: unknown;
  /** The function and the `try` statement that got the error. Any `catch` before it did not run. */
  readonly title: string;
  readonly site: number;
}

/** What a trace needs to know about its turn. */
export interface TraceHost {
  describe(frame: CallFrame): Pick<TracedCall, "promises" | "startedIn">;
  placeOf(call: TracedCall): CodePlace;
  /** Whether new objects of the state have changed since the last call, which no barrier reports. `added` has become one. */
  hasUnseenChange(added?: unknown): boolean;
}

/** Undefined unless the running turn is traced. */
export let runTrace: RunTrace | undefined;

export function traceRun(trace: RunTrace | undefined): void {
  runTrace = trace;
  listenToWrites(trace && ((object) => trace.add({ object })));
}

/** Called by compiled code. `kind` is 0 after a statement, 1 after one that awaits, and 2 after `target.name = await …` or `[…] = await …`. */
export function passCheckpoint(kind: number, site?: number): void {
  runTrace?.pass(kind, site);
}

export class RunTrace {
  readonly events: TraceEvent[] = [];
  readonly calls = new Map<CallFrame, TracedCall>();
  readonly #host: TraceHost;
  readonly #cuts: ReadonlyMap<CallFrame | undefined, Cut>;
  readonly #counts = new Map<CallFrame | undefined, number>();
  /** The cuts whose errors are on their way to their `try`. */
  readonly #thrown = new Set<Cut>();
  /** The running functions. `resumed` is set until one that has really waited passes its first checkpoint. */
  readonly #stack: { readonly call: TracedCall; resumed: { at: number; value: unknown } | undefined }[] = [];

  constructor(host: TraceHost, cuts: ReadonlyMap<CallFrame | undefined, Cut>) {
    this.#host = host;
    this.#cuts = cuts;
  }

  /** Undefined outside of async functions. */
  get place(): CodePlace | undefined {
    const running = this.#stack.at(-1);
    return running && this.#host.placeOf(running.call);
  }

  /** Runs the function up to its next await. */
  step(frame: CallFrame, value: unknown, failed: boolean): unknown {
    this.flush();
    const isOld = isPersistent(frame);
    const caller = isOld ? undefined : this.#stack.at(-1)?.call;
    const describe = (): TracedCall => {
      const { promises, startedIn } = this.#host.describe(frame);
      const base = isOld ? frame : caller?.base;
      const variables = isOld ? Object.values(frame) : [];
      if (caller === undefined) return { frame, base, variables, promises, startedIn };
      return { frame, base, variables, promises: new Set([...promises, ...caller.promises]), startedIn: this.place! };
    };
    const call = this.calls.getOrInsertComputed(frame, describe);
    const hasWaited = frame.$awaits !== null && isPersistent(frame.$awaits);
    this.#stack.push({ call, resumed: hasWaited ? { at: this.events.length, value } : undefined });
    try {
      return frame.$facts.step.call(frame.$this, frame, value, failed);
    } finally {
      this.flush();
      this.#stack.pop();
    }
  }

  /** An event without an object, a text or a checkpoint is a change that no object shows, such as the end of a key. */
  add(event: Omit<TraceEvent, "call" | "place">): void {
    const call = this.#stack.at(-1)?.call;
    if (call !== undefined) this.events.push({ call, place: this.#host.placeOf(call), ...event });
  }

  /** Call it when the place changes. The barrier then reports the next write, even if its object was written last. */
  flush(): void {
    if (this.#host.hasUnseenChange()) this.add({});
    forgetLast();
  }

  pass(kind: number, site: number | undefined): void {
    const running = this.#stack.at(-1)!;
    const { call, resumed } = running;
    running.resumed = undefined;
    // The awaited assignment is no change to be undone.
    if (kind === 2 && resumed !== undefined) {
      this.events.length = resumed.at;
      this.#host.hasUnseenChange(resumed.value);
    }
    this.flush();
    const checkpoint = (this.#counts.get(call.base) ?? 0) + 1;
    this.#counts.set(call.base, checkpoint);
    this.add({ checkpoint, isAtAwait: kind > 0 && resumed !== undefined, ...(site !== undefined && { site }) });
    const cut = this.#cuts.get(call.base);
    if (cut?.checkpoint !== checkpoint) return;
    this.#thrown.add(cut);
    throw cut.error;
  }

  /** An error leaves the body of a `try`. That of a cut is thrown on past the `catch` blocks that it had not reached. */
  passError(frame: CallFrame, site: number, error: unknown, isCaught: boolean): void {
    this.flush();
    const cut = [...this.#thrown].find((each) => each.error === error);
    if (cut === undefined) return;
    if (cut.site === site && cut.title === frame.$facts.title) this.#thrown.delete(cut);
    else if (isCaught) throw error;
  }
}
