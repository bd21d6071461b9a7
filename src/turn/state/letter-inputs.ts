/**
 * What a dead letter keeps of its input: every shape that a release has stored, and `readLetter`, which tells them apart. Several shapes
 * have the same `kind`, because stored letters have it. Nothing here writes.
 */
import type { DurablePromise } from "../../async/durable-promise.ts";
import type { SuspendedFunction } from "../../async/suspended-calls.ts";
import type { Outcome } from "../../base/rejection.ts";
import { splitHandler } from "../../base/service-key.ts";
import type { Sender } from "../../service/turn-context.ts";
import type { EffectState, Origin } from "./node-state.ts";
import type { Timetable } from "./timetable.ts";

/** The quota that a refused one-way message counts against (work/refused-letters.ts), and the size of the message. */
export interface RefusedShare {
  /** One of `separateShares`, or "?" for the peers that are not configured. Up to 0.9.0 also a peer's name, or empty for this node. */
  readonly share: string;
  readonly bytes: number;
}

/**
 * The shares whose letters take no room from other letters. Kept one-way messages have a quota of their own. Held calls need
 * none, because the node has admitted these calls already, and an answer that waited for room would stall its channel.
 */
export const separateShares = { oneWay: "*", heldCalls: "&" } as const;

/** A message of a held call that does not fit its receiver (mismatches.ts). */
export interface Mismatch {
  /** Such as `billing/till.charge`. */
  readonly to: string;
  /** The node time of the first refusal. */
  readonly since: number;
  readonly needsOperator: boolean;
}

export function mismatchOf({ input }: { readonly input: DeadInput }): Mismatch | undefined {
  return "mismatch" in input ? input.mismatch : undefined;
}

/** A request that has failed or was refused, or whose method an upgrade has removed. */
export interface FailedRequest {
  readonly kind: "request";
  readonly service: string;
  readonly method: string;
  readonly args: readonly unknown[];
  readonly sender: Sender;
  /** The caller got an error. */
  readonly told?: true;
  readonly refused?: RefusedShare;
  /** The bytes of arguments that could not be read. Then `args` is empty, and a retry reads them again. */
  readonly unread?: Uint8Array;
}

export interface HeldRequest extends FailedRequest {
  /** The caller, who waits until the letter is retried or dropped. */
  readonly origin: Origin;
}

/** A timer whose method or service an upgrade has removed. */
export interface LostTimer {
  readonly kind: "timer";
  readonly id: number;
  readonly method: string;
  readonly args: readonly unknown[];
  readonly periodMs: number;
}

export interface FailedTimer extends LostTimer {
  readonly service: string;
  /** The time of the firing that has failed. Absent in letters of versions before 0.10.0. */
  readonly dueAt?: number;
  /** Absent in letters of versions before 0.5.0, and for a timer that has only a period. */
  readonly timetable?: Timetable;
}

/** An outcome whose callback has failed. */
export interface FailedCallback {
  readonly kind: "outcome";
  readonly call: number;
  readonly node: string;
  /** The call whose outcome it is, for people. */
  readonly what: string;
  readonly service: string;
  readonly method: string;
  readonly context: readonly unknown[];
  readonly outcome: Outcome<unknown>;
}

/** A callback whose method or service an upgrade has removed before its outcome came. */
export interface LostCallback {
  readonly kind: "continuation";
  readonly call: number;
  readonly what: string;
  readonly method: string;
  readonly context: readonly unknown[];
}

/** An outcome whose key could not wake. The key still waits for it. */
export interface UnwokenOutcome {
  readonly kind: "outcome";
  /** The name of the key; null if not even that could be read. */
  readonly sleeper: string | null;
  /** For people. */
  readonly what: string;
  readonly call: number;
  readonly outcome: Outcome<unknown>;
}

/**
 * A call that cannot run again: an async handler that failed after an `await`, and whose caller was not told; a final call that failed at
 * every try; or a suspended call whose service an upgrade has removed, of which only `what` is kept.
 */
export interface EndedCall {
  readonly kind: "call";
  /** `bank.transfer`. */
  readonly what: string;
  readonly sender?: Sender;
  /** The arguments of the call. Absent if there were none. */
  readonly args?: readonly unknown[];
  /** Where the call waited last, and with which variables. */
  readonly waited?: SuspendedFunction | undefined;
  /** Both are given for a final call. Its caller was told that it did not run. */
  readonly told?: true;
  readonly isFinal?: true;
  readonly refused?: RefusedShare;
}

/** The `what` of an ended call that was a job. */
export const unawaited = "a call that nobody waits for";

/** An async handler that failed after an `await`, and waits there for an operator, unless it has been cancelled since. */
export interface HeldCall extends EndedCall {
  /** The promise that the call waits for. It gets the outcome again when the letter is retried. */
  readonly promise: DurablePromise;
  readonly outcome: Outcome<unknown>;
  /** The outcome was the failure of this effect, which runs again instead. */
  readonly effect?: EffectState;
  readonly mismatch?: Mismatch;
}

/** A suspended function whose code an upgrade has changed. */
export interface LostFrame extends SuspendedFunction {
  readonly kind: "frame";
}

/** An effect that failed at every try, while nobody waited for it. */
export interface FailedEffect {
  readonly kind: "effect";
  readonly what: string;
  readonly effect: EffectState;
}

/** A message that may not have reached its peer before one of the two was restored or forgotten. */
export interface UndeliveredMessage {
  readonly kind: "undelivered";
  readonly node: string;
  readonly payload: Uint8Array;
}

/** Stands for a letter that is in the image of its sleeping key (keys/sleep/sleeping-letters.ts). work/letter-view.ts describes the fields. */
export interface LetterStub {
  readonly kind: "asleep";
  readonly id: number;
  readonly what: string | undefined;
  readonly peer: string | undefined;
  readonly asked?: string;
  readonly caller: "told" | "waits" | undefined;
  readonly isFinal: true | undefined;
  /** For a call that is held because an effect has failed: copies of that effect and of its outcome. */
  readonly effect?: EffectState;
  readonly outcome?: Outcome<unknown>;
  /** For a call that is held because of a mismatch. */
  readonly mismatch?: Mismatch;
  readonly refused?: RefusedShare;
}

/** An input of which only the kind is kept. "nothing" is a peer's message that was unusable. */
export interface BareInput {
  readonly kind: "outcome" | "local" | "effect" | "system" | "nothing";
}

/** The input of a dead letter, with a distinct `kind` for each shape. `input` is the stored object itself. */
export type LetterCase =
  | { readonly kind: "request"; readonly input: FailedRequest }
  | { readonly kind: "heldRequest"; readonly input: HeldRequest }
  | { readonly kind: "timer"; readonly input: FailedTimer }
  | { readonly kind: "lostTimer"; readonly input: LostTimer }
  | { readonly kind: "callback"; readonly input: FailedCallback }
  | { readonly kind: "lostCallback"; readonly input: LostCallback }
  | { readonly kind: "unwokenOutcome"; readonly input: UnwokenOutcome }
  | { readonly kind: "endedCall"; readonly input: EndedCall }
  | { readonly kind: "heldCall"; readonly input: HeldCall }
  | { readonly kind: "lostFrame"; readonly input: LostFrame }
  | { readonly kind: "effect"; readonly input: FailedEffect }
  | { readonly kind: "undelivered"; readonly input: UndeliveredMessage }
  | { readonly kind: "asleep"; readonly input: LetterStub }
  | { readonly kind: "bare"; readonly input: BareInput };

export type DeadInput = LetterCase["input"];

export function readLetter({ input }: { readonly input: DeadInput }): LetterCase {
  switch (input.kind) {
    case "request":
      return "origin" in input ? { kind: "heldRequest", input } : { kind: "request", input };
    case "timer":
      return "service" in input ? { kind: "timer", input } : { kind: "lostTimer", input };
    case "outcome":
      if ("sleeper" in input) return { kind: "unwokenOutcome", input };
      return "service" in input ? { kind: "callback", input } : { kind: "bare", input };
    case "continuation":
      return { kind: "lostCallback", input };
    case "call":
      return "promise" in input ? { kind: "heldCall", input } : { kind: "endedCall", input };
    case "frame":
      return { kind: "lostFrame", input };
    case "effect":
      return "effect" in input ? { kind: "effect", input } : { kind: "bare", input };
    case "undelivered":
      return { kind: "undelivered", input };
    case "asleep":
      return { kind: "asleep", input };
    default:
      // After a rollback, this includes the kinds of a later version. Such a letter can be listed and dropped.
      return { kind: "bare", input: input satisfies BareInput };
  }
}

/** The name of the service that a dead letter belongs to, if the letter says so. It may be a named service. */
export function nameOfLetter(letter: { readonly input: DeadInput; readonly key?: string }): string | undefined {
  if (letter.key !== undefined) return letter.key;
  const { kind, input } = readLetter(letter);
  switch (kind) {
    case "request":
    case "heldRequest":
    case "timer":
    case "callback":
      return input.service;
    case "effect":
      return input.effect.service;
    case "heldCall":
      return input.effect?.service ?? splitHandler(input.what).service;
    case "endedCall":
      return splitHandler(input.what).service;
    case "lostTimer":
    case "lostCallback":
    case "lostFrame":
    case "unwokenOutcome":
    case "undelivered":
    case "asleep":
    case "bare":
      return undefined;
  }
}
