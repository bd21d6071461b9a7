/**
 * What a restore is going to write, found by reading its source. A node that has no parts (shards) and gets none
 * receives a copy of its log, and a node that moves with all its parts receives a copy of each. The logs of any other
 * node are made anew (restore-division.ts). Planning writes nothing to the target.
 */
import { partMissing } from "../../archive/check-archive.ts";
import { StoppedKernel } from "../../kernel/stopped-kernel.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import type { Disk } from "../../log/disk/disk.ts";
import { newestSnapshot } from "../../log/reading/snapshot-reader.ts";
import { requireAnswerFiles } from "../../log/writing/answer-files.ts";
import { writeLoneSnapshot } from "../../log/writing/lone-snapshot.ts";
import { readDirectory } from "../../observe/log/read-directory.ts";
import type { CommandInput } from "../command/command.ts";
import { requireIntactFiles } from "./listed-files.ts";
import { inEachPart } from "./parts-files.ts";
import { type MovePlan, planMove } from "./move.ts";
import { checkedKeyFiles, namedByState } from "./named-files.ts";
import {
  assertComplete,
  type LostWithPeer,
  type Restored,
  type RestoreSource,
  whatIsLost,
  wrongPart,
} from "./restore-report.ts";
import type { ReadyLog, RestoreTarget, WrittenLog } from "./restore-target.ts";

export interface RestorePlan {
  /** The last turn that each old part keeps. */
  readonly turns: readonly number[];
  readonly time: Pick<Restored, "at" | "endsFirst">;
  readonly forPeers: Pick<Restored, "peers" | "keepsIncarnation" | "whyRestored">;
  /** Given if the node only moves, and keeps its incarnation, the ID by which peers know its data (move.ts). */
  readonly move?: MovePlan | undefined;
  /** Calls `action` with the log of each new part. The logs may be removed afterwards. */
  withLogs<T>(action: (logs: readonly ReadyLog[]) => Promise<T>): Promise<T>;
  /** The fields of the report that only a node in parts has. `written` is empty in a dry run. */
  describeParts?(written: readonly WrittenLog[]): Pick<Restored, "parts" | "before" | "copiedObjects">;
}

/** One log that is copied as it is. */
interface LogCopy {
  readonly log: ReadyLog;
  readonly turn: number;
  readonly keys: number;
  readonly incarnation: string;
  readonly peers: readonly LostWithPeer[];
}

/**
 * A move leaves the logs the same, so that their archives go on. A dry run without --retire may have no `target`. Errors:
 * MK_PARTS_DIFFER, and those of `planMove`.
 */
export async function planCopies(
  input: CommandInput,
  sources: readonly RestoreSource[],
  target: RestoreTarget | undefined,
): Promise<RestorePlan> {
  const count = sources.length;
  const pausesEffects = !input.values["retire"] && shouldPauseEffects(input);
  const copies = await inEachPart(sources, (source, index) => readCopy(source, { index, count }, pausesEffects));
  const common = { turns: copies.map(({ turn }) => turn), time: timeOfBackups(sources) };
  if (input.values["retire"] === undefined)
    return { ...common, forPeers: { peers: copies[0]!.peers }, withLogs: (action) => action([copies[0]!.log]) };
  const { move } = await planMove(input, sources, { isWhole: true, hasData: (await target!.check()) !== undefined });
  const describeParts: RestorePlan["describeParts"] = (written) => ({
    parts: copies.map(({ log, turn, keys }, index) => ({ name: log.manifest.name, turn, keys, ...written[index] })),
  });
  return {
    ...common,
    forPeers: { peers: [], keepsIncarnation: true },
    move,
    withLogs: (action) => action(copies.map(({ log, incarnation }) => ({ ...log, incarnation }))),
    ...(count > 1 && { describeParts }),
  };
}

/** An effect may have run in the lost turns. A move loses none. */
export function shouldPauseEffects({ flags }: CommandInput, move?: MovePlan): boolean {
  return flags["pause-effects"] === true || (move === undefined && flags["run-effects"] !== true);
}

/** The time of the last of these backups. A data directory has none. */
export function timeOfBackups(sources: readonly RestoreSource[]): Pick<Restored, "at"> {
  const times = sources.flatMap(({ manifest }) => manifest.backup?.wallMs ?? []);
  return { at: times.length === 0 ? null : new Date(Math.max(...times)).toISOString() };
}

/** Checks the log, which must be that of the `expected` part. */
async function readCopy(
  source: RestoreSource,
  expected: { readonly index: number; readonly count: number },
  pausesEffects: boolean,
): Promise<LogCopy> {
  const { directory, manifest, archived } = source;
  const also = await checkedKeyFiles(directory, manifest);
  const loaded = readDirectory(directory);
  const { kernel, sorted: reader } = loaded;
  reader.close();
  const { view } = kernel;
  const { part = { index: 0, count: 1 } } = view.state;
  const isAlone = expected.count === 1;
  if (isAlone && part.count > 1 && part.index === 0 && archived !== undefined) throw partMissing(manifest.name, 1);
  if (part.index !== expected.index || part.count !== expected.count) throw wrongPart(source, part, isAlone);
  assertComplete(manifest, view.executed);
  await archived?.complete(namedByState(view.state));
  requireAnswerFiles(new NodeDisk(), directory, view.state.answers?.files.keys() ?? []);
  const sorted = view.state.sorted?.files ?? [];
  requireIntactFiles(directory, sorted);
  const peers = whatIsLost(view, archived);
  const { keys } = view.keys.totals();
  reader.close();
  const amend: ReadyLog["amend"] = (disk, copy, lastGroup) => {
    const stopped = new StoppedKernel(kernel, loaded);
    if (pausesEffects) stopped.pauseAllEffects();
    endWithSnapshot(disk, copy, manifest.salt, stopped, lastGroup);
  };
  // An archive has only some of a node's snapshots, and with sleeping keys the log between them is too long for a start in the node's heap.
  const isLong = archived !== undefined && view.state.sorted !== undefined;
  const log = { directory, manifest, also, sorted, ...((isLong || pausesEffects) && { amend }) };
  return { log, turn: view.executed, keys, incarnation: view.incarnation, peers };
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
