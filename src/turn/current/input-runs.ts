/**
 * Says whether the running turn is undone although its handler has not failed, and what the next run of its input needs to know. One
 * object serves all runs that follow each other at once. No other state of a turn outlives its run.
 */
import { type RerunRules, resetForRerun } from "../contract/field-rules.ts";
import type { TurnInput } from "../contract/turn-input.ts";
import type { Need } from "../contract/turn-result.ts";
import type { Compensations } from "./compensations.ts";
import { Reruns } from "./reruns.ts";
import type { AssertionFailure, AssertionWatcher } from "../../base/assert.ts";
import { abortTurn } from "../../async/aborted-turn.ts";

export class InputRuns implements AssertionWatcher {
  /** False for a start, and for the other turns that the executor cannot repeat. */
  readonly mayRunAgain: boolean;
  /** The input keeps its place if the turn fails, and comes again. False for starts, commands and new requests. */
  readonly comesAgain: boolean;
  /** Why the input cannot run yet (running/needs.ts). */
  need: Need | undefined;
  /** The turn is undone and runs again at once, because a direct call cannot be rolled back, or its message must be deferred. */
  runsAgain = false;
  /** The turn is undone, and its code will run again for the same input, at once or later. */
  willBeRepeated = false;
  /** Whether an earlier run has used volatile fields. A wait for the disk would repeat that run too. */
  hasUsedVolatiles = false;
  knownReruns: Reruns | undefined;
  /** Set once a call has failed whose blocks have sent something, or wait. */
  compensations: Compensations | undefined;
  /** The first assertion that has failed in this run. It ends the node when the turn ends. */
  failedAssertion: AssertionFailure | undefined;

  /** `input` is undefined for a turn that the executor cannot repeat. */
  constructor(input?: TurnInput) {
    this.mayRunAgain = input !== undefined;
    this.comesAgain = input !== undefined && input.kind !== "system" && input.kind !== "request";
  }

  /** The direct calls and random numbers of the runs so far. It is made on first use. */
  get reruns(): Reruns {
    this.knownReruns ??= new Reruns();
    return this.knownReruns;
  }

  /** The first need of a run counts. */
  noteNeed(need: Need): void {
    this.need ??= need;
  }

  runAgain(): void {
    this.runsAgain = true;
    this.expectRepetition();
  }

  /** The turn runs again, under the control of `compensations`. */
  runAgainFor(compensations: Compensations): void {
    this.compensations = compensations;
    this.runAgain();
  }

  expectRepetition(): void {
    this.willBeRepeated = true;
  }

  /** The turn is aborted, so that no `catch` of the program lets its code go on. */
  assertionFailed(failure: AssertionFailure): void {
    this.failedAssertion ??= failure;
    abortTurn(failure);
  }

  /** Call it when a run has been undone. Only a run that `runAgain` has asked for comes the same way, and so keeps the log of calls. */
  prepareNextRun(hasUsedVolatiles: boolean): void {
    this.hasUsedVolatiles = hasUsedVolatiles;
    this.knownReruns = this.runsAgain ? this.knownReruns?.rewind() : undefined;
    resetForRerun<InputRuns>(this, rerunRules);
  }
}

const rerunRules: RerunRules<InputRuns> = {
  mayRunAgain: "kept",
  comesAgain: "kept",
  need: { resetTo: undefined },
  runsAgain: { resetTo: false },
  willBeRepeated: { resetTo: false },
  hasUsedVolatiles: "kept",
  knownReruns: "kept",
  compensations: "kept",
  failedAssertion: "kept",
  reruns: "derived",
};
