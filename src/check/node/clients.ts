/**
 * Gives a number to each state of a client: how many calls it has made, and which answers it has got. A client makes
 * one call after the other, so it waits if it has fewer answers than calls.
 */
import { assert } from "../../base/assert.ts";
import type { Outcome } from "../../base/rejection.ts";
import { outcomePayload, readPayload } from "../../turn/state/payload.ts";
import { bytesKey } from "./messages.ts";
import type { Name, Naming } from "../tables/naming.ts";
import { PairTable } from "../tables/pair-table.ts";

interface ClientState {
  readonly made: number;
  readonly answers: readonly number[];
}

export class ClientStates {
  readonly #states: ClientState[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #outcomes: Outcome<unknown>[] = [];
  readonly #outcomeNumbers = new Map<string, number>();
  readonly #called = new PairTable();
  readonly #answered = new PairTable();
  /** The state of a client that has made no call. */
  readonly first = this.#enterState({ made: 0, answers: [] });
  readonly #nameOutcome: Name | undefined;
  readonly #nameState: Name | undefined;

  /** `naming`: given when several cores search, so that all of them use the same numbers. */
  constructor(naming?: Naming) {
    this.#nameOutcome = naming?.table((reader) => void this.#enterOutcome(reader.raw(reader.remaining)));
    this.#nameState = naming?.table((reader) => {
      const made = reader.uint();
      this.#enterState({ made, answers: Array.from({ length: reader.uint() }, () => reader.uint()) });
    });
  }

  madeBy(state: number): number {
    return this.#states[state]!.made;
  }

  isWaiting(state: number): boolean {
    const { made, answers } = this.#states[state]!;
    return answers.length < made;
  }

  call(state: number): number {
    let next = this.#called.get(state, 0);
    if (next >= 0) return next;
    const { made, answers } = this.#states[state]!;
    next = this.#numberOf({ made: made + 1, answers });
    this.#called.set(state, 0, next);
    return next;
  }

  answer(state: number, outcome: number): number {
    let next = this.#answered.get(state, outcome);
    if (next >= 0) return next;
    const { made, answers } = this.#states[state]!;
    next = this.#numberOf({ made, answers: [...answers, outcome] });
    this.#answered.set(state, outcome, next);
    return next;
  }

  answersOf(state: number): readonly Outcome<unknown>[] {
    return this.#states[state]!.answers.map((outcome) => this.#outcomes[outcome]!);
  }

  outcomeNumber(outcome: Outcome<unknown>): number {
    const bytes = outcomePayload(0, outcome, "an answer");
    const key = bytesKey(bytes);
    const known = this.#outcomeNumbers.get(key);
    if (known !== undefined) return known;
    return this.#nameOutcome === undefined
      ? this.#enterOutcome(bytes, key)
      : this.#nameOutcome(
          () => this.#outcomeNumbers.get(key),
          (writer) => writer.raw(bytes),
        );
  }

  #enterOutcome(bytes: Uint8Array, key = bytesKey(bytes)): number {
    const payload = readPayload(bytes);
    assert(payload.kind === "outcome", "an answer is an outcome");
    const number = this.#outcomes.push(payload.outcome) - 1;
    this.#outcomeNumbers.set(key, number);
    return number;
  }

  outcome(number: number): Outcome<unknown> {
    return this.#outcomes[number]!;
  }

  #numberOf(state: ClientState): number {
    const key = keyOf(state);
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    if (this.#nameState === undefined) return this.#enterState(state);
    return this.#nameState(
      () => this.#numbers.get(key),
      (writer) => {
        writer.uint(state.made);
        writer.uint(state.answers.length);
        for (const answer of state.answers) writer.uint(answer);
      },
    );
  }

  #enterState(state: ClientState): number {
    const number = this.#states.push(state) - 1;
    this.#numbers.set(keyOf(state), number);
    return number;
  }
}

function keyOf({ made, answers }: ClientState): string {
  return `${made} ${answers.join(" ")}`;
}
