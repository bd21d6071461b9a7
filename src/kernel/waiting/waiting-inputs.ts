/** What the scheduler can tell an operator about the inputs that wait. It changes nothing, and costs no more than what waits. */
import { topOfName } from "../../base/service-key.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { keptFor } from "../../turn/work/set-aside.ts";
import type { TurnInput } from "../../turn/contract/turn-input.ts";
import type { KernelEffect } from "../contract/kernel-effect.ts";
import type { UnsyncedTurns } from "../records/unsynced-turns.ts";
import type { AnswerStorage } from "../requests/answer-storage.ts";
import type { IdempotencyMemory } from "../requests/idempotency-memory.ts";
import type { UnsentAnswers } from "../requests/unsent-answers.ts";
import type { Lane } from "./lanes.ts";
import type { PinnedBytes } from "./owner-load.ts";
import type { ConditionKind } from "./conditions.ts";
import { isUpToDate } from "../../base/collections/timer-queue.ts";
import type { TurnQueue, TurnQueuePorts } from "./turn-queue.ts";

/** Counting the due timers of sleeping keys reads the disk, so it stops at this number. */
const maxCountedTimers = 10_000;

export interface WaitingCount {
  readonly count: number;
  /** Since when the oldest has waited, in node time. Undefined if nothing waits. */
  readonly oldestAt: number | undefined;
}

export interface DueTimers extends WaitingCount {
  /** How many of them belong to sleeping keys. */
  readonly asleep: number;
}

/** Some inputs of one sort that wait for the same reason. The names are public, and observe/format/wait-reasons.ts explains them. */
export interface InputWait {
  readonly input: "requests" | "messages" | "peerMessages" | "timers" | "outcomes" | "deferred";
  readonly reason: ConditionKind | KernelReason | DriverReason;
  readonly count: number;
}

type KernelReason = "turn" | "retry" | "start" | "stop" | "log" | "sync" | "original" | "idempotency" | "postponed";
type DriverReason = "round" | "part" | "lease";

interface WaitingKernel {
  readonly queue: TurnQueue;
  readonly filter: { readonly isWaiting: boolean; readonly isStopped?: true } | undefined;
  readonly unsentAnswers: UnsentAnswers;
  readonly idempotencyMemory: IdempotencyMemory;
}

export class WaitingInputs {
  readonly #kernel: WaitingKernel;
  readonly #queue: TurnQueue;
  readonly #ports: TurnQueuePorts;
  readonly #unsynced: Pick<UnsyncedTurns<KernelEffect>, "isFull" | "outputs">;
  readonly #answers: AnswerStorage;

  constructor(
    kernel: WaitingKernel,
    ports: TurnQueuePorts,
    unsynced: Pick<UnsyncedTurns<KernelEffect>, "isFull" | "outputs">,
    answers: AnswerStorage,
  ) {
    this.#kernel = kernel;
    this.#queue = kernel.queue;
    this.#ports = ports;
    this.#unsynced = unsynced;
    this.#answers = answers;
  }

  /** The messages of the node to itself. After a start, their age counts from that start. */
  get messages(): WaitingCount {
    return { count: this.#ports.state().local.size, oldestAt: this.#queue.local.oldestAt };
  }

  /** The timers that are due and have not been tried. Of a sleeping key, only the first counts, and at most 10,000 such keys. */
  get dueTimers(): DueTimers {
    const now = this.#ports.now();
    const asleep = [...this.#dueAsleep(now)];
    const due = [...this.#dueAwake(this.#ports.state(), now), ...asleep];
    const oldestAt = due.reduce((oldest, { dueAt }) => Math.min(oldest, dueAt), Infinity);
    return { count: due.length, asleep: asleep.length, oldestAt: due.length === 0 ? undefined : oldestAt };
  }

  #dueAwake({ timers }: NodeState, now: number): Iterable<{ readonly dueAt: number }> {
    const due = new Map<number, { readonly dueAt: number }>();
    for (const entry of this.#queue.timers.dueEntries(now)) if (isUpToDate(entry, timers)) due.set(entry.id, entry);
    return due.values();
  }

  *#dueAsleep(now: number): Iterable<{ readonly dueAt: number }> {
    const cursor = this.#ports.sleep()?.timersFrom("");
    for (let count = 0; count < maxCountedTimers; count++) {
      const timer = cursor?.peek();
      if (timer === undefined || timer.dueAt > now) return;
      yield timer;
      cursor!.shift();
    }
  }

  /**
   * What the inputs wait for, lane by lane. An input waits for the same thing as the head of its lane. A count may be 0.
   * `dueTimers` is undefined if the sorted files cannot be read.
   */
  *waits(dueTimers: DueTimers | undefined): Iterable<InputWait> {
    const queue = this.#queue;
    const state = this.#ports.state();
    yield* this.#waitsOfRequests();
    const aside = { messages: 0, peerMessages: 0, timers: 0, outcomes: 0, deferred: 0 };
    for (const { lane, head, count } of queue.aside.sizes()) {
      const input = sortOf(head, state);
      aside[input] += count;
      yield { input, reason: this.#reasonOf(lane), count };
    }
    const held = queue.ownerLoad.hasHeavyOwners ? "backlog" : "turn";
    const messages = state.local.size - aside.messages - aside.peerMessages;
    yield { input: "messages", reason: this.#reasonOf(queue.laneOf.local, held), count: messages };
    const behind = queue.local.hasInherited ? "turn" : "postponed";
    const inChannel = queue.ownerLoad.shortageForAll === undefined ? behind : "memory";
    for (const { lane, count } of queue.inboxes.sizes())
      yield { input: "peerMessages", reason: this.#reasonOf(lane, inChannel), count };
    yield* this.#waitsOfTimers(dueTimers, this.#reasonOf(queue.laneOf.timer, held));
    yield { input: "outcomes", reason: this.#reasonOf(queue.laneOf.effect), count: queue.outcomes.length };
    yield { input: "outcomes", reason: "memory", count: queue.outcomes.passedCount };
    yield { input: "deferred", reason: "guard", count: state.deferred.size - aside.deferred };
  }

  *#waitsOfRequests(): Iterable<InputWait> {
    const input = "requests";
    for (const { lane, count } of this.#queue.requests.sizes()) yield { input, reason: this.#reasonOf(lane), count };
    yield { input, reason: "original", count: this.#ports.requests.joinedCount };
    yield { input, reason: "answers", count: this.#kernel.unsentAnswers.joinedCount };
    let count = 0;
    for (const { kind } of this.#unsynced.outputs()) if (kind === "answer") count++;
    yield { input, reason: "sync", count };
  }

  /** Timers that cannot be read count as one. */
  *#waitsOfTimers(due: DueTimers | undefined, reasonOfLane: InputWait["reason"]): Iterable<InputWait> {
    const { waitsFor } = this.#queue.timersOnDisk;
    const asleep = due?.asleep ?? (waitsFor === undefined ? 0 : 1);
    const { state, now } = this.#ports;
    const awake = due === undefined ? [...this.#dueAwake(state(), now())].length : due.count - asleep;
    yield { input: "timers", reason: reasonOfLane, count: awake };
    yield { input: "timers", reason: waitsFor ?? reasonOfLane, count: asleep };
  }

  /** `whenIdle`: the reason if the lane is neither paused nor ready, because it admits none of its inputs. */
  #reasonOf(lane: Lane, whenIdle: InputWait["reason"] = "turn"): InputWait["reason"] {
    const { filter, unsentAnswers, idempotencyMemory } = this.#kernel;
    if (filter?.isStopped === true) return "stop";
    if (filter?.isWaiting === true) return "start";
    if (this.#unsynced.isFull) return "log";
    if (unsentAnswers.isFull) return "answers";
    if (lane.pausedUntil !== 0) {
      const kind = lane.wait?.ofKind.kind ?? "retry";
      return kind === "sweep" && idempotencyMemory.isFull ? "idempotency" : kind;
    }
    if (this.#ports.memory.verdict.isPaused) return "memory";
    return lane.queued ? "turn" : whenIdle;
  }

  /** How many repeated requests have waited for their answer to be read from a file. That wait is too short to be observed. */
  get answerReads(): number {
    return this.#answers.readCount;
  }

  /** For each stored input that waits for a condition: which one, and the owner of its service. Inputs behind it are not listed. */
  *conditions(): Iterable<{ readonly kind: ConditionKind; readonly owner: string }> {
    for (const [kind, lanes] of this.#queue.lanes.conditions.all())
      for (const lane of lanes.values()) {
        const input = this.#queue.aside.headOf(lane);
        if (input !== undefined) yield { kind, owner: topOfName(this.#ports.receiverOf(input) ?? "") };
      }
  }

  /** An estimate of the memory that each owner's waiting work takes. The owners with very little may be together under the empty name. */
  get pinned(): ReadonlyMap<string, Readonly<PinnedBytes>> {
    return this.#queue.countPinned();
  }

  get hasHeavyOwners(): boolean {
    return this.#queue.ownerLoad.hasHeavyOwners;
  }

  /** Whether the owner's timers and messages wait, because it has more than its share of the waiting work in memory. */
  isHeavy(owner: string): boolean {
    return this.#queue.ownerLoad.isHeavy(owner);
  }
}

/** For an input in a retry lane. A peer's message waits there as a message of the node to itself. */
function sortOf(input: TurnInput, { local }: NodeState): Exclude<InputWait["input"], "requests"> {
  if (input.kind === "timer") return "timers";
  if (input.kind === "effect") return "outcomes";
  if (input.kind === "deferred") return "deferred";
  const message = input.kind === "local" ? local.get(input.id) : undefined;
  return message !== undefined && keptFor(message) !== undefined ? "peerMessages" : "messages";
}
