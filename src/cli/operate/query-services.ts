/**
 * The variable `services` of `maceken query` for a node with *sleepers*: keyed services that were moved from the heap
 * into sorted files on disk. It is a Map that reads them from these files whenever it is asked.
 */
import type { KernelView } from "../../kernel/kernel-view.ts";
import { allServices } from "../../turn/state/service-table.ts";
import type { FoundKey, KeyView } from "../../turn/view/key-view.ts";

/** Called now and then while the keys are read, and with the total at the end. */
type OnProgress = (count: number, total: number) => void;

const keysPerProgress = 256;

/** The services of all parts. The awake ones come first. */
export function servicesOfParts(parts: readonly KernelView[], onProgress: OnProgress): Map<string, object> {
  const views = parts.map(({ keys }) => keys);
  const hasSleepers = views.some((keys) => keys.count().asleep > 0);
  const services = hasSleepers ? new ServicesWithSleepers(views, onProgress) : new Map<string, object>();
  for (const { state } of parts) for (const [name, service] of allServices(state)) services.set(name, service);
  return services;
}

/** Each read of a sleeping key makes a new copy, which is garbage as soon as the expression lets go of it. */
class ServicesWithSleepers extends Map<string, object> {
  readonly #parts: readonly KeyView[];
  readonly #onProgress: OnProgress;
  readonly #sleeperCount: number;

  constructor(parts: readonly KeyView[], onProgress: OnProgress) {
    super();
    this.#parts = parts;
    this.#onProgress = onProgress;
    this.#sleeperCount = parts.reduce((sum, keys) => sum + keys.count().asleep, 0);
  }

  override get size(): number {
    return super.size + this.#sleeperCount;
  }

  override has(name: string): boolean {
    return super.has(name) || (typeof name === "string" && this.#parts.some((keys) => keys.has(name)));
  }

  override get(name: string): object | undefined {
    if (super.has(name) || typeof name !== "string") return super.get(name);
    for (const keys of this.#parts) {
      const key = keys.read(name);
      if (key !== undefined) return key.service;
    }
    return undefined;
  }

  *#sleepers(): Generator<FoundKey, undefined> {
    let count = 0;
    try {
      for (const keys of this.#parts)
        for (const key of keys.asleep.after("")) {
          count++;
          if (count % keysPerProgress === 0) this.#onProgress(count, this.#sleeperCount);
          yield key;
        }
    } finally {
      this.#onProgress(this.#sleeperCount, this.#sleeperCount);
    }
  }

  override *keys(): MapIterator<string> {
    yield* super.keys();
    for (const { name } of this.#sleepers()) yield name;
  }

  override *entries(): MapIterator<[string, object]> {
    yield* super.entries();
    for (const key of this.#sleepers()) yield [key.name, key.read().service];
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
