/**
 * Calls from outside to one node, or one part, of a system under test. Like those of a real client, they are numbered, and repeated
 * when the node's process ends before it has answered (K10). Unlike the clients of a simulation (simulated-client.ts),
 * they may be under way together, and wait for the node without any time passing.
 */
import { MaceKenError } from "../base/error.ts";
import type { Outcome } from "../base/rejection.ts";
import { CallNumbers } from "../node/clients/call-numbers.ts";
import type { SubmittedRequest } from "../node/http/http-edge.ts";
import { bytesOf, copyOfOutcome, valuesOf } from "../sim/world/message-copies.ts";
import type { SimulatedMachine } from "../sim/machines/simulated-machine.ts";
import type { SimulatedProcess } from "../sim/machines/simulated-process.ts";
import type { Timeline } from "../sim/time/timeline.ts";
import { programSessionPrefix } from "../service/message-table.ts";

interface OutsideCall {
  readonly request: SubmittedRequest;
  /** The encoded arguments and user. They are decoded for each attempt, so that no two processes share objects. */
  readonly values: Uint8Array;
  /** The call's number in the session; undefined if the caller has given a key, or does not retry. */
  readonly number: number | undefined;
  /** Whether the test's fake of an effect may have made the call. Such a fake stays busy until it has the answer. */
  readonly isOfFake: boolean;
  /** The process that has the call. */
  process: SimulatedProcess | undefined;
  outcome: Outcome<unknown> | undefined;
  resolve(outcome: Outcome<unknown>): void;
}

export class OutsideCalls {
  readonly #machine: SimulatedMachine;
  readonly #timeline: Timeline;
  readonly #numbers: CallNumbers;
  readonly #calls = new Set<OutsideCall>();
  /** The process is about to stop: calls wait for the next one. */
  isPaused = false;

  constructor(machine: SimulatedMachine, timeline: Timeline) {
    this.#machine = machine;
    this.#timeline = timeline;
    this.#numbers = new CallNumbers(`${programSessionPrefix}test${machine.name}`);
  }

  /** `isRepeated`: the call is retried after a crash, as a client does. A single HTTP request without a key is sent only once. */
  add(request: SubmittedRequest, isRepeated: boolean, isOfFake: boolean): Promise<Outcome<unknown>> {
    const number = isRepeated && request.key === undefined ? this.#numbers.begin() : undefined;
    const { args, caller, service, method } = request;
    const values = bytesOf([args, caller?.user], `${service}.${method}`);
    return new Promise((resolve) => {
      this.#calls.add({ request, values, number, isOfFake, process: undefined, outcome: undefined, resolve });
    });
  }

  get isEmpty(): boolean {
    return this.#calls.size === 0;
  }

  /** The calls that have no answer yet: `orders.place`. */
  get waiting(): readonly string[] {
    return [...this.#calls]
      .filter(({ outcome }) => outcome === undefined)
      .map(({ request: { service, method } }) => `${service}.${method}`);
  }

  /** Submits the calls that the current process does not have yet, if it accepts requests. Returns whether there were any. */
  send(): boolean {
    if (this.#calls.size === 0 || this.isPaused) return false;
    const { process, isReady } = this.#machine;
    if (process === undefined || !isReady || process.driver!.heldBack !== undefined) return false;
    let isAny = false;
    for (const call of this.#calls) {
      if (call.process !== undefined || call.outcome !== undefined) continue;
      isAny = true;
      call.process = process;
      const { request, number } = call;
      const session = number === undefined ? request.session : this.#numbers.head(number);
      const [args, user] = valuesOf(call.values) as [unknown[], unknown];
      const caller = request.caller && { ...request.caller, user };
      this.#timeline.after(0, process, () => {
        if (this.isPaused) {
          call.process = undefined;
          return;
        }
        process.driver!.submit({ ...request, args, caller, session }, (outcome) => {
          // The outcome is copied, because the node keeps the original for a retry of the call.
          if (call.process === process && !process.isDead) call.outcome = copyOfOutcome(outcome);
        });
      });
    }
    return isAny;
  }

  /** Call it when a process has ended. Its unanswered calls are retried, or fail if they have no idempotency key. */
  lost(process: SimulatedProcess): void {
    for (const call of this.#calls) {
      if (call.process !== process || call.outcome !== undefined) continue;
      call.process = undefined;
      if (call.number !== undefined || call.request.key !== undefined || call.request.session !== undefined) continue;
      const what = `${this.#machine.name} was killed before it answered`;
      call.outcome = { ok: false, error: new MaceKenError("MK_CLIENT_UNREACHABLE", what) };
    }
  }

  /** Passes on the answers that are there. Returns whether there were any. */
  answer(onlyOfFakes: boolean): boolean {
    let isAny = false;
    for (const call of this.#calls) {
      if (call.outcome === undefined || (onlyOfFakes && !call.isOfFake)) continue;
      isAny = true;
      this.#end(call, call.outcome);
    }
    return isAny;
  }

  /** Fails all calls, because no answer is going to come. */
  giveUp(why: (what: string) => Error): void {
    for (const call of this.#calls) {
      const error = why(`${call.request.service}.${call.request.method}`) as MaceKenError;
      this.#end(call, { ok: false, error });
    }
  }

  #end(call: OutsideCall, outcome: Outcome<unknown>): void {
    this.#calls.delete(call);
    if (call.number !== undefined) this.#numbers.end(call.number);
    call.resolve(outcome);
  }
}
