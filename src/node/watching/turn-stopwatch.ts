/**
 * Measures how long turns take and counts those that fail: warns of slow ones with the name of their handler
 * (MK_TURN_SLOW), and tells the watchdog when a turn begins and ends. Reads the clock only once per turn: a turn counts
 * from the end of the previous one or from the beginning of the step. Ends no turn itself: watchdog.ts does, from its
 * own thread. Carries no invariant.
 */
import { performance } from "node:perf_hooks";
import { Histograms, type Histogram } from "../../base/histogram.ts";
import { formatHandler, isPathName, splitHandler, upkeepService } from "../../base/service-key.ts";
import { setImmediate, wallMs } from "../../base/timers-node.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { rareNotes } from "../../observe/format/rare-notes.ts";
import { adviceIfSlow } from "./own-handlers.ts";
import type { Watchdog } from "./watchdog.ts";
import type { TurnWatch } from "../../turn/contract/turn-ports.ts";
import { messageOf } from "../../base/error.ts";

const noteIntervalMs = 1_000;
/** After this much time, the network and other inputs are handled before the next turn. */
const stepMs = 10;
/** A batch of a pass over keys ends after this time, so that a slow `upgraded` delays other inputs by little more than one key. */
const maxBatchMs = 30;
/** The label under which turns are counted whose message does not exist. */
const unknown = "others";

export interface SlowTurn {
  readonly handler: string;
  readonly ms: number;
  /** When it ended, in ms since 1970. */
  readonly atMs: number;
}

const maxRecent = 100;

export interface StopwatchOptions {
  /** 0 means no warnings. */
  readonly slowTurnMs: number;
  /** The name under which a service's turns are counted (service-labels.ts). Default: its own. */
  labelOf?(service: string): string;
  /** Undefined if turns have no time limit. */
  readonly watchdog: Watchdog | undefined;
  onNote(note: Note): void;
}

export class TurnStopwatch implements TurnWatch {
  /** Turns that took longer than slowTurnMs. */
  slowTurns = 0;
  lastTurnMs = 0;
  /** The latest slow turns, in order. */
  readonly lately: SlowTurn[] = [];
  /** By handler, such as `bank.open`. The program's handlers bound the number of histograms. */
  readonly times = new Histograms(Infinity);
  readonly failing = new FailingHandlers();
  readonly #options: StopwatchOptions;
  readonly #slowTurnMs: number;
  readonly #watchdog: Watchdog | undefined;
  readonly #notes = new Map<string, (note: Note) => void>();
  readonly #known = new Map<string, Map<string, Histogram>>();
  #running = false;
  #isUnready = false;
  #runsAgain = false;
  /** How often the current input has run without a pause. */
  #runs = 0;
  #sinceMs = 0;
  #stepSinceMs = 0;
  #service = "";
  #method = "";
  /** The label under which the running handler's service is counted. */
  #group = "";
  #ofHandler: Histogram | undefined;

  constructor(options: StopwatchOptions) {
    this.#options = options;
    this.#slowTurnMs = options.slowTurnMs === 0 ? Infinity : options.slowTurnMs;
    this.#watchdog = options.watchdog;
  }

  /** A step of the kernel begins, and with it its first turn. */
  stepBegins(nowMs: number, sharesSlice = false): void {
    this.#sinceMs = nowMs;
    if (!sharesSlice) this.#stepSinceMs = nowMs;
  }

  get isStepLong(): boolean {
    return this.#sinceMs - this.#stepSinceMs > stepMs;
  }

  get isTurnLong(): boolean {
    return this.turnMs > maxBatchMs;
  }

  get turnMs(): number {
    return performance.now() - this.#sinceMs;
  }

  begins(service: string, method: string): void {
    if (service !== this.#service || method !== this.#method) {
      this.#service = service;
      this.#method = method;
      this.#group = this.#labelOf(service);
      this.#ofHandler = undefined;
    }
    // Turns of recovery come before the first step.
    if (this.#sinceMs === 0) this.#sinceMs = performance.now();
    // The watchdog counts beginnings against ends, and a turn ends only once.
    if (!this.#running) this.#watchdog?.begins(service, method);
    this.#running = true;
  }

  unknown(): void {
    this.#service = this.#group = "";
    this.#method = unknown;
    this.#ofHandler = undefined;
  }

  unready(): void {
    this.#isUnready = this.#running;
  }

  runsAgain(): void {
    this.#runsAgain = true;
    this.#isUnready = false;
  }

  /** The watchdog limits each run of an input. The warning and the histogram take their sum, because nothing else runs between them. */
  ends(): void {
    if (this.#running) {
      this.#running = false;
      this.#runs++;
      this.#watchdog?.ends();
    }
    if (this.#runsAgain) this.#runsAgain = false;
    else if (this.#runs > 0) this.#measure();
  }

  #measure(): void {
    const nowMs = performance.now();
    const tookMs = nowMs - this.#sinceMs;
    this.#sinceMs = nowMs;
    this.lastTurnMs = tookMs;
    this.#ofHandler ??= this.#timesOfHandler();
    if (this.#isUnready) this.#isUnready = false;
    else this.#ofHandler.add(tookMs);
    if (tookMs > this.#slowTurnMs) this.#wasSlow(tookMs, this.#runs);
    this.#runs = 0;
  }

  failed(handler: string, error: unknown, receiver?: string): void {
    const { service, method } = splitHandler(handler);
    const group = service === "" ? handler : nameOf(this.#labelOf(service), method);
    this.failing.add(withKey(handler, receiver), error, wallMs(), group);
  }

  #labelOf(service: string): string {
    return service === "" ? service : (this.#options.labelOf?.(service) ?? service);
  }

  /**
   * Finds the histogram through two maps, because joining the names in each turn would cost more than all other work
   * here.
   */
  #timesOfHandler(): Histogram {
    let methods = this.#known.get(this.#group);
    if (methods === undefined) {
      methods = new Map();
      this.#known.set(this.#group, methods);
    }
    let times = methods.get(this.#method);
    if (times === undefined) {
      times = this.times.of(nameOf(this.#group, this.#method));
      methods.set(this.#method, times);
    }
    return times;
  }

  #wasSlow(tookMs: number, runs: number): void {
    this.slowTurns++;
    const handler = nameOf(this.#service, this.#method);
    const group = nameOf(this.#group, this.#method);
    const note = this.#notes.getOrInsertComputed(group, () =>
      rareNotes((rare) => this.#options.onNote(rare), { intervalMs: noteIntervalMs }),
    );
    // Call `onNote` later: a turn is still on the stack, and the callback may do anything.
    const ms = Math.round(tookMs);
    if (this.lately.length === maxRecent) this.lately.shift();
    this.lately.push({ handler, ms, atMs: wallMs() });
    const repeated = runs > 1 ? `. The turn had to be repeated, so this is the sum of ${runs} runs` : "";
    const remedy = adviceIfSlow(handler);
    setImmediate(note, {
      level: "warn",
      code: "MK_TURN_SLOW",
      message: `${formatHandler(handler)} ran for ${ms} ms and blocked everything else${repeated}`,
      fields: { handler, ms, ...(runs > 1 && { runs }), ...(remedy !== undefined && { remedy }) },
    });
  }
}

function nameOf(service: string, method: string): string {
  return service === "" ? method : `${service}.${method}`;
}

interface Failures {
  readonly count: number;
  /** When the first and the last of these failures were, in ms since 1970. */
  readonly sinceMs: number;
  readonly lastMs: number;
  /** The last error, for people. */
  readonly error: string;
}

interface FailingGroup extends Failures {
  /** Such as `orders.pay`. */
  readonly group: string;
  /** Such as `orders.--7.pay` or `Order.collect of orders.--7`, the latest first. */
  readonly handlers: readonly string[];
}

/** A handler that has not failed for so long counts as repaired. */
const forgottenAfterMs = 10 * 60_000;
/** The limit for the keys of one group, and for retried letters. The oldest are forgotten first. */
export const maxFailing = 1_000;

/** For the dashboard: which handlers have thrown lately, and which dead letters run again. */
export class FailingHandlers {
  readonly #groups = new Map<string, Map<string, Failures>>();
  readonly #retried = new Map<number, () => boolean>();

  /** `group` is the label under which the failure is counted. The program's handlers bound the number of groups. */
  add(handler: string, error: unknown, nowMs: number = wallMs(), group: string = handler): void {
    const handlers = this.#groups.getOrInsertComputed(group, () => new Map());
    const known = handlers.get(handler);
    const isOver = known === undefined || known.lastMs < nowMs - forgottenAfterMs;
    const [count, sinceMs] = isOver ? [1, nowMs] : [known.count + 1, known.sinceMs];
    setLast(handlers, handler, { count, sinceMs, lastMs: nowMs, error: messageOf(error) });
  }

  /** The handler counts as repaired, until it fails again. */
  repaired(handler: string, receiver?: string): void {
    for (const handlers of this.#groups.values()) handlers.delete(withKey(handler, receiver));
  }

  retried(id: number, isUnderWay: () => boolean): void {
    setLast(this.#retried, id, isUnderWay);
  }

  /** The IDs of the retried letters that have neither succeeded nor failed for good. */
  runningLetters(): number[] {
    for (const [id, isUnderWay] of this.#retried) if (!isUnderWay()) this.#retried.delete(id);
    return [...this.#retried.keys()];
  }

  /** The groups that have failed lately, the latest first. */
  lately(nowMs: number): FailingGroup[] {
    const groups = [...this.#groups].flatMap(([group, handlers]) => {
      const recent = [...handlers].filter(([, { lastMs }]) => lastMs >= nowMs - forgottenAfterMs).reverse();
      const count = recent.reduce((sum, [, each]) => sum + each.count, 0);
      const sinceMs = Math.min(...recent.map(([, each]) => each.sinceMs));
      return count === 0 ? [] : { ...recent[0]![1], count, sinceMs, group, handlers: recent.map(([name]) => name) };
    });
    return groups.sort((a, b) => b.lastMs - a.lastMs);
  }
}

/** The handler of a job names only its class, so this adds its key. */
function withKey(handler: string, receiver = ""): string {
  return isPathName(receiver) && !isPathName(handler) && !handler.startsWith(upkeepService)
    ? `${handler} of ${receiver}`
    : handler;
}

function setLast<K, V>(map: Map<K, V>, key: K, value: V): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > maxFailing) map.delete(map.keys().next().value!);
}
