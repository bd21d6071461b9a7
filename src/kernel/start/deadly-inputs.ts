/**
 * Finds inputs that end the process, so that none can do it again and again. After an unclean stop, each input is
 * written down before its turn runs (crash-note.ts). What the next process finds there is counted, in the log, and an
 * input that has ended the process too often is parked instead of run. Effects are counted in the same way
 * (node/effects/effect-watch.ts).
 *
 * How many inputs are written down grows with each unclean stop in a row: somebody who kills the process at random slows
 * the node down for a moment, and what comes late after each start is still found.
 */
import { handlerOf } from "../../turn/running/turn-input.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { type Attempt, type CrashNote, isWorthwhile, longRunMs } from "../contract/crash-note.ts";
import type { RunEvent, RunLedger } from "../records/run-ledger.ts";
import type { NextTurn, TurnQueue } from "../waiting/turn-queue.ts";
import { AssertionFailure } from "../../base/assert.ts";
import { digestOfKey, fingerprintOf } from "../../turn/state/request-keys.ts";

/** Stands before the queue after a start. */
export interface InputFilter {
  /** The input that may run now; undefined when none may. */
  next(): NextTurn | undefined;
  /** Called when the turn of that input is over. */
  ran(): void;
  /** Called when no turn runs for now. */
  pauses(): void;
  /** Nothing runs until more is durable. */
  readonly isWaiting: boolean;
}

export interface DeadlyInputPorts {
  readonly queue: TurnQueue;
  readonly ledger: RunLedger;
  readonly state: NodeState;
  readonly clock: { readonly now: number };
  readonly executed: number;
  readonly durable: number;
  readonly lastId: number;
  readonly limits: { readonly deathsBeforeParked: number; readonly watchedInputs: number };
  /** Writes a record that contains only this event. */
  noteRun(event: RunEvent): void;
  /** Consumes the input without running it, and keeps it as a dead letter. */
  parkDeadly(next: NextTurn, attempt: Attempt, deaths: number): void;
  /** Undefined once nothing has to be written down any more. */
  filter: InputFilter | undefined;
}

/** With each further unclean stop in a row, so many times as many inputs are written down. */
const growth = 4;
/** Where it takes long to write an input down, so many times fewer are. */
const slower = 10;

/** The filter of a node that is stopped: nothing runs any more. */
export const nothingRuns: InputFilter = { next: () => undefined, ran: () => {}, pauses: () => {}, isWaiting: true };

export class DeadlyInputs implements InputFilter {
  readonly #ports: DeadlyInputPorts;
  readonly #note: CrashNote | undefined;
  /** No turn runs before this one is durable. At first it is the record that says that this run of the process has begun. */
  #waitsFor: number;
  /** What the node has given itself to do is durable up to this number; and up to which it is when the wait is over. */
  #durableId = 0;
  #nextDurableId: number;
  /** How many more inputs are written down. */
  #left: number;
  #isWritten = false;
  /** While an input runs that has ended the process before: the number of the turn before it. Otherwise 0. */
  #executedBefore = 0;

  /** `note`: undefined after a clean stop. */
  constructor(ports: DeadlyInputPorts, note: CrashNote | undefined) {
    this.#ports = ports;
    const { uncleanStops } = ports.ledger;
    this.#note = note !== undefined && isWorthwhile(note, uncleanStops) ? note : undefined;
    this.#waitsFor = ports.executed;
    this.#nextDurableId = ports.lastId;
    this.#left = (ports.limits.watchedInputs / (note?.isSlow === true ? slower : 1)) * growth ** (uncleanStops - 1);
  }

  get isWaiting(): boolean {
    return this.#ports.durable < this.#waitsFor;
  }

  next(): NextTurn | undefined {
    if (this.isWaiting) return undefined;
    const { queue, state, ledger, limits } = this.#ports;
    if (this.#note === undefined || this.#isOver) {
      this.pauses();
      this.#ports.filter = undefined;
      return queue.next();
    }
    this.#durableId = this.#nextDurableId;
    for (let next = queue.next(); next !== undefined; next = queue.next()) {
      const input = nameOf(next);
      if (input === undefined) return next;
      if (this.#mayBeLost(next)) {
        queue.done(next);
        return undefined;
      }
      const attempt = { input, handler: handlerOf(next.input, state) };
      const deaths = ledger.deaths.get(input);
      if (deaths !== undefined && deaths >= limits.deathsBeforeParked) {
        this.#ports.parkDeadly(next, attempt, deaths);
        queue.done(next);
        continue;
      }
      if (deaths !== undefined) {
        // If its turn leaves a record, that follows this one, and it is not counted any more.
        this.#ports.noteRun({ kind: "attempt", attempt });
        this.#executedBefore = this.#ports.executed;
      }
      this.#left--;
      this.#note.write(attempt);
      this.#isWritten = true;
      return next;
    }
    return undefined;
  }

  /**
   * If the process ends in the same round in which the node has sent itself a message, nothing is left of it, and the next
   * time it may have another number. So in a crash loop such messages wait until they are durable.
   */
  #mayBeLost({ input }: NextTurn): boolean {
    const { ledger, executed, lastId } = this.#ports;
    if (!("id" in input) || input.id <= this.#durableId || ledger.uncleanStops < 2) return false;
    this.#waitsFor = executed;
    this.#nextDurableId = Math.max(lastId, input.id);
    return true;
  }

  ran(): void {
    const { ledger, executed } = this.#ports;
    if (this.#executedBefore === 0) return;
    if (executed === this.#executedBefore) this.#ports.noteRun({ kind: "over" });
    else ledger.note(undefined, 0, 0);
    this.#executedBefore = 0;
  }

  pauses(): void {
    if (!this.#isWritten) return;
    this.#isWritten = false;
    this.#note!.write(undefined);
  }

  /** What has ended a process may come again, but after so long a run it is no part of a crash loop. */
  get #isOver(): boolean {
    const { clock, ledger } = this.#ports;
    return clock.now - ledger.beganAt >= longRunMs || (this.#left <= 0 && ledger.deaths.size === 0);
  }
}

/**
 * No two inputs of a node have the same name, except for requests that are equal or have the same key. Returns undefined
 * for what the system itself does, which never ends the process.
 */
function nameOf({ input, channel }: NextTurn): string | undefined {
  if (input.kind === "system" || input.kind === "unusable") return undefined;
  // Message numbers start again at 1 with each incarnation of a peer.
  if (channel !== undefined)
    return `message ${channel.executed + 1} of ${channel.peer} (${channel.incarnation.slice(0, 8)})`;
  switch (input.kind) {
    case "local":
      return `own message ${input.id}`;
    case "deferred":
      return `deferred message ${input.id}`;
    case "timer":
      return `timer ${input.id}`;
    case "effect":
      return `effect ${input.key}`;
    case "outcome":
      throw new AssertionFailure("outcomes come from peers");
    case "request": {
      const { request } = input;
      // The caller has chosen these names, so they may be long or contain line breaks.
      const what = `request ${request.service}.${request.method}`.slice(0, longestWords).replaceAll("\n", " ");
      const { origin } = request;
      if (origin.kind === "external" && origin.key !== null)
        return `${what}, Idempotency-Key with digest ${digestOfKey(origin.key)}`;
      const print = fingerprintOf(request);
      return `${what}, arguments with digest ${print.slice(print.lastIndexOf(" ") + 1)}`;
    }
  }
}

const longestWords = 200;
