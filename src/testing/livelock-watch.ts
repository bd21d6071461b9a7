/**
 * Detects a livelock: a system under test that never becomes idle. After some seconds it says which handlers keep it busy. Whether it ends the
 * test depends only on the turns (sim/judges/turn-limit.ts), so that the result does not depend on the speed of the machine.
 */
import { MaceKenError } from "../base/error.ts";
import { span } from "../base/span.ts";
import { sharedClockNs } from "../base/timers-node.ts";
import { BusyHandlers, livelockRemedy, TurnLimit } from "../sim/judges/turn-limit.ts";
import { handlerOf, type TurnInput } from "../turn/contract/turn-input.ts";
import type { NodeState } from "../turn/state/node-state.ts";

/** Less than the five seconds after which Vitest and Jest give up. */
const noticeAfterNs = 3_000_000_000n;
/** With fewer turns, a slow fake or a large state has taken the time. */
const minTurns = 500;
/** Handlers go round if each has run so often on average. In a fan-out, most of them run once or twice. */
const minRounds = 20;

export class LivelockWatch {
  /** It has to be told of each turn that was committed. */
  readonly limit: TurnLimit;
  readonly #handlers = new BusyHandlers();
  #mayWarn: boolean;
  /** The turns, their handlers and the time since the test last continued. */
  #wait:
    | { turns: number; readonly handlers: Set<string>; readonly sinceNs: bigint; readonly sinceMs: number }
    | undefined;
  /** The number of turns at the simulated time `#atMs`, since the last call from outside. */
  #inARow = 0;
  #atMs = 0;

  /** A test that gives a limit expects long work, and gets no notice. `states`: returns the states of all running nodes. Errors: MK_USAGE. */
  constructor(maxTurnsInARow: number | undefined, states: () => readonly NodeState[]) {
    this.limit = new TurnLimit(maxTurnsInARow, states);
    this.#mayWarn = maxTurnsInARow === undefined;
  }

  /** The test has got what it waited for. */
  testGoesOn(): void {
    this.#wait = undefined;
    this.#inARow = 0;
  }

  /**
   * A call of the test begins. This restarts the wait for the warning, because many concurrent calls take long without
   * being a livelock.
   */
  testHasCalled(): void {
    this.#wait = undefined;
  }

  /** Call it before each turn. Returns the error for a livelock, if this is one. `nowMs`: the system's time. */
  begins(node: string, input: TurnInput, state: NodeState, isCall: boolean, nowMs: number): MaceKenError | undefined {
    const handler = handlerOf(input, state);
    this.#handlers.add(node, handler);
    if (isCall || nowMs !== this.#atMs) this.#inARow = 0;
    this.#atMs = nowMs;
    if (this.#mayWarn) this.#noticeLongWait(`${node}/${handler}`, nowMs);
    if (!this.limit.isLivelock(++this.#inARow, input, state)) return undefined;
    return new MaceKenError(
      "MK_TIMED_OUT",
      `a livelock: the system has not come to rest after ${this.#inARow - 1} turns in which no time has passed. These handlers go round: ${this.#handlers.words}`,
      { remedy: livelockRemedy },
    );
  }

  #noticeLongWait(handler: string, nowMs: number): void {
    this.#wait ??= { turns: 0, handlers: new Set(), sinceNs: sharedClockNs(), sinceMs: nowMs };
    const wait = this.#wait;
    wait.turns++;
    wait.handlers.add(handler);
    if (wait.turns < minTurns || sharedClockNs() - wait.sinceNs < noticeAfterNs) return;
    this.#mayWarn = false;
    const time = nowMs === wait.sinceMs ? "no time has" : `${span(nowMs - wait.sinceMs)} of its time have`;
    const work = `The system has run ${wait.turns} turns while the test waits, and ${time} passed.`;
    const goesRound = this.#inARow >= Math.max(minTurns, minRounds * wait.handlers.size);
    const notice = goesRound
      ? `a livelock? ${work} These handlers go round: ${this.#handlers.words}. If this work ends, give startSystem \`maxTurnsInARow\`.`
      : `the test is still at work. ${work} The latest handlers are ${this.#handlers.words}. To hide this notice, give startSystem \`maxTurnsInARow\`.`;
    // Test runners keep what `console` prints until the test has ended.
    process.stderr.write(`maceken: ${notice}\n`);
  }
}
