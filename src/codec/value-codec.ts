/**
 * Values that are stored and sent as something else: as the content that the program's own `encode` returns, from which
 * its `decode` makes an equal value. heap/classes/persistent.ts registers their classes and finds them by name. Messages hold
 * such a value as an object without prototype that has one property, `persistent(NAME)`. A node of the first release
 * knows nothing of this, and reads that object.
 */
import { nameAndMessageOf } from "../base/error.ts";
import { nameOfClass } from "./value-path.ts";

/** A class or constructor function, or any object that names the prototype of the values. */
export interface ValueType {
  readonly prototype: object;
  readonly name?: string;
  readonly persistentName?: string;
}

/** Says why a value cannot be encoded or decoded, as a text that continues "a value is …". */
export class CodecFailure extends Error {}

/** The remedy for a CodecFailure. */
export const correctCodec = "Correct the call of persistent(…) that the message names.";

export class ValueCodec {
  readonly type: ValueType;
  readonly encode: (value: never) => unknown;
  readonly decode: (content: never) => unknown;
  readonly #typeName: () => string;

  constructor(
    type: ValueType,
    encode: (value: never) => unknown,
    decode: (content: never) => unknown,
    typeName: () => string,
  ) {
    this.type = type;
    this.encode = encode;
    this.decode = decode;
    this.#typeName = typeName;
  }

  /** Names the content in the log and in messages: `persistent(decimal.js/decimal#Decimal)`. */
  get contentName(): string {
    return `${prefix}${this.#typeName()})`;
  }
}

const prefix = "persistent(";

/** Whether the log or a message names the content of an encoded value in this way. */
export function isContentName(name: string): boolean {
  return name.startsWith(prefix) && name.endsWith(")");
}

/** The class's own name in the name of a content: `Decimal`. */
export function shortTypeName(contentName: string): string {
  return contentName.slice(Math.max(prefix.length, contentName.lastIndexOf("#") + 1), -1);
}

/** The codecs by prototype. Constructors that share a prototype, as the clones of decimal.js do, have a codec each. */
const codecs = new WeakMap<object, ValueCodec[]>();
let hasCodecs = false;
let findCodec: (contentName: string) => ValueCodec | undefined = () => undefined;

/** `find` returns the codec that a name means; undefined if there is none, or more than one. */
export function installCodecNames(find: (contentName: string) => ValueCodec | undefined): void {
  findCodec = find;
}

export function addCodec(codec: ValueCodec): void {
  const { prototype } = codec.type;
  hasCodecs = true;
  codecs.set(prototype, [...(codecs.get(prototype) ?? []), codec]);
}

/** The codec that was added for exactly this class. */
export function codecFor(type: ValueType): ValueCodec | undefined {
  return codecs.get(type.prototype)?.find((codec) => codec.type === type);
}

/** The codec for a value: that of its class, or of the nearest ancestor that has one. */
export function codecOf(value: object): ValueCodec | undefined {
  return hasCodecs ? codecBelow(Object.getPrototypeOf(value) as object | null, value) : undefined;
}

/** Whether values with this prototype are encoded. */
export function isEncoded(prototype: object | null): boolean {
  return hasCodecs && codecBelow(prototype, undefined) !== undefined;
}

function codecBelow(prototype: object | null, value: object | undefined): ValueCodec | undefined {
  for (let at = prototype; at !== null; at = Object.getPrototypeOf(at) as object | null) {
    const found = codecs.get(at);
    if (found !== undefined) return found.find(({ type }) => type === value?.constructor) ?? found[0];
  }
  return undefined;
}

/**
 * Returns the content of a value. The content is decoded once as a test, because a value that cannot be decoded now
 * could not be decoded at the next start either. Throws CodecFailure.
 */
export function encodeValue(codec: ValueCodec, value: object): unknown {
  const content = call("encode", codec, value);
  const decoded = decodeContent(codec, content);
  if (Object.getPrototypeOf(decoded) !== Object.getPrototypeOf(value) || decoded.constructor !== value.constructor) {
    const given = nameOfClass(value);
    const back = nameOfClass(decoded);
    throw new CodecFailure(
      `an instance of ${given === back ? "another class " : ""}${given}, which ${called("decode", codec)} would bring back as ${back}`,
    );
  }
  // The codec that is found may belong to another instance of the class's module.
  if (findCodec(codec.contentName) === undefined)
    throw new CodecFailure(
      `an instance of one of several classes with the name ${shortTypeName(codec.contentName)} for which persistent(…) was called: give each its own \`persistentName\``,
    );
  return content;
}

/** Throws CodecFailure. */
export function decodeContent(codec: ValueCodec, content: unknown): object {
  const value = call("decode", codec, content);
  if (typeof value !== "object" || value === null || codecOf(value) === undefined)
    throw new CodecFailure(`a value for which ${called("decode", codec)} returned something else`);
  return value;
}

/** Throws CodecFailure, also if the program has no codec of this name. */
export function decodeNamed(contentName: string, content: unknown): object {
  const codec = findCodec(contentName);
  if (codec !== undefined) return decodeContent(codec, content);
  const short = shortTypeName(contentName);
  throw new CodecFailure(
    `a ${short} (${contentName.slice(prefix.length, -1)}), for which this program does not call persistent(${short}, …)`,
  );
}

function call(method: "encode" | "decode", codec: ValueCodec, value: unknown): unknown {
  try {
    return codec[method](value as never);
  } catch (error) {
    throw new CodecFailure(`a value for which ${called(method, codec)} threw ${nameAndMessageOf(error)}`);
  }
}

function called(method: "encode" | "decode", codec: ValueCodec): string {
  return `\`${method}\` of persistent(${shortTypeName(codec.contentName)}, …)`;
}

/**
 * What a value is stored as, for tools that compare or show states; undefined for any other object. Its own properties
 * may hold anything that the library needs.
 */
export function shownAs(value: object): { readonly name: string; readonly encoded: unknown } | undefined {
  const codec = codecOf(value);
  if (codec === undefined) return undefined;
  const name = shortTypeName(codec.contentName);
  try {
    return { name, encoded: codec.encode(value as never) };
  } catch {
    return { name, encoded: undefined };
  }
}
