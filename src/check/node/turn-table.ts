/**
 * Remembers what turns do, so that a search executes each turn once and then looks it up. That is possible because a
 * turn depends only on the state of its node, on its event and on chance (chance.ts).
 */
import { stackWithWaits } from "../../async/passages.ts";
import { assert } from "../../base/assert.ts";
import { describeError, MaceKenError, messageOf, nameAndMessageOf, stackOf } from "../../base/error.ts";
import { callOfInput, handlerOf } from "../../turn/running/turn-input.ts";
import type { Chance } from "./chance.ts";
import type { ClientStates } from "./clients.ts";
import type { MessageTable } from "./messages.ts";
import {
  eventInWords,
  inputOf,
  isRetried,
  type NodeEvent,
  type EventTable,
  type EffectOutcomes,
} from "./node-events.ts";
import type { NodeStates } from "./node-states.ts";
import { PairTable } from "../tables/pair-table.ts";
import { stateDifference } from "./state-difference.ts";
import type { TurnOutputs } from "../../turn/running/turn-outputs.ts";

/** What one turn leads to. */
export interface TurnEffect {
  /** The node's next state. */
  readonly to: number;
  /** Pairs (node, message), in the order in which they were sent. */
  readonly sent: readonly number[];
  /** Pairs (request, outcome). */
  readonly answered: readonly number[];
  /** The text of the error, if the handler threw one that is not a Rejection. */
  readonly failure: string | undefined;
  /** What the turn got by chance, for people; empty if it did not ask. */
  readonly drawn: string;
}

/** What all nodes of a model share. */
export interface TurnParts {
  readonly messages: MessageTable;
  readonly clients: ClientStates;
  readonly events: EventTable;
  readonly chance: Chance;
  /** -1 for a node that the world does not have: messages to it wait for ever. */
  nodeNumber(name: string): number;
  readonly outcomesOf: EffectOutcomes;
}

export class TurnTable {
  readonly #states: NodeStates;
  readonly #parts: TurnParts;
  readonly #table = new PairTable();
  readonly #effects: (readonly TurnEffect[])[] = [];
  /** What the last turn has written. */
  #record: Uint8Array = new Uint8Array(0);
  executed = 0;
  lookedUp = 0;

  constructor(states: NodeStates, parts: TurnParts) {
    this.#states = states;
    this.#parts = parts;
  }

  get(state: number, event: number): readonly TurnEffect[] {
    this.lookedUp++;
    let at = this.#table.get(state, event);
    if (at < 0) {
      at = this.#effects.push([...this.#runAll(state, event)]) - 1;
      this.#table.set(state, event, at);
    }
    return this.#effects[at]!;
  }

  *#runAll(state: number, number: number): Iterable<TurnEffect> {
    const { chance } = this.#parts;
    const event = this.#parts.events.all[number]!;
    chance.begin();
    do {
      const effect = this.#run(state, event);
      const record = this.#record.slice();
      // Runs the turn again, in the same state and with the same random numbers. If it does anything else, it depends
      // on something that a search cannot control.
      chance.again();
      const again = this.#run(state, event, { record, to: effect.to });
      if (!isSame(effect, again))
        throw new MaceKenError(
          "MK_NONDETERMINISTIC",
          `${this.#states.ports.name}: ${eventInWords(event, this.#states.view(state))} did two different things on the same state: ${this.#difference(effect, again)}`,
        );
      if (chance.hasNumber)
        this.#states.ports.notes.probe(() => {
          chance.again(true);
          return isSame(effect, this.#run(state, event));
        });
      yield effect;
    } while (chance.next());
  }

  /** `known`: to which state a turn has led that has written this. */
  #run(state: number, event: NodeEvent, known?: { readonly record: Uint8Array; readonly to: number }): TurnEffect {
    this.executed++;
    const node = this.#states.load(state);
    const input = inputOf(event, node);
    const settled = callOfInput(input, node.state);
    this.#states.ports.notes.note("ran", handlerOf(input, node.state));
    const { outputs, error, wrote, record } = node.run(input, isRetried(event));
    if (error instanceof MaceKenError && error.code === "MK_NONDETERMINISTIC")
      throw new MaceKenError(
        error.code,
        `${this.#states.ports.name}: ${eventInWords(event, this.#states.view(state))}: ${error.message}`,
      );
    assert(outputs.effectKeys.length === 0 || wrote, "an effect is in the state");
    this.#record = record;
    const isKnown = known !== undefined && Buffer.compare(known.record, record) === 0;
    const to = isKnown
      ? known.to
      : wrote
        ? this.#states.add(
            node,
            this.#states.floorOf(state),
            node.waitingElsewhere.filter((call) => call !== settled),
          )
        : state;
    const { sent, answered } = this.outputs(outputs);
    return effectOf(to, sent, answered, error === undefined ? undefined : failureText(error), this.#parts.chance.words);
  }

  #difference(one: TurnEffect, other: TurnEffect): string {
    if (one.to !== other.to)
      return (
        stateDifference(this.#states.view(one.to).state, this.#states.view(other.to).state).join("; ") ||
        "the order of its properties"
      );
    if (one.failure !== other.failure)
      return `${one.failure ?? "it did not throw"}, then ${other.failure ?? "it did not throw"}`;
    return one.answered.join() === other.answered.join() ? "what it sent" : "what it answered";
  }

  /** Messages and answers as numbers. */
  outputs(outputs: TurnOutputs): Pick<TurnEffect, "sent" | "answered"> {
    const { messages, clients } = this.#parts;
    const sent: number[] = [];
    for (const { node, payload } of outputs.messages)
      sent.push(this.#parts.nodeNumber(node), messages.numberOf(payload));
    const answered: number[] = [];
    for (const { request, outcome } of outputs.answers) answered.push(request, clients.outcomeNumber(outcome));
    return { sent, answered };
  }
}

/** Every effect is made here, so that all have the same shape for the JavaScript engine: a search reads little else. */
function effectOf(
  to: number,
  sent: readonly number[],
  answered: readonly number[],
  failure: string | undefined,
  drawn: string,
): TurnEffect {
  return { to, sent, answered, failure, drawn };
}

/**
 * The error with the stack frames of the program itself, including those of functions that had waited. The other frames
 * are MaceKen's.
 */
function failureText(error: unknown): string {
  if (!(error instanceof Error) || stackOf(error) === undefined) return messageOf(error);
  const frames = stackWithWaits(error)
    .split("\n")
    .filter((line) => /^\s*at /.test(line));
  const ours = frames.findIndex((frame) => /^\s*at (?:callHandler|callHook|TurnExecutor\.\w+) /.test(frame));
  // If the executor itself has thrown the error, as when a commit fails, no frame is the program's.
  const theirs = ours < 0 ? frames : frames[ours]!.includes("TurnExecutor") ? [] : frames.slice(0, ours);
  return [error instanceof MaceKenError ? describeError(error) : nameAndMessageOf(error), ...theirs].join("\n");
}

function isSame(one: TurnEffect, other: TurnEffect): boolean {
  return (
    one.to === other.to &&
    one.failure === other.failure &&
    one.sent.join() === other.sent.join() &&
    one.answered.join() === other.answered.join()
  );
}
