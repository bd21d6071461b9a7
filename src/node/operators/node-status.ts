/** The answer to the command `status`: a node's figures, and the totals of its parts. */
import { wallMs } from "../../base/timers-node.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { type KeyFigures, keyFigureRules, keyFigures } from "../../observe/state/key-figures.ts";
import { firstValue, minOf, merged } from "../../observe/state/merged.ts";
import type { SpareFigures } from "../../observe/state/metrics.ts";
import type { PartView } from "../../observe/state/missing-parts.ts";
import { isOwnPart, peerReports } from "../../observe/state/peers.ts";
import { countIdempotencyKeys } from "../../turn/sorted/idempotency-counts.ts";
import { isPauseOfLane } from "../../turn/state/node-state.ts";
import type { MissingThread } from "../watching/missing-threads.ts";
import type { MergedNode, PartAnswer, NodeReader } from "./command-row.ts";
import { mergeMismatches, type MismatchReport, mismatchReports } from "./mismatch-reports.ts";
import { UnawaitedCalls } from "./unawaited-calls.ts";
import { countLetters } from "../../turn/sorted/letter-entries.ts";

/** The fields of the answer that code reads; the others are only printed. A stopped node or an older one lacks some. */
export interface NodeStatus extends Partial<PartView>, KeyFigures {
  readonly name?: string;
  readonly part?: number;
  readonly version?: number;
  readonly keyedServices?: number;
  readonly executed?: number;
  readonly durable?: number;
  readonly deadLetters?: number;
  readonly waitingMessages?: number;
  /** The effects that `Throttled` has paused for all keys. Absent if there are none. */
  readonly throttledEffects?: readonly { readonly name: string; readonly until: string }[];
  /** The effects that are paused for all owners. Absent if there are none. An empty name stands for all. */
  readonly pausedEffects?: readonly string[];
  readonly heldBack?: string | null;
  /** Absent if there are none. */
  readonly missingThreads?: readonly MissingThread[];
  /** Absent if there are none. */
  readonly mismatches?: readonly MismatchReport[];
  readonly pid?: number;
  readonly uptimeMs?: number;
  /** Absent until the first search of a large heap has ended. */
  unawaitedCalls?: number;
  parentPid?: number;
  /** Absent unless a spare may follow the log, and null while none is ready. */
  readonly spare?: SpareFigures | null;
  address?: { readonly listen?: unknown };
  key?: string;
  incarnation?: string;
}

/** How long `status` waits for the count. A part that took much longer would be reported as silent. */
const countCallsMs = { part: 500, whole: 4_000 };

/** `countsCalls` adds `unawaitedCalls`, for which the heap may have to be searched. */
export async function statusOf({ kernel, process }: NodeReader, countsCalls = false): Promise<NodeStatus> {
  const timeoutMs = process && countCallsMs[kernel.options.part === undefined ? "whole" : "part"];
  const unawaitedCalls = countsCalls ? await UnawaitedCalls.of(kernel).countNow(timeoutMs) : undefined;
  const mismatches = await mismatchReports(kernel);
  const figures = { ...storedFigures(kernel, unawaitedCalls), ...(mismatches.length === 0 ? {} : { mismatches }) };
  if (process === undefined) return figures;
  return { ...figures, ...peersInTrouble(kernel), ...process.status?.() };
}

export function mergeStatus(
  answers: readonly PartAnswer<NodeStatus>[],
  _args: unknown,
  { name, count }: MergedNode,
): NodeStatus {
  const all = answers.map(({ answer }) => answer);
  const rules = {
    name: () => name,
    version: minOf,
    uptimeMs: minOf,
    pid: firstValue,
    address: firstValue,
    throttledEffects: firstValue,
    mismatches: mergeMismatches,
    ...keyFigureRules,
  };
  const { part: _, missingParts: __, seesOtherVersion: ___, ...totals } = merged<NodeStatus>(all, rules);
  if (all.some(({ unawaitedCalls }) => unawaitedCalls === undefined)) delete totals.unawaitedCalls;
  const ofPart0 = answers.find(({ part }) => part === 0)?.answer;
  // Scripts wait for this field after a start, so it is there only when one parent has all parts.
  const parentPid = ofPart0?.parentPid;
  const hasOneParent = all.length === count && all.every((each) => each.parentPid === parentPid);
  if (parentPid !== undefined && hasOneParent) totals.parentPid = parentPid;
  else delete totals.parentPid;
  // Other nodes know this node by the key, the incarnation and the address of part 0.
  if (ofPart0 === undefined) {
    delete totals.key;
    delete totals.incarnation;
  }
  if (ofPart0?.address === undefined && totals.address !== undefined) {
    const { listen: _, ...others } = totals.address;
    totals.address = others;
  }
  return totals;
}

function storedFigures(kernel: KernelView, unawaitedCalls: number | undefined): object {
  const { state, channels } = kernel;
  const idempotency = countIdempotencyKeys(state);
  const totals = kernel.keys.totals();
  return {
    name: kernel.options.name,
    ...(state.part === undefined ? {} : { part: state.part.index }),
    key: kernel.options.peering.key,
    incarnation: state.incarnation,
    version: state.version,
    executed: kernel.executed,
    durable: kernel.durable,
    services: [...state.services.keys()],
    ...(state.keyed === undefined ? {} : { keyedServices: totals.keys }),
    ...keyFigures(kernel),
    peers:
      state.part === undefined
        ? channels.size
        : [...channels.all()].filter(({ peer }) => !isOwnPart(kernel, peer)).length,
    ...outboxTotals(channels),
    timers: totals.timers,
    waitingCalls: totals.calls,
    suspendedCalls: totals.suspended,
    ...(unawaitedCalls !== undefined && { unawaitedCalls }),
    deferred: state.deferred.size,
    effects: totals.effects,
    ...(state.paused?.size && { pausedEffects: [...state.paused] }),
    ...throttlingOf(kernel),
    idempotencyKeys: idempotency.inMemory + idempotency.onDisk,
    sessions: state.sessions.size,
    deadLetters: countLetters(state),
    counters: { ...kernel.counters },
  };
}

function throttlingOf({ state, clock }: KernelView): Pick<NodeStatus, "throttledEffects"> {
  const now = Math.max(clock.now, wallMs());
  const throttledEffects = [...(state.throttled ?? [])]
    .filter(([key, until]) => !isPauseOfLane(key) && until > now)
    .map(([key, until]) => ({ name: key.slice(1), until: new Date(until).toISOString() }));
  return throttledEffects.length === 0 ? {} : { throttledEffects };
}

/** Number and size of all messages that wait for peers. */
function outboxTotals(channels: KernelView["channels"]): object {
  let waitingMessages = 0;
  let waitingBytes = 0;
  for (const { length, payloadBytes } of channels.outboxes()) {
    waitingMessages += length;
    waitingBytes += payloadBytes;
  }
  return { waitingMessages, waitingBytes };
}

/**
 * Names of the peers that are unreachable or refused, and of those with so many waiting messages that requests which
 * would send to them are refused.
 */
function peersInTrouble(kernel: KernelView): object {
  const named = { unreachable: [] as string[], refused: [] as string[] };
  for (const { name, state } of peerReports(kernel, true))
    if (state === "unreachable" || state === "refused") named[state].push(name);
  const full = Array.from(kernel.outboxes.crowded, ({ peer }) => peer);
  return { unreachablePeers: named.unreachable, refusedPeers: named.refused, fullOutboxes: full };
}
