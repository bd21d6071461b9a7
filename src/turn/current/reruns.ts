/**
 * What a turn remembers for the rare case that a failed direct call cannot be rolled back exactly (heap/savepoints.ts). The whole
 * turn is then undone and runs again, and that call throws its remembered error without running.
 *
 * An error is only right for a run that has come the same way. So the calls of a run are logged, and the next run uses an error only while
 * its calls match that log. `this.turn.random()` repeats its values for this reason.
 */
import type { MaceKenError } from "../../base/error.ts";
import type { Rejection } from "../../base/rejection.ts";
import { writeArguments } from "../../codec/message-writer.ts";
import { readNarrow } from "../../codec/narrow-text.ts";
import { Writer } from "../../codec/writer.ts";

/** A failed call that comes with other arguments runs again, this often in a turn. There must be an end, because an argument may be a new UUID each time. */
const maxRetries = 16;

export interface CalledMessage {
  readonly type: { readonly name: string };
  readonly name: string;
  readonly method: string;
}

interface Failure {
  readonly error: Rejection | MaceKenError;
  /** The callee's name and the arguments, as bytes. */
  readonly input: string | undefined;
  /** How many random numbers the turn had used when the call failed. */
  readonly drawn: number;
}

export interface LoggedCall {
  target: CalledMessage;
  readonly index: number;
  failure: Failure | undefined;
}

export class Reruns {
  /** How many calls have made the turn run again, without the retries. */
  failures = 0;
  /** Whether a run has made other calls than the one before. */
  hasDiverged = false;
  readonly #draws: number[] = [];
  readonly #calls: LoggedCall[] = [];
  #nextCall = 0;
  #drawn = 0;
  #retries = 0;

  /** Call it before the turn runs again. */
  rewind(): this {
    this.#nextCall = 0;
    this.#drawn = 0;
    return this;
  }

  /** The next random number. `draw` makes it, unless an earlier run has done so. */
  draw(draw: () => number): number {
    if (this.#drawn === this.#draws.length) this.#draws.push(draw());
    return this.#draws[this.#drawn++]!;
  }

  /**
   * The log's entry for the next call, if the last run has made the same call there. Otherwise the rest of the log is dropped. Keys that
   * did not exist before the turn (`isNew`) are told apart only by their order, so a new UUID as a name does no harm.
   */
  match(target: CalledMessage, args: readonly unknown[], isNew: (name: string) => boolean): LoggedCall | undefined {
    const logged = this.#calls[this.#nextCall];
    if (logged === undefined) return undefined;
    const { type, name, method } = logged.target;
    const isSameKey = type === target.type && (name === target.name || (isNew(name) && isNew(target.name)));
    if (!isSameKey || method !== target.method) {
      this.hasDiverged = true;
      this.#calls.length = this.#nextCall;
      return undefined;
    }
    this.#nextCall++;
    logged.target = target;
    const mayRetry = logged.failure !== undefined && this.#retries < maxRetries;
    if (mayRetry && logged.failure!.input !== inputOf(target, args)) this.#retry(logged);
    this.#drawn = logged.failure?.drawn ?? this.#drawn;
    return logged;
  }

  /** Forgets the failure of this call, and all later calls. */
  #retry(call: LoggedCall): void {
    const later = this.#calls.splice(call.index + 1);
    this.failures -= 1 + later.filter(({ failure }) => failure !== undefined).length;
    this.#retries++;
    call.failure = undefined;
  }

  /** Logs a call for which `match` has found nothing. */
  add(target: CalledMessage): LoggedCall {
    const logged = { target, index: this.#nextCall++, failure: undefined };
    this.#calls.push(logged);
    return logged;
  }

  /** The calls that the failed one has made leave the log, because no later run makes them. */
  fail(call: LoggedCall, args: readonly unknown[], error: Rejection | MaceKenError): void {
    this.#calls.length = call.index + 1;
    call.failure = { error, input: inputOf(call.target, args), drawn: this.#drawn };
    this.failures++;
  }
}

/** Undefined if a call back to the caller has made the arguments unsendable. */
function inputOf({ name }: CalledMessage, args: readonly unknown[]): string | undefined {
  const writer = new Writer(256);
  try {
    writeArguments(writer, [name, ...args], "arguments");
    return readNarrow(writer.view());
  } catch {
    return undefined;
  }
}
