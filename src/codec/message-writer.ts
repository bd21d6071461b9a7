/**
 * Writes the values that messages carry: primitives, plain objects, arrays, built-ins, errors and refs. Shared
 * references and cycles inside one message keep their identity. Class instances, functions, promises and symbols are
 * refused, with their path. Containers are written breadth first with an explicit queue, so nesting is limited by
 * memory and limits, never by the call stack.
 *
 * Layout: the root's slot, then the contents of each container in the order in which they were announced. A slot is a
 * primitive, a ref, `seen n`, or the announcement of a new container. Read by message-reader.ts.
 */
import { MaceKenError } from "../base/error.ts";
import { formatHandler, isPathName } from "../base/service-key.ts";
import { Rejection } from "../base/rejection.ts";
import { asText } from "../base/visible-text.ts";
import { builtInOf, errorNumber, isDense, typedArrayNumber, viewLength } from "./built-in.ts";
import { writeCodedError } from "./coded-error.ts";
import { areCrowded, crowded, slowPatterns } from "./engine-work.ts";
import { MessageExtent } from "./message-extent.ts";
import { writePrimitive } from "./primitive.ts";
import { refAddress, refOfAnotherCopy } from "./ref-value.ts";
import { tag } from "./tags.ts";
import { checkNames, turnedByName, wasTurnedByName } from "./turned-objects.ts";
import { adviceForSent } from "./value-advice.ts";
import { CodecFailure, codecOf, correctCodec, encodeValue, type ValueCodec } from "./value-codec.ts";
import { childrenOfValue, describePath } from "./value-path.ts";
import type { Writer } from "./writer.ts";

const maxLinearSearch = 12;

/**
 * The containers of the message being written, in the order of their announcement, and which of them are arrays without
 * holes.
 */
const containers: object[] = [];
const dense: boolean[] = [];
let ordinals: Map<object, number> | undefined;
const extent = new MessageExtent(0);
let writing = false;
/** Whether to check if the value would cost its reader too much. */
let isMeasured = false;
/** What `encode` returned for values of this message (value-codec.ts). */
let contents: Map<object, unknown> | undefined;

/**
 * Appends `value`. If it is refused, nothing of it remains in the writer, and MK_VALUE_NOT_SENDABLE names the path,
 * which starts with `name`. `wasMeasured`: the value was in a message before, or has passed the check for one. Such a
 * value must not be refused now because a few bytes around it are missing.
 */
export function writeMessageValue(writer: Writer, value: unknown, name: string, wasMeasured = false): void {
  if (!writePrimitive(writer, value)) writeContainers(writer, value, name, false, wasMeasured);
}

/** `isPlainList`: the value is an array with elements only and without holes, and this need not be checked. */
function writeContainers(
  writer: Writer,
  value: unknown,
  name: string,
  isPlainList: boolean,
  wasMeasured: boolean,
): void {
  refuseWhileWriting();
  const start = writer.length;
  writing = true;
  isMeasured = !wasMeasured;
  try {
    if (isPlainList) {
      writer.u8(tag.array);
      announce(value as object, true);
    } else if (!writeSlot(writer, value)) refuse(value, value, name);
    for (let i = 0; i < containers.length; i++) {
      extent.begin(i, writer.length, containers.length);
      const refused: unknown = dense[i]!
        ? writeDense(writer, containers[i] as unknown[])
        : writeContent(writer, containers[i]!);
      if (refused instanceof Reason) refuse(value, containers[i], name, refused);
      if (refused !== accepted) refuse(value, refused, name);
    }
    const excess = isMeasured ? extent.excess(containers.length, start, writer.length) : undefined;
    if (excess !== undefined) refuse(value, containers[excess.ordinal], name, new Reason(excess.what, sendLess));
  } catch (error) {
    writer.truncate(start);
    throw error;
  } finally {
    // Emptied by `pop`, because setting the length costs more than writing a short message.
    while (containers.pop() !== undefined) dense.pop();
    ordinals = contents = undefined;
    extent.reset();
    writing = false;
  }
}

/**
 * Appends a list of arguments as rest parameters give it: elements only, without holes. Most messages carry only
 * primitives, and need none of the bookkeeping above.
 */
export function writeArguments(writer: Writer, args: readonly unknown[], name: string, wasMeasured = false): void {
  refuseWhileWriting();
  for (let i = 0; i < args.length; i++) {
    const value = args[i];
    if ((typeof value === "object" && value !== null) || typeof value === "function" || typeof value === "symbol")
      return writeContainers(writer, args, name, true, wasMeasured);
  }
  writer.u8(tag.array);
  writer.uint(args.length);
  for (let i = 0; i < args.length; i++) writePrimitive(writer, args[i]);
}

/** Call it before writing anything of a message: the writer may be in the middle of another one. */
export function refuseWhileWriting(): void {
  if (writing)
    throw new MaceKenError("MK_VALUE_NOT_SENDABLE", "a getter sent a message while its object was being encoded");
}

const accepted: unique symbol = Symbol("accepted");

/** The reason for refusing a container itself, as opposed to one of its children. */
class Reason {
  readonly what: string;
  readonly remedy: string;

  constructor(what: string, remedy: string) {
    this.what = what;
    this.remedy = remedy;
  }
}

/** The remedy for a value that would cost its reader too much (engine-work.ts, message-extent.ts). */
const sendLess = "Send less at once, or what matters of it in another form.";

/** Throws MK_VALUE_NOT_SENDABLE. `reason` says what is wrong with a value whose type could be sent. */
function refuse(root: unknown, refused: unknown, name: string, reason?: Reason): never {
  // The name may begin with a handler of a key, such as `orgs.--acme.open: answer`.
  const shown = isPathName(name) ? name.replace(/[^\s/]+(?=: )/, formatHandler) : name;
  const { path, what } = describePath(root, refused, shown, childrenSent);
  const known = reason ?? refOfAnotherCopy(refused);
  const remedy = known?.remedy ?? (what.startsWith("an instance of") ? adviceForSent(refused) : undefined);
  throw new MaceKenError("MK_VALUE_NOT_SENDABLE", `${path} is ${known?.what ?? what}`, {
    details: { path },
    ...(remedy === undefined ? {} : { remedy }),
  });
}

function childrenSent(object: object): Iterable<[label: string, value: unknown]> {
  return contents?.has(object) === true ? [[".encoded", contents.get(object)]] : childrenOfValue(object);
}

function ordinalOf(value: object): number {
  if (ordinals !== undefined) return ordinals.get(value) ?? -1;
  return containers.indexOf(value);
}

function announce(value: object, isDenseArray: boolean): void {
  containers.push(value);
  dense.push(isDenseArray);
  if (ordinals !== undefined) ordinals.set(value, containers.length - 1);
  else if (containers.length > maxLinearSearch) ordinals = new Map(containers.map((container, i) => [container, i]));
}

function writeSlot(writer: Writer, value: unknown): boolean {
  if (writePrimitive(writer, value)) return true;
  if (typeof value !== "object") return false;
  const object = value as object;
  const address = refAddress(object);
  if (address !== undefined) {
    writer.u8(tag.ref);
    writer.string(address);
    return true;
  }
  const ordinal = ordinalOf(object);
  if (ordinal >= 0) {
    writer.u8(tag.seen);
    writer.uint(ordinal);
    extent.refer(ordinal);
    return true;
  }
  let isDenseArray = false;
  const kind = builtInOf(object);
  if (kind === "array") {
    isDenseArray = isDense(object as unknown[], Object.getOwnPropertyNames(object));
    writer.u8(isDenseArray ? tag.array : tag.sparseArray);
  } else if (kind !== undefined) writer.u8(tag[kind]);
  else if (isOwnError(object)) writer.u8(object instanceof Rejection ? tag.rejection : tag.maceKenError);
  else if (codecOf(object) !== undefined) writer.u8(tag.nullObject);
  else return false;
  announce(object, isDenseArray);
  return true;
}

/** The test for Error is a fast path: `instanceof` with these classes also searches other copies of maceken. */
function isOwnError(object: object): object is Rejection | MaceKenError {
  return object instanceof Error && (object instanceof Rejection || object instanceof MaceKenError);
}

/** Writes the content of a container. Returns the refused child, a Reason, or `accepted`. */
function writeContent(writer: Writer, object: object): unknown {
  switch (builtInOf(object)) {
    case "array":
      return writeSparse(writer, object as unknown[]);
    case "nullObject":
      if (wasTurnedByName(object)) return new Reason(turnedByName, checkNames);
      return writeProperties(writer, object as Record<string, unknown>, Object.keys(object));
    case "object":
      return writeProperties(writer, object as Record<string, unknown>, Object.keys(object));
    case "map": {
      const map = object as Map<unknown, unknown>;
      if (isMeasured && areCrowded(map.keys(), map.size)) return new Reason(crowded, sendLess);
      writer.uint(map.size);
      for (const [key, value] of map) {
        if (!writeSlot(writer, key)) return key;
        if (!writeSlot(writer, value)) return value;
      }
      return accepted;
    }
    case "set": {
      const set = object as Set<unknown>;
      if (isMeasured && areCrowded(set, set.size)) return new Reason(crowded, sendLess);
      writer.uint(set.size);
      for (const value of set) if (!writeSlot(writer, value)) return value;
      return accepted;
    }
    case "date":
      writer.f64((object as Date).getTime());
      return accepted;
    case "regexp": {
      const pattern = object as RegExp;
      if (isMeasured && !extent.hasTimeFor(pattern.source, pattern.flags)) return new Reason(slowPatterns, sendLess);
      writer.string(pattern.source);
      writer.string(pattern.flags);
      writePrimitive(writer, pattern.lastIndex);
      return accepted;
    }
    case "arrayBuffer":
      writer.blob(new Uint8Array(object as ArrayBuffer));
      return accepted;
    case "typedArray": {
      const view = object as ArrayBufferView;
      if (!(view.buffer instanceof ArrayBuffer)) return view;
      writer.u8(typedArrayNumber(view));
      writer.uint(view.byteOffset);
      writer.uint(viewLength(view));
      const isKnownBuffer = ordinalOf(view.buffer) >= 0;
      if (!writeSlot(writer, view.buffer)) return view.buffer;
      extent.show(view.byteLength, isKnownBuffer);
      return accepted;
    }
    case "error": {
      // The stack is not sent: it describes the sender's files.
      const error = object as Error;
      writer.u8(errorNumber(error)!);
      const names = Object.getOwnPropertyNames(error).filter((name) => name !== "stack");
      return writeProperties(writer, error as unknown as Record<string, unknown>, names);
    }
    default: {
      if (isOwnError(object)) {
        if (object instanceof Rejection) writer.string(asText(object.message));
        else writeCodedError(writer, object);
        return writeSlot(writer, object.details) ? accepted : object.details;
      }
      const codec = codecOf(object);
      return codec === undefined ? object : writeEncoded(writer, object, codec);
    }
  }
}

/** Writes a value that has a codec as an object with one property, which holds its content. */
function writeEncoded(writer: Writer, value: object, codec: ValueCodec): unknown {
  let content: unknown;
  try {
    content = encodeValue(codec, value);
  } catch (error) {
    if (!(error instanceof CodecFailure)) throw error;
    return new Reason(error.message, correctCodec);
  }
  (contents ??= new Map()).set(value, content);
  writer.uint(1);
  writer.string(codec.contentName);
  return writeSlot(writer, content) ? accepted : content;
}

function writeDense(writer: Writer, array: unknown[]): unknown {
  writer.uint(array.length);
  for (let i = 0; i < array.length; i++) if (!writeSlot(writer, array[i])) return array[i];
  return accepted;
}

function writeSparse(writer: Writer, array: unknown[]): unknown {
  const names = Object.getOwnPropertyNames(array).filter((name) => name !== "length");
  writer.uint(array.length);
  extent.addHoles(array.length - names.length);
  return writeProperties(writer, array as unknown as Record<string, unknown>, names);
}

function writeProperties(writer: Writer, object: Record<string, unknown>, names: readonly string[]): unknown {
  if (Object.getOwnPropertySymbols(object).length > 0) return Object.getOwnPropertySymbols(object)[0];
  writer.uint(names.length);
  for (const name of names) {
    writer.string(name);
    const value = object[name];
    if (!writeSlot(writer, value)) return value;
  }
  return accepted;
}
