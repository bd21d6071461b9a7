/**
 * Reads a dead letter: what it is about, who waits for it, and whether it can run again. Writes nothing, and also works for a log that is
 * read without the app's code. work/letter-operations.ts retries and drops letters.
 */
import type { CallFrame } from "../../async/call-frame.ts";
import type { DurablePromise } from "../../async/durable-promise.ts";
import { framesBelow, isOutdated, isSuspended, outermost } from "../../async/suspended-calls.ts";
import type { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { formatName } from "../../base/service-key.ts";
import { isOfUnloadedClass } from "../../heap/classes/class-registry.ts";
import { findMethod } from "../../service/service-class.ts";
import type { Sender } from "../../service/turn-context.ts";
import { mismatchOf, readLetter, unawaited, type UndeliveredMessage } from "../state/letter-inputs.ts";
import { type DeadLetter, type EffectState, type NodeState, ReplyState } from "../state/node-state.ts";
import { findService } from "../state/service-table.ts";
import { interestIn, waitersAbove } from "../../async/wanted-outcomes.ts";
import { countRefusedCalls } from "../state/dead-letters.ts";
import { fateOf } from "./outdated-frames.ts";

/** What people are shown of a letter's input, whatever its shape. A field is undefined where the letter does not have it. */
export interface LetterSummary {
  /** `bank.open`, or `outside mail`. */
  readonly what: string | undefined;
  /** The node that sent the message, should have received it, or was asked. */
  readonly peer?: string | undefined;
  /** The message whose answer a held call has got, such as `billing/till.charge`. */
  readonly asked?: string | undefined;
  /** The arguments of the handler. */
  readonly args?: readonly unknown[] | undefined;
  /** The outcome that the handler was to get. A callback gets `context` after it. */
  readonly outcome?: Outcome<unknown>;
  readonly context?: readonly unknown[];
  /** "told": the caller got an error. "waits": it gets the answer when the letter is retried, or an error when it is dropped. */
  readonly caller?: "told" | "waits" | undefined;
  /** The caller relies on the call never running. */
  readonly isFinal?: true | undefined;
  /** The promise that a held call waits for. */
  readonly promise?: DurablePromise;
  readonly undelivered?: UndeliveredMessage;
}

export function summarizeLetter(letter: DeadLetter): LetterSummary {
  const { kind, input } = readLetter(letter);
  switch (kind) {
    case "request":
    case "heldRequest": {
      const caller = kind === "heldRequest" ? "waits" : input.told && "told";
      return { what: `${input.service}.${input.method}`, peer: peerOf(input.sender), args: input.args, caller };
    }
    case "timer":
      return { what: `${input.service}.${input.method}`, args: input.args };
    case "lostTimer":
      return { what: undefined, args: input.args };
    case "callback": {
      const { service, method, node, outcome, context } = input;
      return { what: `${service}.${method}`, peer: node || undefined, outcome, context };
    }
    case "lostCallback":
      return { what: input.what, context: input.context };
    case "unwokenOutcome":
      return { what: input.what, outcome: input.outcome };
    case "endedCall": {
      const { what, sender, args, told, isFinal } = input;
      return { what, peer: peerOf(sender), args, caller: told && "told", isFinal };
    }
    case "heldCall": {
      const { what, sender, args, outcome, promise } = input;
      // A call for which nobody waits any more was cancelled, so its caller has got an error.
      const caller = isHeldLetter(letter) ? "waits" : "told";
      const asked = promise.source instanceof ReplyState ? promise.source.what : undefined;
      return { what, peer: peerOf(sender), asked, args, outcome, promise, caller };
    }
    case "effect":
      return { what: input.what, args: input.effect.args };
    case "undelivered":
      return { what: undefined, peer: input.node, undelivered: input };
    case "asleep":
      return input;
    case "lostFrame":
    case "bare":
      return { what: undefined };
  }
}

/** Such as `Order.work of orders/7`, for a call whose `what` lacks its function or its key. */
export function jobOf(letter: DeadLetter): string | undefined {
  const { key } = letter;
  const { kind, input } = readLetter(letter);
  const { what } = summarizeLetter(letter);
  const isCall = kind === "endedCall" || kind === "heldCall" || (kind === "asleep" && input.caller === "waits");
  if (!isCall || what === undefined || what.startsWith(`${key}.`)) return undefined;
  const title = kind === "endedCall" && what === unawaited ? input.waited?.title : undefined;
  return key === undefined ? title : `${title ?? what} of ${formatName(key)}`;
}

function peerOf(sender: Sender | undefined): string | undefined {
  return (sender?.kind === "node" && sender.name) || undefined;
}

/** Whether somebody waits until this letter is retried or dropped. A held call may have been cancelled since. */
export function isHeldLetter(letter: DeadLetter): boolean {
  const { kind, input } = readLetter(letter);
  if (kind === "asleep") return input.caller === "waits";
  if (kind !== "heldCall") return kind === "heldRequest";
  // A function that has exceeded its time limit still waits, and gets the error at the next retry.
  return interestIn(input.promise) !== "gone";
}

/** Whether the node retries the letter by itself. */
export function isRetriedByNode({ restoredAt = -1 }: Pick<NodeState, "restoredAt">, letter: DeadLetter): boolean {
  return mismatchOf(letter)?.needsOperator === false && letter.at > restoredAt;
}

/** The number of letters that the node does not retry by itself. */
export function countForOperator(state: NodeState): number {
  if (countRefusedCalls(state) === 0) return state.dead.size;
  return [...state.dead.values()].filter((letter) => !isRetriedByNode(state, letter)).length;
}

/** The promise that a held call waits for, or has waited for until it was cancelled; undefined for any other letter. */
export function promiseOfLetter(letter: DeadLetter): DurablePromise | undefined {
  const { kind, input } = readLetter(letter);
  return kind === "heldCall" ? input.promise : undefined;
}

/** The failed effect that a dead letter is about: nobody waited for it, or a call still does. */
export function effectOf(letter: DeadLetter): EffectState | undefined {
  const { kind, input } = readLetter(letter);
  return kind === "effect" || kind === "asleep" || (kind === "heldCall" && isHeldLetter(letter))
    ? input.effect
    : undefined;
}

/** The effect that has failed while nobody waited for it; undefined for any other dead letter. */
export function unawaitedEffectOf(letter: DeadLetter): EffectState | undefined {
  const { kind, input } = readLetter(letter);
  return kind === "effect" ? input.effect : undefined;
}

/** How often the effect was tried, as the error of its outcome says. */
export function triesOf(error: unknown): number {
  const { tries } = ((error as Partial<MaceKenError> | undefined)?.details ?? {}) as { readonly tries?: number };
  return tries ?? 1;
}

/** The suspended functions of the calls that these letters hold. A call is walked once, however many of its messages are held. */
export function framesOfLetters(letters: Iterable<DeadLetter>): CallFrame[] {
  const promises = [...letters].flatMap((letter) => promiseOfLetter(letter) ?? []);
  const calls = new Set(promises.flatMap((promise) => [...outermost(promise)]));
  return [...calls].flatMap((call) => [...framesBelow(call)]);
}

/** By the outermost promise of a call. The code does not change while a process runs, and a join may have a letter for each operand. */
const lostFrames = new WeakMap<DurablePromise, readonly CallFrame[]>();

/** Suspended functions of a held call that cannot go on, because their code is gone. Those of a sleeping key may yet move into changed code. */
export function lostFramesOf(letter: DeadLetter): readonly object[] {
  const promise = promiseOfLetter(letter);
  if (promise === undefined) return [];
  const isLost = (frame: object): boolean => isOutdated(frame) && "why" in fateOf(frame);
  for (const call of outermost(promise)) {
    const known = lostFrames.get(call);
    const isValid = known !== undefined && (known.length === 0 || isSuspended(known[0]!));
    if (!isValid) lostFrames.set(call, [...framesBelow(call)].filter(isLost));
    if (lostFrames.get(call)!.length > 0) return lostFrames.get(call)!;
  }
  // Another call may have begun to await such a function since it was walked.
  return [...waitersAbove(promise)].filter(isLost);
}

/** For the stub of a sleeping letter it is a guess, because only the letter itself says whether its code is still there. */
export function canRetry(state: NodeState, letter: DeadLetter): boolean {
  const { kind, input } = readLetter(letter);
  switch (kind) {
    // A request for a method that no longer exists is refused, as a new request would be.
    case "request":
    case "heldRequest":
    case "effect":
    case "unwokenOutcome":
      return true;
    case "heldCall":
      return isHeldLetter(letter) && lostFramesOf(letter).length === 0;
    case "asleep":
      return isHeldLetter(letter);
    case "timer":
    case "callback": {
      const service = findService(state, input.service);
      return service !== undefined && (findMethod(service, input.method) !== undefined || isOfUnloadedClass(service));
    }
    case "lostTimer":
    case "lostCallback":
    case "lostFrame":
    case "endedCall":
    case "undelivered":
    case "bare":
      return false;
  }
}

/** The name of the service that must be awake for a retry of the letter, if it is not in the heap. A request wakes its key by itself. */
export function absentServiceOf(state: NodeState, letter: DeadLetter): string | undefined {
  const { kind, input } = readLetter(letter);
  if (kind === "asleep") return letter.key;
  if (state.sleep === undefined || (kind !== "timer" && kind !== "callback")) return undefined;
  return findService(state, input.service) === undefined ? input.service : undefined;
}
