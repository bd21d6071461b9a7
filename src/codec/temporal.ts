/**
 * Converts the values of Temporal to ISO 8601 text and back. value-codec.ts makes codecs of these functions.
 *
 * Only the global `Temporal` counts, be it the engine's or a polyfill. It is looked up when a value or a stored name
 * needs it, so a polyfill may be installed after this module, and other programs never make the engine create it.
 */

export interface TemporalClass {
  readonly prototype: object;
  from(content: unknown, options?: object): object;
}

const prefix = "Temporal.";

/** The types, by the names that programs write and that their `Symbol.toStringTag` has. */
const typeNames: ReadonlySet<string> = new Set([
  "Temporal.Instant",
  "Temporal.ZonedDateTime",
  "Temporal.PlainDate",
  "Temporal.PlainTime",
  "Temporal.PlainDateTime",
  "Temporal.PlainYearMonth",
  "Temporal.PlainMonthDay",
  "Temporal.Duration",
]);

/** The remedy for a process that meets a value of Temporal and has no Temporal. */
export const temporalRemedy =
  "Run it with a build of Node that has Temporal, or install a polyfill as the global Temporal in a module that the app imports.";

/** Whether this is the name of one of the types, such as `Temporal.PlainDate`. */
export function isTemporalName(name: string): boolean {
  return typeNames.has(name);
}

/** The class of the global Temporal with this name. Undefined for any other name, and if there is no Temporal. */
export function findTemporalClass(name: string): TemporalClass | undefined {
  if (!isTemporalName(name)) return undefined;
  const { Temporal } = globalThis as { Temporal?: Readonly<Record<string, TemporalClass>> };
  return Temporal?.[name.slice(prefix.length)];
}

/** The name of the type that has exactly this prototype in the global Temporal. Runs no getter of the program. */
export function temporalNameOf(prototype: object | null): string | undefined {
  // This is the fast path, because most objects are plain.
  if (prototype === Object.prototype || prototype === Array.prototype || prototype === null) return undefined;
  const tag: unknown = Object.getOwnPropertyDescriptor(prototype, Symbol.toStringTag)?.value;
  return typeof tag === "string" && findTemporalClass(tag)?.prototype === prototype ? tag : undefined;
}

/** Returns the content from which `decodeTemporal` makes an equal value. */
export function encodeTemporal(name: string, value: object): unknown {
  if (name === "Temporal.Duration") return encodeDuration(value as DurationFields);
  if (name === "Temporal.ZonedDateTime") return encodeZoned(value as { readonly offset: string });
  return String(value);
}

/**
 * A ZonedDateTime keeps its instant if the rules of its time zone have changed since it was encoded. By default, `from`
 * would refuse the text, and the node would not start.
 */
export function decodeTemporal(name: string, content: unknown): object {
  const type = findTemporalClass(name)!;
  return name === "Temporal.ZonedDateTime" ? type.from(content, { offset: "use" }) : type.from(content);
}

/** An expression that makes the value again. Undefined if it is not a value of Temporal. */
export function temporalInCode(value: object): string | undefined {
  const name = temporalNameOf(Object.getPrototypeOf(value) as object | null);
  return name === undefined ? undefined : `${name}.from(${JSON.stringify(encodeTemporal(name, value))})`;
}

/** The usual text rounds the offset to minutes, but some offsets before 1972 have seconds. */
function encodeZoned(value: { readonly offset: string }): string {
  return String(value).replace(/[+-]\d\d:\d\d(?=\[)/, value.offset);
}

const fractionUnits = ["milliseconds", "microseconds", "nanoseconds"] as const;
const durationUnits = ["years", "months", "weeks", "days", "hours", "minutes", "seconds", ...fractionUnits] as const;
type DurationFields = Readonly<Record<(typeof durationUnits)[number], number>>;

/** A text would turn 1,500 milliseconds into a second and 500 milliseconds, so such a duration is encoded by its fields. */
function encodeDuration(duration: DurationFields): unknown {
  if (fractionUnits.every((unit) => Math.abs(duration[unit]) < 1000)) return String(duration);
  const usedUnits = durationUnits.filter((unit) => duration[unit] !== 0);
  return Object.fromEntries(usedUnits.map((unit) => [unit, duration[unit]]));
}
