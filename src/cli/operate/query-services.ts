/**
 * The variables of `maceken query` that hold many services: `services`, and one for each kind. They are Maps that read *sleepers*, the
 * keyed services that were moved from the heap into sorted files on disk, whenever they are asked.
 */
import { formatPath } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { storedNamesOf } from "../../observe/format/typed-keys.ts";
import { type KindDefinition, type Kinds, segmentsOfKey } from "../../service/kinds.ts";
import { allServices } from "../../turn/state/service-table.ts";
import type { FoundKey, KeyView } from "../../keys/view/key-view.ts";

/** Called now and then while the keys are read, and with the total at the end. */
type OnProgress = (count: number, total: number) => void;

const keysPerProgress = 256;

/** The services of all parts by their stored names, the awake ones first. `get` and `has` also take a key as commands print it. */
export function servicesOfParts(parts: readonly KernelView[], onProgress: OnProgress): Map<string, object> {
  const views = parts.map(({ keys }) => keys);
  const hasSleepers = views.some((keys) => keys.asleep.count() > 0);
  const services = hasSleepers ? new ServicesWithSleepers(views, onProgress) : new Map<string, object>();
  for (const { state } of parts) for (const [name, service] of allServices(state)) services.set(name, service);
  const kindsOfEach = views.map((keys) => keys.kinds);
  const has = services.has.bind(services);
  const get = services.get.bind(services);
  const storedName = (typed: string): string =>
    typeof typed !== "string" || has(typed)
      ? typed
      : (kindsOfEach.flatMap((kinds) => storedNamesOf(typed, kinds)).find(has) ?? typed);
  // These are no methods of a subclass, because only a plain Map is printed with its entries.
  return Object.defineProperties(services, {
    has: { value: (typed: string) => has(storedName(typed)) },
    get: { value: (typed: string) => get(typed) ?? get(storedName(typed)) },
  });
}

/** An object with a Map for each kind. The earlier names of a renamed kind work too, but are not listed. */
export function kindsOfParts(parts: readonly KernelView[], onProgress: OnProgress): object {
  const all = parts.map(({ keys }) => ({ keys, kinds: keys.kinds }));
  const maps = {};
  for (const { path, names, name, storedAs } of all.flatMap(({ kinds }) => [...kinds.all.values()])) {
    // During a deployment, only some parts may have the kind.
    const sources = all.flatMap((part) => {
      const kind = part.kinds.find(storedAs);
      return kind === undefined ? [] : [{ ...part, kind }];
    });
    const value = new Kind(path, sources, onProgress);
    for (const each of names)
      if (!Object.hasOwn(maps, each)) Object.defineProperty(maps, each, { value, enumerable: each === name });
  }
  return maps;
}

/** A Map whose subclass finds the entries when they are asked for. */
abstract class LazyMap extends Map<string, object> {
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

interface KindInPart {
  readonly keys: KeyView;
  readonly kinds: Kinds;
  readonly kind: KindDefinition;
}

/** The keys of one kind by their paths, without those that are being erased. */
class Kind extends LazyMap {
  /** It is printed where the kind is only a piece of the result. */
  readonly path: string;
  readonly #parts: readonly KindInPart[];
  readonly #onProgress: OnProgress;
  #size: number | undefined;

  constructor(path: string, parts: readonly KindInPart[], onProgress: OnProgress) {
    super();
    this.path = path;
    this.#parts = parts;
    this.#onProgress = onProgress;
  }

  override get size(): number {
    this.#size ??= this.#parts.reduce((sum, part) => sum + countKeys(part), 0);
    return this.#size;
  }

  override has(path: string): boolean {
    return this.get(path) !== undefined;
  }

  override get(path: string): object | undefined {
    if (typeof path !== "string") return undefined;
    for (const { keys, kinds, kind } of this.#parts)
      for (const name of storedNamesOf(path, kinds)) {
        const key = kinds.keyOf(name)?.kind === kind && !keys.isErasing(name) ? keys.read(name) : undefined;
        if (key !== undefined) return key.service;
      }
    return undefined;
  }

  *#found(): Generator<[path: string, key: FoundKey], undefined> {
    let count = 0;
    try {
      for (const { keys, kinds, kind } of this.#parts)
        for (const key of keys.ofKind(kinds, kind)) {
          count++;
          if (count % keysPerProgress === 0 && key.storedBytes > 0) this.#onProgress(count, this.size);
          yield [formatPath(segmentsOfKey(kinds.keyOf(key.name)!)), key];
        }
    } finally {
      this.#onProgress(count, count);
    }
  }

  override *keys(): MapIterator<string> {
    for (const [path] of this.#found()) yield path;
  }

  override *entries(): MapIterator<[string, object]> {
    for (const [path, key] of this.#found()) yield [path, key.readService()];
  }
}

/** It reads no file, unless an erasure is under way. */
function countKeys({ keys, kinds, kind }: KindInPart): number {
  let count = 0;
  if (keys.hasErasures) for (const _ of keys.ofKind(kinds, kind)) count++;
  else for (const [{ name }, { awake, asleep }] of keys.countByKind()) if (name === kind.name) count = awake + asleep;
  return count;
}

/** Each read of a sleeping key makes a new copy, which is garbage as soon as the expression lets go of it. */
class ServicesWithSleepers extends LazyMap {
  readonly #parts: readonly KeyView[];
  readonly #onProgress: OnProgress;
  readonly #sleeperCount: number;

  constructor(parts: readonly KeyView[], onProgress: OnProgress) {
    super();
    this.#parts = parts;
    this.#onProgress = onProgress;
    this.#sleeperCount = parts.reduce((sum, keys) => sum + keys.asleep.count(), 0);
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
    for (const key of this.#sleepers()) yield [key.name, key.readService()];
  }
}
