/**
 * A keyed service that the running turn has made. The heap notices no changes of new objects, so this compares their content to find out
 * whether the first message did more than read.
 */
import { childrenOfObject, type Heap } from "../../heap/heap.ts";
import { isPersistent } from "../../heap/objects/mark.ts";
import type { ActiveTurn } from "../running/active-turn.ts";

/** A service with more objects than this is not compared. */
const maxCompared = 1_000;

/** The objects and values that can be reached from a new service. */
type Content = readonly unknown[];

/** What the first message says about keeping the key: `creates` always does, `readOnly` never, and any other if it does something. */
export type Keeping = "always" | "never" | "ifActed";

export class Newborn {
  readonly service: object;
  readonly name: string;
  readonly keeping: Keeping;
  /** After `born()`. Undefined if the service is too large. */
  readonly content: Content | undefined;
  readonly #heap: Heap;
  readonly #dirtyCount: number;
  readonly #timerCount: number;

  /** Make it after `born()`, and before the handler runs. */
  constructor(turn: ActiveTurn, heap: Heap, service: object, name: string, keeping: Keeping) {
    this.service = service;
    this.name = name;
    this.keeping = keeping;
    this.content = keeping === "always" ? undefined : contentOf(service);
    this.#heap = heap;
    this.#dirtyCount = heap.dirtyCount;
    this.#timerCount = turn.outputs.timers.length;
  }

  /** Whether the service differs from how `born()` left it. Undefined if that is not known. */
  isChanged(): boolean | undefined {
    return hasOtherContent(this.service, this.content);
  }

  isKept({ sends, effects, outputs }: ActiveTurn): boolean {
    if (this.keeping !== "ifActed") return this.keeping === "always";
    if (sends.length + effects.length + outputs.deferredIds.length > 0) return true;
    if (outputs.timers.length > this.#timerCount || this.#heap.dirtyCount > this.#dirtyCount) return true;
    return this.isChanged() !== false;
  }
}

/** Undefined if `before` is. */
export function hasOtherContent(service: object, before: Content | undefined): boolean | undefined {
  if (before === undefined) return undefined;
  const now = contentOf(service);
  return now?.length !== before.length || now.some((each, at) => !isSame(each, before[at]));
}

/** A copy of the bytes of a buffer. */
class Bytes {
  readonly bytes: Uint8Array;

  constructor(view: ArrayBufferView) {
    this.bytes = new Uint8Array(view.buffer, view.byteOffset, view.byteLength).slice();
  }
}

function isSame(a: unknown, b: unknown): boolean {
  if (!(a instanceof Bytes && b instanceof Bytes)) return Object.is(a, b);
  return a.bytes.length === b.bytes.length && a.bytes.every((byte, at) => byte === b.bytes[at]);
}

/** Undefined if there are too many objects. Objects that are stored already are left out, because the heap notices their changes. */
export function contentOf(service: object): Content | undefined {
  const content: unknown[] = [];
  const objects = new Set([service]);
  for (const object of objects) {
    if (objects.size > maxCompared) return undefined;
    if (object instanceof Date) content.push(Date.prototype.getTime.call(object));
    if (object instanceof ArrayBuffer || ArrayBuffer.isView(object)) {
      content.push(new Bytes(object instanceof ArrayBuffer ? new Uint8Array(object) : object));
      continue;
    }
    for (const [label, value] of childrenOfObject(object)) {
      content.push(label, value);
      if (typeof value === "object" && value !== null && !isPersistent(value)) objects.add(value);
    }
  }
  return content;
}
