/**
 * Redoes the *steps* of a suspended call, which are the effects and refused messages that its functions await. It has each
 * awaited expression evaluated again (async/redo-await.ts), checks that this has only asked for one new step, and withdraws
 * the old one in the same turn (K1, K10). executor/redo-turn.ts undoes the turn of a redo that is refused.
 */
import type { CallFrame } from "../../async/call-frame.ts";
import { DurablePromise, waitersOf } from "../../async/durable-promise.ts";
import { redoAwait } from "../../async/redo-await.ts";
import { framesBelow } from "../../async/suspended-calls.ts";
import { MaceKenError, nameAndMessageOf } from "../../base/error.ts";
import { forgetLast, listenToWrites, touch } from "../../heap/changes/barrier.ts";
import { hasOnlyVolatileWrites } from "../../heap/rollback/volatile-writes.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { mustWait } from "../running/needs.ts";
import { removeLetter } from "../state/dead-letters.ts";
import type { HeldCall } from "../state/letter-inputs.ts";
import { type EffectState, EventState, type NodeState, ReplyState } from "../state/node-state.ts";
import { comparableForm } from "../state/payload.ts";
import { Deadline } from "../state/timed-promises.ts";
import { expectAnswersAbove } from "./held-calls.ts";
import { promiseOfLetter } from "./letter-view.ts";
import { isFinalReply, keptArguments, unrunMessageOf } from "./resending.ts";

/** What a function awaits. `promises` lead from the function to the reply, through time limits and returned promises. */
interface Awaited {
  readonly promises: readonly DurablePromise[];
  readonly reply: ReplyState;
}

export interface WaitingStep extends Awaited {
  readonly frame: CallFrame;
  readonly args: readonly unknown[];
  /** Undefined for a message. */
  readonly effect: EffectState | undefined;
  /** The letters that hold the call at this step. */
  readonly letters: readonly number[];
}

export interface NewStep {
  /** `outside charge`, or the address of a message. */
  readonly what: string;
  readonly args: readonly unknown[];
  /** Whether it is an effect with the idempotency key of the old one. */
  readonly keepsKey: boolean;
}

function awaitedBy({ $awaits }: CallFrame): Awaited | undefined {
  const promises = new Set<DurablePromise>();
  let source: object | null = $awaits;
  for (; source instanceof DurablePromise && !promises.has(source); source = source.source) promises.add(source);
  const isStep = source instanceof ReplyState && !(source instanceof EventState) && source.reader === undefined;
  return isStep ? { promises: [...promises], reply: source as ReplyState } : undefined;
}

/** Returns the steps that can be redone, or else why there are none. `tables` must have all work of the call's service. */
export function stepsOf(tables: NodeState, call: DurablePromise): WaitingStep[] | string {
  const found = [...framesBelow(call)].flatMap((frame) => {
    const awaited = awaitedBy(frame);
    return awaited === undefined ? [] : [findStep(tables, frame, awaited)];
  });
  const steps = found.filter((step) => typeof step !== "string");
  return steps.length > 0 ? steps : ((found[0] as string | undefined) ?? "it does not wait for one effect or message");
}

function findStep({ dead, effects }: NodeState, frame: CallFrame, { promises, reply }: Awaited): WaitingStep | string {
  if (promises.some((promise) => waitersOf(promise).length > 1)) return `other code also waits for ${reply.what}`;
  const letters = [...dead].filter(([, letter]) => promises.includes(promiseOfLetter(letter)!));
  const held = letters.map(([, { input }]) => input as HeldCall).find(({ promise }) => promise.source === reply);
  const step = { frame, promises, reply, letters: letters.map(([id]) => id) };
  if (reply.what.startsWith("outside ")) {
    const effect = held?.effect ?? reply.dropped ?? [...effects.values()].find(({ call }) => call === reply.call);
    return effect === undefined
      ? `${reply.what} has ended; see \`maceken dead ls\``
      : { ...step, effect, args: effect.args };
  }
  const error = held?.outcome.error as MaceKenError | undefined;
  // An operator can retry a parked message at its receiver.
  const isUnrun =
    unrunMessageOf(promises.at(-1)!, error) !== undefined && (error!.code !== "MK_PARKED" || isFinalReply(reply));
  return isUnrun
    ? { ...step, effect: undefined, args: keptArguments(reply) }
    : `the message ${reply.what} has run or may yet run`;
}

/** Returns the new step, or else why the turn must be undone. */
export function redoStep(turn: ActiveTurn, step: WaitingStep, mayHaveRun: boolean): NewStep | string {
  const { state, sends, outputs, entered, history } = turn;
  const { frame, reply, effect: old } = step;
  const operands = Object.entries(reply.operands ?? {}).map(
    ([name, kept]) => [name, typeof kept === "number" ? step.args[kept] : kept] as const,
  );
  const key = history?.keys.get(history.receiver ?? "");
  key?.learnFromWaiters(reply.promise!);
  if (key !== undefined && old !== undefined) history!.noteEffect(key, old);
  if (step.letters.length > 0) expectAnswersAbove(state, reply.promise!);
  withdraw(turn, step);
  const before = { sends: sends.count, timers: outputs.timers.length, timerCount: state.timers.size };
  const { dirtyCount } = turn.host.heap;
  const own = new Set<object>([frame, step.promises[0]!, state.timers]);
  const written = new Set<object>();
  forgetLast();
  listenToWrites((object) => written.add(object));
  try {
    const refusal = redoAwait(frame, Object.fromEntries(operands));
    if (refusal !== undefined) return refusal;
  } catch (error) {
    if (mustWait(turn, error)) throw error;
    return `its expression has thrown ${nameAndMessageOf(error)}`;
  } finally {
    listenToWrites(undefined);
  }
  const now = awaitedBy(frame);
  const limits = now?.promises.filter((promise) => promise instanceof Deadline).length ?? 0;
  const hasOtherTimers =
    outputs.timers.length > before.timers + limits || state.timers.size !== before.timerCount + limits;
  const hasWritten = [...written].some((object) => !own.has(object) && !hasOnlyVolatileWrites(object, dirtyCount));
  if (hasWritten || entered.hasWritingCalls || entered.hasRemovals) return "its expression changes stored state";
  if (sends.count > before.sends + 1 || hasOtherTimers) return "its expression sends or starts more than its step";
  if (now === undefined || !sends.hasAskedFor(now.reply)) return "its expression asks for no new effect or message";
  for (const [name, value] of operands) now.reply.operands = { ...now.reply.operands, [name]: value };
  const { what } = now.reply;
  const effect = sends.effects.find((each) => each.reply === now.reply)?.state;
  if (effect === undefined) return { what, args: sends.argumentsOf(sends.requests.at(-1)!), keepsKey: false };
  const oldKey = old && (old.givenKey ?? old.key);
  if (old?.name === effect.name && comparableForm(old.args) === comparableForm(effect.args))
    effect.givenKey ??= oldKey!;
  const keepsKey = oldKey !== undefined && effect.givenKey === oldKey;
  if (keepsKey && mayHaveRun) touch(effect).wasTried = true;
  return { what, args: effect.args, keepsKey };
}

function withdraw(turn: ActiveTurn, { promises, reply, effect, letters }: WaitingStep): void {
  const { state } = turn;
  for (const promise of promises) if (promise instanceof Deadline) turn.cancelTimer(promise.timer!);
  for (const id of letters) removeLetter(state, id);
  if (effect === undefined || !state.effects.delete(effect.key)) return;
  state.calls.delete(reply.call);
  turn.outputs.dropEffect(effect);
  const error = new MaceKenError("MK_CANCELLED", `an operator has replaced the effect ${effect.name}`);
  turn.history?.noteAborted(effect, { ok: false, error });
}
