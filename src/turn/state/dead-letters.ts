/**
 * The table of dead letters: adds and removes them, and says whether there is room for more. Their number and their total
 * size are limited, with a reserve for owners that have few (owner-shares.ts). An input that cannot become a letter because of that is not lost: it stays where it is, and
 * is tried again later (kernel/waiting/parking.ts).
 */
import type { ErrorCode } from "../../base/error-codes.ts";
import { bytesOfError, MaceKenError, messageOf, unlessThrown } from "../../base/error.ts";
import { contentHash } from "../../base/hash.ts";
import type { Outcome } from "../../base/rejection.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { type DeadInput, nameOfLetter, readLetter, type RefusedShare, separateShares } from "./letter-inputs.ts";
import { hasShare } from "./owner-shares.ts";
import { lengthOfArguments } from "./payload.ts";

interface Letter {
  readonly input: DeadInput;
  readonly error: string;
  readonly key?: string;
  bytes?: number;
}

/** The parts of the node's state that are about dead letters. */
interface LetterTable<L extends Letter = Letter> {
  readonly dead: Map<number, L>;
  letterBytes?: number;
  refused?: Map<string, RefusedTotal>;
}

/** The number and total size of the refused letters of a share. */
export interface RefusedTotal {
  letters: number;
  bytes: number;
}

export interface LetterLimits {
  readonly maxDeadLetters: number;
  /** The last letter may exceed this limit. */
  readonly maxDeadLetterBytes: number;
}

/** `service`: the one whose work has failed; empty if that is not known. */
export function hasRoomForLetter(
  { dead, letterBytes = 0, refused }: LetterTable,
  { maxDeadLetters, maxDeadLetterBytes }: LetterLimits,
  service: string,
): boolean {
  const limit = { entries: maxDeadLetters, bytes: maxDeadLetterBytes };
  for (const share of Object.values(separateShares)) limit.entries += refused?.get(share)?.letters ?? 0;
  const ownerOf = (letter: Letter): string => separateShareOf(letter) ?? nameOfLetter(letter) ?? "";
  return hasShare(dead, letterBytes, limit, service, (letter) => [ownerOf(letter), letter.bytes ?? 0]);
}

/** What a refused one-way message waits for while `isRefusedQuotaFull`. */
export const refusedQuota = { kind: "letters", topic: separateShares.oneWay } as const;

/** Whether there is no room for another refused one-way message of a configured peer, or of the node itself. */
export function isRefusedQuotaFull({ refused }: LetterTable, limits: LetterLimits): boolean {
  const { letters = 0, bytes = 0 } = refused?.get(separateShares.oneWay) ?? {};
  return letters >= limits.maxDeadLetters || bytes >= limits.maxDeadLetterBytes;
}

/** The number of letters of calls that are held because of a mismatch. */
export function countRefusedCalls({ refused }: LetterTable): number {
  return refused?.get(separateShares.heldCalls)?.letters ?? 0;
}

function separateShareOf({ input }: Letter): string | undefined {
  const share = "refused" in input ? input.refused?.share : undefined;
  return share === separateShares.oneWay || share === separateShares.heldCalls ? share : undefined;
}

/** Errors: MK_DEAD_LETTERS_FULL; then the input keeps its place, and the turn runs again later. */
export function requireRoomForLetter(state: LetterTable, limits: LetterLimits, service: string, error: unknown): void {
  if (!hasRoomForLetter(state, limits, service))
    throw new MaceKenError("MK_DEAD_LETTERS_FULL", `there is no room for one more dead letter: ${messageOf(error)}`);
}

export const errorIdLength = 12;

/** The ID that the caller of a letter's message gets in place of the error's text (node/http/hidden-bugs.ts). It is not stored. */
export function errorIdOf(id: number, at: number): string {
  return contentHash(`${id} ${at}`).slice(0, errorIdLength);
}

/** The outcome for the callers of an input that has just become the letter `id`. A refusal keeps its own details. */
export function withErrorId(outcome: Outcome<unknown>, id: number, at: number): Outcome<unknown> {
  const { error } = outcome;
  if (!(error instanceof MaceKenError) || (error.code !== "MK_PARKED" && error.code !== "MK_HELD_BACK")) return outcome;
  const { code, message, remedy, certainlyDidNotRun } = error;
  const details = { id: errorIdOf(id, at) };
  return { ok: false, error: new MaceKenError(code as ErrorCode, message, { details, remedy, certainlyDidNotRun }) };
}

export function errorIdIn({ details }: MaceKenError): string | undefined {
  const id = (details as { readonly id?: unknown } | null | undefined)?.id;
  return typeof id === "string" && id.length === errorIdLength && /^[\da-f]+$/.test(id) ? id : undefined;
}

/** In a turn: stores the letter and counts its size. */
export function putLetter<L extends Letter>(state: LetterTable<L>, id: number, letter: L): void {
  letter.bytes = separateShareOf(letter) === undefined ? letter.error.length + bytesOf(letter) : 0;
  returnLetter(state, id, letter);
}

/** In a turn: stores a letter that has been in the table before, with the size that it had then. */
export function returnLetter<L extends Letter>(state: LetterTable<L>, id: number, letter: L): void {
  state.dead.set(id, letter);
  count(state, letter, 1);
}

/** In a turn. Returns the letter; undefined if there is none with this number. */
export function removeLetter<L extends Letter>(state: LetterTable<L>, id: number): L | undefined {
  const letter = state.dead.get(id);
  if (letter === undefined) return undefined;
  state.dead.delete(id);
  count(state, letter, -1);
  return letter;
}

function count(state: LetterTable, { input, bytes = 0 }: Letter, by: 1 | -1): void {
  touch(state).letterBytes = (state.letterBytes ?? 0) + by * bytes;
  const refused = "refused" in input ? input.refused : undefined;
  if (refused !== undefined) countRefused(state, refused, by);
}

/** Counts a refused message against its sender's quota (refused-letters.ts). */
function countRefused(state: LetterTable, { share, bytes }: RefusedShare, by: 1 | -1): void {
  if (state.refused === undefined) touch(state).refused = new Map();
  const refused = state.refused!;
  const total = refused.get(share);
  if (total === undefined) refused.set(share, { letters: by, bytes: by * bytes });
  else if (total.letters + by === 0) refused.delete(share);
  else {
    const written = touch(total);
    written.letters += by;
    written.bytes += by * bytes;
  }
}

/**
 * Only what came in a message is measured. Variables of the program, and what it gave to its timers, may belong to its
 * state, which the letter does not make larger.
 */
function bytesOf(letter: Letter): number {
  const { kind, input } = readLetter(letter);
  switch (kind) {
    case "undelivered":
      return input.payload.length;
    case "request":
    case "heldRequest":
      return input.unread?.length ?? lengthOfValues(input.args);
    case "endedCall":
      return lengthOfValues(input.args);
    case "heldCall":
      return lengthOfValues(input.args, input.outcome, input.effect?.args);
    case "callback":
    case "unwokenOutcome":
      return lengthOfValues([], input.outcome);
    case "effect":
      return lengthOfValues([], undefined, input.effect.args);
    case "lostCallback":
    case "lostFrame":
    case "asleep":
    case "bare":
      return lengthOfValues();
    case "timer":
    case "lostTimer":
      return 0;
  }
}

/** The length of these values in one message; 0 if no message can have them. */
function lengthOfValues(
  args: readonly unknown[] = [],
  outcome?: Outcome<unknown>,
  argsOfEffect: readonly unknown[] = [],
): number {
  const { error, value } = outcome ?? {};
  const values = [...args, error?.details ?? value, ...argsOfEffect];
  return unlessThrown(MaceKenError, () => lengthOfArguments(values) + bytesOfError(error)) ?? 0;
}
