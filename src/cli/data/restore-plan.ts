/**
 * What a restore is going to write, found by reading its source. A node that has no parts (shards) and gets none
 * receives a copy of its log. The logs of any other node are made anew (restore-division.ts). Planning writes nothing
 * to the target.
 */
import { readDirectory } from "../../observe/log/read-directory.ts";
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
  const { kernel, sorted: reader } = readDirectory(directory);
  reader.close();
  const { view } = kernel;
  if (view.state.part !== undefined) throw wrongPart(source, view.state.part, true);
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
    withLogs: (action) => action([{ directory, manifest, also: keyFiles, sorted }]),
  };
}
