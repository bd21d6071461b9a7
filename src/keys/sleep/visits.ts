/**
 * A *visit* is a turn that writes to a key in the cache (key-cache.ts). At its end the copy is serialised again, and its new entries go into
 * the write buffer, so the key never enters the heap and no sweep has to take it out. Once the budget has been full, a new key is stored
 * in the same way. If a key cannot stay in the cache, it enters the heap in that same turn. So a handler runs once either way.
 */
import { assert } from "../../base/assert.ts";
import { appended, none } from "../../base/short-list.ts";
import type { Heap } from "../../heap/heap.ts";
import { type CopyImage, CopyImageWriter, trackNewObjects } from "../../heap/images/copy-image.ts";
import { stateOf } from "../../heap/objects/mark.ts";
import type { Shape } from "../../heap/objects/shapes.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { EnteredKey, KeyCopy, Visit } from "../../turn/current/entered-keys.ts";
import { eraOf, isOfFrame, isShapeOfProgram, isShapeTag, shapeTagsOf } from "../../turn/sorted/code-tags.ts";
import { moveToBuffer } from "../../turn/sorted/idempotency-entries.ts";
import { noRows, type Sleeper, sleeperTag, spaceOf } from "../../turn/sorted/sleeper-format.ts";
import { isSharedTag } from "../../turn/sorted/shared-objects.ts";
import type { Sleepers } from "../../turn/sorted/sleepers.ts";
import { type NodeState, TimerState } from "../../turn/state/node-state.ts";
import { encodeEarlierImage } from "./earlier-images.ts";
import type { RecentKeys } from "./recent-keys.ts";
import { tagsOfWork } from "./sleeper-work.ts";
import { adoptKey, finishWaking } from "./waking.ts";
import type { KindDefinition, Kinds } from "../../service/kinds.ts";
import { UpgradedImageWriter } from "../../heap/images/upgraded-image.ts";
import type { KeyWork } from "../../turn/work/key-work.ts";
import { type KeyCache, maxImageBytes } from "./key-cache.ts";

/**
 * Each visit logs the whole image, while a key in the heap logs only its changes. So a key enters the heap when its visits have logged
 * this much since it was loaded, which costs several times as much as waking and sweeping it.
 */
const maxLoggedBytes = 16 * 1024;
/** What a visit logs beside the image, with an allowance for its fixed cost in time. */
const bytesPerVisit = 400;
/**
 * So many new keys of each kind enter the heap before one is born into the cache. If their constructor stores an object of a module that
 * heap/images/module-objects.ts cannot find, as in a minified bundle, the heap then has it as a shared one.
 */
const birthsInHeap = 2;

/** What visits and sweeps need of the indexes of keys (life/key-indexes.ts). */
export interface SleepIndexes {
  readonly kinds: Kinds;
  readonly work: KeyWork;
  readonly sleepers: Sleepers;
  readonly cache: KeyCache;
  readonly recent: RecentKeys;
}

export class Visits {
  /** How many visits of this process have left their key out of the heap, how many keys have woken in the turn of a handler, and how many were born into the cache. */
  readonly counts = { stored: 0, woken: 0, born: 0 };
  readonly #indexes: SleepIndexes;
  readonly #sleepers: Sleepers;
  readonly #images: CopyImageWriter;
  /** For the pass that upgrades sleepers. */
  readonly upgradedImages: UpgradedImageWriter;
  /** How many new keys of each kind have entered the heap since the budget was first full. */
  readonly #heapBirths = new WeakMap<KindDefinition, number>();

  constructor(heap: Heap, indexes: SleepIndexes) {
    this.#indexes = indexes;
    this.#sleepers = indexes.sleepers;
    this.#images = new CopyImageWriter(heap);
    this.upgradedImages = new UpgradedImageWriter(heap);
  }

  /** Whether a write to this sleeper can be a visit. */
  admits({ state }: ActiveTurn, sleeper: Sleeper): boolean {
    if (sleeper.image.length > maxImageBytes || needsTables(state, sleeper)) return false;
    if (sleeper.tags.some(isSharedTag)) return false;
    // An era is dropped only when its last key has woken.
    return eraOf(state, sleeper) === undefined && !hasRebuild(state);
  }

  /** After the turn's code has run: serialises each key that it has written or made outside of the heap, or moves that key into the heap. */
  settle(turn: ActiveTurn): void {
    const { store } = this.#sleepers;
    let roomBytes: number | undefined;
    for (const key of turn.entered.all) {
      if (isWrittenFromOutside(key)) {
        key.noteChange();
        this.#adopt(turn, key);
      }
      const isBirth = key.isNew && this.#indexes.cache.hasOverflowed;
      if (key.state === "awake" ? !isBirth : key.state === "asleep" && !key.mayHaveChanged) continue;
      roomBytes ??= startsWork(turn) ? 0 : store.bufferRoomBytes;
      if (!isBirth) this.#settleCopy(turn, key, roomBytes > 0);
      else if (roomBytes > 0) this.#settleBirth(turn, key);
      roomBytes -= key.visit?.image.bytes.length ?? 0;
    }
  }

  #settleCopy(turn: ActiveTurn, key: EnteredKey, hasRoom: boolean): void {
    const copy = key.copy!;
    const { name, sleeper, subgraph } = copy;
    this.#sleepers.store.openBuffer();
    const mayStay = hasRoom && key.state === "asleep" && this.#indexes.cache.peek(name)!.loggedBytes < maxLoggedBytes;
    const image = mayStay ? this.#images.write(subgraph.roots, maxImageBytes) : undefined;
    if (image !== undefined && keepsTags(copy, image.shapes)) this.#visit(turn, key, image);
    else {
      this.#adopt(turn, key);
      finishWaking(turn, this.#sleepers, key);
    }
    // The earlier image of a key that shares objects could not be read after the turn.
    if (sleeper.tags.some(isSharedTag)) return;
    const earlier = encodeEarlierImage(name, sleeper.image, key.visit?.image.bytes);
    turn.outputs.earlierImages = appended(turn.outputs.earlierImages, earlier);
  }

  /** Takes a new key out of the heap before the patch is written, if it can live in the cache. */
  #settleBirth(turn: ActiveTurn, key: EnteredKey): void {
    const { state } = turn;
    const { kinds, work, recent } = this.#indexes;
    const { service } = key;
    const name = key.name!;
    const kind = key.path(kinds)?.kind;
    if (kind?.sleeps !== true || (this.#heapBirths.get(kind) ?? 0) < birthsInHeap) return;
    if (state.keyed!.get(name) !== service || work.hasLeftovers(name) || hasRebuild(state)) return;
    // The sweep may be writing an earlier key of this name into a file, and will then delete the entries under that name.
    if (recent.isUsedInSweep(name)) return;
    const roots = [service];
    const image = this.#images.write(roots, maxImageBytes);
    if (image === undefined || image.shapes.some(isOfWork)) return;
    const { objects, shapes } = image;
    this.#sleepers.store.openBuffer();
    state.keyed!.delete(name);
    key.sleepFromBirth({
      name,
      service,
      sleeper: newSleeper(state, name, image),
      subgraph: { roots, objects, shapes },
    });
    this.#visit(turn, key, image);
  }

  #visit({ state }: ActiveTurn, key: EnteredKey, image: CopyImage): void {
    assert(key.mayHaveChanged && !state.keyed!.has(key.copy!.name), "a visited key is written, and not in the heap");
    key.sleepOnWith(image);
  }

  #adopt(turn: ActiveTurn, key: EnteredKey): void {
    if (key.state === "asleep") adoptKey(turn, { sleepers: this.#sleepers, hasDeferred: () => false }, key);
  }

  /** When the rows of a key that sleeps on are written: writes its entry. The idempotency key of the request goes with it. */
  store({ state, request: { origin }, ports }: ActiveTurn, { copy, visit, isNew }: EnteredKey): void {
    const { sleeper } = copy!;
    const rows = visit!.rows.size === 0 ? noRows : visit!.rows;
    visit!.stored = isNew
      ? this.#sleepers.create({ ...sleeper, rows })
      : this.#sleepers.replace(sleeper, rows, visit!.image.bytes);
    const key = origin?.kind === "external" ? origin.key : null;
    if (key !== null && ports.mayMoveRequests?.() === false) moveToBuffer(state, this.#sleepers.store, key);
  }

  /** Brings the cache up to date. */
  didCommit({ entered, code }: ActiveTurn): void {
    const { cache } = this.#indexes;
    for (const key of entered.all) {
      if (key.visit !== undefined) this.#keep(key, key.visit);
      else if (key.isNew && cache.hasOverflowed) this.#countHeapBirth(key);
      else if (key.copy !== undefined && key.state === "awake") {
        cache.delete(key.copy.name);
        if (!code.isHousekeeping) this.counts.woken++;
      }
    }
  }

  #keep({ copy, isNew }: EnteredKey, { image, stored }: Visit): void {
    const { cache } = this.#indexes;
    trackNewObjects(image);
    if (isNew) {
      cache.add({ ...copy!, sleeper: stored! });
      this.counts.born++;
      return;
    }
    const cached = cache.peek(copy!.name)!;
    cache.update(cached, stored!, { roots: cached.subgraph.roots, objects: image.objects, shapes: image.shapes });
    cached.loggedBytes += image.bytes.length + bytesPerVisit;
    this.counts.stored++;
  }

  #countHeapBirth(key: EnteredKey): void {
    const kind = key.path(this.#indexes.kinds)?.kind;
    if (kind !== undefined) this.#heapBirths.set(kind, (this.#heapBirths.get(kind) ?? 0) + 1);
  }

  endTurn(): void {
    this.#images.endTurn();
    this.upgradedImages.endTurn();
  }
}

/**
 * A direct call that only reads leaves the copy unsealed for the rest of the turn, so other code can write to it through a variable of a
 * module. Large keys are not searched, because a read must not cost their size.
 */
function isWrittenFromOutside({ state, isOwn, mayHaveChanged, copy }: EnteredKey): boolean {
  if (state !== "asleep" || isOwn || mayHaveChanged || copy!.sleeper.image.length > maxImageBytes) return false;
  return copy!.subgraph.objects.some((object) => stateOf(object) < 0);
}

/** The entry of a new key without work, before it has its rows. The first object of the image is its service. */
function newSleeper({ version, sleep }: NodeState, name: string, { shapes, bytes }: CopyImage): Sleeper {
  const space = spaceOf(name);
  const ofShapes = shapeTagsOf(sleep!.era ?? 0, space, shapes[0]!, shapes);
  const tags = [sleeperTag.space(space), sleeperTag.version(version), ...ofShapes];
  return { name, version, shifts: sleep!.shifts.length, tags, entries: none, rows: noRows, image: bytes };
}

/** Tells from its header whether code may change a sleeper only when it is in the node's tables. */
export function needsTables({ sleep }: NodeState, { tags, shifts }: Sleeper): boolean {
  if (tags.some((tag) => tagsOfWork.has(tag))) return true;
  return shifts !== sleep!.shifts.length && tags.includes(sleeperTag.timers);
}

/** Whether the key has other waiting work than the timers of `schedule` and `every`. Its code can change that only when it is in the node's tables. */
export function hasWork({ sleeper, subgraph }: KeyCopy): boolean {
  return sleeper.tags.some((tag) => tagsOfWork.has(tag)) || subgraph.shapes.some(isOfWork);
}

/** A rebuild relies on the rows in the heap. */
export function hasRebuild({ lists }: NodeState): boolean {
  for (const { rebuild } of lists?.values() ?? []) if (rebuild !== undefined) return true;
  return false;
}

export function isOfWork(shape: Shape): boolean {
  const { record } = shape;
  return record !== undefined && record.type !== TimerState && (record.name.startsWith("maceken#") || isOfFrame(shape));
}

/** Whether the turn leaves anything in the node's tables that may refer to one of its keys. A message is a copy, and does not. */
function startsWork(turn: ActiveTurn): boolean {
  const { entered, outputs, sends } = turn;
  if (entered.hasRemovals || turn.hasWork || outputs.hasContinuation) return true;
  const startedCount = outputs.timers.length + outputs.deferredIds.length + sends.effects.length;
  return startedCount > 0 || sends.requests.some(({ reply }) => reply.claimed);
}

/** The header keeps its tags, of which there is one for each class and constant of the program that the key has. */
function keepsTags({ sleeper, subgraph }: KeyCopy, shapes: readonly Shape[]): boolean {
  const ofProgram: Shape[] = [];
  for (const shape of shapes) {
    if (shape.record === undefined || ofProgram.includes(shape)) continue;
    if (!subgraph.shapes.includes(shape)) return false;
    if (isShapeOfProgram(shape)) ofProgram.push(shape);
  }
  return ofProgram.length === sleeper.tags.filter(isShapeTag).length;
}
