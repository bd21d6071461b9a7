/**
 * What the kernel keeps in memory about an effect that is under way, which is its *run*, and the *lane* in which the run
 * waits: that of its `perKey` key, or else of its owner. A backlog may have a million of both, so they are small.
 */
import { hash53 } from "../../base/hash.ts";
import { topOfName } from "../../base/service-key.ts";
import { Writer } from "../../codec/writer.ts";
import type { LastTry, SleepingEffect } from "../../turn/sorted/effect-entries.ts";
import type { EffectState } from "../../turn/state/node-state.ts";
import { type Due, DueHeap } from "../../base/collections/due-heap.ts";
import { type Linked, LinkedList } from "../../base/collections/linked-list.ts";
import type { StartGate, TryStart } from "./start-gate.ts";

export type RunPhase =
  /** The turn that has asked for the effect is not durable yet. */
  | "unsynced"
  /** In its lane. */
  | "queued"
  /** In a backoff, until `dueAt`. */
  | "delayed"
  /** An operator has paused the effects of its owner, whose lane it shares with other owners. */
  | "paused"
  /** It has a slot, and starts when its mark is durable (start-marks.ts). */
  | "released"
  | "running"
  /** It keeps its slot until `dueAt`, because an outage would make the runs behind it fail too. */
  | "resting"
  /** Its last try is over, and its outcome or its last values wait for their turns. */
  | "ended";

/** The earlier tries of a run, in this process. */
export interface TryHistory extends LastTry {
  /** Only if the last try has met an outage: how many in a row have, and when. */
  readonly outages?: { readonly count: number; readonly at: number } | undefined;
}

/** A run from its release until its outcome is consumed, or until it waits again and the driver has forgotten it. */
export interface Activity {
  mayHaveRun: boolean;
  /** Only under a rate: the start of its latest try, and whether it had a sender before that. */
  start?: TryStart & { readonly hadSender: boolean };
  /** It has the slot of a run that waits (slot-lending.ts). */
  isBorrower: boolean;
  /** An outcome or a batch of values waits for its turn. */
  hasOutcome: boolean;
  /** The rest is for effects that yield. The driver has a generator or values for the run. */
  hasSender: boolean;
  /** The loop waits for a batch, and the driver knows that. */
  isAsked: boolean;
  /** The generator waits at `yield`. */
  isSuspended: boolean;
}

export class Run implements Due, Linked<Run> {
  /** Between two batches, the entry of an effect that yields is in no table. */
  effect: EffectState;
  readonly lane: EffectLane;
  phase: RunPhase = "unsynced";
  /** Since when it may start, or from when on, in ms since the start of the process. */
  dueAt: number;
  heapIndex = -1;
  previous: Run | undefined = undefined;
  next: Run | undefined = undefined;
  history: TryHistory | undefined = undefined;
  activity: Activity | undefined = undefined;

  constructor(effect: EffectState, lane: EffectLane, dueAt: number) {
    this.effect = effect;
    this.lane = lane;
    this.dueAt = dueAt;
  }

  activate(): Activity {
    this.activity ??= {
      mayHaveRun: false,
      isBorrower: false,
      hasOutcome: false,
      hasSender: false,
      isAsked: false,
      isSuspended: false,
    };
    return this.activity;
  }

  /** Whether an earlier try in this process may have done work. */
  get mayHaveWorked(): boolean {
    return this.history !== undefined && this.history.throttled?.work !== "none";
  }

  /** Whether it has waited for less time than the effect with this time and number. */
  isYoungerThan(dueAt: number, call: number): boolean {
    return this.dueAt > dueAt || (this.dueAt === dueAt && this.effect.call > call);
  }

  /** Whether it has a slot, or an outcome that waits for its turn. */
  get isBusy(): boolean {
    return this.hasSlot || this.activity?.hasOutcome === true;
  }

  get hasSlot(): boolean {
    return this.phase === "released" || this.phase === "running" || this.phase === "resting";
  }
}

/** Empty for an effect that was stored by a release which did not note its service. */
export function ownerOfEffect({ service = "" }: Pick<EffectState, "service">): string {
  return topOfName(service);
}

/** Stands for a lane in the state, because its name may be that of an owner who is erased later. */
export function hashOfLane(name: string): string {
  const writer = new Writer(256);
  writer.string(name);
  return hash53(writer.view()).toString(36);
}

/** What a lane knows of its effects that sleep with their keys (sleeping-lanes.ts). */
export interface LaneWindow {
  /** The entry from which reading goes on. */
  from: string;
  /** The effects that were read, the next one last. They may have woken since. */
  ahead: SleepingEffect[];
  /** None of them is due before this time. */
  dueAt: number;
  /** Node time at which the first of them was asked for. */
  oldestAt: number;
  /** It has passed the effects of a paused owner. */
  hasSkipped: boolean;
}

function isOlder(run: Run, other: Run): boolean {
  return other.isYoungerThan(run.dueAt, run.effect.call);
}

/** The list has the queued runs that have arrived in the order of their age. The lane is itself an item of its queue's rotation. */
export class EffectLane extends LinkedList<Run> implements Due, Linked<EffectLane> {
  /** The ID that its entries have in the sorted files. */
  readonly name: string;
  /** How many runs belong to it, in any phase, and how many of them have a slot. */
  runCount = 0;
  takenSlots = 0;
  /** Undefined unless it has a rate, or was throttled. */
  gate: StartGate | undefined;
  window: LaneWindow | undefined = undefined;
  previous: EffectLane | undefined = undefined;
  next: EffectLane | undefined = undefined;
  /** When it has to be looked at again. */
  dueAt = Infinity;
  heapIndex = -1;
  /** The queued runs that have arrived after younger ones, as those of a key that wakes do. Most lanes never have any. */
  #late: DueHeap<Run> | undefined = undefined;

  constructor(name: string, gate: StartGate | undefined) {
    super();
    this.name = name;
    this.gate = gate;
  }

  /** The queued run that has waited longest. */
  get oldest(): Run | undefined {
    const late = this.#late?.first;
    return late !== undefined && (this.first === undefined || isOlder(late, this.first)) ? late : this.first;
  }

  add(run: Run): void {
    if (this.last === undefined || !isOlder(run, this.last)) return this.push(run);
    this.#late ??= new DueHeap(isOlder);
    this.#late.add(run);
  }

  override remove(run: Run): void {
    if (this.has(run)) super.remove(run);
    else this.#late!.remove(run);
  }
}
