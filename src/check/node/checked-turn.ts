/**
 * Provides `this.turn`, the clock and random numbers to a handler during a search. Records each use that the search
 * does not cover, with its line, according to the table in gaps.ts.
 */
import { assert } from "../../base/assert.ts";
import type { MaceKenError } from "../../base/error.ts";
import type { TrappedTurn } from "../../sim/time/turn-traps.ts";
import { TimerState } from "../../turn/state/node-state.ts";
import { type Coverage, type GapKind, turnCoverage } from "../verdict/gaps.ts";
import { type SourceLocation, programLocation, isCalledByProgram } from "../verdict/source-location.ts";
import type { SearchNotes } from "../verdict/search-notes.ts";
import type { Chance } from "./chance.ts";
import { nativeDefineProperty } from "../../heap/objects/own-properties.ts";

/**
 * Only this many uses in each handler are traced to their lines, because capturing a stack takes longer than most
 * handlers.
 */
const maxTracesPerHandler = 50;

/** The members of `this.turn` that leave work behind without an `await`. */
export const waitingMembers: ReadonlySet<string> = new Set(["schedule", "every", "when", "outside"]);

type Method = (...args: unknown[]) => unknown;

export class CheckedTurn implements TrappedTurn {
  /** The node time of the running turn. The next field is its handler. */
  now = 0;
  handler = "";
  /** Whether the program has read the clock since this was set to false. */
  readsClock = false;
  /** The first error in this turn that a trap has thrown, or code before the handler. It counts even if something has caught it. */
  mistake: MaceKenError | undefined;
  /** The lines that request an effect, by the effect's name. */
  readonly effectLocations = new Map<string, Set<string>>();
  /** The lines that set a periodic timer, by the timer's method. */
  readonly timerLocations = new Map<string, Set<string>>();
  readonly #notes: SearchNotes;
  readonly #chance: Chance;
  readonly #notesWaits: boolean;
  readonly #traceCounts = new Map<string, number>();
  /** The timers whose `dueAt` is an accessor now, each with its value. */
  readonly #watchedTimers = new Map<TimerState, () => number>();
  /** Whether MaceKen's own code is running. Its libraries may read the clock, which is no gap. */
  #isInside = false;

  /** With `notesWaits`, every line that leaves work behind is recorded, although that is slow. */
  constructor(notes: SearchNotes, chance: Chance, notesWaits: boolean) {
    this.#notesWaits = notesWaits;
    this.#notes = notes;
    this.#chance = chance;
  }

  get wallMs(): number {
    // The library that computes the next time of a schedule also reads the clock outside of `this.turn`.
    if (!this.#isInside && !/[/\\]croner[/\\]/.test(programLocation()?.file ?? "")) this.#used("clock");
    return this.now;
  }

  random(): number {
    return this.#chance.random(programLocation());
  }

  refused(error: MaceKenError): void {
    this.mistake ??= error;
  }

  /** Records that the handler sends a message to a node that the world does not have. */
  sendsToAbsent(node: string): void {
    this.#notes.gap("absent", node, this.#locate(`to ${node}`)?.name);
  }

  readMember(turn: object, key: string): unknown {
    const member: unknown = Reflect.get(turn, key);
    const coverage = (turnCoverage as Readonly<Record<string, Coverage | undefined>>)[key];
    assert(coverage !== undefined, `gaps.ts says how a search covers this.turn.${key}`);
    if (coverage !== "explored" && coverage !== "unseen" && !coverage.startsWith("sometimes"))
      this.#used(coverage as GapKind);
    return typeof member === "function"
      ? (...args: unknown[]) => this.#call(turn, key, member as Method, args)
      : member;
  }

  #call(turn: object, name: string, member: Method, args: unknown[]): unknown {
    let result: unknown;
    this.#isInside = true;
    try {
      result = member.apply(turn, args);
    } finally {
      this.#isInside = false;
    }
    const location = this.#notesWaits && waitingMembers.has(name) ? programLocation() : undefined;
    if (location !== undefined) this.#notes.waitLines.add(location);
    if (result instanceof TimerState) this.#timerSet(result);
    else if (name === "outside") {
      const effect = typeof args[0] === "string" ? args[0] : (args[0] as { readonly effect: string }).effect;
      addLocation(this.effectLocations, effect, location ?? this.#locate(effect));
    }
    return result;
  }

  #timerSet(timer: TimerState): void {
    const { method, periodMs, timetable } = timer;
    const location = periodMs === 0 ? undefined : this.#locate(method);
    addLocation(this.timerLocations, method, location);
    const times = timetable?.cron ?? (timetable?.months && `${timetable.months} months`);
    if (times !== undefined) this.#notes.gap("calendar", JSON.stringify(times), location?.name);
    this.watchTimer(timer);
  }

  /**
   * Watches `dueAt`, because reading it is a way to read the clock. The heap stores no accessors, so `releaseTimers`
   * must come before a commit.
   */
  watchTimer(timer: TimerState): void {
    if (this.#watchedTimers.has(timer)) return;
    let { dueAt } = timer;
    const get = (): number => {
      if (isCalledByProgram(get)) this.#used("clock");
      return dueAt;
    };
    const set = (value: number): void => {
      dueAt = value;
    };
    nativeDefineProperty(timer, "dueAt", { get, set });
    this.#watchedTimers.set(timer, () => dueAt);
  }

  releaseTimers(): void {
    if (this.#watchedTimers.size === 0) return;
    for (const [timer, dueAt] of this.#watchedTimers)
      nativeDefineProperty(timer, "dueAt", { value: dueAt(), writable: true });
    this.#watchedTimers.clear();
  }

  /** Records that the handler uses something that the search does not cover. */
  #used(kind: GapKind): void {
    if (kind === "clock") this.readsClock = true;
    this.#notes.gap(kind, undefined, this.#locate(kind)?.name);
  }

  /**
   * The line of the program that is running, or undefined once this use has been traced often enough in this handler.
   */
  #locate(what: string): SourceLocation | undefined {
    const key = `${this.handler} ${what}`;
    const traceCount = this.#traceCounts.get(key) ?? 0;
    if (traceCount >= maxTracesPerHandler) return undefined;
    this.#traceCounts.set(key, traceCount + 1);
    return programLocation();
  }
}

function addLocation(locations: Map<string, Set<string>>, name: string, location: SourceLocation | undefined): void {
  if (location !== undefined) locations.set(name, (locations.get(name) ?? new Set<string>()).add(location.name));
}
