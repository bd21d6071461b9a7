/**
 * Inputs that cannot run yet, because their key is being erased or a list that they read is being rebuilt. The turn is
 * undone, even if the program catches the error, and the kernel tries the input again later. This is no failure of the
 * handler. An input that is only *unready*, because its data are on disk, keeps its place at the head of its queue.
 */
import { MaceKenError } from "../../base/error.ts";
import { isFull } from "../state/dead-letters.ts";
import type { SortedRead } from "../../base/sorted-files.ts";

/** What an input needs before it can run: its key awake, a read done, or room in the heap for one more key. */
export type Need =
  | { readonly kind: "key"; readonly name: string }
  | { readonly kind: "read"; readonly read: SortedRead }
  | { readonly kind: "room" };

/** Thrown in a turn. It is no Error, because a stack would cost more than waking a key. */
export class Unready {
  readonly need: Need;

  constructor(need: Need) {
    this.need = need;
  }
}

export interface PostponedTurn {
  postponed: MaceKenError | Unready | undefined;
  readonly ports?: { readonly watch: { unready?(): void } | undefined };
}

/** Marks the turn, and returns what to throw. */
export function waitUntilReady(turn: PostponedTurn, need: Need): Unready {
  const unready = new Unready(need);
  turn.postponed ??= unready;
  turn.ports?.watch?.unready?.();
  return unready;
}

const postponements = new WeakSet<object>();

/** Marks the turn, and returns the error to throw. */
export function postponeTurn(turn: PostponedTurn, why: string, cause?: MaceKenError): MaceKenError {
  const error = new MaceKenError("MK_HELD_BACK", why, cause && { cause });
  postponements.add(error);
  turn.postponed ??= error;
  return error;
}

const shortages = new WeakSet<object>();

/** Like `postponeTurn`, for a turn that needs more memory than there is. That does not end by itself, so a client is refused at once. */
export function postponeForMemory(turn: PostponedTurn, why: string): MaceKenError {
  const error = postponeTurn(turn, why);
  shortages.add(error);
  return error;
}

/** Whether the input is postponed for something that the node is working on. */
export function waitsBriefly(error: unknown): boolean {
  return isPostponed(error) && !shortages.has(error as object);
}

export function isPostponed(error: unknown): boolean {
  return error instanceof Unready || (error instanceof MaceKenError && postponements.has(error));
}

/** Nothing is wrong with the input: it keeps its place, and runs when there is room or its key is ready. */
export function mustWait(error: unknown): boolean {
  return isFull(error) || isPostponed(error);
}

export function isDiskError(error: unknown): error is MaceKenError {
  return error instanceof MaceKenError && error.code === "MK_LOG_READ_FAILED";
}

/** Whether the input waits only because its data are on disk, and would have run in a node whose keys never sleep. */
export function waitsForDisk(error: unknown): boolean {
  return error instanceof Unready || (isPostponed(error) && isDiskError((error as MaceKenError).cause));
}
