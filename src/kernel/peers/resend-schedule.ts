/**
 * Decides when the node retries the calls that are held because of a mismatch. Nothing here is stored, because each start
 * retries all of them. The pause is a second longer than the mismatch has lasted, so it doubles with each try. It begins
 * again when either node starts. Each message has a queue, which is served in batches and round robin among the owners.
 * The calls whose stubs are on disk have no entries here. Their queue goes through them in passes, with the same pauses.
 * A call takes less memory during a try than with its letter. So a shortage ends the pauses, and further refusals wait for the retries.
 */
import { DueHeap } from "../../base/collections/due-heap.ts";
import { Queue } from "../../base/queue.ts";
import { topOfName } from "../../base/service-key.ts";
import { retryDeadLetter } from "../../executor/operator-turns.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";
import { activeTurn } from "../../turn/running/active-turn.ts";
import { countRefusedCalls } from "../../turn/state/dead-letters.ts";
import { mismatchOf, nameOfLetter } from "../../turn/state/letter-inputs.ts";
import { isRetriedByNode } from "../../turn/work/letter-view.ts";
import type { KernelContext } from "../context/kernel-context.ts";
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import { takeFirst } from "../../base/first-items.ts";
import { recallStub, stubCounts, type StubLetter, stubsOnDisk, stubTagOf } from "../../turn/sorted/letter-entries.ts";

const minPauseMs = 1_000;
const maxPauseMs = 300_000;
/** The answers of other owners may wait in the channel behind those of one batch. */
const maxBatchSize = 25;
/** While the callee refuses the message or is behind, a queue sends one call in this time, and works for this share of the time. */
const slowIntervalMs = 5;
const slowDutyCycle = 0.1;
/** The callee counts as behind when this many messages wait for it. */
const maxOutboxLength = 1_000;
/** How often a queue looks whether its last batch is done. */
const pollMs = 10;
/** A try that was not refused within this time counts as accepted. An operator pauses the tries for as long. */
const refusalTimeoutMs = 5_000;

export interface ResendPorts extends KernelContext {
  readonly peers: { reachOf(peer: string): { readonly state: string } };
  readonly queue: { addSystem(input: SystemInput): void; readonly inboxes: { wakeAll(): void } };
}

interface Retry {
  readonly letter: number;
  readonly owner: string;
  readonly queue: RetryQueue;
  dueAt: number;
  heapIndex: number;
}

interface Batch {
  readonly at: number;
  readonly size: number;
  /** The last message of the node to itself that the batch has made. It is undefined until its turn. */
  lastMessage: number | undefined;
  /** For how long the batch was seen to be under way. */
  busyMs: number;
}

/** The retries of the calls that have sent one message to one node. */
class RetryQueue {
  readonly tag: string;
  /** Empty for messages of a service to itself. */
  readonly callee: string;
  readonly paused = new DueHeap<Retry>((a, b) => a.dueAt < b.dueAt || (a.dueAt === b.dueAt && a.letter < b.letter));
  /** The retries whose pause is over, by owner. The owner that is served moves to the end. */
  readonly due = new Map<string, Queue<Retry>>();
  lastBatch: Batch | undefined;
  refusedAt = -Infinity;
  calleeStartedAt: number;
  /** While stubs are on disk: since when, when the present or next pass begins, and the last letter that it has taken. */
  pass: { readonly since: number; readonly at: number; after: number } | undefined;

  constructor(tag: string, startedAt: number) {
    this.tag = tag;
    this.callee = tag.split(" ")[1]!;
    this.calleeStartedAt = startedAt;
  }

  /** The pause after a try at this time, for a mismatch that has lasted `since`. */
  pauseAfter(at: number, since: number): number {
    return Math.min(maxPauseMs, minPauseMs + Math.max(0, at - Math.max(since, this.calleeStartedAt)));
  }

  takeBatch(dueBy: number, isCurrent: (retry: Retry) => boolean): Retry[] {
    const { paused, due } = this;
    for (let retry = paused.takeDue(dueBy); retry !== undefined; retry = paused.takeDue(dueBy))
      due.getOrInsertComputed(retry.owner, () => new Queue()).push(retry);
    const batch: Retry[] = [];
    // The loop also visits the owners that it moves to the end.
    for (const [owner, retries] of due) {
      const retry = retries.shift()!;
      if (isCurrent(retry)) batch.push(retry);
      due.delete(owner);
      if (retries.length > 0) due.set(owner, retries);
      if (batch.length === maxBatchSize) break;
    }
    return batch;
  }

  endPauses(now: number): void {
    this.calleeStartedAt = now;
    this.pass &&= { since: now, at: now, after: -1 };
    const retries = [...this.paused.items];
    this.paused.clear();
    for (const retry of retries) {
      retry.dueAt = now;
      this.paused.add(retry);
    }
  }
}

export class ResendSchedule {
  /** When `advance` has to be called, in node time. */
  dueAt = Infinity;
  readonly #ports: ResendPorts;
  /** An empty queue stays, because its last batch may still be under way. The program has only so many messages. */
  readonly #queues = new Map<string, RetryQueue>();
  /** By letter. A retry that is only in its queue is outdated. */
  readonly #retries = new Map<number, Retry>();
  /** When each letter has left the table for a try that may still be refused, the oldest first. */
  readonly #triedAt = new Map<number, number>();
  #pausedUntil = 0;
  /** A call whose try was under way at the start has no letter then, but its pauses begin again too. */
  #startedAt = -Infinity;

  constructor(ports: ResendPorts) {
    this.#ports = ports;
  }

  /** Call it after the first turn of a process. */
  begin(): void {
    this.#startedAt = this.#ports.clock.now;
    this.moved(countRefusedCalls(this.#ports.state) === 0 ? [] : this.#ports.state.dead.keys());
    this.calleeStarted(undefined);
  }

  /** Call it for letters that have entered or left the table without a try. */
  moved(ids: Iterable<number>): void {
    const { state, clock } = this.#ports;
    for (const id of ids) {
      this.delete(id);
      if (state.dead.has(id) && !this.#triedAt.has(id)) this.add(id);
    }
    for (const [tag] of stubCounts(state)) {
      const queue = this.#queueOf(tag);
      queue.pass ??= { since: clock.now, at: clock.now + minPauseMs, after: -1 };
      this.dueAt = Math.min(this.dueAt, queue.pass.at);
    }
  }

  /** Does nothing for a letter that waits for an operator. */
  add(id: number): void {
    const { state, clock } = this.#ports;
    const letter = state.dead.get(id)!;
    this.#triedAt.delete(id);
    if (!isRetriedByNode(state, letter)) return;
    const { to, since } = mismatchOf(letter)!;
    const queue = this.#queueOf(stubTagOf(to));
    const dueAt = clock.now + queue.pauseAfter(clock.now, since);
    const retry = { letter: id, owner: topOfName(nameOfLetter(letter) ?? ""), queue, dueAt, heapIndex: -1 };
    queue.paused.add(retry);
    queue.refusedAt = Math.max(queue.refusedAt, letter.at);
    this.#retries.set(id, retry);
    this.dueAt = Math.min(this.dueAt, retry.dueAt);
  }

  #queueOf(tag: string): RetryQueue {
    return this.#queues.getOrInsertComputed(tag, () => new RetryQueue(tag, this.#startedAt));
  }

  delete(letter: number): void {
    const retry = this.#retries.get(letter);
    retry?.queue.paused.remove(retry);
    this.#retries.delete(letter);
  }

  pause(): void {
    this.#forgetAcceptedTries();
    this.#pausedUntil = this.#ports.clock.now + refusalTimeoutMs;
  }

  get isActive(): boolean {
    return this.#retries.size + this.triesUnderWay + stubCounts(this.#ports.state).length > 0;
  }

  /** The number of letters that have left the table and may return. */
  get triesUnderWay(): number {
    return this.#triedAt.size;
  }

  #forgetAcceptedTries(): void {
    for (const [letter, at] of this.#triedAt) {
      if (this.#ports.clock.now - at < refusalTimeoutMs) return;
      this.#triedAt.delete(letter);
    }
  }

  /** The earliest node time of the letter's next try. */
  retryAt(letter: number): number | undefined {
    return this.#retries.get(letter)?.dueAt;
  }

  /** The callee may run other code now. Undefined stands for all callees. */
  calleeStarted(callee: string | undefined): void {
    const { now } = this.#ports.clock;
    for (const queue of this.#queues.values())
      if (callee === undefined || queue.callee === callee) queue.endPauses(now);
    if (this.#queues.size > 0) this.dueAt = now;
  }

  get #isShort(): boolean {
    return this.#ports.memory.verdict.shortage !== undefined;
  }

  get #dueBy(): number {
    return this.#ports.clock.now + (this.#isShort ? maxPauseMs : 0);
  }

  /** Whether refusals have to stay in their channels. */
  get isBehind(): boolean {
    const hasBatch = ({ due, paused }: RetryQueue): boolean => due.size > 0 || paused.length >= maxBatchSize;
    return this.#isShort && [...this.#queues.values()].some((queue) => hasBatch(queue) && !this.#isAway(queue.callee));
  }

  #isAway(callee: string): boolean {
    const { channels, peers } = this.#ports;
    return channels.get(callee) !== undefined && !["connected", "resting"].includes(peers.reachOf(callee).state);
  }

  advance(): void {
    const { now } = this.#ports.clock;
    if (now < this.dueAt && !this.#isShort) return;
    if (this.#isShort && this.#queues.size > 0) this.#ports.queue.inboxes.wakeAll();
    this.dueAt = Infinity;
    for (const queue of this.#queues.values()) {
      if (this.#nextBatchAt(queue) <= now) this.#sendBatch(queue);
      this.dueAt = Math.min(this.dueAt, this.#nextBatchAt(queue));
    }
  }

  /** Calls to a peer that is away stay dead letters, where a time limit or an operator can still stop them. */
  #nextBatchAt({ callee, due, paused, pass, lastBatch, refusedAt }: RetryQueue): number {
    const { state, clock, channels } = this.#ports;
    const { now } = clock;
    const dueAt = Math.min(paused.dueAt, pass?.at ?? Infinity);
    if (due.size === 0 && dueAt > now && paused.dueAt > this.#dueBy) return dueAt;
    if (now < this.#pausedUntil) return this.#pausedUntil;
    if (this.#isAway(callee)) return now + minPauseMs;
    if (lastBatch === undefined) return now;
    const { at, size, lastMessage } = lastBatch;
    if (lastMessage === undefined || state.local.has(lastMessage)) {
      lastBatch.busyMs = now - at;
      return now + pollMs;
    }
    const isSlow = now - refusedAt < minPauseMs || (channels.get(callee)?.outbox.length ?? 0) > maxOutboxLength;
    if (!isSlow) return at + pollMs;
    const restMs = this.#isShort ? 0 : lastBatch.busyMs / slowDutyCycle;
    return at + Math.min(minPauseMs, Math.max(size * slowIntervalMs, restMs));
  }

  #sendBatch(queue: RetryQueue): void {
    const { state, clock, executor } = this.#ports;
    const isCurrent = (retry: Retry): boolean => this.#retries.get(retry.letter) === retry;
    const retries = queue.takeBatch(this.#dueBy, isCurrent);
    const stubs = this.#takeStubs(queue);
    const batch: Batch = { at: clock.now, size: retries.length + stubs.length, lastMessage: undefined, busyMs: 0 };
    queue.lastBatch = batch;
    this.#forgetAcceptedTries();
    const run = (): void => {
      const turn = activeTurn("retrying refused calls");
      for (const stub of stubs) recallStub(state, executor.sleepers.store, stub.input.id, stub);
      const ids = retries.filter(isCurrent).map(({ letter }) => letter);
      for (const id of [...ids, ...stubs.map(({ input }) => input.id)]) {
        this.delete(id);
        const letter = state.dead.get(id);
        if (letter === undefined || !isRetriedByNode(state, letter)) continue;
        this.#triedAt.set(id, clock.now);
        retryDeadLetter(turn, executor.sleepers, id, "node");
      }
      batch.lastMessage = turn.outputs.localIds.at(-1) ?? 0;
    };
    this.#ports.queue.addSystem({ kind: "system", what: "retry refused calls", run, cannotFail: true });
  }

  #takeStubs(queue: RetryQueue): StubLetter[] {
    const { state, clock, executor } = this.#ports;
    const { tag, pass } = queue;
    if (pass === undefined || pass.at > clock.now) return [];
    const read = (): StubLetter[] => takeFirst(stubsOnDisk(executor.sleepers.store, tag, pass.after), maxBatchSize);
    // The store notes an error for operators, and the next pass tries again.
    const stubs = unlessThrown(MaceKenError, read) ?? [];
    if (stubs.length > 0) pass.after = stubs.at(-1)!.input.id;
    else if (!state.sleep!.counts.has(tag)) queue.pass = undefined;
    else queue.pass = { ...pass, at: pass.at + queue.pauseAfter(pass.at, pass.since), after: -1 };
    return stubs.filter((stub) => isRetriedByNode(state, stub));
  }
}
