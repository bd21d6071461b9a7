/**
 * Decides when the node retries the calls that are held because of a mismatch. Nothing here is stored, because each start
 * retries all of them. The pause is a second longer than the mismatch has lasted, so it doubles with each try. It begins
 * again when either node starts. Each message has a queue, which is served in batches and round robin among the owners.
 */
import { type Address, nodeOfAddress } from "../../base/address.ts";
import { DueHeap } from "../../base/collections/due-heap.ts";
import { Queue } from "../../base/queue.ts";
import { splitHandler, topOfName } from "../../base/service-key.ts";
import { type OperatedState, retryDeadLetter } from "../../executor/operator-turns.ts";
import type { SystemInput } from "../../turn/contract/turn-input.ts";
import { activeTurn } from "../../turn/running/active-turn.ts";
import { countRefusedCalls } from "../../turn/state/dead-letters.ts";
import { mismatchOf, nameOfLetter } from "../../turn/state/letter-inputs.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { isRetriedByNode } from "../../turn/work/letter-view.ts";
import type { ChannelTable } from "../records/channel-table.ts";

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

export interface ResendPorts {
  readonly state: NodeState;
  readonly clock: { readonly now: number };
  readonly executor: OperatedState;
  readonly channels: Pick<ChannelTable, "get">;
  readonly peers: { reachOf(peer: string): { readonly state: string } };
  readonly queue: { addSystem(input: SystemInput): void };
}

interface Retry {
  readonly letter: number;
  readonly owner: string;
  dueAt: number;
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
  /** Empty for messages of a service to itself. */
  readonly callee: string;
  readonly paused = new DueHeap<Retry>((a, b) => a.dueAt < b.dueAt || (a.dueAt === b.dueAt && a.letter < b.letter));
  /** The retries whose pause is over, by owner. The owner that is served moves to the end. */
  readonly due = new Map<string, Queue<Retry>>();
  lastBatch: Batch | undefined;
  refusedAt = -Infinity;
  calleeStartedAt: number;

  constructor(callee: string, startedAt: number) {
    this.callee = callee;
    this.calleeStartedAt = startedAt;
  }

  takeBatch(now: number): Retry[] {
    const { paused, due } = this;
    for (let retry = paused.takeDue(now); retry !== undefined; retry = paused.takeDue(now)) {
      if (!due.has(retry.owner)) due.set(retry.owner, new Queue());
      due.get(retry.owner)!.push(retry);
    }
    const batch: Retry[] = [];
    // The loop also visits the owners that it moves to the end.
    for (const [owner, retries] of due) {
      batch.push(retries.shift()!);
      due.delete(owner);
      if (retries.length > 0) due.set(owner, retries);
      if (batch.length === maxBatchSize) break;
    }
    return batch;
  }

  endPauses(now: number): void {
    this.calleeStartedAt = now;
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
    if (countRefusedCalls(this.#ports.state) === 0) return;
    for (const letter of this.#ports.state.dead.keys()) this.add(letter);
    this.calleeStarted(undefined);
  }

  /** Does nothing for a letter that waits for an operator. */
  add(id: number): void {
    const { state, clock } = this.#ports;
    const letter = state.dead.get(id)!;
    this.#triedAt.delete(id);
    if (!isRetriedByNode(state, letter)) return;
    const { to, since } = mismatchOf(letter)!;
    const queue = this.#queueOf(to);
    const lastedMs = clock.now - Math.max(since, queue.calleeStartedAt);
    const pauseMs = Math.min(maxPauseMs, minPauseMs + Math.max(0, lastedMs));
    const retry = { letter: id, owner: topOfName(nameOfLetter(letter) ?? ""), dueAt: clock.now + pauseMs };
    queue.paused.add(retry);
    queue.refusedAt = letter.at;
    this.#retries.set(id, retry);
    this.dueAt = Math.min(this.dueAt, retry.dueAt);
  }

  #queueOf(to: string): RetryQueue {
    const callee = to.includes("/") ? nodeOfAddress(to as Address) : "";
    const name = `${callee} ${splitHandler(to).method}`;
    if (!this.#queues.has(name)) this.#queues.set(name, new RetryQueue(callee, this.#startedAt));
    return this.#queues.get(name)!;
  }

  delete(letter: number): void {
    this.#retries.delete(letter);
  }

  pause(): void {
    this.#forgetAcceptedTries();
    this.#pausedUntil = this.#ports.clock.now + refusalTimeoutMs;
  }

  get isActive(): boolean {
    return this.#retries.size + this.triesUnderWay > 0;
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

  advance(): void {
    const { now } = this.#ports.clock;
    if (now < this.dueAt) return;
    this.dueAt = Infinity;
    for (const queue of this.#queues.values()) {
      if (this.#nextBatchAt(queue) <= now) this.#sendBatch(queue);
      this.dueAt = Math.min(this.dueAt, this.#nextBatchAt(queue));
    }
  }

  /** Calls to a peer that is away stay dead letters, where a time limit or an operator can still stop them. */
  #nextBatchAt({ callee, due, paused, lastBatch, refusedAt }: RetryQueue): number {
    const { state, clock, channels, peers } = this.#ports;
    const { now } = clock;
    if (due.size === 0 && paused.dueAt > now) return paused.dueAt;
    if (now < this.#pausedUntil) return this.#pausedUntil;
    const channel = channels.get(callee);
    const isAway = channel !== undefined && !["connected", "resting"].includes(peers.reachOf(callee).state);
    if (isAway) return now + minPauseMs;
    if (lastBatch === undefined) return now;
    const { at, size, lastMessage } = lastBatch;
    if (lastMessage === undefined || state.local.has(lastMessage)) {
      lastBatch.busyMs = now - at;
      return now + pollMs;
    }
    const isSlow = now - refusedAt < minPauseMs || (channel?.outbox.length ?? 0) > maxOutboxLength;
    if (!isSlow) return at + pollMs;
    return at + Math.min(minPauseMs, Math.max(size * slowIntervalMs, lastBatch.busyMs / slowDutyCycle));
  }

  #sendBatch(queue: RetryQueue): void {
    const { state, clock, executor } = this.#ports;
    const retries = queue.takeBatch(clock.now);
    const batch: Batch = { at: clock.now, size: retries.length, lastMessage: undefined, busyMs: 0 };
    queue.lastBatch = batch;
    this.#forgetAcceptedTries();
    const run = (): void => {
      const turn = activeTurn("retrying refused calls");
      for (const retry of retries) {
        if (this.#retries.get(retry.letter) !== retry) continue;
        this.#retries.delete(retry.letter);
        const letter = state.dead.get(retry.letter);
        if (letter === undefined || !isRetriedByNode(state, letter)) continue;
        this.#triedAt.set(retry.letter, clock.now);
        retryDeadLetter(turn, executor.sleepers, retry.letter, "node");
      }
      batch.lastMessage = turn.outputs.localIds.at(-1) ?? 0;
    };
    this.#ports.queue.addSystem({ kind: "system", what: "retry refused calls", run, cannotFail: true });
  }
}
