/**
 * The kinds of input that a turn consumes, and for each input: who sent it, which call it answers, which handler it
 * runs, and what a dead letter keeps of it. Reads the system's tables, writes nothing.
 */
import { DurablePromise } from "../../async/durable-promise.ts";
import type { SuspendedFunction } from "../../async/suspended-calls.ts";
import { contextAbove } from "../../async/context-above.ts";
import { assert } from "../../base/assert.ts";
import { areContextsKept, type AsyncContext, contextOf } from "../../base/async-context.ts";
import type { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { Sender } from "../../service/turn-context.ts";
import {
  type DeferredRequest,
  type EffectState,
  type NodeState,
  type ReplyState,
  type RequestMessage,
  withTrace,
} from "../state/node-state.ts";
import type { RefusedShare } from "../state/dead-letters.ts";
import type { Payload } from "../state/payload.ts";
import { nameOfService } from "../state/service-table.ts";
import { whoWaitsFor } from "./who-waits.ts";
import { classOfService } from "../../service/service-class.ts";

/** Where a request came from, and so where its answer goes. Plain data: origins persist inside deferred replies and messages. */
export type Origin =
  /**
   * A call of another node; `call` is 0 when the caller wants no answer. `begun`: how often the channel had been reset,
   * undefined for never.
   */
  | { readonly kind: "node"; readonly node: string; readonly call: number; readonly begun?: number }
  /** A call of this node itself; `call` is 0 when the caller wants no answer. */
  | { readonly kind: "local"; readonly call: number }
  /**
   * HTTP or a client in this process: `request` is known to this process only, `key` binds the answer durably. `effects`:
   * the keys of the outside effects that wait for the answer.
   */
  | { readonly kind: "external"; readonly request: number; readonly key: string | null; readonly effects?: string };

/** Returns why the caller cannot be given this value; undefined if it can. */
export type AcceptsAnswer = (value: unknown) => MaceKenError | undefined;

export type TurnInput =
  | {
      readonly kind: "request";
      readonly request: RequestMessage;
      readonly fingerprint?: string;
      readonly accepts?: AcceptsAnswer | undefined;
      /** Only a message that is declared `readOnly` may run. */
      readonly mustRead?: boolean | undefined;
      readonly context?: AsyncContext | undefined;
      /** Runs in the turn that consumes the request. */
      prepare?(now: number): void;
    }
  /** The outcome of a call to another node. */
  | { readonly kind: "outcome"; readonly call: number; readonly outcome: Outcome<unknown>; readonly node: string }
  | { readonly kind: "local"; readonly id: number }
  | { readonly kind: "deferred"; readonly id: number; readonly request: DeferredRequest }
  | { readonly kind: "timer"; readonly id: number }
  /** `isDeadly`: the effect has ended the process too often, and is a dead letter even if a call waits for it. */
  | { readonly kind: "effect"; readonly key: string; readonly outcome: Outcome<unknown>; readonly isDeadly?: boolean }
  /** A system turn: `run` writes the system's own tables. */
  | { readonly kind: "system"; readonly what: string; run(): void }
  /** A peer's message that could not be read, or a note that a one-way message failed: consumed, nothing runs. */
  | { readonly kind: "unusable"; readonly what: string };

/**
 * The input that a peer's message is for the turn that consumes it. `begun`: how often the peer's channel had been
 * reset, undefined for never.
 */
export function messageInput(
  peer: string,
  payload: Payload,
  begun: number | undefined,
  trace?: string | undefined,
): TurnInput {
  switch (payload.kind) {
    case "request": {
      const { service, method, args, call, refused } = payload;
      const origin: Origin =
        begun === undefined ? { kind: "node", node: peer, call } : { kind: "node", node: peer, call, begun };
      const request: RequestMessage = { service, method, args, origin, sender: { kind: "node", name: peer } };
      return { kind: "request", request: withTrace(refused === undefined ? request : { ...request, refused }, trace) };
    }
    case "outcome":
      return { kind: "outcome", call: payload.call, outcome: payload.outcome, node: peer };
    case "failure":
      return { kind: "unusable", what: `${payload.what} failed, and nobody waits for it` };
  }
}

/** The sender that caused the turn. */
export function senderOf(input: TurnInput, state: NodeState): Sender {
  switch (input.kind) {
    case "request":
    case "deferred":
      return input.request.sender;
    case "local": {
      const message = state.local.get(input.id);
      return message !== undefined && "request" in message ? message.request.sender : { kind: "self" };
    }
    case "outcome":
      return { kind: "node", name: input.node };
    case "timer":
      return { kind: "timer" };
    default:
      return { kind: "self" };
  }
}

/** The trace that the input belongs to. `reply`: the one that it settles. */
export function traceOfInput(input: TurnInput, state: NodeState, reply: ReplyState | undefined): string | undefined {
  if (input.kind === "request" || input.kind === "deferred") return input.request.trace;
  if (input.kind === "timer") return state.timers.get(input.id)?.trace;
  const message = input.kind === "local" ? state.local.get(input.id) : undefined;
  return message !== undefined && "request" in message ? message.request.trace : reply?.trace;
}

/**
 * The asynchronous context in which the turn runs: that of the caller in this process for whom it runs, if there is one.
 * `reply`: returns the one that the input settles.
 */
export function contextOfInput(
  input: TurnInput,
  state: NodeState,
  reply: () => ReplyState | undefined,
): AsyncContext | undefined {
  if (input.kind === "request") return input.context;
  if (!areContextsKept()) return undefined;
  if (input.kind === "deferred") return contextOf(input.request);
  const waits = input.kind === "timer" ? state.timers.get(input.id)?.service : undefined;
  if (input.kind === "timer") return waits instanceof DurablePromise ? contextAbove(waits, undefined) : undefined;
  const message = input.kind === "local" ? state.local.get(input.id) : undefined;
  if (message !== undefined && "request" in message) return contextOf(message.request);
  const settled = reply();
  if (settled === undefined) return undefined;
  return settled.promise === undefined ? contextOf(settled) : contextAbove(settled.promise, undefined);
}

const longestWords = 100;

/**
 * Describes the input for people, but only where the tables that the turn changes do not show it. A peer may have
 * chosen the names, so they are cut.
 */
export function inWords(input: TurnInput): string | undefined {
  switch (input.kind) {
    case "request": {
      const { service, method, origin } = input.request;
      // A request with a key is described by the entry of its key, which names the method.
      if (origin.kind === "external")
        return input.fingerprint === undefined ? `request ${service}.${method}` : undefined;
      return `${service}.${method}`.slice(0, longestWords);
    }
    case "system":
    case "unusable":
      return input.what.slice(0, longestWords);
    default:
      return undefined;
  }
}

/** The call whose outcome the input carries; 0 for other inputs. */
export function callOfInput(input: TurnInput, state: NodeState): number {
  if (input.kind === "outcome") return input.call;
  if (input.kind === "effect") return state.effects.get(input.key)?.call ?? 0;
  if (input.kind !== "local") return 0;
  const message = state.local.get(input.id);
  return message !== undefined && "call" in message ? message.call : 0;
}

/** The outcome that the input carries. */
export function outcomeOf(input: TurnInput, state: NodeState): Outcome<unknown> {
  if (input.kind === "outcome" || input.kind === "effect") return input.outcome;
  assert(input.kind === "local", "only these inputs carry outcomes");
  const message = state.local.get(input.id);
  assert(message !== undefined && "outcome" in message, "a message to itself is a request or an outcome");
  return message.outcome;
}

/** The handler that the input runs, for people: `bank.transfer`. */
export function handlerOf(input: TurnInput, state: NodeState): string {
  if (input.kind === "request" || input.kind === "deferred") return `${input.request.service}.${input.request.method}`;
  if (input.kind === "timer") {
    const timer = state.timers.get(input.id);
    if (timer?.service instanceof DurablePromise) return whoWaitsFor(timer.service, state.services);
    return timer === undefined ? "a timer" : `${serviceName(timer.service, state)}.${timer.method}`;
  }
  const message = input.kind === "local" ? state.local.get(input.id) : undefined;
  if (message !== undefined && "request" in message) return `${message.request.service}.${message.request.method}`;
  const reply = state.calls.get(callOfInput(input, state));
  if (reply?.promise !== undefined) return whoWaitsFor(reply.promise, state.services);
  return reply === undefined || reply.service === null
    ? "an outcome"
    : `${serviceName(reply.service, state)}.${reply.method}`;
}

/** The name under which this node has the service. */
export function serviceName(service: object, state: NodeState): string {
  return nameOfService(state, service) ?? classOfService(service).name;
}

/** What a dead letter keeps of its input. Inputs of which it keeps only the kind cannot run again. */
export type DeadInput =
  | {
      readonly kind: "request";
      readonly service: string;
      readonly method: string;
      readonly args: readonly unknown[];
      readonly sender: Sender;
      /** The caller, who waits until the letter is retried or dropped. */
      readonly origin?: Origin;
      /** The caller got an error. */
      readonly told?: true;
      readonly refused?: RefusedShare;
    }
  | {
      readonly kind: "timer";
      readonly id: number;
      readonly service: string;
      readonly method: string;
      readonly args: readonly unknown[];
      readonly periodMs: number;
    }
  | {
      readonly kind: "outcome";
      readonly call: number;
      readonly node: string;
      readonly what: string;
      readonly service: string;
      readonly method: string;
      readonly context: readonly unknown[];
      readonly outcome: Outcome<unknown>;
    }
  | LostCall
  | { readonly kind: "effect"; readonly what: string; readonly effect: EffectState }
  | { readonly kind: Exclude<TurnInput["kind"], "request" | "timer" | "outcome"> | "outcome" };

/** An async handler that failed after an `await`, and whose caller was not told. */
export interface LostCall {
  readonly kind: "call";
  /** `bank.transfer`. */
  readonly what: string;
  readonly sender: Sender;
  /** What it was called with. Absent if that was nothing. */
  readonly args?: readonly unknown[];
  /** Where it waited last, and with which variables. */
  readonly waited: SuspendedFunction | undefined;
  /** It still waits there, for this promise, which gets the outcome again when the letter is retried. */
  readonly promise?: DurablePromise;
  readonly outcome?: Outcome<unknown>;
  /** The outcome was the failure of this effect, which runs again instead. */
  readonly effect?: EffectState;
}

/** To be called before the input is consumed. Keeps enough for people to read, and to run the input again. */
export function describeInput(
  input: TurnInput,
  state: NodeState,
  reply: ReplyState | undefined,
  isHeld: boolean,
): DeadInput {
  if (input.kind === "request" || input.kind === "deferred") return describeRequest(input.request, state, isHeld);
  if (input.kind === "timer") {
    const { id, service, method, args, periodMs } = state.timers.get(input.id)!;
    return { kind: "timer", id, service: serviceName(service, state), method, args, periodMs };
  }
  const message = input.kind === "local" ? state.local.get(input.id) : undefined;
  if (message !== undefined && "request" in message) return describeRequest(message.request, state, isHeld);
  if (reply === undefined || reply.service === null) return { kind: input.kind };
  const { call, node, what, service, method, context } = reply;
  return {
    kind: "outcome",
    call,
    node,
    what,
    service: serviceName(service, state),
    method,
    context,
    outcome: outcomeOf(input, state),
  };
}

function describeRequest(
  { service, method, args, sender, origin }: RequestMessage,
  { calls }: NodeState,
  isHeld: boolean,
): DeadInput {
  const described = { kind: "request", service, method, args, sender: { ...sender } } as const;
  if (isHeld) return { ...described, origin };
  const isTold = origin.kind === "external" || (origin.kind === "node" ? origin.call !== 0 : calls.has(origin.call));
  return isTold ? { ...described, told: true } : described;
}
