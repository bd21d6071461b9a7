/**
 * The cache for data blocks, index blocks and filters: a ring buffer that evicts the oldest block, and gives a block that is
 * used shortly before its eviction a second chance. It is one allocation outside the JavaScript heap. With a buffer for each
 * block, evicted blocks would stay in memory until the next full garbage collection.
 */
import type { BlockView } from "./file-cursor.ts";

/** Each block takes at least this much, which bounds the number of objects on the heap. */
const minSlotBytes = 1024;

/** The cached blocks of one file, by their position in it. */
export type BlocksOfFile = Map<number, CachedBlock>;

export interface CachedBlock extends BlockView {
  isEvicted: boolean;
  readonly owner: BlocksOfFile;
  readonly position: number;
  /** Where the block begins, counted over all rounds of the ring. */
  readonly start: number;
  newer: CachedBlock | undefined;
}

export class BlockCache {
  readonly capacityBytes: number;
  /** Allocated at the first use. */
  #ring: Uint8Array | undefined;
  #end = 0;
  #oldest: CachedBlock | undefined;
  #newest: CachedBlock | undefined;

  constructor(capacityBytes: number) {
    this.capacityBytes = Math.max(8 * minSlotBytes, Math.floor(capacityBytes));
  }

  /** Whether a block of this length may be added. */
  accepts(length: number): boolean {
    return length <= this.capacityBytes / 8;
  }

  get(owner: BlocksOfFile, position: number): CachedBlock | undefined {
    const block = owner.get(position);
    if (block === undefined || this.isRecent(block)) return block;
    return this.add(owner, position, block.bytes);
  }

  /** Whether the block is cached, and far enough from its eviction to be used without `get`. */
  isRecent(block: CachedBlock): boolean {
    return !block.isEvicted && this.#end - block.start < 0.75 * this.capacityBytes;
  }

  /** Copies the bytes, which may lie in the ring themselves. */
  add(owner: BlocksOfFile, position: number, bytes: Uint8Array): CachedBlock {
    const { capacityBytes } = this;
    const slotBytes = Math.max(minSlotBytes, bytes.length);
    const bytesToWrap = capacityBytes - (this.#end % capacityBytes);
    const start = slotBytes <= bytesToWrap ? this.#end : this.#end + bytesToWrap;
    this.#end = start + slotBytes;
    this.#evictBefore(this.#end - capacityBytes);
    this.#ring ??= new Uint8Array(capacityBytes);
    const at = start % capacityBytes;
    const copy = this.#ring.subarray(at, at + bytes.length);
    copy.set(bytes);
    const block: CachedBlock = { bytes: copy, isEvicted: false, owner, position, start, newer: undefined };
    if (this.#oldest === undefined) this.#oldest = block;
    else this.#newest!.newer = block;
    this.#newest = block;
    owner.set(position, block);
    return block;
  }

  clear(): void {
    this.#evictBefore(Infinity);
    this.#newest = undefined;
    this.#ring = undefined;
  }

  #evictBefore(start: number): void {
    while (this.#oldest !== undefined && this.#oldest.start < start) {
      const block = this.#oldest;
      block.isEvicted = true;
      if (block.owner.get(block.position) === block) block.owner.delete(block.position);
      this.#oldest = block.newer;
      block.newer = undefined;
    }
  }
}
