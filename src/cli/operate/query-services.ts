/**
 * The variable `services` of `maceken query` for a node with *sleepers*: keyed services that were moved from the heap
 * into sorted files on disk. It is a Map that reads them from these files whenever it is asked.
 */
import { copyOfSleeper, sleeperNamed, sleepersAfter, type SleeperSource } from "../../observe/state/sleeper-copies.ts";
import { countSleepers } from "../../turn/keys/sleeper-work.ts";
import type { Sleeper } from "../../turn/sorted/sleeper-format.ts";
import { allServices } from "../../turn/state/service-table.ts";

/** Called now and then while the keys are read, and with the total at the end. */
type OnProgress = (count: number, total: number) => void;

const keysPerProgress = 256;

/** The services of all parts. The awake ones come first. */
export function servicesOfParts(parts: readonly SleeperSource[], onProgress: OnProgress): Map<string, object> {
  const hasSleepers = parts.some(({ state }) => countSleepers(state) > 0);
  const services = hasSleepers ? new ServicesWithSleepers(parts, onProgress) : new Map<string, object>();
  for (const { state } of parts) for (const [name, service] of allServices(state)) services.set(name, service);
  return services;
}

/** Each read of a sleeping key makes a new copy, which is garbage as soon as the expression lets go of it. */
class ServicesWithSleepers extends Map<string, object> {
  readonly #parts: readonly SleeperSource[];
  readonly #onProgress: OnProgress;
  readonly #sleeperCount: number;

  constructor(parts: readonly SleeperSource[], onProgress: OnProgress) {
    super();
    this.#parts = parts;
    this.#onProgress = onProgress;
    this.#sleeperCount = parts.reduce((sum, { state }) => sum + countSleepers(state), 0);
  }

  override get size(): number {
    return super.size + this.#sleeperCount;
  }

  override has(name: string): boolean {
    return super.has(name) || this.#find(name) !== undefined;
  }

  override get(name: string): object | undefined {
    if (super.has(name)) return super.get(name);
    const found = this.#find(name);
    return found && copyOfSleeper(...found).service;
  }

  #find(name: unknown): [SleeperSource, Sleeper] | undefined {
    if (typeof name !== "string") return undefined;
    for (const part of this.#parts) {
      const sleeper = sleeperNamed(part, name);
      if (sleeper !== undefined) return [part, sleeper];
    }
    return undefined;
  }

  *#sleepers(): Generator<[SleeperSource, Sleeper], undefined> {
    let count = 0;
    try {
      for (const part of this.#parts)
        for (const sleeper of sleepersAfter(part)) {
          count++;
          if (count % keysPerProgress === 0) this.#onProgress(count, this.#sleeperCount);
          yield [part, sleeper];
        }
    } finally {
      this.#onProgress(this.#sleeperCount, this.#sleeperCount);
    }
  }

  override *keys(): MapIterator<string> {
    yield* super.keys();
    for (const [, { name }] of this.#sleepers()) yield name;
  }

  override *entries(): MapIterator<[string, object]> {
    yield* super.entries();
    for (const [part, sleeper] of this.#sleepers()) yield [sleeper.name, copyOfSleeper(part, sleeper).service];
  }

  override *values(): MapIterator<object> {
    for (const [, service] of this.entries()) yield service;
  }

  override [Symbol.iterator](): MapIterator<[string, object]> {
    return this.entries();
  }

  override forEach(visit: (service: object, name: string, all: Map<string, object>) => void, self?: unknown): void {
    for (const [name, service] of this.entries()) visit.call(self, service, name, this);
  }
}
