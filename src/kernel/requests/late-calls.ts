/**
 * Decides which calls of a session may run although their number is acknowledged (K10). A client also acknowledges a call that it has given
 * up, and the request that carries this acknowledgement can overtake that call inside the node. Such a *late* call still runs, once. It
 * does not if it reaches the node only after its acknowledgement, or if a later call has raised a fence against it (turn/state/fences.ts).
 *
 * The acknowledgement itself takes effect at once, so a call that waits keeps no answers of its session in memory. Nothing here is stored:
 * the next process refuses every number that is acknowledged.
 */
import { Queue } from "../../base/queue.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { isSessionKey, parseSessionKey, sessionKey } from "../../turn/state/request-keys.ts";
import type { ExternalRequest } from "../contract/kernel-input.ts";

type CallNumber = NonNullable<ExternalRequest["session"]>;

interface WaitingCall {
  tries: number;
  /** Whether the call had not run when a try arrived, and no try has had a turn since. */
  mayRun: boolean;
}

/** Numbers of one session that have had a turn, or that were acknowledged without a kept answer. */
interface NumberRange {
  readonly id: string;
  readonly first: number;
  readonly last: number;
  readonly hadTurn?: true;
}

/** A call whose range has been dropped is refused. */
const maxRanges = 8_192;

export class LateCalls {
  /** The calls that wait for their turns in this kernel, by their keys. The limits of waiting requests bound it. */
  readonly #waiting = new Map<string, WaitingCall>();
  /**
   * The latest ranges, for the calls that wait where this kernel cannot see them. The oldest are dropped first, so the turn of a late
   * call is remembered for longer than the range that has let it run.
   */
  readonly #recentRanges = new Queue<NumberRange>();
  #keepsRanges: boolean;

  /** `isPart`: other parts may hold calls for this kernel. */
  constructor(isPart: boolean) {
    this.#keepsRanges = isPart;
  }

  /** `hasWaited`: the try has spent time elsewhere in the node, where its acknowledgement may have passed it. */
  add({ id, number }: CallNumber, state: NodeState, hasWaited: boolean): void {
    this.#keepsRanges ||= hasWaited;
    const key = sessionKey(id, number);
    const call = this.#waiting.getOrInsert(key, { tries: 0, mayRun: false });
    call.tries++;
    if (state.keys.has(key)) return;
    const isAcknowledged = number <= (state.sessions.get(id)?.acknowledged ?? 0);
    call.mayRun ||= !isAcknowledged || (hasWaited && this.#wasSkipped(id, number));
  }

  /** For a call that waits. */
  mayRun(key: string): boolean {
    return this.#waiting.get(key)!.mayRun;
  }

  /** Call it for each request that stops waiting. */
  remove(key: string | null, hadTurn: boolean): void {
    if (key === null || !isSessionKey(key)) return;
    const call = this.#waiting.get(key)!;
    call.tries--;
    if (call.tries === 0) this.#waiting.delete(key);
    if (!hadTurn) return;
    call.mayRun = false;
    if (!this.#keepsRanges) return;
    const { id, number } = parseSessionKey(key);
    this.#remember({ id, first: number, last: number, hadTurn });
  }

  /** Call it before each turn that may store the acknowledgement. What it notes stays true if that turn is undone. */
  noteSkipped({ id, acknowledged }: CallNumber, { sessions, keys }: NodeState): void {
    if (!this.#keepsRanges) return;
    const stored = sessions.get(id)?.acknowledged;
    let first = (stored ?? 0) + 1;
    // A new session has no answers, and may begin at any number.
    for (let number = first; stored !== undefined && number <= acknowledged; number++) {
      if (!keys.has(sessionKey(id, number))) continue;
      this.#remember({ id, first, last: number - 1 });
      first = number + 1;
    }
    this.#remember({ id, first, last: acknowledged });
  }

  #remember(range: NumberRange): void {
    if (range.first > range.last) return;
    if (this.#recentRanges.length === maxRanges) this.#recentRanges.shift();
    this.#recentRanges.push(range);
  }

  #wasSkipped(id: string, number: number): boolean {
    const ranges = [...this.#recentRanges].filter(
      (each) => each.id === id && each.first <= number && number <= each.last,
    );
    return ranges.length > 0 && !ranges.some(({ hadTurn }) => hadTurn);
  }
}
