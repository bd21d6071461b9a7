/**
 * Dead letters for an operator: describes them, and retries or drops some of them, those of a peer or an owner,
 * or all. Each letter is handled in its own system turn and counts as done when that is durable; many share a sync. The
 * kernel decides what a letter contains and whether it can run again.
 */
import { performance } from "node:perf_hooks";
import { attempt, callsIn, callsOf, firstLine, MaceKenError } from "../../base/error.ts";
import { isPathName } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { formatValueList } from "../../observe/format/print-view.ts";
import { programFrames } from "../../observe/format/program-frames.ts";
import { describePayload } from "../../observe/state/describe-payload.ts";
import { type ContainerView, defaultBounds, viewOf, type View, type ViewBounds } from "../../observe/format/view.ts";
import { errorIdOf } from "../../turn/state/dead-letters.ts";
import type { DeadLetter } from "../../turn/state/node-state.ts";
import { readPayload } from "../../turn/state/payload.ts";
import { callsAbove } from "../../turn/state/suspended-call.ts";
import { type CheckedArgs, flag, listOf, naturalNumber, type NodeWriter, optional, text } from "./command-row.ts";
import { inBatches, inSlices } from "../process/slices.ts";
import { nameOfLetter } from "../../turn/work/key-of-work.ts";
import { chooseByOwner } from "./effect-commands.ts";
import { canRetry, isHeldLetter, jobOf, summarizeLetter } from "../../turn/work/letter-view.ts";
import { WorkMatcher } from "../../observe/state/work-filter.ts";
import { delay } from "../../base/timers-node.ts";
import { stubCounts } from "../../turn/sorted/letter-entries.ts";
import { mismatchOf, readLetter } from "../../turn/state/letter-inputs.ts";
import { filterBy } from "./listing.ts";

export interface DeadLetterReport {
  readonly id: number;
  readonly at: string;
  /** `bank.open`; `auction/lot.bid` for a message that is not known to have reached its peer. */
  readonly what: string;
  /** The function and the key of a call that nobody waits for, if `what` lacks one of them. */
  readonly job?: string;
  /** The stored name of its key, if that is of a kind. */
  readonly service?: string;
  /** What its handler was called with, shortened: `"anna", { sum: 3 }`. Absent if that is not known. */
  readonly args?: string;
  /** The node that sent the message, should have received it, or was asked. */
  readonly peer?: string;
  readonly error: string;
  /** The error's `code`, if it has one. */
  readonly code?: string;
  /** The ID that an outside caller has got in place of the error's text. Absent unless a call is held or a caller was told. */
  readonly errorId?: string;
  /** Where the error was thrown: the program's lines of its stack. */
  readonly stack?: readonly string[];
  readonly attempts: number;
  /**
   * "told": the caller got an error, and nothing more when the letter is retried. "waits": it gets the answer when the
   * letter is retried, or an error when it is dropped. Absent if there is no caller.
   */
  readonly caller?: "told" | "waits";
  /** False if it can only be dropped, such as a message to a peer that was lost or restored. */
  readonly canRetry?: boolean;
  /** Its call was held, and has been cancelled since. */
  readonly isCancelled?: true;
  /** The earliest time at which a running node retries the letter by itself. Absent if it does not. */
  readonly retryAt?: string;
  readonly input: View;
}

/**
 * Which letters to retry or drop: those in `ids`, all, or all of a peer or an owner. `upTo` leaves out letters that were added
 * after the first of several requests.
 */
export const letterArguments = {
  ids: optional(listOf(naturalNumber)),
  all: flag,
  peer: optional(text),
  /** As an operator types it: `orgs/acme`. */
  owner: optional(text),
  upTo: optional(naturalNumber),
  /** Leaves out the letters that earlier requests have handled. A call that is refused again gets its old number. */
  after: optional(naturalNumber),
  /** Narrows the choice. */
  filter: filterBy("service", "method", "code"),
  /** An ID in `ids` whose letter is gone is no error. One that the node has never given out is a mistake, and stays one. */
  skipsMissing: flag,
};

export type LetterChoice = CheckedArgs<typeof letterArguments>;

export interface DeadAnswer {
  readonly done: number;
  /** Number of those letters whose caller has got an error, and gets no second answer when they run again. Absent if 0. */
  readonly told?: number;
  /** Number of requested letters that cannot run, because this node has no handler for them. */
  readonly cannotRun: number;
  /** More letters are left than one request handles: ask again with `upTo`. */
  readonly more: boolean;
  readonly upTo: number;
  /** The chosen letters that were gone when their turn came. Absent if there are none. */
  readonly missing?: readonly number[];
  /** Given with `more`: the last letter that was handled, and how many of the chosen ones are left. */
  readonly after?: number;
  readonly left?: number;
}

/** A request for all letters is answered after this time, long before its caller's timeout. */
const answerAfterMs = 2_000;
const recallPollMs = 200;
/** Other system turns, such as those of a sweep, wait behind a batch. */
const batches = { goalMs: 100, maxCount: 256 };

/**
 * The IDs of the chosen letters, without repetitions. Yields undefined for each other letter, for a caller that scans in slices. Of the stubs that
 * one message has on disk, it chooses the first `maxOnDisk` behind `after`.
 * Errors: MK_USAGE for an ID in `ids` that does not exist, and for a text that names no owner.
 */
export function* letterIds(
  kernel: KernelView,
  { ids, peer, owner, filter, after, skipsMissing }: LetterChoice,
  maxOnDisk = Infinity,
): Iterable<number | undefined> {
  const { state, keys, lastId } = kernel;
  const named = ids && new Map(ids.map((id) => [id, keys.findLetter(id)]));
  const wrong = ids?.find((id) => named!.get(id) === undefined && (!skipsMissing || id > lastId));
  if (wrong !== undefined) throw noSuchLetter(wrong);
  const chosen = owner === undefined ? undefined : chooseByOwner(kernel, owner);
  const matcher = new WorkMatcher(kernel, filter);
  const isChosen = (letter: DeadLetter): boolean =>
    (peer === undefined || isOfPeer(letter, peer)) &&
    chosen?.has(nameOfLetter(letter) ?? "") !== false &&
    matcher.matchesLetter(letter, state);
  for (const [id, letter] of named ?? state.dead) yield letter && isChosen(letter) ? id : undefined;
  for (const [tag] of named ? [] : stubCounts(state)) {
    let count = 0;
    for (const stub of keys.stubsOnDisk([tag], after)) {
      if (isChosen(stub)) count++;
      if (count > maxOnDisk) break;
      yield isChosen(stub) ? stub.input.id : undefined;
    }
  }
}

function isOfPeer(letter: DeadLetter, name: string): boolean {
  const { peer, asked = mismatchOf(letter)?.to } = summarizeLetter(letter);
  return peer === name || asked?.startsWith(`${name}/`) === true;
}

/** With `whole`, the arguments of the message are not shortened unless they are very large. */
export function deadLetterReport(id: number, kernel: KernelView, whole = false): DeadLetterReport | undefined {
  const letter = kernel.keys.findLetter(id);
  if (letter === undefined) return undefined;
  const retryAt = kernel.resends.retryAt(id);
  const sort = sortOfLetter(kernel, letter);
  return {
    ...describeLetter(id, kernel.keys.readLetter(letter).letter, whole),
    canRetry: sort === "failed",
    ...(sort === "cancelled" && { isCancelled: true }),
    ...(retryAt === undefined ? {} : { retryAt: new Date(retryAt).toISOString() }),
  };
}

/** Only a letter that has "failed" can be retried. A "lost" one lacks its code, or may have reached its peer. */
export type LetterSort = "failed" | "cancelled" | "ended" | "lost";

/** Also for a letter whose key sleeps. If that key cannot be read, the retry reports it. */
export function sortOfLetter({ keys }: KernelView, stored: DeadLetter): LetterSort {
  const { letter, state } = keys.readLetter(stored);
  if (state === undefined || canRetry(state, letter)) return "failed";
  const { kind } = readLetter(letter);
  return kind === "endedCall" ? "ended" : kind === "heldCall" && !isHeldLetter(letter) ? "cancelled" : "lost";
}

/**
 * Errors: MK_USAGE for a letter in `ids` that does not exist or cannot run; then nothing is done. Also rejects with the
 * errors of `operate`.
 */
export async function operateOnLetters(
  { kernel, operate }: NodeWriter,
  action: "retry" | "drop",
  request: LetterChoice,
): Promise<DeadAnswer> {
  const isRetry = action === "retry";
  if (!isRetry) await recallTries({ kernel, operate });
  const hasIds = request.ids !== undefined;
  const upTo = request.upTo ?? kernel.lastId;
  let after = request.after ?? -1;
  const found = new Set<number>();
  // The check may need a read of the letter's sleeping key.
  const isPossible = (letter: DeadLetter): boolean => !isRetry || sortOfLetter(kernel, letter) === "failed";
  await inSlices(letterIds(kernel, request), (id) => {
    if (id === undefined) return;
    const letter = hasIds ? kernel.keys.findLetter(id) : undefined;
    if (letter !== undefined && !isPossible(letter)) throw cannotRetry(id, letter);
    if (hasIds || (id > after && id <= upTo)) found.add(id);
  });
  const chosen = [...found];
  if (!hasIds) chosen.sort((a, b) => a - b);
  const counts = { done: 0, told: 0, cannotRun: 0 };
  const missing = request.ids?.filter((id) => !found.has(id)) ?? [];
  const operateOn = async (id: number): Promise<void> => {
    const letter = kernel.keys.findLetter(id);
    if (letter === undefined) missing.push(id);
    else if (!hasIds && !isPossible(letter)) counts.cannotRun++;
    else {
      counts.done++;
      if (summarizeLetter(letter).caller === "told") counts.told++;
      await operate({ kind: isRetry ? "retryDeadLetter" : "dropDeadLetter", id });
    }
  };
  const endMs = performance.now() + answerAfterMs;
  const isComplete = await inBatches(chosen, batches, async (batch) => {
    await Promise.all(batch.map(operateOn));
    after = batch.at(-1)!;
    return hasIds || counts.done === 0 || performance.now() < endMs;
  });
  const { done, told, cannotRun } = counts;
  return {
    done,
    ...(told === 0 ? {} : { told }),
    cannotRun,
    more: !isComplete,
    upTo,
    ...(missing.length > 0 && { missing }),
    ...(!isComplete && { after, left: chosen.length - done - cannotRun - missing.length }),
  };
}

/** The letter of a refused call is not in the table during a try. This pauses the tries, and waits for those under way. */
async function recallTries({ kernel: { resends }, operate }: Pick<NodeWriter, "kernel" | "operate">): Promise<void> {
  while (resends.isActive) {
    await operate({ kind: "pauseResends" });
    if (resends.triesUnderWay === 0) return;
    await delay(recallPollMs);
  }
}

export function noSuchLetter(id: number | string): MaceKenError {
  return new MaceKenError("MK_USAGE", `there is no dead letter ${id}`, {
    remedy:
      "`maceken dead ls DIR` shows the letters and their IDs; one that ran again or was dropped is no longer there.",
  });
}

function cannotRetry(id: number, letter: DeadLetter): MaceKenError {
  const { undelivered, isFinal } = summarizeLetter(letter);
  const refusal = (why: string, remedy: string): MaceKenError =>
    new MaceKenError("MK_USAGE", `dead letter ${id} cannot run again: ${why}`, { remedy });
  if (undelivered !== undefined)
    return refusal(
      "its peer may have handled it already",
      "Look whether the peer has what `maceken dead ls DIR ID` shows, and repeat the work if not. Then `dead drop` deletes the letter.",
    );
  if (isFinal === true)
    return refusal(
      "its caller relies on it never running",
      "It is a step of a saga, or another final call. Let the caller start again; `dead drop` deletes the letter.",
    );
  return refusal(
    "this node has no handler for it, or no code in which it could go on, or the call was cancelled",
    "See `maceken dead ls DIR ID`; `dead drop` deletes it.",
  );
}

/** The report without `canRetry`, for which a sleeping key would have to be read. */
export function describeLetter(id: number, letter: DeadLetter, whole: boolean): DeadLetterReport {
  const { at, input, error, attempts } = letter;
  const { what = input.kind, peer, caller, args, outcome, context, promise } = summarizeLetter(letter);
  const isAlone = caller === "waits" && promise && callsAbove(promise).every(({ origin }) => origin === null);
  const report = {
    id,
    at: new Date(at).toISOString(),
    ...(peer === undefined ? {} : { peer }),
    attempts,
    ...(letter.code !== undefined && { code: letter.code }),
    ...(caller !== undefined && { ...(!isAlone && { caller }), errorId: errorIdOf(id, at) }),
  };
  if (input.kind === "undelivered") {
    const { kind, node, payload } = input;
    const { service, method, text: described } = describePayload(payload);
    const message = { kind, node, ...fieldsOfPayload(payload) };
    return {
      ...report,
      what: service === undefined ? `to ${node}: ${described}` : `${node}/${service}.${method}`,
      ...argumentsOf(message.args),
      error: `${firstLine(error)}: not known to have reached ${node}`,
      input: inputView(message, whole),
    };
  }
  const stack = callsOf(`\n${programFrames(callsIn(error))}`);
  const job = jobOf(letter);
  const service = nameOfLetter(letter) ?? "";
  return {
    ...report,
    what,
    ...(job === undefined ? {} : { job }),
    ...(isPathName(service) && { service }),
    ...argumentsOf(context === undefined ? args : [outcome, ...context]),
    error: firstLine(error),
    ...(stack.length === 0 ? {} : { stack }),
    input: inputView(input, whole),
  };
}

function argumentsOf(args: readonly unknown[] | undefined): { readonly args?: string } {
  return args === undefined ? {} : { args: formatValueList(args) };
}

const wholeBounds: ViewBounds = { depth: 20, items: 1_000, stringUnits: 100_000, total: 10_000 };
/** The fields of an input that hold what a message brought. */
const brought: ReadonlySet<string> = new Set(["args", "outcome", "context"]);

/** Leaves out the promise of a held call, because `waited` says the same in the program's terms. */
function inputView({ promise, ...input }: { readonly kind: string; readonly promise?: object }, whole: boolean): View {
  const view = viewOf(input, { ...defaultBounds, isLive: promise !== undefined, longList: 100 }) as ContainerView;
  // A timer's arguments may lead to all of the program's state.
  if (!whole || input.kind === "timer") return view;
  const fields = view.fields!.map(([name, short]): [string, View] => [
    name,
    brought.has(name) ? viewOf(Reflect.get(input, name), wholeBounds, `(this).${name}`) : short,
  ]);
  return { ...view, fields };
}

/** The fields of the decoded message, or its bytes if it cannot be read. */
function fieldsOfPayload(payload: Uint8Array): Readonly<Record<string, unknown> & { args?: readonly unknown[] }> {
  const message = attempt(() => readPayload(payload));
  switch (message?.kind) {
    case undefined:
      return { payload };
    case "request":
      return { service: message.service, method: message.method, args: message.args };
    case "outcome":
      return { answerOfCall: message.call, outcome: message.outcome };
    case "failure":
      return { failed: message.what, error: message.error };
  }
}
