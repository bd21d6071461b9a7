/** Notices work that never ends in a simulation: within one node, and between several. */
import { handlerOf, type TurnInput } from "../../turn/contract/turn-input.ts";
import type { TurnClock } from "../../turn/contract/turn-ports.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { Consumed } from "../machines/kernel-tap.ts";
import { BusyHandlers, livelockRemedy, TurnLimit } from "./turn-limit.ts";

/** How many turns of its own a node may take for each that has another cause, without being suspected. */
const turnsPerCause = 100;

/**
 * Finds a node that keeps itself busy for ever, with messages to itself or timers without a delay. Virtual time hardly
 * passes then, so the run would take minutes.
 */
export class OwnWork {
  readonly #node: string;
  /** It has to be told of each turn that was committed. */
  readonly limit: TurnLimit;
  readonly #handlers = new BusyHandlers();
  #turns = 0;
  /**
   * The clocks of the first turns in the last two milliseconds that had any turns. A timer whose id is above a clock's
   * `lastId` was set in that turn or later.
   */
  #latest: TurnClock | undefined;
  #before: TurnClock | undefined;

  /** `state`: returns the node's current state. Errors: MK_USAGE. */
  constructor(node: string, maxTurnsInARow: number | undefined, state: () => NodeState) {
    this.#node = node;
    this.limit = new TurnLimit(maxTurnsInARow, () => [state()]);
  }

  /** Call it before each turn. Returns the description of a livelock, if this is one. */
  begins(input: TurnInput, consumed: Consumed, clock: TurnClock, state: NodeState): string | undefined {
    if (clock.now !== this.#latest?.now) {
      this.#before = this.#latest;
      this.#latest = { ...clock };
    }
    if (!this.#isOwn(consumed, state)) {
      this.#turns = Math.max(0, this.#turns - turnsPerCause);
      return undefined;
    }
    if (this.limit.isNear(++this.#turns)) this.#handlers.add(this.#node, handlerOf(input, state));
    if (!this.limit.isLivelock(this.#turns, input, state)) return undefined;
    return `a livelock: ${this.#node} has kept itself busy for ${this.#turns - 1} turns, with ${this.#handlers.words}. ${livelockRemedy}`;
  }

  /**
   * Whether the node has caused this turn itself: by a message to itself, a deferred message, or a timer without a
   * delay.
   */
  #isOwn(consumed: Consumed, state: NodeState): boolean {
    if (consumed.kind !== "timer") return consumed.kind === "local" || consumed.kind === "deferred";
    const dueAt = state.timers.get(consumed.id)?.dueAt;
    const due = dueAt === this.#latest?.now ? this.#latest : this.#before;
    return due !== undefined && due.now === dueAt && consumed.id > due.lastId;
  }
}

/** Messages are suspected of circling after this many turns, or this much time, without a call or a timer. */
const turnsPerNode = 10_000;
const maxCirclingMs = 100_000;
/** The notice comes after this many suspicious turns, and names their handlers. */
const turnsNamed = 100;

/**
 * Notices messages that go round between nodes without end. That is no violation, because a token in a ring is meant to.
 * But each run then lasts as long as it may, so the user is told why.
 */
export class CirclingMessages {
  readonly #maxTurns: number;
  readonly #handlers = new BusyHandlers();
  #sinceMs = 0;
  #turns = 0;
  #suspicious = 0;

  constructor(nodes: number) {
    this.#maxTurns = nodes * turnsPerNode;
  }

  /** Call it before each turn. Returns the notice, at most once. */
  begins(node: string, input: TurnInput, { kind }: Consumed, state: NodeState, nowMs: number): string | undefined {
    if (kind === "call" || kind === "timer") {
      this.#sinceMs = nowMs;
      this.#turns = 0;
    }
    if (kind !== "message" || (++this.#turns < this.#maxTurns && nowMs - this.#sinceMs < maxCirclingMs))
      return undefined;
    this.#handlers.add(node, handlerOf(input, state));
    if (++this.#suspicious !== turnsNamed) return undefined;
    return `maceken: a livelock? The nodes have handled ${this.#turns} messages since the last call or timer. These handlers go round: ${this.#handlers.words}. If they are meant to, give simulate \`maxTurnsInARow\`.`;
  }
}
