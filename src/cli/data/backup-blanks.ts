/**
 * The step of a backup (backup-copy.ts) that only a log in PostgreSQL needs. Such a log keeps the names of erased properties,
 * so the snapshot of the copy gets *blanks* in their place (driver/backup-names.ts).
 */
import { ignoring } from "../../base/error.ts";
import { withBlanks } from "../../kernel/kernel.ts";
import { type Disk, pathIn } from "../../log/disk/disk.ts";
import { snapshotName } from "../../log/disk/file-names.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { newestSnapshot } from "../../log/reading/snapshot-reader.ts";
import { writeSnapshotFile } from "../../log/writing/lone-snapshot.ts";
import type { BlanksAnswer } from "../../node/operators/command-row.ts";
import { askRunning } from "../command/ask-running.ts";

/**
 * Call it when the log in `from` has been copied, because the node's answer holds only for the turns before it. Returns the
 * bytes that the copy has lost, or undefined if it may still have such names. Errors: those of reading and writing a log.
 */
export async function removeNames(disk: Disk, from: string, to: string, salt: number): Promise<number | undefined> {
  // The node may have ended or moved since its log was copied. The backup is valid all the same.
  const answer = await askRunning(from, { command: "snapshot blanks" }).catch(ignoring());
  const { turn = Infinity, definitions }: BlanksAnswer = answer ?? {};
  if (definitions?.length === 0) return 0;
  return withLogErrors(() => {
    const snapshot = newestSnapshot(disk, to, salt);
    if (definitions === undefined || snapshot === null || snapshot.atTurn < turn) return undefined;
    const blanks = new Map(definitions.map(([shape, text]) => [shape, Buffer.from(text, "base64")]));
    const { sequence, position, end } = snapshot;
    const path = pathIn(to, snapshotName(sequence));
    const chunks = withBlanks(snapshot.chunks(), blanks);
    writeSnapshotFile(disk, `${path}.tmp`, salt, { sequence, position, chunks, blocks: new Set(snapshot.blocks), end });
    disk.rename(`${path}.tmp`, path);
    disk.syncDirectoryNow(to);
    return snapshot.sizeBytes - newestSnapshot(disk, to, salt)!.sizeBytes;
  });
}
