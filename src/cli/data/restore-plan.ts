/**
 * What a restore is going to write, found by reading its source. A node that has no parts (shards) and gets none
 * receives a copy of its log. The logs of any other node are made anew (restore-division.ts). Planning writes nothing
 * to the target.
 */
import { partMissing } from "../../archive/check-archive.ts";
import { StoppedKernel } from "../../kernel/stopped-kernel.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { snapshotName } from "../../log/disk/file-names.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { newestSnapshot } from "../../log/reading/snapshot-reader.ts";
import { writeLoneSnapshot } from "../../log/writing/lone-snapshot.ts";
import { type DirectoryState, readDirectory } from "../../observe/log/read-directory.ts";
import type { GrowthPlan } from "./growth.ts";
import { requireIntactFiles } from "./listed-files.ts";
import { assertComplete, type Restored, type RestoreSource, whatIsLost, wrongPart } from "./restore-report.ts";
import type { ReadyLog, WrittenLog } from "./restore-target.ts";

export interface RestorePlan {
  /** The last turn that each old part keeps. */
  readonly turns: readonly number[];
  readonly time: Pick<Restored, "at" | "endsFirst">;
  readonly forPeers: Pick<Restored, "peers" | "keepsIncarnation" | "whyRestored" | "retired">;
  /** Given if the node gets more parts and keeps its incarnation, the ID by which peers know its data (growth.ts). */
  readonly growth?: GrowthPlan | undefined;
  /** Calls `action` with the log of each new part. The logs may be removed afterwards. */
  withLogs<T>(action: (logs: readonly ReadyLog[]) => Promise<T>): Promise<T>;
  /** The fields of the report that only a node in parts has. `written` is empty in a dry run. */
  describeParts?(written: readonly WrittenLog[]): Pick<Restored, "parts" | "before" | "copiedObjects">;
}

/** `keyFiles`: the names of the files with the node's key. Errors: MK_PARTS_DIFFER, and those of reading a log. */
export async function planCopy(source: RestoreSource, keyFiles: readonly string[]): Promise<RestorePlan> {
  const { directory, manifest, archived } = source;
  const loaded = readDirectory(directory);
  const { kernel, sorted: reader } = loaded;
  reader.close();
  const { view } = kernel;
  const { part } = view.state;
  if (part?.index === 0 && archived !== undefined) throw partMissing(manifest.name, 1);
  if (part !== undefined) throw wrongPart(source, part, true);
  assertComplete(manifest, view.executed);
  await archived?.complete(view);
  const sorted = view.state.sorted?.files ?? [];
  requireIntactFiles(directory, sorted);
  const peers = whatIsLost(view, archived);
  reader.close();
  return {
    turns: [view.executed],
    time: { at: manifest.backup === undefined ? null : new Date(manifest.backup.wallMs).toISOString() },
    forPeers: { peers },
    withLogs(action) {
      const replaced = withLogErrors(() => endWithSnapshot(source, loaded));
      return action([{ directory, manifest, also: [...keyFiles, ...replaced], sorted }]);
    },
  };
}

/**
 * An archive has only some of a node's snapshots, and with sleeping keys the log between them is too long for a start in
 * the node's heap. So a log that was fetched from an archive gets a snapshot of its last turn. Returns the name of the
 * replaced snapshot, if there is one, which `maceken log` needs to show the turns since then.
 */
function endWithSnapshot({ directory, manifest, archived }: RestoreSource, loaded: DirectoryState): string[] {
  const { state, executed: turn } = loaded.kernel.view;
  if (archived === undefined || state.sorted === undefined) return [];
  const disk = new NodeDisk();
  const replaced = newestSnapshot(disk, directory, manifest.salt)!;
  if (replaced.atTurn === turn) return [];
  const snapshot = new StoppedKernel(loaded.kernel, loaded).beginSnapshot();
  writeLoneSnapshot(disk, directory, manifest.salt, {
    turn,
    chunks: snapshot.chunks(),
    blocks: snapshot.blocks,
    sequence: replaced.sequence + 1,
    lastGroup: archived.lastGroup,
  });
  snapshot.end();
  return [snapshotName(replaced.sequence)];
}
