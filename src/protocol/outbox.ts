/**
 * The retransmission buffer for one peer: the messages that it has not acknowledged (K6). The newest are in memory, and
 * older ones spill to blocks on disk once the memory limit is reached (docs/internals/protocol.md). A message leaves
 * memory only when it is released and its block is written; the turn log holds it as well until a snapshot names the
 * block. Numbers and watermarks only rise (K7). Payloads are opaque; this file does no I/O.
 */
import { assert } from "../base/assert.ts";
import { Queue } from "../base/queue.ts";
import { KeptBytes } from "../codec/kept-bytes.ts";
import { encodeBlock, LoadedBlock, type StoredBlock } from "./outbox-block.ts";
import type { OutboxWatch } from "./outbox-watch.ts";

/** Bytes that a message counts in addition to its payload: in memory, and for the quota wherever it is. */
const memoryOverheadBytes = 128;
const quotaOverheadBytes = 16;
/** The approximate size of a block: small enough to be read back quickly. */
const blockBytes = 1024 * 1024;

export class Outbox {
  readonly peer: string;
  readonly #watch: OutboxWatch;
  /** The highest number given out. */
  sent = 0;
  /** The highest number whose turn is durable. */
  released = 0;
  /** The highest number the peer has durably consumed. */
  acknowledged = 0;
  /** Messages that are neither acknowledged nor in a block, the oldest first. */
  readonly #memory = new Queue<Uint8Array>();
  readonly #kept = new KeptBytes();
  /** The memory in use, including `memoryOverheadBytes` for each message. */
  memoryBytes = 0;
  /** Bytes of the payloads. The payloads of a block count until the whole block is acknowledged. */
  payloadBytes = 0;
  /** The blocks on disk, the oldest first. Every message in a block is older than those in memory. */
  readonly #blocks: StoredBlock[] = [];
  #storedUpTo = 0;
  /** The block that is being written. Its messages stay in memory until that is done. */
  #writing: StoredBlock | undefined;
  /** The blocks in memory. There are at most two: the one being read, and the next. */
  readonly #loaded = new Map<number, LoadedBlock>();
  #reading: LoadedBlock | undefined;
  /** Blocks that were asked for and have not arrived. */
  readonly #awaited = new Set<number>();
  #wanted: StoredBlock[] = [];

  constructor(peer: string, watch: OutboxWatch) {
    this.peer = peer;
    this.#watch = watch;
  }

  get length(): number {
    return this.sent - this.acknowledged;
  }

  /** The bytes that count towards the quota. */
  get weightBytes(): number {
    return this.payloadBytes + this.length * quotaOverheadBytes;
  }

  get blocks(): readonly StoredBlock[] {
    return this.#blocks;
  }

  push(payload: Uint8Array): number {
    this.sent++;
    this.#memory.push(this.#kept.keep(payload));
    this.payloadBytes += payload.length;
    this.#count(payload.length + memoryOverheadBytes);
    const watch = this.#watch;
    if (this.weightBytes > watch.limits.softBytes) watch.enter(this, "crowded");
    if (this.memoryBytes > watch.memoryLimitBytes) watch.enter(this, "overfull");
    return this.sent;
  }

  /** Lets the messages up to `number` be sent, because their turns are durable. */
  release(number: number): void {
    assert(number <= this.sent, "only what was sent is released (K2)");
    this.released = Math.max(this.released, number);
  }

  /** The number before the first message in memory. */
  #before(): number {
    return Math.max(this.#storedUpTo, this.acknowledged);
  }

  /** The payload of an unacknowledged message; undefined while its block is being read. */
  payloadOf(number: number): Uint8Array | undefined {
    if (number > this.#storedUpTo) {
      const payload = this.#memory.at(number - this.#before() - 1);
      assert(payload !== undefined, "an unacknowledged message is kept (K6)");
      return payload;
    }
    const reading = this.#reading;
    if (reading !== undefined && number >= reading.stored.first && number <= reading.stored.last)
      return reading.payloadOf(number);
    return this.#seekBlockOf(number)?.payloadOf(number);
  }

  /** Like `payloadOf`, but never requests a block from disk, so that observers cause no I/O. */
  peek(number: number): Uint8Array | undefined {
    if (number > this.#storedUpTo) return this.payloadOf(number);
    const stored = this.#blocks.find(({ last }) => number <= last);
    return stored && this.#loaded.get(stored.block)?.payloadOf(number);
  }

  /** Moves on to the block of a message. Also asks for the next block, and frees all others. */
  #seekBlockOf(number: number): LoadedBlock | undefined {
    const at = this.#blocks.findIndex(({ last }) => number <= last);
    const stored = this.#blocks[at];
    assert(stored !== undefined && number >= stored.first, "an unacknowledged message is kept (K6)");
    const next = this.#blocks[at + 1];
    for (const block of this.#loaded.keys())
      if (block !== stored.block && block !== next?.block) this.#loaded.delete(block);
    this.#want(stored);
    if (next !== undefined) this.#want(next);
    this.#reading = this.#loaded.get(stored.block);
    return this.#reading;
  }

  #want(stored: StoredBlock): void {
    if (this.#loaded.has(stored.block) || this.#awaited.has(stored.block)) return;
    this.#awaited.add(stored.block);
    this.#wanted.push(stored);
    this.#watch.enter(this, "wanting");
  }

  /** Removes and returns the blocks that should be read from disk now. */
  takeWanted(): readonly StoredBlock[] {
    const wanted = this.#wanted;
    this.#wanted = [];
    return wanted;
  }

  /** Called when a block was read. The bytes are dropped if nothing needs it any more. */
  load(block: number, bytes: Uint8Array): void {
    const stored = this.#blocks.find((each) => each.block === block);
    if (!this.#awaited.delete(block) || stored === undefined) return;
    this.#loaded.set(block, new LoadedBlock(stored, bytes));
  }

  /** Frees the blocks that were loaded for a session, because no session reads messages at the moment. */
  unload(): void {
    this.#kept.forget();
    this.#reading = undefined;
    this.#loaded.clear();
    this.#awaited.clear();
    this.#wanted = [];
  }

  /**
   * Drops the messages up to `number`, which the peer has durably consumed. Returns false if that number was never
   * released, which no honest peer says.
   */
  acknowledge(number: number): boolean {
    if (number > this.released) return false;
    while (this.acknowledged < number) {
      const oldest = this.#blocks[0];
      if (oldest === undefined) {
        this.acknowledged++;
        this.#shiftMemory();
      } else {
        this.acknowledged = Math.min(number, oldest.last);
        if (this.acknowledged === oldest.last) this.#dropOldest(oldest);
      }
    }
    const { crowded, limits } = this.#watch;
    if (this.weightBytes <= limits.softBytes) crowded.delete(this);
    return true;
  }

  #shiftMemory(): void {
    const payload = this.#memory.shift()!;
    this.payloadBytes -= payload.length;
    this.#count(-payload.length - memoryOverheadBytes);
    if (this.#memory.length === 0) this.#kept.allReleased();
  }

  #dropOldest({ block, payloadBytes }: StoredBlock): void {
    this.#blocks.shift();
    this.payloadBytes -= payloadBytes;
    if (this.#reading?.stored.block === block) this.#reading = undefined;
    this.#loaded.delete(block);
    this.#watch.drop(block);
  }

  #count(bytes: number): void {
    this.memoryBytes += bytes;
    this.#watch.usedBytes += bytes;
  }

  // ---- from memory into blocks

  /**
   * Returns the oldest released messages in memory as the bytes of a block; undefined when there is none, or while
   * another block is being written.
   */
  nextBlock(block: number): Uint8Array | undefined {
    const first = this.#before() + 1;
    if (this.#writing !== undefined || first > this.released) return undefined;
    const payloads: Uint8Array[] = [];
    let payloadBytes = 0;
    for (
      let number = first;
      number <= this.released && payloadBytes + payloads.length * quotaOverheadBytes < blockBytes;
      number++
    ) {
      const payload = this.#memory.at(number - first)!;
      payloads.push(payload);
      payloadBytes += payload.length;
    }
    this.#writing = { block, first, last: first + payloads.length - 1, payloadBytes };
    return encodeBlock(first, payloads);
  }

  /**
   * Called when the block was written, or could not be (`isKept` is false). Returns false if the block is not needed.
   */
  wrote(block: number, isKept: boolean): boolean {
    const writing = this.#writing;
    if (writing?.block !== block) return false;
    this.#writing = undefined;
    if (!isKept || this.acknowledged >= writing.last) return false;
    // Messages that were acknowledged while the block was being written have left memory already.
    const { last } = writing;
    let payloadBytes = 0;
    for (let number = this.#before() + 1; number <= last; number++) {
      const payload = this.#memory.shift()!;
      this.#count(-payload.length - memoryOverheadBytes);
      payloadBytes += payload.length;
    }
    this.#storedUpTo = last;
    this.#blocks.push({ ...writing, payloadBytes });
    return true;
  }

  // ---- recovery, and the end

  restore(acknowledged: number, blocks: readonly StoredBlock[], payloads: readonly Uint8Array[]): void {
    this.acknowledged = this.sent = this.released = acknowledged;
    for (const stored of blocks) {
      this.#blocks.push(stored);
      this.payloadBytes += stored.payloadBytes;
      this.sent = this.released = this.#storedUpTo = stored.last;
    }
    for (const payload of payloads) this.restoreSent(payload);
    if (this.weightBytes > this.#watch.limits.softBytes) this.#watch.enter(this, "crowded");
  }

  restoreSent(payload: Uint8Array): void {
    this.push(payload);
    this.released = this.sent;
  }

  /** Drops the messages up to `number`, which were acknowledged or moved to the dead letters before the restart. */
  restoreAcknowledged(number: number): void {
    const wasReleased = this.acknowledge(number);
    assert(wasReleased, "only what is there was acknowledged");
  }

  /** Messages in memory, in order, which come after those in blocks. */
  inMemory(): Iterable<Uint8Array> {
    return this.#memory;
  }

  /** Returns copies of all messages, and reads their blocks synchronously. It is for tools, not for a running node. */
  readAll(readBlock: (block: number) => Uint8Array): Uint8Array[] {
    const payloads: Uint8Array[] = [];
    while (payloads.length < this.length) {
      const payload = this.payloadOf(this.acknowledged + payloads.length + 1);
      if (payload !== undefined) payloads.push(payload.slice());
      for (const { block } of this.takeWanted()) this.load(block, readBlock(block));
    }
    return payloads;
  }

  get memoryLength(): number {
    return this.#memory.length;
  }

  /**
   * Takes the oldest messages out, released or not: at least one, if there is one. Returns undefined while they are
   * being read from a block.
   */
  takeOldest(maxMessages: number, maxBytes: number): Uint8Array[] | undefined {
    const taken: Uint8Array[] = [];
    let bytes = 0;
    while (this.length > 0 && taken.length < maxMessages && bytes < maxBytes) {
      const number = this.acknowledged + 1;
      const payload = this.payloadOf(number);
      if (payload === undefined) break;
      taken.push(payload);
      bytes += payload.length;
      this.released = Math.max(this.released, number);
      this.acknowledge(number);
    }
    return taken.length === 0 && this.length > 0 ? undefined : taken;
  }

  /** Restarts the numbers at 1 and drops all messages. Take them out first if they are needed. */
  reset(): void {
    this.unload();
    this.#memory.clear();
    this.#count(-this.memoryBytes);
    for (const { block } of this.#blocks) this.#watch.drop(block);
    this.#blocks.length = 0;
    this.#writing = undefined;
    this.payloadBytes = this.#storedUpTo = 0;
    this.sent = this.released = this.acknowledged = 0;
    this.#watch.crowded.delete(this);
    this.#watch.overfull.delete(this);
  }
}
