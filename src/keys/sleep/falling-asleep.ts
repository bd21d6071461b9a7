/**
 * Moves idle keys from the heap into sorted files, with their timers, suspended calls and queued effects, in slices between turns. It measures the awake
 * keys, finds the objects that they share with the rest of the state, and makes batches of their entries. kernel/sleep/sweeper.ts writes each
 * batch as a file. A key that is used before that file is listed stays awake, and its entries are deleted again.
 */
import { assert } from "../../base/assert.ts";
import { Writer } from "../../codec/writer.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import { SubgraphImageWriter, markAsleep } from "../../heap/images/subgraph-image.ts";
import { SharingCheck } from "../../heap/images/sharing.ts";
import {
  bytesOfRows,
  deletePackedRows,
  packRowsOfKey,
  rowsFallAsleep,
  rowsOfKey,
  stillHasRows,
} from "../../lists/rows/sleeper-rows.ts";
import { activeTurn } from "../../turn/running/active-turn.ts";
import type { WaitingReplies } from "../../turn/running/waiting-replies.ts";
import { codeTagsOf } from "../../turn/sorted/code-tags.ts";
import {
  callEntryKey,
  encodeSleeper,
  encodeTexts,
  type SleeperHeader,
  sleeperKey,
  sleeperTag,
  spaceOf,
  letterEntryKey,
} from "../../turn/sorted/sleeper-format.ts";
import { isUnchanged, leaveHeap, type PackedRequest, packUnfinished } from "../../turn/sorted/idempotency-entries.ts";
import { requestEntryKey } from "../../turn/sorted/idempotency-format.ts";
import { SharedNumbers, sharedTag } from "../../turn/sorted/shared-objects.ts";
import { firstTimerOf, type SleepingTimer } from "../../turn/sorted/sleeping-timers.ts";
import { maxBatch, type SortedBatch } from "../../turn/sorted/write-buffer.ts";
import { erasureOf } from "../../turn/state/erasures.ts";
import { EffectState, EventState, type NodeState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import { SuspendedCall } from "../../turn/state/suspended-call.ts";
import { isHeldLetter } from "../../turn/work/letter-view.ts";
import { callingServiceOf, isForwardedEvent, waitingOriginOf } from "../../turn/work/open-answers.ts";
import { workTagsOf } from "./sleeper-work.ts";
import { heldFramesOf, leaveStubs, type Letters, lettersToSleep, stubOf } from "./sleeping-letters.ts";
import { packEffect, type QueuePlace, queueEntryKey } from "../../turn/sorted/effect-entries.ts";
import { appended } from "../../base/short-list.ts";
import { isPathName } from "../../base/service-key.ts";
import { packStub, stubIdsIn } from "../../turn/sorted/letter-entries.ts";
import { countRefusedCalls } from "../../turn/state/dead-letters.ts";
import { mismatchOf } from "../../turn/state/letter-inputs.ts";
import type { SleepIndexes } from "./visits.ts";

/** About how many objects and slots a slice visits. That takes a few milliseconds. */
const sliceWork = 30_000;
/** Writing the image of a key takes about this many times as long as visiting its objects. */
const imageWorkFactor = 20;
/** The turn that lists a file takes about 2 µs for each object that leaves, and as long for a key as for ten objects. This keeps it near 40 ms. */
const maxObjectsInBatch = 20_000;
const objectsPerKey = 10;
/** A key with this many effects has a backlog of its own. */
const manyEffects = 32;
/** What the tables and indexes need for a key, beside its objects. */
export const bytesPerKey = 400;

/** Why an idle key stays awake. */
export type AwakeReason = "shared" | "effect" | "deferred" | "exclusive" | "held" | "ended" | "timer" | "erasing";

export interface StuckKeys {
  count: number;
  /** One of these keys, and for "shared" an object that it shares and that cannot stay behind. */
  readonly name: string;
  readonly object: object | undefined;
}

/** For warnings about keys that cannot sleep. */
export const sharingRemedy =
  "Sleeping keys can share data, up to 100,000 objects in a node, but no services, timers, promises, replies or ArrayBuffers. Keep a ref or a copy instead, or declare the kind with { sleep: false }.";

export interface SleepPlan {
  /** The most recently used keys stay awake as long as they fit into this. */
  readonly keepBytes: number;
  /** At most this many of them stay, however much room there is. Undefined if only their memory decides. */
  readonly keepCount: number | undefined;
  /** Without `keepCount`, no key falls asleep if all of them fit into this. */
  readonly enoughBytes: number;
  /**
   * Whether the *busy* keys stay awake, given their memory and that of the other keys. A key is busy while it has an effect, a deferred
   * message, an `exclusive` call or a held call. Sleep is like a restart, which a program expects least in the middle of such work.
   */
  keepsBusyKeys(busyBytes: number, otherBytes: number): boolean;
  /** Node time. Keys with a timer that is due by this time stay awake, as long as they fit into `dueBytes`. */
  dueBy(): number;
  readonly dueBytes: number;
  /** Whether a timer has failed or has to wait. Its key stays awake, because the timer would wake it again at once. */
  isTimerAside(id: number): boolean;
  /**
   * Whether further messages for the key wait for its owner's backlog. It then stays awake if it has many effects. Its sleep would end the
   * backpressure, and it would wake at once and grow, until it no longer fits into the heap.
   */
  isUnderBackpressure(name: string): boolean;
  /** With more calls that are held for a mismatch in the table of dead letters, keys take their stubs along. */
  readonly maxRefusedCalls: number;
  /** Gets the first timers of the keys that have left the heap. */
  fellAsleep(timers: readonly SleepingTimer[]): void;
  /** Where the effect waits in its queue. Undefined if it keeps its key awake, as a try does. */
  placeOf(effect: EffectState): QueuePlace | undefined;
  /** The key of the first entry of a timer, as far as it is known; `afterAllTimers` if there is none. */
  firstTimerEntry(): string;
}

interface Candidate {
  readonly name: string;
  readonly bytes: number;
}

interface MeasuredKey extends Candidate {
  readonly isBusy: boolean;
}

/** A key whose entries are in a batch. */
interface PackedKey extends Candidate {
  readonly roots: readonly object[];
  readonly objects: readonly object[];
  /** The objects that stay in the heap, by their numbers. */
  readonly shared: ReadonlyMap<number, object>;
  readonly header: SleeperHeader;
  readonly letters: Letters;
  readonly timer: SleepingTimer | undefined;
  /** The idempotency keys of the requests that wait in it. */
  readonly requests: readonly PackedRequest[];
}

export class FallingAsleep {
  /** The memory of the keys that may sleep and are awake, as far as they were measured. */
  awakeBytes = 0;
  freedBytes = 0;
  sleptCount = 0;
  /** Whether there are busy keys, and the plan keeps them awake. */
  keepsBusyKeys = false;
  readonly stuck = new Map<AwakeReason, StuckKeys>();
  /** The sizes of the keys that stay awake for work which ends without further inputs (`isPinned`). */
  readonly pinned = new Map<string, number>();
  /** The memory of the keys that stay awake for a timer that is due soon. */
  #dueBytes = 0;
  readonly #heap: Heap;
  readonly #state: NodeState;
  readonly #indexes: SleepIndexes;
  readonly #replies: WaitingReplies;
  readonly #plan: SleepPlan;
  readonly #sharing: SharingCheck;
  readonly #images: SubgraphImageWriter;
  readonly #image = new Writer(4096);
  #sliceEnd = sliceWork;

  constructor(heap: Heap, indexes: SleepIndexes, replies: WaitingReplies, plan: SleepPlan) {
    const state = heap.root as NodeState;
    this.#heap = heap;
    this.#state = state;
    this.#indexes = indexes;
    this.#replies = replies;
    this.#plan = plan;
    const numbers = new SharedNumbers(state.sleep);
    this.#images = new SubgraphImageWriter(this.#image, heap, (object) =>
      this.#sharing.isExclusive(object) ? undefined : numbers.getOrCreate(object),
    );
    const tables = [state.keyed!, state.timers, state.calls, state.effects, state.suspended, state.holds, state.dead];
    this.#sharing = new SharingCheck(
      heap,
      tables.filter((table) => table !== undefined),
      isForwardedEvent,
    );
    // A key that refers to a named service then claims none of that service's objects.
    for (const service of state.services.values()) this.#sharing.keep(service);
  }

  /** Yields undefined after each slice, and otherwise a batch, which must be committed before the next step. */
  *run(): Generator<SortedBatch | undefined, void> {
    const { recent } = this.#indexes;
    try {
      const candidates = yield* this.#measure(recent.beginSweep());
      const isEnough = this.#plan.keepCount === undefined && this.awakeBytes <= this.#plan.enoughBytes;
      if (candidates.length === 0 || isEnough) return;
      while (!this.#sharing.walk(this.#sliceEnd)) yield this.#endSlice();
      while (candidates.length > 0) {
        const batch = yield* this.#nextBatch(candidates);
        if (batch.entries.size > 0) yield batch;
      }
    } finally {
      recent.endSweep();
      this.#sharing.end();
    }
  }

  #endSlice(): undefined {
    this.#sliceEnd = this.#sharing.work + sliceWork;
  }

  /** Returns the keys that should sleep, the least recently used last. */
  *#measure(names: readonly string[]): Generator<undefined, Candidate[]> {
    const keys: MeasuredKey[] = [];
    let busyBytes = 0;
    for (const name of names) {
      if (this.#sharing.work >= this.#sliceEnd) yield this.#endSlice();
      this.#sharing.work += imageWorkFactor;
      if (!this.#state.keyed!.has(name)) continue;
      const rowBytes = bytesOfRows(rowsOfKey(this.#state, name).values());
      const bytes = this.#sharing.claim(this.#rootsOf(name)) + rowBytes + bytesPerKey;
      this.awakeBytes += bytes;
      const isBusy = this.#whyBusy(name) !== undefined;
      if (isBusy) busyBytes += bytes;
      keys.push({ name, bytes, isBusy });
    }
    this.keepsBusyKeys = busyBytes > 0 && this.#plan.keepsBusyKeys(busyBytes, this.awakeBytes - busyBytes);
    return this.#candidatesAmong(keys, this.keepsBusyKeys ? busyBytes : 0);
  }

  /** `reservedBytes`: the memory of the busy keys that stay. Other keys make room for them, even recently used ones. */
  #candidatesAmong(keys: readonly MeasuredKey[], reservedBytes: number): Candidate[] {
    const { keepBytes, keepCount, enoughBytes } = this.#plan;
    let recentBytes = 0;
    let stayingBytes = reservedBytes;
    for (const [at, { bytes, isBusy }] of keys.entries()) {
      recentBytes += bytes;
      if (!isBusy) stayingBytes += bytes;
      if (at === keepCount || recentBytes > keepBytes || stayingBytes > enoughBytes) return keys.slice(at);
    }
    return [];
  }

  /** The service, and the key's entries in the node's tables. */
  #rootsOf(name: string, letters = lettersToSleep(this.#state, this.#indexes.work, name)): object[] {
    const { timers, calls, suspended, effects } = this.#indexes.work;
    const entries = [...timers.of(name), ...calls.of(name), ...suspended.of(name), ...effects.of(name)];
    const roots: object[] = [this.#state.keyed!.get(name)!, ...entries.map(([, work]) => work), ...letters.values()];
    const lock = this.#state.holds?.get(name);
    if (lock === undefined) return roots;
    // The lock of a release before 0.4.0 does not say whose it is, so the index lacks its timer.
    return lock.timer === null || roots.includes(lock.timer) ? [...roots, lock] : [...roots, lock, lock.timer];
  }

  *#nextBatch(candidates: Candidate[]): Generator<undefined, SortedBatch> {
    const entries = new Map<string, Uint8Array>();
    const packed: PackedKey[] = [];
    let bytes = 0;
    let objects = 0;
    const hasRoom = (): boolean =>
      entries.size < maxBatch.entries && bytes < maxBatch.bytes && objects < maxObjectsInBatch;
    while (candidates.length > 0 && hasRoom()) {
      if (this.#sharing.work >= this.#sliceEnd) yield this.#endSlice();
      const key = this.#pack(candidates.pop()!, entries);
      this.#sharing.work += imageWorkFactor * (key === undefined ? 1 : key.objects.length + objectsPerKey);
      if (key === undefined) continue;
      packed.push(key);
      objects += key.objects.length + objectsPerKey;
      bytes += this.#image.length + 2 * bytesOfRows(key.header.rows.values());
    }
    let left: readonly PackedKey[] = [];
    const commit = (): void => {
      left = this.#leave(packed);
    };
    return { entries, commit, committed: () => this.#forget(left) };
  }

  /** Adds the entries of a key to a batch. Undefined if the key stays awake. */
  #pack(candidate: Candidate, entries: Map<string, Uint8Array>): PackedKey | undefined {
    const { name } = candidate;
    if (!this.#isIdle(candidate)) return undefined;
    const letters = lettersToSleep(this.#state, this.#indexes.work, name);
    const roots = this.#rootsOf(name, letters);
    // All objects below such a root are shared too, and must not use up the numbers.
    const sharedRoot = roots.find((root) => !this.#sharing.isExclusive(root));
    if (sharedRoot !== undefined) return this.#noteStuck("shared", name, sharedRoot);
    this.#image.reset();
    const objects = this.#images.write(roots);
    if (objects === undefined) return undefined;
    const tie = objects.find((object) => !this.#canLeave(object));
    if (tie !== undefined) return this.#noteStuck("shared", name, tie);
    const shared = this.#images.sharedOfImage;
    const shifts = this.#state.sleep?.shifts ?? [];
    const own = new Map<string, Uint8Array>();
    const timers = roots.filter((root) => root instanceof TimerState);
    const timer = firstTimerOf(name, timers, shifts);
    if (timer !== undefined) own.set(timer.entry, encodeTexts([name]));
    const calls = objects.filter((object) => this.#awaitsOutcome(object));
    for (const { call, node, what } of calls) own.set(callEntryKey(call), encodeTexts([name, node, what]));
    for (const root of roots) if (root instanceof EffectState) packEffect(own, name, root, this.#plan.placeOf(root)!);
    for (const id of letters.keys()) own.set(letterEntryKey(id), encodeTexts([name]));
    const { version } = this.#state;
    const tags = [sleeperTag.space(spaceOf(name)), sleeperTag.version(version)];
    for (const [id, letter] of countRefusedCalls(this.#state) > this.#plan.maxRefusedCalls ? letters : [])
      if (mismatchOf(letter) !== undefined) tags.push(packStub(own, stubOf(id, name, letter)));
    if (timers.length > 0) tags.push(sleeperTag.timers);
    if (calls.length > 0) tags.push(sleeperTag.calls);
    if (roots.some((root) => root instanceof SuspendedCall)) tags.push(sleeperTag.suspended);
    if (objects.some((object) => callingServiceOf(object) !== undefined)) tags.push(sleeperTag.callers);
    for (const tag of workTagsOf(roots, objects)) tags.push(tag);
    const isLocked = this.#state.holds?.has(name) === true;
    if (isLocked) tags.push(sleeperTag.locked);
    const hasWork = isLocked || letters.size > 0 || this.#indexes.work.deferred.has(name);
    if (hasWork && !tags.includes(sleeperTag.work)) tags.push(sleeperTag.work);
    for (const number of shared.keys()) tags.push(sharedTag(number));
    const content = {
      roots,
      objects,
      shapes: this.#images.shapesOfImage,
      heldFrames: heldFramesOf(this.#state, roots),
    };
    for (const tag of codeTagsOf(this.#state.sleep?.era ?? 0, spaceOf(name), content)) tags.push(tag);
    const requests = packUnfinished(this.#state, name, objects.map(waitingOriginOf));
    for (const request of requests) {
      tags.push(sleeperTag.unfinishedRequest);
      for (const [key, value] of request.entries) {
        // The entry for a page's key is not deleted when the key wakes.
        const target = key === requestEntryKey(request.key) ? own : entries;
        target.set(key, value);
      }
    }
    const rows = packRowsOfKey(this.#state, name, entries);
    const header: SleeperHeader = { version, shifts: shifts.length, tags, entries: [...own.keys()], rows };
    entries.set(sleeperKey(name), encodeSleeper(header, this.#image.view()));
    for (const [key, value] of own) entries.set(key, value);
    return { ...candidate, roots, objects, shared, header, letters, timer, requests };
  }

  /** The origin of a request must be in the image, because dividing into parts changes it there. */
  #canLeave(object: object): boolean {
    const origin = waitingOriginOf(object);
    return this.#sharing.isExclusive(object) && (origin === undefined || this.#sharing.isExclusive(origin));
  }

  /** Whether an outcome will come that names only the number of this reply's call. Only the key itself can settle its events. */
  #awaitsOutcome(object: object): object is ReplyState {
    if (!(object instanceof ReplyState) || (object instanceof EventState && object.outcome === null)) return false;
    return this.#replies.to(object.call) === object;
  }

  #isIdle({ name, bytes }: Candidate): boolean {
    if (this.#indexes.recent.isUsedInSweep(name) || !this.#state.keyed!.has(name)) return false;
    // An outcome or a retry is on its way in a message of the node to itself, which may share objects with the key.
    const isUnderWay = ({ outcome, retriedBy }: ReplyState): boolean => outcome !== null || retriedBy !== undefined;
    if (this.#indexes.work.calls.of(name).some(([, reply]) => isUnderWay(reply))) return false;
    const reason = this.#whyAwake(name);
    if (reason === undefined) return !this.#staysBusy(name);
    this.#noteStuck(reason, name);
    if (isPinned(this.#indexes, name, this.#plan)) this.pinned.set(name, bytes);
    else if (reason === "timer") this.#dueBytes += bytes;
    return false;
  }

  #whyAwake(name: string): AwakeReason | undefined {
    const { work, kinds } = this.#indexes;
    const effects = work.effects.of(name);
    if (effects.some(([, effect]) => this.#plan.placeOf(effect) === undefined)) return "effect";
    if (effects.length >= manyEffects && this.#plan.isUnderBackpressure(name)) return "effect";
    // The guard of a key that was stored without a kind may read objects that keys share, so it is asked after every write.
    if (work.deferred.has(name) && !isPathName(name)) return "deferred";
    if (work.ended.has(name)) return "ended";
    if (erasureOf(this.#state, kinds, name) !== undefined) return "erasing";
    const plan = this.#plan;
    const dueBy = this.#dueBytes < plan.dueBytes ? plan.dueBy() : -Infinity;
    return work.timers.of(name).some(([id, { dueAt }]) => dueAt <= dueBy || plan.isTimerAside(id))
      ? "timer"
      : undefined;
  }

  /** Such a key is not pinned, because a later sweep can move it. */
  #staysBusy(name: string): boolean {
    const reason = this.keepsBusyKeys ? this.#whyBusy(name) : undefined;
    if (reason !== undefined) this.#noteStuck(reason, name);
    return reason !== undefined;
  }

  #whyBusy(name: string): AwakeReason | undefined {
    const { effects, deferred, dead } = this.#indexes.work;
    if (effects.has(name)) return "effect";
    if (deferred.has(name)) return "deferred";
    if (this.#state.holds?.has(name) === true) return "exclusive";
    return dead.has(name) && dead.of(name).some(([, letter]) => isHeldLetter(letter)) ? "held" : undefined;
  }

  #noteStuck(reason: AwakeReason, name: string, object?: object): undefined {
    this.stuck.getOrInsert(reason, { count: 0, name, object }).count++;
  }

  /** In the turn that lists the file. Returns the keys that have left the heap. */
  #leave(packed: readonly PackedKey[]): PackedKey[] {
    const state = this.#state;
    const { sleepers } = this.#indexes;
    const turn = activeTurn("falling asleep");
    this.#sharing.walk(Infinity);
    const left = packed.filter((key) => this.#isUnchanged(key));
    const leaving = new Set(left);
    for (const { name, header } of packed.filter((key) => !leaving.has(key))) {
      sleepers.deleteEntries(name, header);
      deletePackedRows(sleepers.store, header.rows);
    }
    let timersFrom = this.#plan.firstTimerEntry();
    for (const { name, roots, objects, shared, header, letters, requests, timer } of left) {
      sleepers.add(header, shared);
      for (const request of requests) leaveHeap(state, request);
      if (timer !== undefined && timer.entry < timersFrom) timersFrom = timer.entry;
      const wasAwake = state.keyed!.delete(name);
      assert(wasAwake, "only a key that is awake falls asleep");
      state.holds?.delete(name);
      const stubIds = stubIdsIn(header.entries);
      leaveStubs(state, name, letters, stubIds);
      turn.outputs.noteMovedLetters(stubIds);
      rowsFallAsleep(state, name);
      for (const root of roots) {
        if (root instanceof TimerState) state.timers.delete(root.id);
        else if (root instanceof SuspendedCall) state.suspended!.delete(root);
        else if (root instanceof EffectState) {
          state.effects.delete(root.key);
          turn.outputs.sleptEffects = appended(turn.outputs.sleptEffects, root.key);
        }
      }
      for (const object of objects) if (object instanceof ReplyState) turn.dropReply(object.call);
    }
    if (state.sleep !== undefined) touch(state.sleep).timersFrom = timersFrom;
    return left;
  }

  #isUnchanged({ name, bytes, roots, objects, header, requests }: PackedKey): boolean {
    if (!requests.every((request) => isUnchanged(this.#state, request))) return false;
    if (!this.#isIdle({ name, bytes }) || header.shifts !== (this.#state.sleep?.shifts.length ?? 0)) return false;
    if (!stillHasRows(this.#state, name, header.rows)) return false;
    const now = this.#rootsOf(name);
    if (now.length !== roots.length || now.some((root, at) => root !== roots[at])) return false;
    return this.#keepPlaces(roots, header) && objects.every((object) => this.#sharing.isExclusive(object));
  }

  /** A try may have failed while the file was written. */
  #keepPlaces(roots: readonly object[], header: SleeperHeader): boolean {
    const effects = roots.filter((root) => root instanceof EffectState);
    if (effects.length === 0) return true;
    const entries = new Set(header.entries);
    return effects.every((effect) => entries.has(queueEntryKey(effect, this.#plan.placeOf(effect)!)));
  }

  #forget(left: readonly PackedKey[]): void {
    for (const { bytes, objects } of left) {
      markAsleep(this.#heap, objects);
      this.awakeBytes -= bytes;
      this.freedBytes += bytes;
    }
    if (left.length > 0) this.#heap.releaseAudited();
    this.sleptCount += left.length;
    this.#plan.fellAsleep(left.flatMap(({ timer }) => timer ?? []));
  }
}

/** Whether the key has an effect or a timer that waits. An owner with many such keys should begin no more work. */
export function isPinned({ work }: SleepIndexes, name: string, plan: Pick<SleepPlan, "isTimerAside">): boolean {
  if (work.effects.has(name)) return true;
  return work.timers.of(name).some(([id]) => plan.isTimerAside(id));
}
