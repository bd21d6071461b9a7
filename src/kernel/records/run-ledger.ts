/**
 * Detects crash loops. Keeps account of the runs of the process, from the events in the node's records: whether the
 * last run was stopped cleanly, how many in a row were not, and how often an input or effect has ended the process. The
 * ledger is recovered from records and snapshots like everything else, and grows only after an unclean stop.
 * poison-inputs.ts acts on it.
 */
import type { Reader } from "../../codec/reader.ts";
import type { Writer } from "../../codec/writer.ts";
import { type Attempt, longRunMs } from "../contract/crash-note.ts";

/** An event of the process that a record may contain besides its turn. */
export type RunEvent =
  /** The node was stopped cleanly. Only the next run of the process writes more records. */
  | { readonly kind: "ended" }
  /** The first turn after a recovery. `counts`: the previous run of the process ended because of what it was trying. */
  | { readonly kind: "began"; readonly counts: boolean }
  /**
   * This input has ended the process before, and its turn is the next; or the process before this one was running it
   * when it ended. Versions up to 0.2.0 also tried several inputs together, with their names one per line.
   */
  | { readonly kind: "attempt"; readonly attempt: Attempt }
  /** The turn that was tried is over and has left no record of its own. */
  | { readonly kind: "over" }
  /** This turn parked an input, or gave up an effect, that had ended its process too often. */
  | { readonly kind: "parked"; readonly attempt: Attempt };

/**
 * How many inputs are remembered because they have ended a process or may have. Inputs that never come again must not
 * stay for ever.
 */
const maxRemembered = 1_000;

const codes = { ended: 0, began: 1, attempt: 2, over: 3, parked: 4 } as const;

export class RunLedger {
  /** The last run of the process was stopped cleanly. This is false during a run. */
  ended = false;
  /** How many short runs of the process in a row were not stopped cleanly. */
  uncleanStops = 0;
  /** Node time at which the current run of the process began, or the last one if none is going on. */
  beganAt = 0;
  /** The last attempt that was announced and is not known to be over. */
  attempt: Attempt | undefined;
  /** How many times each input or effect has ended the process. */
  readonly deaths = new Map<string, number>();

  /**
   * Called for each record, written or recovered. `now` is the node time of the record, and `before` that of the
   * previous record.
   */
  note(event: RunEvent | undefined, now: number, before: number): void {
    const { attempt } = this;
    if (event === undefined && attempt === undefined) return;
    this.attempt = event?.kind === "attempt" ? event.attempt : undefined;
    if (event?.kind === "began") this.#begin(event.counts ? attempt : undefined, now, before);
    else if (event?.kind === "ended") this.#end();
    // Any other record means that the turn that was tried is over.
    else if (attempt !== undefined) this.deaths.delete(attempt.input);
    if (event?.kind === "parked") this.deaths.delete(event.attempt.input);
  }

  /** Somebody who stopped the node cleanly may have fixed the problem as well, so counting starts again. */
  #end(): void {
    this.ended = true;
    this.uncleanStops = 0;
    this.deaths.clear();
  }

  #begin(fatal: Attempt | undefined, now: number, before: number): void {
    if (!this.ended) this.uncleanStops = before - this.beganAt >= longRunMs ? 1 : this.uncleanStops + 1;
    this.ended = false;
    this.beganAt = now;
    if (fatal === undefined) return;
    const deaths = (this.deaths.get(fatal.input) ?? 0) + 1;
    // Move the input to the end: the oldest are removed first.
    this.deaths.delete(fatal.input);
    this.deaths.set(fatal.input, deaths);
    while (this.deaths.size > maxRemembered) this.deaths.delete(this.deaths.keys().next().value!);
  }

  // ---- in a snapshot

  write(writer: Writer): void {
    writer.u8(this.ended ? 1 : 0);
    writer.uint(this.uncleanStops);
    writer.uint(this.beganAt);
    writer.u8(this.attempt === undefined ? 0 : 1);
    if (this.attempt !== undefined) writeAttempt(writer, this.attempt);
    writer.uint(this.deaths.size);
    for (const [input, deaths] of this.deaths) {
      writer.string(input);
      writer.uint(deaths);
    }
  }

  read(reader: Reader): void {
    this.ended = reader.u8() === 1;
    this.uncleanStops = reader.uint();
    this.beganAt = reader.uint();
    this.attempt = reader.u8() === 1 ? readAttempt(reader) : undefined;
    const count = reader.count(2);
    for (let i = 0; i < count; i++) this.deaths.set(reader.string(), reader.uint());
  }
}

// ---- in a record

export function writeRunEvent(writer: Writer, event: RunEvent): void {
  writer.u8(codes[event.kind]);
  if (event.kind === "began") writer.u8(event.counts ? 1 : 0);
  if (event.kind === "attempt" || event.kind === "parked") writeAttempt(writer, event.attempt);
}

export function readRunEvent(reader: Reader): RunEvent {
  const code = reader.u8();
  switch (code) {
    case codes.ended:
      return { kind: "ended" };
    case codes.began:
      return { kind: "began", counts: reader.u8() === 1 };
    case codes.attempt:
      return { kind: "attempt", attempt: readAttempt(reader) };
    case codes.over:
      return { kind: "over" };
    case codes.parked:
      return { kind: "parked", attempt: readAttempt(reader) };
    default:
      return reader.fail(`unknown event ${code} of a run`);
  }
}

function writeAttempt(writer: Writer, { input, handler }: Attempt): void {
  writer.string(input);
  writer.string(handler);
}

function readAttempt(reader: Reader): Attempt {
  return { input: reader.string(), handler: reader.string() };
}
