/**
 * Keeps handlers from using clocks, randomness and callbacks that the world does not control. While a world runs, these
 * globals are replaced by traps, and so are some exports of Node's modules, such as those of node:crypto.
 *
 * Inside a turn, Date, Temporal.Now and Math.random return the world's values. So do the random functions of crypto, if the turn has
 * seeds for them. The others throw MK_NONDETERMINISTIC with the program's line, and also report it, because the error may be caught.
 * Outside a turn they all work as usual.
 */
import { createRequire, syncBuiltinESMExports } from "node:module";
import { MaceKenError } from "../../base/error.ts";
import { createHash } from "node:crypto";

/** The values that a turn gets from the world. */
export interface TrappedTurn {
  readonly wallMs: number;
  random(): number;
  /** Returns a number that the world has never returned before. The checker has none, because its states must repeat. */
  readonly cryptoSeed?: (() => number) | undefined;
  /** Called with the error that a trap is about to throw. */
  refused?(error: MaceKenError): void;
}

let running: TrappedTurn | undefined;
let installations = 0;
let remove: (() => void) | undefined;

/** Runs code of the app: inside, the traps give it the values of `turn`. */
export function runTrapped<T>(turn: TrappedTurn, run: () => T): T {
  running = turn;
  try {
    return run();
  } finally {
    running = undefined;
  }
}

/** Resets the traps after a turn that was interrupted from outside, in which no `finally` block has run. */
export function leaveTrapped(): void {
  running = undefined;
}

/** Replaces the globals until the result is disposed. Calls may be nested. */
export function installTraps(): DisposableStack {
  if (installations++ === 0) remove = replaceAll();
  const installed = new DisposableStack();
  installed.defer(() => {
    if (--installations > 0) return;
    remove?.();
    remove = undefined;
    running = undefined;
  });
  return installed;
}

/**
 * Runs code that may run turns, and makes sure that the globals are the traps until it returns. They may not be
 * installed yet, or a test runner may have replaced them with its fake timers.
 */
export function withTraps<T>(run: () => T): T {
  const areInFront =
    inPlace.length > 0 && inPlace.every(({ target, name, value }) => (target as Replaceable)[name] === value);
  if (areInFront) return run();
  const removeAgain = replaceAll();
  try {
    return run();
  } finally {
    removeAgain();
  }
}

type Replaceable = Record<string, unknown>;

/** The globals that are replaced now, and their traps. */
let inPlace: readonly { readonly target: object; readonly name: string; readonly value: unknown }[] = [];

const moduleFunctions: readonly (readonly [module: string, names: readonly string[]])[] = [
  ["node:crypto", ["randomBytes", "randomInt", "randomUUID", "randomFillSync", "randomFill"]],
  ["node:timers", ["setTimeout", "setInterval", "setImmediate"]],
  ["node:process", ["hrtime", "uptime", "nextTick"]],
  ["node:os", ["uptime"]],
];

type ZonedTime = Record<"toInstant" | "toPlainDateTime" | "toPlainDate" | "toPlainTime", () => object>;

/** What the traps need of the global Temporal. */
interface TemporalClock {
  readonly Now: { timeZoneId(): string };
  readonly Instant: { fromEpochMilliseconds(ms: number): { toZonedDateTimeISO(zone: unknown): ZonedTime } };
}

/** The functions of Temporal.Now that read the clock, and how each gets its result from the current time. */
const temporalReadings: Readonly<Record<string, (now: ZonedTime) => object>> = {
  instant: (now) => now.toInstant(),
  zonedDateTimeISO: (now) => now,
  plainDateTimeISO: (now) => now.toPlainDateTime(),
  plainDateISO: (now) => now.toPlainDate(),
  plainTimeISO: (now) => now.toPlainTime(),
};

function replaceAll(): () => void {
  const undo: (() => void)[] = [];
  const before = inPlace;
  const traps: { target: object; name: string; value: unknown }[] = [];
  const replace = (target: object, name: string, make: (native: never) => unknown): void => {
    const descriptor = Object.getOwnPropertyDescriptor(target, name);
    const native = (target as Replaceable)[name];
    if (native === undefined) return;
    const value = make(native as never);
    const enumerable = descriptor?.enumerable ?? false;
    if (!Reflect.defineProperty(target, name, { value, writable: true, configurable: true, enumerable })) return;
    traps.push({ target, name, value });
    undo.push(() => {
      // A replacement that a test runner has installed since then stays in place.
      if ((target as Replaceable)[name] !== value) return;
      if (descriptor === undefined) delete (target as Replaceable)[name];
      else Object.defineProperty(target, name, descriptor);
    });
  };
  const intercept = (what: string) => (native: (...args: unknown[]) => unknown) => {
    const simulate = what.startsWith("crypto.") ? simulatedCrypto[what.slice("crypto.".length)] : undefined;
    const trap = function (this: unknown, ...args: unknown[]): unknown {
      if (running === undefined) return Reflect.apply(native, this, args);
      const hasCallback = args.some((each) => typeof each === "function");
      if (simulate === undefined || hasCallback) throw refusal(running, what, trap);
      if (running.cryptoSeed === undefined) throw refusal(running, what, trap, cryptoRemedy);
      return simulate(running.cryptoSeed(), Reflect.apply(native, this, args), args);
    };
    return Object.defineProperties(trap, Object.getOwnPropertyDescriptors(native));
  };
  replace(globalThis, "Date", (native) => trappedDate(native, undo));
  const { Temporal } = globalThis as { Temporal?: TemporalClock };
  if (Temporal !== undefined)
    for (const [name, read] of Object.entries(temporalReadings))
      replace(Temporal.Now, name, (native: (zone?: unknown) => object) => (zone?: unknown) => {
        if (running === undefined) return native(zone);
        const instant = Temporal.Instant.fromEpochMilliseconds(Math.floor(running.wallMs));
        return read(instant.toZonedDateTimeISO(zone ?? Temporal.Now.timeZoneId()));
      });
  replace(Math, "random", (native: () => number) => () => (running === undefined ? native() : running.random()));
  for (const name of ["setTimeout", "setInterval", "setImmediate", "queueMicrotask", "fetch"])
    replace(globalThis, name, intercept(name));
  replace(ownerOf(performance, "now"), "now", intercept("performance.now"));
  for (const name of ["getRandomValues", "randomUUID"])
    replace(ownerOf(crypto, name), name, intercept(`crypto.${name}`));
  inPlace = [...traps];
  const require = createRequire(import.meta.url);
  for (const [module, names] of moduleFunctions)
    for (const name of names)
      replace(require(module) as object, name, intercept(`${module.slice("node:".length)}.${name}`));
  syncBuiltinESMExports();
  return () => {
    inPlace = before;
    for (const step of undo.reverse()) step();
    syncBuiltinESMExports();
  };
}

/** The object that has the property: the prototype, or `object` itself where a test runner has put its own in place. */
function ownerOf(object: object, name: string): object {
  for (let at: object | null = object; at !== null; at = Object.getPrototypeOf(at) as object | null)
    if (Object.hasOwn(at, name)) return at;
  return object;
}

function trappedDate(native: DateConstructor, undo: (() => void)[]): DateConstructor {
  const now = native.now;
  const trap: DateConstructor = new Proxy(native, {
    construct: (target, args, newTarget) =>
      Reflect.construct(
        target,
        args.length === 0 && running !== undefined ? [running.wallMs] : args,
        (newTarget as unknown) === trap ? target : newTarget,
      ) as object,
    apply: () => (running === undefined ? native() : new native(running.wallMs).toString()),
  });
  native.now = () => (running === undefined ? now() : running.wallMs);
  native.prototype.constructor = trap;
  undo.push(() => {
    native.now = now;
    native.prototype.constructor = native;
  });
  return trap;
}

const cryptoRemedy =
  "Tests and `maceken simulate` allow it. For `maceken check`, take IDs from a counter in a field, and secrets from an effect.";

/** `trap`: the function that the handler has called. */
function refusal(turn: TrappedTurn, what: string, trap: (...args: never[]) => unknown, remedy?: string): MaceKenError {
  const caller: { stack?: string } = {};
  // The checker runs turns without stack traces.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 1;
  Error.captureStackTrace(caller, trap);
  Error.stackTraceLimit = stackTraceLimit;
  const at = /^\s*(at .*)$/m.exec(caller.stack ?? "")?.[1];
  const location = at === undefined ? "" : ` (${at})`;
  const message = `a handler used ${what}, which differs from run to run${location}`;
  const error = new MaceKenError("MK_NONDETERMINISTIC", message, remedy === undefined ? {} : { remedy });
  // console.log is allowed. Its stream schedules a callback after the write, and the console ignores the error.
  const isOfStream = what === "process.nextTick" && /[( ]node:/.test(location);
  if (!isOfStream) turn.refused?.(error);
  return error;
}

/** Gets the result and the arguments of the real function, and returns the result that the handler gets. */
type SimulatedResult = (seed: number, result: any, args: readonly any[]) => unknown;

/** These values depend only on a seed. The real function runs first, so it checks the arguments and chooses the type of the result. */
const simulatedCrypto: Readonly<Record<string, SimulatedResult>> = {
  getRandomValues: (seed, array: ArrayBufferView) => fill(seed, array),
  randomBytes: (seed, buffer: Buffer) => fill(seed, buffer),
  randomFillSync: (seed, target: ArrayBufferView | ArrayBuffer, [, offset, size]) => fill(seed, target, offset, size),
  randomInt(seed, _result, [first, second]) {
    const [min, max]: [number, number] = second === undefined ? [0, first] : [first, second];
    return min + (bytesOf(seed, 6).readUIntBE(0, 6) % (max - min));
  },
  randomUUID(seed) {
    const digits = bytesOf(seed, 15).toString("hex");
    // The fixed digits are the version and the variant.
    return digits.replace(/(.{8})(.{4})(.{3})(.{3})(.{12})/, "$1-$2-4$3-8$4-$5");
  },
};

function bytesOf(seed: number, length: number): Buffer {
  return createHash("shake256", { outputLength: length }).update(String(seed)).digest();
}

/** `offset` and `size` count the elements of a typed array, and otherwise bytes. */
function fill<T extends ArrayBufferView | ArrayBuffer>(seed: number, target: T, offset = 0, size = Infinity): T {
  const view: ArrayBufferView = ArrayBuffer.isView(target) ? target : new DataView(target);
  const unit = (view as Partial<Uint8Array>).BYTES_PER_ELEMENT ?? 1;
  const all = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  const range = all.subarray(offset * unit, (offset + size) * unit);
  range.set(bytesOf(seed, range.length));
  return target;
}
