/**
 * Removes what retention.ts finds superfluous, now and then. It works beside the writer: neither a long list nor a store that refuses to delete
 * keeps turns from being archived.
 */
import { messageOf } from "../base/error.ts";
import { delay } from "../base/timers-node.ts";
import type { ObjectStore } from "./object-store.ts";
import { type Superfluous, superfluousObjects } from "./retention.ts";

export interface Cleaned {
  /** Why something that is too old is still there; null if nothing is. */
  readonly trouble: string | null;
  /** The store keeps old versions of what was removed. */
  readonly isOnlyHidden: boolean;
}

export interface CleanerPorts {
  readonly name: string;
  readonly store: ObjectStore;
  readonly keepMs: number | undefined;
  nowMs(): number;
  onCleaned?(cleaned: Cleaned): void;
}

const removedAtOnce = 16;
/** So often within `keepMs` the archive is looked through for what is too old. */
const cleanedInKeep = 8;
const afterTroubleMs = 3_600_000;
const stepMs = 1_000;

export class Cleaner {
  readonly #ports: CleanerPorts;
  #atMs = 0;
  #running: Promise<void> | undefined;
  #isOnlyHidden = false;

  constructor(ports: CleanerPorts) {
    this.#ports = ports;
  }

  /** Begins if it is time, and waits for a second at most. True if it is still at work. */
  async step(): Promise<boolean> {
    const { keepMs, nowMs, onCleaned } = this.#ports;
    if (keepMs === undefined || (this.#running === undefined && nowMs() < this.#atMs)) return false;
    this.#running ??= this.#clean(keepMs)
      .catch(messageOf)
      .then((trouble) => {
        this.#running = undefined;
        this.#atMs = nowMs() + Math.min(keepMs / cleanedInKeep, trouble === null ? Infinity : afterTroubleMs);
        onCleaned?.({ trouble, isOnlyHidden: this.#isOnlyHidden });
      });
    await Promise.race([this.#running, delay(stepMs)]);
    return this.#running !== undefined;
  }

  /** Returns the first refusal. A store may lock objects for longer than `keepMs`, so those of twice the age are tried next. */
  async #clean(keepMs: number): Promise<string | null> {
    const { name, store, nowMs } = this.#ports;
    let refusal: string | null = null;
    for (let ageMs = keepMs; ageMs < nowMs(); ageMs *= 2) {
      const superfluous = await superfluousObjects(store, name, nowMs() - ageMs);
      try {
        await this.#remove(superfluous);
        break;
      } catch (error) {
        refusal ??= messageOf((error as Error).cause ?? error);
      }
    }
    return refusal;
  }

  async #remove(all: readonly Superfluous[]): Promise<void> {
    const { store } = this.#ports;
    const kindOf = ({ name }: Superfluous): string => name.slice(0, name.indexOf("-"));
    for (let at = 0; at < all.length; ) {
      // One kind at a time: a snapshot that cannot be removed keeps its parts and its log.
      const next = all.slice(at, at + removedAtOnce);
      const other = next.findIndex((each) => kindOf(each) !== kindOf(next[0]!));
      const some = other < 0 ? next : next.slice(0, other);
      const results = await Promise.all(some.map(({ folder, name }) => store.remove(folder, name)));
      this.#isOnlyHidden ||= results.includes("hidden");
      for (const folder of new Set(some.map((each) => each.folder))) await store.tidy(folder);
      at += some.length;
    }
  }
}
