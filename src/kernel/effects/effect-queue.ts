/**
 * The queue of one effect, from which its slots pull. It has a lane for each `perKey` key, or else for each owner, and
 * serves the lanes round robin. Whatever delays a run ends in a time: its own backoff, or the gate of its lane or of the
 * whole effect (start-gate.ts). Nothing is kept of a lane that has no runs and has not been used lately.
 *
 * Times are ms since the start of the process. effect-queues.ts moves runs through their phases.
 */
import { assert } from "../../base/assert.ts";
import { messageOf } from "../../base/error.ts";
import type { NodePart } from "../../base/part.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import type { EffectPolicy, Rate } from "../../service/effect.ts";
import {
  laneOfKey,
  laneOfOwner,
  ownerOfLane,
  type QueuePlace,
  queueEntryKey,
} from "../../turn/sorted/effect-entries.ts";
import type { EffectState } from "../../turn/state/node-state.ts";
import { DueHeap } from "../../base/collections/due-heap.ts";
import { EffectLane, hashOfLane, ownerOfEffect, Run } from "./effect-lane.ts";
import { Rotation } from "../../base/collections/rotation.ts";
import { type SleepingLanePorts, SleepingLanes } from "./sleeping-lanes.ts";
import type { Note } from "../contract/kernel-effect.ts";
import { shareOfRate, unusedSharesNote } from "../rates/rate-shares.ts";
import type { StartPermits } from "../rates/start-permits.ts";
import { StartGate, type TryStart } from "./start-gate.ts";

/** With fewer waiting runs, the slots could run dry before the turns that ask for further ones are durable. */
const minBacklog = 128;
/** This many waiting runs of a single owner show that the calls are not spread over the parts. */
const minLoneRuns = 10;

export interface QueuePorts extends SleepingLanePorts {
  readonly part: NodePart | undefined;
  permitsOf(effect: string): StartPermits | undefined;
  hasPausedOwners(): boolean;
}

export class EffectQueue {
  readonly name: string;
  readonly policy: EffectPolicy;
  readonly gate: StartGate;
  /** Undefined unless part 0 grants the starts. The gate then leaves the effect's `rate` to these permits. */
  readonly permits: StartPermits | undefined;
  /** Whether any gate counts the starts. */
  readonly hasRate: boolean;
  readonly sleeping: SleepingLanes;
  /** The runs that have a slot. */
  readonly slots = new Set<Run>();
  /** How many runs wait for a slot, for their time or for an operator, without those that sleep. */
  waitingCount = 0;
  readonly #ports: QueuePorts;
  /** The ready lanes could start a run when they joined the line. */
  readonly #lanes = new Rotation<EffectLane>();
  readonly #timedLanes = new DueHeap<EffectLane>();
  readonly #timedRuns = new DueHeap<Run>();
  readonly #paused = new Set<Run>();
  /** By the hash of a lane that this process has not used yet: until when the last process has throttled it. */
  readonly #throttledHashes = new Map<string, number>();
  #hashesExpireAt = 0;
  /** The run that has taken a permit, until the driver has it admitted. */
  #permitted: Run | undefined;
  #hasNotedShares = false;

  constructor(name: string, policy: EffectPolicy, ports: QueuePorts) {
    this.name = name;
    this.policy = policy;
    this.#ports = ports;
    this.permits = ports.permitsOf(name);
    const rates: Rate[] =
      policy.rate === undefined || this.permits !== undefined ? [] : [shareOfRate(policy.rate, ports.part)];
    this.gate = new StartGate(rates);
    this.hasRate = rates.length > 0 || this.permits !== undefined || policy.perKeyRate !== undefined;
    this.sleeping = new SleepingLanes(name, ports);
  }

  // ---- runs come and go

  /** The run is in no lane's queue yet. If `perKey` fails, it gets the lane of its owner, and `mistakeOf` says why. */
  newRun(effect: EffectState): Run {
    const key = this.#keyOf(effect);
    const lane = this.#laneOf(typeof key === "string" ? laneOfKey(key) : laneOfOwner(ownerOfEffect(effect)));
    lane.runCount++;
    return new Run(effect, lane, this.#ports.now());
  }

  /** Why the run must fail without a try; undefined if it may run. */
  mistakeOf({ effect, lane }: Run): string | undefined {
    const key = ownerOfLane(lane.name) === undefined ? undefined : this.#keyOf(effect);
    return typeof key === "object" ? key.mistake : undefined;
  }

  #keyOf({ args }: EffectState): string | { readonly mistake: string } | undefined {
    const { perKey } = this.policy;
    if (perKey === undefined) return undefined;
    try {
      const key: unknown = perKey.key(...ownCopy(args));
      return typeof key === "string" ? key : { mistake: `its \`perKey.key\` has returned ${typeof key}, not a string` };
    } catch (error) {
      return { mistake: `its \`perKey.key\` has thrown: ${messageOf(error)}` };
    }
  }

  #laneOf(id: string): EffectLane {
    let lane = this.#lanes.get(id);
    if (lane === undefined) {
      const rate = this.policy.perKeyRate;
      lane = new EffectLane(id, rate && new StartGate([rate]));
      this.#lanes.add(lane);
      if (this.#throttledHashes.size > 0) this.#inheritThrottling(lane);
    }
    return lane;
  }

  /** Lets a detached run wait, from `dueAt` on in its lane. */
  enqueue(run: Run, dueAt = run.dueAt): void {
    run.dueAt = dueAt;
    this.waitingCount++;
    if (dueAt > this.#ports.now()) {
      run.phase = "delayed";
      this.#timedRuns.add(run);
      return;
    }
    const { lane } = run;
    run.phase = "queued";
    lane.add(run);
    this.#review(lane);
  }

  /** Gives a queued run a slot. */
  release(run: Run): void {
    assert(run.phase === "queued", "only a queued run gets a slot");
    const { lane } = run;
    const now = this.#ports.now();
    this.detach(run);
    run.phase = "released";
    this.slots.add(run);
    lane.takenSlots++;
    if (this.permits !== undefined) {
      this.permits.take();
      this.#permitted = run;
    }
    this.gate.pass(run, now);
    lane.gate?.pass(run, now);
    this.#review(lane);
  }

  start(run: Run): void {
    assert(run.phase === "released", "a run starts once for each slot that it gets");
    run.phase = "running";
    const activity = run.activity!;
    if (this.hasRate) activity.start = { at: this.#ports.now(), hadSender: activity.hasSender };
    this.#noteStart(run, activity.start);
  }

  /** Notes when a try really starts. If its permit has expired by then and the run `mayWait`, queues it again and returns false. */
  admit(run: Run, now: number, mayWait: boolean): boolean {
    this.#permitted = undefined;
    const waits = this.permits?.admit(now, mayWait) === false;
    run.activity!.start!.at = waits ? -Infinity : now;
    if (!waits) return true;
    this.detach(run);
    this.enqueue(run);
    return false;
  }

  #noteStart({ lane }: Run, start: TryStart | undefined): void {
    this.gate.started(start);
    lane.gate?.started(start);
    this.#review(lane);
  }

  /** Keeps the slot of a run whose try has ended, until `takeDue` returns it. */
  rest(run: Run, until: number): void {
    assert(run.phase === "running", "only a running run can rest");
    run.phase = "resting";
    run.dueAt = until;
    this.#timedRuns.add(run);
  }

  /** Takes the run out of wherever it waits, and frees its slot. Its phase is then "ended". */
  detach(run: Run): void {
    const { lane, phase, hasSlot } = run;
    run.phase = "ended";
    if (phase === "queued") lane.remove(run);
    else if (phase === "paused") this.#paused.delete(run);
    else this.#timedRuns.remove(run);
    if (phase === "queued" || phase === "delayed" || phase === "paused") this.waitingCount--;
    if (!hasSlot) return;
    if (run === this.#permitted) {
      this.#permitted = undefined;
      this.permits!.giveBack();
    }
    this.slots.delete(run);
    lane.takenSlots--;
    this.gate.ended(run);
    lane.gate?.ended(run);
    if (phase === "released") this.#noteStart(run, undefined);
    else this.#review(lane);
  }

  remove(run: Run): void {
    this.detach(run);
    run.lane.runCount--;
    this.#review(run.lane);
  }

  // ---- sleep

  /** Where the run would wait if its key fell asleep. Undefined unless it waits. */
  placeOf({ phase, lane, dueAt, history }: Run): QueuePlace | undefined {
    if (phase !== "queued" && phase !== "delayed" && phase !== "paused") return undefined;
    return { lane: lane.name, process: this.#ports.process(), dueAt, lastTry: history };
  }

  /** Call it before the run is removed. */
  fellAsleep(run: Run): void {
    const place = this.placeOf(run)!;
    this.sleeping.add(run.lane, { ...place, entry: queueEntryKey(run.effect, place), at: run.effect.at ?? 0 });
  }

  /** Moves the cursor through the sleeping lanes by one. */
  seek(): void {
    this.sleeping.seek(
      (id) => this.#laneOf(id),
      (lane) => this.#review(lane),
    );
  }

  // ---- gates

  /** Starts no try before `until`: in the whole effect, or only in this lane. */
  throttle(until: number, id: string | undefined): void {
    if (id === undefined) return this.gate.close(until);
    const lane = this.#laneOf(id);
    this.#closeLane(lane, until);
    this.#review(lane);
  }

  /** Like `throttle`, for a lane that does not exist yet. */
  throttleHashed(until: number, hash: string): void {
    this.#throttledHashes.set(hash, until);
    this.#hashesExpireAt = Math.max(this.#hashesExpireAt, until);
  }

  #inheritThrottling(lane: EffectLane): void {
    if (this.#hashesExpireAt <= this.#ports.now()) return this.#throttledHashes.clear();
    const hash = hashOfLane(lane.name);
    const until = this.#throttledHashes.get(hash);
    this.#throttledHashes.delete(hash);
    if (until !== undefined) this.#closeLane(lane, until);
  }

  unthrottle(id: string | undefined): void {
    if (id === undefined) return this.gate.open();
    const lane = this.#laneOf(id);
    lane.gate?.open();
    this.#review(lane);
    if (this.sleeping.isCrowded) this.sleeping.searchAgain(false);
  }

  #closeLane(lane: EffectLane, until: number): void {
    if (lane.gate === undefined) {
      lane.gate = new StartGate([]);
      for (const run of this.slots) if (run.lane === lane && run.phase === "released") lane.gate.pass(run, 0);
    }
    lane.gate.close(until);
  }

  /** When a waiting run is tried next, if a failed try or a throttling provider has set a time for that. */
  nextTryAt({ phase, dueAt, lane }: Run): number | undefined {
    return phase === "queued" || phase === "delayed" ? this.nextTryIn(lane.name, dueAt) : undefined;
  }

  nextTryIn(lane: string, dueAt: number): number | undefined {
    const inherited = this.#throttledHashes.size > 0 ? this.#throttledHashes.get(hashOfLane(lane)) : undefined;
    const ofLane = this.#lanes.get(lane)?.gate?.throttledUntil ?? inherited ?? 0;
    const at = Math.max(dueAt, this.gate.throttledUntil, ofLane);
    return at > this.#ports.now() ? at : undefined;
  }

  /** Ends the backoff of a waiting run. */
  hurry(run: Run): void {
    if (this.sleeping.isCrowded) this.sleeping.searchAgain(false);
    this.detach(run);
    this.enqueue(run, Math.min(run.dueAt, this.#ports.now()));
  }

  /** Call it when an operator has resumed the effects of an owner. */
  resumeOwners(hasSleepers: boolean): void {
    if (hasSleepers || this.sleeping.hasOpenLanes) this.sleeping.searchAgain(true);
    for (const run of [...this.#paused]) {
      this.detach(run);
      this.enqueue(run);
    }
    for (const lane of this.#lanes.all) this.#review(lane);
  }

  // ---- what starts next

  /** When `takeDue` or `seek` has to be called. */
  get dueAt(): number {
    return Math.min(this.#timedRuns.dueAt, this.#timedLanes.dueAt, this.sleeping.dueAt);
  }

  /** Queues the runs whose backoff is over, and stops at a resting one, which it returns. Call it until it returns none. */
  takeDue(): Run | undefined {
    const now = this.#ports.now();
    for (let lane = this.#timedLanes.takeDue(now); lane !== undefined; lane = this.#timedLanes.takeDue(now))
      this.#review(lane);
    for (let run = this.#timedRuns.takeDue(now); run !== undefined; run = this.#timedRuns.takeDue(now)) {
      const wasResting = run.phase === "resting";
      this.detach(run);
      this.enqueue(run);
      if (wasResting) return run;
    }
    return undefined;
  }

  /** Whether tries are running, and a backlog waits for their slots. */
  get isBehind(): boolean {
    const hasBacklog = this.waitingCount >= minBacklog || this.sleeping.hasOpenLanes;
    return hasBacklog && this.hasReadyLanes && this.slots.size >= this.policy.concurrency;
  }

  get hasReadyLanes(): boolean {
    return this.#lanes.first !== undefined;
  }

  /** The lane whose turn it is, which then goes to the end of the rotation. */
  nextLane(): EffectLane | undefined {
    for (let lane = this.#lanes.first; lane !== undefined; lane = this.#lanes.first) {
      this.#lanes.dequeue(lane);
      this.#review(lane);
      if (this.#lanes.isReady(lane)) return lane;
    }
    return undefined;
  }

  /** The first run of the lane that is awake, and whose owner is not paused. */
  firstOf(lane: EffectLane): Run | undefined {
    for (let run = lane.oldest; run !== undefined && this.#isPaused(run); run = lane.oldest) {
      lane.remove(run);
      run.phase = "paused";
      this.#paused.add(run);
    }
    this.#review(lane);
    return lane.oldest;
  }

  #isPaused({ effect }: Run): boolean {
    return this.#ports.hasPausedOwners() && this.#ports.isOwnerPaused(this.name, ownerOfEffect(effect));
  }

  /** Whether the lane and the owner of a run allow it to start ahead of its turn. */
  mayJump(run: Run): boolean {
    return run.phase === "queued" && this.#opensAt(run.lane) <= this.#ports.now() && !this.#isPaused(run);
  }

  /** Whether each lane has one try at a time, so that the outside sees their order. */
  get isSerial(): boolean {
    return this.policy.concurrency === 1 || this.policy.perKey?.concurrency === 1;
  }

  hasRoomIn({ takenSlots }: EffectLane): boolean {
    return takenSlots < (this.policy.perKey?.concurrency ?? Infinity);
  }

  /** Infinity while the lane waits for a slot of its own, or for an operator. */
  #opensAt(lane: EffectLane): number {
    if (!this.hasRoomIn(lane)) return Infinity;
    const owner = this.#ports.hasPausedOwners() ? ownerOfLane(lane.name) : undefined;
    if (owner !== undefined && this.#ports.isOwnerPaused(this.name, owner)) return Infinity;
    return lane.gate?.opensAt(this.#ports.now()) ?? 0;
  }

  /** Lets the lane take its turn if it can, or wait for its time, or forgets it. */
  #review(lane: EffectLane): void {
    const now = this.#ports.now();
    const workAt = lane.oldest === undefined ? (lane.window?.dueAt ?? Infinity) : 0;
    if (this.#lanes.isReady(lane)) {
      if (workAt <= now) return;
      this.#lanes.dequeue(lane);
    }
    this.#timedLanes.remove(lane);
    const readyAt = workAt === Infinity ? Infinity : Math.max(workAt, this.#opensAt(lane));
    if (readyAt > now && lane.window !== undefined && lane.takenSlots === 0 && this.sleeping.isCrowded)
      this.sleeping.close(lane, readyAt);
    const isUnused = lane.runCount === 0 && lane.window === undefined;
    lane.dueAt = isUnused ? (lane.gate?.idleAt ?? 0) : readyAt;
    if (lane.dueAt === Infinity) return;
    if (lane.dueAt > now) this.#timedLanes.add(lane);
    else if (!isUnused) this.#lanes.enqueue(lane);
    else if (this.#lanes.get(lane.name) === lane) this.#lanes.delete(lane);
  }

  // ---- for operators

  /** Call it while the gate delays runs. Returns a warning, once, if they are of a caller who cannot use the shares of other parts. */
  takeSharesNote(services: ReadonlyMap<string, unknown>): Note | undefined {
    const { part } = this.#ports;
    const { rate, perKey } = this.policy;
    if (part === undefined || rate === undefined || this.#hasNotedShares || this.gate.isClosed) return undefined;
    if (this.permits !== undefined) return undefined;
    const isOfService = services.has(this.#lanes.first?.oldest?.effect.service ?? "");
    const isOfOneOwner = perKey === undefined && this.#lanes.size === 1 && this.waitingCount >= minLoneRuns;
    this.#hasNotedShares = isOfService || isOfOneOwner;
    return this.#hasNotedShares ? unusedSharesNote(this.name, rate, part, isOfService) : undefined;
  }

  /** Node time at which the oldest effect that is awake was asked for. Of each lane, only the front is looked at. */
  get oldestAt(): number {
    let oldest = Infinity;
    const visit = (run: Run | undefined): void => {
      oldest = Math.min(oldest, run?.effect.at ?? Infinity);
    };
    for (const lane of this.#lanes.all) visit(lane.oldest);
    for (const runs of [this.slots, this.#timedRuns.items, this.#paused]) for (const run of runs) visit(run);
    return oldest;
  }
}
