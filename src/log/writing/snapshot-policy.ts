/**
 * Decides when a snapshot begins and how fast it is written, so that the size of the files is bounded
 * (docs/internals/log.md, "How much space"). If a snapshot has size S, the log since the last one began reaches
 * about 2 S before the next one begins, and grows by at most about S while that is written. Writes nothing and has no
 * timer: the driver does.
 */
export const defaultSnapshotPolicy = {
  /** A shorter log is not worth a snapshot. */
  minLogBytes: 16 * 1024 * 1024,
  /**
   * Each run of the process begins a new segment, so many short runs leave many segments. A snapshot is due when there
   * are this many more than the log's bytes need.
   */
  spareSegments: 16,
  /** How far the log may get ahead of a snapshot in progress. Beyond that, the snapshot is written without pauses. */
  aheadBytes: 32 * 1024 * 1024,
  /** A snapshot is due when this many bytes of message blocks are kept only because the last snapshot names them. */
  droppedBytes: 64 * 1024 * 1024,
};

export type SnapshotPolicy = Readonly<typeof defaultSnapshotPolicy>;

export interface LogSize {
  readonly liveBytes: number;
  readonly liveSegments: number;
  readonly segmentBytes: number;
  readonly snapshotBytes: number;
  readonly blocks: { readonly droppedBytes: number };
}

export function isSnapshotDue(
  { liveBytes, liveSegments, segmentBytes, snapshotBytes, blocks }: LogSize,
  policy: SnapshotPolicy,
): boolean {
  if (liveBytes >= Math.max(policy.minLogBytes, 2 * snapshotBytes)) return true;
  if (blocks.droppedBytes >= Math.max(policy.droppedBytes, snapshotBytes)) return true;
  return liveSegments - Math.floor(liveBytes / segmentBytes) >= policy.spareSegments;
}

/**
 * Whether a node with sorted files should take a snapshot early, because its heap is so small that a start would mostly replay the log. A
 * snapshot also has the write buffer, so it usually follows a flush. `tailBytes`: the log since the last snapshot began.
 */
export function isTailLong(
  tailBytes: number,
  snapshotBytes: number,
  bufferBytes: number,
  policy: SnapshotPolicy,
): boolean {
  return tailBytes >= Math.max(policy.minLogBytes / 4, 4 * snapshotBytes) + 2 * bufferBytes;
}

/**
 * Whether a snapshot is too slow. `logBytes`: growth of the log since it began; `writtenBytes`: its own size so far.
 */
export function isBehind(logBytes: number, writtenBytes: number, policy: SnapshotPolicy): boolean {
  return logBytes > writtenBytes + policy.aheadBytes;
}
