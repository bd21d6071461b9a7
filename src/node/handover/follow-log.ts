/**
 * The loop in which a new process follows the log of another one, until the log is its own. A take-over, a standby and a
 * spare differ only in how the log reaches them and in when they may have it (`LogWriter`).
 */
import { performance } from "node:perf_hooks";
import { delay } from "../../base/timers-node.ts";
import { FollowerMemory } from "../../driver/follower-memory.ts";
import type { KernelFollower } from "../../driver/kernel-follower.ts";
import { KnownSegments } from "../../log/format/scan.ts";
import { collectGarbage, engineHeap } from "../process/engine-heap.ts";
import { memoryLimits } from "../process/memory-limits.ts";
import type { Predecessor, Successor, TakenNode } from "./new-process.ts";

/** Each round gives this much time to the indexes of selections. */
const indexSliceMs = 50;
/** A hand-over waits for them at most so long. */
const maxIndexingMs = 120_000;

/** The process that writes the log, as its follower sees it. */
export interface LogWriter extends Pick<Predecessor, "read"> {
  /** Brings the files up to date, if they are a copy. Returns whether they should be read in this round. */
  fetch?(): Promise<boolean>;
  /** Called after records were read. `isAll` is false if reading has stopped for a pruning. */
  hasRead?(isAll: boolean, prepareMs: number): void;
  beforePruning?(): void;
  /** Ends a round: takes the log and returns true, or waits until the next round is due. */
  takeOrWait(round: Round): Promise<boolean>;
  /** Returns the error for a log whose last turn is not the last one that was read. */
  diverged(): Error;
}

export interface Round {
  /** Whether this round has read all that the files had. */
  readonly isCurrent: boolean;
  /** Whether the large indexes of selections are still being built. A hand-over waits for them, and a failover does not. */
  readonly isIndexing: boolean;
  readonly tookMs: number;
  /** Set while unreachable objects are being dropped. Wait for it before you take the log. */
  readonly pruning: Promise<void> | undefined;
}

export interface FollowerPorts {
  readonly memory?: FollowerMemory | undefined;
  nowMs(): number;
  delay(ms: number): Promise<void>;
  collectGarbage(): void;
}

/** The ports for following a data directory. */
export function localFollowerPorts(): FollowerPorts {
  const memory = new FollowerMemory(engineHeap, memoryLimits());
  return { memory, nowMs: () => performance.now(), delay, collectGarbage };
}

/** Errors: those of the writer and of a start, MK_LOG_READ_FAILED if the writer has removed what was not read. */
export async function followLog(
  { kernel, sorted, openLog, atStart }: Successor,
  follower: KernelFollower,
  writer: LogWriter,
  ports: FollowerPorts,
): Promise<TakenNode> {
  const { memory, nowMs } = ports;
  // This stays valid, because the next owner of a log begins a new segment and changes no whole frame of the closed ones.
  const known = new KnownSegments();
  let pruning: Promise<void> | undefined;
  let listedFiles: readonly number[] = [];
  let indexesUntilMs = nowMs() + maxIndexingMs;
  const read = (): void => {
    const isAll = follower.catchUp(memory);
    const readAtMs = nowMs();
    follower.prepare(memory);
    // A file that a read has opened would keep its disk space after it is removed.
    const listed = follower.loader.state?.sorted?.files.map(({ number }) => number) ?? [];
    for (const number of listedFiles) if (!listed.includes(number)) sorted?.forget(number);
    listedFiles = listed;
    writer.hasRead?.(isAll, nowMs() - readAtMs);
    if (follower.isBloated(memory)) {
      writer.beforePruning?.();
      pruning = follower
        .prune(() => ports.delay(0), ports.collectGarbage, memory)
        .then(() => {
          pruning = undefined;
        });
    }
  };
  for (let isTaken = false; !isTaken;) {
    // The rounds go on during a pruning, because a standby has to keep watching the owner.
    const reads = ((await writer.fetch?.()) ?? true) && pruning === undefined;
    const beganMs = nowMs();
    if (reads) read();
    // Closed segments are scanned now, and not while requests wait.
    if (reads && (follower.segment ?? 0) > known.open) {
      known.open = follower.segment!;
      await (writer.read?.(() => openLog(known)) ?? openLog(known));
    }
    const isCurrent = reads && pruning === undefined;
    const endedMs = nowMs();
    if (isCurrent && follower.loader.indexSelections(() => nowMs() > endedMs + indexSliceMs)) indexesUntilMs = 0;
    isTaken = await writer.takeOrWait({
      isCurrent,
      isIndexing: endedMs < indexesUntilMs,
      tookMs: endedMs - beganMs,
      pruning,
    });
  }
  const found = openLog(known);
  follower.catchUp();
  follower.loader.heap.prepare();
  if (kernel.view.executed !== found.lastTurn) throw writer.diverged();
  return { found, effects: follower.finish(found, atStart()) };
}
