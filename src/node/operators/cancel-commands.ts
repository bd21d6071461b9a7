/**
 * Cancels many calls or timers, each in a system turn of its own, and goes on past those that have ended. A request
 * takes as many of its IDs as fit into its time, and its sender asks again for the rest.
 */
import { performance } from "node:perf_hooks";
import { pending } from "../../async/durable-promise.ts";
import { MaceKenError } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import { idOf } from "../../heap/objects/mark.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { type CallOfKey, callIdSeparator, findCallById } from "../../observe/state/key-reports.ts";
import { presentWaits } from "../../observe/state/waits.ts";
import { type WorkFilter, WorkMatcher } from "../../observe/state/work-filter.ts";
import { keyToWake } from "../../turn/running/upkeep-messages.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { nameOfService } from "../../turn/state/service-table.ts";
import { type WaitingCall, waitingCallsByStep } from "../../turn/state/waiting-calls.ts";
import { serviceOfCall } from "../../turn/work/key-of-work.ts";
import { inBatches, inSlices } from "../process/slices.ts";
import { type Check, naturalNumber, type NodeWriter, text } from "./command-row.ts";
import { type EntryId, filterBy } from "./listing.ts";

export interface CancelAnswer<Result = boolean> {
  /** For each of the first IDs of the request: whether it was cancelled, and had not ended before. */
  readonly results: readonly Result[];
  /** The messages that the cancelled calls waited for, such as `billing/till.charge`. Absent for timers. */
  readonly leftRunning?: readonly string[];
}

export const callId: Check<EntryId> = { accepts: (value) => naturalNumber.accepts(value) || text.accepts(value) };
export const callFilter = filterBy("service", "method", "olderThanMs");

export const answerAfterMs = 2_000;
const batches = { goalMs: 100, maxCount: 128 };
const pollMs = 5;

/** A call that no longer matches the filter has gone on since it was listed, and is left alone. */
export async function cancelCalls(
  node: NodeWriter,
  ids: readonly EntryId[],
  filter?: WorkFilter,
): Promise<CancelAnswer> {
  const leftRunning = new Set<string>();
  const answer = await forEachCall(node, ids, filter, async (call, id) => {
    if ("key" in call) {
      addMessagesOf(call.waiting, call.key.state, leftRunning);
      await node.operate({ kind: "cancelCallOfKey", name: call.key.name, token: call.token });
      return true;
    }
    let isFound = false;
    const find = (): WaitingCall | undefined => {
      const waiting = call.find();
      // The turn runs again if the call's clean-up fails.
      isFound ||= waiting !== undefined;
      if (waiting !== undefined) addMessagesOf(waiting, node.kernel.state, leftRunning);
      return waiting;
    };
    await node.operate({ kind: "cancelCall", id: id as number, find });
    return isFound;
  });
  return { ...answer, leftRunning: [...leftRunning] };
}

/** The result is false for a call that has ended. An awake call may yet go on, so the turn that acts on it has to `find` it. */
export async function forEachCall<Result>(
  node: NodeWriter,
  ids: readonly EntryId[],
  filter: WorkFilter | undefined,
  act: (call: CallOfKey | { find(): WaitingCall | undefined }, id: EntryId) => Promise<Result>,
): Promise<CancelAnswer<Result | false>> {
  const { state, keys } = node.kernel;
  const matcher = new WorkMatcher(node.kernel, filter);
  const awake = await findAwakeCalls(state, new Set(ids.filter((id) => typeof id === "number")));
  return cancelEach(node, ids, async (id) => {
    if (typeof id === "string") {
      const found = findCallById(keys, id);
      return found !== undefined && matcher.matchesCall(found.waiting, found.key.state) && act(found, id);
    }
    const waiting = awake.get(id);
    const find = (): WaitingCall | undefined =>
      stillWaits(state, waiting!) && matcher.matchesCall(waiting!, state) ? waiting : undefined;
    return waiting !== undefined && act({ find }, id);
  });
}

/** A message that was refused is not under way, and is not sent again after the cancellation. */
function addMessagesOf(waiting: WaitingCall, state: NodeState, messages: Set<string>): void {
  for (const { kind, id } of presentWaits(waiting, state)) {
    const reply = kind === "call" ? state.calls.get(id) : undefined;
    if (reply !== undefined) messages.add(reply.what);
  }
}

export function noSuchCall(id: EntryId): MaceKenError {
  return new MaceKenError("MK_USAGE", `there is no suspended call ${id}`, {
    remedy:
      "`maceken calls ls DIR` lists the calls; one that has ended is no longer there. " +
      "A call gets another ID when its key falls asleep.",
  });
}

/** One search serves all IDs of a request, because it costs as much as the heap is large. */
async function findAwakeCalls(state: NodeState, ids: ReadonlySet<number>): Promise<Map<number, WaitingCall>> {
  const found = new Map<number, WaitingCall>();
  await inSlices(waitingCallsByStep(state), (waiting) => {
    if (waiting !== undefined && ids.has(idOf(waiting.promise))) found.set(idOf(waiting.promise), waiting);
    return found.size < ids.size;
  });
  return found;
}

/** False if the call has ended since it was found, or if its key has left the heap. */
function stillWaits(state: NodeState, { promise }: WaitingCall): boolean {
  if (promise.state !== pending) return false;
  const key = state.keyed && serviceOfCall(state, promise);
  return key === undefined || nameOfService(state, key) !== undefined || state.ended?.has(key) === true;
}

/** Each ID is `NAME@NUMBER`, with the stored name of the timer's service. */
export function cancelTimers(node: NodeWriter, ids: readonly string[]): Promise<CancelAnswer> {
  return cancelEach(node, ids, async (idInKey) => {
    const [name = "", id] = idInKey.split(callIdSeparator);
    let isFound = false;
    await node.operate({ kind: "cancelTimer", name, id: Number(id), onFound: () => (isFound = true) });
    return isFound;
  });
}

async function cancelEach<Id, Result>(
  { kernel, isStopped }: NodeWriter,
  ids: readonly Id[],
  cancel: (id: Id) => Promise<Result>,
): Promise<CancelAnswer<Result>> {
  const results: Result[] = [];
  const endMs = performance.now() + answerAfterMs;
  await inBatches(ids, batches, async (batch) => {
    const firstId = kernel.lastId + 1;
    results.push(...(await Promise.all(batch.map(cancel))));
    const { lastId } = kernel;
    while (!isStopped && performance.now() < endMs && isBehind(kernel, firstId, lastId)) await delay(pollMs);
    return performance.now() < endMs;
  });
  return { results };
}

/**
 * System turns do not wait for room. So the next batch waits for the sweep, and for the messages with these IDs that
 * wake keys.
 */
function isBehind({ state, sleep }: KernelView, firstId: number, lastId: number): boolean {
  for (let id = lastId; id >= firstId; id--) {
    const message = state.local.get(id);
    if (message !== undefined && "request" in message && keyToWake(message.request) !== undefined) return true;
  }
  return sleep?.sweeper.needsSweep(false) === true;
}
