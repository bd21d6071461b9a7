/**
 * Interns the states of clients as numbers. A state says how many calls the client has made, and which answers it has
 * got. A client makes one call after the other, so it waits if it has fewer answers than calls.
 */
import { assert } from "../../base/assert.ts";
import type { Outcome } from "../../base/rejection.ts";
import { outcomePayload, readPayload } from "../../turn/state/payload.ts";
import { PairTable } from "../tables/pair-table.ts";
import { PayloadTable } from "./messages.ts";
import { Interned } from "../tables/interned.ts";

interface ClientState {
  readonly made: number;
  readonly answers: readonly number[];
  /** Whether the client follows the world of an earlier release (world/model-deployments.ts). */
  readonly isOld?: boolean;
}

export class ClientStates {
  readonly #interned = new Interned<ClientState>();
  readonly #states = this.#interned.all;
  readonly #outcomes: Outcome<unknown>[] = [];
  readonly #payloads = new PayloadTable();
  readonly #called = new PairTable();
  readonly #answered = new PairTable();
  readonly #twins: number[] = [];
  /** The state of a client that has made no call. */
  readonly first = this.#numberOf({ made: 0, answers: [] });

  madeBy(state: number): number {
    return this.#states[state]!.made;
  }

  followsOld(state: number): boolean {
    return this.#states[state]!.isOld === true;
  }

  /** Returns the same state of a client that follows the old world, or the present one. */
  following(state: number, isOld: boolean): number {
    if (this.followsOld(state) === isOld) return state;
    this.#twins[state] ??= this.#numberOf({ ...this.#states[state]!, isOld });
    return this.#twins[state];
  }

  isWaiting(state: number): boolean {
    const { made, answers } = this.#states[state]!;
    return answers.length < made;
  }

  call(state: number): number {
    let next = this.#called.get(state, 0);
    if (next >= 0) return next;
    const before = this.#states[state]!;
    next = this.#numberOf({ ...before, made: before.made + 1 });
    this.#called.set(state, 0, next);
    return next;
  }

  answer(state: number, outcome: number): number {
    let next = this.#answered.get(state, outcome);
    if (next >= 0) return next;
    const before = this.#states[state]!;
    next = this.#numberOf({ ...before, answers: [...before.answers, outcome] });
    this.#answered.set(state, outcome, next);
    return next;
  }

  answersOf(state: number): readonly Outcome<unknown>[] {
    return this.#states[state]!.answers.map((outcome) => this.outcome(outcome));
  }

  /** Returns the state of a client that has made the same number of calls, but has got other answers. */
  withAnswers(state: number, replace: (outcome: number) => number): number {
    const { made, answers } = this.#states[state]!;
    return this.#numberOf({ made, answers: answers.map(replace) });
  }

  outcomeNumber(outcome: Outcome<unknown>): number {
    return this.#payloads.numberOf(outcomePayload(0, outcome, "an answer"));
  }

  outcome(number: number): Outcome<unknown> {
    const known = this.#outcomes[number];
    if (known !== undefined) return known;
    const payload = readPayload(this.#payloads.payloadOf(number));
    assert(payload.kind === "outcome", "an answer is an outcome");
    this.#outcomes[number] = payload.outcome;
    return payload.outcome;
  }

  #numberOf(state: ClientState): number {
    const { made, answers, isOld } = state;
    return this.#interned.numberOf(state, `${made} ${answers.join(" ")}${isOld === true ? " old" : ""}`);
  }
}
