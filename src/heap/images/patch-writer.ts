/**
 * Writes the patch of one turn: images of the objects that it changed and of every object that became reachable through
 * them, with new shapes defined where they first appear. Written in one pass, straight into the checkpoint record (K1).
 * For large objects, patch-changes.ts writes only the changes.
 *
 * Layout: root flag [root slot]; (id, shape, content) for each dirty object; 0; content of each announced object in order.
 *
 * An *image* is the serialised content of an object, and its *shape* is its class and property names. A new object is
 * *announced* where it first occurs, with its ID and shape, so that the reader can create it before its content follows
 * (image-writer.ts).
 */
import { refAddress } from "../../codec/ref-value.ts";
import { CodecFailure, correctCodec } from "../../codec/value-codec.ts";
import { Writer } from "../../codec/writer.ts";
import { ArrayChanges } from "../changes/array-changes.ts";
import { touch } from "../changes/barrier.ts";
import type { ByteChanges } from "../changes/byte-changes.ts";
import type { DictionaryChanges } from "../changes/dictionary-changes.ts";
import { forgetOrder } from "../changes/key-order.ts";
import type { KeyedChanges } from "../changes/keyed-changes.ts";
import { isTracked, track } from "../changes/tracked-collections.ts";
import { addToKeyCount } from "../objects/key-counts.ts";
import { idOf, knownIdOf, mark, setId, setShape, unmark } from "../objects/mark.ts";
import { ofOtherHeap, ofOtherHeapRemedy } from "../objects/other-heap.ts";
import { firstPropertyShape, isFixed, type Shape } from "../objects/shapes.ts";
import { hasAmbiguousClass, isError, storableCopy } from "./error-copies.ts";
import { type ImagedHeap, ImageWriter, Refused } from "./image-writer.ts";
import { LargestGrowth } from "./largest-growth.ts";
import { textBytes } from "./load-size.ts";
import type { PatchWatcher } from "./logged-objects.ts";
import { LoggedTexts } from "./logged-texts.ts";
import {
  type ChangeWriter,
  isStillDense,
  writeArrayChanges,
  writeByteChanges,
  writeKeyedChanges,
} from "./patch-changes.ts";
import { shapeOf, usualShapeOf } from "./storable-shape.ts";

/** Longer arrays are not kept for the next patch, so that one large patch does not hold memory for ever. */
const maxKept = 1024;
const nothing = {};

/** The writer between patches, so that the bytes of a large patch are not kept in memory. */
const noWriter = new Writer(1);

/** What a loader needs to join two strings. */
const joinedTextBytes = 32;

const trackedNames = { map: "Map", set: "Set", date: "Date", regexp: "RegExp" };

export class PatchWriter extends ImageWriter implements ChangeWriter {
  /** The objects announced in this patch, whose contents follow in this order, and their shapes. */
  readonly #made: object[] = [];
  readonly #madeShapes: Shape[] = [];
  #madeCount = 0;
  readonly largestGrowth = new LargestGrowth();
  readonly texts = new LoggedTexts();
  /** Whether the patch has met a new error, and whether errors that cannot be stored get copies (error-copies.ts). */
  hasError = false;
  copiesErrors = false;
  nextId = 0;
  /** The first ID that this patch gives. */
  #firstId = 0;
  /** How many shapes the log has defined, this patch included. */
  #shapesDefined = 0;
  /**
   * Read once per patch: the walks that are under way, whether some objects may have been unreachable for so long that
   * the log has forgotten them, and whether some must be written whole.
   */
  #watcher: PatchWatcher | undefined;
  #mayBeForgotten = false;
  #mayBeStale = false;

  constructor(heap: ImagedHeap) {
    super(noWriter, heap);
  }

  /**
   * Appends one patch to `writer`. The caller then calls `end` or `takeBack`: the latter if this throws Refused, or if
   * it returns false because the patch omits objects that are now dirty, and must be written again. `redefined`: the
   * turn may have changed attributes of properties, or a prototype.
   */
  write(writer: Writer, nextId: number, root: object | undefined, redefined: boolean): boolean {
    const { dirty, logged } = this.heap;
    this.writer = writer;
    this.nextId = this.#firstId = nextId;
    this.#shapesDefined = this.shapes.size;
    this.#watcher = logged.watcher;
    this.#mayBeForgotten = logged.mayHaveForgotten;
    this.#mayBeStale = logged.stale.size > 0;
    this.hasError = false;
    writer.u8(root === undefined ? 0 : 1);
    if (root !== undefined) this.writeSlot(root);
    for (let i = 0; i < dirty.count; i++)
      this.#writeDirty(dirty.objects[i]!, dirty.befores[i]!, dirty.shapes[i]!, redefined);
    const written = dirty.count;
    writer.uint(0);
    for (let i = 0; i < this.#madeCount; i++) this.writeContent(this.#made[i]!, this.#madeShapes[i]!);
    return dirty.count === written;
  }

  /** Call it when the patch is thrown away: the objects that it made persistent no longer are. */
  takeBack(): void {
    const { dirty } = this.heap;
    this.texts.leave();
    for (let i = 0; i < dirty.count; i++) this.texts.forget(dirty.objects[i]!);
    for (let i = 0; i < this.#madeCount; i++) {
      const made = this.#made[i]!;
      if (!this.heap.constants.takeBack(made) && this.heap.logged.parts?.takeBack(idOf(made)) !== true) unmark(made);
    }
    this.end();
  }

  /** The objects that the patch has made persistent. */
  madeObjects(): object[] {
    return this.#made.slice(0, this.#madeCount);
  }

  /** Call it when the patch is kept. */
  end(): void {
    this.writer = noWriter;
    this.#watcher = undefined;
    for (let i = 0; i < this.#madeCount; i++) this.#made[i] = nothing;
    if (this.#madeCount > maxKept) this.#made.length = this.#madeShapes.length = 0;
    this.#madeCount = 0;
  }

  #writeDirty(object: object, before: object, shape: Shape, redefined: boolean): void {
    const id = knownIdOf(object);
    // An object of a copy has no ID, and is written only if something refers to it. One that this patch has announced follows whole.
    if (id === 0 || id >= this.#firstId) return;
    if (this.#mayBeForgotten && !this.heap.logged.isKnown(id)) {
      // Unreachable since before the last snapshot: write no image, unless something in this patch refers to it again.
      if (!this.#writesOwner(id)) setId(object, 0);
      return;
    }
    const isWhole = this.#mayBeStale && this.heap.logged.stale.has(object);
    if (isWhole) this.texts.forget(object);
    this.texts.enter(object, id, shape);
    if (isWhole || redefined || !this.#writeUsual(object, id, shape)) {
      if (isWhole || !this.#writeChanges(object, id, before, shape)) this.#writeWhole(object, id, shape);
    }
    this.texts.leave();
    // An open snapshot must hold the object too, even if this turn made it unreachable: the reader will find this
    // image.
    this.#watcher?.see(object, id, before);
  }

  /**
   * Writes the image of an object that still has its usual shape, the common case. Returns false if another image must
   * follow.
   */
  #writeUsual(object: object, id: number, shape: Shape): boolean {
    if (!shape.isUsual) return false;
    this.writer.uint(id);
    this.writeShapeNumber(shape, false);
    // Comparing the keys first would cost as much as writing. If they differ, a second image follows, and that one
    // counts.
    return this.writeOwn(object as Record<string, unknown>, shape);
  }

  #writeWhole(object: object, id: number, before: Shape): void {
    const shape = shapeOf(this.heap, object, false);
    if (shape.kind !== before.kind) this.#refuseChangedKind(object, before, shape);
    if (shape !== before || !hasOnlyFields(shape)) {
      this.texts.leave();
      this.texts.forget(object);
    }
    this.writer.uint(id);
    this.writeShape(shape);
    this.replaces = true;
    this.writeContent(object, shape);
    this.replaces = false;
    setShape(object, shape);
  }

  /** Writes only the changed keys, elements or pages of an object. Returns false if its whole image is needed. */
  #writeChanges(object: object, id: number, before: object, shape: Shape): boolean {
    switch (shape.kind) {
      case "map":
      case "set": {
        const changes = before as KeyedChanges;
        if (changes.isIncomplete) return false;
        let now = shape;
        if (changes.own !== undefined || !isFixed(shape)) now = shapeOf(this.heap, object, false);
        if (now.kind !== shape.kind) this.#refuseChangedKind(object, shape, now);
        this.writer.uint(id);
        this.writeShape(now);
        const added = writeKeyedChanges(this, changes);
        if (changes.unordered && added > 0) this.largestGrowth.see(object, id, now);
        this.texts.leave();
        if (now !== shape) this.texts.forget(object);
        if (!isFixed(now)) this.writeOwn(object as Record<string, unknown>, now);
        setShape(object, now);
        return true;
      }
      case "dictionary":
      case "nullDictionary": {
        const changes = before as DictionaryChanges;
        if (!changes.explainsContent) return false;
        this.#begin(id, "dictionaryChanges");
        const added = writeKeyedChanges(this, changes);
        this.heap.growth.checkDictionary(object, added, changes.keys.at(-1));
        addToKeyCount(object, added);
        return true;
      }
      case "denseArray": {
        if (!(before instanceof ArrayChanges) || before.hasUnloggedLength) return false;
        if (before.mayBeSparse ? shapeOf(this.heap, object, false) !== shape : !isStillDense(before)) return false;
        this.heap.growth.checkArray(before.array, before.length);
        this.#begin(id, "arrayChanges");
        writeArrayChanges(this, before);
        return true;
      }
      case "arrayBuffer": {
        if (shapeOf(this.heap, object, false) !== shape || !isFixed(shape)) return false;
        this.#begin(id, "byteChanges");
        writeByteChanges(this, before as ByteChanges);
        return true;
      }
      default:
        return false;
    }
  }

  #begin(id: number, kind: "arrayChanges" | "dictionaryChanges" | "byteChanges"): void {
    this.writer.uint(id);
    this.writeShapeNumber(this.shapes.fixed[kind]!, false);
  }

  /** An object may get the prototype of another class, but may not become another kind of built-in. */
  #refuseChangedKind(object: object, before: Shape, now: Shape): void {
    const free = (shape: Shape): boolean =>
      shape.kind === "dictionary" ||
      shape.kind === "nullDictionary" ||
      shape.kind === "object" ||
      shape.kind === "nullObject" ||
      (shape.kind === "instance" && shape.record!.base.kind === "object" && !shape.hasPrivates);
    const isArray = (shape: Shape): boolean => shape.kind === "array" || shape.kind === "denseArray";
    if ((free(before) && free(now)) || (isArray(before) && isArray(now))) return;
    throw new Refused(object, "an object whose prototype was changed");
  }

  override writeSlotAt(slot: unknown, value: unknown): void {
    const appended = this.texts.append(this.writer, slot, value);
    if (appended === undefined) this.writeSlot(value);
    else this.loadBytes += textBytes(2 * appended) + joinedTextBytes;
  }

  protected override writeShape(shape: Shape): void {
    const defines = shape.number === firstPropertyShape + this.#shapesDefined;
    if (defines) this.#shapesDefined++;
    this.writeShapeNumber(shape, defines);
  }

  isUnknown(value: unknown): boolean {
    if (typeof value !== "object" || value === null) return false;
    const id = this.heap.constants.get(value)?.id ?? idOf(this.storedContentOf(value) ?? value);
    return id === 0 ? refAddress(value) === undefined : !this.heap.logged.isKnown(id);
  }

  protected override writeReference(object: object, known: number): void {
    if (known !== 0) {
      if (!this.heap.owns(object)) {
        // A turn of the other heap has changed a constant that this heap refers to.
        if (this.#writeConstant(object)) return;
        throw new Refused(object, ofOtherHeap, ofOtherHeapRemedy);
      }
      if (!this.#mayBeForgotten || this.heap.logged.isKnown(known)) {
        this.writeId(known);
        this.#watcher?.see(object, known, undefined);
        return;
      }
      if (this.#writesOwner(known)) return this.#writeCollection(object, known);
      setId(object, 0);
    }
    this.writeNew(object);
  }

  /**
   * Whether the object is a collection from a bulk migration that the log does not have yet (unwritten-collections.ts).
   * If so, its owner is written too.
   */
  #writesOwner(id: number): boolean {
    const owner = this.heap.logged.parts?.ownerOf(id);
    if (owner !== undefined) touch(owner);
    return owner !== undefined;
  }

  #writeCollection(collection: object, id: number): void {
    if (!this.heap.logged.parts!.announce(id)) return this.writeId(id);
    const shape = shapeOf(this.heap, collection, true);
    setShape(collection, shape);
    this.#announce(collection, id, shape);
  }

  protected override writeNew(object: object): void {
    const usual = usualShapeOf(this.shapes, object);
    if (usual === undefined) {
      if (refAddress(object) !== undefined) return super.writeNew(object);
      if (this.#writeConstant(object)) return;
      const content = this.#contentOf(object) ?? this.#copyOf(object);
      if (content !== undefined) return this.writeSlot(content);
    }
    const shape = usual ?? shapeOf(this.heap, object, true);
    const id = this.nextId++;
    // Add the tracking methods before the mark, so that adding them does not count as a change.
    if (usual === undefined) this.#prepare(object, shape);
    mark(object, id, shape);
    this.#announce(object, id, shape);
  }

  /** Returns false if the object is no constant of the program. */
  #writeConstant(object: object): boolean {
    const constant = this.heap.constants.getOrCreate(object);
    if (constant === undefined) return false;
    const { id, shape } = constant;
    if (id !== 0 && this.heap.logged.isKnown(id)) {
      this.writeId(id);
      this.#watcher?.see(object, id, undefined);
    } else {
      constant.id = this.nextId++;
      this.#announce(object, constant.id, shape);
    }
    return true;
  }

  #announce(object: object, id: number, shape: Shape): void {
    const at = this.#madeCount++;
    this.#made[at] = object;
    this.#madeShapes[at] = shape;
    this.announceNew(object, id, shape);
    this.#watcher?.see(object, id, undefined);
  }

  /** What is written in place of a value that is stored as something else; undefined for any other object. */
  #contentOf(object: object): object | undefined {
    const stored = this.storedContentOf(object);
    if (stored !== undefined) return stored;
    const { dirty, encoded } = this.heap;
    const { count } = dirty;
    try {
      const content = encoded.encode(object);
      if (dirty.count === count) return content;
    } catch (error) {
      throw error instanceof CodecFailure ? new Refused(object, error.message, correctCodec) : error;
    }
    throw new Refused(object, "a value whose `encode` or `decode` changed the state", correctCodec);
  }

  /** What is written in place of an error that cannot be stored as it is; undefined for any other object. */
  #copyOf(object: object): object | undefined {
    if (!isError(object)) return undefined;
    this.hasError = true;
    if (!this.copiesErrors && !hasAmbiguousClass(object)) return undefined;
    const copy = storableCopy(this.heap, object);
    if (copy !== undefined) this.heap.encoded.note(object, copy);
    return copy;
  }

  #prepare(object: object, { kind, isKeyed }: Shape): void {
    if (isTracked(kind) && !track(object, kind))
      throw new Refused(object, `a closed or frozen ${trackedNames[kind]}, whose changes nobody would see`);
    if (isKeyed) forgetOrder(object);
  }
}

/** Whether the content of such objects is nothing but ordinary fields. */
function hasOnlyFields({ kind, constant, attributes }: Shape): boolean {
  return (
    constant === undefined && attributes === "" && (kind === "object" || kind === "nullObject" || kind === "instance")
  );
}
