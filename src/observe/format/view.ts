/**
 * A bounded, JSON-safe view of a value in the heap, which `inspect` sends over the control socket and prints. It
 * shows private fields, and refers to shared objects and cycles by path. Of the program's code, it runs only the
 * `encode` functions of values, and no getters or toString. It is not an encoding: the value cannot be restored from
 * it.
 */
import { bigintText } from "../../base/visible-text.ts";
import { builtInOf, typedArrays, viewLength } from "../../codec/built-in.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { shownAs } from "../../codec/value-codec.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { fieldText } from "./field-text.ts";

/** Strings, booleans, null and the finite numbers but -0 stand for themselves; everything else has its kind in `$`. */
export type View =
  | string
  | number
  | boolean
  | null
  | { readonly $: "undefined" }
  | {
      readonly $: "number" | "bigint" | "date" | "regexp" | "ref" | "function" | "symbol" | "words";
      readonly value: string;
    }
  | { readonly $: "string"; readonly value: string; readonly more: number }
  | { readonly $: "bytes"; readonly type: string; readonly length: number; readonly hex: string }
  /** An object shown elsewhere in this view, with its path there. `cycle` is true if that object contains this reference. */
  | { readonly $: "seen"; readonly path: string; readonly cycle: boolean }
  | DeepView
  | ContainerView;

/** How many objects a value consists of, and their bytes, if that was measured. */
export interface Sized {
  objects?: number;
  bytes?: number;
}

/** An object below the requested depth: only its kind and size are shown. */
export interface DeepView extends Sized {
  readonly $: "deep";
  readonly what: string;
  readonly size: number;
}

export interface ContainerView extends Sized {
  readonly $: "array" | "object" | "map" | "set" | "error";
  /** The class, for instances. */
  readonly class?: string;
  readonly size: number;
  readonly items?: View[];
  readonly entries?: [View, View][];
  readonly fields?: [string, View][];
  /** How many items, entries or fields are not shown. */
  more?: number;
}

export interface ViewBounds {
  readonly depth: number;
  readonly items: number;
  /** The number of items, entries or fields to skip at the beginning of the outermost value. */
  readonly skip?: number;
  /** True in a running node, which is blocked meanwhile. The named properties of very long arrays are then not searched for. */
  readonly isLive?: boolean;
  /** The length from which an array counts as very long. */
  readonly longList?: number;
  readonly stringUnits: number;
  /** Returns a description for an object that should not be shown with its fields. */
  readonly formatObject?: (object: object) => string | undefined;
  /** At most this many values in the whole view. */
  readonly total: number;
}

export const defaultBounds: ViewBounds = { depth: 4, items: 20, stringUnits: 1000, total: 10_000 };
/** For the arguments of an effect or a message in JSON. */
export const argumentBounds: ViewBounds = { depth: 20, items: 200, stringUnits: 1000, total: 1_000 };
/** The maximum depth of a view, which is built by recursion. */
export const deepest = 500;
const hexBytes = 32;

/**
 * `path` is where the value is, for references within the view. Every container shown is added to `sizes`, so that
 * its size can be filled in later (state/inspect.ts).
 */
export function viewOf(
  value: unknown,
  bounds: ViewBounds = defaultBounds,
  path = "(this)",
  sizes?: Map<object, Sized>,
): View {
  return new Viewer(bounds, sizes).view(value, 0, path);
}

class Viewer {
  readonly #bounds: ViewBounds;
  readonly #seen = new Map<object, string>();
  readonly #open = new Set<object>();
  readonly #sizes: Map<object, Sized> | undefined;
  #left: number;

  constructor(bounds: ViewBounds, sizes: Map<object, Sized> | undefined) {
    this.#bounds = bounds;
    this.#sizes = sizes;
    this.#left = bounds.total;
  }

  view(value: unknown, depth: number, path: string): View {
    this.#left--;
    switch (typeof value) {
      case "string": {
        const max = this.#bounds.stringUnits;
        return value.length <= max ? value : { $: "string", value: value.slice(0, max), more: value.length - max };
      }
      case "number":
        return Number.isFinite(value) && !Object.is(value, -0)
          ? value
          : { $: "number", value: Object.is(value, -0) ? "-0" : String(value) };
      case "boolean":
        return value;
      case "undefined":
        return { $: "undefined" };
      case "bigint":
        return { $: "bigint", value: bigintText(value) };
      case "function":
        return { $: "function", value: value.name };
      case "symbol":
        return { $: "symbol", value: String(value) };
      default:
        return value === null ? null : this.#object(value as object, depth, path);
    }
  }

  #object(object: object, depth: number, path: string): View {
    const address = refAddress(object);
    if (address !== undefined) return { $: "ref", value: address };
    const words = this.#bounds.formatObject?.(object);
    if (words !== undefined) return { $: "words", value: words };
    const known = this.#seen.get(object);
    if (known !== undefined) return { $: "seen", path: known, cycle: this.#open.has(object) };
    const kind = builtInOf(object);
    if (kind === "date") return { $: "date", value: dateText(object as Date) };
    if (kind === "regexp") return { $: "regexp", value: RegExp.prototype.toString.call(object) };
    if (kind === "arrayBuffer")
      return bytesView("ArrayBuffer", new Uint8Array(object as ArrayBuffer), (object as ArrayBuffer).byteLength);
    if (kind === "typedArray") {
      const view = object as ArrayBufferView;
      const name = typedArrays.find((type) => type.prototype === Object.getPrototypeOf(view))?.name ?? "TypedArray";
      return bytesView(name, new Uint8Array(view.buffer, view.byteOffset, view.byteLength), viewLength(view));
    }
    const sizes = containerContents(object, this.#bounds.isLive, this.#bounds.longList);
    if (depth >= Math.min(this.#bounds.depth, deepest) && sizes.size > 0) {
      const deep: DeepView = { $: "deep", what: sizes.class ?? sizes.kind, size: sizes.size };
      this.#sizes?.set(object, deep);
      return deep;
    }
    return this.#container(object, sizes, depth, path);
  }

  #container(object: object, sizes: ContainerContents, depth: number, path: string): View {
    const shown: ContainerView = {
      $: sizes.kind,
      size: sizes.size,
      ...(sizes.class === undefined ? {} : { class: sizes.class }),
    };
    this.#seen.set(object, path);
    this.#sizes?.set(object, shown);
    this.#open.add(object);
    const view = shown as { items?: View[]; entries?: [View, View][]; fields?: [string, View][]; more?: number };
    const skip = depth === 0 ? (this.#bounds.skip ?? 0) : 0;
    let count = 0;
    for (const [key, value] of sizes.each()) {
      if (count - skip >= this.#bounds.items || this.#left <= 0) {
        view.more = sizes.size - count;
        break;
      }
      if (++count <= skip) continue;
      if (typeof key === "object") {
        const at = `${path}[${keyText(key.key)}]`;
        (view.entries ??= []).push([this.view(key.key, depth + 1, `${path}.(key)`), this.view(value, depth + 1, at)]);
      } else if (typeof key === "string")
        (view.fields ??= []).push([key, this.view(value, depth + 1, path + fieldText(key))]);
      else (view.items ??= []).push(this.view(value, depth + 1, `${path}[${key}]`));
    }
    this.#open.delete(object);
    return shown;
  }
}

export interface ContainerContents {
  readonly kind: ContainerView["$"];
  readonly class?: string;
  readonly size: number;
  /** A string for a field, an object with a key for an entry of a Map, a number for an item. */
  each(): Iterable<readonly [string | number | { readonly key: unknown }, unknown]>;
}

export function containerContents(object: object, isLive = false, longList = 10_000): ContainerContents {
  switch (builtInOf(object)) {
    case "array": {
      const array = object as unknown[];
      const extra = isLive && array.length > longList ? [] : Object.keys(array).filter((key) => !isArrayKey(key));
      return { kind: "array", size: array.length + extra.length, each: () => itemsThenFields(array, extra) };
    }
    case "map": {
      const map = object as Map<unknown, unknown>;
      const each = () => Map.prototype.entries.call(map).map(([key, value]) => [{ key }, value] as const);
      return { kind: "map", size: map.size, each };
    }
    case "set": {
      const set = object as Set<unknown>;
      return { kind: "set", size: set.size, each: () => Set.prototype.values.call(set).map((value, i) => [i, value]) };
    }
    default: {
      const name = shownAs(object)?.name ?? classNameOf(object);
      return {
        kind: object instanceof Error ? "error" : "object",
        ...(name === undefined ? {} : { class: name }),
        ...lazyFieldsOf(object),
      };
    }
  }
}

function* itemsThenFields(array: unknown[], extra: readonly string[]): Iterable<[string | number, unknown]> {
  for (let i = 0; i < array.length; i++) yield [i, array[i]];
  for (const key of extra) yield [key, dataOf(array, key)];
}

/**
 * Own data properties, then private fields by the class that declares them. A value that is stored as something else
 * (codec/value-codec.ts) has that as its only field.
 */
export function fieldsOf(object: object): [string, unknown][] {
  const { names, others } = fieldNamesOf(object);
  const fields = names.map((name): [string, unknown] => [name, dataOf(object, name)]);
  return others.length === 0 ? fields : fields.concat(others);
}

/** Like `fieldsOf`, but makes the pairs one at a time. Those of an object with a million keys may not fit into the heap. */
export function lazyFieldsOf(object: object): { readonly size: number; each(): Iterable<[string, unknown]> } {
  const { names, others } = fieldNamesOf(object);
  return {
    size: names.length + others.length,
    *each() {
      for (const name of names) yield [name, dataOf(object, name)];
      yield* others;
    },
  };
}

/** The names of the own properties, and the other fields with their values. */
export function fieldNamesOf(object: object): {
  readonly names: readonly string[];
  readonly others: [string, unknown][];
} {
  const shown = shownAs(object);
  if (shown !== undefined) return { names: [], others: [["encoded", shown.encoded]] };
  const names =
    object instanceof Error
      ? Object.getOwnPropertyNames(object).filter((name) => name !== "stack")
      : Object.keys(object);
  const others: [string, unknown][] = [];
  for (const { info } of classOfInstance(object)?.withPrivates ?? []) {
    const { privates } = info!;
    if (!privates!.has(object)) continue;
    const values = privates!.get(object);
    privates!.names.forEach((name, i) => others.push([name, values[i]]));
  }
  return { names, others };
}

const maxKeyLength = 40;

/** A key of a Map as a path shows it. */
export function keyText(key: unknown): string {
  if (typeof key === "string")
    return JSON.stringify(key.length > maxKeyLength ? `${key.slice(0, maxKeyLength)}…` : key);
  if (typeof key === "object" && key !== null) return `(${classNameOf(key) ?? "object"})`;
  return typeof key === "bigint" ? `${bigintText(key)}n` : String(key);
}

function dataOf(object: object, name: string): unknown {
  const descriptor = Object.getOwnPropertyDescriptor(object, name);
  return descriptor !== undefined && "value" in descriptor ? descriptor.value : undefined;
}

export function classNameOf(object: object): string | undefined {
  const prototype = Object.getPrototypeOf(object) as object | null;
  if (prototype === Object.prototype) return undefined;
  if (prototype === null) return "null prototype";
  const constructor: unknown = Object.getOwnPropertyDescriptor(prototype, "constructor")?.value;
  return typeof constructor === "function" ? constructor.name : "unknown class";
}

/** Whether a key of an array is an index. */
export function isArrayKey(key: string): boolean {
  const number = Number(key);
  return Number.isInteger(number) && number >= 0 && String(number) === key;
}

function dateText(date: Date): string {
  const time = Date.prototype.getTime.call(date);
  return Number.isNaN(time) ? "Invalid Date" : Date.prototype.toISOString.call(date);
}

function bytesView(type: string, bytes: Uint8Array, length: number): View {
  return { $: "bytes", type, length, hex: bytes.subarray(0, hexBytes).toHex() };
}
