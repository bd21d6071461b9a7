/**
 * Values that are stored and sent as something else: as the content that the program's own `encode` returns, from which
 * its `decode` makes an equal value. heap/classes/persistent.ts registers their classes and finds them by name. Messages hold
 * such a value as an object without prototype that has one property, `persistent(NAME)`.
 *
 * The types of Temporal have *built-in* codecs (temporal.ts), which are made when they are first needed. A codec of the
 * program comes first when a value is encoded. The two have different names, so neither decodes the other's content.
 */
import { nameAndMessageOf } from "../base/error.ts";
import {
  decodeTemporal,
  encodeTemporal,
  findTemporalClass,
  isTemporalName,
  temporalNameOf,
  temporalRemedy,
} from "./temporal.ts";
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
  /** Whether MaceKen has made the codec, and not a call of `persistent`. */
  readonly isBuiltIn: boolean;
  readonly #typeName: () => string;

  constructor(
    type: ValueType,
    encode: (value: never) => unknown,
    decode: (content: never) => unknown,
    typeName: () => string,
    isBuiltIn = false,
  ) {
    this.type = type;
    this.encode = encode;
    this.decode = decode;
    this.isBuiltIn = isBuiltIn;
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

const builtInCodecs = new Map<string, ValueCodec>();

/** The built-in codec for a type such as `Temporal.PlainDate`. Undefined if this process has no such type. */
export function builtInCodec(typeName: string): ValueCodec | undefined {
  const type = findTemporalClass(typeName);
  if (type === undefined) return undefined;
  return builtInCodecs.getOrInsertComputed(typeName, () => {
    const encode = (value: object): unknown => encodeTemporal(typeName, value);
    const decode = (content: unknown): object => decodeTemporal(typeName, content);
    return new ValueCodec(type, encode, decode, () => `maceken#${typeName}`, true);
  });
}

/** The codec for a value: that of its class or of the nearest ancestor that has one, or else a built-in one. */
export function codecOf(value: object): ValueCodec | undefined {
  return codecOfPrototype(Object.getPrototypeOf(value) as object | null, value);
}

/** Whether values with this prototype are encoded. */
export function isEncoded(prototype: object | null): boolean {
  return codecOfPrototype(prototype, undefined) !== undefined;
}

function codecOfPrototype(prototype: object | null, value: object | undefined): ValueCodec | undefined {
  const declared = hasCodecs ? codecBelow(prototype, value) : undefined;
  if (declared !== undefined) return declared;
  const typeName = temporalNameOf(prototype);
  return typeName === undefined ? undefined : builtInCodec(typeName);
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
  if (!codec.isBuiltIn && findCodec(codec.contentName) === undefined)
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
  const found = findCodec(contentName);
  if (found?.isBuiltIn === false) return decodeContent(found, content);
  const short = shortTypeName(contentName);
  const builtIn = builtInCodec(short);
  if (builtIn !== undefined) return decodeContent(builtIn, content);
  if (isTemporalName(short))
    throw new CodecFailure(`a ${short}, but the process that reads it has no Temporal. ${temporalRemedy.slice(0, -1)}`);
  throw new CodecFailure(
    `a ${short} (${contentName.slice(prefix.length, -1)}), for which this program does not call ${callOfContent(contentName)}`,
  );
}

/** The call that declares the codec of a content. A class of the engine's Temporal is stored under its own name alone. */
export function callOfContent(contentName: string): string {
  const inTemporal = `Temporal.${contentName.slice(prefix.length, -1)}`;
  return `persistent(${isTemporalName(inTemporal) ? inTemporal : shortTypeName(contentName)}, …)`;
}

function call(method: "encode" | "decode", codec: ValueCodec, value: unknown): unknown {
  try {
    return codec[method](value as never);
  } catch (error) {
    throw new CodecFailure(`a value for which ${called(method, codec)} threw ${nameAndMessageOf(error)}`);
  }
}

function called(method: "encode" | "decode", codec: ValueCodec): string {
  const typeName = shortTypeName(codec.contentName);
  if (codec.isBuiltIn) return method === "encode" ? `${typeName}.prototype.toString` : `${typeName}.from`;
  return `\`${method}\` of persistent(${typeName}, …)`;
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
