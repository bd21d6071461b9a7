/**
 * Lets any error be kept, also one of a library or of the platform whose class or properties cannot be stored. The program
 * keeps the error itself, and the log gets a copy with what can be stored. A recovery loads the copy as an ordinary error.
 */
import { propertyOf } from "../../base/error.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { wasTurnedByName } from "../../codec/turned-objects.ts";
import { codecOf } from "../../codec/value-codec.ts";
import { Writer } from "../../codec/writer.ts";
import { classOfInstance, resolveClass } from "../classes/class-registry.ts";
import { noteErrorCopy } from "../classes/encoded-values.ts";
import { unusualness } from "../classes/unusual-objects.ts";
import { nativeDefineProperty, nativeSetPrototypeOf } from "../objects/own-properties.ts";
import { type ImagedHeap, ImageWriter, Refused } from "./image-writer.ts";
import { shapeOf } from "./storable-shape.ts";

/** These properties are copied even if the error inherits them, as a DOMException does. */
const standardNames: readonly string[] = ["stack", "name", "message", "code", "cause"];

/** Deep enough for the `issues` of a schema's error, or for `response.data`. */
const maxDepth = 3;

/** Also true for errors of another realm, such as those of Node's modules under Jest. */
export function isError(object: object): boolean {
  // Inspecting a proxy would run code of the program.
  if ((unusualness(object) ?? "") !== "") return false;
  return object instanceof Error || /^\[object (?:Error|DOMException)\]$/.test(Object.prototype.toString.call(object));
}

/** Whether a function has made several classes with the name of the error's class, so that no start could choose one. */
export function hasAmbiguousClass(error: object): boolean {
  const chain = classOfInstance(error)?.chain ?? [];
  try {
    for (const record of chain) if (record.info?.local === true) resolveClass(record.name);
    return false;
  } catch {
    return true;
  }
}

/** Returns undefined if the error can be stored as it is. */
export function storableCopy(heap: ImagedHeap, error: object): Error | undefined {
  // An error whose prototype a caller's data have changed stays refused.
  if (wasTurnedByName(error) || new TrialWriter(heap).canStore(error, true)) return undefined;
  const copy = emptyErrorLike(heap, error);
  for (const name of new Set([...standardNames, ...Object.getOwnPropertyNames(error)])) {
    const value = storableValue(heap, propertyOf(error, name), maxDepth);
    if (value === undefined) continue;
    const enumerable = Object.prototype.propertyIsEnumerable.call(error, name);
    nativeDefineProperty(copy, name, { value, enumerable, writable: true, configurable: true });
  }
  noteErrorCopy(error, copy);
  return copy;
}

/**
 * Returns the value, or for a plain object or array with something that cannot be stored, a copy that leaves that out.
 */
function storableValue(heap: ImagedHeap, value: unknown, depth: number): unknown {
  if (new TrialWriter(heap).canStore(value, false)) return value;
  if (depth === 0 || typeof value !== "object" || (unusualness(value!) ?? "") !== "") return undefined;
  if (Array.isArray(value)) return Array.from(value, (element) => storableValue(heap, element, depth - 1));
  if (Object.getPrototypeOf(value) !== Object.prototype) return undefined;
  const entries = Object.keys(value!).map((key) => [key, storableValue(heap, propertyOf(value!, key), depth - 1)]);
  return Object.fromEntries(entries.filter(([, part]) => part !== undefined));
}

/** An error of the nearest class in the chain of `error` that can be stored. */
function emptyErrorLike(heap: ImagedHeap, error: object): Error {
  const copy = new Error();
  delete copy.stack;
  for (let at: unknown = Object.getPrototypeOf(error); at instanceof Error; at = Object.getPrototypeOf(at)) {
    nativeSetPrototypeOf(copy, at);
    if (new TrialWriter(heap).canStore(copy, true)) return copy;
  }
  return nativeSetPrototypeOf(copy, Error.prototype) as Error;
}

/** Writes a value and the new objects in it into a scratch buffer. Nothing becomes persistent. */
class TrialWriter extends ImageWriter {
  readonly #found = new Set<object>();

  constructor(heap: ImagedHeap) {
    super(new Writer(256), heap);
  }

  /**
   * Errors inside the value count as storable, because they get copies of their own. The same holds if the value itself
   * is an error, unless `asItIs` is true.
   */
  canStore(value: unknown, asItIs: boolean): boolean {
    const shapeCount = this.shapes.size;
    try {
      if (asItIs && hasAmbiguousClass(value as object)) return false;
      if (asItIs) this.#found.add(value as object);
      else this.writeSlot(value);
      // The loop also visits the objects that it adds.
      for (const object of this.#found) {
        const shape = shapeOf(this.heap, object, true);
        this.writer.reset();
        this.announceNew(object, 0, shape);
        this.writeContent(object, shape);
      }
      return true;
    } catch (error) {
      if (error instanceof Refused) return false;
      throw error;
    } finally {
      this.shapes.truncate(shapeCount);
    }
  }

  protected override writeReference(object: object, id: number): void {
    if (id === 0) this.writeNew(object);
    else if (!this.heap.owns(object)) throw new Refused(object);
  }

  protected override writeNew(object: object): void {
    if (refAddress(object) !== undefined || isError(object)) return;
    const isEncoded = (unusualness(object) ?? "") === "" && codecOf(object) !== undefined;
    if (!isEncoded) this.#found.add(object);
  }

  protected override writeShape(): void {}
}
