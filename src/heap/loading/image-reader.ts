/**
 * Reads what images/ writes: the chunks of a snapshot and the patches of later turns. Makes the objects and applies each
 * image in place. If an object's snapshot image is at least as new as the patch, the patch's image is read and dropped
 * (heap-snapshot.ts). No code of the program runs here, and the objects get no marks: heap-loader.ts does both.
 *
 * An *image* is the serialised content of an object, and its *shape* is its class and property names. An *announcement*
 * has an object's ID and shape, and comes before its content. A *mark* is the hidden data that makes an object part of
 * a heap (objects/mark.ts).
 */
import type { Reader } from "../../codec/reader.ts";
import { tag } from "../../codec/tags.ts";
import { StandInRecord } from "../classes/class-registry.ts";
import { entryFlag } from "../images/heap-snapshot.ts";
import { nativeSetPrototypeOf, type Properties, restoreKeys, setOwn } from "../objects/own-properties.ts";
import { RepeatedStrings } from "../objects/repeated-strings.ts";
import { readShapeDefinition, maxShapeNumbers } from "../objects/shape-format.ts";
import { isFixed, type Shape, type ShapeTable } from "../objects/shapes.ts";
import {
  keyedTarget,
  type KeyedTarget,
  readArrayChanges,
  readByteChanges,
  readKeyedChanges,
  readCollection,
} from "./change-reader.ts";
import { ContentReader, isProgramConstant } from "./content-reader.ts";
import type { DecodedValues } from "./decode-loaded.ts";
import { frozenObjectChanged, isFrozenEarly } from "./early-completion.ts";
import { EmptyObjects } from "./empty-objects.ts";
import type { Growth } from "./growth.ts";
import { LastUses } from "./last-uses.ts";
import { announced, empty, LoadedObjects, noImage, notLoaded } from "./loaded-objects.ts";
import { type LoaderWatch, watched } from "./loader-watch.ts";
import { replaceReferences } from "./replace-references.ts";

/**
 * Patches may overwrite strings, which the table of repeated strings then keeps in memory. The table is emptied at this
 * size.
 */
const maxKeptStringsLength = 4 * 1024 * 1024;

export class ImageReader extends ContentReader {
  watches: readonly LoaderWatch[] = [];
  /** A snapshot is written while turns run, so the loaded objects agree with each other only from this turn on. */
  lastImageTurn = 0;
  /** How often a patch has given an object another class. */
  classChanges = 0;
  loaded = new LoadedObjects();
  /** The values that are decoded already, because a standby has made the state readable (`HeapLoader.show`). */
  shown: DecodedValues | undefined;
  highestId = 0;
  /** Whether there may be values that are stored as something else. */
  hasEncoded = false;
  hasVolatiles = false;
  readonly #shapes: ShapeTable;
  readonly #empty = new EmptyObjects();
  readonly #strings = new RepeatedStrings();
  #root: object | undefined;
  #rootId = 0;
  #begun = false;
  #readsPatches = false;
  /** The turn of the patch that is being read. */
  #turn = 0;
  /** Objects announced in the patch being read, whose contents follow. */
  readonly #made: number[] = [];
  /**
   * The shapes that the objects in `#made` were announced with, which their contents in the patch have. An object that
   * a snapshot already made may have a later shape.
   */
  readonly #madeShapes: Shape[] = [];
  /**
   * Objects that were replaced by others: constants that turns have changed, and objects without the private members
   * that they need. Other objects may still refer to them.
   */
  readonly #released = new Map<object, object>();

  constructor(shapes: ShapeTable) {
    super();
    this.#shapes = shapes;
  }

  get root(): object | undefined {
    return this.#root ?? this.loaded.object(this.#rootId);
  }

  /** Call it before `loaded` releases its objects. */
  keepRoot(): void {
    this.#root = this.root;
  }

  /** Releases all objects and strings, when the heap has taken them over. */
  release(): void {
    this.loaded = new LoadedObjects();
    this.#strings.clear();
  }

  /** From now on, patches change nothing, and only the IDs that they name are noted. The root must be loaded. */
  noteUsesOnly(): LastUses {
    // The table keeps this reader in memory, which must not keep the state.
    this.#root = {};
    const uses = new LastUses(this.loaded.shapes.at(0), () => this.#turn);
    this.loaded = uses;
    return uses;
  }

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
      if ((flags & entryFlag.announced) !== 0 && reader.u8() === tag.newObject) this.readAnnouncement(reader);
      const index = this.#indexOf(reader, id);
      if ((flags & entryFlag.part) !== 0) this.#readCollection(reader, index, shape);
      else this.#readImage(reader, index, shape, true);
      this.loaded.imageTurns.set(index, turn);
      if (turn > this.lastImageTurn) this.lastImageTurn = turn;
    }
    this.#made.length = 0;
    this.#madeShapes.length = 0;
  }

  patch(reader: Reader, turn: number): void {
    if (this.#strings.totalLength > maxKeptStringsLength) this.#strings.clear();
    this.#readsPatches = true;
    this.#turn = turn;
    if (reader.u8() === 1) {
      this.#root = this.readSlot(reader) as object;
      this.#rootId = this.#made[0]!;
    }
    for (let id = reader.uint(); id !== 0; id = reader.uint()) {
      const shape = this.#readShape(reader);
      const index = this.#indexOf(reader, id);
      const applies = this.loaded.imageTurns.at(index) < turn;
      if (applies) for (const watch of this.watches) watch.image(this.loaded.objects.at(index), shape, false);
      this.#readImage(reader, index, shape, applies);
      if (index < this.loaded.prepared) this.loaded.changed.push(index);
    }
    for (let i = 0; i < this.#made.length; i++) {
      const index = this.#indexOf(reader, this.#made[i]!);
      if (index < this.loaded.prepared) this.loaded.changed.push(index);
      for (const watch of this.watches) watch.image(this.loaded.objects.at(index), this.#madeShapes[i]!, true);
      this.#readImage(reader, index, this.#madeShapes[i]!, this.loaded.imageTurns.at(index) < turn);
    }
    this.#made.length = 0;
    this.#madeShapes.length = 0;
  }

  /**
   * Gives an object its class after a bulk migration (growth.ts), if its former class name means another class today.
   * The object keeps its properties.
   */
  setClass(index: number, { from, to }: Growth): void {
    const { objects, imageTurns } = this.loaded;
    const before = objects.at(index) as Properties;
    if (!missesPrivates(from, to)) return void nativeSetPrototypeOf(before, to.prototype);
    const turn = imageTurns.at(index);
    this.#release(index, to);
    imageTurns.set(index, turn);
    for (const key of from.keys) setOwn(objects.at(index), key, before[key]);
  }

  #indexOf(reader: Reader, id: number): number {
    const index = this.loaded.find(id);
    return index === notLoaded ? reader.fail(`object ${id} is not known`) : index;
  }

  #readShape(reader: Reader): Shape {
    const head = reader.uint();
    const number = Math.floor(head / 2);
    if (number > maxShapeNumbers) reader.fail("shape number out of range");
    if (head % 2 === 1) {
      const shape = this.#shapes.define(number, readShapeDefinition(reader, this.classes.resolve));
      this.hasEncoded ||= shape.record?.info?.codec !== undefined;
      this.hasVolatiles ||= (shape.record?.volatiles.size ?? 0) > 0;
      return shape;
    }
    return this.#shapes.at(number) ?? reader.fail(`shape ${number} is not defined`);
  }

  protected override readString(reader: Reader): string {
    const text = reader.string();
    return this.#strings.earlier(text) ?? text;
  }

  protected override readReference(reader: Reader): object {
    return this.#inState(this.#indexOf(reader, reader.uint()));
  }

  /** The object itself, or the value that is stored as this object. */
  #inState(index: number): object {
    const object = this.loaded.objects.at(index);
    return this.shown?.get(object) ?? object;
  }

  protected override readAnnouncement(reader: Reader): object {
    const id = reader.uint();
    const shape = this.#readShape(reader);
    this.#made.push(id);
    this.#madeShapes.push(shape);
    if (id > this.highestId) this.highestId = id;
    const make = this.readMaker(reader, shape);
    const index = this.loaded.find(id);
    if (index !== notLoaded && !this.#isGivenAgain(index)) return this.#inState(index);
    // After a restart, the program has a constant again that a turn had changed.
    if (isProgramConstant(shape) && this.#released.has(shape.constant!.object!)) this.replaceReleased();
    const object = make === undefined ? this.#empty.make(shape) : make();
    if (index === notLoaded) this.loaded.add(id, object, shape, this.#readsPatches ? empty : announced);
    else this.loaded.replace(index, object, shape);
    return object;
  }

  /**
   * Whether a patch uses the ID again for another object. After a recovery from a snapshot, the IDs of objects that
   * were unreachable then are given out again. An ID that was only announced in a snapshot is the same object: a
   * snapshot may refer to objects that a later patch makes.
   */
  #isGivenAgain(index: number): boolean {
    const { imageTurns } = this.loaded;
    if (!this.#readsPatches) return false;
    // A snapshot that began after the patch has the same object.
    if (imageTurns.at(index) >= 0) return imageTurns.at(index) < this.#turn;
    if (imageTurns.at(index) !== announced) return true;
    imageTurns.set(index, empty);
    return false;
  }

  /** Reads one object's content. The content is dropped unless it is newer than the object's (`isNewer`). */
  #readImage(reader: Reader, index: number, shape: Shape, isNewer: boolean): void {
    const current = this.loaded.shapes.at(index);
    // The program has the content of its constants.
    const applies = isNewer && !isProgramConstant(shape) && !this.#staysFrozen(index, current, shape);
    if (applies && shape.kind === "instance" && current.record !== shape.record) this.classChanges++;
    if (applies && (isProgramConstant(current) || missesPrivates(current, shape))) this.#release(index, shape);
    const object = this.loaded.objects.at(index);
    if (this.#readChangesOnly(reader, object, shape, applies)) return;
    if (applies) {
      const before = this.loaded.shapes.at(index);
      const isEmpty = this.loaded.imageTurns.at(index) <= empty;
      this.loaded.imageTurns.set(index, noImage);
      if (isEmpty && before === shape) return this.fill(reader, object, shape);
      const losesOwn = before.kind === shape.kind && !isFixed(before) && isFixed(shape) && shape.kind !== "denseArray";
      if (before.kind === "array" || before.attributes !== "" || losesOwn)
        restoreKeys(object, before.kind, undefined, [], []);
      const isArray = before.kind === "array" || shape.kind === "array";
      if (!isArray && (before.kind !== shape.kind || before.record !== shape.record))
        nativeSetPrototypeOf(object, shape.prototype);
      this.loaded.shapes.set(index, shape);
    }
    this.readContent(reader, object, shape, applies);
  }

  /** Whether the object was frozen early (early-completion.ts). A turn may log it again, but only the upgrade of another process changes it. */
  #staysFrozen(index: number, current: Shape, next: Shape): boolean {
    if (!isFrozenEarly(this.loaded.objects.at(index), current)) return false;
    if (next.kind === "instance" && next !== current) throw frozenObjectChanged();
    return true;
  }

  /** Replaces the object at this index by a new one. */
  #release(index: number, shape: Shape): void {
    const before = this.loaded.objects.at(index);
    const object = this.#empty.make(shape);
    this.loaded.replace(index, object, shape);
    this.#released.set(before, object);
  }

  /** Makes all loaded objects refer to the objects that are in the place of released ones. */
  replaceReleased(): void {
    if (this.#released.size === 0) return;
    for (const [before, object] of this.#released) {
      let last = object;
      for (let next = this.#released.get(last); next !== undefined; next = this.#released.get(next)) last = next;
      if (last !== object) this.#released.set(before, last);
    }
    this.loaded.each("all", (object, shape) => {
      const values = isFrozenEarly(object, shape) ? Object.values(Object.getOwnPropertyDescriptors(object)) : [];
      if (values.some(({ value }) => this.#released.has(value))) throw frozenObjectChanged();
    });
    replaceReferences(this.loaded, this.#released, "all");
    this.#released.clear();
  }

  #readCollection(reader: Reader, index: number, shape: Shape): void {
    const object = this.loaded.objects.at(index);
    this.loaded.shapes.set(index, shape);
    readCollection(reader, this.slotReader(reader), object, shape.kind, this.tables);
    if (reader.u8() === 1 && !isFixed(shape)) this.readOwn(reader, object, shape, true);
  }

  /**
   * Reads the changes that a turn made in an object that keeps its shape. Returns false if the whole content follows
   * instead.
   */
  #readChangesOnly(reader: Reader, object: object, { kind }: Shape, applies: boolean): boolean {
    if (kind === "arrayChanges") {
      if (applies && !Array.isArray(object)) reader.fail("elements of something that is no array");
      readArrayChanges(reader, this.slotReader(reader), applies ? (object as unknown[]) : undefined);
    } else if (kind === "dictionaryChanges")
      readKeyedChanges(reader, this.slotReader(reader), applies ? keyedTarget(object, this.tables) : undefined, true);
    else if (kind === "byteChanges") {
      if (applies && !(object instanceof ArrayBuffer)) reader.fail("bytes of something that is no buffer");
      readByteChanges(reader, applies ? (object as ArrayBuffer) : undefined);
    } else return false;
    return true;
  }

  protected override targetOf(object: object): KeyedTarget {
    let target = keyedTarget(object, this.tables);
    for (const watch of this.watches) target = watched(target, object, watch);
    return target;
  }
}

/**
 * Whether an object of the shape `before` cannot get the other shape: its class name has meant another class since, and no object gets the private members
 * of a class later.
 */
function missesPrivates(before: Shape, { kind, record }: Shape): boolean {
  if (before.record === record || before.kind !== "instance" || kind !== "instance") return false;
  return !record!.isPlain && !(record instanceof StandInRecord);
}
