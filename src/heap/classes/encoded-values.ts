/**
 * Stores values through the functions that the program gave to `persistent`. In place of such a value, the log has an
 * object of a class of its own, named `persistent(NAME)`, whose one field holds the content that `encode` returned.
 * This object is persistent like any other; the value itself stays as it is, and the barrier ignores it. A program that
 * no longer calls `persistent` does not have the class of the content, and does not start.
 *
 * The class for a built-in codec is registered when a value or a stored name first needs it. A process without Temporal
 * therefore lacks the class, and does not start either.
 */
import {
  builtInCodec,
  codecOf,
  encodeValue,
  installCodecNames,
  isContentName,
  shortTypeName,
  type ValueCodec,
} from "../../codec/value-codec.ts";
import { ClassRecord } from "./class-record.ts";
import { installOnDemandClasses, registerClass, resolveClass } from "./class-registry.ts";
import { unusualness } from "./unusual-objects.ts";

/** An object that the log has in place of a value. */
export interface Content {
  readonly encoded: unknown;
}

const contentClasses = new WeakMap<ValueCodec, new (encoded: unknown) => Content>();

/**
 * `compiledName` is that of the value's class, so that the content class follows when that class is renamed or moved.
 */
export function registerContent(codec: ValueCodec, compiledName: string): void {
  const type = class {
    readonly encoded: unknown;

    static get persistentName(): string {
      return codec.contentName;
    }

    constructor(encoded: unknown) {
      this.encoded = encoded;
    }
  };
  contentClasses.set(codec, type);
  registerClass(type, compiledName, { codec });
}

/** Returns false if the class of the content is registered already. */
function registerBuiltIn(codec: ValueCodec): boolean {
  if (contentClasses.has(codec)) return false;
  registerContent(codec, `maceken#${shortTypeName(codec.contentName)}`);
  return true;
}

installOnDemandClasses((name) => {
  const codec = isContentName(name) ? builtInCodec(shortTypeName(name)) : undefined;
  return codec !== undefined && registerBuiltIn(codec);
});

installCodecNames((contentName) => {
  try {
    const found = resolveClass(contentName);
    return found instanceof ClassRecord ? found.info?.codec : undefined;
  } catch {
    // Several classes have the name.
    return undefined;
  }
});

/** Undefined if the value is not of a class that is encoded. Throws CodecFailure. */
export function makeContent(value: object): Content | undefined {
  // Inspecting a proxy would run code of the program.
  const codec = (unusualness(value) ?? "") === "" ? codecOf(value) : undefined;
  if (codec === undefined) return undefined;
  if (codec.isBuiltIn) registerBuiltIn(codec);
  return new (contentClasses.get(codec)!)(encodeValue(codec, value));
}

const errorCopies = new WeakMap<object, Error>();

/** The log has `copy` in place of the error (images/error-copies.ts). */
export function noteErrorCopy(error: object, copy: Error): void {
  errorCopies.set(error, copy);
}

/** The object as a recovery would have it: the copy of an error that cannot be stored, and otherwise the object itself. */
export function asRecovered(object: object): object {
  return errorCopies.get(object) ?? object;
}

/** The encoded values of one heap, with their contents. */
export class EncodedValues {
  readonly #contents = new WeakMap<object, object>();

  /**
   * Returns the content that the log has in place of the value. A content that is not persistent was made by a turn
   * that failed, and is ignored.
   */
  contentOf(value: object): object | undefined {
    return this.#contents.get(value);
  }

  /** Encodes a value that is about to persist. Undefined if it is not of a class for that. Throws CodecFailure. */
  encode(value: object): Content | undefined {
    const content = makeContent(value);
    if (content !== undefined) this.#contents.set(value, content);
    return content;
  }

  /** Notes what a value was decoded from, or the copy of an error. */
  note(value: object, content: object): void {
    this.#contents.set(value, content);
  }
}
