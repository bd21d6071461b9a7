/**
 * Says what to write instead of a value that was refused, by what kind of value it is. Runs only after a refusal, and
 * runs no code of the program.
 */
import { hasOtherCopies, oneCopyRemedy } from "../base/other-copy.ts";
import { isTemporalName } from "./temporal.ts";
import { codecOf } from "./value-codec.ts";
import { nameOfClass } from "./value-path.ts";

interface KnownClass {
  /** Absent if several classes of the library are meant. */
  readonly name?: string;
  /** A property or method that its values have, and hardly any others. */
  readonly mark: string;
  /** `$` stands for the name of the class. */
  readonly call: string;
}

/** The calls that make values of well-known libraries persistent. A test runs each of them. */
export const knownClasses: readonly KnownClass[] = [
  {
    name: "Decimal",
    mark: "toDecimalPlaces",
    call: "persistent(Decimal, { encode: (value) => value.valueOf(), decode: (text) => new Decimal(text) })",
  },
  {
    name: "BigNumber",
    mark: "_isBigNumber",
    call: "persistent(BigNumber, { encode: (value) => value.valueOf(), decode: (text) => new BigNumber(text) })",
  },
  {
    name: "Big",
    mark: "prec",
    call: "persistent(Big, { encode: (value) => value.toJSON(), decode: (text) => new Big(text) })",
  },
  {
    mark: "$isDayjsObject",
    call: 'persistent(Object.assign(dayjs, { persistentName: "Dayjs" }), { encode: (day) => day.valueOf(), decode: (time) => dayjs(time) })',
  },
  {
    mark: "@@__IMMUTABLE_RECORD__@@",
    call: 'persistent(Object.assign(Point, { persistentName: "Point" }), { encode: (point) => point.toObject(), decode: (fields) => Point(fields) })',
  },
  {
    mark: "@@__IMMUTABLE_ITERABLE__@@",
    call: "persistent($, { encode: (items) => [...items], decode: (items) => $(items) })",
  },
  {
    name: "URL",
    mark: "searchParams",
    call: "persistent(URL, { encode: String, decode: (text) => new URL(text) })",
  },
  {
    name: "URLSearchParams",
    mark: "getAll",
    call: "persistent(URLSearchParams, { encode: String, decode: (text) => new URLSearchParams(text) })",
  },
];

const anyCall = "persistent($, { encode: (value) => …, decode: (stored) => … })";
/** The call for a Temporal that is not the global one. */
const temporalCall = "persistent($, { encode: String, decode: (text) => $.from(text) })";
/** Stands for a class without a name, which has to be given one. */
const namelessClass = 'Object.assign(theClass, { persistentName: "Name" })';

const iteratorPrototype = Object.getPrototypeOf(Object.getPrototypeOf([].values())) as object;
const collect =
  "An iterator's position cannot be saved. Collect its items first, with [...iterator] or iterator.toArray(), and use the array.";
const widen = "Use Float32Array.from(value), which holds the same numbers.";
const copyBytes = "Use Uint8Array.from(buffer), which holds the same bytes.";

const weak: ReadonlySet<string> = new Set(["WeakMap", "WeakSet", "WeakRef", "FinalizationRegistry"]);
/** Classes whose instances, and those of their subclasses, cannot outlive the process. */
const ofProcess: ReadonlySet<string> = new Set([
  "EventEmitter",
  "EventTarget",
  "Timeout",
  "Immediate",
  "DisposableStack",
  "AsyncDisposableStack",
]);
const remake =
  "If each start can create it again, use a field marked with volatile(() => …): its content is neither stored nor undone.";

/** What to do about a value that cannot be stored; undefined where nothing special is known. */
export function adviceForStored(value: unknown): string | undefined {
  if (typeof value === "function") return `Store data, and write the function as a method of the class. ${remake}`;
  if (typeof value !== "object" || value === null) return undefined;
  if (value instanceof Promise) return "Await it, and store its result.";
  const replacement = replacementFor(value);
  if (replacement !== undefined) return replacement;
  const names = classNamesOf(value);
  if (names.some((name) => weak.has(name))) return `Use a Map or a Set. ${remake}`;
  if (names.some((name) => ofProcess.has(name)))
    return `It ends with the process. ${remake} Work outside of the node belongs in an effect: this.turn.outside("name", …).`;
  if (names[0] === "Object")
    return "It has a prototype but no class. Store its content as a plain object, or make it again where it is needed.";
  return `If such a value never changes, call this in a module that the app imports: ${callFor(value)}. Otherwise store its content as a plain object or an instance of a class of your own, whose module must be compiled.${otherCopies()}`;
}

/** What to do about an instance of a class that cannot be sent. */
export function adviceForSent(value: unknown): string | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const replacement = replacementFor(value);
  if (replacement !== undefined) return replacement;
  // Spreading copies only properties, so it would lose private fields, entries and the content of the engine's objects.
  const isSpreadable = !(Symbol.toStringTag in value) && !(value instanceof Error) && Object.keys(value).length > 0;
  const plainForm = isSpreadable
    ? "Send a plain object with its content, such as { ...value }."
    : "Send its content as a text, an array or a plain object.";
  return `${plainForm} Or call this in both programs: ${callFor(value)}.${otherCopies()}`;
}

/** The advice for values that change, so that `persistent` does not suit them, and that have a simple replacement. */
function replacementFor(value: object): string | undefined {
  if (Object.prototype.isPrototypeOf.call(iteratorPrototype, value)) return collect;
  if (value instanceof Uint8Array && nameOfClass(value) === "Buffer") return copyBytes;
  return nameOfClass(value) === "Float16Array" ? widen : undefined;
}

/** A hint for a program that has called `persistent` through another copy of maceken, which does not share the call. */
function otherCopies(): string {
  return hasOtherCopies() ? ` If another copy of maceken was called, that does not count. ${oneCopyRemedy()}` : "";
}

/** The call of `persistent` that the program has to add or correct. */
function callFor(value: object): string {
  const name = nameOfClass(value);
  const isKnown = (each: KnownClass): boolean => (each.name ?? name) === name && each.mark in value;
  const call = codecOf(value) === undefined ? knownClasses.find(isKnown)?.call : undefined;
  const written = qualifiedNameOf(value) ?? namelessClass;
  return (call ?? (isTemporalName(written) ? temporalCall : anyCall)).replaceAll("$", () => written);
}

/** The name of the value's class as a program writes it, such as `Intl.Locale` for a class in a namespace. */
function qualifiedNameOf(value: object): string | undefined {
  const name = nameOfClass(value);
  const tag: unknown = Object.getOwnPropertyDescriptor(Object.getPrototypeOf(value) ?? {}, Symbol.toStringTag)?.value;
  return typeof tag === "string" && (isTemporalName(tag) || tag.endsWith(`.${name}`)) ? tag : name;
}

/** The names of the value's class and of that class's ancestors. */
function classNamesOf(value: object): string[] {
  const names: string[] = [];
  for (let at: unknown = value; typeof at === "object" && at !== null; at = Object.getPrototypeOf(at))
    names.push(nameOfClass(at) ?? "");
  return names;
}
