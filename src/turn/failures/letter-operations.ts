/** What an operator can do with a dead letter: drop it, or retry it if the program still has the code for it. */
import { appended } from "../../base/short-list.ts";
import { isOfUnloadedClass } from "../../heap/classes/class-registry.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { findMethod } from "../running/continuation.ts";
import type { DeadInput } from "../running/turn-input.ts";
import { isPoisonLetter, removeLetter } from "../state/dead-letters.ts";
import { claim, ReplyState, TimerState, type DeadLetter, type NodeState } from "../state/node-state.ts";
import { rereadArguments } from "../state/payload.ts";
import { findService } from "../state/service-table.ts";
import { runEffectAgain } from "./failed-effects.ts";
import { dropHeld, isHeldLetter, releaseHeld, waitsInLostCode } from "./held-calls.ts";

export function dropLetter(turn: ActiveTurn, id: number): void {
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
export function retryLetter(turn: ActiveTurn, id: number): void {
  const { state } = turn;
  const letter = state.dead.get(id);
  if (letter === undefined) return;
  const input = letter.input as DeadInput;
  if (!canRetry(state, letter)) return;
  if (isHeldLetter(input)) releaseHeld(turn, input);
  else if (input.kind === "effect" && "effect" in input) runEffectAgain(turn, input.effect);
  else if ("sleeper" in input) turn.addLocal({ call: input.call, outcome: input.outcome });
  else if (!("service" in input)) return;
  else if (input.kind === "request") {
    const { service, method, args, sender, unread } = input;
    const read = unread === undefined ? { args } : rereadArguments(unread);
    turn.addLocal({ request: { service, method, ...read, sender, origin: { kind: "local", call: 0 } } });
  } else {
    const service = findService(state, input.service)!;
    if (input.kind === "timer") retryTimer(turn, service, input, isPoisonLetter(letter));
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
  // An outcome whose key could not wake.
  if ("sleeper" in (input as object)) return true;
  if (service === undefined || method === undefined) return false;
  const found = findService(state, service);
  // A request for a method that no longer exists is refused, as a new request would be.
  if (kind === "request") return true;
  return found !== undefined && (findMethod(found, method) !== undefined || isOfUnloadedClass(found));
}

/**
 * The timer runs under its old number, so that it can still be cancelled. If it has a period and is still active, it
 * runs one extra time under a new number. It gets its period back only if the node has stopped it (`wasStopped`), because
 * otherwise the program has cancelled it, or its key has ended.
 */
function retryTimer(
  turn: ActiveTurn,
  service: object,
  { id, method, args, periodMs, timetable }: Extract<DeadInput, { kind: "timer" }>,
  wasStopped: boolean,
): void {
  const goesOn = turn.state.timers.has(id);
  const repeats = wasStopped && !goesOn;
  const timer = new TimerState(goesOn ? turn.nextId() : id, service, method, args, turn.now, repeats ? periodMs : 0);
  if (repeats && timetable !== undefined) timer.timetable = timetable;
  turn.state.timers.set(timer.id, timer);
  turn.outputs.timers = appended(turn.outputs.timers, timer);
}
