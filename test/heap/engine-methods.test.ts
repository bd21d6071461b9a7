/**
 * Goal: no version of Node brings a method that changes stored objects unseen. Method: the methods of the built-ins that can be
 * stored or that write into other objects are listed, and each must be in the tables below. So must every global of the engine.
 * Methods of stored objects are then called: a reader must change nothing, and a writer must be refused outside of turns.
 *
 * If this fails on a new Node, read what the method does. If it can change a stored object, track it in src/heap/changes/, and
 * add a case to engine-writes.test.ts. Then add its name here.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { inspect } from "node:util";
import { runInNewContext } from "node:vm";
import { HeapHarness } from "../lib/heap-harness.ts";

interface Verdicts {
  /** These change no object that already exists. */
  readonly reads: string;
  /** The heap tracks or refuses their writes. */
  readonly writes?: string;
  /** These cannot change a stored object, for the reason in the comment. */
  readonly harmless?: string;
  /** Makes an object with these methods, and the arguments with which its writers change it. */
  readonly sample?: { readonly make: () => object; readonly args: readonly unknown[] };
}

/** `each("get", "A B")` is "getA getB". */
const each = (prefix: string, names: string, suffix = ""): string =>
  names.replace(/\S+/g, (name) => prefix + name + suffix);

const listReaders = `at entries every filter find findIndex findLast findLastIndex forEach includes indexOf join keys lastIndexOf
  map reduce reduceRight slice some toLocaleString toReversed toSorted toString values with Symbol.iterator`;
const timeParts = "Date FullYear Hours Milliseconds Minutes Month Seconds";
const dateParts = `${timeParts} ${each("UTC", timeParts)} Time Year`;
const numbers = "Int8 Uint8 Int16 Uint16 Int32 Uint32 Float16 Float32 Float64 BigInt64 BigUint64";
const wideNumbers = "Int UInt Uint Int16 UInt16 Uint16 Int32 UInt32 Uint32 BigInt64 BigUInt64 BigUint64 Float Double";
const bufferNumbers = `Int8 UInt8 Uint8 ${each("", wideNumbers, "BE")} ${each("", wideNumbers, "LE")}`;
const encodings = "ascii base64 base64url hex latin1 ucs2 utf8";
const bytes = () => Uint8Array.from({ length: 16 }, (_, i) => 16 - i);

const judged: Readonly<Record<string, Verdicts>> = {
  Object: {
    reads: `create entries fromEntries getOwnPropertyDescriptor getOwnPropertyDescriptors getOwnPropertyNames
      getOwnPropertySymbols getPrototypeOf groupBy hasOwn is isExtensible isFrozen isSealed keys values`,
    writes: "assign defineProperties defineProperty freeze preventExtensions seal setPrototypeOf",
  },
  "Object.prototype": {
    reads:
      "__lookupGetter__ __lookupSetter__ hasOwnProperty isPrototypeOf propertyIsEnumerable toLocaleString toString valueOf",
    writes: "__defineGetter__ __defineSetter__ __proto__",
  },
  "Function.prototype": {
    reads: "toString Symbol.hasInstance",
    writes: "apply bind call",
    // Their setters throw.
    harmless: "arguments caller",
  },
  Reflect: {
    reads: "construct get getOwnPropertyDescriptor getPrototypeOf has isExtensible ownKeys",
    writes: "apply defineProperty deleteProperty preventExtensions set setPrototypeOf",
  },
  Atomics: {
    reads: "isLockFree load notify pause wait waitAsync",
    writes: "add and compareExchange exchange or store sub xor",
  },
  JSON: { reads: "isRawJSON parse rawJSON stringify" },
  Error: { reads: "isError", writes: "captureStackTrace" },
  "Error.prototype": { reads: "toString" },
  Array: { reads: "from fromAsync isArray of" },
  "Array.prototype": {
    reads: `${listReaders} concat flat flatMap toSpliced`,
    writes: "copyWithin fill pop push reverse shift sort splice unshift",
    sample: { make: () => [3, 1, 2], args: [0, 1] },
  },
  Map: { reads: "groupBy" },
  "Map.prototype": {
    reads: "entries forEach get has keys values Symbol.iterator",
    writes: "clear delete getOrInsert getOrInsertComputed set",
    sample: { make: () => new Map([[1, 2]]), args: [3, () => 4] },
  },
  Set: { reads: "" },
  "Set.prototype": {
    reads: `difference entries forEach has intersection isDisjointFrom isSubsetOf isSupersetOf keys symmetricDifference union
      values Symbol.iterator`,
    writes: "add clear delete",
    sample: { make: () => new Set([1]), args: [3] },
  },
  "WeakMap.prototype": { reads: "get has", writes: "delete getOrInsert getOrInsertComputed set" },
  "WeakSet.prototype": { reads: "has", writes: "add delete" },
  Date: { reads: "now parse UTC" },
  "Date.prototype": {
    reads: `${each("get", `${dateParts} Day UTCDay TimezoneOffset`)} valueOf toJSON toString toTemporalInstant Symbol.toPrimitive
      ${each("to", "Date GMT ISO Locale LocaleDate LocaleTime Time UTC", "String")}`,
    writes: each("set", dateParts),
    sample: { make: () => new Date(1), args: [5] },
  },
  RegExp: {
    reads: "escape",
    // They set the last match of the process, which belongs to no object.
    harmless: "input lastMatch lastParen leftContext rightContext $_ $& $+ $` $' $1 $2 $3 $4 $5 $6 $7 $8 $9",
  },
  "RegExp.prototype": {
    reads: "toString Symbol.matchAll Symbol.split",
    writes: "compile exec test Symbol.match Symbol.replace Symbol.search",
    sample: { make: () => /a/g, args: ["aa"] },
  },
  ArrayBuffer: { reads: "isView" },
  "ArrayBuffer.prototype": {
    // For a stored buffer, the transfers make a copy.
    reads: "slice transfer transferToFixedLength",
    // A resizable buffer cannot be stored.
    harmless: "resize",
    sample: { make: () => bytes().buffer, args: [] },
  },
  "DataView.prototype": {
    reads: each("get", numbers),
    writes: each("set", numbers),
    sample: { make: () => new DataView(bytes().buffer), args: [0, 1] },
  },
  "Object.getPrototypeOf(Uint8Array)": { reads: "from of" },
  "Object.getPrototypeOf(Uint8Array.prototype)": {
    reads: `${listReaders} subarray`,
    writes: "copyWithin fill reverse set sort",
    sample: { make: bytes, args: [[1]] },
  },
  Uint8Array: { reads: "fromBase64 fromHex" },
  "Uint8Array.prototype": {
    reads: "toBase64 toHex",
    writes: "setFromBase64 setFromHex",
    sample: { make: bytes, args: ["0102"] },
  },
  // A Buffer cannot be stored, but its methods work on a Uint8Array, and it can be a view of a stored buffer.
  "Buffer.prototype": {
    reads: `${each("read", bufferNumbers)} ${each("", encodings, "Slice")} compare equals includes indexOf inspect lastIndexOf
      slice subarray toJSON toLocaleString toString nodejs.util.inspect.custom`,
    writes: `${each("write", bufferNumbers)} ${each("", encodings, "Write")} copy fill swap16 swap32 swap64 write`,
    sample: { make: bytes, args: [1] },
  },
  "TextEncoder.prototype": { reads: "encode nodejs.util.inspect.custom", writes: "encodeInto" },
};

/** The other globals. None of their methods changes an object of a kind that can be stored. */
const otherGlobals = `AggregateError AsyncDisposableStack BigInt BigInt64Array BigUint64Array Boolean DisposableStack EvalError
  FinalizationRegistry Float16Array Float32Array Float64Array Infinity Int16Array Int32Array Int8Array Intl Iterator Math NaN Number
  Promise Proxy RangeError ReferenceError SharedArrayBuffer String SuppressedError Symbol SyntaxError Temporal TypeError URIError
  Uint16Array Uint32Array Uint8ClampedArray WeakRef WebAssembly console decodeURI decodeURIComponent encodeURI encodeURIComponent
  escape eval globalThis isFinite isNaN parseFloat parseInt undefined unescape`;

const words = (text = ""): string[] => text.match(/\S+/g) ?? [];

/** The methods and setters of an object, by their names in the tables. */
function methodsOf(holder: object): Map<string, PropertyKey> {
  const methods = new Map<string, PropertyKey>();
  for (const key of Reflect.ownKeys(holder)) {
    const { value, set } = Object.getOwnPropertyDescriptor(holder, key)!;
    if (key === "constructor" || key === "prototype" || (typeof value !== "function" && set === undefined)) continue;
    methods.set(typeof key === "symbol" ? key.description! : key, key);
  }
  return methods;
}

function unjudged(holder: object, { reads, writes, harmless }: Verdicts): string[] {
  const known = new Set([reads, writes, harmless].flatMap((names) => words(names)));
  return [...methodsOf(holder).keys()].filter((name) => !known.has(name));
}

/** In a fresh realm, so that nothing counts that tests or libraries have added. */
const untouched = (path: string): any => runInNewContext(path, { Buffer, TextEncoder });

describe("somebody has judged", () => {
  for (const [path, verdicts] of Object.entries(judged))
    it(`every method of ${path}`, () => assert.deepEqual(unjudged(untouched(path), verdicts), []));

  it("every global of the engine", () => {
    const known = new Set([...Object.keys(judged).map((path) => path.split(".")[0]), ...words(otherGlobals)]);
    const globals: string[] = [...untouched("Object.getOwnPropertyNames(globalThis)")];
    assert.deepEqual(
      globals.filter((name) => !known.has(name)),
      [],
    );
  });

  it("but not a planted method", () => {
    const planted = untouched("Map.prototype.upsert = () => {}; Map.prototype");
    assert.deepEqual(unjudged(planted, judged["Map.prototype"]!), ["upsert"]);
  });
});

describe("the verdicts are right", () => {
  for (const [path, { reads, writes, sample }] of Object.entries(judged)) {
    if (sample === undefined) continue;
    const holder = new Function(`return ${path}`)() as Record<PropertyKey, (...args: unknown[]) => unknown>;
    const methods = [...methodsOf(holder)];

    it(`the readers of ${path} change nothing`, () => {
      const { stored } = HeapHarness.planted({ stored: sample.make() }).root;
      for (const [name, key] of methods.filter(([name]) => words(reads).includes(name))) {
        for (const args of [[], [0, 1], [() => true], [new Set([5])], ["aa"]]) {
          try {
            holder[key]!.apply(stored, args);
          } catch (error) {
            // Most lists of arguments fit only some of the methods.
            assert.notEqual((error as { code?: string }).code, "MK_WRITE_OUTSIDE_TURN", name);
          }
        }
        assert.equal(inspect(stored), inspect(sample.make()), name);
      }
    });

    if (writes === undefined) continue;
    it(`the writers of ${path} are refused outside of turns`, () => {
      const { stored } = HeapHarness.planted({ stored: sample.make() }).root;
      for (const [name, key] of methods.filter(([name]) => words(writes).includes(name))) {
        const write = (): unknown =>
          name === "copy"
            ? Buffer.of(1).copy(stored as Uint8Array)
            : holder[key]!.apply(stored, name === "delete" ? [1] : [...sample.args]);
        assert.throws(write, { code: "MK_WRITE_OUTSIDE_TURN" }, name);
      }
      assert.equal(inspect(stored), inspect(sample.make()));
    });
  }
});
