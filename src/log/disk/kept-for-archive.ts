/**
 * Keeps what the log does not need any more until an archive beside it has read it: segments and files that a snapshot has replaced. What it
 * keeps is bounded: if the archive is away for too long, it gets a gap. Also tells how far the archive is, for operators. Reads and writes
 * nothing: the archive does (src/archive).
 */

/** How far an archive is. */
export interface ArchiveProgress {
  /** The last group that it has; the segment with this group is kept. */
  readonly group: number;
  /** Files that were replaced up to this group are not needed any more. A snapshot that is being copied needs them for longer. */
  readonly files: number;
  /** The last turn that it has. */
  readonly turn: number;
  /** Since when turns wait that it does not have, in ms since 1970; null if none does. */
  readonly waitingSinceMs: number | null;
  /** Why it cannot go on at the moment; null if it can. */
  readonly trouble: string | null;
  /** Why what is too old could not be removed from it. */
  readonly uncleaned?: string | null;
}

interface KeptFile {
  readonly kind: "segment" | "file";
  /** The last group in the segment, or the last one of the log when the file was replaced. */
  readonly group: number;
  readonly bytes: number;
  release(): void;
}

const maxKeptBytes = 256 * 1024 * 1024;

export class KeptForArchive {
  progress: ArchiveProgress = { group: 0, files: 0, turn: 0, waitingSinceMs: null, trouble: null };
  /** The log is open, or closed. */
  onOpen: () => void = () => {};
  onClose: () => void = () => {};
  readonly #maxBytes: number;
  #kept: KeptFile[] = [];
  #keptBytes = 0;

  constructor(maxBytes = maxKeptBytes) {
    this.#maxBytes = maxBytes;
  }

  get keptBytes(): number {
    return this.#keptBytes;
  }

  /** Releases it now, or as soon as the archive does not need it any more. */
  add(kept: KeptFile): void {
    this.#kept.push(kept);
    this.#keptBytes += kept.bytes;
    this.#poll(this.#keptBytes > this.#maxBytes);
  }

  reached(progress: ArchiveProgress): void {
    this.progress = progress;
    this.#poll(false);
  }

  #poll(letsGo: boolean): void {
    const { group, files } = this.progress;
    const kept = this.#kept;
    this.#kept = [];
    for (const each of kept) {
      const isNeeded = each.kind === "segment" ? each.group >= group : each.group > files;
      if (isNeeded && !letsGo) this.#kept.push(each);
      else {
        this.#keptBytes -= each.bytes;
        each.release();
      }
    }
  }

  /** The log is closed, and its directory may belong to another process: it finds the files that are left. */
  closed(): void {
    this.#kept = [];
    this.#keptBytes = 0;
    this.onClose();
  }
}
