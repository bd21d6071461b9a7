/**
 * Runs aspects: after a handler, in the same turn, each watched value that changed runs its reaction, until nothing
 * changes any more. The number of rounds is limited: an endless chain of reactions is an error of the program.
 */
import { MaceKenError } from "../../base/error.ts";
import type { Heap } from "../../heap/heap.ts";
import type { Watch } from "../../service/aspect.ts";
import { classOfService } from "../../service/service-class.ts";
import { withoutWrites } from "./dispatch.ts";

const maxRounds = 100;

interface Watched {
  readonly service: object;
  readonly watch: Watch<object>;
  value: unknown;
  /** The value before this turn, put back when the turn is undone. */
  before: unknown;
}

export class AspectWatcher {
  readonly #heap: Heap;
  #watched: Watched[] = [];
  #changed = false;
  /** How many entries of `#watched` belong to named services. The rest belong to a key, and last for one turn. */
  #namedCount = 0;
  /** A service that this turn has made: the heap does not notice its changes. */
  #newborn: object | undefined;

  constructor(heap: Heap) {
    this.#heap = heap;
  }

  reset(services: Iterable<object>): void {
    this.#watched = [];
    for (const service of services) this.#watch(service);
    this.#namedCount = this.#watched.length;
  }

  #watch(service: object): void {
    for (const watch of classOfService(service).aspects ?? []) {
      const value = watch.select(service);
      this.#watched.push({ service, watch, value, before: value });
    }
  }

  /** In a turn of a keyed service, before its code runs: only this service can change. */
  enter(service: object, isNew = false): void {
    if (this.#watched.some((each) => each.service === service)) return;
    if (isNew) this.#newborn = service;
    this.#watch(service);
  }

  run(): void {
    if (this.#watched.length === 0 || (this.#heap.dirtyCount === 0 && this.#newborn === undefined)) return;
    for (const each of this.#watched) each.before = each.value;
    this.#changed = true;
    for (let round = 0; round < maxRounds; round++) {
      let quiet = true;
      for (const each of this.#watched) {
        const value = withoutWrites(this.#heap, () => each.watch.select(each.service), "an aspect's selector");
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

  committed(): void {
    this.#changed = false;
    this.#forget();
  }

  #forget(): void {
    if (this.#watched.length > this.#namedCount) this.#watched.length = this.#namedCount;
    this.#newborn = undefined;
  }

  undone(): void {
    this.#forget();
    if (!this.#changed) return;
    this.#changed = false;
    for (const each of this.#watched) each.value = each.before;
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
