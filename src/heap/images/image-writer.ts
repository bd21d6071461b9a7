/**
 * Writes images: the content of one object as bytes, with slots that hold primitives, refs and references to objects.
 * Shared by the patch of a turn (patch-writer.ts) and the snapshot (heap-snapshot.ts), which differ in the objects that
 * a reader already knows. The audit (heap-audit.ts) and image-meter.ts use it for checksums and sizes. Throws Refused
 * for a value that cannot persist; the caller finds the path to it.
 *
 * An object is *announced* where it first occurs: the reader gets its ID and its *shape* (class and property names,
 * objects/shapes.ts) and creates it empty. Its content follows later.
 */
import { assert } from "../../base/assert.ts";
import { errorNumber, typedArrayNumber, viewLength } from "../../codec/built-in.ts";
import { writePrimitive } from "../../codec/primitive.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { tag } from "../../codec/tags.ts";
import type { Writer } from "../../codec/writer.ts";
import type { Collection } from "../changes/collection-changes.ts";
import type { DirtyList } from "../changes/dirty-list.ts";
import type { GrowthGuard } from "../changes/growth-guard.ts";
import { operation } from "../changes/keyed-changes.ts";
import { StandInRecord } from "../classes/class-registry.ts";
import type { EncodedValues } from "../classes/encoded-values.ts";
import { keyCountOf, propertyNames, setKeyCount } from "../objects/key-counts.ts";
import { idOf } from "../objects/mark.ts";
import type { Properties } from "../objects/own-properties.ts";
import type { ReferencedConstants } from "../objects/referenced-constants.ts";
import { writeShapeDefinition } from "../objects/shape-format.ts";
import { isFixed, type Shape, type ShapeTable } from "../objects/shapes.ts";
import {
  boxedNumberBytes,
  definitionBytes,
  dictionaryBytes,
  entriesBytes,
  gapBytes,
  maxListedKeyBytes,
  objectBytes,
  refBytes,
  textBytes,
} from "./load-size.ts";
import type { LoggedObjects } from "./logged-objects.ts";

/** Thrown with the value that cannot persist. Never leaves the heap: it becomes MK_VALUE_NOT_PERSISTENT with a path. */
export class Refused {
  readonly value: unknown;
  readonly why: string | undefined;
  readonly remedy: string | undefined;

  constructor(value: unknown, why?: string, remedy?: string) {
    this.value = value;
    this.why = why;
    this.remedy = remedy;
  }
}

/** What the writers of images need to know about a heap. */
export interface ImagedHeap {
  readonly shapes: ShapeTable;
  /** The constants of the program that objects of this heap refer to. */
  readonly constants: ReferencedConstants;
  /** The values that are stored as something else. */
  readonly encoded: EncodedValues;
  readonly dirty: DirtyList;
  readonly growth: GrowthGuard;
  readonly logged: LoggedObjects;
  /** How many classes the program had when this heap was made. */
  readonly classCount: number;
  /** Whether this persistent object belongs to this heap. False for a constant that a turn of another heap has changed. */
  owns(object: object): boolean;
}

/** The ref that was written last. Caching it pays because the engine is slow to find out that a proxy has no ID. */
let lastRef: object | undefined;
/** The encoding of `lastRef`, once that ref has been written twice in a row. */
let lastSlot: Uint8Array | undefined;

const maxNamesKept = 256;

export abstract class ImageWriter<Heap extends ImagedHeap = ImagedHeap> {
  writer: Writer;
  /** How much memory a loader needs for what was written (load-size.ts). */
  loadBytes = 0;
  /** The part of `loadBytes` that is gaps in the engine's pages. */
  gapBytes = 0;
  protected readonly heap: Heap;
  protected readonly shapes: ShapeTable;
  /** The first names of the dictionary that was written last. */
  #namesBefore: readonly string[] = [];

  constructor(writer: Writer, heap: Heap) {
    this.writer = writer;
    this.heap = heap;
    this.shapes = heap.shapes;
  }

  /** Whether the content of a Map or Set replaces the entries that the reader already has. */
  protected replaces = false;

  /** Writes a reference to a persistent object, announcing it when the reader does not know it yet. */
  protected abstract writeReference(object: object, id: number): void;

  /** Writes the shape's number, with its definition when the reader does not know it yet. */
  protected writeShape(shape: Shape): void {
    this.writeShapeNumber(shape, false);
  }

  writeSlot(value: unknown): void {
    const { writer } = this;
    const start = writer.length;
    if (writePrimitive(writer, value)) {
      if (writer.length - start > 1) this.#countPrimitive(value, writer.length - start);
      return;
    }
    if (typeof value !== "object") throw new Refused(value);
    if (value === lastRef) return this.#writeLastRef();
    const id = idOf(value as object);
    if (id !== 0) this.writeReference(value as object, id);
    else this.writeNew(value as object);
  }

  /** Writes the value of a field, key or element. `_slot` identifies it within its object. */
  writeSlotAt(_slot: unknown, value: unknown): void {
    this.writeSlot(value);
  }

  #countPrimitive(value: unknown, logBytes: number): void {
    if (typeof value === "number") {
      if ((value | 0) !== value) this.loadBytes += boxedNumberBytes;
    } else if (!this.isShared(value as string | bigint)) this.#countBlock(textBytes(logBytes));
  }

  /** Counts memory that the engine allocates in one piece. */
  #countBlock(bytes: number): void {
    const gap = gapBytes(bytes);
    this.loadBytes += bytes + gap;
    this.gapBytes += gap;
  }

  /** Whether the loader certainly has this value already, and needs no memory for it. */
  protected isShared(_value: string | bigint | object): boolean {
    return false;
  }

  /**
   * Writes an object that is not persistent: a ref, a value that is stored as something else or, in a patch, an object
   * that becomes persistent now. This version is for use between turns, when nothing becomes persistent. Any other
   * object was put there by an untracked write, and is refused.
   */
  protected writeNew(object: object): void {
    const address = refAddress(object);
    if (address === undefined) {
      const constant = this.heap.constants.get(object);
      if (constant !== undefined) return this.writeId(constant.id);
      const content = this.storedContentOf(object);
      if (content === undefined) throw new Refused(object);
      return this.writeReference(content, idOf(content));
    }
    if (!this.isShared(object)) this.loadBytes += refBytes;
    lastRef = object;
    lastSlot = undefined;
    this.#writeRef(address);
  }

  #writeLastRef(): void {
    const { writer } = this;
    if (lastSlot !== undefined) return writer.raw(lastSlot);
    const start = writer.length;
    this.#writeRef(refAddress(lastRef!)!);
    lastSlot = writer.bytes.slice(start, writer.length);
  }

  #writeRef(address: string): void {
    this.writer.u8(tag.ref);
    this.writer.string(address);
  }

  /** What the log has in place of a value (encoded-values.ts). */
  protected storedContentOf(value: object): object | undefined {
    const content = this.heap.encoded.contentOf(value);
    return content !== undefined && idOf(content) !== 0 ? content : undefined;
  }

  /** Refers to an object that the reader knows. */
  protected writeId(id: number): void {
    this.writer.u8(tag.object_);
    this.writer.uint(id);
  }

  /** Refers to an object that stays in the heap while the subgraph of this image sleeps. */
  protected writeShared(number: number): void {
    this.writer.u8(tag.shared);
    this.writer.uint(number);
  }

  /** Writes the shape of an image. */
  protected writeShapeNumber(shape: Shape, defines: boolean): void {
    if (!shape.isMarked) {
      assert(!shape.isRetired, "no object has a retired shape");
      shape.isMarked = true;
    }
    if (defines) this.defineShape(shape);
    else this.writer.uint(shape.number * 2);
  }

  /** Writes the shape's number with its definition. */
  protected defineShape(shape: Shape): void {
    this.writer.uint(shape.number * 2 + 1);
    this.loadBytes += definitionBytes(shape);
    writeShapeDefinition(this.writer, shape);
  }

  /** Writes everything that a reader needs to make the object before its content follows. */
  protected announceNew(object: object, id: number, shape: Shape): void {
    const { writer } = this;
    this.loadBytes += objectBytes(shape);
    writer.u8(tag.newObject);
    writer.uint(id);
    this.writeShape(shape);
    if (shape.kind === "arrayBuffer") {
      if ((object as { resizable?: boolean }).resizable === true)
        throw new Refused(object, "a resizable ArrayBuffer: keep one of a fixed length");
      writer.uint((object as ArrayBuffer).byteLength);
    }
    if (shape.kind === "error") writer.u8(errorNumber(object)!);
    else if (shape.kind === "typedArray") {
      const view = object as ArrayBufferView;
      if (!(view.buffer instanceof ArrayBuffer)) throw new Refused(view, "a view of shared memory");
      writer.u8(typedArrayNumber(view));
      writer.uint(view.byteOffset);
      writer.uint(viewLength(view));
      this.writeReference(view.buffer, idOf(view.buffer));
    }
  }

  /** Begins the image of a subgraph, as a patch that has the array of the roots as its new root (subgraph-image.ts). */
  protected writeRoots(roots: readonly object[]): void {
    const shape = this.shapes.fixed["denseArray"]!;
    this.writer.u8(1);
    this.announceNew(roots, 1, shape);
    this.writer.uint(0);
    this.#writeProper(roots, shape);
  }

  /** Writes the whole content. */
  writeContent(object: object, shape: Shape): void {
    if (shape.isUsual) return void this.writeOwn(object as Properties, shape);
    if (shape.constant?.isStatic === true) return this.#writeStatic(object as Properties, shape);
    this.#writeProper(object, shape);
    if (!isFixed(shape)) this.writeOwn(object as Properties, shape);
  }

  /** The functions that a static constant holds belong to the program, which has them when the constant is loaded. */
  #writeStatic(object: Properties, shape: Shape): void {
    const writeField = (value: unknown): void => this.writeSlot(typeof value === "function" ? undefined : value);
    for (const key of shape.keys) writeField(object[key]);
    if (shape.record instanceof StandInRecord) privatesOfStandIn(object, shape).forEach(writeField);
    else for (const { info } of shape.record!.withPrivates) info!.privates!.get(object).forEach(writeField);
  }

  /**
   * Writes what a built-in or dictionary holds apart from the properties in its shape, such as the entries of a Map.
   */
  #writeProper(object: object, shape: Shape): void {
    const { writer } = this;
    switch (shape.kind) {
      case "denseArray": {
        const array = object as unknown[];
        this.#countBlock(entriesBytes("denseArray", array.length));
        writer.uint(array.length);
        for (let i = 0; i < array.length; i++) this.writeSlot(array[i]);
        return;
      }
      case "array":
        writer.uint((object as unknown[]).length);
        this.#writeKeyed(
          object as Properties,
          Object.getOwnPropertyNames(object).filter((name) => name !== "length"),
        );
        return;
      case "dictionary":
      case "nullDictionary":
        this.heap.growth.memory?.makeRoom(keyCountOf(object) * maxListedKeyBytes);
        this.#writeKeyed(object as Properties, propertyNames(object));
        return;
      case "error":
        // New errors no longer get the fixed shape, but older logs contain errors that have it.
        if (isFixed(shape)) this.#writeKeyed(object as Properties, Object.getOwnPropertyNames(object));
        return;
      case "map":
      case "set":
        this.#countBlock(entriesBytes(shape.kind, this.#writeCollection(object as Collection)));
        return;
      case "date":
        writer.f64(Date.prototype.getTime.call(object as Date));
        return;
      case "regexp": {
        const pattern = object as RegExp;
        writer.string(pattern.source);
        writer.string(pattern.flags);
        this.writeSlot(pattern.lastIndex);
        return;
      }
      case "arrayBuffer":
        writer.blob(new Uint8Array(object as ArrayBuffer));
        return;
    }
  }

  /**
   * Writes own properties in the order of the shape, then private fields. Returns false if an object of a usual shape
   * has other properties than the shape.
   */
  writeOwn(object: Properties, shape: Shape): boolean {
    const { keys } = shape;
    let i = 0;
    let isSame = true;
    if (shape.isUsual) {
      // In a loop like this, the engine reads the properties without looking them up.
      for (const key in object) {
        if (i === keys.length || key !== keys[i]) {
          isSame = false;
          break;
        }
        this.writeSlotAt(i, object[key]);
        i++;
      }
      isSame &&= i === keys.length;
    }
    for (; i < keys.length; i++) this.writeSlotAt(i, object[keys[i]!]);
    if (!shape.hasPrivates) return isSame;
    if (shape.record instanceof StandInRecord)
      for (const value of privatesOfStandIn(object, shape)) this.writeSlot(value);
    else
      for (const { info } of shape.record!.withPrivates)
        for (const value of info!.privates!.get(object)) this.writeSlotAt(i++, value);
    return isSame;
  }

  #writeKeyed(object: Properties, names: readonly string[]): void {
    this.#countBlock(dictionaryBytes(names));
    setKeyCount(object, names.length);
    this.writer.uint(names.length);
    const namesBefore = this.#namesBefore;
    this.#namesBefore = names.slice(0, maxNamesKept);
    for (let i = 0; i < names.length; i++) {
      const name = names[i]!;
      // The engine keeps one copy of each name, so records of the same form share them.
      if (name !== namesBefore[i]) this.loadBytes += textBytes(name.length);
      this.writer.string(name);
      this.writeSlot(object[name]);
    }
  }

  /** Returns how many entries it has. */
  #writeCollection(collection: Collection): number {
    const { writer } = this;
    const countAt = writer.leaveRoom(4);
    let count = 0;
    if (this.replaces) {
      count++;
      writer.u8(operation.clear);
    }
    if (collection instanceof Map) {
      for (const [key, value] of Map.prototype.entries.call(collection)) {
        count++;
        writer.u8(operation.set);
        this.writeSlot(key);
        this.writeSlot(value);
      }
    } else {
      for (const value of Set.prototype.values.call(collection)) {
        count++;
        writer.u8(operation.set);
        this.writeSlot(value);
      }
    }
    writer.patchU32(countAt, count);
    return this.replaces ? count - 1 : count;
  }
}

/**
 * A stand-in, the placeholder for a class that the program lacks, has the private fields of all shapes of its class. An
 * image has only those of its own shape.
 */
function privatesOfStandIn(object: object, { record, classes }: Shape): unknown[] {
  return classes.flatMap(({ className, privates }) =>
    (record as StandInRecord).privateValues(object, className, privates),
  );
}
