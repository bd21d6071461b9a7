/**
 * The simulator's disk, for tests that drive it by hand. It has a clock of its own, counts its operations, and completes
 * background operations only when it is told to. Any operation can be made the last, and any bit can be flipped.
 */
import type { DiskOperation } from "#maceken/log/disk/disk.js";
import { type Fault, MemoryDisk, SimulatedCrash } from "#maceken/sim/machines/memory-disk.js";

export class TestDisk extends MemoryDisk {
  /** Called before every operation. `index` counts them from 0. The fault "crash" ends the process. */
  fault: ((operation: DiskOperation, path: string, index: number) => Fault) | null = null;
  /** How long each sync takes on this disk's clock. */
  syncTakesMs = 0.2;
  timeMs = 0;
  operations = 0;
  readonly counts = new Map<DiskOperation, number>();
  readonly #queue: (() => void)[] = [];

  override nowMs = (): number => this.timeMs;
  override schedule = (complete: () => void): void => void this.#queue.push(complete);

  override faultOf = (operation: DiskOperation, path: string): Fault => {
    if (this.isDead) throw new SimulatedCrash("the process is dead");
    const index = this.operations++;
    this.counts.set(operation, (this.counts.get(operation) ?? 0) + 1);
    const fault = this.fault?.(operation, path, index) ?? null;
    if (fault !== "crash") return fault;
    this.isDead = true;
    throw new SimulatedCrash(`before operation ${index}, ${operation} of ${path}`);
  };

  /** Completes the oldest background operation. Returns false if there is none. */
  step(): boolean {
    const complete = this.#queue.shift();
    complete?.();
    return complete !== undefined;
  }

  settle(): void {
    while (this.step());
  }

  /** Flips one bit, on the medium and in the cache. */
  flipBit(path: string, bit: number): void {
    const { cache, durable } = this.inodeAt(path);
    for (const image of [cache, durable]) {
      const byte = new Uint8Array(1);
      if (image.read(bit >> 3, byte) === 1) image.write(bit >> 3, Uint8Array.of(byte[0]! ^ (1 << (bit & 7))));
    }
  }

  contents(path: string): Uint8Array {
    const { cache } = this.inodeAt(path);
    const contents = new Uint8Array(cache.size);
    cache.read(0, contents);
    return contents;
  }

  protected override synced(...result: Parameters<MemoryDisk["synced"]>): void {
    this.timeMs += this.syncTakesMs;
    super.synced(...result);
  }

  /** A copy has none of the behaviour that a test has added by a subclass. */
  protected override emptyCopy(): this {
    return Object.assign(new TestDisk(), { syncTakesMs: this.syncTakesMs, timeMs: this.timeMs }) as this;
  }
}
