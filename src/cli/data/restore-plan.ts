/**
 * What a restore is going to write, found by reading its source. A node that has no parts (shards) and gets none
 * receives a copy of its log. The logs of any other node are made anew (restore-division.ts). Planning writes nothing
 * to the target.
 */
import { partMissing } from "../../archive/check-archive.ts";
import { StoppedKernel } from "../../kernel/stopped-kernel.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import type { Disk } from "../../log/disk/disk.ts";
import { newestSnapshot } from "../../log/reading/snapshot-reader.ts";
import { requireAnswerFiles } from "../../log/writing/answer-files.ts";
import { writeLoneSnapshot } from "../../log/writing/lone-snapshot.ts";
import { readDirectory } from "../../observe/log/read-directory.ts";
import type { GrowthPlan } from "./growth.ts";
import { requireIntactFiles } from "./listed-files.ts";
import { namedByState } from "./named-files.ts";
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
export async function planCopy(
  source: RestoreSource,
  keyFiles: readonly string[],
  pausesEffects: boolean,
): Promise<RestorePlan> {
  const { directory, manifest, archived } = source;
  const loaded = readDirectory(directory);
  const { kernel, sorted: reader } = loaded;
  reader.close();
  const { view } = kernel;
  const { part } = view.state;
  if (part?.index === 0 && archived !== undefined) throw partMissing(manifest.name, 1);
  if (part !== undefined) throw wrongPart(source, part, true);
  assertComplete(manifest, view.executed);
  await archived?.complete(namedByState(view.state));
  requireAnswerFiles(new NodeDisk(), directory, view.state.answers?.files.keys() ?? []);
  const sorted = view.state.sorted?.files ?? [];
  requireIntactFiles(directory, sorted);
  const peers = whatIsLost(view, archived);
  reader.close();
  return {
    turns: [view.executed],
    time: { at: manifest.backup === undefined ? null : new Date(manifest.backup.wallMs).toISOString() },
    forPeers: { peers },
    withLogs(action) {
      const amend: ReadyLog["amend"] = (disk, copy, lastGroup) => {
        const stopped = new StoppedKernel(kernel, loaded);
        if (pausesEffects) stopped.pauseAllEffects();
        endWithSnapshot(disk, copy, manifest.salt, stopped, lastGroup);
      };
      // An archive has only some of a node's snapshots, and with sleeping keys the log between them is too long for a start in the node's heap.
      const isLong = archived !== undefined && view.state.sorted !== undefined;
      return action([{ directory, manifest, also: keyFiles, sorted, ...((isLong || pausesEffects) && { amend }) }]);
    },
  };
}

/** Adds a snapshot of the last turn. The replaced snapshot stays, because `maceken log` needs it to show the turns since then. */
function endWithSnapshot(disk: Disk, directory: string, salt: number, stopped: StoppedKernel, lastGroup: number): void {
  const replaced = newestSnapshot(disk, directory, salt);
  const snapshot = stopped.beginSnapshot();
  const { atTurn: turn, blocks } = snapshot;
  const sequence = (replaced?.sequence ?? 0) + 1;
  if (replaced?.atTurn !== turn)
    writeLoneSnapshot(disk, directory, salt, { turn, chunks: snapshot.chunks(), blocks, sequence, lastGroup });
  snapshot.end();
}
