/**
 * Work that an operator has retried or cancelled while the node was stopped. The command cannot know whether the program has the code
 * for it. If the program that starts next does not, a dead letter becomes a dead letter again, and a call that was
 * cancelled ends without its `catch` and `finally` blocks. Neither keeps the node from starting.
 */
import { framesBelow, outermost } from "../../async/suspended-calls.ts";
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { appended } from "../../base/short-list.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { putLetter } from "../state/dead-letters.ts";
import type { LostWork } from "./lost-work.ts";
import { type NodeState, claim, operatorReply, ReplyState, type DeadLetter } from "../state/node-state.ts";
import { failFrame, formatCallFrame } from "./outdated-frames.ts";
import { DurablePromise, subscribe } from "../../async/durable-promise.ts";
import type { CallFrame } from "../../async/call-frame.ts";
import { notify, takeJob, type Job } from "../../async/ready-jobs.ts";
import { noteHandled } from "../../async/rejections.ts";
import { isOfUnloadedClass } from "../../heap/classes/class-registry.ts";

/** Records work that this turn has put back. `id`: of the timer, call or message to itself. `letter`: null for a cancelled call. */
function noteReturned({ state }: ActiveTurn, id: number, letter: DeadLetter | null): void {
  if (state.returned === undefined) touch(state).returned = new Map();
  state.returned!.set(id, letter);
}

/** Records the work that this turn has made of a retried dead letter. */
export function noteRetried(turn: ActiveTurn, letter: DeadLetter): void {
  const { timers, localIds, effectKeys } = turn.outputs;
  const [timer] = timers;
  const [local] = localIds;
  const [effect] = effectKeys;
  if (timer !== undefined) noteReturned(turn, timer.id, letter);
  else if (effect !== undefined) noteReturned(turn, turn.state.effects.get(effect)!.call, letter);
  else if (local !== undefined) {
    const message = turn.state.local.get(local)!;
    noteReturned(turn, "call" in message ? message.call : local, letter);
  }
}

/** For lost work that an operator has put back: makes it a dead letter again, so that the start is not refused. Undefined for other work. */
export function lostAgain({ returned }: NodeState, { id = 0, what, isOfRemoved }: LostWork): LostWork | undefined {
  const letter = returned?.get(id);
  return letter == null ? undefined : { what, isOfRemoved, park: (turn) => putBack(turn, id, letter) };
}

/**
 * Like `lostAgain`, for the frames of suspended functions. `stay`: the frames that go on waiting, because their call is
 * held again.
 */
export function lostFramesAgain(
  state: NodeState,
  frames: readonly object[],
): { readonly lost: ReadonlyMap<object, LostWork>; readonly stay: ReadonlySet<object> } {
  const lost = new Map<object, LostWork>();
  const stay = new Set<object>();
  if (frames.length === 0) return { lost, stay };
  for (const [id, letter] of state.returned ?? []) {
    const promise = state.calls.get(id)?.promise;
    if (promise === undefined) continue;
    const above = new Set(Array.from(outermost(promise)).flatMap((call) => [...framesBelow(call)] as object[]));
    for (const frame of frames) {
      if (!above.has(frame)) continue;
      const what = formatCallFrame(frame);
      if (letter === null) lost.set(frame, { what, isOfRemoved: false, park: (turn) => endCancelled(turn, id, frame) });
      else {
        lost.set(frame, { what, isOfRemoved: false, park: (turn) => putBack(turn, id, letter) });
        stay.add(frame);
      }
    }
  }
  return { lost, stay };
}

/** Makes the work a dead letter again. Several functions of one call may be lost, so only the first call of this has an effect. */
function putBack(turn: ActiveTurn, id: number, letter: DeadLetter): void {
  const { state, outputs } = turn;
  if (!state.returned!.delete(id)) return;
  state.timers.delete(id);
  for (const [key, { call }] of state.effects) {
    if (call !== id) continue;
    state.effects.delete(key);
    outputs.abandonedKeys = appended(outputs.abandonedKeys, key);
  }
  takeOutcome(state, id);
  state.local.delete(id);
  putLetter(state, turn.nextId(), letter.copy());
}

function endCancelled({ state }: ActiveTurn, id: number, frame: object): void {
  const error = takeOutcome(state, id)?.error ?? new MaceKenError("MK_CANCELLED", "an operator has cancelled the call");
  failFrame(frame, error);
}

/** Takes back the message that would settle the call. */
function takeOutcome({ calls, local }: NodeState, id: number): Outcome<unknown> | undefined {
  calls.delete(id);
  for (const [number, message] of local) {
    if (!("call" in message) || message.call !== id) continue;
    local.delete(number);
    return message.outcome;
  }
  return undefined;
}

/**
 * Ends a turn without the program's code. Functions of the program that it has made ready go on after the next start, each
 * because of a message of the node to itself. All other waiters belong to MaceKen, and run at once.
 */
export function resumeAfterStart(turn: ActiveTurn): void {
  for (let job = takeJob(); job !== undefined; job = takeJob()) {
    const { waiter, ok, value, promise } = job;
    if (isOfUnloadedClass(waiter)) resumeByMessage(turn, job);
    else notify(waiter, ok, value, promise);
  }
  turn.work.requireCaught();
}

function resumeByMessage(turn: ActiveTurn, { waiter, ok, value, promise }: Job): void {
  const frame = waiter as CallFrame;
  // The frame no longer waits for this promise if it was cancelled after the job was queued.
  if (frame.$awaits !== promise) return;
  noteHandled(promise);
  const reply = new ReplyState(turn.nextId(), "", operatorReply, turn.now);
  const again = new DurablePromise(reply);
  claim(reply, { promise: again });
  turn.state.calls.set(reply.call, reply);
  touch(frame).$awaits = again;
  subscribe(again, frame);
  noteReturned(turn, reply.call, null);
  turn.addLocal({ call: reply.call, outcome: ok ? { ok, value } : ({ ok, error: value as Error } as never) });
}
