/**
 * Decides which answers are kept for idempotency keys, so that a repetition gets the same answer (K10), and stores the
 * large ones. A long answer is stored as bytes from the first turn on, so that its size is known. Later it moves into a
 * file beside the log, and the key keeps only its position. The counts are part of the node's state: they are undone
 * and recovered with it. This file does no I/O: kernel/requests/answer-storage.ts does.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { readMessageValue } from "../../codec/message-reader.ts";
import { writeMessageValue } from "../../codec/message-writer.ts";
import { ExcessError, Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { KeyState, NodeState } from "./node-state.ts";
import { asksToRepeat, byteOf, outcomeFrom } from "../../codec/outcome-bytes.ts";
import { copiedBytes, copiedLength, unreadable } from "./payload.ts";

/** A shorter answer is stored as a value beside its key: its bytes would take more memory. */
export const longAnswerBytes = 256;
/** The position of an answer is the number of its file times this, plus its number in the file. */
export const answersInFile = 4096;

/** What a node stores about long answers. Absent until there is one. */
export interface KeptAnswers {
  /** Bytes of the answers in memory. */
  memoryBytes: number;
  /** Bytes of the files. */
  fileBytes: number;
  lastFile: number;
  /** Files that contain an answer which may still be asked for. */
  readonly files: Map<number, { readonly bytes: number; live: number }>;
  /**
   * Stored as the outcome of each key whose long answer is kept: a version that does not know of these files then asks
   * the client to try again.
   */
  readonly elsewhere: Outcome<unknown>;
}

/** What is known of a key in the heap or in the sorted files. */
export type KnownKey = Pick<KeyState, "fingerprint" | "outcome"> & { readonly answer?: KeyState["answer"] };

/** Returns the counts; makes them on first use. Only in a turn. */
export function getOrCreateAnswers(state: NodeState): KeptAnswers {
  if (state.answers === undefined)
    touch(state).answers = {
      memoryBytes: 0,
      fileBytes: 0,
      lastFile: 0,
      files: new Map(),
      elsewhere: {
        ok: false,
        error: new MaceKenError("MK_HELD_BACK", "the stored answer has a format that this version cannot read", {
          certainlyDidNotRun: false,
        }),
      },
    };
  return state.answers!;
}

/** `copied`: the value or error of the outcome, as copyValue encodes it. */
export function encodeAnswer(outcome: Outcome<unknown>, copied: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(copied.length + 1);
  bytes[0] = byteOf(outcome);
  bytes.set(copied, 1);
  return bytes;
}

const scratch = new Writer(1024);

/** The same bytes, for an outcome that is stored as a value. */
export function encodeStoredOutcome(outcome: Outcome<unknown>): Uint8Array {
  scratch.reset();
  writeMessageValue(scratch, outcome.ok ? outcome.value : outcome.error, "answer", true);
  return encodeAnswer(outcome, scratch.view());
}

export function decodeAnswer(bytes: Uint8Array): Outcome<unknown> {
  const reader = new Reader(bytes);
  const byte = reader.u8();
  let value: unknown;
  try {
    value = readMessageValue(reader);
  } catch (error) {
    if (!(error instanceof ExcessError)) throw error;
    return { ok: false, error: unreadable("the stored answer", error) };
  }
  return outcomeFrom(byte, value);
}

/**
 * In a turn: stores the answer under its key, or frees the key. Call it right after the outcome was copied. Returns
 * whether the answer is long, and so is kept as bytes. The first answer never changes.
 */
export function keepAnswer(state: NodeState, key: string, outcome: Outcome<unknown>, now: number): boolean {
  const entry = state.keys.get(key);
  if (entry === undefined || !isOpenKey(entry)) return false;
  if (isErasedOutcome(entry.outcome)) {
    beginKeeping(state, key, entry, now);
    touch(entry).outcome = tombstoneOutcome(false);
    return false;
  }
  if (freesKey(outcome)) {
    forgetKey(state, key);
    return false;
  }
  beginKeeping(state, key, entry, now);
  const isLong = copiedLength() > longAnswerBytes;
  if (isLong) keepLongAnswer(state, entry, encodeAnswer(outcome, copiedBytes()));
  else touch(entry).outcome = outcome;
  return isLong;
}

/** A key that is answered within this time keeps its position in the table. It delays the expiry of later keys by as much. */
const maxDisorderMs = 60_000;

/** In the turn that gives an open key its answer: the time for which the key is kept begins now. */
export function beginKeeping({ keys }: NodeState, key: string, entry: KeyState, now: number): void {
  const waitedMs = now - entry.at;
  if (waitedMs <= 0) return;
  touch(entry).at = now;
  if (waitedMs <= maxDisorderMs) return;
  keys.delete(key);
  keys.set(key, entry);
}

/**
 * In a turn: sets what a repetition gets while the call is open. With null, it waits for the answer. The key is missing
 * if a client has given up the call, and has acknowledged it.
 */
export function setOpenOutcome({ keys }: NodeState, key: string, outcome: Outcome<unknown> | null): void {
  const entry = keys.get(key);
  if (entry !== undefined && isOpenKey(entry)) touch(entry).outcome = outcome;
}

/**
 * The answer to a request with a key. An error that stays with the key must not ask the client to repeat the request:
 * the client would do so until the key has expired, and then the request would run again.
 */
export function asFinalAnswer(outcome: Outcome<unknown>): Outcome<unknown> {
  const { error } = outcome;
  if (!(error instanceof MaceKenError) || !asksToRepeat(error) || freesKey(outcome)) return outcome;
  const { details } = error;
  return {
    ok: false,
    error: new MaceKenError("MK_HANDLER_FAILED", String(error), { details, certainlyDidNotRun: false }),
  };
}

/** In a turn: keeps the answer of a key as bytes. */
export function keepLongAnswer(state: NodeState, entry: KeyState, bytes: Uint8Array): void {
  const answers = touch(getOrCreateAnswers(state));
  const written = touch(entry);
  written.outcome = answers.elsewhere;
  written.answer = bytes;
  answers.memoryBytes += bytes.length;
}

/** In a turn: removes the key and its answer. */
export function forgetKey(state: NodeState, key: string): void {
  const entry = state.answers === undefined ? undefined : state.keys.get(key);
  state.keys.delete(key);
  if (entry !== undefined) releaseAnswer(state, entry);
}

/**
 * Whether this is the outcome of a tombstone, which replaces the answer of an erased service (keys/life/erased-answers.ts),
 * or of a call that an erasure has ended.
 */
export function isErasedOutcome(outcome: Outcome<unknown> | null): boolean {
  return outcome?.error instanceof MaceKenError && outcome.error.code === "MK_ERASED";
}

/** Stored tombstones are recognised as open by this text, so it never changes. */
const forwardedText = "the request has been forwarded, and its key was erased since";

/** What a repetition gets after an erasure. `isOpen`: the key has forwarded the request, and the answer has not come yet. */
export function tombstoneOutcome(isOpen: boolean): Outcome<unknown> {
  const message = isOpen ? forwardedText : "the request has run before, and its answer was erased with its key";
  return { ok: false, error: new MaceKenError("MK_ERASED", message) };
}

/** Stored keys are recognised as held by this text, so it never changes. */
const heldText = "the handler failed, and the call waits for an operator";

/** What a client gets while its call is held. `why`: the handler's error. */
export function heldOutcome(why: string): Outcome<unknown> {
  const error = new MaceKenError("MK_HELD_BACK", `${heldText}: ${why}`, {
    remedy: "Send the same request with the same key later: it gets the answer when the handler is repaired.",
    certainlyDidNotRun: false,
  });
  return { ok: false, error };
}

/** Whether the key's call is still running, or is held for an operator. Such a key never expires. */
export function isOpenKey({ outcome, answer }: KnownKey): boolean {
  if (answer !== undefined) return false;
  if (outcome === null) return true;
  const { error } = outcome;
  if (!(error instanceof MaceKenError)) return false;
  if (error.code === "MK_ERASED") return error.message === forwardedText;
  return error.code === "MK_HELD_BACK" && error.message.startsWith(heldText);
}

/** Whether an erasure leaves the answer as it is. */
export function holdsNoData({ outcome }: KeyState): boolean {
  return outcome?.ok === true && (outcome.value === undefined || outcome.value === null);
}

/** Takes the long answer of an entry that is removed or replaced out of the counts. */
export function releaseAnswer({ answers }: NodeState, { answer }: KeyState): void {
  if (answers === undefined || answer === undefined) return;
  if (typeof answer === "number") releaseFromFile(answers, Math.floor(answer / answersInFile), 1);
  else touch(answers).memoryBytes -= answer.length;
}

/** In a turn: `count` answers in this file are no longer needed. */
export function releaseFromFile(answers: KeptAnswers, number: number, count: number): void {
  const file = answers.files.get(number)!;
  if (file.live > count) {
    touch(file).live -= count;
    return;
  }
  answers.files.delete(number);
  touch(answers).fileBytes -= file.bytes;
}

/**
 * Whether a repetition of the request may run. Only `certainlyDidNotRun` says that this is safe, because an error with
 * any code can come from a later step of the request. The code says whether a repetition may get a better answer.
 */
function freesKey({ error }: Outcome<unknown>): boolean {
  if (!(error instanceof MaceKenError) || !error.certainlyDidNotRun) return false;
  return asksToRepeat(error) || curableCodes.has(error.code);
}

const curableCodes: ReadonlySet<string> = new Set([
  "MK_ARGUMENTS_INVALID",
  "MK_SERVICE_UNKNOWN",
  "MK_METHOD_UNKNOWN",
  "MK_NO_SUCH_KEY",
  "MK_LIST_FAILED",
  "MK_LIST_REFUSED",
  "MK_HANDLER_FAILED",
  "MK_ASSERTION_FAILED",
  "MK_GUARDED",
  "MK_HTTP_METHOD",
  "MK_HTTP_NOT_ACCEPTABLE",
  "MK_ORIGIN_REFUSED",
  "MK_READ_ONLY",
]);
