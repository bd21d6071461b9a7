/**
 * Writes a node's state as text, so that a search can tell whether it has seen the state before. Two states that no
 * program should tell apart have the same text:
 *
 * Objects are numbered in the order in which they are reached. Entries of Maps, Sets and dictionaries are sorted by
 * key, unless the keys are objects. Timers, dead letters and the node's messages to itself are written without their
 * ids.
 *
 * The text is only compared. Turns run on the state itself.
 */
import { DurablePromise } from "../../async/durable-promise.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { shownAs } from "../../codec/value-codec.ts";
import { asRecovered } from "../../heap/classes/encoded-values.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { isTrackingMethod } from "../../heap/changes/tracked-collections.ts";
import { DeadLetter, EffectState, NodeState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import { SuspendedCall } from "../../turn/state/suspended-call.ts";
import { isOpaque } from "./volatile-fields.ts";
import { idOf, shapeIn } from "../../heap/objects/mark.ts";
import { isFixed } from "../../heap/objects/shapes.ts";
import { tablesByKeyName } from "../../sim/world/keys-of-kinds.ts";

/** The form of one object of a state. The text has a placeholder for each child of the object. */
export interface ObjectForm {
  readonly text: string;
  /** The keys of a Map, Set or plain object in the program's order, if that differs from the sorted order. */
  readonly order: string;
  readonly children: readonly object[];
}

/**
 * Replaces names in a text, for worlds whose nodes or clients are interchangeable. The numbers of calls and requests
 * reveal the callee or the caller, so a form with replaced names omits them.
 */
export type Rename = (text: string) => string;

/**
 * Writes the canonical form of a state, without its volatile fields. The text has one line for each object, so that two
 * forms can be compared line by line.
 */
export function canonicalForm(root: object, rename?: Rename): string {
  return new ObjectForms(root, rename).all();
}

export class ObjectForms {
  readonly #rename: Rename | undefined;
  /** The number of each object. The map exists only while a whole state is written. */
  #numbers: Map<object, number> | undefined;
  #queue: object[] = [];
  #order = "";
  readonly #root: object;
  /** The node's own tables whose keys are ids that mean nothing outside of the node. */
  readonly #numbered: ReadonlySet<object>;
  readonly #calls: object | undefined;

  constructor(root: object, rename?: Rename) {
    this.#root = root;
    this.#rename = rename;
    const isNode = root instanceof NodeState;
    this.#calls = isNode ? root.calls : undefined;
    this.#numbered = new Set(isNode ? [root.timers, root.local, root.deferred, root.effects, root.dead] : []);
  }

  all(): string {
    this.#numbers = new Map();
    this.#slot(this.#root);
    let text = "";
    for (let at = 0; at < this.#queue.length; at++) text += `${at} ${this.#describe(this.#queue[at]!)}\n`;
    return text;
  }

  /** `volatiles` lists the volatile fields that belong to the form, with their values. */
  describe(object: object, volatiles: readonly (readonly [name: string, value: unknown])[]): ObjectForm {
    this.#queue = [];
    this.#order = "";
    let text = this.#describe(object);
    for (const [name, value] of volatiles) text += ` volatile ${name}:${this.#slot(value)}`;
    return { text, order: this.#order, children: this.#queue };
  }

  /**
   * Lists the entries of an object for a comparison that ignores their order, and the numbers in MaceKen's own objects.
   */
  loosely(
    object: object,
    volatiles: readonly (readonly [name: string, value: unknown])[],
  ): { readonly parts: readonly string[]; readonly children: readonly object[] } {
    this.#queue = [];
    const prototype: unknown = Object.getPrototypeOf(object);
    let pieces: string[];
    if (object === this.#calls || this.#numbered.has(object) || this.#isIgnoredRows(object)) pieces = [];
    else if (prototype === Array.prototype || prototype === Set.prototype)
      pieces = [...(object as Iterable<unknown>)].flatMap((value) => (value === undefined ? [] : [this.#slot(value)]));
    else if (prototype === Map.prototype)
      pieces = Array.from(
        object as Map<unknown, unknown>,
        ([key, value]) => `${this.#slot(key)}=>${this.#slot(value)}`,
      );
    else if (prototype === Object.prototype || prototype === null)
      pieces = Object.entries(object).flatMap(([key, value]) =>
        isCallNumber(key, value) ? [] : [`${this.#slot(key)}:${this.#slot(value)}`],
      );
    else {
      const { text } = this.describe(object, volatiles);
      pieces = [classOfInstance(object)?.name.startsWith("maceken#") === true ? text.replace(/:[\d.-]+/g, "") : text];
    }
    return { parts: pieces, children: this.#queue };
  }

  /** The text for a value inside an object. A child object is queued, and written as a reference. */
  #slot(value: unknown): string {
    switch (typeof value) {
      case "number":
        return Object.is(value, -0) ? "-0" : String(value);
      case "string":
        return JSON.stringify(this.#rename?.(value) ?? value);
      case "bigint":
        return `${value}n`;
      case "object":
        return value === null ? "null" : this.#object(value);
      default:
        return String(value);
    }
  }

  #object(value: object): string {
    const address = refAddress(value);
    if (address !== undefined) return `ref ${quoted(this.#rename?.(address) ?? address)}`;
    if (this.#numbers === undefined) {
      if (isOpaque(value)) return "opaque";
      this.#queue.push(value);
      return "@";
    }
    return `@${this.#numbers.getOrInsertComputed(value, () => this.#queue.push(value) - 1)}`;
  }

  #describe(given: object): string {
    const object = asRecovered(given);
    const shown = shownAs(object);
    if (shown !== undefined) return `persistent ${shown.name} ${this.#slot(shown.encoded)}`;
    const record = classOfInstance(object);
    const prototype = Object.getPrototypeOf(object) as object | null;
    const isDictionary = prototype === Object.prototype || prototype === null;
    let text = record?.name ?? (prototype as { constructor?: { name?: string } } | null)?.constructor?.name ?? "null";
    if (Object.isFrozen(object)) text += " frozen";
    // This is a fast path: the heap's shape shows that the object has nothing but its elements, so the code below would
    // give the same text.
    const shape = shapeIn(object);
    const isBare = shape !== undefined && idOf(object) > 0 && isFixed(shape);
    if (isBare && shape.kind === "denseArray") {
      const array = object as readonly unknown[];
      for (let at = 0; at < array.length; at++) text += ` ${at}:${this.#slot(array[at])}`;
      return `${text} length:${array.length}`;
    }
    if (isBare && object instanceof Map) return text + this.#map(object);
    if (isBare && object instanceof Set) return text + this.#set(object);
    if (object instanceof Map) return text + this.#map(object) + this.#properties(object, record, false);
    if (object instanceof Set) return text + this.#set(object) + this.#properties(object, record, false);
    if (object instanceof Date) text += ` ${Date.prototype.getTime.call(object)}`;
    else if (object instanceof RegExp) text += ` ${object.source} ${object.flags}`;
    else if (object instanceof ArrayBuffer)
      text += ` ${Array.from(new Uint8Array(object), (byte) => byte.toString(16)).join(" ")}`;
    else if (ArrayBuffer.isView(object))
      text += ` ${this.#slot(object.buffer)} ${object.byteOffset} ${object.byteLength}`;
    for (const { info } of record?.withPrivates ?? []) {
      const { names } = info!.privates!;
      for (const [i, value] of info!.privates!.get(object).entries()) text += ` ${names[i]}:${this.#slot(value)}`;
    }
    return text + this.#properties(object, record, isDictionary);
  }

  #properties(object: object, record: ReturnType<typeof classOfInstance>, isDictionary: boolean): string {
    const keys = ArrayBuffer.isView(object) ? keysOfView(object) : Reflect.ownKeys(object);
    const pieces: string[] = [];
    const shown = (key: string | symbol): string =>
      typeof key === "string" && isDictionary ? (this.#rename?.(key) ?? key) : String(key);
    if (isDictionary && keys.length > 1) {
      const before = keys.map(shown);
      keys.sort((a, b) => (shown(a) < shown(b) ? -1 : 1));
      this.#noteOrder(before.map(quoted), keys.map(shown).map(quoted));
    }
    // A start adds properties to the root, at any moment. A whole text keeps their order, because traces have its digest.
    if (object === this.#root && this.#numbers === undefined && "outline" in object) keys.sort();
    const left = leftOut(object);
    const volatiles = record !== undefined && record.volatiles.size > 0 ? record.volatiles : undefined;
    for (const key of keys) {
      const value = (object as Record<string | symbol, unknown>)[key];
      if (key === left || volatiles?.has(String(key)) === true) continue;
      if (typeof value === "function" && isTrackingMethod(value)) continue;
      if (key === "error" && object instanceof DeadLetter) {
        pieces.push(` error:${this.#slot(object.error.split("\n    at ", 1)[0])}`);
        continue;
      }
      if (this.#rename !== undefined && isCallNumber(key, value)) continue;
      pieces.push(` ${quoted(shown(key))}:${this.#slot(value)}`);
    }
    return pieces.join("");
  }

  #map(map: Map<unknown, unknown>): string {
    if (map === this.#calls) return this.#callTable(map as Map<number, ReplyState>);
    if (this.#numbered.has(map)) return this.#table(map as Map<number | string, unknown>);
    if (this.#isIgnoredRows(map)) return "";
    const entries = [...Map.prototype.entries.call(map)];
    const isSorted = entries.every(([key]) => typeof key !== "object" || key === null || refAddress(key) !== undefined);
    if (!isSorted) return entries.map(([key, value]) => ` ${this.#slot(key)}=>${this.#slot(value)}`).join("");
    const slots = entries.map(([key, value]): [string, unknown] => [this.#slot(key), value]);
    const sorted = slots.toSorted(([a], [b]) => (a < b ? -1 : 1));
    const keyOf = ([key]: [string, unknown]): string => key;
    if (slots.length > 1 && !this.#isByKeyName(map)) this.#noteOrder(slots.map(keyOf), sorted.map(keyOf));
    return sorted.map(([key, value]) => ` ${key}=>${this.#slot(value)}`).join("");
  }

  /**
   * Whether this is the node's table of keyed services, or one of the tables that hold the rows of lists for each key.
   */
  #isByKeyName(table: object): boolean {
    return (
      this.#root instanceof NodeState && this.#root.keyed !== undefined && tablesByKeyName(this.#root).includes(table)
    );
  }

  /**
   * Whether this is a table of list rows in a form with replaced names. Rows are bytes, in which names cannot be
   * replaced. They follow from the state of their keys, so the form omits them.
   */
  #isIgnoredRows(table: object): boolean {
    return this.#rename !== undefined && this.#isByKeyName(table) && table !== (this.#root as NodeState).keyed;
  }

  /** Records the program's order of keys for `ObjectForm.order`, if it is not the sorted order. */
  #noteOrder(keys: readonly string[], sorted: readonly string[]): void {
    if (keys.some((key, at) => key !== sorted[at])) this.#order += ` order ${keys.join(" ")}`;
  }

  /** Writes the calls that wait for answers: by number, or with replaced names by the node that was called. */
  #callTable(map: Map<number, ReplyState>): string {
    const entries: [number, ReplyState][] = [...Map.prototype.entries.call(map)].sort(([a], [b]) => a - b);
    const rename = this.#rename;
    if (rename === undefined) return entries.map(([call, reply]) => ` ${call}=>${this.#slot(reply)}`).join("");
    return entries
      .sort(([, a], [, b]) => rename(a.node).localeCompare(rename(b.node), "en"))
      .map(([, reply]) => ` ${this.#slot(reply)}`)
      .join("");
  }

  /** Writes one of the `#numbered` tables without its ids. */
  #table(map: Map<number | string, unknown>): string {
    return [...Map.prototype.values.call(map)].map((value) => ` ${this.#slot(value)}`).join("");
  }

  #set(set: Set<unknown>): string {
    const values = [...Set.prototype.values.call(set)];
    const slots = values.map((value) => this.#slot(value));
    if (values.some((value) => typeof value === "object" && value !== null && refAddress(value) === undefined))
      return slots.map((slot) => ` ${slot}`).join("");
    const sorted = slots.toSorted();
    this.#noteOrder(slots, sorted);
    return sorted.map((slot) => ` ${slot}`).join("");
  }
}

/** The properties of a typed array or a DataView, without its elements. */
export function keysOfView(view: ArrayBufferView): (string | symbol)[] {
  const shape = shapeIn(view);
  if (shape !== undefined && isFixed(shape)) return [];
  if (view instanceof DataView) return Reflect.ownKeys(view);
  return Reflect.ownKeys(view).filter((key) => typeof key !== "string" || !/^\d+$/.test(key));
}

/** Quotes a key or an address, so that its characters cannot be mistaken for separators. */
function quoted(text: string): string {
  return /[\s:"]/.test(text) ? JSON.stringify(text) : text;
}

/**
 * Whether a property holds the number of a call or request. A field of the program may match too. That is harmless,
 * because the field is then merely not compared.
 */
function isCallNumber(key: string | symbol, value: unknown): boolean {
  return (key === "call" || key === "request") && typeof value === "number";
}

/** Names the property that the form omits because it does not distinguish one object from another. */
function leftOut(object: object): string | undefined {
  if (object instanceof TimerState) return "id";
  if (object instanceof EffectState) return "key";
  if (object instanceof SuspendedCall) return "args";
  if (object instanceof ReplyState || object instanceof DurablePromise) return "at";
  // A stack trace says where the error was thrown, not which error it is.
  return object instanceof Error ? "stack" : undefined;
}
