/**
 * The scheduler: keeps everything that waits to become a turn, and decides which input is next: messages in peers'
 * inboxes, timers that are due, messages of the node to itself, deferred messages whose guard holds, outcomes of
 * effects, requests from outside, system turns. Each kind has a lane, and so has each peer (lanes.ts). An input stays
 * where it is until its turn has consumed it (K3, K4, K9). This file runs no turns and changes no state of the heap.
 */
import { LiveRead } from "../../turn/state/live-reads.ts";
import { Queue } from "../../base/queue.ts";
import { messageOf } from "../../base/error.ts";
import { indexOfPart, type NodePart } from "../../base/part.ts";
import { DecodeError } from "../../codec/reader.ts";
import type { Channel } from "../../protocol/channel.ts";
import type { OutboxWatch } from "../../protocol/outbox-watch.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { messageInput, type TurnInput, type SystemInput } from "../../turn/running/turn-input.ts";
import { readPayload } from "../../turn/state/payload.ts";
import type { TurnOutputs } from "../../turn/running/turn-outputs.ts";
import { DeferredRequests } from "../../turn/running/deferred-requests.ts";
import { OutcomeQueue } from "./outcome-queue.ts";
import { type ExternalRequest, backpressureOutcome } from "../contract/kernel-input.ts";
import type { ClientRequests } from "../requests/client-requests.ts";
import type { MemoryVerdict } from "../contract/kernel-options.ts";
import type { Note } from "../contract/kernel-effect.ts";
import { Lanes, makeLane, type Lane } from "./lanes.ts";
import { RetryLanes } from "./retry-lanes.ts";
import { keptFor, stepAside } from "../../turn/set-aside.ts";
import { isDueBefore, TimerQueue } from "./timer-queue.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { TurnWatch } from "../../turn/running/turn-ports.ts";
import { PostponedRequests } from "./postponed-requests.ts";
import type { SleepingTimer } from "../../turn/sorted/sleeping-timers.ts";
import type { SortedRead } from "../../base/sorted-files.ts";
import { upcomingServices } from "./upcoming-services.ts";

/** After this many misses, the turn of an input waits for the disk. */
const maxMisses = 3;

type DeferredInput = Extract<TurnInput, { kind: "deferred" }>;

/** The input whose turn is next, and the facts about its origin that the kernel needs. */
export interface NextTurn {
  readonly lane: Lane;
  readonly input: TurnInput;
  /** Set when the input is the next message of this channel. */
  readonly channel: Channel | undefined;
  /** The number of the operator's request that this system turn answers. */
  readonly operation: number | undefined;
}

export interface TurnQueuePorts {
  readonly requests: ClientRequests;
  readonly part: NodePart | undefined;
  readonly watch: TurnWatch | undefined;
  /** During a shortage, requests of peers stay in the node's inboxes and, when those are full, in the peers' outboxes. */
  readonly memory: { readonly verdict: MemoryVerdict };
  /** Whether messages for this method have to wait until the node runs without `--drain-calls`. */
  isPutOff(method: string): boolean;
  state(): NodeState;
  now(): number;
  /** How many bytes of messages behind failed ones may leave their channels. */
  readonly maxAsideBytes: number;
  readonly outboxes: Pick<OutboxWatch, "crowded">;
  /** Whether the readers of a global list wait for rows from this part. */
  awaitsRows(part: number): boolean;
  note(note: Note): void;
  /** Answers a request that needs no turn. The answer may repeat one that is not durable yet. */
  answer(request: number, outcome: Outcome<unknown>): void;
  /** Undefined in a kernel whose keys never sleep. */
  sleep(): SleepingTimerSource | undefined;
}

export interface SleepingTimerSource {
  readonly firstTimer: SleepingTimer | undefined;
  readonly sweeper: { readonly isBehind: boolean };
  wakingFor(timer: SleepingTimer): SystemInput;
  wait(lane: Lane, read: SortedRead | undefined): void;
}

export class TurnQueue {
  readonly #ports: TurnQueuePorts;
  readonly #lanes = new Lanes();
  readonly #timers = new TimerQueue();
  readonly #localIds = new Queue<number>();
  readonly #deferred: DeferredRequests;
  readonly #aside: RetryLanes;
  readonly #postponed = new PostponedRequests((requests) => this.#admitFirst(requests));
  readonly #effectOutcomes = new OutcomeQueue();
  readonly #systemTurns = new Queue<{ readonly input: SystemInput; readonly operation: number | undefined }>();
  /** Stands for the lane of timers in the turn that wakes a key for its timer. That turn consumes nothing. */
  readonly #waking = makeLane("timers", false, { isEmpty: () => true, peek: () => undefined, take: () => {} });
  /** The lane of the input that is being admitted or run. */
  #current = this.#waking;
  readonly #channelLanes = new Map<Channel, Lane>();
  /**
   * The lane for each kind of input, except the kinds that only come from peers. After a restart, `restore` refills the
   * lanes.
   */
  readonly #laneOf: Readonly<Record<Exclude<TurnInput["kind"], "outcome" | "unusable">, Lane>> = {
    system: makeLane("system", false, {
      isEmpty: () => this.#systemTurns.length === 0,
      peek: () => this.#systemTurns.peek()?.input,
      take: () => void this.#systemTurns.shift(),
    }),
    deferred: makeLane(
      "deferred",
      true,
      {
        isEmpty: () => this.#deferred.length === 0,
        peek: () => this.#deferred.ready(this.#ports.state()),
        take: (input) => this.#deferred.taken(input as DeferredInput),
      },
      true,
    ),
    local: makeLane("local", true, {
      isEmpty: () => this.#localIds.length === 0,
      peek: () => this.#peekLocal(),
      take: () => this.#shiftLocal(),
    }),
    timer: makeLane("timers", true, {
      isEmpty: () => this.#timersDueAt > this.#ports.now(),
      peek: () => this.#peekTimer(),
      take: () => void this.#timers.shift(),
    }),
    effect: makeLane("effects", true, {
      isEmpty: () => this.#effectOutcomes.length === 0,
      peek: () => this.#effectOutcomes.peek(),
      take: () => this.#effectOutcomes.shift(),
    }),
    request: makeLane("external", false, {
      isEmpty: () => this.#ports.requests.queue.length === 0,
      peek: () => this.#admitFirst(this.#ports.requests.queue),
      take: () => void this.#ports.requests.queue.shift(),
    }),
  };

  constructor(ports: TurnQueuePorts) {
    this.#ports = ports;
    this.#deferred = new DeferredRequests(ports);
    this.#aside = new RetryLanes({
      ...ports,
      guardHolds: (request) => this.#deferred.mayRun(ports.state(), request),
      emptied: () => this.wakeChannels(),
      maxBytes: ports.maxAsideBytes,
    });
  }

  // ---- what comes in

  /** Called when the due times of all timers may have changed. */
  timersMoved(): void {
    this.#timers.clear();
    for (const timer of this.#ports.state().timers.values()) this.#timers.add(timer.dueAt, timer.id);
  }

  restore(): void {
    const state = this.#ports.state();
    this.timersMoved();
    this.#addLocal([...state.local.keys()].sort((a, b) => a - b));
    this.#deferred.restore(state);
    for (const lane of [this.#laneOf.local, this.#laneOf.timer, this.#laneOf.deferred]) this.#lanes.wake(lane);
  }

  /** Adds the timers and messages that a committed turn has left to be done. */
  addOutputs(outputs: TurnOutputs): void {
    for (const timer of outputs.timers) this.#timers.add(timer.dueAt, timer.id);
    if (outputs.localIds.length > 0) this.#addLocal(outputs.localIds);
    for (const id of outputs.deferredIds) this.#deferred.add(id, this.#ports.state());
    for (const service of outputs.unlocked) this.#deferred.unlock(service);
    if (outputs.endsPostponement) this.#lanes.resumeUncounted();
    if (outputs.unlocked.length > 0) this.#lanes.wake(this.#laneOf.deferred);
  }

  #addLocal(ids: readonly number[]): void {
    const state = this.#ports.state();
    for (const id of ids) {
      const peer = this.#isInherited(id) ? undefined : keptFor(state.local.get(id)!);
      if (peer === undefined) this.#localIds.push(id);
      else this.#lanes.wake(this.#aside.add({ kind: "local", id }, peer));
    }
    if (this.#localIds.length > 0) this.#lanes.wake(this.#laneOf.local);
  }

  /**
   * Whether a restore has put this message of the node to itself into the part. Its sender may now be in any other part, so the
   * channels wait until it has run (K4).
   */
  #isInherited(id: number | undefined): boolean {
    return id !== undefined && id <= (this.#ports.state().restoredWith?.lastId ?? 0);
  }

  #shiftLocal(): void {
    const id = this.#localIds.shift();
    if (this.#isInherited(id) && !this.#isInherited(this.#localIds.peek())) this.wakeChannels();
  }

  addRequest(request: ExternalRequest): void {
    this.#ports.requests.queue.push(request);
    this.#lanes.wake(this.#laneOf.request);
  }

  addEffectOutcome(key: string, outcome: Outcome<unknown>, isDeadly = false): void {
    this.#effectOutcomes.add(key, outcome, isDeadly);
    this.#lanes.wake(this.#laneOf.effect);
  }

  /** Adds an outcome whose turn cannot run soon. */
  keepEffectOutcome(key: string, outcome: Outcome<unknown>): void {
    if (!outcome.ok) return this.addEffectOutcome(key, outcome);
    this.#effectOutcomes.addAsBytes(key, outcome.value);
    this.#lanes.wake(this.#laneOf.effect);
  }

  addSystem(input: SystemInput, operation?: number): void {
    this.#systemTurns.push({ input, operation });
    this.#lanes.wake(this.#laneOf.system);
  }

  /** Called when a message has arrived in the channel's inbox. */
  wakeChannel(channel: Channel): void {
    this.#lanes.wake(this.#channelLanes.get(channel) ?? this.#addLane(channel));
  }

  #addLane(channel: Channel): Lane {
    const lane = makeLane(channel.peer, true, {
      isEmpty: () => channel.inbox.length === 0,
      peek: () => this.#readInbox(channel),
      take: () => channel.consume(),
    });
    lane.channel = channel;
    this.#channelLanes.set(channel, lane);
    return lane;
  }

  /** Called when requests of peers are accepted again. */
  wakeChannels(): void {
    for (const lane of this.#channelLanes.values()) if (!lane.isEmpty()) this.#lanes.wake(lane);
  }

  /**
   * Called when the channel restarts. A message that failed at its head is gone with the inbox, so the next message
   * gets all of its tries.
   */
  beginAnew(channel: Channel): void {
    const lane = this.#channelLanes.get(channel);
    if (lane !== undefined) lane.attempts = 0;
    this.#aside.dropExpected();
  }

  // ---- what goes out

  next(): NextTurn | undefined {
    const { shortage, isPaused } = this.#ports.memory.verdict;
    if (shortage !== undefined) this.#refuseRequests(shortage);
    if (isPaused) return this.#nextOfSystem();
    for (let lane = this.#lanes.next(); lane !== undefined; lane = this.#lanes.next()) {
      this.#current = lane;
      const input = lane.peek();
      if (input === undefined) continue;
      if (input.kind === "system") return this.#systemTurn(lane, input);
      return { lane, input, channel: lane.channel, operation: undefined };
    }
    return undefined;
  }

  #systemTurn(lane: Lane, input: SystemInput): NextTurn {
    const operation = lane === this.#laneOf.system ? this.#systemTurns.peek()?.operation : undefined;
    if (lane !== this.#laneOf.timer) return { lane, input, channel: lane.channel, operation };
    this.#lanes.wake(lane);
    return { lane: this.#waking, input, channel: undefined, operation };
  }

  // ---- inputs that are not ready

  /** Whether the running input may wait in its lane. Nothing may overtake a deferred message, and system turns always run. */
  get mayWaitForRoom(): boolean {
    return this.#current !== this.#laneOf.deferred && this.#current !== this.#laneOf.system;
  }

  get mayDeferReads(): boolean {
    return this.mayWaitForRoom && this.#current.misses < maxMisses;
  }

  /** A system turn never waits in a lane, also if it wakes a key for the input at the head of one. */
  beginSystemTurn(): void {
    this.#current = this.#laneOf.system;
  }

  /** The input stays at the head of its lane until `resumeUnready`, so nothing overtakes it. */
  pauseUnready(lane: Lane, hasMissed: boolean): void {
    if (hasMissed) lane.misses++;
    this.#lanes.pauseUnready(lane);
  }

  resumeUnready(): void {
    this.#lanes.resumeUnready();
  }

  /** The head of the lane after a key has woken for it. The input may now have to stay behind one that has failed. */
  peekAgain(next: NextTurn): NextTurn | undefined {
    if (next.input.kind === "system") return next;
    this.#current = next.lane;
    const input = next.lane.peek();
    return input && { ...next, input };
  }

  /** The services of the next requests in a lane, as their senders have named them. */
  upcomingServices(lane: Lane, max: number): string[] {
    const { local } = this.#ports.state();
    if (lane === this.#laneOf.request) return upcomingServices.ofRequests(this.#ports.requests.queue, max);
    if (lane === this.#laneOf.local) return upcomingServices.ofLocal(this.#localIds, local, max);
    return lane.channel === undefined ? [] : upcomingServices.ofInbox(lane.channel, max);
  }

  /** The entries of idempotency keys that the next requests in a lane will read. */
  upcomingKeyReads(lane: Lane, max: number): string[] {
    return lane === this.#laneOf.request ? this.#ports.requests.upcomingReads(max) : [];
  }

  // ---- after a turn

  /** Refuses the requests from outside that were accepted before memory became short. */
  #refuseRequests(why: string): void {
    const { queue } = this.#ports.requests;
    for (let request = queue.shift(); request !== undefined; request = queue.shift())
      this.#ports.answer(request.request, backpressureOutcome(request, why));
  }

  /**
   * Returns the next system turn while all other work is paused. The other lanes keep their positions in the ready
   * queue.
   */
  #nextOfSystem(): NextTurn | undefined {
    const first = this.#systemTurns.peek();
    this.beginSystemTurn();
    return first && { lane: this.#laneOf.system, input: first.input, channel: undefined, operation: first.operation };
  }

  /** Called when the turn has consumed its input. `wrote`: the turn changed state, so guards may hold now. */
  consumed({ lane, input }: NextTurn, wrote: boolean): void {
    lane.attempts = 0;
    lane.misses = 0;
    lane.take(input);
    if (!wrote) return;
    if (this.#deferred.length > 0) this.#lanes.wake(this.#laneOf.deferred);
    if (this.#aside.isEmpty) return;
    for (const lane of this.#aside.lanes()) this.#lanes.wake(lane);
  }

  /**
   * Called when the turn is over, whether or not it consumed its input: its lane goes back into the queue if it has
   * more.
   */
  done({ lane }: NextTurn): void {
    if (lane.pausedUntil === 0 && !lane.isEmpty()) this.#lanes.wake(lane);
  }

  /**
   * Called when the turn has failed and its input is to be tried again: it steps aside until then, if it has not done
   * so already. `counts`: the try counts towards the input's limit.
   */
  retry({ lane, input, channel }: NextTurn, until: number, counts: boolean): void {
    let waiting = lane;
    if (lane === this.#laneOf.request) {
      waiting = this.#postponed.add(this.#ports.requests.queue.shift()!, this.#ports.now());
    } else if (channel !== undefined && input.kind === "system") {
      // The message cannot step aside, because the state cannot hold it: it stays at the head of the channel.
      this.#aside.dropExpected();
    } else if (!this.#postponed.has(lane) && !this.#aside.has(lane) && lane.attempts === 0) {
      // A peer's message follows as soon as its channel has its next turn.
      if (channel === undefined) {
        lane.take(input);
        waiting = this.#aside.add(input, lane.name);
      } else if (!this.#aside.isFull || this.#mustKeepMoving(channel))
        waiting = this.#aside.expect(input, lane.name, channel.peer);
    }
    this.#lanes.pause(waiting, until, counts);
    if (waiting === lane) this.wakeChannels();
  }

  /** Wakes the lanes whose timers or pauses are due. */
  advance(): void {
    if (this.#timers.length > 0) this.#timers.compact(this.#ports.state().timers);
    if (this.#timersDueAt <= this.#ports.now()) this.#lanes.wake(this.#laneOf.timer);
    this.#lanes.resume(this.#ports.now());
  }

  get hasReady(): boolean {
    return this.#ports.memory.verdict.isPaused ? this.#systemTurns.length > 0 : this.#lanes.hasReady;
  }

  /** When the next timer or the end of a pause is due, in node time; Infinity when nothing is. */
  get nextDueAt(): number {
    if (this.#ports.memory.verdict.isPaused) return Infinity;
    return Math.min(this.#laneOf.timer.pausedUntil === 0 ? this.#timersDueAt : Infinity, this.#lanes.nextResumeAt);
  }

  get #timersDueAt(): number {
    return Math.min(this.#timers.dueAt, this.#ports.sleep()?.firstTimer?.dueAt ?? Infinity);
  }

  /** The entries of the timer queue, including outdated ones. */
  get timerCount(): number {
    return this.#timers.length;
  }

  // ---- the lanes' heads

  #readInbox(channel: Channel): TurnInput | undefined {
    const message = channel.inbox.peek();
    if (message === undefined || this.#isInherited(this.#localIds.peek())) return undefined;
    try {
      const payload = readPayload(message.bytes, message.start);
      if (payload.kind === "request" && this.#ports.memory.verdict.shortage !== undefined) return undefined;
      if (payload.kind === "failure") this.#noteFailure(channel.peer, payload.what, payload.error);
      const begun = this.#ports.state().histories?.get(channel.peer)?.begun;
      const trace = channel.traces.received.of(channel.executed + 1);
      const input = messageInput(channel.peer, payload, begun, trace, this.#ports.part);
      return this.#aside.isEmpty ? input : this.#unlessBehind(channel, input);
    } catch (error) {
      return this.#unreadable(channel.peer, error);
    }
  }

  #noteFailure(peer: string, what: string, error: unknown): void {
    const message = `${peer}: ${what} failed, and no caller waits for the answer: ${messageOf(error)}`;
    this.#ports.note({ level: "warn", message });
  }

  #unreadable(peer: string, error: unknown): TurnInput {
    if (!(error instanceof DecodeError)) throw error;
    const message = `a message from ${peer} could not be read and was dropped: ${error.message}`;
    this.#ports.note({ level: "error", code: "MK_FRAME_MALFORMED", message });
    return { kind: "unusable", what: "bytes that cannot be read" };
  }

  /**
   * A message behind one that has failed moves to the retry lane as well, so that messages for other services go on.
   * While the messages in that lane are running, it waits for them in its channel.
   */
  #unlessBehind(channel: Channel, input: TurnInput): TurnInput | undefined {
    const lane = this.#aside.laneFor(input, channel.peer);
    if (lane === undefined) return input;
    const runs = lane.pausedUntil === 0 && !lane.isEmpty();
    const hasRoom = !this.#aside.isFull || (this.#lanes.isWaiting(lane) && this.#mustKeepMoving(channel));
    const staysHere = !hasRoom || this.#channelLanes.get(channel)!.attempts > 0;
    return runs || staysHere ? undefined : stepAside(input);
  }

  /**
   * Whether waiting inputs may need something that arrives behind the channel's messages: the rows of a list, or the
   * acknowledgements that make room in the outbox. To stop such a channel at the limit of the retry lanes would be a
   * deadlock, so only a shortage of memory stops it.
   */
  #mustKeepMoving({ peer, outbox }: Channel): boolean {
    const part = indexOfPart(this.#ports.part, peer);
    return this.#ports.outboxes.crowded.has(outbox) || (part !== undefined && this.#ports.awaitsRows(part));
  }

  #peekLocal(): TurnInput | undefined {
    const { local } = this.#ports.state();
    for (let id = this.#localIds.peek(); id !== undefined; id = this.#localIds.peek()) {
      const input = { kind: "local", id } as const;
      // An upgrade may have turned some of these messages into dead letters.
      if (local.has(id)) {
        const aside = this.#aside.isEmpty ? undefined : this.#aside.laneFor(input);
        if (aside === undefined) return input;
        this.#lanes.wake(this.#aside.add(input, aside.name));
      }
      this.#shiftLocal();
    }
    return undefined;
  }

  #peekTimer(): TurnInput | undefined {
    const { timers } = this.#ports.state();
    const sleep = this.#ports.sleep();
    const asleep = sleep?.firstTimer;
    while (this.#timers.dueAt <= this.#ports.now()) {
      const next = this.#timers.next!;
      if (asleep !== undefined && isDueBefore(asleep, next)) break;
      const input = { kind: "timer", id: next.id } as const;
      if (timers.get(next.id)?.dueAt === next.dueAt && this.#aside.laneFor(input) === undefined) return input;
      this.#timers.shift();
    }
    if (asleep === undefined || asleep.dueAt > this.#ports.now()) return undefined;
    if (!sleep!.sweeper.isBehind) return sleep!.wakingFor(asleep);
    this.#lanes.pauseUnready(this.#laneOf.timer);
    return undefined;
  }

  /** The next outside request that needs a turn. Requests before it that need none are answered here. */
  #admitFirst(queue: Queue<ExternalRequest>): TurnInput | undefined {
    const { requests } = this.#ports;
    for (let request = queue.peek(); request !== undefined; request = queue.peek()) {
      if (queue === requests.queue && this.#postponed.isBehindOthers(request)) {
        this.#postponeBehindOthers(queue.shift()!);
        continue;
      }
      const admission = requests.admit(request, this.#ports.state());
      if (admission.kind === "run") return admission.input;
      if (admission.kind === "wait") return this.#waitForAdmission(admission.read);
      queue.shift();
      this.#current.misses = 0;
      if (admission.kind === "answer") this.#ports.answer(request.request, admission.outcome);
    }
    return undefined;
  }

  /** A kernel may get its sleep only at the end of the step in which the first request waits for room. */
  #waitForAdmission(read: SortedRead | undefined): undefined {
    if (read !== undefined) this.#ports.sleep()!.wait(this.#current, read);
    else this.pauseUnready(this.#current, false);
  }

  #postponeBehindOthers(request: ExternalRequest): void {
    if (!this.#postponed.isFull) this.#postponed.add(request, this.#ports.now());
    else
      this.#ports.answer(request.request, backpressureOutcome(request, "too many requests wait for lists or erasures"));
  }

  /** Whether this is a request from outside that may wait until its key or list is ready. A live query is asked again anyway. */
  mayPostponeRequest({ lane, input }: NextTurn): boolean {
    if (lane.retries || input.kind !== "request" || input.mustRead instanceof LiveRead) return false;
    return !this.#ports.requests.isStopping && this.#postponed.mayWait(lane, this.#ports.now());
  }

  get postponedCount(): number {
    return this.#postponed.length;
  }
}
