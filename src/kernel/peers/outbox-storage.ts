/**
 * Spills messages that wait for peers to blocks on disk, and loads them back. While an outbox holds more than its share
 * of memory, this asks the driver to write blocks; when a session wants to send messages from a block, it asks for the
 * block to be read. Only the timing is decided here: the outboxes keep track of the messages (K6), and the driver
 * stores the blocks. This file also warns the operator of outboxes that are nearly full.
 */
import type { Outbox } from "../../protocol/outbox.ts";
import type { OutboxWatch } from "../../protocol/outbox-watch.ts";
import type { KernelEffect, Note } from "../contract/kernel-effect.ts";

/** The backoff after a block could not be written, after which the disk may have space again. */
const retryMs = 1000;
/** An outbox that holds less than this in memory is written into a snapshot as it is. */
const maxSnapshotOutboxBytes = 1024 * 1024;

export class OutboxStorage {
  /**
   * The number of the last block. Numbers rise while the process runs; after a recovery they continue above those still
   * in use.
   */
  lastBlock = 0;
  readonly #watch: OutboxWatch;
  readonly #emit: (effect: KernelEffect) => void;
  readonly #now: () => number;
  readonly #writing = new Map<number, Outbox>();
  readonly #reading = new Map<number, Outbox>();
  /** Outboxes that were reported as too full. */
  readonly #full = new Set<Outbox>();
  #notBefore = -Infinity;

  constructor(watch: OutboxWatch, emit: (effect: KernelEffect) => void, now: () => number) {
    this.#watch = watch;
    this.#emit = emit;
    this.#now = now;
  }

  /** Called at the end of a step, while the outboxes have work. */
  flush(): void {
    const { overfull, wanting } = this.#watch;
    if (overfull.size > 0 && this.#now() >= this.#notBefore) for (const outbox of overfull) this.#spill(outbox);
    for (const outbox of wanting) this.#read(outbox);
    wanting.clear();
    for (const block of this.#watch.takeDropped()) this.#emit({ kind: "dropBlock", block });
    this.#noteCrowded();
    this.#watch.hasWork = overfull.size + this.#full.size > 0;
  }

  /**
   * Reports when an outbox becomes too full, and when it has drained to half of that again. Requests that would send to
   * its peer are refused when they run.
   */
  #noteCrowded(): void {
    const { crowded, limits } = this.#watch;
    for (const outbox of crowded) {
      if (this.#full.has(outbox)) continue;
      this.#full.add(outbox);
      const { peer, length, payloadBytes } = outbox;
      this.#note({
        level: "warn",
        code: "MK_OUTBOX_FULL",
        message: `requests from clients that send to ${peer} are refused: it has not acknowledged ${length} messages of ${payloadBytes} bytes, more than half of its quota`,
        fields: { peer },
      });
    }
    for (const outbox of this.#full) {
      if (outbox.weightBytes > limits.softBytes / 2) continue;
      this.#full.delete(outbox);
      this.#note({
        level: "info",
        message: `requests from clients that send to ${outbox.peer} are accepted again: it has caught up`,
        fields: { peer: outbox.peer },
      });
    }
  }

  #note(note: Note): void {
    this.#emit({ kind: "note", note });
  }

  /**
   * Writes blocks until the outbox is down to half of what it may hold, so that not every new message makes a block.
   */
  #spill(outbox: Outbox): void {
    if (outbox.memoryBytes <= this.#watch.memoryLimitBytes / 2) this.#watch.overfull.delete(outbox);
    else this.#write(outbox);
  }

  #write(outbox: Outbox): boolean {
    const block = this.lastBlock + 1;
    const bytes = outbox.nextBlock(block);
    if (bytes === undefined) return false;
    this.lastBlock = block;
    this.#writing.set(block, outbox);
    this.#emit({ kind: "writeBlock", block, bytes });
    return true;
  }

  /**
   * Called before a snapshot, which should contain only small outboxes: writes one block of any outbox that holds much.
   * Returns false if there is no such outbox, or if no block can be written now.
   */
  spillMessages(outboxes: Iterable<Outbox>): boolean {
    if (this.#watch.limits.memoryBytes === Infinity || this.#now() < this.#notBefore) return false;
    for (const outbox of outboxes) if (outbox.memoryBytes > maxSnapshotOutboxBytes && this.#write(outbox)) return true;
    return false;
  }

  wrote(block: number, isKept: boolean): void {
    const outbox = this.#writing.get(block);
    this.#writing.delete(block);
    if (!isKept) this.#notBefore = this.#now() + retryMs;
    if (outbox?.wrote(block, isKept) !== true && isKept) this.#watch.drop(block);
  }

  #read(outbox: Outbox): void {
    for (const { block } of outbox.takeWanted()) {
      this.#reading.set(block, outbox);
      this.#emit({ kind: "readBlock", block });
    }
  }

  /** Returns the outbox that wanted the block. */
  haveRead(block: number, bytes: Uint8Array): Outbox | undefined {
    const outbox = this.#reading.get(block);
    this.#reading.delete(block);
    outbox?.load(block, bytes);
    return outbox;
  }
}
