/**
 * Operations that an operator requests from a running node, as system turns: retry or drop dead letters, drop, pause or
 * resume effects, cancel a call, forget a peer.
 */
import { cancelCall } from "../async/suspended-calls.ts";
import { MaceKenError } from "../base/error.ts";
import { appended } from "../base/short-list.ts";
import { isOfUnloadedClass } from "../heap/classes/class-registry.ts";
import { findService } from "../turn/state/service-table.ts";
import type { DeadInput, TurnInput } from "../turn/running/turn-input.ts";
import { findMethod } from "../turn/running/continuation.ts";
import { claim, ReplyState, TimerState, type DeadLetter, type NodeState } from "../turn/state/node-state.ts";
import { removeLetter } from "../turn/state/dead-letters.ts";
import { dropEffect, pauseEffect, runEffectAgain } from "../turn/failures/failed-effects.ts";
import { dropHeld, isHeldLetter, releaseHeld, waitsInLostCode } from "../turn/failures/held-calls.ts";
import { activeTurn, type ActiveTurn } from "../turn/running/active-turn.ts";
import { findWaitingCall } from "../turn/state/suspended-call.ts";
import type { ChannelRestarts } from "./peers/channel-restarts.ts";
import type { Operation } from "./contract/kernel-input.ts";

export interface OperationPorts {
  readonly state: NodeState;
  readonly restarts: Pick<ChannelRestarts, "forgetPeer">;
}

export function operationTurn(kernel: OperationPorts, operation: Operation): Extract<TurnInput, { kind: "system" }> {
  switch (operation.kind) {
    case "dropDeadLetter":
      return { kind: "system", what: "drop a dead letter", run: () => drop(activeTurn("dead drop"), operation.id) };
    case "retryDeadLetter":
      return { kind: "system", what: "retry a dead letter", run: () => retry(activeTurn("dead retry"), operation.id) };
    case "dropEffect":
      return {
        kind: "system",
        what: "drop an effect",
        run: () => dropEffect(activeTurn("effects drop"), operation.key),
      };
    case "pauseEffect":
    case "resumeEffect": {
      const { kind, name } = operation;
      const isPaused = kind === "pauseEffect";
      const what = `${isPaused ? "pause" : "resume"} the effect ${name}`;
      return { kind: "system", what, run: () => pauseEffect(kernel.state, name, isPaused) };
    }
    case "cancelCall":
      return { kind: "system", what: "cancel a call", run: () => cancel(activeTurn("calls cancel"), operation.id) };
    case "forgetPeer":
      return {
        kind: "system",
        what: `forget ${operation.peer}`,
        run: () => kernel.restarts.forgetPeer(operation.peer),
      };
  }
}

/** The suspended function gets the error where it waits. It may catch the error and go on. */
function cancel(turn: ActiveTurn, id: number): void {
  const found = findWaitingCall(turn.state, id);
  if (found === undefined) return;
  const { promise, call } = found;
  if (call !== undefined) turn.cleanCalls.continues(call);
  cancelCall(promise, new MaceKenError("MK_CANCELLED", `${call?.what ?? "a call"} was cancelled by an operator`));
}

function drop(turn: ActiveTurn, id: number): void {
  const letter = removeLetter(turn.state, id);
  if (letter === undefined) return;
  if (isHeldLetter(letter.input)) dropHeld(turn, letter.input as DeadInput);
}

/**
 * Turns a dead letter into a new input, after everything that was consumed before. If it had a caller, the caller
 * already got an answer and gets no second one, unless the call was held. A dead letter that cannot run stays: a
 * message that never reached its peer, a timer or continuation whose method or service no longer exists, an outcome
 * that nobody waited for.
 */
function retry(turn: ActiveTurn, id: number): void {
  const { state } = turn;
  const letter = state.dead.get(id);
  if (letter === undefined) return;
  const input = letter.input as DeadInput;
  if (!canRetry(state, letter)) return;
  if (isHeldLetter(input)) releaseHeld(turn, input);
  else if (input.kind === "effect" && "effect" in input) runEffectAgain(turn, input.effect);
  else if (!("service" in input)) return;
  else if (input.kind === "request") {
    const { service, method, args, sender } = input;
    turn.addLocal({ request: { service, method, args, sender, origin: { kind: "local", call: 0 } } });
  } else {
    const service = findService(state, input.service)!;
    if (input.kind === "timer") retryTimer(turn, service, input);
    else {
      const reply = new ReplyState(input.call, input.node, input.what);
      claim(reply, { service, method: input.method, context: input.context });
      state.calls.set(reply.call, reply);
      turn.addLocal({ call: reply.call, outcome: input.outcome });
    }
  }
  removeLetter(state, id);
}

export function canRetry(state: NodeState, { input }: DeadLetter): boolean {
  if (isHeldLetter(input)) return !waitsInLostCode(input);
  const { kind, service, method, effect } = input as {
    readonly kind: string;
    readonly effect?: object;
    readonly service?: string;
    readonly method?: string;
  };
  if (kind === "effect") return effect !== undefined;
  if (service === undefined || method === undefined) return false;
  const found = findService(state, service);
  // A request for a method that no longer exists is refused, as a new request would be.
  if (kind === "request") return true;
  return found !== undefined && (findMethod(found, method) !== undefined || isOfUnloadedClass(found));
}

/**
 * The timer runs under its old number, so that it can still be cancelled. If it has a period and is still active, it
 * runs one extra time under a new number.
 */
function retryTimer(
  turn: ActiveTurn,
  service: object,
  { id, method, args, periodMs }: Extract<DeadInput, { kind: "timer" }>,
): void {
  const goesOn = turn.state.timers.has(id);
  const timer = new TimerState(goesOn ? turn.nextId() : id, service, method, args, turn.now, goesOn ? 0 : periodMs);
  turn.state.timers.set(timer.id, timer);
  turn.outputs.timers = appended(turn.outputs.timers, timer);
}
