/**
 * What one part of a node knows about its contact with another one: a failure detector that is fed by heartbeats. The
 * detector counts checks and not time, so a process that was suspended itself does not blame the others when it wakes
 * up. It only observes; node/parts/part-watch.ts runs the checks and reports the result.
 */
import type { Reader } from "../../codec/reader.ts";
import type { Writer } from "../../codec/writer.ts";

/** After this many failed checks in a row, a part is suspected. */
export const suspectAfterChecks = 3;

/** How the process of a part introduces itself to the other parts. */
export interface PartProcess {
  /** The name under which the process owns the part's log: its process ID, or its name in the database. */
  readonly id: string;
  /** Identifies the log output of the process. Processes that write their notes to one output have the same value. */
  readonly output: string;
}

/**
 * "silent": the connection is open, but nothing arrives on it. "deaf": the part's heartbeats arrive, and say that it
 * hears nothing from this one. "left": it has announced a clean stop. "away": there is no connection.
 */
export type ContactState = "connected" | "silent" | "deaf" | "left" | "away";

export class PartContact {
  state: ContactState = "away";
  /** How many checks in a row have found a state other than "connected". */
  failedChecks = 0;
  /** Whether any process of the part has taken requests from this one. */
  wasMet = false;
  /** The process that was met last. */
  process: PartProcess | undefined;
  /** The parts that the other part suspects, according to its last heartbeat. */
  suspects: readonly number[] = [];
  /** Whether any frame has arrived since the last check. */
  isHeard = false;
  /** The number of consecutive checks that found nothing received: at this part, and at the other one. */
  silentChecks = 0;
  #silentChecksThere = 0;

  get isSuspected(): boolean {
    return this.failedChecks >= suspectAfterChecks;
  }

  /** Called when a process of the other part accepts requests on a new connection. */
  met(process: PartProcess | undefined): void {
    this.process = process;
    this.wasMet = true;
    this.suspects = [];
    this.heardHeartbeat(0);
  }

  /** `silentChecks`: for how many checks the sender has heard nothing from this part. */
  heardHeartbeat(silentChecks: number): void {
    this.isHeard = true;
    this.silentChecks = 0;
    this.#silentChecksThere = silentChecks;
    if (silentChecks < suspectAfterChecks) this.#recover();
  }

  /** `isReady`: the part takes requests on an open connection. `isPaused`: this part does not read that connection. */
  check(isReady: boolean, isPaused: boolean): void {
    this.silentChecks = this.isHeard || isPaused ? 0 : this.silentChecks + 1;
    this.isHeard = false;
    if (!isReady) this.failedChecks++;
    else if (this.silentChecks > 0) this.#fail("silent", 1);
    else if (!isPaused && this.#silentChecksThere >= suspectAfterChecks) this.#fail("deaf", suspectAfterChecks);
    else this.#recover();
  }

  #fail(state: ContactState, minChecks: number): void {
    this.state = state;
    this.failedChecks = Math.max(this.failedChecks + 1, minChecks);
  }

  #recover(): void {
    this.state = "connected";
    this.failedChecks = 0;
  }
}

export function writeProcess(writer: Writer, { id, output }: PartProcess): void {
  writer.string(id);
  writer.string(output);
}

/** Returns undefined at the end of the frame. Throws DecodeError. */
export function readProcess(reader: Reader): PartProcess | undefined {
  if (reader.remaining === 0) return undefined;
  return { id: reader.string(), output: reader.string() };
}
