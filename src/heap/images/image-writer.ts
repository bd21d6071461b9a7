/**
 * Writes images: the content of one object as bytes, with slots that hold primitives, refs and references to objects.
 * Shared by the patch of a turn (patch-writer.ts) and the snapshot (heap-snapshot.ts), which differ in the objects that
 * a reader already knows. The audit (heap-audit.ts) and image-meter.ts use it for checksums and sizes. Throws Refused
 * for a value that cannot persist; the caller finds the path to it.
 */
import { MaceKenError } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import { builtInOf, errorNumber, isDense, typedArrayNumber, viewLength } from "../../codec/built-in.ts";
import { writePrimitive } from "../../codec/primitive.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { tag } from "../../codec/tags.ts";
import { checkNames, turnedByName, wasTurnedByName } from "../../codec/turned-objects.ts";
import type { Writer } from "../../codec/writer.ts";
import type { Collection } from "../changes/collection-changes.ts";
import type { DirtyList } from "../changes/dirty-list.ts";
import { operation } from "../changes/keyed-changes.ts";
import { classOfInstance, type ClassRecord, isMadeLate } from "../classes/class-registry.ts";
import { registerConstructors } from "../classes/constructor-functions.ts";
import type { EncodedValues } from "../classes/encoded-values.ts";
import { isDisguised, isGenuine } from "../classes/genuine.ts";
import { unusualness } from "../classes/unusual-objects.ts";
import { type HeldConstants, isConstantInstance } from "../objects/referenced-constants.ts";
import { idOf } from "../objects/mark.ts";
import { attributesOf, fixed, hidden, isMemo, ownNames, readOnly, trackingMethods } from "../objects/own-properties.ts";
import {
  type DefinedKind,
  type Integrity,
  isFixed,
  type Shape,
  type ShapeTable,
  writeShapeDefinition,
} from "../objects/shapes.ts";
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

/** The reason for refusing an object that the next start could not load. */
const lateClass =
  "an instance of a class that a function has made since the start. The next start would not find the class: declare it at the top level of a module";
const lateClassRemedy =
  "Declare the class at the top level of a module. If the program makes it at every start before the node starts, give it a static persistentName.";

/** Kept before native-writers.ts replaces it: an object whose prototype the program has changed is refused. */
const { setPrototypeOf } = Reflect;

/** Makes an error of another copy of maceken one of this copy, which has its class. Returns whether it was one. */
function adoptError(object: object): boolean {
  const type = [Rejection, MaceKenError].find((each) => object instanceof each);
  return type !== undefined && setPrototypeOf(object, type.prototype as object);
}

type Properties = Record<string, unknown>;

/** What the writers of images need to know about a heap. */
export interface ImagedHeap {
  readonly shapes: ShapeTable;
  /** The constants of the program that objects of this heap refer to. */
  readonly constants: HeldConstants;
  /** The values that are stored as something else. */
  readonly encoded: EncodedValues;
  readonly dirty: DirtyList;
  readonly logged: LoggedObjects;
  /** How many classes the program had when this heap was made. */
  readonly classCount: number;
  /** Whether this persistent object belongs to this heap. False for a constant that a turn of another heap has changed. */
  owns(object: object): boolean;
}

export abstract class ImageWriter<Heap extends ImagedHeap = ImagedHeap> {
  writer: Writer;
  protected readonly heap: Heap;
  protected readonly shapes: ShapeTable;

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
  protected abstract writeShape(shape: Shape): void;

  writeSlot(value: unknown): void {
    if (writePrimitive(this.writer, value)) return;
    if (typeof value !== "object") throw new Refused(value);
    const id = idOf(value as object);
    if (id !== 0) this.writeReference(value as object, id);
    else this.writeNew(value as object);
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

  protected writeShapeNumber(shape: Shape, defines: boolean): void {
    this.writer.uint(shape.number * 2 + (defines ? 1 : 0));
    if (defines) writeShapeDefinition(this.writer, shape);
  }

  /** Writes everything that a reader needs to make the object before its content follows. */
  protected announceNew(object: object, id: number, shape: Shape): void {
    const { writer } = this;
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

  /** Writes the whole content. */
  writeContent(object: object, shape: Shape): void {
    if (shape.isUsual) return void this.writeOwn(object as Properties, shape);
    if (shape.constant?.isStatic === true) return this.#writeStatic(object as Properties, shape);
    this.#writeProper(object, shape);
    if (!isFixed(shape)) this.writeOwn(object as Properties, shape);
  }

  /** The functions that a static constant holds belong to the program, which has them when the constant is loaded. */
  #writeStatic(object: Properties, { keys, record }: Shape): void {
    const writeField = (value: unknown): void => this.writeSlot(typeof value === "function" ? undefined : value);
    for (const key of keys) writeField(object[key]);
    for (const { info } of record!.withPrivates) for (const value of info!.privates!.get(object)) writeField(value);
  }

  /** Writes the content proper of a built-in or dictionary, such as the entries of a Map. */
  #writeProper(object: object, shape: Shape): void {
    const { writer } = this;
    switch (shape.kind) {
      case "denseArray": {
        const array = object as unknown[];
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
        this.#writeKeyed(object as Properties, Object.getOwnPropertyNames(object));
        return;
      case "error":
        // New errors no longer get the fixed shape, but older logs contain errors that have it.
        if (isFixed(shape)) this.#writeKeyed(object as Properties, Object.getOwnPropertyNames(object));
        return;
      case "map":
      case "set":
        this.#writeCollection(object as Collection);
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
      case "typedArray":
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
        this.writeSlot(object[key]);
        i++;
      }
      isSame &&= i === keys.length;
    }
    for (; i < keys.length; i++) this.writeSlot(object[keys[i]!]);
    if (!shape.hasPrivates) return isSame;
    for (const { info } of shape.record!.withPrivates)
      for (const value of info!.privates!.get(object)) this.writeSlot(value);
    return isSame;
  }

  #writeKeyed(object: Properties, names: readonly string[]): void {
    this.writer.uint(names.length);
    for (const name of names) {
      this.writer.string(name);
      this.writeSlot(object[name]);
    }
  }

  #writeCollection(collection: Collection): void {
    const { writer } = this;
    const countAt = writer.length;
    let count = 0;
    writer.u32(0);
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
  }

  /** The shape of an object that was never written before, if other objects recently had the same one. */
  protected usualShapeOf(object: object): Shape | undefined {
    // This comes first because a proxy is unusual, and any other operation on it would run code of the program.
    if (unusualness(object) !== undefined) return undefined;
    if (Array.isArray(object)) return this.#isUsualArray(object) ? this.shapes.fixed["denseArray"] : undefined;
    const shape = this.shapes.findUsual(object);
    if (shape === undefined || !Object.isExtensible(object)) return undefined;
    if (shape.needsLook && isOdd(object, shape)) return undefined;
    return !shape.hasPrivates || isGenuine(object, shape.kind, shape.record) ? shape : undefined;
  }

  /**
   * Whether an array has only elements and a length. One list of its keys shows it, because indexes come first and
   * symbols last.
   */
  #isUsualArray(array: readonly unknown[]): boolean {
    if (Object.getPrototypeOf(array) !== Array.prototype || !Object.isExtensible(array)) return false;
    const { length } = array;
    const keys = Reflect.ownKeys(array);
    return keys.length === length + 1 && (length === 0 || keys[length - 1] === String(length - 1));
  }

  /** The shape of an object as it is now. `fresh`: it was never written before, so it is checked more closely. */
  protected shapeOf(object: object, fresh: boolean): Shape {
    const unusual = unusualness(object);
    if (unusual !== undefined && unusual !== "") throw new Refused(object, unusual);
    if (wasTurnedByName(object)) throw new Refused(object, turnedByName, checkNames);
    const record = classOfInstance(object);
    const kind = record === undefined ? builtInOf(object) : kindOf(object, record);
    if (kind === undefined) {
      if (registerConstructors() || adoptError(object)) return this.shapeOf(object, fresh);
      throw new Refused(object, engineClass(object));
    }
    if (record !== undefined && isMadeLate(record, this.heap.classCount))
      throw new Refused(object, lateClass, lateClassRemedy);
    if (fresh) {
      refuseSymbols(object);
      if (unusual !== undefined && isDisguised(object))
        throw new Refused(object, "an object whose prototype was changed");
      if (!isGenuine(object, kind, record)) throw new Refused(object, "an object with a prototype that is not its own");
    }
    const isOdd = unusual !== undefined || record?.base.kind === "error";
    if (kind !== "array") return this.#ownShape(object, kind, record, isOdd);
    const integrity = integrityOf(object);
    const names = Object.getOwnPropertyNames(object);
    // The strings of a tagged template are frozen, with a hidden property that no wrapped function made.
    if (
      (isOdd || integrity === 3) &&
      attributesOf(object, names, knownBits(integrity)) !== lengthOnly(names, knownBits(integrity))
    )
      throw new Refused(object, "an array with elements or properties that Object.defineProperty made");
    if (!fresh) refuseSymbols(object);
    const form = isDense(object as unknown[], names) ? "denseArray" : "array";
    return record === undefined && integrity === 0
      ? this.shapes.fixed[form]!
      : this.shapes.find(form, record, [], integrity)!;
  }

  #ownShape(object: object, kind: DefinedKind, record: ClassRecord | undefined, isOdd: boolean): Shape {
    const names = kind === "typedArray" && hasOnlyElements(object as Uint8Array) ? [] : ownNames(object, kind, record);
    refuseSymbols(object);
    const integrity = integrityOf(object);
    let attributes = "";
    if (isOdd || kind === "error") {
      const found = attributesOf(object, names, knownBits(integrity));
      if (found === undefined) throw accessorOf(object, names);
      if (/[4-7]/.test(found))
        throw new Refused(
          object,
          "an object with a property that is not configurable, so that undo could not put its keys back in order",
        );
      attributes = found;
    }
    const isPlain = kind === "object" || kind === "nullObject";
    if (
      !isPlain &&
      kind !== "instance" &&
      kind !== "error" &&
      record === undefined &&
      names.length === 0 &&
      integrity === 0
    )
      return this.shapes.fixed[kind]!;
    const shape = this.shapes.find(kind, record, names, integrity, attributes);
    if (shape !== undefined) return shape;
    if (attributes !== "")
      throw new Refused(
        object,
        "an object with properties made by Object.defineProperty, after very many with other names,",
      );
    const form = kind === "object" ? "dictionary" : "nullDictionary";
    return integrity === 0 ? this.shapes.fixed[form]! : this.shapes.find(form, undefined, [], integrity)!;
  }
}

/** Whether a new object that looks usual is a constant of the program, or has symbols. */
function isOdd(object: object, { record }: Shape): boolean {
  return Object.getOwnPropertySymbols(object).length > 0 || (record !== undefined && isConstantInstance(object));
}

/**
 * Typed arrays with more elements than this are not searched for other properties, because the engine would list every
 * index.
 */
const searchedMax = 10_000;

/** Whether a typed array has only elements. Also false if only a list of its property names could show that. */
function hasOnlyElements(view: Uint8Array): boolean {
  if (view instanceof DataView) return false;
  const length = viewLength(view);
  if (length > searchedMax) return true;
  // Listing values is a hundred times faster than listing names. Properties missing there were noted
  // (unusual-objects.ts).
  return length > 0 && unusualness(view) === undefined && Object.values(view).length === length;
}

/**
 * The kind of a class's instances, such as "map" if it extends Map. If it extends something unknown, they cannot
 * persist.
 */
function kindOf(object: object, { base }: ClassRecord): DefinedKind {
  if (base.kind === "foreign")
    throw new Refused(object, `an instance of a class that extends ${base.foreign}, which the heap cannot make again`);
  return base.kind === "object" || base.kind === "error" ? "instance" : base.kind;
}

const engineClasses: Readonly<Record<string, string>> = {
  Buffer: "a Buffer: keep a Uint8Array of its own, Uint8Array.from(buffer)",
  SharedArrayBuffer: "shared memory, which changes without a turn",
  Number: "a boxed number: keep the number itself",
  String: "a boxed string: keep the string itself",
  Boolean: "a boxed boolean: keep the boolean itself",
  Symbol: "a boxed symbol",
  BigInt: "a boxed bigint: keep the bigint itself",
};

/** Names an object of the engine that people are likely to store, and says what to store instead. */
function engineClass(object: object): string | undefined {
  const constructor = (Object.getPrototypeOf(object) as { constructor?: { name?: string } }).constructor;
  const name = constructor?.name ?? "";
  return Object.hasOwn(engineClasses, name) &&
    /\[native code\]|function Buffer/.test(Function.prototype.toString.call(constructor))
    ? engineClasses[name]
    : undefined;
}

/** Attributes that all properties have because the object is frozen or sealed. */
function knownBits(integrity: Integrity): number {
  return integrity === 3 ? readOnly | fixed : integrity === 2 ? fixed : 0;
}

/** The result of `attributesOf` for an array with usual properties: only its length is hidden and fixed. */
function lengthOnly(names: readonly string[], known: number): string {
  return names.map((name) => (name === "length" ? String((hidden | fixed) & ~known) : "0")).join("");
}

function accessorOf(object: object, names: readonly string[]): Refused {
  for (const name of names) {
    const { get, set } = Object.getOwnPropertyDescriptor(object, name)!;
    if (get !== undefined || set !== undefined) return new Refused(get ?? set, "an own accessor");
  }
  return new Refused(object);
}

function refuseSymbols(object: object): void {
  for (const symbol of Object.getOwnPropertySymbols(object))
    if (
      !trackingMethods.has((object as Record<symbol, object>)[symbol]!) &&
      !isMemo(object, symbol, Object.getOwnPropertyDescriptor(object, symbol))
    )
      throw new Refused(symbol);
}

function integrityOf(object: object): Integrity {
  if (Object.isExtensible(object)) return 0;
  if (Object.isFrozen(object)) return 3;
  if (Object.isSealed(object)) return 2;
  throw new Refused(object, "closed to new properties but not sealed, so that undo could not put a deleted one back");
}
