/**
 * The kinds of input that a turn consumes, and for each input: who sent it, which call it answers, which handler it
 * runs, and what a dead letter keeps of it. Reads the system's tables, writes nothing. No `switch` over kinds has a
 * default, here or elsewhere, so that the compiler names each place where a new kind needs a decision.
 */
import { DurablePromise } from "../../async/durable-promise.ts";
import { contextAbove } from "../../async/context-above.ts";
import { assert } from "../../base/assert.ts";
import { handlerName } from "../../base/address.ts";
import { areContextsKept, type AsyncContext, contextOf } from "../../base/async-context.ts";
import type { MaceKenError } from "../../base/error.ts";
import { indexOfPart, type NodePart } from "../../base/part.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { Sender } from "../../service/turn-context.ts";
import type { BareInput, DeadInput } from "../state/letter-inputs.ts";
import {
  type DeferredRequest,
  type NodeState,
  type ReplyState,
  type RequestMessage,
  withTrace,
  type Origin,
} from "../state/node-state.ts";
import { isFinalCall } from "../state/final-calls.ts";
import type { LiveRead } from "../state/live-reads.ts";
import type { Payload } from "../state/payload.ts";
import { nameOfService } from "../state/service-table.ts";
import type { DueKeyNeed } from "./turn-result.ts";
import { whoWaitsFor } from "./who-waits.ts";
import type { Fence } from "../state/fences.ts";
import { classOfService } from "../../service/service-class.ts";

/** Returns why the caller cannot be given this value; undefined if it can. `sawSender`: the handler has read `this.turn.sender`. */
export type AcceptsAnswer = (value: unknown, sawSender: boolean) => MaceKenError | undefined;

/** A system turn: `run` writes the system's own tables. */
export interface SystemInput {
  readonly kind: "system";
  readonly what: string;
  /** Stands for `what` in the log, where the turn's changes do not show what it was about. */
  readonly label?: string;
  run(): void;
  /** Given if an operator acts on the work of one key. `name` is the command, for the key's history. */
  readonly action?: { readonly name: string; findKey(): string | undefined } | undefined;
  /** The turn runs no code of the program, and the kernel depends on it. A failure is a bug, and ends the node. */
  readonly cannotFail?: true;
  /** Given if all that `run` does is this change, so that a simulation can repeat the turn on another state. */
  readonly change?: (state: NodeState) => void;
  /** Called right after the turn, unless it has failed. */
  committed?(): void;
}

/**
 * True for a request that may only read: other messages are refused. A live query is asked again and again, so it is
 * refused where another would be stored to wait, and it is not traced.
 */
export type MustRead = boolean | LiveRead;

export type TurnInput =
  | {
      readonly kind: "request";
      readonly request: RequestMessage;
      readonly fingerprint?: string;
      readonly accepts?: AcceptsAnswer | undefined;
      /** Only a message that is declared `readOnly` may run. */
      readonly mustRead?: MustRead | undefined;
      readonly context?: AsyncContext | undefined;
      /** Runs in the turn that consumes the request. */
      readonly prepare?: ((now: number) => void) | undefined;
      /** The turn that consumes the request raises this fence. */
      readonly fence?: Fence | undefined;
      /** The client has given up the call and has acknowledged it, so its answer is not kept. */
      readonly isLate?: boolean;
    }
  /** The outcome of a call to another node. */
  | { readonly kind: "outcome"; readonly call: number; readonly outcome: Outcome<unknown>; readonly node: string }
  | { readonly kind: "local"; readonly id: number }
  | { readonly kind: "deferred"; readonly id: number; readonly request: DeferredRequest }
  /** With `need`, its key sleeps, and the kernel begins no turn for it yet. */
  | { readonly kind: "timer"; readonly id: number; readonly need?: DueKeyNeed }
  /** `isPoison`: the effect has ended the process too often, and is a dead letter even if a call waits for it. */
  | { readonly kind: "effect"; readonly key: string; readonly outcome: Outcome<unknown>; readonly isPoison?: boolean }
  | SystemInput
  /** A peer's message that could not be read, or a note that a one-way message failed: consumed, nothing runs. */
  | { readonly kind: "unusable"; readonly what: string };

/**
 * The input that a peer's message is for the turn that consumes it. `begun`: how often the peer's channel had been
 * reset, undefined for never. `part`: the receiver, if it is one. To a service, all parts of its node are the node itself.
 */
export function messageInput(
  peer: string,
  payload: Payload,
  begun: number | undefined,
  trace?: string | undefined,
  part?: NodePart | undefined,
): TurnInput {
  switch (payload.kind) {
    case "request": {
      const { service, method, args, call, refused, unread } = payload;
      const origin: Origin =
        begun === undefined ? { kind: "node", node: peer, call } : { kind: "node", node: peer, call, begun };
      const isOwn = indexOfPart(part, peer) !== undefined;
      // Other nodes can neither speak for somebody else, nor use this one to reach its peers.
      if (!isOwn && (payload.sender !== undefined || (part !== undefined && service.includes("/"))))
        return { kind: "unusable", what: "a message that only a part of this node may send" };
      const sender: Sender = isOwn ? (payload.sender ?? { kind: "self" }) : { kind: "node", name: peer };
      const request: RequestMessage = { service, method, args, origin, sender };
      const received = refused === undefined ? request : { ...request, refused, unread: unread! };
      return { kind: "request", request: withTrace(received, trace) };
    }
    case "outcome":
      return { kind: "outcome", call: payload.call, outcome: payload.outcome, node: peer };
    case "failure":
      return { kind: "unusable", what: `${payload.what} failed, and nobody waits for it` };
  }
}

/**
 * What an input asks for, wherever it has waited. Code that treats all requests alike, or all outcomes, asks this and
 * not the input's kind.
 */
export type Task =
  | { readonly kind: "request"; readonly request: RequestMessage }
  | { readonly kind: "outcome"; readonly call: number; readonly outcome: Outcome<unknown> }
  | { readonly kind: "timer"; readonly id: number }
  /** No code of the program runs. */
  | { readonly kind: "system" | "unusable"; readonly what: string };

/** Call it before the input is consumed. */
export function taskOf(input: TurnInput, state: NodeState): Task {
  switch (input.kind) {
    case "request":
    case "outcome":
    case "timer":
    case "system":
    case "unusable":
      return input;
    case "deferred":
      return { kind: "request", request: input.request };
    case "effect":
      return { kind: "outcome", call: state.effects.get(input.key)?.call ?? 0, outcome: input.outcome };
    case "local": {
      const message = state.local.get(input.id);
      if (message === undefined) return { kind: "unusable", what: "a message that is gone" };
      if ("request" in message) return { kind: "request", request: message.request };
      return { kind: "outcome", call: message.call, outcome: message.outcome };
    }
  }
}

/** Undefined if the input is no request. */
export function requestOf(input: TurnInput, state: NodeState): RequestMessage | undefined {
  const task = taskOf(input, state);
  return task.kind === "request" ? task.request : undefined;
}

/** The call whose outcome the input carries; 0 for other inputs. */
export function callOfInput(input: TurnInput, state: NodeState): number {
  const task = taskOf(input, state);
  return task.kind === "outcome" ? task.call : 0;
}

export function outcomeOf(input: TurnInput, state: NodeState): Outcome<unknown> {
  const task = taskOf(input, state);
  assert(task.kind === "outcome", "the input carries an outcome");
  return task.outcome;
}

export function senderOf(input: TurnInput, state: NodeState): Sender {
  switch (input.kind) {
    case "request":
    case "deferred":
      return input.request.sender;
    case "local":
      return requestOf(input, state)?.sender ?? { kind: "self" };
    case "outcome":
      return { kind: "node", name: input.node };
    case "timer":
      return { kind: "timer" };
    case "effect":
    case "system":
    case "unusable":
      return { kind: "self" };
  }
}

/** The trace that the input belongs to. `reply`: the reply that it settles. */
export function traceOfInput(input: TurnInput, state: NodeState, reply: ReplyState | undefined): string | undefined {
  const task = taskOf(input, state);
  switch (task.kind) {
    case "request":
      return task.request.trace;
    case "outcome":
      return reply?.trace;
    case "timer":
      return state.timers.get(task.id)?.trace;
    case "system":
    case "unusable":
      return undefined;
  }
}

/**
 * The asynchronous context in which the turn runs: that of the caller in this process for whom it runs, if there is one.
 * `reply`: returns the reply that the input settles.
 */
export function contextOfInput(
  input: TurnInput,
  state: NodeState,
  reply: () => ReplyState | undefined,
): AsyncContext | undefined {
  if (input.kind === "request") return input.context;
  if (!areContextsKept()) return undefined;
  const task = taskOf(input, state);
  switch (task.kind) {
    case "request":
      return contextOf(task.request);
    case "outcome": {
      const settled = reply();
      return settled?.promise === undefined ? settled && contextOf(settled) : contextAbove(settled.promise, undefined);
    }
    case "timer": {
      const waits = state.timers.get(task.id)?.service;
      return waits instanceof DurablePromise ? contextAbove(waits, undefined) : undefined;
    }
    case "system":
    case "unusable":
      return undefined;
  }
}

export const maxDescriptionLength = 100;
/** Caches the label, because V8 finds the same string faster than an equal one. `handlerName` has the figure. */
let lastRequest = { name: "", words: "" };

/**
 * Describes the input for people, but only where the tables that the turn changes do not show it. A peer may have
 * chosen the names, so they are cut.
 */
export function formatInput(input: TurnInput): string | undefined {
  switch (input.kind) {
    case "request": {
      const { service, method, origin } = input.request;
      // A request with a key is described by the entry of its key, which names the method.
      if (origin.kind === "external" && input.fingerprint !== undefined) return undefined;
      const name = handlerName(service, method);
      if (origin.kind !== "external") return name.slice(0, maxDescriptionLength);
      if (name !== lastRequest.name) lastRequest = { name, words: `request ${name}` };
      return lastRequest.words;
    }
    case "system":
      return (input.label ?? input.what).slice(0, maxDescriptionLength);
    case "unusable":
      return input.what.slice(0, maxDescriptionLength);
    case "outcome":
    case "local":
    case "deferred":
    case "timer":
    case "effect":
      return undefined;
  }
}

/** The handler that the input runs, for people: `bank.transfer`. */
export function handlerOf(input: TurnInput, state: NodeState): string {
  const task = taskOf(input, state);
  switch (task.kind) {
    case "request":
      return `${task.request.service}.${task.request.method}`;
    case "outcome": {
      const reply = state.calls.get(task.call);
      if (reply?.promise !== undefined) return whoWaitsFor(reply.promise, state.services);
      return reply?.service ? `${serviceName(reply.service, state)}.${reply.method}` : "an outcome";
    }
    case "timer": {
      const timer = state.timers.get(task.id);
      if (timer?.service instanceof DurablePromise) return whoWaitsFor(timer.service, state.services);
      return timer === undefined ? "a timer" : `${serviceName(timer.service, state)}.${timer.method}`;
    }
    case "system":
    case "unusable":
      return task.what;
  }
}

/** The name under which this node has the service. */
export function serviceName(service: object, state: NodeState): string {
  return nameOfService(state, service) ?? state.ended?.get(service)?.name ?? classOfService(service).name;
}

/** To be called before the input is consumed. Keeps enough for people to read, and to run the input again. */
export function describeInput(
  input: TurnInput,
  state: NodeState,
  reply: ReplyState | undefined,
  isHeld: boolean,
): DeadInput {
  const task = taskOf(input, state);
  switch (task.kind) {
    case "request":
      return describeRequest(task.request, state, isHeld);
    case "outcome": {
      if (reply === undefined || reply.service === null) return { kind: input.kind as BareInput["kind"] };
      const { call, node, what, method } = reply;
      const service = serviceName(reply.service, state);
      return { kind: "outcome", call, node, what, service, method, context: reply.context!, outcome: task.outcome };
    }
    case "timer": {
      const { id, service, method, args, dueAt, periodMs, timetable } = state.timers.get(task.id)!;
      const schedule = { dueAt, periodMs, ...(timetable && { timetable: { ...timetable } }) };
      // A key that shared this array with its letter could not sleep.
      return { kind: "timer", id, service: serviceName(service, state), method, args: [...args], ...schedule };
    }
    case "system":
    case "unusable":
      // All releases store an unusable input under the kind "nothing".
      return { kind: task.kind === "unusable" ? "nothing" : "system" };
  }
}

function describeRequest(
  { service, method, args, sender, origin, unread }: RequestMessage,
  { calls }: NodeState,
  isHeld: boolean,
): DeadInput {
  const common = { sender: { ...sender }, args };
  const described = {
    kind: "request",
    service,
    method,
    args,
    sender: common.sender,
    ...(unread && { unread }),
  } as const;
  if (isHeld) return { ...described, origin };
  if (isFinalCall(origin))
    return { kind: "call", what: `${service}.${method}`, ...common, waited: undefined, told: true, isFinal: true };
  const hasCaller = origin.kind === "external" || (origin.kind === "node" ? origin.call !== 0 : calls.has(origin.call));
  return hasCaller ? { ...described, told: true } : described;
}
