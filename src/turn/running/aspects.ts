/**
 * Runs aspects: after a handler, in the same turn, each watched value that changed runs its reaction, until nothing
 * changes any more. The number of rounds is limited: an endless chain of reactions is an error of the program.
 */
import { MaceKenError } from "../../base/error.ts";
import { none } from "../../base/short-list.ts";
import type { Heap } from "../../heap/heap.ts";
import { classOfService } from "../../service/service-class.ts";
import { withoutDirectCalls } from "./call-handler.ts";
import { withoutWrites } from "./dispatch.ts";
import type { WatchedValue } from "./entered-keys.ts";

const maxRounds = 100;
const selector = "an aspect's selector";

/** The present values that the aspects of a service watch. */
export function watchedBy(service: object): readonly WatchedValue[] {
  const { aspects } = classOfService(service);
  if (aspects === undefined) return none;
  return aspects.map((watch) => {
    const value = withoutDirectCalls(selector, () => watch.select(service));
    return { service, watch, value, before: value };
  });
}

/** Runs the reactions of the values that have changed, until none changes any more. */
export function settleAspects(heap: Heap, all: readonly WatchedValue[]): void {
  for (let round = 0; round < maxRounds; round++) {
    let quiet = true;
    for (const each of all) {
      const value = withoutWrites(heap, () => each.watch.select(each.service), selector);
      if (isSame(value, each.value)) continue;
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

  reset(services: Iterable<object>): void {
    this.#named = [...services].flatMap(watchedBy);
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
    for (const each of this.#named) each.value = each.before;
  }
}

/** A selector returns several values as an array, a new one each time. So arrays are compared by their elements. */
function isSame(value: unknown, before: unknown): boolean {
  if (Object.is(value, before)) return true;
  return (
    Array.isArray(value) &&
    Array.isArray(before) &&
    value.length === before.length &&
    value.every((item, at) => Object.is(item, before[at]))
  );
}
