/**
 * Watches how much of the heap is in permanent use, and has requests refused before it is full. Otherwise growing
 * state, or waiting work, would end the process and each start after it. Counts only what is left after a full garbage
 * collection, so garbage never causes a refusal. Frees nothing itself.
 */
import { performance } from "node:perf_hooks";
import { clearInterval, clearTimeout, setInterval, setTimeout } from "../../base/timers-node.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { memoryLimits, type MemoryLimits } from "../process/memory-limits.ts";

const lookEveryMs = 200;
/**
 * In a node that accepts no requests, nothing causes the engine to collect garbage. So it is asked to, for at most a
 * hundredth of the time.
 */
const collectAfterMs = 5_000;
const pauseFactor = 100;
const mebibyte = 1024 * 1024;

export class MemoryWatch {
  /** The reason why there is no memory for more requests; undefined while there is enough. */
  #lack: string | undefined;
  readonly #onChange: (lack: string | undefined) => void;
  readonly #onNote: (note: Note) => void;
  readonly #limits: MemoryLimits;
  readonly #heap = process.getBuiltinModule("node:v8");
  readonly #looking: NodeJS.Timeout;
  #observer: { disconnect(): void } | undefined;
  #collecting: NodeJS.Timeout | undefined;

  constructor(
    onChange: (lack: string | undefined) => void,
    onNote: (note: Note) => void,
    limits: MemoryLimits = memoryLimits(),
  ) {
    this.#onChange = onChange;
    this.#onNote = onNote;
    this.#limits = limits;
    this.#looking = setInterval(() => this.#look(), lookEveryMs).unref();
  }

  /** Observes garbage collections only while much memory is in use, garbage or not. */
  #look(): void {
    const isNear = this.#usedBytes > this.#limits.fullBytes * 0.7;
    if (isNear && this.#observer === undefined) this.#observe();
    else if (!isNear && this.#lack === undefined) this.#stopObserving();
  }

  get #usedBytes(): number {
    return this.#heap.getHeapStatistics().used_heap_size;
  }

  #observe(): void {
    const { PerformanceObserver, constants } = process.getBuiltinModule("node:perf_hooks");
    const observer = new PerformanceObserver((list) => {
      const collections = list.getEntries() as unknown as readonly { readonly detail: { readonly kind: number } }[];
      if (collections.some(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR)) this.#collected();
    });
    observer.observe({ entryTypes: ["gc"] });
    this.#observer = observer;
  }

  #stopObserving(): void {
    this.#observer?.disconnect();
    this.#observer = undefined;
  }

  #collected(): void {
    const { fullBytes, heapBytes } = this.#limits;
    const used = this.#usedBytes;
    if (used >= fullBytes && this.#lack === undefined) {
      this.#lack = `${Math.round(used / mebibyte)} of ${Math.round(heapBytes / mebibyte)} MiB of memory are in use, by the state and by waiting work`;
      this.#onChange(this.#lack);
      this.#collectLater(collectAfterMs);
      this.#onNote({
        level: "error",
        code: "MK_HELD_BACK",
        message: `requests are refused (503): ${this.#lack}; start the node with a larger --max-old-space-size`,
      });
    } else if (this.#lack !== undefined && used < fullBytes * 0.9) {
      this.#lack = undefined;
      clearTimeout(this.#collecting);
      this.#onChange(undefined);
      this.#onNote({ level: "info", message: "there is enough memory again; requests are accepted" });
    }
  }

  #collectLater(afterMs: number): void {
    this.#collecting = setTimeout(() => {
      const begun = performance.now();
      collectGarbage();
      this.#collectLater(Math.max(collectAfterMs, (performance.now() - begun) * pauseFactor));
    }, afterMs).unref();
  }

  stop(): void {
    clearInterval(this.#looking);
    clearTimeout(this.#collecting);
    this.#stopObserving();
  }
}

/** The engine's own function for garbage collection, which it provides only with a flag. */
let collect: (() => void) | undefined;

/** Collects all garbage now, so that the engine does not do it at a worse moment. */
export function collectGarbage(): void {
  if (collect === undefined) {
    process.getBuiltinModule("node:v8").setFlagsFromString("--expose-gc");
    collect = process.getBuiltinModule("node:vm").runInNewContext("gc") as () => void;
  }
  collect();
}
