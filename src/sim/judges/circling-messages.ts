/**
 * Notices messages that go round between nodes without end. That is no violation, because a token in a ring is meant to.
 * But each run then lasts as long as it may, so the user is told why.
 */
import { handlerOf, type TurnInput } from "../../turn/contract/turn-input.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { Consumed } from "../machines/kernel-tap.ts";
import { BusyHandlers } from "./turn-limit.ts";

/** Messages are suspected of circling after this many turns, or this much time, without a call or a timer. */
const turnsPerNode = 10_000;
const maxCirclingMs = 100_000;
/** The notice comes after this many suspicious turns, and names their handlers. */
const turnsNamed = 100;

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
