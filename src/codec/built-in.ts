/**
 * Finds out which built-in an object is, by its prototype: an instance of a subclass does not count as the built-in.
 * Also has the tables of typed arrays and errors, whose order is part of the format.
 */
export type BuiltIn =
  "object" | "nullObject" | "array" | "map" | "set" | "date" | "regexp" | "arrayBuffer" | "typedArray" | "error";

type TypedArrayConstructor = {
  new (buffer: ArrayBuffer, byteOffset: number, length?: number): ArrayBufferView;
  readonly prototype: object;
  readonly name: string;
};

/** DataView is included: like the others, it is a view of an ArrayBuffer, with one byte for each element. */
export const typedArrays: readonly TypedArrayConstructor[] = [
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
  DataView,
] as unknown as readonly TypedArrayConstructor[];

export const errors: readonly ErrorConstructor[] = [
  Error,
  TypeError,
  RangeError,
  SyntaxError,
  ReferenceError,
  EvalError,
  URIError,
  AggregateError as unknown as ErrorConstructor,
];

const byPrototype = new Map<object | null, BuiltIn>([
  [Object.prototype, "object"],
  [null, "nullObject"],
  [Array.prototype, "array"],
  [Map.prototype, "map"],
  [Set.prototype, "set"],
  [Date.prototype, "date"],
  [RegExp.prototype, "regexp"],
  [ArrayBuffer.prototype, "arrayBuffer"],
]);
const typedArrayNumbers = new Map<object, number>();
const errorNumbers = new Map<object, number>();
typedArrays.forEach((make, number) => {
  byPrototype.set(make.prototype, "typedArray");
  typedArrayNumbers.set(make.prototype, number);
});
errors.forEach((make, number) => {
  byPrototype.set(make.prototype, "error");
  errorNumbers.set(make.prototype, number);
});

/** The prototypes of the engine that stored values inherit from. */
export const builtInPrototypes: readonly object[] = [
  ...[...byPrototype.keys()].filter((prototype) => prototype !== null),
  Object.getPrototypeOf(Uint8Array.prototype) as object,
  ...[String, Number, Boolean, BigInt, Promise].map(({ prototype }) => prototype),
];

export function builtInOfPrototype(prototype: object | null): BuiltIn | undefined {
  return byPrototype.get(prototype);
}

export function builtInOf(value: object): BuiltIn | undefined {
  return byPrototype.get(Object.getPrototypeOf(value));
}

export function typedArrayNumber(value: object): number {
  return typedArrayNumbers.get(Object.getPrototypeOf(value))!;
}

export function errorNumber(value: object): number | undefined {
  return errorNumbers.get(Object.getPrototypeOf(value));
}

const lengthOf = Object.getOwnPropertyDescriptor(Object.getPrototypeOf(Uint8Array.prototype), "length")!.get!;

/** The number of elements of a typed array, or of bytes of a DataView. A property `length` of its own does not count. */
export function viewLength(view: ArrayBufferView): number {
  return view instanceof DataView ? view.byteLength : (lengthOf.call(view) as number);
}

/**
 * Returns the size of an element, which is 1 for a DataView. `number` is the kind of view in messages and in the log.
 */
export function elementBytes(number: number): number {
  return (typedArrays[number] as { BYTES_PER_ELEMENT?: number }).BYTES_PER_ELEMENT ?? 1;
}

/**
 * Makes a typed array or DataView over the buffer. The caller must handle invalid lengths, for which the constructor
 * throws a RangeError.
 */
export function makeView(number: number, buffer: ArrayBuffer, byteOffset: number, length: number): ArrayBufferView {
  return new typedArrays[number]!(buffer, byteOffset, length);
}

/** True when the array has exactly its indexes as own keys: no holes, no extra properties. */
export function isDense(array: readonly unknown[], names: readonly string[]): boolean {
  // `names` ends with "length". Integer keys come first and in order, so their count and the last one decide.
  const count = names.length - 1;
  return count === array.length && (count === 0 || names[count - 1] === String(count - 1));
}

/**
 * Sets the length of an array that may be mostly holes. By default the engine reserves 8 bytes for every hole at once,
 * up to 2^25 of them, although the length is only a number that somebody sent. If the array was longer than that once,
 * the engine stores it by its keys from then on.
 */
export function setSparseLength(array: unknown[], length: number): void {
  if (length > array.length + fewHoles) array.length = 0xffffffff;
  array.length = length;
}

const fewHoles = 1000;
