/**
 * Reads the content of one object, as images/image-writer.ts has written it. The subclasses know what an ID means: in a
 * snapshot or a patch (image-reader.ts), or in the image of a sleeping key (subgraph-decoder.ts). No code of the program runs here.
 */
import { errors, makeView, setSparseLength, typedArrays } from "../../codec/built-in.ts";
import { notPrimitive, readPrimitive } from "../../codec/primitive.ts";
import type { Reader } from "../../codec/reader.ts";
import { refTo } from "../../codec/ref-value.ts";
import { tag } from "../../codec/tags.ts";
import { recompile } from "../changes/before-image.ts";
import { propertyNames, setKeyCount } from "../objects/key-counts.ts";
import { type Properties, restoreKeys, setOwn } from "../objects/own-properties.ts";
import { isFixed, type Kind, type Shape } from "../objects/shapes.ts";
import { isAppended, keyedTarget, type KeyedTarget, readAppended, readKeyedChanges } from "./change-reader.ts";
import { StoredClasses } from "./class-resolver.ts";
import { fillsPlainly } from "./empty-objects.ts";
import type { TableWatch } from "./table-watch.ts";

export abstract class ContentReader {
  /** The program's classes for the class names in the log. */
  readonly classes = new StoredClasses();
  tables: TableWatch | undefined;

  protected abstract readString(reader: Reader): string;

  /** Reads the ID of an object that was announced before, and returns that object. */
  protected abstract readReference(reader: Reader): object;

  /** Reads the ID and the shape of an object whose content follows later, and returns that object. */
  protected abstract readAnnouncement(reader: Reader): object;

  /** Only the image of a subgraph refers to objects that have stayed in the heap. */
  protected findShared(_number: number): object | undefined {
    return undefined;
  }

  protected targetOf(collection: object): KeyedTarget {
    return keyedTarget(collection);
  }

  protected readSlot(reader: Reader): unknown {
    const first = reader.u8();
    if (first === tag.string) return this.readString(reader);
    const primitive = readPrimitive(reader, first);
    if (primitive !== notPrimitive) return primitive;
    switch (first) {
      case tag.object_:
        return this.readReference(reader);
      case tag.newObject:
        return this.readAnnouncement(reader);
      case tag.ref:
        return refTo(reader.name()) ?? reader.fail("ref to something that is not an address");
      case tag.shared:
        return this.findShared(reader.uint()) ?? reader.fail("a shared object is not known");
      default:
        return reader.fail(`unknown tag ${first}`);
    }
  }

  /** `_position` counts the properties of the object's shape, and then its private fields. */
  protected readField(reader: Reader, _position: number): unknown {
    return this.readSlot(reader);
  }

  /** Reads the rest of an announcement. Returns a function that makes the object, if its shape is not enough for that. */
  protected readMaker(reader: Reader, { kind }: Shape): (() => object) | undefined {
    if (kind === "arrayBuffer") {
      const length = reader.uint();
      return () => new ArrayBuffer(length);
    }
    if (kind === "typedArray") {
      const number = reader.u8();
      const byteOffset = reader.uint();
      const length = reader.uint();
      if (number >= typedArrays.length) reader.fail("unknown typed array");
      const buffer = this.readSlot(reader);
      return () => makeView(number, buffer as ArrayBuffer, byteOffset, length);
    }
    if (kind === "error") {
      const constructor = errors[reader.u8()] ?? reader.fail("unknown error class");
      return () => bareError(constructor);
    }
    return undefined;
  }

  /** Reads the first content of an object that was made for this shape. */
  protected fill(reader: Reader, object: object, shape: Shape): void {
    const { kind, keys } = shape;
    if (fillsPlainly(shape)) {
      for (let i = 0; i < keys.length; i++) (object as Properties)[keys[i]!] = this.readField(reader, i);
      return;
    }
    if (kind === "array" || shape.attributes !== "") restoreKeys(object, kind, undefined, [], []);
    this.readContent(reader, object, shape, true);
  }

  /** Unless it `applies`, the content is read and dropped. */
  protected readContent(reader: Reader, object: object, shape: Shape, applies: boolean): void {
    this.#readProper(reader, object, shape, applies);
    if (!isFixed(shape)) this.readOwn(reader, object, shape, applies);
  }

  protected slotReader(reader: Reader): () => unknown {
    return () => this.readSlot(reader);
  }

  /** Reads what a built-in or dictionary holds apart from the properties in its shape, such as the entries of a Map. */
  #readProper(reader: Reader, object: object, shape: Shape, applies: boolean): void {
    switch (shape.kind) {
      case "denseArray": {
        const values = this.#readValues(reader, reader.count());
        if (!applies) return;
        const array = object as unknown[];
        // V8 gives an array room for at least 16 elements, unless it is cut from a longer one. With this trick, a
        // pair takes half the memory.
        if (array.length === 0 && values.length > 0 && values.length < 12) array.length = 40;
        array.length = values.length;
        for (let i = 0; i < values.length; i++) array[i] = values[i];
        return;
      }
      case "array": {
        const length = reader.uint();
        const [keys, values] = this.#readKeyed(reader);
        if (!applies) return;
        (object as unknown[]).length = 0;
        restoreKeys(object, "array", undefined, keys, values);
        setSparseLength(object as unknown[], length);
        return;
      }
      case "error": {
        if (!isFixed(shape)) return;
        const [keys, values] = this.#readKeyed(reader);
        const attributes = keys.map((key) => (usuallyHidden.has(key) ? "1" : "0")).join("");
        if (applies) restoreKeys(object, "error", undefined, keys, values, attributes);
        return;
      }
      case "dictionary":
      case "nullDictionary":
        if (applies) this.#readDictionary(reader, object as Properties);
        else this.#skipKeyed(reader);
        return;
      case "map":
      case "set":
        readKeyedChanges(
          reader,
          this.slotReader(reader),
          applies ? this.targetOf(object) : undefined,
          shape.kind === "map",
        );
        return;
      case "date": {
        const time = reader.f64();
        if (applies) setTime.call(object, time);
        return;
      }
      case "regexp": {
        const source = reader.string();
        const flags = reader.string();
        const lastIndex = this.readSlot(reader) as number;
        if (!applies) return;
        recompile(object as RegExp, source, flags);
        (object as RegExp).lastIndex = lastIndex;
        return;
      }
      case "arrayBuffer": {
        const bytes = reader.blob();
        if (applies) new Uint8Array(object as ArrayBuffer).set(bytes);
        return;
      }
    }
  }

  #readValues(reader: Reader, count: number): unknown[] {
    const values: unknown[] = [];
    for (let i = 0; i < count; i++) values.push(this.readSlot(reader));
    return values;
  }

  /** Sets each property as it is read, because lists of the keys and values can take more memory than the dictionary. */
  #readDictionary(reader: Reader, dictionary: Properties): void {
    const count = reader.count(2);
    // The names that the object has already stay as long as they come in the same order.
    const oldNames = propertyNames(dictionary);
    for (let i = 0; i < count; i++) {
      const key = reader.string();
      if (i < oldNames.length && key !== oldNames[i]) deleteFrom(dictionary, oldNames, i);
      this.tables?.beforeProperty(i, key);
      setOwn(dictionary, key, this.readSlot(reader));
    }
    deleteFrom(dictionary, oldNames, count);
    setKeyCount(dictionary, count);
  }

  #skipKeyed(reader: Reader): void {
    for (let left = reader.count(2); left > 0; left--) {
      reader.string();
      this.readSlot(reader);
    }
  }

  #readKeyed(reader: Reader): [string[], unknown[]] {
    const count = reader.count(2);
    const keys: string[] = [];
    const values: unknown[] = [];
    for (let i = 0; i < count; i++) {
      keys.push(reader.string());
      values.push(this.readSlot(reader));
    }
    return [keys, values];
  }

  protected readOwn(reader: Reader, object: object, shape: Shape, applies: boolean): void {
    const { record, keys } = shape;
    const values: unknown[] = [];
    for (let i = 0; i < keys.length; i++)
      values.push(
        isAppended(reader) ? readAppended(reader, (object as Properties)[keys[i]!]) : this.readField(reader, i),
      );
    const withPrivates = record !== undefined && (shape.hasPrivates || record.withPrivates.length > 0);
    const plan = withPrivates ? this.classes.privatesOf(shape) : undefined;
    const privates: unknown[] = [];
    for (let i = 0; plan !== undefined && i < plan.count; i++) {
      if (!isAppended(reader)) privates.push(this.readField(reader, keys.length + i));
      else privates.push(readAppended(reader, applies ? plan.valueAt(object, i) : undefined));
    }
    if (!applies) return;
    // A former dictionary may get hidden properties here, which `propertyNames` would not list.
    if (shape.attributes !== "") setKeyCount(object, 0);
    if (!propertiesAreContent.has(shape.kind))
      restoreKeys(object, shape.kind, record, shape.keys, values, shape.attributes);
    plan?.apply(object, privates);
  }
}

/** Removes the names from position `start` on, both from the object and from the list. */
function deleteFrom(object: Properties, names: string[], start: number): void {
  while (names.length > start) delete object[names.pop()!];
}

/** Whether the shape's object is a constant that the program has. */
export function isProgramConstant({ constant }: Shape): boolean {
  return constant?.object !== undefined;
}

/** The engine's own method, because a Date may have a tracking method under this name. */
const { setTime } = Date.prototype;

const propertiesAreContent: ReadonlySet<Kind> = new Set(["array", "denseArray", "dictionary", "nullDictionary"]);

/** Properties of errors that the engine hides. */
const usuallyHidden: ReadonlySet<string> = new Set(["stack", "message", "cause", "errors"]);

function bareError(constructor: ErrorConstructor): Error {
  const error = Reflect.construct(constructor, constructor === (AggregateError as unknown) ? [[]] : []) as Error;
  for (const name of Object.getOwnPropertyNames(error)) delete (error as unknown as Properties)[name];
  return error;
}
