/**
 * Describes the work that could run and does not: effects without a slot, timers that are due, messages of the node to itself,
 * and held calls; and what each sort of input waits for. The totals are cheap, and go into the metrics. Finding the owners
 * takes a scan of what waits, which the caller runs in slices. Changes nothing, and wakes no key.
 */
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import { formatName, topOfName } from "../../base/service-key.ts";
import { wallMs } from "../../base/timers-node.ts";
import type { DueTimers, InputWait, KernelView } from "../../kernel/kernel-view.ts";
import { serviceName } from "../../turn/contract/turn-input.ts";
import { mismatchOf } from "../../turn/state/letter-inputs.ts";
import { type DeadLetter, isPausedFor } from "../../turn/state/node-state.ts";
import { nameOfLetter, serviceOfWork } from "../../turn/work/key-of-work.ts";
import { isHeldLetter, isRetriedByNode } from "../../turn/work/letter-view.ts";
import type { WaitReason } from "../format/wait-reasons.ts";
import { joinedBy, maxOf } from "./merged.ts";
import { countStubsOnDisk } from "../../turn/sorted/letter-entries.ts";

export interface QueueFigures {
  /** `timers`, `messages`, `held`, or `effect:` and the name of an effect. */
  readonly queue: string;
  readonly count: number;
  /** How long the oldest entry has waited. Null if none waits, or if that is not known. */
  readonly oldestMs: number | null;
}

export interface QueueReport extends QueueFigures {
  readonly waitsFor: readonly WaitReason[];
}

export interface OwnerReport extends Omit<QueueReport, "queue"> {
  /** As `--owner` takes it: `orgs/acme`. Empty for work whose owner is not stored, and for the node's own. */
  readonly owner: string;
  /** The owner's entries by queue. */
  readonly queues: Readonly<Record<string, number>>;
  /** An estimate of the memory that its waiting work takes. Null in a node that does not run. */
  readonly pinnedBytes: number | null;
}

export interface BacklogReport {
  /** Only those in which something waits. */
  readonly queues: readonly QueueReport[];
  /** Those with the most entries, the largest first. */
  readonly owners: readonly OwnerReport[];
  /** True if there was too much to count it all by owner. The figures of the owners, and that of the timers, are then lower bounds. */
  readonly isPartial: boolean;
  /** Each sort of input and reason for which some wait, the largest first. */
  readonly inputs: readonly InputWait[];
  /** Without this field, 0.9.0 takes `inputs` for incomplete. */
  readonly lacksInputs: false;
}

export interface WaitingEntry {
  readonly queue: string;
  readonly service: string;
  /** Node time. */
  readonly since: number | undefined;
  readonly waitsFor: WaitReason;
}

const effectQueue = (name: string): string => `effect:${name}`;

/** The kernel's clock only advances in a step, and a node whose work all waits has none. */
export function timeOfBacklog({ clock }: KernelView): number {
  return Math.max(clock.now, wallMs());
}

/** For a kernel that runs. It reads the dead letters, but no other entry. */
export function queueFigures(kernel: KernelView, dueTimers: DueTimers | undefined): QueueFigures[] {
  const { effects, backlog, state } = kernel;
  const now = timeOfBacklog(kernel);
  const figures = (queue: string, count: number, oldestAt: number | undefined): QueueFigures => ({
    queue,
    count,
    oldestMs: count === 0 || (oldestAt ?? Infinity) === Infinity ? null : Math.max(0, now - oldestAt!),
  });
  const { messages } = backlog;
  const held = { count: countStubsOnDisk(state), oldestAt: Infinity };
  for (const letter of state.dead.values()) {
    if (!isHeldLetter(letter)) continue;
    held.count++;
    held.oldestAt = Math.min(held.oldestAt, heldSince(letter));
  }
  return [
    ...effects.backlog().map(({ name, waiting, oldestAt }) => figures(effectQueue(name), waiting, oldestAt)),
    ...(dueTimers === undefined ? [] : [figures("timers", dueTimers.count, dueTimers.oldestAt)]),
    figures("messages", messages.count, messages.oldestAt),
    figures("held", held.count, held.oldestAt),
  ];
}

/** For a kernel that runs. `outside`: the waits in its driver. */
export function inputFigures(
  kernel: KernelView,
  dueTimers: DueTimers | undefined,
  outside: readonly InputWait[],
): InputWait[] {
  return summedWaits([...outside, ...kernel.backlog.waits(dueTimers)]);
}

/** There may be a wait for each of many thousand lanes. */
function summedWaits(waits: readonly InputWait[]): InputWait[] {
  const sums = new Map<string, InputWait>();
  for (const { input, reason, count } of waits) {
    const key = `${input} ${reason}`;
    if (count > 0) sums.set(key, { input, reason, count: count + (sums.get(key)?.count ?? 0) });
  }
  return largestFirst([...sums.values()]);
}

/** Undefined if the sorted files cannot be read. The other metrics are needed most at such a time. */
export function dueTimersOf({ backlog }: KernelView): DueTimers | undefined {
  return unlessThrown(MaceKenError, () => backlog.dueTimers);
}

export interface BacklogMoment {
  readonly now: number;
  readonly isRunning: boolean;
}

/** The entries that wait, from several sources. A source yields undefined for each entry that it skips, so that a scan can pause there. */
export function waitingEntries(kernel: KernelView, moment: BacklogMoment): Iterable<WaitingEntry | undefined>[] {
  const held = [heldEntries(kernel, kernel.state.dead.values()), heldEntries(kernel, kernel.keys.stubsOnDisk())];
  return [...held, entriesInHeap(kernel, moment), timersOfSleepers(kernel, moment), effectsOfSleepers(kernel, moment)];
}

/** A refused call gets a new letter at each try. */
function heldSince(letter: DeadLetter): number {
  return mismatchOf(letter)?.since ?? letter.at;
}

function* heldEntries({ state }: KernelView, letters: Iterable<DeadLetter>): Iterable<WaitingEntry | undefined> {
  for (const letter of letters) {
    const service = nameOfLetter(letter) ?? "";
    const waitsFor = isRetriedByNode(state, letter) ? "resend" : "repair";
    yield isHeldLetter(letter) ? { queue: "held", service, since: heldSince(letter), waitsFor } : undefined;
  }
}

function* entriesInHeap(kernel: KernelView, moment: BacklogMoment): Iterable<WaitingEntry | undefined> {
  const { state, backlog } = kernel;
  const { now, isRunning } = moment;
  // Only the age of the first message is known.
  let since = isRunning ? backlog.messages.oldestAt : undefined;
  for (const message of [...state.local.values()]) {
    const service = message.by ?? ("request" in message ? message.request.service : "");
    yield { queue: "messages", service, since, waitsFor: reasonOfInput(kernel, moment, service) };
    since = undefined;
  }
  for (const effect of state.effects.values()) {
    const { name, service = "", at } = effect;
    const progress = kernel.effects.progressOf(effect.key);
    const isWaiting = !isRunning || progress?.isRunning === false;
    const waitsFor = reasonOfEffect(kernel, moment, name, service, progress?.nextTryAt !== undefined);
    yield isWaiting ? { queue: effectQueue(name), service, since: at, waitsFor } : undefined;
  }
  for (const timer of state.timers.values()) {
    if (timer.dueAt > now) {
      yield undefined;
      continue;
    }
    const owning = serviceOfWork(state, timer);
    const service = owning === undefined ? "" : serviceName(owning, state);
    yield { queue: "timers", service, since: timer.dueAt, waitsFor: reasonOfInput(kernel, moment, service) };
  }
}

function* timersOfSleepers(kernel: KernelView, moment: BacklogMoment): Iterable<WaitingEntry> {
  for (const { name, dueAt } of kernel.keys.asleep.dueTimers(moment.now))
    yield { queue: "timers", service: name, since: dueAt, waitsFor: reasonOfInput(kernel, moment, name) };
}

function* effectsOfSleepers(kernel: KernelView, moment: BacklogMoment): Iterable<WaitingEntry> {
  for (const { effect, name, at, lastTry } of kernel.keys.asleep.queuedEffects()) {
    const waitsFor = reasonOfEffect(kernel, moment, effect, name, lastTry !== undefined);
    yield { queue: effectQueue(effect), service: name, since: at || undefined, waitsFor };
  }
}

function reasonOfInput({ backlog, memory }: KernelView, { isRunning }: BacklogMoment, service: string): WaitReason {
  if (!isRunning) return "start";
  if (memory.verdict.isPaused) return "memory";
  return backlog.isHeavy(service) ? "backlog" : "turn";
}

function reasonOfEffect(
  { state }: KernelView,
  { isRunning }: BacklogMoment,
  name: string,
  service: string,
  hasFailed: boolean,
): WaitReason {
  if (state.paused?.has(name) === true || isPausedFor(state, name, topOfName(service))) return "resume";
  if (!isRunning) return "start";
  return hasFailed ? "retry" : "slot";
}

class Tally {
  count = 0;
  oldestAt = Infinity;
  readonly waitsFor = new Set<WaitReason>();
  readonly queues = new Map<string, number>();

  add({ queue, since = Infinity, waitsFor }: WaitingEntry): void {
    this.count++;
    this.oldestAt = Math.min(this.oldestAt, since);
    this.waitsFor.add(waitsFor);
    this.queues.set(queue, (this.queues.get(queue) ?? 0) + 1);
  }

  report(now: number): Omit<QueueReport, "queue"> {
    const oldestMs = this.oldestAt === Infinity ? null : Math.max(0, now - this.oldestAt);
    return { count: this.count, oldestMs, waitsFor: [...this.waitsFor] };
  }
}

/** Every key may be its own owner. At this number, the smaller half of the owners is forgotten (lossy counting). */
const maxOwners = 4_000;

export class BacklogCount {
  isPartial = false;
  readonly #queues = new Map<string, Tally>();
  #owners = new Map<string, Tally>();

  add(entry: WaitingEntry): void {
    this.#queues.getOrInsertComputed(entry.queue, () => new Tally()).add(entry);
    this.#owners.getOrInsertComputed(topOfName(entry.service), () => new Tally()).add(entry);
    if (this.#owners.size < maxOwners) return;
    this.#owners = new Map(this.#largest(maxOwners / 2));
    this.isPartial = true;
  }

  #largest(count: number): [string, Tally][] {
    return [...this.#owners].sort(([, a], [, b]) => b.count - a.count).slice(0, count);
  }

  /** `outside`: the waits in the driver of a kernel that runs. */
  report(
    kernel: KernelView,
    { now, isRunning }: BacklogMoment,
    limit: number,
    outside: readonly InputWait[],
  ): BacklogReport {
    const dueTimers = isRunning ? dueTimersOf(kernel) : undefined;
    const inputs = isRunning ? inputFigures(kernel, dueTimers, outside) : this.#storedInputs(kernel);
    this.#correctReasons(inputs);
    for (const { kind, owner } of isRunning ? kernel.backlog.conditions() : [])
      this.#owners.get(owner)?.waitsFor.add(releasedName(kind));
    const pinned = isRunning ? kernel.backlog.pinned : undefined;
    const owners = this.#largest(limit).map(([name, tally]): OwnerReport => {
      const { messages = 0, work = 0 } = pinned?.get(name) ?? {};
      const pinnedBytes = pinned === undefined ? null : Math.round(messages + work);
      return { owner: formatName(name), ...tally.report(now), queues: Object.fromEntries(tally.queues), pinnedBytes };
    });
    const counted = Array.from(this.#queues, ([queue, tally]): QueueReport => ({ queue, ...tally.report(now) }));
    const totals = isRunning && this.isPartial ? queueFigures(kernel, dueTimers).filter(({ count }) => count > 0) : [];
    const known = totals.map((figures): QueueReport => ({ ...figures, waitsFor: [] }));
    const queues = joinedBy<QueueReport>(({ queue }) => queue, { count: maxOf, oldestMs: maxOf })([counted, known]);
    return { queues: largestFirst(queues), owners, isPartial: this.isPartial, inputs, lacksInputs: false };
  }

  #storedInputs({ state }: KernelView): InputWait[] {
    return summedWaits([
      { input: "messages", reason: "start", count: state.local.size },
      { input: "timers", reason: "start", count: this.#queues.get("timers")?.count ?? 0 },
      { input: "deferred", reason: "start", count: state.deferred.size },
    ]);
  }

  /** The scan does not see the lanes, so it takes every message and timer for ready unless memory holds it back. */
  #correctReasons(inputs: readonly InputWait[]): void {
    for (const queue of ["messages", "timers"]) {
      const waitsFor = this.#queues.get(queue)?.waitsFor;
      const own = inputs.filter(({ input }) => input === queue);
      if (own.length > 0) waitsFor?.delete("turn");
      for (const { reason } of own) waitsFor?.add(releasedName(reason));
    }
  }
}

function releasedName(reason: InputWait["reason"]): WaitReason {
  return reason === "sweep" ? "room" : reason;
}

export function mergeBacklogs(reports: readonly BacklogReport[], limit: number): BacklogReport {
  const queues = joinedBy<QueueReport>(({ queue }) => queue, { oldestMs: maxOf })(reports.map((each) => each.queues));
  const owners = joinedBy<OwnerReport>(({ owner }) => owner, { oldestMs: maxOf })(reports.map((each) => each.owners));
  return {
    queues: largestFirst(queues),
    owners: largestFirst(owners).slice(0, limit),
    isPartial: reports.some(({ isPartial }) => isPartial),
    inputs: summedWaits(reports.flatMap(({ inputs }) => inputs)),
    lacksInputs: false,
  };
}

function largestFirst<T extends { readonly count: number }>(rows: T[]): T[] {
  return rows.sort((a, b) => b.count - a.count);
}
