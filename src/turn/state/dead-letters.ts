/**
 * The table of dead letters: adds and removes them, and says whether there is room for more. Their number and their total
 * size are limited. An input that cannot become a letter because of that is not lost: it stays where it is, and
 * is tried again later (kernel/waiting/parking.ts).
 */
import { MaceKenError, messageOf } from "../../base/error.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { lengthOfArguments } from "./payload.ts";

interface Letter {
  readonly input: unknown;
  readonly error: string;
  bytes?: number;
}

/** The parts of the node's state that are about dead letters. */
interface LetterTable<L extends Letter = Letter> {
  readonly dead: Map<number, L>;
  letterBytes?: number;
  refused?: Map<string, RefusedTotal>;
}

/**
 * The quota that a refused one-way message counts against (failures/refused-letters.ts), and the size of the message.
 */
export interface RefusedShare {
  /** The peer's name; empty for this node itself, and "?" for all peers that are not configured. */
  readonly share: string;
  readonly bytes: number;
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

export function hasRoomForLetter(
  { dead, letterBytes = 0 }: LetterTable,
  { maxDeadLetters, maxDeadLetterBytes }: LetterLimits,
): boolean {
  return dead.size < maxDeadLetters && letterBytes < maxDeadLetterBytes;
}

/** Errors: MK_DEAD_LETTERS_FULL; then the input keeps its place, and the turn runs again later. */
export function requireRoomForLetter(state: LetterTable, limits: LetterLimits, error: unknown): void {
  if (!hasRoomForLetter(state, limits))
    throw new MaceKenError("MK_DEAD_LETTERS_FULL", `there is no room for one more dead letter: ${messageOf(error)}`);
}

/** Nothing is wrong with the input, but there is no room for what comes of it: for its messages, or for its dead letter. */
export function isFull(error: unknown): boolean {
  return error instanceof MaceKenError && (error.code === "MK_OUTBOX_FULL" || error.code === "MK_DEAD_LETTERS_FULL");
}

/** In a turn: stores the letter and counts its size. */
export function putLetter<L extends Letter>(state: LetterTable<L>, id: number, letter: L): void {
  letter.bytes = letter.error.length + bytesOf(letter.input as Partial<Weighed>);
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
  const { refused } = input as { readonly refused?: RefusedShare };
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

/** The parts of a letter's input that messages have brought, or that were copied like one. */
interface Weighed {
  readonly kind: string;
  readonly args: readonly unknown[];
  readonly outcome: { readonly value?: unknown };
  readonly payload: Uint8Array;
  readonly unread: Uint8Array;
  readonly effect: { readonly args: readonly unknown[] };
}

/**
 * Only what came in a message is measured. Variables of the program, and what it gave to its timers, may belong to its
 * state, which the letter does not make larger.
 */
function bytesOf({ kind, args = [], outcome, payload, unread, effect }: Partial<Weighed>): number {
  if (payload !== undefined) return payload.length;
  if (unread !== undefined) return unread.length;
  if (kind === "timer") return 0;
  try {
    return lengthOfArguments([...args, outcome?.value, ...(effect?.args ?? [])]);
  } catch (error) {
    if (!(error instanceof MaceKenError)) throw error;
    return 0;
  }
}

/** Whether the input was parked because it ended the process again and again. All releases store only the text that says so. */
export function isPoisonLetter({ error }: Letter): boolean {
  return /^the process ended \d+ times while /.test(error);
}
