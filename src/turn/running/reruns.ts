/**
 * What a turn remembers of its earlier runs. The heap has no savepoints. So when a direct call fails after it may have changed something,
 * the whole turn is undone and runs again, and that call then throws its remembered error without running.
 *
 * An error is only right for a run that has come the same way. So the calls of a run are logged, and the next run uses an error only while
 * its calls match that log. `this.turn.random()` repeats its values for this reason, also after sleeping callees have woken.
 */
import type { MaceKenError } from "../../base/error.ts";
import type { Rejection } from "../../base/rejection.ts";
import type { EarlierRuns } from "../contract/turn-result.ts";
import type { TurnPorts } from "../contract/turn-ports.ts";

export interface LoggedCall {
  /** Says which key and message were called. */
  readonly identity: string;
  readonly index: number;
  /** `drawn`: how many random numbers the turn had used when the call failed. */
  failure?: { readonly error: Rejection | MaceKenError; readonly drawn: number };
}

export class Reruns implements EarlierRuns {
  /** How many calls have failed, in all runs together. */
  failures = 0;
  /** Whether a run has made other calls than the one before. */
  hasDiverged = false;
  wakings: number;
  wokenBytes: number;
  readonly draws: number[];
  readonly #ports: Pick<TurnPorts, "drewAgain">;
  readonly #calls: LoggedCall[] = [];
  #nextCall = 0;
  #drawn = 0;
  /** The draws before this index were used since the last waking. */
  #used = 0;

  constructor(ports: Pick<TurnPorts, "drewAgain">, earlier: EarlierRuns | undefined) {
    this.#ports = ports;
    this.draws = [...(earlier?.draws ?? [])];
    this.wakings = earlier?.wakings ?? 0;
    this.wokenBytes = earlier?.wokenBytes ?? 0;
  }

  /** Call it before the turn runs again. */
  rewind(): this {
    this.#nextCall = 0;
    this.#drawn = 0;
    return this;
  }

  /** The next random number. `draw` makes it, unless an earlier run has done so. */
  draw(draw: () => number): number {
    const index = this.#drawn++;
    if (index === this.draws.length) this.draws.push(draw());
    else if (index === this.#used) this.#ports.drewAgain?.(this.draws[index]!);
    this.#used = Math.max(this.#used, this.#drawn);
    return this.draws[index]!;
  }

  /** The log's entry for the next call, if the last run has made the same call there. Otherwise the rest of the log is dropped. */
  match(identity: string): LoggedCall | undefined {
    const logged = this.#calls[this.#nextCall];
    if (logged === undefined) return undefined;
    if (logged.identity !== identity) {
      this.hasDiverged = true;
      this.#calls.length = this.#nextCall;
      return undefined;
    }
    this.#nextCall++;
    this.#drawn = logged.failure?.drawn ?? this.#drawn;
    return logged;
  }

  /** Logs a call for which `match` has found nothing. */
  add(identity: string): LoggedCall {
    const logged = { identity, index: this.#nextCall++ };
    this.#calls.push(logged);
    return logged;
  }

  /** The calls that the failed one has made leave the log, because no later run makes them. */
  fail(call: LoggedCall, error: Rejection | MaceKenError): void {
    this.#calls.length = call.index + 1;
    call.failure = { error, drawn: this.#drawn };
    this.failures++;
  }
}
