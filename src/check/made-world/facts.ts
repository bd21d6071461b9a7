/**
 * Flattens the state of services into columns of values, such as `shop/orders.placed[].count`: 1, 2. A column has no
 * order, and the numbers in keys are no part of its name. So two states in which the same things happened in another
 * order, and got other ids, have the same columns.
 */
import { DurablePromise } from "../../async/durable-promise.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { childrenOfObject } from "../../heap/heap.ts";
import { DeferredState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import { allServices } from "../../turn/state/service-table.ts";
import type { Workbench } from "./workbench.ts";

/** By column, its values, sorted. */
export type Facts = ReadonlyMap<string, readonly unknown[]>;

/** Stand for MaceKen's own objects. The first says that the service can answer a caller later. */
export const promiseFact = Symbol("something to answer later");
const timerFact = Symbol("a timer");
const objectFact = Symbol("an object");

/** Of one node. */
const mostObjects = 5_000;

export const withoutNumbers = (text: string): string => text.replaceAll(/\d+/g, "#");

export function factInWords(value: unknown): string {
  return typeof value === "symbol"
    ? value.description!
    : typeof value === "string"
      ? JSON.stringify(value)
      : String(value);
}

export function factsOf(roots: Iterable<readonly [name: string, value: unknown]>): Map<string, unknown[]> {
  const facts = new Map<string, unknown[]>();
  const add = (column: string, value: unknown): void =>
    void (facts.get(column)?.push(value) ?? facts.set(column, [value]));
  const above = new Set<unknown>();
  let objects = 0;
  const visit = (column: string, value: unknown): void => {
    if (typeof value === "function" || value === undefined || above.has(value)) return;
    // A sentence, such as a line of a log, may quote numbers from anywhere.
    if (typeof value === "string" && value.includes(" ")) return add(column, withoutNumbers(value));
    if (typeof value !== "object" || value === null) return add(column, value);
    const leaf = leafOf(value);
    if (leaf !== undefined) return add(column, leaf);
    if (objects++ > mostObjects) return;
    above.add(value);
    for (const [label, child] of childrenOfObject(value)) {
      if (label === ".length" && Array.isArray(value)) continue;
      const isKey = /^\.(?:keys|has)\(/.test(label);
      const part = isKey ? ".keys()" : Array.isArray(value) ? "[]" : withoutNumbers(label);
      visit(column + part, child);
    }
    above.delete(value);
  };
  const all = [...roots];
  // A service that another one refers to has its own columns.
  for (const [, value] of all) if (typeof value === "object" && value !== null) above.add(value);
  for (const [name, value] of all) {
    const isService = above.delete(value);
    visit(name, value);
    if (isService) above.add(value);
  }
  for (const values of facts.values()) values.sort(inOrder);
  return facts;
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

function inOrder(a: unknown, b: unknown): number {
  if (typeof a === "number" && typeof b === "number") return a - b;
  const [one, other] = [factInWords(a), factInWords(b)];
  return one < other ? -1 : one > other ? 1 : 0;
}

export function isSameColumn(one: readonly unknown[] = [], other: readonly unknown[] = []): boolean {
  return one.length === other.length && one.every((value, at) => Object.is(value, other[at]));
}

export function differingColumns(one: Facts, other: Facts): string[] {
  return [...new Set([...one.keys(), ...other.keys()])].filter(
    (column) => !isSameColumn(one.get(column), other.get(column)),
  );
}

/** Remembers the facts of the states of single nodes. */
export class StateFacts {
  readonly #bench: Workbench;
  readonly #ofNodes = new Map<string, Facts>();
  readonly #ofWorlds = new Map<string, Facts>();

  constructor(bench: Workbench) {
    this.#bench = bench;
  }

  of(state: Int32Array): Facts {
    const key = state.subarray(0, this.#bench.model.nodes.length).join();
    let facts = this.#ofWorlds.get(key);
    if (facts !== undefined) return facts;
    facts = new Map(
      this.#bench.nodeStates(state).flatMap(({ name, number, state: node }) => {
        const known =
          this.#ofNodes.get(`${name} ${number}`) ??
          factsOf(Array.from(allServices(node), ([service, object]) => [`${name}/${withoutNumbers(service)}`, object]));
        this.#ofNodes.set(`${name} ${number}`, known);
        return [...known];
      }),
    );
    this.#ofWorlds.set(key, facts);
    return facts;
  }
}
