/**
 * The audit is a background scrubber: it checks that the log still has the true content of every object. An object that
 * no turn has touched since the last check must have the same content. Otherwise it had an *untracked write*, one
 * without the barrier, by code that was not compiled, or the engine itself. K1 depends on the barrier, and the audit
 * watches the barrier. The audit keeps a checksum of up to 31 bits for each object, and no copy of its content. Between
 * turns, it walks the graph from the root in slices of any size, again and again. The next commit logs what it finds;
 * the kernel decides when it runs and how findings are reported.
 *
 * Values for which the program called `persistent` should never change. The audit checks this only in tests, because it
 * has to encode them.
 *
 * The audit does not find an untracked write to an object that the same turn also changed through the barrier. The
 * whole object is then logged again or, for a large collection, only the changes that the barrier saw.
 */
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import { Queue } from "../../base/queue.ts";
import { writeMessageValue } from "../../codec/message-writer.ts";
import { shownAs } from "../../codec/value-codec.ts";
import { Writer } from "../../codec/writer.ts";
import { operation } from "../changes/keyed-changes.ts";
import { classOfInstance } from "../classes/class-registry.ts";
import type { Content } from "../classes/encoded-values.ts";
import { IdSet } from "../objects/id-set.ts";
import { checksumOf, idOf, isPersistent, setChecksum, shapeIn } from "../objects/mark.ts";
import { ownNames } from "../objects/own-properties.ts";
import { hasKeys, isFixed, sameKeys, type Shape } from "../objects/shapes.ts";
import { type ImagedHeap, ImageWriter, Refused } from "./image-writer.ts";
import { type ContentWatch, sizeOf } from "./large-image.ts";
import { refuseDetached } from "./storable-shape.ts";
import { sleepingShape } from "../objects/sleeping-shape.ts";
import { isRedefined } from "../classes/unusual-objects.ts";
import { childrenOfObject } from "../classes/children.ts";
import { areSameBytes } from "./unstored-image.ts";

export interface UntrackedWrite {
  readonly object: object;
  /** The field that differs, such as `.total`, if the audit remembers fields. */
  readonly field: string | undefined;
  /** Whether the object's current content can be logged. If so, the next commit logs it. */
  readonly canPersist: boolean;
}

/** What the audit needs to know about a heap. */
export interface AuditedHeap extends ImagedHeap {
  readonly root: object;
  /** Makes the next commit log the whole object. Returns false if its content cannot persist. */
  logAgain(object: object): boolean;
}

/**
 * Slices skip the content of objects with more elements or bytes than this, because a slice must be short. `everything`
 * and snapshots check them.
 */
const skippedFrom = 100_000;
/** Visiting this many elements of a skipped object takes as long as checking one object. */
const elementsAtOnce = 20;
/** At most this many fields of each object are remembered. */
const maxFields = 2_000;

export class HeapAudit extends ImageWriter<AuditedHeap> {
  readonly #fields: WeakMap<object, readonly unknown[]> | undefined;
  readonly #queue = new Queue<object>();
  /** The elements of a large object that slices have not seen yet. */
  #elements: Iterator<unknown> | undefined;
  /** IDs that the current walk has seen. */
  #seen = new IdSet();
  #skipsLarge = true;
  /** False while one object is hashed outside of a walk. */
  #followsReferences = true;
  /**
   * False while a snapshot has objects checked. It passes them much faster than slices do, so they would pile up in the
   * queue, and stay in memory after turns have dropped them.
   */
  #isInSlice = false;
  readonly #found: UntrackedWrite[] = [];
  /** Objects whose content could not be logged at their last check. */
  readonly #unstorable = new WeakSet<object>();

  /** `remembersFields`: keeps a shallow copy of each object, to say which field was written. For tests. */
  constructor(heap: AuditedHeap, remembersFields: boolean) {
    super(new Writer(64 * 1024), heap);
    this.#fields = remembersFields ? new WeakMap() : undefined;
  }

  /** Whether no walk is under way. */
  get isDone(): boolean {
    return this.#queue.length === 0 && this.#elements === undefined;
  }

  /** Returns the findings since the last call. */
  takeFound(): UntrackedWrite[] {
    return this.#found.splice(0);
  }

  /** Ends the walk that is under way, so that its queue keeps no objects in memory that have left the heap. */
  abandonWalk(): void {
    this.#queue.clear();
    this.#elements = undefined;
  }

  /** Checks the whole graph now, large objects included. Adds the objects to `checked`. */
  everything(checked?: object[]): void {
    this.abandonWalk();
    this.#skipsLarge = false;
    this.slice(Infinity, checked);
    this.#skipsLarge = true;
  }

  /** Checks at most `maxObjects` objects, in the current walk or a new one. */
  slice(maxObjects: number, checked?: object[]): void {
    this.#isInSlice = true;
    try {
      this.#walk(maxObjects, checked);
    } finally {
      this.#isInSlice = false;
    }
  }

  #walk(maxObjects: number, checked: object[] | undefined): void {
    if (this.isDone) {
      this.#seen = new IdSet();
      this.#see(this.heap.root);
    }
    for (let count = 0; count < maxObjects && !this.isDone; count++) {
      if (this.#elements !== undefined) {
        this.#seeElements(this.#elements);
        continue;
      }
      const object = this.#queue.shift()!;
      const shape = shapeIn(object);
      // The key of an object may have gone to sleep since the object was queued.
      if (shape === undefined || shape === sleepingShape) continue;
      checked?.push(object);
      this.check(object, shape);
    }
  }

  /** Whether the last walk has reached the object. */
  hasSeen(object: object): boolean {
    return this.#seen.has(idOf(object));
  }

  /** Takes an object's content as the true one, between turns. Returns false if that content cannot persist. */
  remember(object: object): boolean {
    const checksum = this.#checksumAlone(object);
    if (checksum === undefined) return false;
    setChecksum(object, checksum);
    if (this.#fields !== undefined) this.#compareFields(object, this.#fields, false);
    return true;
  }

  /** Whether an object's content differs from its checksum. Reports nothing, and may be called during a turn. */
  differs(object: object): boolean {
    const before = checksumOf(object);
    if (before === 0) return false;
    const checksum = this.#checksumAlone(object);
    if (checksum === undefined) return true;
    // The mark decides how many bits of a checksum count.
    setChecksum(object, checksum);
    const now = checksumOf(object);
    setChecksum(object, before);
    return now !== before;
  }

  /** Runs no `encode` of the program. Undefined if the content cannot persist. */
  #checksumAlone(object: object): number | undefined {
    this.#followsReferences = false;
    try {
      return this.#checksumIfStorable(object, shapeIn(object)!);
    } finally {
      this.#followsReferences = true;
    }
  }

  /** Compares one object with its content at the last check. */
  check(object: object, shape: Shape): void {
    if (this.#skipsLarge && sizeOf(object, shape) > skippedFrom) {
      this.#elements ??= this.#elementsOf(object, shape);
      return;
    }
    const checksum = this.#checksumIfStorable(object, shape);
    if (shape.kind === "typedArray") this.#see((object as ArrayBufferView).buffer);
    this.#conclude(object, checksum ?? 0, checksum === undefined);
  }

  /** Elements that move while turns run may be left out: the next walk sees them. */
  *#elementsOf(object: object, shape: Shape): Generator<unknown> {
    // The names of a million items take long to list.
    if (shape.kind === "denseArray" && isFixed(shape)) yield* object as unknown[];
    else for (const [, child] of childrenOfObject(object)) yield child;
  }

  #seeElements(elements: Iterator<unknown>): void {
    for (let i = 0; i < elementsAtOnce; i++) {
      const { done, value } = elements.next();
      if (done === true) {
        this.#elements = undefined;
        return;
      }
      if (isPersistent(value)) this.#see(value as object);
    }
  }

  #conclude(object: object, hash: number, isUnstorable: boolean): void {
    const before = checksumOf(object);
    setChecksum(object, hash);
    const checksum = checksumOf(object);
    const differs = isUnstorable || (before !== 0 && before !== checksum);
    const isRemembered = before === checksum && !isUnstorable && this.#fields?.has(object);
    const field =
      this.#fields === undefined || isRemembered ? undefined : this.#compareFields(object, this.#fields, differs);
    const wasUnstorable = this.#unstorable.delete(object);
    if (!differs && !wasUnstorable) return;
    const canPersist = this.heap.logAgain(object);
    if (!canPersist) this.#unstorable.add(object);
    // Content that cannot be logged is reported only once.
    if (differs && (canPersist || !wasUnstorable)) this.#found.push({ object, field, canPersist });
  }

  #parts: { readonly shape: Shape; readonly object: object; hash: number; isUnstorable: boolean } | undefined;

  /**
   * Like `check`, for a large object whose content comes in parts. The caller passes them to the result, then calls
   * `endParts`.
   */
  checkParts(object: object, shape: Shape): ContentWatch {
    const parts = { shape, object, hash: offsetBasis, isUnstorable: !isExpected(object, shape) };
    this.#parts = parts;
    const { writer } = this;
    const absorb = (): void => {
      parts.hash = hashOn(parts.hash, writer);
      writer.reset();
    };
    writer.reset();
    const { kind } = shape;
    const isMap = kind === "map";
    if (kind === "map" || kind === "set") writer.u32(sizeOf(object, shape));
    else writer.uint(sizeOf(object, shape));
    absorb();
    let isKey = true;
    return {
      slot: (value) => {
        // Other objects may be checked between two parts, with the same writer.
        writer.reset();
        if (kind !== "denseArray" && isKey) writer.u8(operation.set);
        isKey = !isMap || !isKey;
        try {
          this.writeSlot(value);
        } catch (error) {
          if (!(error instanceof Refused)) throw error;
          parts.isUnstorable = true;
        }
        absorb();
      },
      bytes: (bytes) => {
        parts.hash = hashOn(parts.hash, { bytes, length: bytes.length });
      },
    };
  }

  /** `changed`: a turn changed the object between the parts, so there is nothing to compare. */
  endParts(changed: boolean): void {
    const parts = this.#parts!;
    this.#parts = undefined;
    const { shape, object } = parts;
    if (changed) return;
    this.writer.reset();
    if (!looksLike(object, shape)) this.writer.u8(1);
    else if (!isFixed(shape)) {
      try {
        this.writeOwn(object as Record<string, unknown>, shape);
      } catch (error) {
        if (!(error instanceof Refused)) throw error;
        parts.isUnstorable = true;
      }
    }
    this.#conclude(object, finished(hashOn(parts.hash, this.writer)), parts.isUnstorable);
  }

  #checksumIfStorable(object: object, shape: Shape): number | undefined {
    try {
      refuseDetached(object, shape.kind);
      this.writer.reset();
      if (!looksLike(object, shape)) this.writer.u8(1);
      else this.writeContent(object, shape);
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return undefined;
    }
    return isExpected(object, shape) ? finished(hashOn(offsetBasis, this.writer)) : undefined;
  }

  #compareFields(object: object, fields: WeakMap<object, readonly unknown[]>, differs: boolean): string | undefined {
    const before = fields.get(object);
    const now: unknown[] = [];
    for (const [label, value] of childrenOfObject(object)) {
      if (now.length >= 2 * maxFields) break;
      now.push(label, value);
    }
    fields.set(object, now);
    if (!differs || before === undefined) return undefined;
    const left = new Map<unknown, unknown>();
    for (let i = 0; i < now.length; i += 2) left.set(now[i], now[i + 1]);
    for (let i = 0; i < before.length; i += 2) {
      if (!left.has(before[i]) || !Object.is(left.get(before[i]), before[i + 1])) return String(before[i]);
      left.delete(before[i]);
    }
    for (const label of left.keys()) return String(label);
    return undefined;
  }

  #see(object: object): void {
    if (this.#isInSlice && this.#seen.add(idOf(object))) this.#queue.push(object);
  }

  /** With remembered fields, also checks that values which are stored as something else have not changed. */
  protected override writeNew(object: object): void {
    const content = this.#fields === undefined || !this.#followsReferences ? undefined : this.storedContentOf(object);
    // Values with a built-in codec cannot change, and the program may encode them in its own way by now.
    const mayChange = content !== undefined && classOfInstance(content)?.info?.codec?.isBuiltIn === false;
    if (mayChange && !this.#seen.has(idOf(content)) && hasChanged(object, (content as Content).encoded))
      this.#found.push({ object, field: undefined, canPersist: false });
    super.writeNew(object);
  }

  protected override writeReference(object: object, id: number): void {
    if (!this.heap.owns(object)) return this.writeNew(object);
    if (this.#followsReferences) this.#see(object);
    this.writeId(id);
  }

  protected override writeShape(shape: Shape): void {
    this.writer.uint(shape.number);
  }
}

/** Whether a value is encoded differently now than before. False if messages cannot hold what it is encoded as. */
function hasChanged(value: object, before: unknown): boolean {
  const writer = new Writer();
  const differs = (): boolean => {
    writeMessageValue(writer, before, "value", true);
    const then = writer.copy();
    writer.reset();
    writeMessageValue(writer, shownAs(value)?.encoded, "value", true);
    return !areSameBytes(then, writer.view());
  };
  return unlessThrown(MaceKenError, differs) === true;
}

/**
 * Whether the object has the keys of its shape, in the same order. Keys of arrays and dictionaries belong to the
 * content.
 */
function looksLike(object: object, { kind, record, keys, isUsual }: Shape): boolean {
  // Listing the names of all objects was 15 % of the bytes that a busy node allocated.
  if (isUsual && !isRedefined(object) && hasKeys(object, keys)) return true;
  if (kind === "array" || kind === "denseArray" || kind === "dictionary" || kind === "nullDictionary") return true;
  if (kind === "arrayBuffer" || kind === "typedArray" || kind === "error") return true;
  return sameKeys(ownNames(object, kind, record), keys);
}

/** Whether the object's class and prototype still fit its shape. */
function isExpected(object: object, shape: Shape): boolean {
  const { kind, record } = shape;
  if (kind === "instance" && !shape.isCurrent) return true;
  if (kind === "instance") return classOfInstance(object) === record;
  if (kind === "object" || kind === "dictionary") return Object.getPrototypeOf(object) === Object.prototype;
  if (kind === "nullObject" || kind === "nullDictionary") return Object.getPrototypeOf(object) === null;
  return !isFixed(shape) || kind !== "denseArray" || Array.isArray(object);
}

/** FNV-1a (Fowler, Noll, Vo). */
const offsetBasis = 0x811c9dc5;

function hashOn(hash: number, { bytes, length }: Pick<Writer, "bytes" | "length">): number {
  for (let i = 0; i < length; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  return hash;
}

/**
 * Reduces a hash to 31 bits, which the engine keeps as a small integer. Never 0, which means that no checksum is known.
 */
function finished(hash: number): number {
  return hash & 0x7fffffff || 1;
}
