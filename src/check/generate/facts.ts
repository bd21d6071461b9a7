/**
 * Flattens the state of services into *facts*: columns of values, such as `shop/orders.placed[].count`: 1, 2. A column
 * has no order, and the numbers in keys do not belong to its name. So two states in which the same things happened in
 * another order, and got other ids, have the same columns.
 */
import { formatName } from "../../base/service-key.ts";
import { DurablePromise } from "../../async/durable-promise.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { DeferredState, type NodeState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import { allServices } from "../../turn/state/service-table.ts";
import type { SeenValue } from "./values.ts";
import type { AppDefinition } from "../../service/app.ts";
import { compareTexts } from "../../base/first-items.ts";
import { childrenOfObject } from "../../heap/classes/children.ts";

/** The sorted values of each column. */
export type Facts = ReadonlyMap<string, readonly unknown[]>;

/** These symbols stand for MaceKen's own objects. The first shows that a service can answer a caller later. */
export const promiseFact = Symbol("something to answer later");
const timerFact = Symbol("a timer");
const objectFact = Symbol("an object");
const keyFact = Symbol("exists");

/** The limit for the objects that are read of one node. */
const maxObjects = 5_000;

/** The column of the keys of a Map, or of the items of a Set, ends with this suffix. */
export const keysSuffix = ".keys()";

export const withoutNumbers = (text: string): string => text.replaceAll(/\d+/g, "#");

export function formatFact(value: unknown): string {
  if (typeof value === "symbol") return value.description!;
  return typeof value === "string" ? JSON.stringify(value) : String(value);
}

export function factsOf(roots: Iterable<readonly [name: string, value: unknown]>): Map<string, unknown[]> {
  const facts = new Map<string, unknown[]>();
  const add = (column: string, value: unknown): void => {
    facts.getOrInsert(column, []).push(value);
  };
  // The ancestors of the current value are skipped, which ends cycles. So are the other roots, because a service that
  // another one refers to has its own columns.
  const skipped = new Set<unknown>();
  let objects = 0;
  const visit = (column: string, value: unknown): void => {
    if (typeof value === "function" || value === undefined || skipped.has(value)) return;
    // A sentence, such as a line of a log, may quote numbers from anywhere.
    if (typeof value === "string" && value.includes(" ")) return add(column, withoutNumbers(value));
    if (typeof value !== "object" || value === null) return add(column, value);
    const leaf = leafOf(value);
    if (leaf !== undefined) return add(column, leaf);
    if (objects > maxObjects) return;
    objects++;
    skipped.add(value);
    for (const [label, child] of childrenOfObject(value))
      if (label !== ".length" || !Array.isArray(value)) visit(column + columnSuffix(value, label), child);
    skipped.delete(value);
  };
  const all = [...roots];
  for (const [, value] of all) if (typeof value === "object" && value !== null) skipped.add(value);
  for (const [name, value] of all) {
    const isObject = skipped.has(value);
    skipped.delete(value);
    visit(name, value);
    if (isObject) skipped.add(value);
  }
  for (const values of facts.values()) values.sort(compareFacts);
  return facts;
}

function columnSuffix(parent: object, label: string): string {
  if (label.startsWith(".keys(") || label.startsWith(".has(")) return keysSuffix;
  return Array.isArray(parent) ? "[]" : withoutNumbers(label);
}

/** The primitive values inside a value, each with its column. The items of an outermost array keep their order. */
export function leavesOf(name: string, value: unknown): SeenValue[] {
  // The items of an array would share one sorted column, so each gets a property whose name has no digits.
  const root = Array.isArray(value) ? Object.fromEntries(value.map((each, at) => ["_".repeat(at + 1), each])) : value;
  return [...factsOf([[name, root]])].flatMap(([where, values]) => values.map((each) => ({ where, value: each })));
}

function leafOf(value: object): unknown {
  if (value instanceof DeferredState || value instanceof ReplyState || value instanceof DurablePromise)
    return promiseFact;
  if (value instanceof TimerState) return timerFact;
  if (value instanceof Date) return value.getTime();
  return refAddress(value) !== undefined || ArrayBuffer.isView(value) || value instanceof Error
    ? objectFact
    : undefined;
}

function compareFacts(a: unknown, b: unknown): number {
  if (typeof a === "number" && typeof b === "number") return a - b;
  return compareTexts(formatFact(a), formatFact(b));
}

export function isSameColumn(one: readonly unknown[] = [], other: readonly unknown[] = []): boolean {
  return one.length === other.length && one.every((value, at) => Object.is(value, other[at]));
}

export function differingColumns(one: Facts, other: Facts): string[] {
  return [...new Set([...one.keys(), ...other.keys()])].filter(
    (column) => !isSameColumn(one.get(column), other.get(column)),
  );
}

/** The services of a node by their column. A key of a kind is also a fact by itself, because `creates` keeps one that has no fields. */
export function* rootsOf(
  node: string,
  state: NodeState,
  { kinds }: AppDefinition,
): Iterable<readonly [string, unknown]> {
  for (const [name, service] of allServices(state)) {
    const column = `${node}/${withoutNumbers(formatName(name))}`;
    if (kinds.keyOf(name) !== undefined) yield [column, keyFact];
    yield [column, service];
  }
}
