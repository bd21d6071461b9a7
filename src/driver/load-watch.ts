/**
 * Watches the heap while a log is loaded, and ends a start that cannot fit with an error, before the engine aborts the
 * process. It gives up only when live data have all but filled the heap and keep growing, so that it refuses no start
 * that could succeed. The heap that the start needs is extrapolated from the share of the log that was read.
 */
import { MaceKenError } from "../base/error.ts";
import type { Note } from "../kernel/contract/kernel-effect.ts";
import type { LoadGauge } from "../kernel/contract/kernel-options.ts";
import {
  criticalShare,
  distanceShare,
  type EngineHeap,
  type HeapLimits,
  HeapPressure,
  inMargin,
} from "./heap-pressure.ts";

const mebibyte = 1024 * 1024;

export interface LoadWatchPorts {
  readonly engine: EngineHeap;
  readonly limits: HeapLimits;
  /** The size of the snapshot and of the records after it. */
  readonly logBytes: number;
  onNote(note: Note): void;
}

/** The size of the heap's pages at a position in the log. */
interface Measurement {
  readonly readBytes: number;
  readonly takenBytes: number;
}

export class LoadWatch implements LoadGauge {
  readonly #ports: LoadWatchPorts;
  readonly #pressure: HeapPressure;
  /** The room that is needed for the next piece of the log, and for reporting the error. */
  readonly #reserveBytes: number;
  /** No process writes a log that needs this much of its own heap (start-size.ts). */
  readonly #unusualBytes: number;
  readonly #programBytes: number;
  #readBytes = 0;
  #collectYoungAtBytes: number;
  #measureAtBytes: number;
  #last: Measurement | undefined;
  /** How much memory a byte of the log has taken between the last two measurements. */
  #recentRate = 0;
  #hasWarned = false;

  constructor(ports: LoadWatchPorts) {
    const { engine, limits } = ports;
    this.#ports = ports;
    this.#pressure = new HeapPressure(engine, limits);
    this.#reserveBytes = Math.max(3 * mebibyte, limits.heapBytes / 128);
    this.#unusualBytes = inMargin(limits, criticalShare + distanceShare);
    this.#programBytes = engine.programBytes();
    this.#collectYoungAtBytes = limits.heapBytes / 2;
    this.#measureAtBytes = this.#unusualBytes;
  }

  /**
   * A full collection moves whole pages of the young generation to the old one, with their garbage. On Node 24 these are
   * up to 64 MiB, which can overflow a heap that has room for the state. So a large load keeps the young generation small.
   */
  loading(readBytes: number): void {
    const { engine, limits } = this.#ports;
    this.#readBytes = readBytes;
    const usedBytes = this.#pressure.watchUsedBytes();
    if (usedBytes < limits.heapBytes / 2) return;
    if (usedBytes < this.#collectYoungAtBytes && this.#takenBytes < this.#measureAtBytes) return;
    engine.collectYoung();
    this.#collectYoungAtBytes = Math.max(engine.usedBytes() + limits.heapBytes / 16, limits.heapBytes / 2);
    if (this.#takenBytes >= this.#measureAtBytes) this.#measure();
  }

  beforeGrowth(bytes: number): void {
    const { engine, limits } = this.#ports;
    if (this.#takenBytes + bytes < limits.heapBytes) return;
    engine.collectAll();
    if (this.#takenBytes + bytes >= limits.heapBytes) throw this.#tooSmall(this.#takenBytes + bytes);
  }

  /** The engine counts whole pages against its limit. */
  get #takenBytes(): number {
    const { engine } = this.#ports;
    return engine.usedBytes() + engine.freeInPagesBytes();
  }

  get #unreadBytes(): number {
    return Math.max(0, this.#ports.logBytes - this.#readBytes);
  }

  /** Each measurement stops the process for a full collection, so the next one follows when half of the room is used. */
  #measure(): void {
    const { engine, limits } = this.#ports;
    engine.collectAll();
    const takenBytes = this.#takenBytes;
    const last = this.#last ?? { readBytes: 0, takenBytes: this.#programBytes };
    const grownBytes = takenBytes - last.takenBytes;
    const roomBytes = limits.heapBytes - takenBytes;
    if (this.#readBytes > last.readBytes) this.#recentRate = grownBytes / (this.#readBytes - last.readBytes);
    this.#last = { readBytes: this.#readBytes, takenBytes };
    this.#measureAtBytes = takenBytes + Math.max(roomBytes / 2, this.#reserveBytes / 4);
    const roomAtEndBytes = roomBytes - this.#recentRate * this.#unreadBytes;
    if (grownBytes > 0 && roomBytes < this.#reserveBytes && roomAtEndBytes < this.#reserveBytes / 2)
      throw this.#tooSmall(takenBytes);
    if (engine.usedBytes() >= this.#unusualBytes) this.#warn(takenBytes);
  }

  /** One huge value, or the first turn, can still overflow the heap without notice. */
  #warn(takenBytes: number): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const remedy = `if this start runs out of memory, give Node --max-old-space-size=${this.#neededMebibytes(takenBytes)}`;
    this.#ports.onNote({ level: "warn", message: `the node's data nearly fill the heap; ${remedy}` });
  }

  /** Includes the margin that a running node needs, and some more for the error of the estimate. */
  #neededMebibytes(takenBytes: number): number {
    const averageRate = (takenBytes - this.#programBytes) / Math.max(1, this.#readBytes);
    const loadedBytes = takenBytes + Math.max(averageRate, this.#recentRate) * this.#unreadBytes;
    return 64 * Math.ceil(((1.5 * loadedBytes) / mebibyte + 32) / 64);
  }

  #tooSmall(takenBytes: number): MaceKenError {
    const heapMebibytes = Math.round(this.#ports.limits.heapBytes / mebibyte);
    const neededMebibytes = this.#neededMebibytes(takenBytes);
    const budget = `--awake-memory ${Math.floor(heapMebibytes / 4)}MB`;
    return new MaceKenError(
      "MK_HEAP_TOO_SMALL",
      `the node's data do not fit into a heap of ${heapMebibytes} MiB; they need about --max-old-space-size=${neededMebibytes}`,
      {
        details: { heapMebibytes, neededMebibytes },
        remedy: `Start the node with NODE_OPTIONS=--max-old-space-size=${neededMebibytes}; the data are unchanged. If most of them are in keys that can sleep, add ${budget} for that run, and the next start fits into the small heap.`,
      },
    );
  }
}
