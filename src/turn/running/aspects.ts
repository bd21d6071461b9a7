/**
 * Runs aspects: after a handler, in the same turn, each watched value that changed runs its reaction, until nothing
 * changes any more. The number of rounds is limited: an endless chain of reactions is an error of the program.
 */
import { MaceKenError } from "../../base/error.ts";
import { none } from "../../base/short-list.ts";
import type { Heap } from "../../heap/heap.ts";
import { areSame } from "../../heap/objects/shapes.ts";
import { classOfService } from "../../service/service-class.ts";
import { currentTurn } from "../../service/turn-context.ts";
import type { TurnPorts } from "../contract/turn-ports.ts";
import { withoutDirectCalls } from "./call-handler.ts";
import { withoutWrites } from "./dispatch.ts";
import type { WatchedValue } from "../current/entered-keys.ts";
import { isPlainObject } from "../../codec/primitive.ts";

const maxRounds = 100;
const selector = "an aspect's selector";

/** The present values that the aspects of a service watch. */
export function watchedBy(service: object, { warnOfMistake }: TurnPorts): readonly WatchedValue[] {
  const { aspects } = classOfService(service);
  if (aspects === undefined) return none;
  return aspects.map((watch) => {
    const value = withoutDirectCalls(selector, () => watch.select(service));
    return { service, watch, value, before: value, entries: warnOfMistake && entriesOf(value) };
  });
}

/** Runs the reactions of the values that have changed, until none changes any more. */
export function settleAspects(heap: Heap, all: readonly WatchedValue[]): void {
  for (let round = 0; round < maxRounds; round++) {
    let quiet = true;
    for (const each of all) {
      const value = withoutWrites(heap, () => each.watch.select(each.service), selector);
      const isUnchanged = isSame(value, each.value);
      if (each.entries !== undefined) compareEntries(each, value, isUnchanged);
      if (isUnchanged) continue;
      const old = each.value;
      each.value = value;
      quiet = false;
      each.watch.run(each.service, old);
    }
    if (quiet) return;
  }
  throw new MaceKenError("MK_GUARD_WROTE", `aspects still change the values they watch after ${maxRounds} rounds`, {
    remedy: "Make sure that the reactions come to an end: an aspect must not always change the value it watches.",
  });
}

/** Keeps the watched values of the named services between turns. Those of a key last for one turn, and belong to it. */
export class AspectWatcher {
  readonly #heap: Heap;
  #named: readonly WatchedValue[] = none;
  #changed = false;

  constructor(heap: Heap) {
    this.#heap = heap;
  }

  reset(services: Iterable<object>, ports: TurnPorts): void {
    this.#named = [...services].flatMap((service) => watchedBy(service, ports));
  }

  /** `keys`: those that the turn has entered. The heap does not notice the changes of one that the turn has made. */
  run(keys: { readonly watched: readonly WatchedValue[]; readonly newborn: object | undefined }): void {
    const { watched } = keys;
    if (this.#named.length + watched.length === 0) return;
    if (this.#heap.dirtyCount === 0 && keys.newborn === undefined) return;
    const all = watched.length === 0 ? this.#named : [...this.#named, ...watched];
    if (!this.#changed) for (const each of all) each.before = each.value;
    this.#changed = true;
    settleAspects(this.#heap, all);
  }

  committed(): void {
    this.#changed = false;
  }

  undone(): void {
    if (!this.#changed) return;
    this.#changed = false;
    for (const each of this.#named) {
      each.value = each.before;
      each.entries &&= entriesOf(each.value);
    }
  }
}

/** Warns if a watched collection has changed in place, which the aspect does not notice. */
function compareEntries(watched: WatchedValue, value: unknown, isUnchanged: boolean): void {
  const before = watched.entries;
  watched.entries = entriesOf(value);
  if (!isUnchanged || isSame(watched.entries, before)) return;
  const { name, aspects } = classOfService(watched.service);
  (currentTurn() as { readonly ports: TurnPorts } | undefined)?.ports.warnOfMistake?.(
    `aspect ${aspects!.indexOf(watched.watch) + 1} of ${name} watches a collection that was changed in place, as by push, set or add. \`watch\` compares by identity, so the reaction has not run. Watch the length or size, or a copy such as [...list]`,
  );
}

/** The entries of a collection, and of the collections in an array, because a selector returns several values as one. */
function entriesOf(value: unknown): unknown[] {
  if (!Array.isArray(value)) return ownEntriesOf(value);
  return value.flatMap((item) => [item, ...(isPlainObject(item) ? [] : ownEntriesOf(item))]);
}

/** Of a plain object, only the keys count: a program may well watch which object a field refers to. */
function ownEntriesOf(value: unknown): unknown[] {
  if (value instanceof Map) return [...value].flat();
  if (value instanceof Set || Array.isArray(value)) return [...value];
  return isPlainObject(value) ? Object.keys(value) : [];
}

/** A selector returns several values as an array, a new one each time. So arrays are compared by their elements. */
function isSame(value: unknown, before: unknown): boolean {
  if (Object.is(value, before)) return true;
  return Array.isArray(value) && Array.isArray(before) && areSame(value, before);
}
