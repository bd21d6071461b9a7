/** Copies values of the program for a history, as JSON data of a bounded size and without their secrets. */
import { DurablePromise } from "../../async/durable-promise.ts";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { takeFirst } from "../../base/first-items.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { shownAs } from "../../codec/value-codec.ts";
import { classOfInstance } from "../../heap/classes/class-registry.ts";
import { Service } from "../../service/service.ts";

export const hiddenText = "[hidden]";

/** Says whether the value under this name is kept out of a history. `path` leads to it, and ends with the name. */
export type Hides = (name: string, path: string) => boolean;

/** No more than this many members of an object are ever looked at. */
export const maxMembers = 1_000;
const maxValueBytes = 1_024;
const maxDepth = 32;
/** A search looks at about this many members of a value, so a turn does not pay for the size of the state. */
const maxSearched = 4_000;
const plainText = /^[ !#-[\]-~]*$/;
const maxBigint = 10n ** 1_000n;

/** The first members of an object. `names` is undefined if they only have positions. */
export interface Members {
  readonly names: readonly unknown[] | undefined;
  readonly values: readonly unknown[];
}

/** Listing the names of an object costs as much as it has, so those of a large one are remembered, the first one last. */
const namesOfLarge = new WeakMap<object, string[]>();
/** By prototype: what MaceKen's own objects are shown as, such as `[Event]`. */
const labels = new Map<unknown, string>();

/** Returns one member more than `maxMembers` if there are more, and a text for an object that is shown as a whole. */
export function firstMembers(object: object): Members | string {
  if (Array.isArray(object)) return { names: undefined, values: takeFirst(object, maxMembers + 1) };
  const prototype: unknown = Object.getPrototypeOf(object);
  if (prototype === Object.prototype) return fieldsIn(object);
  const label = labels.get(prototype);
  if (label !== undefined) return label;
  if (object instanceof Service) return "[Service]";
  const address = refAddress(object);
  if (address !== undefined) return address;
  const shown = shownAs(object);
  if (shown !== undefined)
    return typeof shown.encoded === "object" ? { names: ["encoded"], values: [shown.encoded] } : String(shown.encoded);
  if (object instanceof Map)
    return { names: takeFirst(object.keys(), maxMembers + 1), values: takeFirst(object.values(), maxMembers + 1) };
  if (object instanceof Set || (ArrayBuffer.isView(object) && !(object instanceof DataView)))
    return { names: undefined, values: takeFirst(object as Iterable<unknown>, maxMembers + 1) };
  if (object instanceof ArrayBuffer || object instanceof DataView) return `[${object.byteLength} bytes]`;
  if (object instanceof Date) return object.toJSON() ?? "Invalid Date";
  if (object instanceof RegExp) return String(object);
  if (object instanceof Error) return errorInHistory(object);
  if (object instanceof DurablePromise) return "[Promise]";
  const name = classOfInstance(object)?.compiledName;
  if (name?.startsWith("maceken#") !== true) return fieldsIn(object);
  labels.set(prototype, `[${name.replace(/^maceken#|State$/g, "")}]`);
  return labels.get(prototype)!;
}

/** The stored fields of an object, including the private ones. */
export function fieldsIn(object: object): Members {
  const record = classOfInstance(object);
  let names = firstNames(object);
  if (record !== undefined && record.omitted.size > 0) names = names.filter((name) => !record.omitted.has(name));
  const values = names.map((name) => (object as Record<string, unknown>)[name]);
  for (const { info } of record?.withPrivates ?? []) {
    const privates = info!.privates!;
    if (!privates.has(object)) continue;
    names = [...names, ...(privates.labels ?? privates.names)];
    values.push(...privates.get(object));
  }
  return { names, values };
}

/** Lists the names again only when deletions have used up those that it has remembered. */
function firstNames(object: object): readonly string[] {
  const known = namesOfLarge.get(object);
  const first: string[] = [];
  while (known !== undefined && known.length > 0 && first.length <= maxMembers) {
    const name = known.pop()!;
    if (Object.hasOwn(object, name)) first.push(name);
  }
  known?.push(...first.toReversed());
  if (first.length > maxMembers) return first;
  const names = Object.keys(object);
  if (names.length <= maxMembers) return names;
  namesOfLarge.set(object, names.toReversed());
  return names.slice(0, maxMembers + 1);
}

export function errorInHistory(error: unknown): string {
  return error instanceof MaceKenError ? String(error) : messageOf(error);
}

/** The text must have no lone surrogates, as is the case for JSON. */
export function utf8Length(text: string): number {
  let bytes = text.length;
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    if (unit >= 0x80) bytes += unit < 0x800 || (unit >= 0xd800 && unit < 0xe000) ? 1 : 2;
  }
  return bytes;
}

function jsonBytesOf(text: string): number {
  return plainText.test(text) ? text.length + 2 : utf8Length(JSON.stringify(text));
}

/** The beginning of a value, whose JSON has at most 1 KiB. Its methods return undefined for what does not fit. */
export class BoundedCopy {
  readonly value: unknown;
  isCut = false;
  /** The values that were left out, before the cut. */
  readonly hidden: unknown[] = [];
  readonly #hides: Hides;
  readonly #parameters: readonly string[] | undefined;
  readonly #ancestors: object[] = [];
  #roomBytes = maxValueBytes;

  /** `path` leads to the value. With `parameters`, the value is a list of arguments, the first of which have these names. */
  constructor(value: unknown, hides: Hides, path = "", parameters?: readonly string[]) {
    this.#hides = hides;
    this.#parameters = parameters;
    try {
      this.value = this.#copy(value, path);
    } catch {
      // An answer that nobody awaits is never validated, so it may have a getter that throws.
      this.value = "[unreadable]";
    }
  }

  #take(bytes: number): boolean {
    this.isCut ||= bytes > this.#roomBytes;
    this.#roomBytes -= bytes;
    return !this.isCut;
  }

  #copy(value: unknown, path: string): unknown {
    if (typeof value === "string") return this.#copyText(value);
    if (value === null || value === undefined) return this.#take(4) ? null : undefined;
    if (typeof value === "object") return this.#copyObject(value, path);
    if (typeof value === "function") return this.#copyText("[Function]");
    if (typeof value === "bigint" && (value > maxBigint || -value > maxBigint)) return this.#cutText("");
    if (typeof value !== "boolean" && !Number.isFinite(value)) return this.#copyText(String(value));
    return this.#take(String(value).length) ? value : undefined;
  }

  #copyText(text: string): string | undefined {
    const bytes = text.length > this.#roomBytes ? Infinity : jsonBytesOf(text);
    if (bytes > this.#roomBytes) return this.#cutText(text);
    this.#roomBytes -= bytes;
    return text;
  }

  #cutText(text: string): string | undefined {
    this.isCut = true;
    for (let length = this.#roomBytes - 5; length > 0; length = Math.floor(length * 0.8)) {
      const cut = `${text.slice(0, length).replace(/[\ud800-\udbff]$/, "")}…`;
      if (jsonBytesOf(cut) <= this.#roomBytes) return cut;
    }
    return undefined;
  }

  #copyObject(object: object, path: string): unknown {
    const members = this.#ancestors.includes(object) ? "[circular]" : firstMembers(object);
    if (typeof members === "string") return this.#copyText(members);
    if (this.#ancestors.length === maxDepth) return this.#cutText("");
    if (!this.#take(2)) return undefined;
    this.#ancestors.push(object);
    const copy = this.#copyMembers(members, path);
    this.#ancestors.pop();
    return copy;
  }

  /** A Map with other keys than texts becomes a list of pairs. */
  #copyMembers({ names, values }: Members, path: string): unknown {
    if (names === undefined) return this.#copyList(values, path);
    const pairs = (): unknown[] => names.map((name, at) => [name, values[at]]);
    if (!names.every((name) => typeof name === "string")) return this.#copyList(pairs(), path);
    const copy: Record<string, unknown> = names.includes("__proto__") ? Object.create(null) : {};
    for (let at = 0; at < names.length && this.#take(jsonBytesOf(names[at]!) + 2); at++)
      if (values[at] !== undefined) copy[names[at]!] = this.#copyMember(names[at]!, values[at], path);
    return copy;
  }

  #copyList(values: readonly unknown[], path: string): unknown[] {
    const list: unknown[] = [];
    const parameters = this.#ancestors.length === 1 ? this.#parameters : undefined;
    for (let at = 0; at < values.length && this.#take(at === 0 ? 0 : 1); at++) {
      const name = parameters ? nameOfArgument(parameters, at) : nameInList(values, at, path, this.#hides);
      const copy = this.#copyMember(name, values[at], path);
      if (copy !== undefined) list.push(copy);
    }
    return list;
  }

  #copyMember(name: string, value: unknown, parentPath: string): unknown {
    const path = `${parentPath}.${name}`;
    if (value === undefined || !this.#hides(name, path)) return this.#copy(value, path);
    this.hidden.push(value);
    return this.#copyText(hiddenText);
  }
}

/** The second of a pair, such as a header, has the first as its name. */
function nameInList(values: readonly unknown[], at: number, path: string, hides: Hides): string {
  const [first] = values;
  const isNamed = at === 1 && values.length === 2 && typeof first === "string";
  return isNamed && hides(first, `${path}.${first}`) ? first : String(at);
}

function nameOfArgument(parameters: readonly string[], at: number): string {
  const name = parameters[Math.min(at, parameters.length - 1)];
  return (name?.startsWith("...") ? name.slice("...".length) : parameters[at]) || String(at);
}

/** False if neither a copy nor a search would find a hidden member. It copies nothing, and gives up on a large value. */
export function mayHaveHidden(root: unknown, hides: Hides, rootPath: string, parameters?: readonly string[]): boolean {
  let left = maxMembers;
  const walk = (value: unknown, path: string, depth: number): boolean => {
    const members = typeof value === "object" && value !== null ? firstMembers(value) : undefined;
    if (typeof members !== "object") return false;
    const { names, values } = members;
    left -= values.length;
    if (left < 0 || depth === maxDepth) return true;
    return values.some((member, at) => {
      const argument = depth === 0 && parameters ? nameOfArgument(parameters, at) : undefined;
      const name = names === undefined ? (argument ?? nameInList(values, at, path, hides)) : names[at];
      return typeof name !== "string" || hides(name, `${path}.${name}`) || walk(member, `${path}.${name}`, depth + 1);
    });
  };
  try {
    return walk(root, rootPath, 0);
  } catch {
    return true; // As in a copy, a getter may throw.
  }
}

type Found = Record<"hidden" | "leaves", unknown[]>;

/**
 * Finds the hidden members of a value and its other primitives, also beyond the cut of its copy. Sibling objects share the effort, and the
 * members of long lists come last, so that a large object does not crowd out the others.
 */
export function searchValue(root: unknown, hides: Hides, rootPath = "", parameters?: readonly string[]): Found {
  const found: { value: unknown; isHidden: boolean; rank: number }[] = [];
  /** Returns how many members it has looked at. */
  const search = (value: unknown, path: string, depth: number, share: number, rank: number): number => {
    const members = typeof value === "object" && value !== null ? firstMembers(value) : undefined;
    if (typeof members !== "object" && typeof value !== "symbol")
      found.push({ value: members ?? value, isHidden: false, rank });
    if (typeof members !== "object" || share <= 0 || depth === maxDepth) return 0;
    const { names, values } = members;
    let used = values.length;
    let objectsLeft = values.filter((each) => typeof each === "object").length;
    const innerRank = rank * (names === undefined ? values.length : objectsLeft + 1);
    for (const [at, member] of values.entries()) {
      const key = depth === 0 && parameters ? nameOfArgument(parameters, at) : names?.[at];
      const name = typeof key === "string" ? key : nameInList(values, at, path, hides);
      const memberShare = typeof member === "object" ? (share - used) / objectsLeft-- : 0;
      if (member !== undefined && hides(name, `${path}.${name}`))
        found.push({ value: member, isHidden: true, rank: innerRank });
      else used += search(member, `${path}.${name}`, depth + 1, memberShare, innerRank);
    }
    return used;
  };
  try {
    search(root, rootPath, 0, maxSearched, 1);
  } catch {
    // As in a copy, a getter may throw.
  }
  const result: Found = { hidden: [], leaves: [] };
  for (const { value, isHidden } of found.sort((a, b) => a.rank - b.rank))
    result[isHidden ? "hidden" : "leaves"].push(value);
  return result;
}
