/**
 * The objects that sleeping keys share with each other or with the rest of the state, such as a constant of a module or the time zone of a
 * library. They stay in the heap, in `state.sleep.shared`, and an image has only their numbers. So they keep their identity, and a sleeper
 * sees every change. A header has a tag for each, and an object leaves the table with the last such tag (reference counting).
 */
import { touch } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import { shapeIn } from "../../heap/objects/mark.ts";
import { Service } from "../../service/service.ts";
import type { SharedObjects, SleepState } from "../state/key-tables.ts";
import { isOfFrame, isShapeOfProgram } from "./code-tags.ts";

/** Keys that would need more stay awake. Each sweep begins with a pass over the table, which must not stall the node. */
const maxSharedObjects = 100_000;

const tagPrefix = "shared ";

export function sharedTag(number: number): string {
  return `${tagPrefix}${number}`;
}

export function isSharedTag(tag: string): boolean {
  return tag.startsWith(tagPrefix);
}

function numberInTag(tag: string): number | undefined {
  return isSharedTag(tag) ? Number(tag.slice(tagPrefix.length)) : undefined;
}

/** The shared objects of the sleeper with these tags, and their numbers. */
export function sharedObjectsOf({ shared }: SleepState, tags: readonly string[]): Map<object, number> {
  const numbers = tags.filter(isSharedTag).map((tag) => numberInTag(tag)!);
  return new Map(numbers.map((number) => [shared!.objects.get(number)!, number]));
}

/** Gives numbers to the shared objects during one sweep. */
export class SharedNumbers {
  readonly #numbers = new Map<object, number>();
  #last = 0;

  constructor(sleep: SleepState | undefined) {
    for (const [number, object] of sleep?.shared?.objects ?? []) {
      this.#numbers.set(object, number);
      this.#last = Math.max(this.#last, number);
    }
  }

  /** Undefined if a key that holds this object must stay awake. */
  getOrCreate(object: object): number | undefined {
    const known = this.#numbers.get(object);
    if (known !== undefined) return known;
    if (this.#numbers.size >= maxSharedObjects || !isData(object)) return undefined;
    this.#last++;
    this.#numbers.set(object, this.#last);
    return this.#last;
  }
}

/** The node finds a key's work among the objects of its image, and a reader needs a buffer before it can make a view of it. */
function isData(object: object): boolean {
  const shape = shapeIn(object)!;
  if (object instanceof Service || shape.kind === "arrayBuffer" || isOfFrame(shape)) return false;
  return shape.record === undefined || object instanceof Error || isShapeOfProgram(shape);
}

/** In the turn in which a key with these objects falls asleep, before its tags are counted. */
export function keepShared(heap: Heap, sleep: SleepState, objects: ReadonlyMap<number, object>): void {
  if (objects.size === 0) return;
  if (sleep.shared === undefined) {
    touch(sleep).shared = { objects: new Map(), holders: new Map() };
    heap.declareUnordered(sleep.shared!.objects);
    heap.declareUnordered(sleep.shared!.holders);
  }
  const table = sleep.shared!.objects;
  for (const [number, object] of objects) if (!table.has(number)) table.set(number, object);
}

/** Counts a key with this tag that falls asleep or wakes. Returns false, and does nothing, for a tag of another sort. */
export function countHolder({ shared }: SleepState, tag: string, change: number): boolean {
  const number = numberInTag(tag);
  if (number === undefined) return false;
  const { objects, holders } = shared!;
  const count = (holders.get(number) ?? 0) + change;
  if (count > 0) holders.set(number, count);
  else {
    holders.delete(number);
    objects.delete(number);
  }
  return true;
}

/** The counts and the shared objects of a new part, given how many of its sleepers have each tag. */
export function divideCounts(
  whole: SleepState,
  tags: ReadonlyMap<string, number>,
): Pick<SleepState, "counts" | "shared"> {
  const counts = new Map<string, number>();
  const shared: SharedObjects = { objects: new Map(), holders: new Map() };
  for (const [tag, count] of tags) {
    const number = numberInTag(tag);
    if (number === undefined) counts.set(tag, count);
    else {
      shared.objects.set(number, whole.shared!.objects.get(number)!);
      shared.holders.set(number, count);
    }
  }
  return whole.shared === undefined ? { counts } : { counts, shared };
}
