/**
 * Reads message values that message-writer.ts wrote. The bytes come from outside: any other input throws a DecodeError,
 * and no memory is reserved just because the input gives a length. Input that is well-formed but would cost its reader
 * far more than its length throws an ExcessError (message-extent.ts, engine-work.ts). Containers (objects, arrays,
 * collections) are made when they are *announced*, that is, at their first occurrence. Their contents follow later, in
 * the same order. Values that can only be made with their content (RegExp, errors, views of buffers) are made later,
 * and then put into their places.
 */
import { giveCode, Rejection } from "../base/rejection.ts";
import { appended, none } from "../base/short-list.ts";
import { elementBytes, errors, makeView, setSparseLength, typedArrays } from "./built-in.ts";
import { readCodedError } from "./coded-error.ts";
import { decodeReachable, replaceInside } from "./decoded-values.ts";
import { areCrowded, crowded, slowPatterns } from "./engine-work.ts";
import { MessageExtent } from "./message-extent.ts";
import { notPrimitive, readPrimitive } from "./primitive.ts";
import type { Reader } from "./reader.ts";
import { refAddress, refTo } from "./ref-value.ts";
import { tag } from "./tags.ts";
import { CodecFailure, decodeNamed, isContentName } from "./value-codec.ts";

/** Reads the content of a container. */
type Fill = (container: never, reader: Reader) => void;

/**
 * The containers of the message being read, in the order of their announcement, and the functions that fill them. All
 * messages can share these arrays: no code of a program runs while they are in use, so no other message is read in
 * between.
 */
const made: unknown[] = [];
const fills: Fill[] = [];
/**
 * Whether any container of the message is a LateValue. Checking each value would be slow: for a ref, `instanceof` goes
 * through its proxy.
 */
let anyLate = false;
const extent = new MessageExtent(1000);
/** Errors made so far. */
let errorCount = 0;
/** The containers that hold the content of an encoded value (value-codec.ts). */
let encoded: object[] | undefined;
/** The rejections in the message. Their codes are set last, when their details are complete. */
let rejections: Rejection[] | undefined;

/**
 * Reads the list that writeArguments wrote. Anything else is a DecodeError: every call would have to walk over a list
 * with holes to its end.
 */
export function readArguments(reader: Reader): unknown[] {
  const start = reader.at;
  if (reader.u8() !== tag.array) reader.fail("arguments are not a list");
  let values: readonly unknown[] = none;
  let left = reader.count();
  for (; left > 0; left--) {
    const value = readPrimitive(reader, reader.u8());
    if (value === notPrimitive) break;
    values = appended(values, value);
  }
  // The caller may keep and change the list, so an empty one must not be the shared constant.
  if (left === 0) return values.length === 0 ? [] : (values as unknown[]);
  reader.at = start;
  return readMessageValue(reader) as unknown[];
}

/** Reads one value; a DecodeError on anything that writeMessageValue does not write. */
export function readMessageValue(reader: Reader): unknown {
  const start = reader.at;
  const first = reader.u8();
  const primitive = readPrimitive(reader, first);
  if (primitive !== notPrimitive) return primitive;
  let value: unknown;
  let contents: object[] | undefined;
  let uncoded: Rejection[] | undefined;
  try {
    const root = readSlot(reader, first);
    for (let i = 0; i < made.length; i++) {
      extent.begin(i, reader.at, made.length);
      fills[i]!(made[i] as never, reader);
    }
    const excess = extent.excess(made.length, start, reader.at);
    if (excess !== undefined) reader.exceed(excess.what);
    // A typed array needs its buffer, whose bytes come later. So typed arrays are made last, and then put into their
    // places.
    value = isLate(root) ? root.value : root;
    contents = encoded;
    uncoded = rejections;
  } finally {
    encoded = rejections = undefined;
    while (fills.pop() !== undefined) made.pop();
    extent.reset();
    errorCount = 0;
    anyLate = false;
  }
  if (contents !== undefined) value = withDecoded(value, contents, reader);
  uncoded?.forEach(giveCode);
  return value;
}

/** Puts the decoded values where the message holds their contents. */
function withDecoded(root: unknown, contents: readonly object[], reader: Reader): unknown {
  const whole = [root];
  try {
    decodeReachable([whole], new Set(contents), decodeContent, replaceInContainer, new Map());
  } catch (error) {
    if (!(error instanceof CodecFailure)) throw error;
    return reader.exceed(error.message);
  }
  return whole[0];
}

function decodeContent(container: object): object {
  const [[name, content]] = Object.entries(container) as [[string, unknown]];
  return decodeNamed(name, content);
}

function replaceInContainer(object: object, replace: (value: unknown) => unknown): void {
  const isLeaf = refAddress(object) !== undefined || ArrayBuffer.isView(object);
  if (!isLeaf) replaceInside(object, Object.getOwnPropertyNames(object), replace);
}

/** Stands for a value that can only be made after its content was read. */
class LateValue {
  value: unknown;
  readonly uses: ((value: unknown) => void)[] = [];

  settle(value: unknown): void {
    this.value = value;
    for (const use of this.uses) use(value);
  }
}

function isLate(value: unknown): value is LateValue {
  return anyLate && value instanceof LateValue;
}

function readSlot(reader: Reader, first = reader.u8()): unknown {
  const primitive = readPrimitive(reader, first);
  if (primitive !== notPrimitive) return primitive;
  switch (first) {
    case tag.ref:
      return refTo(reader.name()) ?? reader.fail("ref to something that is not an address");
    case tag.seen: {
      const ordinal = reader.uint();
      if (ordinal >= made.length) reader.fail("reference to a container that was not announced");
      extent.refer(ordinal);
      const value = made[ordinal];
      return isLate(value) && value.value !== undefined ? value.value : value;
    }
    default: {
      const make = containerReaders[first];
      if (make === undefined) return reader.fail(`unknown tag ${first}`);
      return make();
    }
  }
}

function container<T>(value: T, fill: (value: T, reader: Reader) => void): T {
  made.push(value);
  fills.push(fill as Fill);
  return value;
}

function late(fill: (value: LateValue, reader: Reader) => void): LateValue {
  anyLate = true;
  return container(new LateValue(), fill);
}

/**
 * Puts a value into its place. If it is made late, `put` first stores undefined there, so that keys keep their order.
 */
function putValue(value: unknown, put: (value: unknown) => void): void {
  if (!isLate(value)) put(value);
  else if (value.value !== undefined) put(value.value);
  else {
    put(undefined);
    value.uses.push(put);
  }
}

/** Defines an own property, whatever its name: `__proto__` is a key like any other. */
function define(object: object, name: string, value: unknown): void {
  if (name === "__proto__") defineOwn(object, name, value);
  else (object as Record<string, unknown>)[name] = value;
}

function defineOwn(object: object, name: string, value: unknown, enumerable = true): void {
  Object.defineProperty(object, name, { value, writable: true, enumerable, configurable: true });
}

/** Returns the number of properties. */
function readProperties(object: object, reader: Reader): number {
  const isArray = Array.isArray(object);
  const count = reader.count(2);
  for (let left = count; left > 0; left--) {
    const name = reader.name();
    if (isArray && name === "length") reader.fail("an array's length is not a property of its own");
    const value = readSlot(reader);
    if (isLate(value)) putValue(value, (settled) => define(object, name, settled));
    else define(object, name, value);
  }
  return count;
}

function readElements(array: unknown[], reader: Reader): void {
  const length = reader.count();
  for (let i = 0; i < length; i++) {
    const value = readSlot(reader);
    if (isLate(value))
      putValue(value, (settled) => {
        array[i] = settled;
      });
    else array.push(value);
  }
}

/** Map keys and set members that are made late would lose their place in the order, so all are collected first. */
function readLater(count: number, reader: Reader, done: (values: unknown[]) => void): void {
  const values: unknown[] = [];
  let missing = 1;
  const arrived = (): void => {
    if (--missing === 0) done(values);
  };
  for (let i = 0; i < count; i++) {
    const value = readSlot(reader);
    if (isLate(value) && value.value === undefined) {
      missing++;
      value.uses.push((settled) => {
        values[i] = settled;
        arrived();
      });
    } else values[i] = isLate(value) ? value.value : value;
  }
  arrived();
}

function* everySecond(values: readonly unknown[]): Iterable<unknown> {
  for (let i = 0; i < values.length; i += 2) yield values[i];
}

/**
 * How many errors of a message get a stack. A stack takes a hundred times the memory and time of the rest of an error,
 * and only says where the message was read.
 */
const maxStacks = 16;

function withFewStacks<T extends Error>(make: () => T): T {
  if (++errorCount <= maxStacks) return make();
  const engine = Error as unknown as { stackTraceLimit?: number };
  const limit = engine.stackTraceLimit;
  engine.stackTraceLimit = 0;
  try {
    return make();
  } finally {
    engine.stackTraceLimit = limit!;
  }
}

/** For each tag: makes the announced container, or a stand-in for it, and registers how to fill it. */
const containerReaders: Record<number, () => unknown> = {
  [tag.array]: () => container<unknown[]>([], readElements),
  [tag.sparseArray]: () =>
    container<unknown[]>([], (array, reader) => {
      const length = reader.uint();
      if (length > 0xffffffff) reader.fail("array is too long");
      setSparseLength(array, length);
      extent.addHoles(length - readProperties(array, reader));
      if (array.length !== length) reader.fail("an element behind the end of its array");
    }),
  [tag.object]: () => container<object>({}, readProperties),
  [tag.nullObject]: () =>
    container<object>(Object.create(null) as object, (object, reader) => {
      if (readProperties(object, reader) !== 1) return;
      for (const name in object) if (isContentName(name)) (encoded ??= []).push(object);
    }),
  [tag.map]: () =>
    container(new Map<unknown, unknown>(), (map, reader) => {
      readLater(reader.count(2) * 2, reader, (values) => {
        if (areCrowded(everySecond(values), values.length / 2)) reader.exceed(crowded);
        for (let i = 0; i < values.length; i += 2) map.set(values[i], values[i + 1]);
      });
    }),
  [tag.set]: () =>
    container(new Set<unknown>(), (set, reader) => {
      readLater(reader.count(), reader, (values) => {
        if (areCrowded(values, values.length)) reader.exceed(crowded);
        for (const value of values) set.add(value);
      });
    }),
  [tag.date]: () => container(new Date(0), (date, reader) => void date.setTime(reader.f64())),
  [tag.regexp]: () =>
    late((value, reader) => {
      const source = reader.string();
      const flags = reader.string();
      if (!extent.hasTimeFor(source, flags)) reader.exceed(slowPatterns);
      let pattern: RegExp;
      try {
        pattern = new RegExp(source, flags);
      } catch {
        return reader.fail("regular expression does not compile");
      }
      const lastIndex = readSlot(reader);
      if (typeof lastIndex !== "number") return reader.fail("lastIndex is not a number");
      pattern.lastIndex = lastIndex;
      value.settle(pattern);
    }),
  [tag.arrayBuffer]: () =>
    late((value, reader) => {
      value.settle(reader.blob().slice().buffer);
    }),
  [tag.typedArray]: () =>
    late((value, reader) => {
      const number = reader.u8();
      const byteOffset = reader.uint();
      const length = reader.uint();
      if (number >= typedArrays.length) reader.fail("unknown typed array");
      const at = reader.at;
      const isKnownBuffer = reader.remaining > 0 && reader.bytes[at] === tag.seen;
      const slot = readSlot(reader);
      extent.show(length * elementBytes(number), isKnownBuffer);
      putValue(slot, (buffer) => {
        if (buffer === undefined) return;
        if (!(buffer instanceof ArrayBuffer)) return reader.fail("typed array without a buffer");
        try {
          value.settle(makeView(number, buffer, byteOffset, length));
        } catch {
          reader.at = at;
          reader.fail("typed array outside its buffer");
        }
      });
    }),
  [tag.error]: () =>
    late((value, reader) => {
      const make = errors[reader.u8()];
      if (make === undefined) return reader.fail("unknown error class");
      const error = Object.create(make.prototype) as Error;
      defineOwn(error, "stack", ++errorCount <= maxStacks ? new Error().stack : "Error", false);
      value.settle(error);
      const count = reader.count(2);
      for (let i = 0; i < count; i++) {
        const name = reader.string();
        if (name === "stack") reader.fail("a stack does not travel");
        const hidden = name === "message" || name === "cause" || name === "errors";
        putValue(readSlot(reader), (settled) => defineOwn(error, name, settled, !hidden));
      }
    }),
  [tag.rejection]: () =>
    late((value, reader) => {
      const message = reader.string();
      const rejection = withFewStacks(() => new Rejection<unknown>(message));
      value.settle(rejection);
      (rejections ??= []).push(rejection);
      putValue(readSlot(reader), (details) => defineOwn(rejection, "details", details));
    }),
  [tag.maceKenError]: () =>
    late((value, reader) => {
      const error = withFewStacks(() => readCodedError(reader));
      value.settle(error);
      putValue(readSlot(reader), (details) => defineOwn(error, "details", details));
    }),
};
