/** A heap with its log in memory: the bytes of each turn's patch and of snapshots written in slices; what a crash leaves of them, loaded into another heap. */
import { Heap } from "#maceken/heap/heap.js";
import { HeapLoader, type LastUses } from "#maceken/heap/heap-loader.js";
import { HeapSnapshot } from "#maceken/heap/images/heap-snapshot.js";
import { Reader } from "#maceken/codec/reader.js";
import { Writer } from "#maceken/codec/writer.js";

/** Counts when every turn up to `until` is there: its images show what those turns did. */
interface Snapshot {
  readonly chunks: readonly Uint8Array[];
  /** Turns that were over when it began: it needs no patch of them. */
  readonly from: number;
  readonly until: number;
}

export class MemoryLog {
  readonly heap = new Heap((root) => Object.entries(root));
  readonly patches: Uint8Array[];
  readonly #snapshots: Snapshot[];
  #open: { readonly snapshot: HeapSnapshot; readonly chunks: Uint8Array[]; readonly from: number } | undefined;

  constructor(patches: readonly Uint8Array[] = [], snapshots: readonly Snapshot[] = []) {
    this.patches = [...patches];
    this.#snapshots = [...snapshots];
  }

  commit(): void {
    const writer = new Writer();
    this.heap.commit(writer);
    this.patches.push(writer.copy());
  }

  beginSnapshot(): void {
    if (this.#open === undefined)
      this.#open = { snapshot: new HeapSnapshot(this.heap), chunks: [], from: this.patches.length };
  }

  /** Writes up to `count` slices of the open snapshot. */
  slices(count: number, maxBytes: number): void {
    for (let i = 0; i < count && this.#open !== undefined; i++) {
      const { snapshot, chunks, from } = this.#open;
      chunks.push(snapshot.slice(this.patches.length, maxBytes).slice());
      if (!snapshot.done) continue;
      snapshot.end();
      this.#snapshots.push({ chunks, from, until: this.patches.length });
      this.#open = undefined;
    }
  }

  abandonSnapshot(): void {
    this.#open?.snapshot.end();
    this.#open = undefined;
  }

  /** What the first `turns` turns are after a crash: from the newest snapshot that counts, or from the beginning. */
  recovered(turns: number, usesSnapshot: boolean): MemoryLog {
    const snapshots = this.#snapshots.filter(({ until }) => until <= turns);
    const copy = new MemoryLog(this.patches.slice(0, turns), snapshots);
    const start = usesSnapshot ? (snapshots.at(-1) ?? nothing) : nothing;
    // Every third recovery reads the log twice, as a restore from an archive does, and drops garbage between the turns.
    let uses: LastUses | undefined;
    if (turns % 3 === 0)
      new MemoryLog(copy.patches, []).#load(start, (scanner) => {
        uses ??= scanner.noteUsesOnly();
      });
    const loader = copy.#load(start, (loading, turn) => {
      if (uses !== undefined) loading.dropGarbage(uses, turn);
      // Another third follows the log turn by turn, as a standby does.
      else if (turns % 3 === 1 && turn >= start.until) {
        loading.prepare();
        loading.resolveReferences();
        loading.completeEarly();
      }
    });
    loader.finish(() => {});
    return copy;
  }

  #load({ chunks, from }: Snapshot, afterTurn: (loader: HeapLoader, turn: number) => void): HeapLoader {
    const loader = new HeapLoader(this.heap);
    for (const chunk of chunks) {
      const reader = new Reader(chunk);
      loader.snapshotChunk(reader);
      reader.expectEnd();
    }
    for (let turn = from; turn < this.patches.length; turn++) {
      const reader = new Reader(this.patches[turn]!);
      loader.patch(reader, turn + 1);
      reader.expectEnd();
      afterTurn(loader, turn + 1);
    }
    return loader;
  }
}

const nothing: Snapshot = { chunks: [], from: 0, until: 0 };
