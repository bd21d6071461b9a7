/**
 * What an operator should know of a node and do about it, the worst first: requests that are refused, a full disk,
 * peers that are away, slow handlers, effects that fail, dead letters, calls that are stuck. Tables are scanned in
 * short time slices, so that turns run in between. Where only some troubles of a kind are named, the rest are counted.
 */
import { statfsSync } from "node:fs";
import { type DurablePromise, pending } from "../../async/durable-promise.ts";
import { attempt, firstLine, MaceKenError, unlessThrown } from "../../base/error.ts";
import { splitHandler } from "../../base/service-key.ts";
import { span } from "../../base/span.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { ArchiveProgress } from "../../log/disk/kept-for-archive.ts";
import type { DriverFigures } from "../../observe/state/metrics.ts";
import { isOwnPart } from "../../observe/state/peers.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import { namedKey } from "../../observe/key-table.ts";
import { formatNames } from "../../observe/format/format-names.ts";
import { waitText } from "../../observe/format/phrase.ts";
import { suspendedCallReport } from "../../observe/state/suspended.ts";
import { oldestWaitAt, presentWaits } from "../../observe/state/waits.ts";
import { sharingRemedy } from "../../keys/sleep/falling-asleep.ts";
import { jobsAbove, type WaitingCall } from "../../turn/state/waiting-calls.ts";
import { firstKeys } from "../../keys/view/key-view.ts";
import type { Attention } from "./dashboard-data.ts";
import { absentServiceOf, isRetriedByNode } from "../../turn/work/letter-view.ts";
import { adviceIfFailing, adviceIfSlow } from "../watching/own-handlers.ts";
import { handlerLabelOf } from "../watching/service-labels.ts";
import { type FailingHandlers, maxFailing, type TurnStopwatch, type SlowTurn } from "../watching/turn-stopwatch.ts";
import { pausesOf } from "../../observe/state/effects.ts";
import { inSlices } from "../process/slices.ts";
import { formatStuck } from "../../observe/format/sleep-lines.ts";
import { hasSleepFigures, sleepFigures } from "../../observe/state/sleep-figures.ts";
import type { DeadLetter, NodeState } from "../../turn/state/node-state.ts";
import { type LetterSort, sortOfLetter } from "./dead-letters.ts";
import { resumeCommand, type OperatorPause } from "../../observe/format/pauses.ts";
import { mismatchNotice, mismatchReports } from "./mismatch-reports.ts";
import { framesBelow, titleOfFrame } from "../../async/suspended-calls.ts";

export interface Watched {
  readonly kernel: KernelView;
  /** Why requests are refused. */
  refuses(): string | undefined;
  readonly watch: Pick<TurnStopwatch, "lately" | "failing">;
  figures(): Pick<DriverFigures, "log">;
  /** The data directory; undefined for a node without a log. */
  readonly directory: string | undefined;
}

/** The number of troubles of one kind that are named one by one. */
const maxOfKind = 3;
const slowForMs = 10 * 60_000;
/** A call that has waited this long for an answer is reported as stuck. */
const stuckAfterMs = 30_000;
const maxCalls = 20_000;
const maxSleepingCalls = 20;
const maxArchiveLagMs = 60_000;
/** The disk is reported as slow when more turns than this wait for it. */
const maxUnsyncedTurns = 1_000;
/** With less free space, the log soon finds no room for its next segments. */
const minFreeBytes = 100 * 2 ** 20;

export async function attentionOf(watched: Watched, nowMs: number): Promise<Attention[]> {
  const { kernel, refuses, watch, directory } = watched;
  const found: Attention[] = [];
  const why = refuses();
  if (why !== undefined)
    found.push({
      level: "bad",
      what: "Requests are refused",
      why,
      remedy: "Nothing is lost. The node accepts requests again by itself as soon as the cause is gone.",
    });
  const freeBytes = directory === undefined ? Infinity : freeBytesOf(directory);
  if (directory !== undefined)
    found.push(...shortDisk(freeBytes, watched.figures().log?.snapshotBytes ?? 0, directory));
  if (hasSleepFigures(kernel)) found.push(...sleepTroubles(kernel, freeBytes));
  const behind = kernel.executed - kernel.durable;
  if (behind > maxUnsyncedTurns)
    found.push({
      level: "bad",
      what: "The disk is slow",
      why: `${behind} turns wait to be written`,
      remedy: "Look for another program that keeps this disk busy.",
    });
  found.push(...lateArchive(watched.figures().log?.archive, nowMs));
  found.push(...(await awayPeers(kernel)));
  found.push(...(await mismatchReports(kernel)).slice(0, 2 * maxOfKind).map(mismatchNotice));
  found.push(...failingHandlers(kernel, watch.failing, nowMs));
  found.push(...slowHandlers(kernel, watch.lately, nowMs));
  found.push(...(await failingEffects(kernel)));
  found.push(...pausedEffects(kernel));
  found.push(...failedLists(kernel));
  found.push(...(await deadLetters(kernel)));
  // A stuck call is usually the consequence of one of the troubles above.
  found.push(...(await stuckCalls(kernel, nowMs)));
  const { untrackedWrites } = kernel.counters;
  if (untrackedWrites > 0)
    found.push({
      level: "bad",
      what: "Changes were lost",
      why: `${untrackedWrites} objects were changed in a way that MaceKen cannot see: maceken explain MK_HEAP_UNTRACKED_WRITE`,
    });
  return found.sort((a, b) => Number(b.level === "bad") - Number(a.level === "bad"));
}

/** The overview is polled, and must not read the sleeping keys of letters each time. */
const sortsAsleep = new WeakMap<DeadLetter, LetterSort>();

const letterNotices: Readonly<Record<LetterSort, readonly [title: string, why: string, remedy: string]>> = {
  failed: [
    "",
    "messages that failed at every try. Callers may wait for them",
    "Repair what their errors name, and then retry them.",
  ],
  cancelled: [
    " whose call was cancelled",
    "calls that were held after a failure, and then cancelled",
    "Nothing waits for them any more, so drop them.",
  ],
  ended: [
    " whose call has ended",
    "calls that an error has ended, and that cannot run again",
    "Repair what their errors name, finish their work if it is still wanted, and then drop them.",
  ],
  lost: [
    " that cannot run again",
    "messages that a peer may have missed because of a restore or lost data, or whose code is gone",
    "See whether their work was done, repeat it if not, and then drop them.",
  ],
};

async function deadLetters(kernel: KernelView): Promise<Attention[]> {
  const { state } = kernel;
  const counts = { failed: 0, cancelled: 0, ended: 0, lost: 0 };
  await inSlices(state.dead.values(), (letter) => {
    if (isRetriedByNode(state, letter)) return;
    const sortOf = (): LetterSort => sortOfLetter(kernel, letter);
    counts[absentServiceOf(state, letter) === undefined ? sortOf() : sortsAsleep.getOrInsertComputed(letter, sortOf)]++;
  });
  return Object.entries(letterNotices).flatMap(([sort, [title, why, remedy]]) => {
    const count = counts[sort as LetterSort];
    const what = `${count} dead ${count === 1 ? "letter" : "letters"}${title}`;
    return count === 0 ? [] : { level: "warn", what, why, remedy, see: "dead" };
  });
}

function freeBytesOf(directory: string): number {
  // Not every file system reports its free space.
  const space = attempt(() => statfsSync(directory));
  return space === undefined ? Infinity : space.bavail * space.bsize;
}

/** A log has segments in reserve, so requests may be accepted for minutes after the disk has become full. */
export function shortDisk(freeBytes: number, snapshotBytes: number, directory: string): Attention[] {
  if (freeBytes >= minFreeBytes + snapshotBytes) return [];
  const isFull = freeBytes < 2 ** 20;
  return [
    {
      level: isFull ? "bad" : "warn",
      what: isFull ? "The disk is full" : "The disk is almost full",
      why: `${readableBytes(freeBytes)} are free for ${directory}`,
      remedy:
        "Delete other files on this disk, or make it larger. Never delete files of the node. It needs no restart.",
    },
  ];
}

const sortedTroubles: Readonly<Record<"read" | "sweep" | "merge", Pick<Attention, "level" | "what">>> = {
  read: { level: "bad", what: "Sorted files could not be read" },
  sweep: { level: "bad", what: "Data cannot move to disk" },
  merge: { level: "warn", what: "Sorted files cannot be merged" },
};

export function sleepTroubles(kernel: KernelView, freeBytes: number): Attention[] {
  const { stuck = [], bytes, peakBytes, upgradeFailed } = sleepFigures(kernel);
  const found = Array.from(
    kernel.keys.asleep.failures.last,
    ([work, { message, remedy }]): Attention => ({ ...sortedTroubles[work], why: message, remedy }),
  );
  for (const { message, remedy } of kernel.keys.damage.inFiles())
    found.push({ level: "bad", what: "A sorted file is damaged", why: message, remedy });
  const isShort = kernel.memory.verdict.shortage !== undefined;
  // The other reasons pass by themselves.
  const lasting = stuck.filter(({ reason }) => isShort || reason === "shared");
  if (lasting.length > 0)
    found.push({
      level: isShort ? "bad" : "warn",
      what: isShort ? "Keys cannot sleep, and memory is short" : "Keys cannot sleep",
      why: formatNames(lasting.map(formatStuck).join("; ")),
      remedy: lasting.some(({ reason }) => reason === "shared")
        ? sharingRemedy
        : "Let the work of these keys finish, or give the node more memory.",
    });
  if (upgradeFailed > 0)
    found.push({
      level: "warn",
      what: "Sleeping keys could not be upgraded",
      why: `the upgrade has failed for ${upgradeFailed} of them`,
      remedy: "`maceken upgrade --dry-run` names the keys and their errors. The next start tries again.",
    });
  if (freeBytes < peakBytes - bytes)
    found.push({
      level: "warn",
      what: "The disk has no room for a merge",
      why: `the sorted files may need ${readableBytes(peakBytes - bytes)} more, and ${readableBytes(freeBytes)} are free`,
      remedy: "Delete other files on this disk, or make it larger. Until then, replaced data keep their space.",
    });
  return found;
}

/** Turns usually reach the archive within some seconds. */
export function lateArchive(archive: ArchiveProgress | undefined, nowMs: number): Attention[] {
  const { waitingSinceMs = null, trouble = null, uncleaned = null, damage = null, turn = 0 } = archive ?? {};
  const since = waitingSinceMs === null ? {} : { sinceMs: waitingSinceMs };
  const found: Attention[] = [];
  if (trouble !== null)
    found.push({
      level: "bad",
      what: "The archive is not written",
      why: `it has no turn after ${turn}: ${trouble}`,
      remedy:
        "Correct what the error names; the archive then catches up by itself. If this takes too long, it gets a gap.",
      ...since,
    });
  else if (waitingSinceMs !== null && nowMs - waitingSinceMs >= maxArchiveLagMs)
    found.push({
      level: "warn",
      what: "The archive is behind",
      why: `it has no turn after ${turn}: it is slower than the log grows`,
      remedy: "The node goes on, and the archive catches up by itself. If this lasts too long, it gets a gap.",
      ...since,
    });
  if (damage !== null)
    found.push({
      level: "bad",
      what: "The archive is damaged",
      why: damage,
      remedy:
        "`maceken archive --verify` lists what is damaged, and `maceken explain MK_ARCHIVE_DAMAGED` says what to do.",
    });
  if (uncleaned !== null)
    found.push({
      level: "warn",
      what: "Old turns stay in the archive",
      why: uncleaned,
      remedy:
        "Repair any damage. Otherwise allow the node to delete objects, or make --keep-archive longer than the store locks them.",
    });
  return found;
}

/** Reports peers that are refused, unreachable or listed, or for which messages wait. Other peers may come and go. */
async function awayPeers(kernel: KernelView): Promise<Attention[]> {
  const found: Attention[] = [];
  let more = 0;
  const checkPeer = (peer: string): void => {
    const reach = kernel.peers.reachOf(peer);
    const waiting = kernel.channels.get(peer)?.outbox.length ?? 0;
    const isListed = kernel.options.peering.listed.has(peer);
    if (reach.state === "connected" || reach.state === "resting") return;
    // The page of the whole node reports its own parts, with the cause (merge-dashboards.ts).
    if (reach.state !== "refused" && isOwnPart(kernel, peer)) return;
    if (reach.state === "away" && waiting === 0 && !isListed) return;
    if (found.length === maxOfKind) {
      more++;
      return;
    }
    const messages = waiting === 0 ? "" : `; ${waiting} ${waiting === 1 ? "message waits" : "messages wait"} for it`;
    if (reach.state === "refused") {
      const remedy = `"maceken explain ${reach.code}" says what to do.`;
      found.push({ level: "bad", what: `${peer} is refused`, why: `${reach.code}${messages}`, remedy, see: "peers" });
      return;
    }
    const isDialled = reach.state === "unreachable";
    const check = isDialled ? "its address and the network" : "that it has this node's address";
    found.push({
      level: "bad",
      what: `${peer} is away`,
      why: `${isDialled ? `it cannot be reached: ${reach.reason}` : "it has to connect and has not"}${messages}`,
      remedy: `Start ${peer} if it does not run; otherwise check ${check}. Messages are kept, and delivered when it is back.`,
      ...(isDialled ? { sinceMs: reach.sinceMs } : {}),
      see: "peers",
    });
  };
  await inSlices(peerNames(kernel), checkPeer);
  for (const { peer } of kernel.outboxes.crowded) {
    if (found.length === 2 * maxOfKind) break;
    found.push({
      level: "bad",
      what: `Too many messages wait for ${peer}`,
      why: "requests that send to it are refused",
      remedy: "Look at that node's page: it is away, or slower than this one.",
      see: "peers",
      next: peer,
    });
  }
  if (more > 0)
    found.push({ level: "bad", what: `${more} more peers are away`, why: "the list has them all", see: "peers" });
  return found;
}

/** All peers: those that the node has met, and those that it was told of. */
export function* peerNames({ channels, options: { peering } }: KernelView): Iterable<string> {
  for (const { peer } of channels.all()) yield peer;
  for (const peer of new Set([...peering.listed, ...peering.dials])) if (channels.get(peer) === undefined) yield peer;
}

function failingHandlers({ keys: { kinds } }: KernelView, failing: FailingHandlers, nowMs: number): Attention[] {
  const all = failing.lately(nowMs);
  const found = all.slice(0, maxOfKind).map(({ group, handlers, count, sinceMs, lastMs, error }): Attention => {
    const keyCount = `${handlers.length === maxFailing ? "at least " : ""}${handlers.length}`;
    const keys = handlers
      .slice(0, 5)
      .map((handler) => namedKey(kinds, handler.split(" of ")[1] ?? splitHandler(handler).service).path);
    const times = count === 1 ? "once" : `${count} times in ${span(lastMs - sinceMs)}`;
    return {
      level: "warn",
      what: keys.length === 1 ? `${handlers[0]} fails` : `${group} fails in ${keyCount} keys`,
      why: `${firstLine(error)}; ${times}, last ${span(nowMs - lastMs)} ago${keys.length === 1 ? "" : `, in keys such as ${keys.join(", ")}`}`,
      remedy:
        adviceIfFailing(handlers[0]!) ??
        "Its changes were undone. The node's notes have the stack; repair the data, or the code in a new version. Then retry its dead letters.",
    };
  });
  const more = all.length - found.length;
  if (more > 0)
    found.push({
      level: "warn",
      what: more === 1 ? "1 more handler fails" : `${more} more handlers fail`,
      why: "the node's notes name them",
    });
  return found;
}

/** The handlers with one label get one notice, which has the name of their slowest turn. */
function slowHandlers(kernel: KernelView, slowTurns: readonly SlowTurn[], nowMs: number): Attention[] {
  const slow = new Map<string, SlowTurn & { count: number }>();
  for (const turn of slowTurns) {
    if (turn.atMs < nowMs - slowForMs) continue;
    const group = handlerLabelOf(kernel.options.app, turn.handler);
    const known = slow.get(group);
    const slowest = known === undefined || turn.ms > known.ms ? turn : known;
    slow.set(group, { ...slowest, count: (known?.count ?? 0) + 1, atMs: turn.atMs });
  }
  return [...slow.values()]
    .sort((a, b) => b.ms - a.ms)
    .slice(0, maxOfKind)
    .map(({ handler, count, ms, atMs }) => ({
      level: "warn",
      what: `${handler} is slow`,
      why: `it ran for ${span(ms)} and held up everything else; ${count === 1 ? "once" : `${count} times`} in the last 10 minutes, last ${span(nowMs - atMs)} ago`,
      remedy:
        adviceIfSlow(handler) ??
        "Look in its code for loops over much data, and for files or programs that it waits for synchronously.",
    }));
}

/**
 * The calls from before this time, each with its state, and undefined for other steps. Of the sleeping keys, only those
 * that have waited longest for a reply are read.
 */
function* oldCalls(kernel: KernelView, beforeMs: number): Iterable<readonly [WaitingCall | undefined, NodeState]> {
  // A failed read is reported by itself.
  const sleeping = unlessThrown(MaceKenError, () => {
    const waiters = firstKeys(kernel.keys.asleep.byOldestCall(maxSleepingCalls), 5 * maxSleepingCalls);
    return Array.from(waiters, (key) => key.read().state);
  });
  for (const state of [...(sleeping ?? []), kernel.state]) {
    for (const call of state.suspended ?? [])
      yield [call.since > beforeMs ? undefined : { promise: call.promise, call }, state];
    for (const job of jobsAbove(unansweredMessages(state, beforeMs))) yield [job, state];
  }
}

/** Effects are left out, because it is normal for a job to listen to one for hours. */
function* unansweredMessages({ calls }: NodeState, beforeMs: number): Iterable<DurablePromise | undefined> {
  for (const { promise, what, at = Infinity } of calls.values())
    yield at > beforeMs || what.startsWith("outside ") ? undefined : promise;
}

/** Undefined if the call awaits no answer. It is normal to wait long for an event or a timer. */
function awaitsAnswerSince(waiting: WaitingCall, state: NodeState): number | undefined {
  const waits = [...presentWaits(waiting, state)];
  const forAnswers = waits.filter(({ kind }) => kind === "call" || kind === "effect");
  return forAnswers.length === 0 ? undefined : (oldestWaitAt(forAnswers) ?? waiting.call?.since);
}

interface StuckCall {
  readonly waiting: WaitingCall;
  readonly state: NodeState;
  readonly sinceMs: number;
  /** An effect that it awaits has failed. */
  readonly isFailing: boolean;
  /** Undefined for a job. */
  readonly service: string | undefined;
}

interface StuckCalls extends StuckCall {
  readonly handler: string;
  readonly count: number;
  readonly areOfOneService: boolean;
}

/** Calls of one handler are usually stuck for one reason, so one stands for them: the oldest that fails, or else the oldest. */
async function stuckCalls(kernel: KernelView, nowMs: number): Promise<Attention[]> {
  const { name, part, app } = kernel.options;
  const failing = new Set<number>();
  await inSlices(kernel.state.effects.values(), ({ key, call }) => {
    if (kernel.effects.progressOf(key)?.error !== undefined) failing.add(call);
  });
  const hasFailed = (id: number, state: NodeState): boolean =>
    state === kernel.state ? failing.has(id) : kernel.effects.progressOf("", id)?.error !== undefined;
  const worstFirst = (a: StuckCall, b: StuckCall): number => +b.isFailing - +a.isFailing || a.sinceMs - b.sinceMs;
  const byHandler = new Map<string, StuckCalls>();
  let seen = 0;
  await inSlices(oldCalls(kernel, nowMs - stuckAfterMs), ([waiting, state]) => {
    if (waiting === undefined) return true;
    seen++;
    if (seen > maxCalls) return false;
    const sinceMs = awaitsAnswerSince(waiting, state);
    if (sinceMs === undefined || sinceMs > nowMs - stuckAfterMs) return true;
    const { call, promise } = waiting;
    const handler =
      call === undefined ? titleOfFrame(framesBelow(promise).next().value!) : handlerLabelOf(app, call.what);
    const isFailing = [...presentWaits(waiting, state)].some(
      ({ kind, id }) => kind === "effect" && hasFailed(id, state),
    );
    const stuck = { waiting, state, sinceMs, isFailing, service: call && splitHandler(call.what).service };
    const known = byHandler.get(handler);
    const worst = known === undefined || worstFirst(stuck, known) < 0 ? stuck : known;
    const areOfOneService =
      known === undefined ? call !== undefined : known.areOfOneService && known.service === stuck.service;
    byHandler.set(handler, { ...worst, handler, count: (known?.count ?? 0) + 1, areOfOneService });
    return true;
  });
  const isPartial = seen > maxCalls || (kernel.state.sleep?.counts.get("calls") ?? 0) > maxSleepingCalls;
  const atLeast = isPartial ? "at least " : "";
  const all = [...byHandler.values()].sort(worstFirst);
  const stuck = all
    .slice(0, maxOfKind)
    .filter(({ waiting }) => waiting.promise.state === pending)
    .map(({ waiting, state, sinceMs, handler, count, areOfOneService }): Attention => {
      const { what, service, waitsFor, join, functions } = suspendedCallReport(waiting, state);
      const { function: title, file, line } = functions.at(-1) ?? { function: "", file: "", line: 0 };
      const location = file === "" ? title : `${title}, ${file.slice(file.lastIndexOf("/") + 1)}:${line}`;
      const next = peerAsked(waitsFor, part?.node ?? name);
      const key = service ?? splitHandler(what).service;
      const hasTimeline = app.kinds.kindOf(key)?.history !== undefined;
      const advice = hasTimeline ? "Its timeline follows the wait to its cause." : whereToLook(waitsFor, next);
      const ofService = `; ${atLeast}${count - 1} more of its calls ${count === 2 ? "waits" : "wait"} too`;
      const ofHandler = `; it is one of ${atLeast}${count} calls of ${handler} that wait`;
      const others = count === 1 ? "" : areOfOneService ? ofService : ofHandler;
      return {
        level: "warn",
        what: `${what || service || title} waits`,
        why: `for ${formatNames(waitText(waitsFor, join))}${location === "" ? "" : ` (${location})`}${others}`,
        remedy: `${advice} Cancel a call only if no answer will ever come.`,
        sinceMs,
        see: "calls",
        ...(hasTimeline && { timelineOf: key }),
        ...(next === undefined ? {} : { next }),
      };
    });
  const more = all.slice(maxOfKind).reduce((sum, { count }) => sum + count, 0);
  if (more > 0 || seen > maxCalls)
    stuck.push({
      level: "warn",
      what: "Calls of other handlers wait",
      why: `${seen > maxCalls ? "many" : atLeast + more} for longer than ${span(stuckAfterMs)}`,
      see: "calls",
    });
  return stuck;
}

const reply = "reply of ";

/** The other node that should answer. `here`: the name of this one. */
function peerAsked([first = ""]: readonly string[], here: string): string | undefined {
  const [, node] = /^reply of (?!outside )([^/]+)\//.exec(first) ?? [];
  return node === here ? undefined : node;
}

function whereToLook([first = ""]: readonly string[], next: string | undefined): string {
  if (next !== undefined) return `Look at the dashboard of ${next} next.`;
  if (first.startsWith(`${reply}outside `)) return "Look at the effects: one is slow or fails.";
  if (first.startsWith(reply)) return "This node itself should answer: look at what its other calls wait for.";
  return "Look in the code for what should end the wait.";
}

function failedLists({ state }: KernelView): Attention[] {
  const failed = [...(state.lists ?? [])].filter(([, { hasFailed }]) => hasFailed === true);
  return failed.slice(0, maxOfKind).map(([name]) => ({
    level: "warn",
    what: `The list ${name} is incomplete`,
    why: "its last rebuild failed for some keys, so their rows are missing",
    remedy:
      "The node's notes say whether its function threw, or sleeping keys could not be read or upgraded. Repair that; the next start rebuilds the list.",
  }));
}

/** Paused effects are reported because the operator may have forgotten to resume them. */
function pausedEffects({ state, options }: KernelView): Attention[] {
  const { paused = [], pausedOwners = [] } = pausesOf(state);
  const isRestored = state.restoredAt !== undefined;
  const areAll =
    isRestored && paused.length > 0 && Object.keys(options.app.effects).every((name) => paused.includes(name));
  const pauses: OperatorPause[] = [...(areAll ? [null] : paused).map((effect) => ({ effect })), ...pausedOwners];
  return pauses.slice(0, maxOfKind).map(({ owner, effect }) => ({
    level: "warn",
    what:
      owner === undefined
        ? `${effect ?? "Every effect"} is paused`
        : `${effect ?? "every effect"} is paused for ${owner}`,
    why: `${isRestored ? "a restore or " : ""}an operator has paused it: what asks for it waits`,
    remedy: `Resume it as soon as it can safely run: ${resumeCommand({ owner, effect })}`,
    see: "effects",
  }));
}

async function failingEffects({ state, effects }: KernelView): Promise<Attention[]> {
  const failing = new Map<string, { count: number; error: string }>();
  for (const { name, failedAsleep } of effects.backlog())
    if (failedAsleep !== undefined) failing.set(name, failedAsleep);
  await inSlices(state.effects.values(), ({ key, name }) => {
    const error = effects.progressOf(key)?.error;
    if (error === undefined) return;
    const known = failing.get(name);
    failing.set(name, { count: (known?.count ?? 0) + 1, error: known?.error ?? error });
  });
  return [...failing].slice(0, maxOfKind).map(([name, { count, error }]) => ({
    level: "warn",
    what: `${name} fails`,
    why: `${firstLine(error)}; ${count === 1 ? "1 effect is" : `${count} effects are`} tried again`,
    remedy: "Repair what the error names. The next try then succeeds, without a restart.",
    see: "effects",
  }));
}
