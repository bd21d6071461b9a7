/** The fields of a key in the twins' programs, the changes that scripts make to them, and the rows that they give. Imports nothing of MaceKen. */
import type { Change } from "./program.ts";
import { topics } from "./selection-judge.ts";

export interface Box {
  count: number;
  next?: Box;
  /** The turn that has made it. Later turns may not freeze it. */
  turn?: string;
}

export class Data {
  value = 0;
  /** Chooses the text in which selections search. */
  topic = 0;
  /** The unique list is by `label` in odd versions, and by `alias` in even ones. */
  label = "";
  alias = "";
  map = new Map<unknown, Box>([
    [0, { count: 0 }],
    [1, { count: 1 }],
  ]);
  set = new Set<number>([0, 1]);
  array: number[] = [3, 1, 2];
  record: Record<string, number> = { p0: 0, p1: 1 };
  bytes = new Uint8Array(3);
  date = new Date(0);
  rich: unknown = null;
  box: Box = { count: 0 };
  /** Tasks have a volatile index of these. */
  words: number[] = [];
  ballast = "";
  /** The key's row is too large for its list. */
  overflows = false;
  /** The key's upgrade to an even version fails. */
  isBrittle = false;
  /** The key's `restarted()` writes, and its `upgraded()` sends a message. */
  isRestless = false;
  /** The key has called `end()` or `erase()`. */
  isGone = false;
}

/** More than a visit accepts. */
const ballast = "x".repeat(17_000);
const labels = ["x", "y", "z", ""];

const arrayChanges: readonly ((array: number[], n: number) => unknown)[] = [
  (array, n) => array.push(n),
  (array) => array.shift(),
  (array) => array.pop(),
  (array, n) => array.unshift(n),
  (array, n) => array.splice(1, 1, n, n + 1),
  (array) => array.sort(),
  (array) => array.reverse(),
  (array, n) => array.fill(n, 1),
  (array, n) => {
    array[0] = n;
  },
  (array) => {
    array.length = Math.min(1, array.length);
  },
];

const richValues: readonly ((data: Data) => unknown)[] = [
  () => [-0, Number.NaN, undefined, 2n ** 70n],
  () => "\0\ud800é",
  ({ date }) => ({ date, later: new Date(date.getTime() + 1) }),
  ({ box }) => new Map([[box, new Set([box])]]),
  ({ array }) => Object.freeze({ array }),
  ({ map }) => map,
];

export const changes: Readonly<Record<Change, (data: Data, n: number, turn: string) => void>> = {
  set(data, n) {
    data.value = n;
  },
  add(data) {
    data.value++;
  },
  topic(data, n) {
    data.topic = (data.value + n) % topics.length;
  },
  label(data, n) {
    data.label = labels[n % labels.length]!;
  },
  alias(data, n) {
    data.alias = labels[n % labels.length]!;
  },
  swap(data) {
    [data.label, data.alias] = [data.alias, data.label];
  },
  put(data, n) {
    data.map.set(n === 11 ? data.box : n % 4, n < 6 ? { count: n } : data.box);
    data.set.add(n % 5);
  },
  delete({ map, set }, n) {
    const collection = n % 2 === 0 ? map : set;
    if (n >= 10) collection.clear();
    else collection.delete(n % 3);
  },
  array({ array }, n) {
    arrayChanges[n % arrayChanges.length]!(array, n);
  },
  record({ record }, n) {
    if (n < 5) delete record[`p${n % 3}`];
    else record[`p${n % 3}`] = n;
  },
  bytes({ bytes, date }, n) {
    bytes[n % bytes.length]! += n + 1;
    date.setTime(date.getTime() + n);
  },
  rich(data, n) {
    data.rich = richValues[n % richValues.length]!(data);
  },
  box(data, n, turn) {
    if (n < 4 || Object.isFrozen(data.box))
      data.box = n % 2 === 0 ? { count: n, turn } : { count: n, turn, next: data.box };
    else if (n === 4) data.box.next = data.box;
    else data.box.count++;
  },
  freeze({ box }, _, turn) {
    if (box.turn === turn) Object.freeze(box);
  },
  grow(data, n) {
    data.ballast = n < 10 ? ballast : "";
  },
  overflow(data, n) {
    data.overflows = n < 8;
  },
  brittle(data) {
    data.isBrittle = true;
  },
  restless(data) {
    data.isRestless = true;
  },
};

/** What the upgrade of an owner or an item does. */
export function convert(data: Data, from: number, to: number): void {
  data.value += 100 * (to - from);
  data.box = { count: to };
  data.map.set(3, data.box);
}

export const groupOf = (value: number): number => value % 2;
export const orderOf = (value: number): [number, number] => [value % 3, 1_000 - value];

/** Shows all that a program can see of a value, including the order of entries, and which objects are frozen or the same. */
export function show(value: unknown, seen: unknown[] = []): string {
  if (typeof value === "string") return value.length > 100 ? `text(${value.length})` : JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value !== "object" || value === null) return Object.is(value, -0) ? "-0" : String(value);
  if (seen.includes(value)) return `#${seen.indexOf(value)}`;
  seen.push(value);
  const items = (all: Iterable<unknown>): string => Array.from(all, (item) => show(item, seen)).join();
  if (value instanceof Date) return `Date(${value.getTime()})`;
  if (value instanceof Map) return `Map(${items(value)})`;
  if (value instanceof Set) return `Set(${items(value)})`;
  if (value instanceof Uint8Array) return `bytes(${items(value)})`;
  if (Array.isArray(value)) return `[${items(value)}]`;
  const fields = Object.entries(value).map(([name, field]) => `${name}:${show(field, seen)}`);
  return `${Object.isFrozen(value) ? "frozen" : ""}{${fields.join(" ")}}`;
}

/** A deep copy that `show` cannot tell from the original. */
export function clone<T>(value: T, copies = new Map<unknown, any>()): T {
  if (typeof value !== "object" || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  const isFlat = value instanceof Date || value instanceof Uint8Array;
  const copy = Reflect.construct(value.constructor, isFlat ? [value] : []);
  copies.set(value, copy);
  if (isFlat) return copy;
  if (value instanceof Map) for (const [key, item] of value) copy.set(clone(key, copies), clone(item, copies));
  else if (value instanceof Set) for (const item of value) copy.add(clone(item, copies));
  else for (const [name, field] of Object.entries(value)) copy[name] = clone(field, copies);
  return Object.isFrozen(value) ? Object.freeze(copy) : copy;
}
