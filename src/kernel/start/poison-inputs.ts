/**
 * Detects poison messages: inputs that crash the process, and would otherwise cause a crash loop. After an unclean
 * stop, each input is written down before its turn runs (crash-note.ts). The next process counts the input that it
 * finds there, in the log, and an input that has ended the process too often is parked instead of run. Effects are
 * counted in the same way (node/effects/effect-watch.ts).
 *
 * How many inputs are written down grows with each unclean stop in a row: a random kill slows the node down only for a
 * moment, and a poison message that comes late after each start is still found.
 *
 * A node that erases keys or rebuilds a list does little else, so nearly every kill would count against that work, and
 * parking it would stop it. Therefore the messages that drive this *upkeep* are not written down. The only code of the
 * program that they run meanwhile is the function of a list, which is written down and counted for each key: kills hit different
 * keys, and a poison function the same one. A message that wakes one key, which may run its upgrade, is written down
 * like any other.
 */
import { formatName } from "../../base/service-key.ts";
import { handlerOf, requestOf } from "../../turn/contract/turn-input.ts";
import type { RebuiltKey } from "../../turn/contract/turn-ports.ts";
import { keyToWake, isUpkeep } from "../../turn/running/upkeep-messages.ts";
import { type Attempt, type CrashNote, isWorthwhile, longRunMs } from "../contract/crash-note.ts";
import type { KernelContext } from "../context/kernel-context.ts";
import type { RunEvent, RunLedger } from "../records/run-ledger.ts";
import type { NextTurn, TurnQueue } from "../waiting/turn-queue.ts";
import { AssertionFailure } from "../../base/assert.ts";
import { digestOfKey, fingerprintOf } from "../../turn/state/request-keys.ts";
import { deathNote } from "../waiting/parking.ts";

/** Sits between the kernel and its queue after a start, and decides which inputs may run. */
export interface InputFilter {
  /** The input that may run now; undefined when none may. */
  next(): NextTurn | undefined;
  /** Called during the turn of that input, if it rebuilds a list (see `TurnPorts`). */
  rebuilds?(key: RebuiltKey | undefined): void;
  /** Called when the turn of that input is over. */
  ran(): void;
  /** Called when no turn runs for now. */
  pauses(): void;
  /** Whether inputs have to wait until more turns are durable. */
  readonly isWaiting: boolean;
  /** Whether the running input has crashed the process before. */
  readonly runsSuspect?: boolean;
  /** Set if no input will run, because the process has written its last record. */
  readonly isStopped?: true;
}

export interface PoisonInputPorts extends KernelContext {
  readonly queue: TurnQueue;
  readonly turns: {
    /** Writes a record that contains only this event. */
    noteRun(event: RunEvent): void;
    /** Consumes the input without running it, and keeps it as a dead letter. */
    parkPoison(next: NextTurn, attempt: Attempt, deaths: number): void;
  };
  /** The active filter. It removes itself once no input has to be written down any more. */
  filter: InputFilter | undefined;
}

/** Each further unclean stop in a row multiplies the number of inputs that are written down by this factor. */
const watchGrowthFactor = 4;
/** With a slow crash note, the number of inputs that are written down is divided by this factor. */
const slowNoteDivisor = 10;

/** The filter of a node that is stopped, which lets no input run. */
export const nothingRuns: InputFilter = {
  next: () => undefined,
  ran: () => {},
  pauses: () => {},
  isWaiting: true,
  isStopped: true,
};

export class PoisonInputs implements InputFilter {
  readonly #ports: PoisonInputPorts;
  readonly #note: CrashNote | undefined;
  /** No turn runs before this one is durable. At first it is the record that says that this run of the process has begun. */
  #waitsFor: number;
  /**
   * The node's own messages and timers are durable up to `#durableId`, and will be up to `#nextDurableId` when the wait
   * is over.
   */
  #durableId = 0;
  #nextDurableId: number;
  /** How many more inputs are written down. */
  #left: number;
  #isWritten = false;
  /** The number of the preceding turn while an input runs that has crashed the process before, and otherwise 0. */
  #executedBefore = 0;
  /** The name of the input while a message for the upkeep of keys runs. */
  #upkeep: string | undefined;

  /** `note` is undefined after a clean stop. */
  constructor(ports: PoisonInputPorts, note: CrashNote | undefined) {
    this.#ports = ports;
    const { uncleanStops } = ports.ledger;
    this.#note = note !== undefined && isWorthwhile(note, uncleanStops) ? note : undefined;
    this.#waitsFor = ports.executed;
    this.#nextDurableId = ports.lastId;
    this.#left =
      (ports.limits.watchedInputs / (note?.isSlow === true ? slowNoteDivisor : 1)) *
      watchGrowthFactor ** (uncleanStops - 1);
  }

  get isWaiting(): boolean {
    return this.#ports.durable < this.#waitsFor;
  }

  get runsSuspect(): boolean {
    return this.#executedBefore !== 0;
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
      const request = requestOf(next.input, state);
      const isOfUpkeep = request !== undefined && isUpkeep(request) && keyToWake(request) === undefined;
      const suspect = isOfUpkeep ? worstKeyOf(input, ledger) : input;
      const attempt = { input: suspect, handler: handlerOf(next.input, state) };
      const deaths = ledger.deaths.get(suspect);
      if (deaths !== undefined && deaths >= limits.deathsBeforeParked) {
        this.#ports.turns.parkPoison(next, attempt, deaths);
        queue.done(next);
        continue;
      }
      if (deaths !== undefined) {
        // If the input's turn writes a record, that record follows this one and clears the input's count of crashes.
        this.#ports.turns.noteRun({ kind: "attempt", attempt });
        this.#executedBefore = this.#ports.executed;
      }
      if (isOfUpkeep) {
        this.#upkeep = input;
        this.pauses();
      } else this.#write(attempt);
      return next;
    }
    return undefined;
  }

  rebuilds(key: RebuiltKey | undefined): void {
    if (this.#upkeep === undefined) return;
    if (key === undefined) return this.pauses();
    // `input` stays in the ledger and in a dead letter, where an erasure would not find the name of the key.
    this.#write({
      input: `${this.#upkeep}, the list ${key.list}, the key with digest ${digestOfKey(key.name)}`,
      handler: `the function of the list ${key.list} for ${formatName(key.name)}`,
    });
  }

  #write(attempt: Attempt): void {
    this.#left--;
    this.#note!.write(attempt);
    this.#isWritten = true;
  }

  /**
   * If the process ends in the same round in which the node has sent itself a message, the message is lost, and may
   * have another number the next time. So in a crash loop such messages wait until they are durable.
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
    this.#upkeep = undefined;
    if (this.#executedBefore === 0) return;
    if (executed === this.#executedBefore) this.#ports.turns.noteRun({ kind: "over" });
    else ledger.note(undefined, 0, 0);
    this.#executedBefore = 0;
  }

  pauses(): void {
    if (!this.#isWritten) return;
    this.#isWritten = false;
    this.#note!.write(undefined);
  }

  /**
   * Whether watching can end. An input that has crashed a process may come again, but after a long run that is not a
   * crash loop.
   */
  get #isOver(): boolean {
    const { clock, ledger } = this.#ports;
    return clock.now - ledger.beganAt >= longRunMs || (this.#left <= 0 && ledger.deaths.size === 0);
  }
}

/** The name in the ledger of the key at which this batch of a rebuild has ended the process most often; `input` if there is none. */
function worstKeyOf(input: string, { deaths }: RunLedger): string {
  let worst = input;
  for (const [name, count] of deaths)
    if (name.startsWith(`${input}, `) && count > (deaths.get(worst) ?? 0)) worst = name;
  return worst;
}

/**
 * No two inputs of a node have the same name, except for requests that are equal or have the same key. Returns
 * undefined for system turns and for the timers of sleeping keys, which run no code of the program in a crash loop
 * (kernel/sleep/kernel-sleep.ts).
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
      return input.need === undefined ? `timer ${input.id}` : undefined;
    case "effect":
      return `effect ${input.key}`;
    case "outcome":
      throw new AssertionFailure("outcomes come from peers");
    case "request": {
      const { request } = input;
      // The caller has chosen these names, so they may be long or contain line breaks.
      const what = `request ${request.service}.${request.method}`.slice(0, maxDescriptionLength).replaceAll("\n", " ");
      const { origin } = request;
      if (origin.kind === "external" && origin.key !== null)
        return `${what}, Idempotency-Key with digest ${digestOfKey(origin.key)}`;
      const print = fingerprintOf(request);
      return `${what}, arguments with digest ${print.slice(print.lastIndexOf(" ") + 1)}`;
    }
  }
}

const maxDescriptionLength = 200;

/** At a start: returns whether the crash note blames an input or effect. If so, the ledger shows it as the last attempt. */
export function countDeath(kernel: PoisonInputPorts): boolean {
  const { ledger, options, limits } = kernel;
  const found = ledger.ended ? undefined : options.crashNote?.found;
  if (found === undefined) return false;
  kernel.note(deathNote(found, ledger.deaths.get(found.input) ?? 0, limits.deathsBeforeParked));
  if (ledger.attempt?.input !== found.input) kernel.turns.noteRun({ kind: "attempt", attempt: found });
  return true;
}
