/**
 * Delays the removal of segments and files that a snapshot has replaced, until the archive has read them. The retained
 * size is bounded: if the archive is unavailable for too long, it gets a gap. Also holds the archive's progress, for
 * operators. The archive (src/archive) does all reading and writing.
 */

/** How much of the log is archived. */
export interface ArchiveProgress {
  /** The last archived group. The segment with this group is kept. */
  readonly group: number;
  /** Files that were replaced up to this group are not needed any more. A snapshot that is being copied needs them for longer. */
  readonly files: number;
  /** The last archived turn. */
  readonly turn: number;
  /** The time since which turns have waited to be archived, in ms since 1970; null if none waits. */
  readonly waitingSinceMs: number | null;
  /**
   * The size of the sorted files whose upload has made the log fall behind. The limit of the retained size is raised by
   * this amount.
   */
  readonly backlogBytes?: number;
  /** Why archiving is failing at the moment; null if it works. */
  readonly trouble: string | null;
  /** Why the newest archived turn cannot be restored whole, although turns are archived. */
  readonly damage?: string | null;
  /** Why expired objects could not be removed from the archive. */
  readonly uncleaned?: string | null;
}

interface KeptFile {
  readonly kind: "segment" | "file" | "sorted";
  /** The last group in the segment, or the last one of the log when the file was replaced. */
  readonly group: number;
  /** The bytes that count towards the limit. */
  readonly bytes: number;
  release(): void;
}

const maxKeptBytes = 256 * 1024 * 1024;

export class KeptForArchive {
  progress: ArchiveProgress = { group: 0, files: 0, turn: 0, waitingSinceMs: null, trouble: null };
  /** Called when the log has been opened, and when it has been closed. */
  onOpen: () => void = () => {};
  onClose: () => void = () => {};
  readonly #maxBytes: number;
  #kept: KeptFile[] = [];

  constructor(maxBytes = maxKeptBytes) {
    this.#maxBytes = maxBytes;
  }

  get keptBytes(): number {
    return bytesOf(this.#kept);
  }

  /** Releases the file now, or as soon as the archive does not need it any more. */
  add(kept: KeptFile): void {
    this.#kept.push(kept);
    this.#release(this.keptBytes > this.#maxBytes + (this.progress.backlogBytes ?? 0));
  }

  reached(progress: ArchiveProgress): void {
    this.progress = progress;
    this.#release(false);
  }

  #release(isOverLimit: boolean): void {
    const { group, files } = this.progress;
    const kept = this.#kept;
    this.#kept = [];
    // The archive notices missing segments, but not missing sorted files. So sorted files are only released early
    // together with many segments, which makes the gap visible.
    const losesLog = isOverLimit && bytesOf(kept.filter(({ kind }) => kind === "segment")) > this.#maxBytes / 2;
    const isKept = (each: KeptFile): boolean => {
      if (each.kind === "sorted") return each.group > group && !losesLog;
      return !isOverLimit && (each.kind === "segment" ? each.group >= group : each.group > files);
    };
    for (const each of kept) {
      if (isKept(each)) this.#kept.push(each);
      else each.release();
    }
  }

  /**
   * Called when the log is closed. Nothing is released, because the directory may belong to another process by now. The
   * next owner finds the remaining files.
   */
  closed(): void {
    this.#kept = [];
    this.onClose();
  }
}

function bytesOf(files: readonly KeptFile[]): number {
  return files.reduce((sum, { bytes }) => sum + bytes, 0);
}
