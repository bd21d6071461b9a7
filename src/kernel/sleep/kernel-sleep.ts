/**
 * The kernel's side of sleeping keys. It drives sweeps and merges, finds the next timer of a sleeping key, and wakes a key or prefetches
 * for an input whose data are on disk. A kernel has this only once it needs sorted files. docs/internals/sleep.md describes the whole.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { formatName } from "../../base/service-key.ts";
import { damagedFileOf, isDiskError, type SortedRead } from "../../base/sorted-files.ts";
import { activeTurn } from "../../turn/running/active-turn.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";
import { wakeLater } from "../../turn/running/upkeep-messages.ts";
import { awaitsUpgrade } from "../../turn/sorted/code-tags.ts";
import { afterAllTimers, sleeperKey } from "../../turn/sorted/sleeper-format.ts";
import { type SleepingTimer, SleepingTimers } from "../../turn/sorted/sleeping-timers.ts";
import type { TimerCursor } from "../waiting/due-timers.ts";
import type { Lane } from "../waiting/lanes.ts";
import type { SleepPorts } from "./sleep-ports.ts";
import { type OnListed, SortedFileList } from "./sorted-file-list.ts";
import { pathOfShared } from "./stuck-notes.ts";
import type { StuckKeys } from "../../turn/sleep/falling-asleep.ts";
import { HeapSweeper } from "./sweeper.ts";
import type { Operation } from "../contract/kernel-input.ts";

/** For how long the timers of sleepers are left alone after a file of an unknown format was found, and after an error of the disk. */
const formatBackoffMs = 60_000;
const diskBackoffMs = 1_000;
/** When a turn has to wait for the disk, the keys of this many inputs behind it are read too. */
const readAhead = 64;

export class KernelSleep {
  readonly files: SortedFileList;
  readonly sweeper: HeapSweeper;
  /** How many keys have woken in a turn of their own. */
  #wakingCount = 0;
  readonly #ports: SleepPorts;
  readonly #timers: SleepingTimers;
  /** Nothing is written before this turn is durable. It is the first turn of the process; 0 once it is durable. */
  #beginsAfter: number;
  #noTimersBefore = 0;
  /** The entry that `firstTimer` has found last. Only a sweep adds entries, and the kernel asks again before the next sweep. */
  #knownFirst: string | undefined;
  /** The entry of the timer whose key the last turn for a timer tried to wake. */
  #triedEntry: string | undefined;
  /** The files whose damaged timers were reported. */
  readonly #damagedTimerFiles = new Set<number | undefined>();

  /** Undefined if the kernel needs none at its start. It may need one later, for its idempotency keys. */
  static atStart(ports: SleepPorts): KernelSleep | undefined {
    const { sorted, durable, app } = ports.options;
    const isNeeded = sorted !== undefined && durable && (app.hasSleepingKeys || ports.state.sorted !== undefined);
    return isNeeded ? new KernelSleep(ports) : undefined;
  }

  /** Make it after the first turn of the process. */
  constructor(ports: SleepPorts) {
    this.#beginsAfter = ports.executed;
    this.#ports = ports;
    this.#timers = new SleepingTimers(ports.executor.sorted, (error) => this.#noteDamagedTimers(error));
    this.files = new SortedFileList(ports);
    this.sweeper = new HeapSweeper(ports, this.files, () => this.#firstTimerEntry());
  }

  /** How many keys have woken for an input in this process. */
  get wokenCount(): number {
    return this.#wakingCount + (this.#ports.executor.keyIndexes?.visits.counts.woken ?? 0);
  }

  /** How many writes of this process have left their key asleep. */
  get visitCount(): number {
    return this.#ports.executor.keyIndexes?.visits.counts.stored ?? 0;
  }

  /** Call it after the turns of each step, unless the node has ended. Returns when it has to be called again, in node time. */
  afterTurns(): number {
    const { durable, clock } = this.#ports;
    if (durable < this.#beginsAfter) return Infinity;
    if (this.#beginsAfter > 0) this.files.begin();
    this.#beginsAfter = 0;
    if (clock.now >= this.files.dueAt) this.files.advance();
    this.sweeper.considerSweep();
    const timersAt = clock.now < this.#noTimersBefore ? this.#noTimersBefore : Infinity;
    return Math.min(this.files.dueAt, this.sweeper.dueAt, timersAt);
  }

  /** Returns false if the operation is not about sorted files. */
  takeOperation(request: number, operation: Operation): boolean {
    if (operation.kind !== "flushSorted" && operation.kind !== "compact") return false;
    const compacts = operation.kind === "compact";
    const answer: OnListed = (failure) =>
      this.#ports.emitWhenDurable({ kind: "answer", request, outcome: outcomeOf(failure) });
    this.sweeper.flush((failure) =>
      failure === undefined && compacts ? this.files.compact(answer, operation.damage) : answer(failure),
    );
    return true;
  }

  // ---- turns that were not ready

  /** Lets the lane of an input wait for room, or for a read. */
  wait(lane: Lane, read: SortedRead | undefined): void {
    this.#ports.queue.stay(lane, read === undefined ? "room" : "read");
    if (read !== undefined) this.#prefetch(read, lane);
  }

  /** Asks the driver to do this read in the background, and the reads that the next inputs of the lane will need. */
  #prefetch(read: SortedRead, lane: Lane): void {
    const { state, queue, options } = this.#ports;
    const names = queue.upcomingServices(lane, readAhead).flatMap((asked) => options.app.nameOf(asked) ?? []);
    const asleep = names.filter((name) => options.app.isKeyed(name) && !state.keyed!.has(name));
    const reads = [...new Set([read, ...queue.upcomingKeyReads(lane, readAhead), ...asleep.map(sleeperKey)])];
    this.#ports.emit({ kind: "prefetch", files: state.sorted!.files, reads });
  }

  /** The turn that wakes a key. */
  wakingOf(name: string): SystemInput {
    return {
      kind: "system",
      what: `the key ${formatName(name)} wakes`,
      run: () => {
        this.#ports.queue.beginSystemTurn();
        this.#ports.executor.wake(name);
      },
      committed: () => this.#wakingCount++,
    };
  }

  /** For operators: where a key that cannot sleep has the object that it shares. */
  pathOfShared(stuck: StuckKeys): string {
    return pathOfShared(this.#ports.state, stuck);
  }

  // ---- timers

  /** The first timer of a sleeping key. Call it only between turns. */
  get firstTimer(): SleepingTimer | undefined {
    if (this.#ports.state.sleep === undefined || !this.canReadTimers) return undefined;
    const first = this.#firstOf(this.#timers);
    this.#knownFirst = this.canReadTimers ? (first?.entry ?? afterAllTimers) : undefined;
    return first;
  }

  get canReadTimers(): boolean {
    return this.#ports.clock.now >= this.#noTimersBefore;
  }

  timersFrom(entry: string): TimerCursor {
    const timers = new SleepingTimers(this.#ports.executor.sorted, (error) => this.#noteDamagedTimers(error), entry);
    return { peek: () => (this.canReadTimers ? this.#firstOf(timers) : undefined), shift: () => timers.pass() };
  }

  #firstOf(timers: SleepingTimers): SleepingTimer | undefined {
    const { state, clock } = this.#ports;
    try {
      return timers.first(state);
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      this.#noTimersBefore = clock.now + (isDiskError(error) ? diskBackoffMs : formatBackoffMs);
      const message = `the timers of sleeping keys cannot be read, so they do not fire: ${error.message}`;
      this.#ports.note({ level: "error", code: error.code, message, fields: { remedy: error.remedy } });
      return undefined;
    }
  }

  #noteDamagedTimers(error: MaceKenError): void {
    if (this.#damagedTimerFiles.has(damagedFileOf(error))) return;
    this.#damagedTimerFiles.add(damagedFileOf(error));
    const message = `some timers of sleeping keys cannot be read, and fire only after the repair: ${error.message}`;
    this.#ports.note({ level: "error", code: error.code, message, fields: { remedy: error.remedy } });
  }

  /** The entry at which the search for timers begins. It never passes a damaged block, so that its timers are found after a repair. */
  #firstTimerEntry(): string {
    const first = this.#knownFirst ?? this.#ports.state.sleep?.timersFrom ?? afterAllTimers;
    const { damagedFrom } = this.#timers;
    return damagedFrom < first ? damagedFrom : first;
  }

  /**
   * The turn that wakes the key of a timer or an effect that is due. If that turn fails, the next one replaces its entry by a message, which
   * is tried again and parked like any other.
   */
  wakingFor({ entry, name }: Pick<SleepingTimer, "entry" | "name">): SystemInput {
    const waking = this.wakingOf(name);
    const run = (): void => {
      const hasFailed = this.#triedEntry === entry;
      if (!hasFailed && !this.#mayBePoison(name)) return this.#tryWaking(entry, waking);
      this.#ports.executor.sorted.delete(entry);
      wakeLater(activeTurn("a timer"), name);
    };
    const committed = (): void => {
      this.#triedEntry = undefined;
      waking.committed!();
    };
    return { ...waking, run, committed };
  }

  /** An error of the disk does not count as a try. */
  #tryWaking(entry: string, waking: SystemInput): void {
    this.#triedEntry = entry;
    try {
      waking.run();
      // The entry may have outlasted its key, if that was lost.
      this.#ports.executor.sorted.delete(entry);
    } catch (error) {
      if (activeTurn("a timer").need?.kind === "disk") {
        this.#triedEntry = undefined;
        this.#noTimersBefore = this.#ports.clock.now + diskBackoffMs;
      }
      throw error;
    }
  }

  /** In a crash loop, an upgrade runs only for a message, which is counted and parked if it ends the process (start/poison-inputs.ts). */
  #mayBePoison(name: string): boolean {
    const { filter, ledger, state, executor } = this.#ports;
    if (filter === undefined || ledger.uncleanStops < 2 || state.sleep!.pass === undefined) return false;
    try {
      const sleeper = executor.sleepers.find(name);
      return sleeper !== undefined && awaitsUpgrade(state, sleeper);
    } catch (error) {
      // The turn that wakes the key reports this.
      if (!(error instanceof MaceKenError)) throw error;
      return false;
    }
  }
}

function outcomeOf(failure: MaceKenError | null | undefined): Outcome<unknown> {
  if (failure === undefined) return { ok: true, value: null };
  return { ok: false, error: failure ?? new MaceKenError("MK_CLIENT_STOPPED", "the node has stopped") };
}
