/**
 * Takes a snapshot of the heap in slices between turns, while the node goes on working (a fuzzy snapshot). Each
 * *image*, the serialised content of one object, carries the number of the last turn it shows; when patches are
 * replayed over the snapshot, those that are not newer than the image are skipped. An object that moves from a
 * container not yet scanned to one already scanned would be missed, so every object that a patch refers to while the
 * snapshot is open is queued too. Objects made since the snapshot began are not queued, because the patches have their
 * content. So a snapshot ends however busy the node is. Large objects come in parts (large-image.ts). Unreachable
 * objects are not written: this is also the garbage collection of the log.
 *
 * An untracked write may have put an object into the state that has no ID yet. The snapshot then has `undefined` in its
 * place, and is only complete when a later patch has logged the whole container. If no patch can, the snapshot fails.
 *
 * Layout: the first chunk begins with the id of the root and a count of shapes, which is 0 now. Then entries of (id,
 * turn, shape, flags, announcement, content or part of it); id 0 ends a chunk. The first entries have only a shape:
 * they define all shapes known at the beginning, because later patches use these without a definition. A retired
 * shape may be defined by its blank (objects/unused-names.ts).
 */
import { assert } from "../../base/assert.ts";
import { Queue } from "../../base/queue.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { Writer } from "../../codec/writer.ts";
import { minLargeSize, tableOf } from "../changes/hash-tables.ts";
import { IdSet } from "../objects/id-set.ts";
import { idOf, shapeIn } from "../objects/mark.ts";
import { RepeatedStrings } from "../objects/repeated-strings.ts";
import { firstPropertyShape, type Shape } from "../objects/shapes.ts";
import type { AuditedHeap, HeapAudit, UntrackedWrite } from "./heap-audit.ts";
import { ImageWriter, Refused } from "./image-writer.ts";
import { isLarge, LargeImage, sizeOf } from "./large-image.ts";
import { grownArrayBytes, largeTableBytes } from "./load-size.ts";
import type { OpenSnapshot } from "./logged-objects.ts";
import { refuseDetached } from "./storable-shape.ts";

/** Flags of an entry: it announces the object; it has only a part of the content; it has only a shape. */
export const entryFlag = { announced: 1, part: 2, shape: 4 } as const;

/** What a snapshot needs to know about a heap. */
export interface SnapshottedHeap extends AuditedHeap {
  readonly nextId: number;
  readonly audit: HeapAudit | undefined;
  untrackedWriteError(write: UntrackedWrite): Error;
}

export class HeapSnapshot extends ImageWriter<SnapshottedHeap> implements OpenSnapshot {
  readonly #firstNewId: number;
  readonly #queue = new Queue<object>();
  /** Ids of objects that are or were in the queue. */
  readonly #seen = new IdSet();
  /**
   * The IDs that were announced so far. An *announcement* gives the reader the ID and shape of an object, so that it
   * can create the object before its content arrives.
   */
  readonly #announced = new IdSet();
  readonly #shapesDefined = new Set<number>();
  /** The number of shapes known when the snapshot began, and how many of them are written. */
  readonly #shapeCount: number;
  #shapesWritten = 0;
  readonly #blanks: ReadonlyMap<Shape, Shape>;
  /** The round of marking in which the snapshot began. */
  readonly #round: number;
  #begun = false;
  readonly #strings = new RepeatedStrings();
  readonly #refs = new Set<object>();
  /** The object that is being written in parts. */
  #large: LargeImage | undefined;
  readonly #awaitsPatches: boolean;
  /** Whether the current entry has `undefined` in place of an object without ID. */
  #hasGap = false;
  /** The objects whose images have such gaps, and one of them that no patch can log. */
  readonly #withGaps = new Set<object>();
  #unstorable: object | undefined;

  /**
   * `awaitsPatches`: the caller runs a turn whenever `needsPatch` is true at the end. Without it, `slice` fails for
   * every object without ID. `omitsUnusedNames`: retired shapes are written as blanks.
   */
  constructor(heap: SnapshottedHeap, awaitsPatches = false, omitsUnusedNames = false) {
    super(new Writer(4 * 1024), heap);
    this.#awaitsPatches = awaitsPatches;
    this.#firstNewId = heap.nextId;
    this.#shapeCount = heap.shapes.size;
    this.#blanks = new Map(omitsUnusedNames ? heap.shapes.unused.blanks : []);
    this.#round = heap.shapes.unused.round;
    heap.logged.beginSnapshot(this);
    this.see(heap.root, idOf(heap.root), undefined);
  }

  get done(): boolean {
    // The next slice throws the error for the unstorable object.
    if (this.#unstorable !== undefined) return false;
    return this.#queue.length === 0 && this.#large === undefined && this.#shapesWritten === this.#shapeCount;
  }

  /** Whether untracked writes are waiting to be logged. The snapshot must not be used before a turn has committed. */
  get needsPatch(): boolean {
    return this.heap.logged.stale.size > 0;
  }

  /** Queues an object, unless this snapshot has seen it or a patch that will be replayed over the snapshot makes it. */
  see(object: object, id: number, before: object | undefined): void {
    if (before !== undefined && this.#large?.object === object) this.#large.beforeChange(before);
    if (id >= this.#firstNewId || !this.#seen.add(id)) return;
    this.#queue.push(object);
  }

  seeUndone(object: object, before: object): void {
    if (this.#large?.object === object) this.#large.afterUndo(before);
  }

  seeRolledBack(object: object, isReordered: boolean): void {
    if (this.#large?.object === object) this.#large.afterRollback(isReordered);
  }

  closeIterator(collection: object): void {
    if (this.#large?.object === collection) this.#large.closeIterator();
  }

  seeUnstorable(object: object): void {
    if (this.#withGaps.has(object)) this.#unstorable = object;
  }

  /**
   * Writes about `maxBytes` of images as of `turn`; the chunk is a view that is valid until the next slice. Errors:
   * MK_HEAP_UNTRACKED_WRITE if the state holds something that cannot persist. The snapshot must then be given up.
   */
  slice(turn: number, maxBytes: number): Uint8Array {
    if (this.#unstorable !== undefined) throw this.#failure(this.#unstorable);
    const { writer } = this;
    writer.reset();
    if (!this.#begun) {
      this.#begun = true;
      writer.uint(idOf(this.heap.root));
      writer.uint(0);
    }
    this.#writeShapes(maxBytes);
    // Write at least one entry, however small the slice is.
    while (this.#large !== undefined || this.#queue.length > 0) {
      if (this.#large !== undefined) this.#writeCollection(this.#large, maxBytes);
      else this.#writeObject(this.#queue.shift()!, turn);
      if (writer.length >= maxBytes) break;
    }
    writer.uint(0);
    return writer.view();
  }

  #beginEntry(object: object, id: number, shape: Shape, turn: number, flags: number): void {
    const { writer } = this;
    writer.uint(id);
    writer.uint(turn);
    this.writeShape(shape);
    const isKnown = this.#announced.has(id);
    writer.u8(flags | (isKnown ? 0 : entryFlag.announced));
    if (isKnown) return;
    // A patch queued the object, and nothing in this snapshot has referred to it yet. So it is announced here.
    this.#announced.add(id);
    this.announceNew(object, id, shape);
  }

  /** Constants have no marks, and the audit does not check them. */
  #writeConstant(object: object, turn: number): void {
    const constant = this.heap.constants.get(object);
    // The turn that referred to it first was undone.
    if (constant === undefined) return;
    this.#beginEntry(object, constant.id, constant.shape, turn, 0);
    this.writeContent(object, constant.shape);
  }

  #writeCollection(large: LargeImage, maxBytes: number): void {
    const { object, shape, turn } = large;
    this.#writeEntry(object, shape, () => {
      this.#beginEntry(object, idOf(object), shape, turn, entryFlag.part);
      if (!large.write(this, maxBytes)) return;
      this.#large = undefined;
      this.heap.audit?.endParts(large.hasChanged);
    });
  }

  /** A large object is only prepared for `#writeCollection`. */
  #writeObject(object: object, turn: number): void {
    if (idOf(object) === 0 || !this.heap.owns(object)) return this.#writeConstant(object, turn);
    const shape = shapeIn(object);
    assert(shape !== undefined, "what was persistent when a snapshot began is so when it ends");
    if (isLarge(object, shape)) {
      this.loadBytes += largeBytes(object, shape);
      this.#large = new LargeImage(object, shape, turn, this.heap.audit?.checkParts(object, shape));
      return;
    }
    // A snapshot visits every object, so this is the one place where a complete audit needs no walk of its own.
    this.heap.audit?.check(object, shape);
    this.#writeEntry(object, shape, () => {
      this.#beginEntry(object, idOf(object), shape, turn, 0);
      this.writeContent(object, shape);
    });
  }

  /** Runs `write`, and deals with what untracked writes have left in the object. */
  #writeEntry(object: object, shape: Shape, write: () => void): void {
    try {
      refuseDetached(object, shape.kind);
      write();
    } catch (error) {
      throw error instanceof Refused ? this.#failure(object) : error;
    }
    if (!this.#hasGap) return;
    this.#hasGap = false;
    this.#withGaps.add(object);
    if (!this.heap.logged.stale.has(object) && !this.heap.logAgain(object)) throw this.#failure(object);
  }

  #failure(object: object): Error {
    return this.heap.untrackedWriteError({ object, field: undefined, canPersist: false });
  }

  #writeShapes(maxBytes: number): void {
    const { writer } = this;
    const id = idOf(this.heap.root);
    while (this.#shapesWritten < this.#shapeCount) {
      const shape = this.shapes.at(firstPropertyShape + this.#shapesWritten++)!;
      if (this.#shapesDefined.has(shape.number)) continue;
      this.#shapesDefined.add(shape.number);
      writer.uint(id);
      writer.uint(0);
      this.defineShape(this.#blanks.get(shape) ?? shape);
      writer.u8(entryFlag.shape);
      if (writer.length >= maxBytes) return;
    }
  }

  end(): void {
    this.heap.logged.endSnapshot(this.done ? this.#seen : undefined, this.#firstNewId);
    const { unused } = this.shapes;
    if (this.done && unused.round === this.#round) unused.isHeapMarked = true;
  }

  /** Call it when the log begins with this snapshot. */
  installed(): void {
    this.shapes.unused.removed(this.#blanks);
  }

  protected override isShared(value: string | bigint | object): boolean {
    if (typeof value === "string") return this.#strings.earlier(value) !== undefined;
    if (typeof value === "bigint") return false;
    const isKnown = this.#refs.has(value);
    this.#refs.add(value);
    return isKnown;
  }

  protected override writeShape(shape: Shape): void {
    const defines = shape.number >= firstPropertyShape && !this.#shapesDefined.has(shape.number);
    if (defines) this.#shapesDefined.add(shape.number);
    this.writeShapeNumber(shape, defines);
  }

  protected override writeReference(object: object, id: number): void {
    if (this.heap.owns(object)) this.#refer(object, id, shapeIn(object)!);
    else this.writeNew(object);
  }

  protected override writeNew(object: object): void {
    const constant = this.heap.constants.get(object);
    if (constant !== undefined) return this.#refer(object, constant.id, constant.shape);
    if (!this.#awaitsPatches || refAddress(object) !== undefined || this.storedContentOf(object) !== undefined)
      return super.writeNew(object);
    this.#hasGap = true;
    this.writeSlot(undefined);
  }

  #refer(object: object, id: number, shape: Shape): void {
    this.see(object, id, undefined);
    if (this.#announced.has(id)) return this.writeId(id);
    this.#announced.add(id);
    refuseDetached(object, shape.kind);
    this.announceNew(object, id, shape);
  }
}

/** The loader adds the elements of a large array one by one, which leaves spare room. A buffer is outside of the engine's heap. */
function largeBytes(object: object, shape: Shape): number {
  const { kind } = shape;
  if (kind === "arrayBuffer") return 0;
  const size = sizeOf(object, shape);
  if (kind === "denseArray") return grownArrayBytes(size);
  return largeTableBytes(kind, size, size > minLargeSize ? tableOf(object as Set<unknown>).capacity : 0);
}
