/**
 * Rebuilds a heap from the chunks of a snapshot and the patches of later turns. Each patch is applied in place. If an
 * object's snapshot image is at least as new as the patch, the patch's image is read and dropped (heap-snapshot.ts).
 * The only code of the program that runs here decodes values and makes volatile fields, at the end. Damage that the
 * log's checksums did not find leads to a DecodeError, never to a wrong heap.
 */
import { assert } from "../base/assert.ts";
import { errors, makeView, setSparseLength, typedArrays } from "../codec/built-in.ts";
import { notPrimitive, readPrimitive } from "../codec/primitive.ts";
import type { Reader } from "../codec/reader.ts";
import { refTo } from "../codec/ref-value.ts";
import { tag } from "../codec/tags.ts";
import type { CodecFailure } from "../codec/value-codec.ts";
import { recompile } from "./changes/before-image.ts";
import { isTracked, track } from "./changes/tracked-collections.ts";
import { StandInRecord } from "./classes/class-registry.ts";
import type { ConstructedFields } from "./classes/constructed-fields.ts";
import type { Content } from "./classes/encoded-values.ts";
import { noteUnusual } from "./classes/unusual-objects.ts";
import type { Heap } from "./heap.ts";
import { entryFlag } from "./images/heap-snapshot.ts";
import {
  keyedTarget,
  type KeyedTarget,
  readArrayChanges,
  readByteChanges,
  readKeyedChanges,
  readPart,
} from "./loading/change-reader.ts";
import { StoredClasses } from "./loading/class-resolver.ts";
import { type DecodedValues, decodeLoaded, undecodable } from "./loading/decode-loaded.ts";
import { EmptyObjects, fillsPlainly } from "./loading/empty-objects.ts";
import type { Growth, StoredGrowth } from "./loading/growth.ts";
import { LoadedGrowths } from "./loading/loaded-growths.ts";
import { announced, empty, LoadedObjects, noImage, notLoaded } from "./loading/loaded-objects.ts";
import { type LoaderWatch, watched } from "./loading/loader-watch.ts";
import { OutdatedObjects, restoreIntegrity } from "./loading/outdated-objects.ts";
import { allLoaded, type LoadedPart, replaceReferences } from "./loading/replace-references.ts";
import type { Constant } from "./objects/constant-definition.ts";
import { mark } from "./objects/mark.ts";
import { nativeSetPrototypeOf, restoreKeys, setOwn } from "./objects/own-properties.ts";
import {
  isFixed,
  type Kind,
  readShapeDefinition,
  type Shape,
  shapeNumbersMax,
  type ShapeTable,
} from "./objects/shapes.ts";

type Properties = Record<string, unknown>;
type Type = abstract new (...args: never[]) => object;

export class HeapLoader {
  watch: LoaderWatch | undefined;
  readonly #heap: Heap;
  readonly #shapes: ShapeTable;
  /** Objects that were changed after `prepare`, by index. */
  readonly #changed: number[] = [];
  /** Whether there may be values that are stored as something else. */
  #hasEncoded = false;
  /** The values that are in the state already, because it was shown. */
  #shown: DecodedValues | undefined;
  /** Whether the state may have values that cannot be decoded. */
  #hasUndecoded = false;
  #hasVolatiles = false;
  #loaded = new LoadedObjects();
  readonly #empty = new EmptyObjects();
  #root: object | undefined;
  #rootId = 0;
  #highestId = 0;
  /** How many of the loaded objects `prepare` has seen. */
  #prepared = 0;
  #begun = false;
  #readsPatches = false;
  /** Of the patch that is read. */
  #turn = 0;
  /** The program's classes for the class names in the log. */
  readonly classes = new StoredClasses();
  /** Objects announced in the patch being read, whose contents follow. */
  readonly #made: number[] = [];
  /**
   * The shapes they were announced with, which their contents in the patch have. An object that a snapshot already made
   * may have a later shape.
   */
  readonly #madeShapes: Shape[] = [];
  /**
   * Objects in whose place the heap has others: constants that turns have changed, and objects that lack private members. Other objects may still refer to
   * them.
   */
  readonly #released = new Map<object, object>();
  readonly #growths: LoadedGrowths;
  /** Constants whose content has changed in the program. Known after `finish`. */
  readonly changedConstants: Constant[] = [];

  constructor(heap: Heap) {
    this.#heap = heap;
    this.#shapes = heap.shapes;
    this.#growths = new LoadedGrowths(heap.shapes);
  }

  /** Undefined until a snapshot or the patch of the birth turn was read. */
  get root(): object | undefined {
    return this.#root ?? this.#loaded.object(this.#rootId);
  }

  get objectCount(): number {
    return this.#loaded.size;
  }

  /** Reads one chunk of a snapshot. The chunks must come in the order in which they were written. */
  snapshotChunk(reader: Reader): void {
    if (!this.#begun) {
      this.#begun = true;
      this.#rootId = reader.uint();
      const shapes = reader.count();
      for (let i = 0; i < shapes; i++) this.#readShape(reader);
    }
    for (let id = reader.uint(); id !== 0; id = reader.uint()) {
      const turn = reader.uint();
      const shape = this.#readShape(reader);
      const flags = reader.u8();
      if (flags === entryFlag.shape) continue;
      if ((flags & entryFlag.announced) !== 0 && reader.u8() === tag.newObject) this.#readAnnouncement(reader);
      const index = this.#indexOf(reader, id);
      if ((flags & entryFlag.part) !== 0) this.#readPart(reader, index, shape);
      else this.#readContent(reader, index, shape, true);
      this.#loaded.imageTurns.set(index, turn);
    }
    this.#made.length = 0;
    this.#madeShapes.length = 0;
  }

  /** Reads the patch of one turn. */
  patch(reader: Reader, turn: number): void {
    this.#readsPatches = true;
    this.#turn = turn;
    if (reader.u8() === 1) {
      this.#root = this.#readSlot(reader) as object;
      this.#rootId = this.#made[0]!;
    }
    for (let id = reader.uint(); id !== 0; id = reader.uint()) {
      const shape = this.#readShape(reader);
      const index = this.#indexOf(reader, id);
      const news = this.#loaded.imageTurns.at(index) < turn;
      if (news) this.watch?.image(this.#loaded.objects.at(index), shape, false);
      this.#readContent(reader, index, shape, news);
      if (index < this.#prepared) this.#changed.push(index);
    }
    for (let i = 0; i < this.#made.length; i++) {
      const index = this.#indexOf(reader, this.#made[i]!);
      if (index < this.#prepared) this.#changed.push(index);
      this.watch?.image(this.#loaded.objects.at(index), this.#madeShapes[i]!, true);
      this.#readContent(reader, index, this.#madeShapes[i]!, this.#loaded.imageTurns.at(index) < turn);
    }
    this.#made.length = 0;
    this.#madeShapes.length = 0;
  }

  /**
   * Does a part of the work of `finish` for the objects that were loaded since the last call, so that `finish` is quick. More may be loaded
   * afterwards.
   */
  prepare(): void {
    if (this.#shown !== undefined) this.#putValues(this.#shown, this.#news);
    this.#growths.plan(this.#loaded);
    for (const index of this.#changed) this.#prepareAt(index);
    this.#changed.length = 0;
    for (const { size } = this.#loaded; this.#prepared < size; this.#prepared++) this.#prepareAt(this.#prepared);
  }

  /** What was loaded or changed since the last `prepare`. */
  get #news(): LoadedPart {
    return { changed: this.#changed, first: this.#prepared };
  }

  #prepareAt(index: number): void {
    const { ids, objects, shapes } = this.#loaded;
    const object = objects.at(index);
    const shape = shapes.at(index);
    if (isHeld(shape)) return;
    if (isTracked(shape.kind)) track(object, shape.kind);
    const growth = shape.isCurrent ? undefined : this.#growths.of(shape);
    growth?.give(object);
    mark(object, ids.at(index), growth?.to ?? shape);
  }

  /** Call it after the patch of the turn that has put `stored` into the state: it gave fields to all objects of some shapes. */
  grow(stored: readonly StoredGrowth[]): void {
    this.#growths.repeat(stored, this.#loaded, this.#prepared, (index, growth) => this.#setClass(index, growth));
    // Their marks must change too, and their classes may have changed again since.
    this.#prepared = this.#changed.length = 0;
  }

  /** For an object whose former class name means another class today. Of its own class, it has the properties. */
  #setClass(index: number, { from, to }: Growth): void {
    const { objects, imageTurns } = this.#loaded;
    const before = objects.at(index) as Properties;
    if (!lacksPrivates(from, to)) return void nativeSetPrototypeOf(before, to.prototype);
    const turn = imageTurns.at(index);
    this.#release(index, to);
    imageTurns.set(index, turn);
    for (const key of from.keys) setOwn(objects.at(index), key, before[key]);
  }

  /**
   * Lets the program read the state between patches, when `prepare` has been called. Writes to it are refused, as long as no turn runs. False if it
   * has values that cannot be decoded.
   */
  show(): boolean {
    if (this.#shown === undefined) this.#putValues((this.#shown = new WeakMap()), allLoaded);
    if (this.#hasUndecoded) return false;
    this.#heap.show(this.root!);
    return true;
  }

  /** Puts values and released constants where objects refer to what the log has in their place. */
  #putValues(values: DecodedValues, part: LoadedPart): ReadonlyMap<object, CodecFailure> | undefined {
    if (this.#released.size > 0) this.#replaceReleased();
    if (!this.#hasEncoded) return undefined;
    const failures = decodeLoaded(this.#heap.encoded, this.#loaded, part, values);
    this.#hasUndecoded ||= failures.size > 0;
    return failures;
  }

  /** Makes the volatile fields of a state that is shown again, inside a turn that will be undone. */
  renewVolatiles(): void {
    if (!this.#hasVolatiles) return;
    const { objects, shapes } = this.#loaded;
    for (let i = 0; i < objects.length; i++) {
      const shape = shapes.at(i);
      if (shape.record !== undefined && shape.record.volatiles.size > 0) makeVolatiles(objects.at(i), shape);
    }
  }

  /**
   * Forgets the objects that the state has lost since they were loaded. Call it when the log can begin with a later snapshot: until then, a turn may
   * put them back. Read no patch until it resolves.
   */
  async sweep(pause: () => Promise<void>, collect: () => void): Promise<void> {
    this.#root = this.root;
    this.#loaded = await this.#loaded.living(pause, collect);
    this.#prepared = this.#loaded.size;
  }

  /**
   * Hands the objects over to the heap: marks them, adds tracking methods, makes volatile fields, and freezes objects
   * that were frozen. Calls `each` with every object, or only those of `type`. Returns the objects that the first turn must update because their
   * classes changed. `grows`: that turn will say which new fields many objects have got here.
   */
  finish(
    each: (object: object) => void,
    {
      volatiles = true,
      grows = false,
      type = Object,
      constructed = () => undefined,
    }: {
      /** What constructors made at the last start, as the state says. */
      readonly constructed?: (root: object) => ConstructedFields | undefined;
      readonly volatiles?: boolean;
      readonly grows?: boolean;
      readonly type?: Type;
    } = {},
  ): OutdatedObjects {
    const { ids, objects, shapes } = this.#loaded;
    this.#root ??= this.#loaded.object(this.#rootId);
    assert(this.#root !== undefined, "a recovered heap has a root");
    const isShown = this.#shown !== undefined && !this.#hasUndecoded;
    const failures = this.#putValues(this.#shown ?? new Map(), isShown ? this.#news : allLoaded);
    if (failures !== undefined && failures.size > 0) this.#refuseUndecoded(this.#root, failures);
    const volatile: [object, Shape][] = [];
    const frozen: [object, Shape][] = [];
    const outdated = new OutdatedObjects(this.#shapes, constructed(this.#root));
    for (const index of this.#changed) this.#prepareAt(index);
    const prepared = this.#prepared;
    if (grows) outdated.grown = this.#growths.giveNow(this.#loaded, prepared);
    /** Of the prepared objects, there is nothing left to do for those. */
    const ready = new Set<Shape>();
    let last: Shape | undefined;
    for (let i = 0; i < objects.length; i++) {
      const shape = shapes.at(i);
      if (i < prepared) {
        // Usually several objects of a shape follow each other.
        if (shape === last) continue;
        if (ready.has(shape) || (isReady(shape, type) && !outdated.concerns(shape))) {
          ready.add(shape);
          last = shape;
          continue;
        }
      }
      const object = objects.at(i);
      if (shape.constant?.hasChanged === true) this.changedConstants.push(shape.constant);
      if (isHeld(shape)) {
        this.#heap.constants.restore(object, ids.at(i), shape);
        continue;
      }
      if (isTracked(shape.kind)) track(object, shape.kind);
      if (shape.attributes !== "") noteUnusual(object);
      if (shape.record !== undefined) {
        outdated.see(object, shape);
        if (shape.record.volatiles.size > 0 && volatiles) volatile.push([object, shape]);
      }
      if (shape.integrity !== 0) frozen.push([object, shape]);
      if (type === Object || object instanceof type) each(object);
    }
    const makeAllVolatiles = (): void => {
      for (const [object, shape] of volatile) makeVolatiles(object, shape);
    };
    // Frozen objects last: their content is complete then.
    const freeze = (): void => {
      for (const [object, shape] of frozen) restoreIntegrity(object, shape);
    };
    // Before the marks, because making a volatile field does not count as a write. `make` may read the whole object.
    const hasMarks = prepared > 0 || this.#growths.hasPast;
    if (outdated.count === 0 && !hasMarks) makeAllVolatiles();
    for (let i = prepared; i < objects.length; i++) {
      const shape = shapes.at(i);
      if (!isHeld(shape)) mark(objects.at(i), ids.at(i), shape);
    }
    const parts = this.#growths.numberParts(outdated.grown, this.#loaded, this.#highestId + 1);
    this.#heap.resume(this.#root, parts?.endId ?? this.#highestId + 1, parts);
    if (outdated.count === 0) {
      if (hasMarks && volatile.length > 0) this.#heap.uncounted(makeAllVolatiles);
      freeze();
    } else {
      outdated.afterwards(() => {
        makeAllVolatiles();
        freeze();
      });
    }
    this.#loaded = new LoadedObjects();
    return outdated;
  }

  /**
   * Errors: MK_CODEC_INVALID if the state has a value that cannot be decoded. The log may also have some that the state no longer refers to: they do
   * not matter.
   */
  #refuseUndecoded(root: object, failures: ReadonlyMap<object, CodecFailure>): void {
    const found = this.#heap.pathTo(root, (value) => failures.has(value as object));
    if (found === undefined) return;
    const content = found.value as Content;
    const missing = this.classes.missing.map(({ compiledName }) => compiledName);
    throw undecodable(found.path, content, failures.get(content)!, missing);
  }

  #indexOf(reader: Reader, id: number): number {
    const index = this.#loaded.find(id);
    return index === notLoaded ? reader.fail(`object ${id} is not known`) : index;
  }

  #readShape(reader: Reader): Shape {
    const head = reader.uint();
    const number = Math.floor(head / 2);
    if (number > shapeNumbersMax) reader.fail("shape number out of range");
    if (head % 2 === 1) {
      const shape = this.#shapes.define(number, readShapeDefinition(reader, this.classes.resolve));
      this.#hasEncoded ||= shape.record?.info?.codec !== undefined;
      this.#hasVolatiles ||= (shape.record?.volatiles.size ?? 0) > 0;
      return shape;
    }
    return this.#shapes.at(number) ?? reader.fail(`shape ${number} is not defined`);
  }

  #readSlot(reader: Reader): unknown {
    const first = reader.u8();
    const primitive = readPrimitive(reader, first);
    if (primitive !== notPrimitive) return primitive;
    switch (first) {
      case tag.object_: {
        return this.#inState(this.#indexOf(reader, reader.uint()));
      }
      case tag.newObject:
        return this.#readAnnouncement(reader);
      case tag.ref:
        return refTo(reader.name()) ?? reader.fail("ref to something that is not an address");
      default:
        return reader.fail(`unknown tag ${first}`);
    }
  }

  /** The object itself, or the value that is stored as this object. */
  #inState(index: number): object {
    const object = this.#loaded.objects.at(index);
    return this.#shown?.get(object) ?? object;
  }

  #readAnnouncement(reader: Reader): object {
    const id = reader.uint();
    const shape = this.#readShape(reader);
    this.#made.push(id);
    this.#madeShapes.push(shape);
    if (id > this.#highestId) this.#highestId = id;
    let make: (() => object) | undefined;
    if (shape.kind === "arrayBuffer") {
      const length = reader.uint();
      make = () => new ArrayBuffer(length);
    } else if (shape.kind === "typedArray") {
      const number = reader.u8();
      const byteOffset = reader.uint();
      const length = reader.uint();
      if (number >= typedArrays.length) reader.fail("unknown typed array");
      const buffer = this.#readSlot(reader);
      make = () => makeView(number, buffer as ArrayBuffer, byteOffset, length);
    } else if (shape.kind === "error") {
      const constructor = errors[reader.u8()] ?? reader.fail("unknown error class");
      make = () => bareError(constructor);
    }
    const index = this.#loaded.find(id);
    if (index !== notLoaded && !this.#isGivenAgain(index)) return this.#inState(index);
    // After a restart, the program has a constant again that a turn had changed.
    if (isHeld(shape) && this.#released.has(shape.constant!.object!)) this.#replaceReleased();
    const object = make === undefined ? this.#empty.make(shape) : make();
    if (index === notLoaded) this.#loaded.add(id, object, shape, this.#readsPatches ? empty : announced);
    else this.#loaded.replace(index, object, shape);
    return object;
  }

  /**
   * Whether a patch uses the ID again for another object. After a recovery from a snapshot, the IDs of objects that
   * were unreachable then are given out again. An ID that was only announced in a snapshot is the same object: a
   * snapshot may refer to objects that a later patch makes.
   */
  #isGivenAgain(index: number): boolean {
    const { imageTurns } = this.#loaded;
    if (!this.#readsPatches) return false;
    // A snapshot that began after the patch has the same object.
    if (imageTurns.at(index) >= 0) return imageTurns.at(index) < this.#turn;
    if (imageTurns.at(index) !== announced) return true;
    imageTurns.set(index, empty);
    return false;
  }

  /** Reads one object's content. Applies it if `news` is true: the object does not have a newer state already. */
  #readContent(reader: Reader, index: number, shape: Shape, isNews: boolean): void {
    // The program has the content of its constants.
    const news = isNews && !isHeld(shape);
    const current = this.#loaded.shapes.at(index);
    if (news && (isHeld(current) || lacksPrivates(current, shape))) this.#release(index, shape);
    const object = this.#loaded.objects.at(index);
    if (this.#readChangesOnly(reader, object, shape, news)) return;
    if (news) {
      const before = this.#loaded.shapes.at(index);
      const isEmpty = this.#loaded.imageTurns.at(index) <= empty;
      this.#loaded.imageTurns.set(index, noImage);
      if (isEmpty && before === shape && fillsPlainly(shape)) {
        const { keys } = shape;
        for (let i = 0; i < keys.length; i++) (object as Properties)[keys[i]!] = this.#readSlot(reader);
        return;
      }
      const losesOwn = before.kind === shape.kind && !isFixed(before) && isFixed(shape) && shape.kind !== "denseArray";
      if (before.kind === "array" || before.attributes !== "" || losesOwn)
        restoreKeys(object, before.kind, undefined, [], []);
      const isArray = before.kind === "array" || shape.kind === "array";
      if (!isArray && (before.kind !== shape.kind || before.record !== shape.record))
        nativeSetPrototypeOf(object, shape.prototype);
      this.#loaded.shapes.set(index, shape);
    }
    this.#readProper(reader, object, shape, news);
    if (!isFixed(shape)) this.#readOwn(reader, object, shape, news);
  }

  /** From now on, another object is in this one's place. */
  #release(index: number, shape: Shape): void {
    const before = this.#loaded.objects.at(index);
    const object = this.#empty.make(shape);
    this.#loaded.replace(index, object, shape);
    this.#released.set(before, object);
  }

  #replaceReleased(): void {
    for (const [before, object] of this.#released) {
      let last = object;
      for (let next = this.#released.get(last); next !== undefined; next = this.#released.get(next)) last = next;
      if (last !== object) this.#released.set(before, last);
    }
    replaceReferences(this.#loaded, this.#released);
    this.#released.clear();
  }

  #readPart(reader: Reader, index: number, shape: Shape): void {
    const object = this.#loaded.objects.at(index);
    this.#loaded.shapes.set(index, shape);
    readPart(reader, this.#slot(reader), object, shape.kind);
    if (reader.u8() === 1 && !isFixed(shape)) this.#readOwn(reader, object, shape, true);
  }

  /**
   * Reads the changes that a turn made in an object that keeps its shape. Returns false if the whole content follows
   * instead.
   */
  #readChangesOnly(reader: Reader, object: object, { kind }: Shape, news: boolean): boolean {
    if (kind === "arrayChanges") {
      if (!Array.isArray(object)) reader.fail("elements of something that is no array");
      readArrayChanges(reader, this.#slot(reader), news ? (object as unknown[]) : undefined);
    } else if (kind === "dictionaryChanges")
      readKeyedChanges(reader, this.#slot(reader), news ? keyedTarget(object) : undefined, true);
    else if (kind === "byteChanges") {
      if (!(object instanceof ArrayBuffer)) reader.fail("bytes of something that is no buffer");
      readByteChanges(reader, news ? (object as ArrayBuffer) : undefined);
    } else return false;
    return true;
  }

  #target(object: object): KeyedTarget {
    const target = keyedTarget(object);
    return this.watch === undefined ? target : watched(target, object, this.watch);
  }

  #slot(reader: Reader): () => unknown {
    return () => this.#readSlot(reader);
  }

  /** Reads the content proper of a built-in or dictionary, such as the entries of a Map. */
  #readProper(reader: Reader, object: object, shape: Shape, news: boolean): void {
    switch (shape.kind) {
      case "denseArray": {
        const values = this.#readValues(reader, reader.count());
        if (!news) return;
        const array = object as unknown[];
        array.length = values.length;
        for (let i = 0; i < values.length; i++) array[i] = values[i];
        return;
      }
      case "array": {
        const length = reader.uint();
        const [keys, values] = this.#readKeyed(reader);
        if (!news) return;
        (object as unknown[]).length = 0;
        restoreKeys(object, "array", undefined, keys, values);
        setSparseLength(object as unknown[], length);
        return;
      }
      case "error": {
        if (!isFixed(shape)) return;
        const [keys, values] = this.#readKeyed(reader);
        if (news)
          restoreKeys(
            object,
            "error",
            undefined,
            keys,
            values,
            keys.map((key) => (usuallyHidden.has(key) ? "1" : "0")).join(""),
          );
        return;
      }
      case "dictionary":
      case "nullDictionary": {
        const [keys, values] = this.#readKeyed(reader);
        if (news) restoreKeys(object, shape.kind, undefined, keys, values);
        return;
      }
      case "map":
      case "set":
        readKeyedChanges(reader, this.#slot(reader), news ? this.#target(object) : undefined, shape.kind === "map");
        return;
      case "date": {
        const time = reader.f64();
        if (news) setTime.call(object, time);
        return;
      }
      case "regexp": {
        const source = reader.string();
        const flags = reader.string();
        const lastIndex = this.#readSlot(reader) as number;
        if (!news) return;
        recompile(object as RegExp, source, flags);
        (object as RegExp).lastIndex = lastIndex;
        return;
      }
      case "arrayBuffer": {
        const bytes = reader.blob();
        if (news) new Uint8Array(object as ArrayBuffer).set(bytes);
        return;
      }
      case "typedArray":
        return;
    }
  }

  #readValues(reader: Reader, count: number): unknown[] {
    const values: unknown[] = [];
    for (let i = 0; i < count; i++) values.push(this.#readSlot(reader));
    return values;
  }

  #readKeyed(reader: Reader): [string[], unknown[]] {
    const count = reader.count(2);
    const keys: string[] = [];
    const values: unknown[] = [];
    for (let i = 0; i < count; i++) {
      keys.push(reader.string());
      values.push(this.#readSlot(reader));
    }
    return [keys, values];
  }

  #readOwn(reader: Reader, object: object, shape: Shape, news: boolean): void {
    const values = this.#readValues(reader, shape.keys.length);
    const { record } = shape;
    const withPrivates = record !== undefined && (shape.hasPrivates || record.withPrivates.length > 0);
    const plan = withPrivates ? this.classes.privatesOf(shape) : undefined;
    const privates = plan === undefined ? undefined : this.#readValues(reader, plan.count);
    if (!news) return;
    if (!propertiesAreContent.has(shape.kind))
      restoreKeys(object, shape.kind, record, shape.keys, values, shape.attributes);
    plan?.apply(object, privates!);
  }
}

/** Whether `prepare` does everything that objects of this shape need, if they are not of `type`. */
function isReady(shape: Shape, type: Type): boolean {
  const { record, prototype } = shape;
  if (shape.constant !== undefined || shape.attributes !== "" || shape.integrity !== 0) return false;
  if (record !== undefined && (!shape.isCurrent || record.assignsFields || record.volatiles.size > 0)) return false;
  return type !== Object && prototype !== type.prototype && !(prototype instanceof type);
}

function makeVolatiles(object: object, shape: Shape): void {
  for (const [name, make] of shape.record!.volatiles) {
    const value = make.call(object);
    // For a private field, `make` has already set the field.
    if (!name.startsWith("#")) setOwn(object, name, value);
  }
}

/**
 * Whether an object of the shape `before` cannot get the other shape: its class name has meant another class since, and no object gets the private members
 * of a class later.
 */
function lacksPrivates(before: Shape, { kind, record }: Shape): boolean {
  if (before.record === record || before.kind !== "instance" || kind !== "instance") return false;
  return !record!.isPlain && !(record instanceof StandInRecord);
}

/** Whether the shape's object is a constant that the program has. */
function isHeld({ constant }: Shape): boolean {
  return constant?.object !== undefined;
}

/** The object may have a method of ours in its place. */
const { setTime } = Date.prototype;

const propertiesAreContent: ReadonlySet<Kind> = new Set(["array", "denseArray", "dictionary", "nullDictionary"]);

/** Properties of errors that the engine hides. */
const usuallyHidden: ReadonlySet<string> = new Set(["stack", "message", "cause", "errors"]);

function bareError(constructor: ErrorConstructor): Error {
  const error = Reflect.construct(constructor, constructor === (AggregateError as unknown) ? [[]] : []) as Error;
  for (const name of Object.getOwnPropertyNames(error)) delete (error as unknown as Properties)[name];
  return error;
}
